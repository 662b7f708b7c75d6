#pragma once
/* The history in the database: adds events, and removes old ones. */
#include <stdint.h>

#include "daemon/context.h"
#include "optional/web/http/dashboard.h"

/* The newest leader that the member table has shown. */
struct last_leader {
    char name[LEASE_NAME_MAX + 1];
    uint64_t epoch;           /* 0: none */
    uint64_t read_ns, age_ms; /* when its row was read, and the age of its last sign of life then */
    bool silent;
};

struct history {
    struct context *ctx;
    struct {
        const struct http_child *http_child;
    } uses;

    uint64_t last_number; /* the number of the last event */
    uint64_t alarm_count; /* how many of the events were alarms */
    unsigned prune_ticks; /* counts while this member leads */
    struct dashboard_events recent;
    struct last_leader last_leader;
    uint64_t lost_epoch;       /* of the last leader that this sidecar has recorded as lost */
    uint64_t patient_until_ns; /* see history_is_of_handover() */
};

void history_add(struct history *history, struct statement_event *event); /* sets event->number */

/*
 * A leader that was lost cannot write that into the history. So each member remembers when it last saw the
 * leader, and the member that takes over adds a "last-seen" event.
 */
void history_observe_leader(struct history *history); /* after each read of the members */
void history_add_lost_leader(struct history *history, enum lease_reason acquired_for);

/* The wall time of that leader's last sign of life; 0: this sidecar has seen no leader. */
uint64_t history_last_leader_ms(const struct history *history);

/* The callback of a statement that must be stored. Its userdata is the context. */
void history_log_if_refused(const struct client_answer *answer, void *ctx);

/* On the leader, deletes old events from time to time. Call once a second. */
void history_prune_if_due(struct history *history);
void history_prune(struct history *history);

/*
 * Call for each note of the core. Delays history events and heartbeats briefly during a handover. A handover
 * causes about ten such writes. Galera commits all writes in one order, so they would slow down the release,
 * the successor's claim, and its reads. The event for the beginning of the stop is not delayed: readers must
 * see it before they see the next leader.
 */
void history_defer_in_handover(struct history *h, const struct lease_command *c);

/*
 * Has this member released the lease within the last ttl? An ending sidecar then waits for its last events,
 * because only they say why the leader changed, and whether the files were complete.
 */
bool history_is_of_handover(const struct history *history);

static inline uint64_t history_alarm_count(const struct history *history)
{
    return history->alarm_count;
}
