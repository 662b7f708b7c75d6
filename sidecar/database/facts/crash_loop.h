#pragma once
/*
 * Finds a crash loop of the controller in the history, for the verbs and the metrics. A loop moves from host
 * to host, so no single member can count it.
 *
 * A series is a run of crashes, each within the option restart_window of the next, and the last one within
 * restart_window of now. A series of CRASH_LOOP_MIN crashes is a loop, until a controller has run for clearly
 * longer than those that crashed. Pure. Thread: any.
 */
#include <stddef.h>
#include <stdint.h>

#include "database/sql/rows.h"
#include "database/sql/table.h"
#include "lease/core/lease.h"

#define CRASH_LOOP_EVENT     "crashed"
#define CRASH_LOOP_MIN       3
#define CRASH_LOOP_TEXT_SIZE 512

/* The longest pause after a crash that does not end a series. */
struct crash_loop_window {
    uint64_t crash_ms, failed_start_ms;
};

struct crash_loop {
    unsigned crashes; /* crashes in the current series; the query limits this number; 0: none */
    uint64_t first_age_ms;
    uint64_t recovery_ms; /* a controller that runs this long after the last crash ends the loop */

    /* the last crash */
    uint64_t last_age_ms, epoch;
    char member[LEASE_NAME_MAX + 1], reason[ROWS_TEXT_MAX + 1]; /* sanitised */
};

static inline bool crash_loop_active(const struct crash_loop *loop)
{
    return loop->crashes >= CRASH_LOOP_MIN;
}

struct crash_loop_window crash_loop_window(const struct lease_timing *timing, uint64_t restart_window_ns);

/* Has a row if the lease %s has any crash. */
#define CRASH_LOOP_ANY_SQL                                                                                   \
    "SELECT 1 FROM galera_lease.lease l WHERE l.name = '%s' AND (SELECT 1 FROM galera_lease.event e "        \
    "WHERE e.lease = l.name AND e.what = 'crashed' LIMIT 1)"

/* The query for crash_loop_decode(). Returns its length, or -E2BIG / -EINVAL. */
int crash_loop_statement(char *buffer, size_t size, const char *lease, struct crash_loop_window window);
void crash_loop_decode(const struct table *table, struct crash_loop_window window, struct crash_loop *ret);

/* One sentence about an active loop, for operators. */
void crash_loop_describe(const struct crash_loop *loop, char *buffer, size_t size);

#define CRASH_LOOP_RECYCLES_HINT                                                                             \
    "If its unit or command exits with 0 after 5 s or more, to be started afresh, "                          \
    "set controller_recycles = true, and reload"

/* Does the @reason of a crash say that the controller has exited with 0? That only chooses a hint. */
bool crash_loop_is_clean_exit(const char *reason);
