#pragma once
/* The table `run_key`: the keys of `run --once` and `--once-per` (R38.6). Pure. */
#include <stdint.h>

#include "database/sql/table.h"
#include "lease/core/lease.h"

#define RUN_KEY_PERIODS_KEPT 1000 /* of each command, as in the procedure write_key */

enum run_key_state {
    RUN_KEY_FREE,
    RUN_KEY_TAKEN, /* its command may still prove not to start */
    RUN_KEY_RUNNING,
    RUN_KEY_ENDED,
    RUN_KEY_KILLED,
    RUN_KEY_FORGOTTEN, /* a period so old that its row may be deleted */
};

struct run_key_id {
    const char *lease, *name;
    uint64_t period;
};

struct run_key {
    enum run_key_state state;
    struct lease_nonce owner;
    char member[LEASE_NAME_MAX + 1];
    uint64_t epoch;
    unsigned status; /* of RUN_KEY_ENDED */
};

/* These return the length, or -E2BIG / -EINVAL. @keep_s 0: without a limit of time. */
int run_key_read_statement(char *buffer, size_t size, const struct run_key_id *id);
int run_key_write_statement(char *buffer, size_t size, const struct run_key_id *id, const struct run_key *key,
                            uint32_t keep_s);

/* False: the answer is malformed. */
bool run_key_decode(const struct table *table, struct run_key *ret);
