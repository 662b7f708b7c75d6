#include "cli/membership.h"

#include <stdio.h>
#include <string.h>

#include "database/link/schema_age.h"
#include "database/sql/verb_sql.h"
#include "report/takeover.h"
#include "util/cleanup.h"
#include "util/utf8.h"
#include "util/wait.h"

#define WATCH_STEP_NS      (250 * NS_PER_MS)
#define COMMIT_LIMIT_NS    (2 * LEASE_NS_PER_S)
#define CONFLICT_TRIES     5
#define ASSUMED_ALIVE_TEXT "The members count as alive"

static bool column_is_true(const struct table *t, size_t column)
{
    return strcmp(table_text(t, 0, column), "1") == 0;
}

static int read_lease(struct blocking *db, const struct config *c, struct membership *m)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {};
    /* Only an administrator's connection gets here with such a schema. enable may add a new lease to it. */
    bool is_old = schema_age_is_unusable(blocking_facts(db)->schema_age);
    char sql[512];

    snprintf(sql, sizeof sql, is_old ? LEASE_EXISTS_SQL : HOLDER_AND_STOP_SQL, c->name);
    int r = blocking_query(db, true, sql, &t, &error);

    if (r == BLOCKING_FAILED && answer_table_missing(error.error))
        return CLI_OK;
    if (r != BLOCKING_OK)
        return session_print_error("cannot read the lease", r, &error);
    if (t->rows == 0)
        return CLI_OK;
    if (is_old)
        return output_fail(CLI_FAILED,
                           "cannot read the lease %s: %s\nrun {init} on a host that has its configuration",
                           c->name, schema_age_describe(blocking_facts(db), error.text));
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

int membership_read(struct blocking *db, const struct config *c, struct membership *ret)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    size_t count = 0;

    *ret = (struct membership){};
    int r = read_lease(db, c, ret);

    if (r == CLI_OK && ret->exists)
        r = session_read_members(db, true, c->name, &members, &count);
    for (size_t i = 0; r == CLI_OK && i < count; i++)
        if (has_own_name(c, &members[i]))
            ret->self_unelectable = members[i].member.priority == 0;
        else
            ret->has_other_members = ret->has_other_members || !has_ended(&members[i]);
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

void membership_rows_deinit(struct membership_rows *silent)
{
    free(silent->list);
    *silent = (struct membership_rows){};
}

typedef bool (*member_filter)(const struct config *c, const struct rows_member *m);

static bool heartbeat_is_unchanged(const struct membership_rows *before, const struct lease_member *m)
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
                                   const struct membership_rows *now, const struct membership_rows *before)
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
static enum liveness watch_members(struct blocking *db, const struct cli_options *o, const struct config *c,
                                   member_filter filter, struct membership_rows *silent)
{
    _cleanup_(membership_rows_deinit) struct membership_rows first = {};
    const struct wait wait = wait_for(lease_timing_peer_timeout_ns(&c->timing), WATCH_STEP_NS);
    struct blocking_error error = {};

    if (session_read_members(db, true, c->name, &first.list, &first.count) != CLI_OK)
        return LIVENESS_UNKNOWN;
    if (count_new_heartbeats(c, filter, &first, silent) == 0)
        return LIVENESS_NONE_ALIVE;
    /* Only a read that begins after the deadline proves the silence, so wait_again() does not fit. */
    for (bool last = false; !last;) {
        _cleanup_(membership_rows_deinit) struct membership_rows now = {};

        wait_pause(wait.step_ns);
        last = wait_is_over(&wait);
        blocking_set_timeout(db, o->timeout_ns);
        if (session_require_fresh(db, c, ASSUMED_ALIVE_TEXT) != CLI_OK ||
            session_read_members(db, true, c->name, &now.list, &now.count) != CLI_OK)
            return LIVENESS_UNKNOWN;
        if (count_new_heartbeats(c, filter, &now, &first) > 0)
            return LIVENESS_ALIVE;
        if (count_new_heartbeats(c, filter, &now, silent) == 0) /* they have ended meanwhile */
            return LIVENESS_NONE_ALIVE;
    }
    int r = blocking_check_replication(db, COMMIT_LIMIT_NS, &error);

    if (r != BLOCKING_OK) {
        session_print_error("a test write failed. " ASSUMED_ALIVE_TEXT, r, &error);
        return LIVENESS_UNKNOWN;
    }
    membership_rows_deinit(silent);
    *silent = first;
    first.list = NULL;
    return LIVENESS_NONE_ALIVE;
}

