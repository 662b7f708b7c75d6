#pragma once
/*
 * The one report of a lease (R22): facts in, findings out. `list`, `check`, `status`, the dashboard and the
 * metrics only print it. The verbs take the facts from the database (cli/inspect/lease_facts.h), and a
 * sidecar from what it has read anyway (daemon/status/lease_facts.h).
 *
 * To add a finding, add its facts here, a row to the table in findings.c, and a rule. Pure. Thread: any.
 */
#include "database/facts/lease_summary.h"
#include "database/facts/sync_summary.h"
#include "report/findings.h"
#include "report/member_status.h"

/*
 * The report suggests `forget` only for a member that has been silent for this long. A live member can be
 * silent for a long time while its only database node takes part in a state transfer.
 */
#define LEASE_REPORT_FORGET_AFTER_MS (UINT64_C(3600) * 1000)

/* Texts are untrusted. NULL: there is none, or the caller cannot know it. */
struct lease_facts {
    const char *lease;
    uint64_t failover_ms; /* see lease_timing_failover_ns() */
    struct member_context context;
    const struct rows_member *members;
    size_t member_count;
    const struct lease_summary *summary; /* never NULL */
    const struct sync_summary *files;

    bool row_unknown, members_unknown, alarms_unknown; /* not read, or too long ago */

    struct {
        const char *member;
        /* From the local sidecar's status, because that sidecar may be unable to write its member row. */
        bool runs, leads;
        const char *reason, *remedy; /* why it does not lead, and what to do */
    } local;

    struct {
        const char *reason, *remedy;
    } load; /* the load of a dump has closed the lease. The other facts are then of no use */

    const char *endpoint, *unusable_reason; /* why no member can lead through that endpoint */
    const char *stall_cause;                /* a clause that begins with "; " */
    bool all_nodes_current;                 /* no node is behind, or takes part in a state transfer */
};

void lease_report_make(const struct lease_facts *facts, struct lease_report *ret);
