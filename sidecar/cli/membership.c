#include "cli/membership.h"

#include <stdio.h>
#include <string.h>

#include "cli/session_wait.h"
#include "database/link/schema_age.h"
#include "database/sql/verb_sql.h"
#include "report/takeover.h"
#include "util/cleanup.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/wait.h"

#define WATCH_STEP_NS   (250 * NS_PER_MS)
#define COMMIT_LIMIT_NS (2 * LEASE_NS_PER_S)

#define ASSUMED_ALIVE_TEXT "The members count as alive"

static bool column_is_true(const struct table *t, size_t column)
{
    return strcmp(table_text(t, 0, column), "1") == 0;
}

static int read_lease(struct session *s, struct membership *m)
{
    const char *lease = s->config->name;
    _cleanup_(table_freep) struct table *t = NULL;
    char text[WORKER_TEXT_MAX + 1];
    /* Only an administrator's connection gets here with such a schema. enable may add a new lease to it. */
    bool is_old = schema_age_is_unusable(blocking_facts(s->db)->schema_age);
    int r = blocking_read(s->db, true, &t, is_old ? LEASE_EXISTS_SQL : HOLDER_AND_STOP_SQL, lease);

    if (r != BLOCKING_OK && !answer_table_missing(blocking_error(s->db)->error))
        return session_fail(s, "cannot read the lease");
    if (r != BLOCKING_OK)
        blocking_take_error(s->db);
    if (!t || t->rows == 0)
        return CLI_OK;
    if (is_old)
        return output_fail(CLI_FAILED,
                           "cannot read the lease %s: %s\nrun {init} on a host that has its configuration",
                           lease, schema_age_describe(blocking_facts(s->db), text));
    *m = (struct membership){.exists = true,
                             .held = column_is_true(t, 0),
                             .stopped = column_is_true(t, 2),
                             .retired = column_is_true(t, 3)};
    utf8_copy(m->holder, sizeof m->holder, table_text(t, 0, 1));
    utf8_copy(m->retired_by, sizeof m->retired_by, table_text(t, 0, 4));
    return CLI_OK;
}

static bool has_ended(const struct rows_member *m)
{
    return strcmp(m->role, "ended") == 0;
}

static bool has_own_name(const struct config *c, const struct rows_member *m)
{
    return !has_ended(m) && strcmp(m->member.name, c->member) == 0;
}

/* One that has failed its rehearsal counts: it still tries, so a controller left here could get a rival. */
static bool is_candidate(const struct config *c, const struct rows_member *m)
{
    const struct takeover_question q = {.occasion = OCCASION_AT_ONCE,
                                        .incumbent = c->member,
                                        .ignores_rehearsal = true,
                                        .patience_ms = TAKEOVER_WATCHED};

    return takeover_is_ready(&q, m);
}

int membership_read(struct session *s, struct membership *ret)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};

    *ret = (struct membership){};
    int r = read_lease(s, ret);

    if (r == CLI_OK && ret->exists)
        r = session_read_members(s, true, &members);
    for (size_t i = 0; r == CLI_OK && i < members.count; i++)
        if (has_own_name(s->config, &members.list[i]))
            ret->self_unelectable = members.list[i].member.priority == 0;
        else
            ret->has_other_members = ret->has_other_members || !has_ended(&members.list[i]);
    return r;
}

bool membership_other_holds(const struct membership *lease, const struct config *c)
{
    return lease->held && strcmp(lease->holder, c->member) != 0;
}

bool membership_retired_here(const struct membership *lease, const struct config *c)
{
    return lease->retired && strcmp(lease->retired_by, c->member) == 0;
}

typedef bool (*member_filter)(const struct config *c, const struct rows_member *m);

static bool heartbeat_is_unchanged(const struct member_rows *before, const struct lease_member *m)
{
    for (size_t i = 0; i < before->count; i++) {
        const struct lease_member *b = &before->list[i].member;

        if (strcmp(b->name, m->name) == 0)
            return b->heartbeat == m->heartbeat &&
                   memcmp(&b->incarnation, &m->incarnation, sizeof b->incarnation) == 0;
    }
    return false;
}

/* Counts the members that pass @filter, and whose heartbeat is not the one in @before. */
static size_t count_new_heartbeats(const struct config *c, member_filter filter,
                                   const struct member_rows *now, const struct member_rows *before)
{
    size_t count = 0;

    for (size_t i = 0; i < now->count; i++)
        count += filter(c, &now->list[i]) && !heartbeat_is_unchanged(before, &now->list[i].member);
    return count;
}

