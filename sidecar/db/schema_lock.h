#pragma once
/*
 * One `init` at a time changes the schema and the accounts, in the whole cluster.
 *
 * The lock is a row that is compared and set, as the lease is. Its holder raises the counter before each
 * statement. If the counter stands still for SCHEMA_LOCK_PATIENCE_NS on the clock of who waits, the holder is
 * dead, and the next one takes over.
 */
#include "db/blocking.h"

/* No write ends for 6.5 s when a database node dies, at Galera's default times: neither does the holder's. */
#define SCHEMA_LOCK_PATIENCE_NS (10 * LEASE_NS_PER_S)
#define SCHEMA_LOCK_NONCE_SIZE  (2 * LEASE_NONCE_SIZE + 1) /* in hexadecimal digits */

struct schema_lock {
    struct blocking *db;
    char nonce[SCHEMA_LOCK_NONCE_SIZE]; /* ours */
    bool held;

    /* the row as last read, and since when it stands like that */
    char holder[SCHEMA_LOCK_NONCE_SIZE];
    uint64_t counter;
    uint64_t since_ns;
    char who[ROWS_TEXT_MAX + 1]; /* the account of the holder */
};

/* 0 or -errno. */
int schema_lock_init(struct schema_lock *lock, struct blocking *db);

/* One attempt; lock->held says whether it is ours now. BLOCKING_OK, also if another holds it, or what failed.
 */
int schema_lock_try(struct schema_lock *lock, struct blocking_error *ret_error);

/* Before each statement. BLOCKING_OK, also if another has taken it (lock->held is false then), or what
 * failed. */
int schema_lock_keep(struct schema_lock *lock, struct blocking_error *ret_error);

void schema_lock_release(struct schema_lock *lock);
