#pragma once
/* A member's status for display, from its member row and the lease row. Pure. Thread: any. */
#include "database/facts/freshness.h"
#include "database/sql/rows.h"

struct member_context {
    const struct lease_row *row;
    /* The configured ttl, because a hold lengthens the ttl in @row. 0: use the ttl in @row. */
    uint64_t ttl_ms;
    struct freshness freshness;
};

/* Does the lease row name this member as holder? The role in its member row may be outdated. */
bool member_status_is_holder(const struct member_context *member_context, const struct rows_member *member);

/* l leader, f follower, - not seen lately, ? in transition, or unknown because the rows are old. */
char member_status_state_char(const struct member_context *member_context, const struct rows_member *member);

/* The member leads, and its controller has given no healthy answer since its start. */
bool member_status_starting(const struct member_context *member_context, const struct rows_member *member);

/*
 * The member's controller has not passed the check hook since its start. Unlike member_status_starting(),
 * this is also true before the first check.
 */
bool member_status_unproven(const struct rows_member *member);

/* Its last start has failed, and no operator has acknowledged that (R22). */
bool member_status_start_failed(const struct rows_member *member);

/* The lease syncs files, but this member's sidecar does not. So the database refuses its claims (R18). */
bool member_status_lacks_sync(const struct member_context *member_context, const struct rows_member *member);

/* Why the member does not lead, in its own words. */
const char *member_status_why_not(const struct rows_member *member);

/* Describes the member in one sentence. */
void member_status_comment(const struct member_context *member_context, const struct rows_member *member,
                           char *buf, size_t size);

/* True if we cannot tell who leads: the rows are old, or the holder was not watched for long enough. */
bool member_status_leader_unknown(const struct member_context *member_context,
                                  const struct rows_member *members, size_t count);

/*
 * True if no member can take over from a silent holder: the lease row is marked for pulses, and no
 * candidate can read pulses (R15).
 */
bool member_status_blocked_by_mark(const struct member_context *member_context,
                                   const struct rows_member *members, size_t count);

#define MEMBER_STATUS_MARK_TEXT                                                                              \
    "the lease is marked for pulses, and no candidate can read them, so none can take it"
#define MEMBER_STATUS_MARK_REMEDY                                                                            \
    "run {init}: it lets them read the pulse. Or make sure that the last leader's controller is stopped, "   \
    "and "                                                                                                   \
    "run {release --i-stopped-it} --reason TEXT"

/* The epoch it acts under, or the highest it has seen. */
uint64_t member_status_epoch(const struct member_context *member_context, const struct rows_member *member);
