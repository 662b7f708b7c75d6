#pragma once
/*
 * Tells whether a state file from an earlier boot was written on this host, or copied from another host.
 *
 * A controller from an earlier boot of this host is dead. A controller on another host may still act, and a
 * disk copy or restored backup has the same state file. So each nonce carries a mark of the host that made
 * it. The mark comes from data that a disk copy does not include.
 */
#include <stdbool.h>
#include <stdint.h>

#include "lease/core/lease.h"

#define MACHINE_MARK_SIZE 8 /* the last bytes of a nonce; the others are random */
#define MACHINE_SYS       "/sys"

struct machine_mark {
    bool known; /* false: no data identifies this host */
    uint8_t bytes[MACHINE_MARK_SIZE];
};

/* @dir: the state directory. A copy of its files has another inode. */
struct machine_mark machine_read_mark(const char *sys, const char *dir);

/* Puts the mark into 16 random bytes. Does nothing if the mark is unknown. */
void machine_mark_nonce(const struct machine_mark *mark, uint8_t bytes[LEASE_NONCE_SIZE]);
bool machine_nonce_has_mark(const struct machine_mark *mark, const struct lease_nonce *nonce);
