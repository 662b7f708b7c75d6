#pragma once
/*
 * Only one `init` in the cluster may change the schema and the accounts at a time.
 *
 * The lock is a row with compare-and-set, like the lease. The holder raises the counter before each
 * statement. A waiting init takes over if the counter is unchanged for SCHEMA_LOCK_TIMEOUT_NS on its own
 * clock: the holder then counts as dead.
 */
#include "database/blocking/blocking.h"

/* Longer than the 6.5 s for which a node failure blocks the holder's writes, with Galera's defaults. */
#define SCHEMA_LOCK_TIMEOUT_NS (10 * LEASE_NS_PER_S)
#define SCHEMA_LOCK_NONCE_SIZE (2 * LEASE_NONCE_SIZE + 1) /* hexadecimal digits and a NUL */

/*
 * Each init writes a random id, its nonce, into the lock row. Ours begin with this prefix. So a CHECK in
 * sql/00_lock.sql can refuse the lock to an init before 0.5.0.
 */
#define SCHEMA_LOCK_NONCE_PREFIX "00050000"

struct schema_lock {
    struct blocking *db;
    char nonce[SCHEMA_LOCK_NONCE_SIZE]; /* the nonce of this init */
    bool held;

    /* the row as last read, and since when it is unchanged */
    char holder[SCHEMA_LOCK_NONCE_SIZE];
    uint64_t counter;
    uint64_t since_ns;
    char who[ROWS_TEXT_MAX + 1]; /* the account of the holder */
};

/* 0 or -errno. */
int schema_lock_init(struct schema_lock *lock, struct blocking *db);

/* Tries once and sets lock->held. Returns BLOCKING_OK (even if another init has the lock) or an error. */
int schema_lock_try(struct schema_lock *lock, struct blocking_error *ret_error);

/* Renews the lock before each statement. Clears lock->held if it was lost; that is still BLOCKING_OK. */
int schema_lock_renew(struct schema_lock *lock, struct blocking_error *ret_error);

void schema_lock_release(struct schema_lock *lock);
