#pragma once
/*
 * Collects the input for the health report (report/lease_report.h). Most of it comes from the sidecar's
 * status and its last read of the member table. Only alarms, crash loops, jobs and a stop need extra queries.
 */
#include "daemon/context.h"
#include "database/client/client.h"

struct lease_report;
struct view;

struct known_facts {
    struct context *ctx;
    struct {
        struct copy_watch *copy_watch;
        const struct errors *errors;
        const struct history *history;
        const struct runs *runs;
    } uses;

    struct lease_summary summary;
    uint64_t members_read_ns, alarms_read_ns; /* CLOCK_BOOTTIME; 0: never */
    uint64_t alarms_asked_ns;                 /* when the alarms were last queried; 0: never */
    uint64_t own_alarms;                      /* how many this sidecar had raised then */
    /*
     * The highest epoch that we had seen when we sent the last query for crashes, and the same for the last
     * query that was answered. All crashes up to known_epoch are known.
     */
    uint64_t queried_epoch, answered_epoch, known_epoch;
    uint64_t jobs_read_ns, jobs_asked_ns, own_runs; /* as for the alarms */
    uint64_t stop_asked_ns;
    unsigned ticks;
};

/* Queries the open alarms and the recent crashes when that is due. Call once a second, with the last @report.
 */
void lease_facts_query_if_due(struct known_facts *facts, const struct lease_report *report);
void lease_facts_record_members(struct known_facts *facts, const struct table *members);

/* Judges the lease's health from the status snapshot @view, and writes the result to view->report. */
void lease_facts_make_report(struct known_facts *facts, struct view *view);
