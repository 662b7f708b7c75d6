#pragma once
/* The table `timer`: the last run of each timer (R37). Times are wall times in ms; 0: none. Pure. */
#include <stdint.h>

#include "database/sql/table.h"

#define TIMER_NAME_SIZE 256

#define TIMER_MS_SQL(column) "TIMESTAMPDIFF(MICROSECOND, '1970-01-01 00:00:00', " column ") DIV 1000"

// clang-format off
#define TIMER_SELECT_SQL(more)                                                                               \
    "SELECT name, job, outcome, epoch, " TIMER_MS_SQL("started_at") ", " TIMER_MS_SQL("ended_at") ", "       \
    TIMER_MS_SQL("covered_until") ", " TIMER_MS_SQL("stopped_at") more                                       \
    " FROM galera_lease.timer WHERE lease = '%s' ORDER BY name LIMIT 256"

/* For timer_decode(). They take the lease. The last release's schema has only the first. */
#define TIMER_READ_SQL TIMER_SELECT_SQL("")
#define TIMER_READ_PLANS_SQL                                                                                 \
    TIMER_SELECT_SQL(", " TIMER_MS_SQL("IF(next_epoch = epoch, next_at, NULL)") ", " TIMER_MS_SQL("noted_at") \
                     ", GREATEST(0, TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(3), paused_until) DIV 1000)")
// clang-format on

/* R37.6. Takes the lease. Repeat it each TIMER_PAUSE_EVERY_NS while a job is awaited. */
#define TIMER_PAUSE_SQL      "CALL galera_lease.pause_timers('%s')"
#define TIMER_PAUSE_EVERY_NS UINT64_C(3000000000)
#define TIMER_PAUSE_MS       10000 /* as in that procedure */

enum timer_outcome { TIMER_NONE, TIMER_RUNNING, TIMER_ENDED, TIMER_KILLED, TIMER_UNKNOWN };

struct timer_row {
    char name[TIMER_NAME_SIZE], job[TIMER_NAME_SIZE];
    enum timer_outcome outcome;
    uint64_t epoch; /* 0: there is no row */
    uint64_t started_ms, ended_ms;
    uint64_t covered_ms; /* each time up to this one has run, or is in the history */
    uint64_t stopped_ms; /* the confirmed stop: this epoch has started no run after covered_ms */
    uint64_t next_ms;    /* the leader's promise (R37.8), give or take 100 ms */
    uint64_t noted_ms;   /* when the leader made the row */
    uint64_t paused_ms;  /* a duration; only read */
};

bool timer_decode(const struct table *table, size_t row, struct timer_row *ret);

/* Finds a job that the leader of @epoch runs. @table may be NULL. */
bool timer_find_running(const struct table *table, uint64_t epoch, struct timer_row *ret);

/* These return the length, or -E2BIG / -EINVAL. A write leaves the row of a later epoch alone. */
int timer_write_statement(char *buffer, size_t size, const char *lease, const struct timer_row *row);
int timer_delete_statement(char *buffer, size_t size, const char *lease, const char *name);

/* What a member knows about the time before its start. */
struct timer_claim {
    uint64_t epoch;
    uint64_t vacant_ms; /* no earlier holder can have acted after this time (R4) */
    uint64_t doubt_ms;  /* commits from before this time may be lost; 0: no earlier start can be hidden */
    uint64_t ttl_ms;    /* how long the last holder could act without a renewal, also by a hold */
};

/* R37.3: the time after which surely no host has started a run of the timer. */
uint64_t timer_quiet_since_ms(const struct timer_row *row, const struct timer_claim *claim);

/* When the last leadership ended. */
uint64_t timer_led_until_ms(const struct timer_row *row, const struct timer_claim *claim);
