#pragma once
/*
 * Asks whether another machine has a new floating IP, again and again (R19). No call waits: the next one
 * reads the answers. So a probe never delays another address.
 */
#include "optional/address/floating_ip.h"
#include "optional/address/neighbour.h"

enum probe_verdict { PROBE_UNDECIDED, PROBE_FREE, PROBE_TAKEN, PROBE_FAILED };

struct probe {
    struct address address;
    int interface; /* its index; 0: unused */
    enum probe_verdict verdict;
    char mac[NEIGHBOUR_MAC_TEXT_SIZE]; /* of PROBE_TAKEN */
    int error;                         /* of PROBE_FAILED: an errno */
    unsigned unanswered;               /* questions of this round */
    uint64_t next_ns;                  /* call again then; CLOCK_BOOTTIME */
    bool advanced;                     /* in this pass */
};

struct probes {
    int fds[2]; /* IPv4 and IPv6; negative: not needed so far */
    struct probe list[FLOATING_IPS_MAX];
};

#define PROBES_INIT ((struct probes){.fds = {-1, -1}})

/* Takes the answers. Forgets each probe that the last pass has left out: its verdict would grow old. */
void probes_begin_pass(struct probes *probes);

/* Begins or continues probe number @i. */
const struct probe *probes_advance(struct probes *probes, size_t i, const struct interface_address *place);
