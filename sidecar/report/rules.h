#pragma once
/* What the rules of the report share. */
#include "report/lease_report.h"

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @m
#define FACTS_FOREACH_MEMBER(m, facts)                                                                       \
    for (const struct rows_member *m = (facts)->members;                                                     \
         (m) && (m) < (facts)->members + (facts)->member_count; (m)++)
// NOLINTEND(bugprone-macro-parentheses)

static inline bool facts_member_is_alive(const struct lease_facts *f, const struct rows_member *m)
{
    return !rows_member_silent(m, f->context.ttl_ms, f->context.row);
}

static inline bool facts_member_is_local(const struct lease_facts *f, const struct rows_member *m)
{
    return f->local.member && strcmp(m->member.name, f->local.member) == 0;
}

static inline const struct rows_member *facts_find_holder(const struct lease_facts *f)
{
    FACTS_FOREACH_MEMBER (m, f)
        if (member_status_is_holder(&f->context, m))
            return m;
    return NULL;
}

/* rules_leader.c: does a controller run, and if not, why? */
void rules_leader(const struct lease_facts *facts, struct lease_report *report);
/* Does a member lead, with a controller that has passed the check hook? */
bool rules_controller_runs(const struct lease_facts *facts);
/* Has an outage in @report given the why_not of @member? */
bool rules_outage_quotes(const struct lease_facts *facts, const struct lease_report *report,
                         const struct rows_member *member);

/* rules_standby.c: would a failover work? */
void rules_failover(const struct lease_facts *facts, struct lease_report *report);
void rules_drain(const struct rows_drain *drain, struct lease_report *report);
void rules_members(const struct lease_facts *facts, struct lease_report *report);

/* rules_changes.c: what an upgrade or a reload has left to do on a live member. */
void rules_changes(const struct lease_facts *facts, const struct rows_member *member,
                   struct lease_report *report);

void rules_jobs(const struct lease_facts *facts, struct lease_report *report);

/* For a lease of commands, in place of the rules about its leader, its standbys and its members. */
void rules_commands(const struct lease_facts *facts, struct lease_report *report);