/*
 * Watches for a new heartbeat of a member that passes @filter. A write stall silences live members, too. So
 * the silent ones count as dead only if a test write commits.
 */
static enum liveness watch_members(struct session *s, member_filter filter, struct member_rows *silent)
{
    _cleanup_(member_rows_deinit) struct member_rows first = {}, now = {};
    const struct config *c = s->config;

    SESSION_WATCH (watch, s, lease_timing_peer_timeout_ns(&c->timing), WATCH_STEP_NS) {
        if (!watch.is_first && session_refuse_stall(s, ASSUMED_ALIVE_TEXT) != CLI_OK)
            return LIVENESS_UNKNOWN;
        if (blocking_has_failed(s->db) || blocking_read_members(s->db, true, c->name, &now) != BLOCKING_OK)
            continue;
        if (!watch.is_first && count_new_heartbeats(c, filter, &now, &first) > 0)
            return LIVENESS_ALIVE;
        if (count_new_heartbeats(c, filter, &now, silent) == 0) /* the others may have ended meanwhile */
            return LIVENESS_NONE_ALIVE;
        if (watch.is_first)
            SWAP(first, now);
    }
    if (session_require_reads(s, "cannot read the members") != CLI_OK)
        return LIVENESS_UNKNOWN;
    if (blocking_check_replication(s->db, COMMIT_LIMIT_NS) != BLOCKING_OK) {
        session_fail(s, "a test write failed. " ASSUMED_ALIVE_TEXT);
        return LIVENESS_UNKNOWN;
    }
    SWAP(*silent, first);
    return LIVENESS_NONE_ALIVE;
}

enum liveness membership_watch_successors(struct session *s, struct member_rows *silent)
{
    return watch_members(s, is_candidate, silent);
}

enum liveness membership_watch_own_name(struct session *s)
{
    _cleanup_(member_rows_deinit) struct member_rows silent = {};

    return watch_members(s, has_own_name, &silent);
}

static bool is_same_version(const struct lease_version *a, const struct lease_version *b)
{
    return a->epoch == b->epoch && a->counter == b->counter;
}

enum liveness membership_watch_free_row(struct session *s, struct lease_version *watched)
{
    const struct config *c = s->config;
    struct lease_version seen = {};
    struct lease_row row;
    bool found = false;

    SESSION_WATCH (watch, s, lease_timing_watch_ns(c->timing.ttl_ns), WATCH_STEP_NS) {
        if (blocking_read_lease(s->db, true, c->name, &row, &found) != BLOCKING_OK)
            continue;
        if (!found) {
            output_error("the lease %s is gone from the database: run {init}", c->name);
            return LIVENESS_UNKNOWN;
        }
        if (row.state != LEASE_ROW_FREE) {
            wait_pause(WATCH_STEP_NS); /* if our own sidecar has taken it, its status shows that by then */
            return LIVENESS_ALIVE;
        }
        if (is_same_version(&row.version, watched) && is_same_version(&seen, &(struct lease_version){0}))
            return LIVENESS_NONE_ALIVE;
        watch.is_first |= !is_same_version(&row.version, &seen);
        watch.watch_ns = lease_timing_watch_ns(max_u64(row.ttl_ms * LEASE_NS_PER_MS, c->timing.ttl_ns));
        seen = row.version;
    }
    if (session_require_reads(s, "cannot read the lease") != CLI_OK)
        return LIVENESS_UNKNOWN;
    *watched = seen;
    return LIVENESS_NONE_ALIVE;
}

int membership_retire(struct session *s, bool *ret_retired)
{
    uint64_t retired = 0;
    int r = session_connect(s, SESSION_WRITES);

    if (r != CLI_OK)
        return r;
    r = blocking_call(s->db, &retired, RETIRE_SQL, s->config->name, s->config->member);
    *ret_retired = r == BLOCKING_OK && retired;
    if (*ret_retired) /* Galera also answers OK to a write that it does not replicate (R3) */
        r = blocking_check_replication(s->db, COMMIT_LIMIT_NS);
    return r == BLOCKING_OK ? CLI_OK : session_fail(s, "cannot retire the lease");
}

int membership_revive(struct session *s, bool for_all)
{
    const struct config *c = s->config;
    int r = session_connect(s, SESSION_WRITES);

    if (r != CLI_OK)
        return r;
    r = for_all ? blocking_write(s->db, REVIVE_FOR_ALL_SQL, c->name)
                : blocking_write(s->db, REVIVE_FOR_MEMBER_SQL, c->name, c->member);
    return r == BLOCKING_OK ? CLI_OK : session_fail(s, "cannot revive the lease");
}
