#pragma once
/*
 * Collects the input for the health report (report/lease_report.h). Most of it comes from the sidecar's
 * status and its last read of the member table. Only open alarms and crash loops need extra queries.
 */
#include "database/client/client.h"

struct sidecar;
struct view;

struct known_facts {
    struct lease_summary summary;
    uint64_t members_read_ns, alarms_read_ns; /* CLOCK_BOOTTIME; 0: never */
    uint64_t alarms_asked_ns;                 /* when the alarms were last queried; 0: a query is due */
    /*
     * The highest epoch that we had seen when we sent the last query for crashes, and the same for the last
     * query that was answered. All crashes up to known_epoch are known.
     */
    uint64_t queried_epoch, answered_epoch, known_epoch;
    unsigned ticks;
};

static inline void lease_facts_expect_alarm(struct known_facts *facts)
{
    facts->alarms_asked_ns = 0;
}

/* Queries the open alarms and the recent crashes when that is due. Call once a second. */
void lease_facts_query_if_due(struct sidecar *sidecar);
void lease_facts_record_answer(struct sidecar *sidecar, const struct client_answer *answer);

/* Judges the lease's health from the status snapshot @view, and writes the result to view->report. */
void lease_facts_make_report(struct sidecar *sidecar, struct view *view);
