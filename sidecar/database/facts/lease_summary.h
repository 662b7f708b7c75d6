#pragma once
/* What a report needs to know of a lease, besides its row and its members. Pure. Thread: any. */
#include "database/facts/crash_loop.h"
#include "database/sql/run.h"

#define OPEN_ALARM_KINDS_MAX 16
#define SUMMARY_DRAINS_MAX   16

struct open_alarms {
    size_t kind_count;
    struct {
        char what[ROWS_WORD_MAX + 1];
        uint64_t count;
    } kinds[OPEN_ALARM_KINDS_MAX];
    uint64_t total;
};

/* Texts are sanitised. A text is empty if the database has no value, or if it was not read. */
struct lease_summary {
    uint64_t unrenewed_ms; /* time since the last renewal, or since the lease was created */
    struct rows_hold hold;
    char stopped_at[ROWS_WORD_MAX + 1], stopped_by[ROWS_TEXT_MAX + 1], stop_reason[ROWS_TEXT_MAX + 1];
    char retired_at[ROWS_WORD_MAX + 1];
    struct open_alarms alarms;
    struct crash_loop crash_loop;
    bool is_for_commands; /* it has no holder between runs (R38.10) */
    bool jobs_unknown;
    struct jobs jobs;
    size_t drain_count; /* only for commands: other members have their drain in their row */
    struct rows_drain drains[SUMMARY_DRAINS_MAX];
};

/* The kinds of the open alarms. %s is the name of the lease. */
#define OPEN_ALARM_KINDS_SQL                                                                                 \
    "SELECT what, COUNT(*) FROM galera_lease.event WHERE lease = '%s' AND alarm = 1 AND acked_at IS NULL "   \
    "GROUP BY lease, what ORDER BY what LIMIT 100"

#define STOP_SQL                                                                                             \
    "SELECT stopped_at, stopped_by, stop_reason, retired_at FROM galera_lease.stops WHERE lease = '%s'"

/* A NULL @table clears those fields. */
void lease_summary_decode_stop(const struct table *table, struct lease_summary *summary);

void open_alarms_decode(const struct table *table, struct open_alarms *ret);
bool open_alarms_have(const struct open_alarms *alarms, const char *what);