enum liveness membership_watch_successors(struct blocking *db, const struct cli_options *o,
                                          const struct config *c, struct membership_rows *silent)
{
    return watch_members(db, o, c, is_candidate, silent);
}

enum liveness membership_watch_own_name(struct blocking *db, const struct cli_options *o,
                                        const struct config *c)
{
    _cleanup_(membership_rows_deinit) struct membership_rows silent = {};

    return watch_members(db, o, c, has_own_name, &silent);
}

enum liveness membership_watch_free_row(struct blocking *db, const struct cli_options *o,
                                        const struct config *c, struct lease_version *watched)
{
    struct lease_version seen = *watched;
    struct wait wait = wait_until(0, WATCH_STEP_NS);

    for (;; wait_pause(wait.step_ns)) {
        struct lease_row row;
        bool over = wait_is_over(&wait); /* before the read, as in watch_members() */

        blocking_set_timeout(db, o->timeout_ns);
        if (session_read_lease(db, true, c->name, &row) != CLI_OK)
            return LIVENESS_UNKNOWN;
        if (row.state != LEASE_ROW_FREE) {
            wait_pause(WATCH_STEP_NS); /* if our own sidecar has taken it, its status shows that by then */
            return LIVENESS_ALIVE;
        }
        if (row.version.epoch != seen.epoch || row.version.counter != seen.counter) {
            uint64_t ttl_ns = row.ttl_ms * LEASE_NS_PER_MS;

            ttl_ns = ttl_ns > c->timing.ttl_ns ? ttl_ns : c->timing.ttl_ns;
            seen = row.version;
            wait = wait_for(lease_timing_watch_ns(ttl_ns), WATCH_STEP_NS);
        } else if (over) {
            *watched = seen;
            return LIVENESS_NONE_ALIVE;
        }
    }
}

int membership_retire(const struct cli_options *o, const struct config *c, bool *ret_retired)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct blocking_error error = {};
    char sql[256];
    uint64_t retired = 0;
    int r = session_open(o, c, true, &db);

    if (r != CLI_OK)
        return r;
    snprintf(sql, sizeof sql, RETIRE_SQL, c->name, c->member);
    r = blocking_call(db, sql, &retired, &error);
    *ret_retired = r == BLOCKING_OK && retired;
    /* Galera also answers OK to a write that it does not replicate (R3). */
    if (*ret_retired)
        r = blocking_check_replication(db, COMMIT_LIMIT_NS, &error);
    return r == BLOCKING_OK ? CLI_OK : session_print_error("cannot retire the lease", r, &error);
}

int membership_revive(const struct cli_options *o, const struct config *c, bool for_all)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct blocking_error error = {};
    char sql[256];
    int r = session_open(o, c, true, &db), tries = 0;

    if (r != CLI_OK)
        return r;
    if (for_all)
        snprintf(sql, sizeof sql, REVIVE_FOR_ALL_SQL, c->name);
    else
        snprintf(sql, sizeof sql, REVIVE_FOR_MEMBER_SQL, c->name, c->member);
    do /* a renewal through another node may conflict */
        r = blocking_exec(db, sql, NULL, &error);
    while (r == BLOCKING_FAILED && blocking_is_conflict(&error) && ++tries < CONFLICT_TRIES);
    return r == BLOCKING_OK ? CLI_OK : session_print_error("cannot revive the lease", r, &error);
}
