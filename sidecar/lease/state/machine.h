#pragma once
/*
 * Tells whether a state file from an earlier boot was written on this host, or copied from another host.
 *
 * A controller from an earlier boot of this host is dead. A controller on another host may still act, and a
 * disk copy or restored backup has the same state file. So each nonce carries a fingerprint of the host that
 * made it. The fingerprint comes from data that a disk copy does not include.
 */
#include <stdint.h>

#include "lease/core/lease.h"

#define MACHINE_FINGERPRINT_SIZE 8 /* the last bytes of a nonce; the others are random */
#define MACHINE_SYS              "/sys"

struct machine_fingerprint {
    bool known; /* false: no data identifies this host */
    uint8_t bytes[MACHINE_FINGERPRINT_SIZE];
};

/*
 * Hashes the hardware ids below @sys, and the inode number of the state directory @dir. The inode tells a
 * copied directory from the original.
 */
struct machine_fingerprint machine_read_fingerprint(const char *sys, const char *dir);

/* Puts the fingerprint into 16 random bytes. Does nothing if the fingerprint is unknown. */
void machine_sign_nonce(const struct machine_fingerprint *fingerprint, uint8_t bytes[LEASE_NONCE_SIZE]);
bool machine_nonce_is_signed(const struct machine_fingerprint *fingerprint, const struct lease_nonce *nonce);
