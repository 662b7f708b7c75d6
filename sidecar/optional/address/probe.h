#pragma once
/*
 * Asks the network repeatedly whether another machine already has a new floating IP (R19). No call waits for
 * an answer; a later call reads it. So a probe never delays the work on other addresses.
 */
#include "optional/address/floating_ip.h"
#include "optional/address/neighbour.h"

enum probe_verdict { PROBE_UNDECIDED, PROBE_FREE, PROBE_TAKEN, PROBE_FAILED };

struct probe {
    struct address address;
    int interface; /* its index; 0: unused */
    enum probe_verdict verdict;
    char mac[NEIGHBOUR_MAC_TEXT_SIZE]; /* PROBE_TAKEN: the machine that has the address */
    int error;                         /* PROBE_FAILED: the errno */
    unsigned unanswered;               /* requests sent in this round */
    uint64_t next_ns;                  /* when to call probes_advance() again; CLOCK_BOOTTIME */
    bool advanced;                     /* probes_advance() was called since probes_begin_pass() */
};

struct probes {
    int fds[2]; /* IPv4 and IPv6; negative: not needed so far */
    struct probe list[FLOATING_IPS_MAX];
};

#define PROBES_INIT ((struct probes){.fds = {-1, -1}})

/*
 * Call before each pass over the floating IPs. Reads the waiting answers. Resets each probe that the last
 * pass did not advance, because its verdict would become stale.
 */
void probes_begin_pass(struct probes *probes);

/* Begins or continues probe number @i. */
const struct probe *probes_advance(struct probes *probes, size_t i, const struct interface_address *place);
