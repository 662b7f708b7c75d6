/*
 * Plays one round of each test case. The caller rolls back what a round leaves open. If the run has stopped,
 * the caller ignores the round, unless its failure is certain.
 *
 * One function plays both a case and its control.
 */
#include <stdarg.h>
#include <stdio.h>

#include "database/selftest/internal.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"

#define SQL(...) FORMAT(512, __VA_ARGS__)

#define ARRIVAL_NS   (2 * LEASE_NS_PER_S)
#define SHORTLY_NS   (100 * LEASE_NS_PER_MS)
#define BLOCKED_NS   (700 * LEASE_NS_PER_MS) /* short, because a blocked node applies no writes */
#define AGE_WATCH_NS (5 * LEASE_NS_PER_S)

[[gnu::format(printf, 3, 4)]] static enum round found(struct run *run, enum round round, const char *format,
                                                      ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(run->failure, sizeof run->failure, format, args);
    va_end(args);
    return round;
}

static enum round proved_if(bool condition)
{
    return condition ? ROUND_PROVED : ROUND_VOID;
}

/* ---- arrival (R3) ---- */

/* Has @node skipped a write? If it has committed less than @writer, it is only slow, and the run stops. */
static bool has_missed(struct run *run, const struct test_node *writer, const struct test_node *node,
                       const char *sql, uint64_t value)
{
    if (step_await(run, node, sql, value, ARRIVAL_NS))
        return false;
    uint64_t committed = step_read_status(run, writer).committed;

    if (step_await(run, node, sql, value, ARRIVAL_NS / 4))
        return false;
    if (step_read_status(run, node).committed < committed)
        step_stop(run, "node %u is too far behind", node->number);
    return step_read(run, node->watcher, "%s", sql) < value && !run->stop[0];
}

static enum round check_arrival(struct run *run, struct test_node *a, const char *sql, uint64_t value)
{
    struct test_node *missed[LEASE_ENDPOINTS_MAX];
    size_t count = 0;

    for (struct test_node *n = run->nodes; n < run->nodes + run->node_count; n++)
        if (n != a && has_missed(run, a, n, sql, value))
            missed[count++] = n;
    if (count == 0)
        return ROUND_PROVED;
    run->failure_is_certain = true;
    if (run->stop[0]) /* not all nodes were read, so the fault may be the writer's */
        a->faulty = true;
    if (count == run->node_count - 1) {
        a->faulty = true;
        return found(run, ROUND_BROKEN, "a write on node %u has reached no other node", a->number);
    }
    for (size_t i = 0; i < count; i++)
        missed[i]->faulty = true;
    return found(run, ROUND_BROKEN, "node %u has not applied a write of node %u", missed[0]->number,
                 a->number);
}

static enum round play_arrival(struct run *run, struct test_node *a, struct test_node *b, bool control)
{
    const char *sql = SQL(SELFTEST_READ_SQL, run->id, a->number);

    /*
     * A connection tests before its first write whether the node replicates. This empty statement triggers
     * that test.
     */
    if (!step_write(run, a->db, SELFTEST_NOTHING_SQL) && run->error == WORKER_ERROR_NOT_REPLICATED) {
        a->faulty = true;
        return found(run, ROUND_BROKEN, "node %u does not replicate its writes", a->number);
    }
    uint64_t gtid = step_read(run, a->db, SELFTEST_GTID_SQL), value = step_read(run, a->db, "%s", sql) + 1;

    a->has_row = true;
    if (!step_write(run, a->db, SELFTEST_BEGIN_SQL) ||
        !step_write(run, a->db, value == 1 ? SELFTEST_INSERT_SQL : SELFTEST_RAISE_SQL, run->id, a->number) ||
        !step_write(run, a->db, control ? SELFTEST_ROLLBACK_SQL : SELFTEST_COMMIT_SQL))
        return ROUND_VOID;
    bool moved = step_read(run, a->db, SELFTEST_GTID_SQL) != gtid;

    if (control)
        return proved_if(!moved && !step_await(run, b, sql, value, SHORTLY_NS));
    enum round round = check_arrival(run, a, sql, value);

    if (round == ROUND_PROVED && !moved) /* only suspect: Galera's replay of a commit keeps the GTID, too */
        return found(run, ROUND_SUSPECT, "node %u gives its writes no GTID", a->number);
    return round;
}

/*
 * Begins B's transaction with a harmless write and a savepoint, so that B can undo its conflicting row before
 * the commit. That row must never be replicated. If a faulty server let it commit, the other nodes could not
 * apply it: they would hang, or vote a node out. A rollback to a savepoint removes the row from the write
 * set, but keeps its keys, so Galera still detects the conflict. A savepoint before the first write would
 * lose the keys, too.
 */
static bool begin_with_savepoint(struct run *run, const struct test_node *b)
{
    return step_write(run, b->db, SELFTEST_BEGIN_SQL) &&
           step_write(run, b->db, SELFTEST_RAISE_SQL, run->id, b->number) &&
           step_write(run, b->db, SELFTEST_SAVEPOINT_SQL);
}

static bool raise_with_lag(struct run *run, const struct test_node *a)
{
    return step_begin_with_lag(run, a) &&
           step_write(run, a->db, SELFTEST_RAISE_SQL, run->id, SELFTEST_SHARED_ROW) && run->changed == 1 &&
           step_write(run, a->db, SELFTEST_COMMIT_SQL);
}

/* ---- race (R2) ---- */

/*
 * A and B update the same row, and Galera's certification must refuse B's COMMIT. If B fails earlier, it has
 * only met a local lock, and the round proves nothing.
 */
static enum round play_race(struct run *run, struct test_node *a, struct test_node *b, bool control)
{
    const char *own_sql = SQL(SELFTEST_READ_SQL, run->id, b->number);
    uint64_t own = step_read(run, b->watcher, "%s", own_sql);
    unsigned row = control ? b->number : SELFTEST_SHARED_ROW; /* the control avoids the row of A's write */
    uint64_t version =
        control ? own + 1 : step_read(run, b->watcher, SELFTEST_READ_SQL, run->id, SELFTEST_SHARED_ROW);

    if (!begin_with_savepoint(run, b) || !raise_with_lag(run, a) ||
        !step_write(run, b->db, SELFTEST_RAISE_FROM_SQL, run->id, row, version) || run->changed != 1 ||
        !step_write(run, b->db, SELFTEST_UNDO_SQL))
        return ROUND_VOID;
    bool committed = step_write(run, b->db, SELFTEST_COMMIT_SQL);

    if (control)
        return proved_if(committed);
    if (committed)
        return found(run, ROUND_BROKEN, "nodes %u and %u have both replaced one version of a row", a->number,
                     b->number);
    if (run->error != ER_LOCK_DEADLOCK || !step_await_all_nodes(run, a))
        return ROUND_VOID;
    for (const struct test_node *n = run->nodes; n < run->nodes + run->node_count; n++)
        if (step_read(run, n->watcher, "%s", own_sql) != own)
            return found(run, ROUND_BROKEN, "node %u has applied a write that was refused", n->number);
    return ROUND_PROVED;
}

/* ---- causal read (R2, R8, R9) ---- */

/*
 * A causal read (wsrep_sync_wait) on B must see A's commit. A plain read on B comes first, because only its
 * old value proves that B lags.
 */
static enum round play_causal_read(struct run *run, struct test_node *a, struct test_node *b, bool control)
{
    _cleanup_(table_freep) struct table *t = NULL;
    const char *sql = SQL(SELFTEST_READ_SQL, run->id, SELFTEST_SHARED_ROW);
    uint64_t old = step_read(run, a->watcher, "%s", sql), value = 0;

    if (!raise_with_lag(run, a) || step_read(run, b->db, "%s", sql) != old ||
        !step_query(run, b->db, !control, sql, &t) || !table_u64(t, 0, 0, &value))
        return ROUND_VOID;
    if (control)
        return proved_if(value == old);
    if (value > old)
        return ROUND_PROVED;
    return found(run, ROUND_BROKEN, "a causal read on node %u has missed a commit of node %u", b->number,
                 a->number);
}

/* ---- the guard ---- */

static bool commit_takeover(struct run *run, const struct test_node *a)
{
    return step_write(run, a->db, SELFTEST_RAISE_EPOCH_SQL, run->id) && run->changed == 1 &&
           step_commit_epoch(run, a->db);
}

/*
 * Makes B's transaction *guarded*: inserts a row with a foreign key to @epoch. That must conflict with a
 * takeover, which raises the epoch. The control inserts a row without a foreign key.
 */
static bool insert_guard(struct run *run, const struct test_node *b, uint64_t epoch, bool control)
{
    return control ? step_write(run, b->db, SELFTEST_INSERT_SQL, run->id, SELFTEST_SPARE_ROW)
                   : step_write(run, b->db, SELFTEST_GUARD_SQL, run->id, epoch);
}

static enum round play_guard(struct run *run, struct test_node *a, struct test_node *b, bool control)
{
    uint64_t epoch = step_read(run, a->watcher, SELFTEST_READ_EPOCH_SQL, run->id);

    if (!begin_with_savepoint(run, b) || !step_begin_with_lag(run, a) || !commit_takeover(run, a) ||
        !insert_guard(run, b, epoch, control) || !step_write(run, b->db, SELFTEST_UNDO_SQL))
        return ROUND_VOID;
    bool committed = step_write(run, b->db, SELFTEST_COMMIT_SQL);

    if (control)
        return proved_if(committed);
    if (!committed)
        return proved_if(run->error == ER_LOCK_DEADLOCK);
    return found(run, ROUND_BROKEN, "node %u has committed a guarded transaction after a takeover on node %u",
                 b->number, a->number);
}

/* A takeover must abort a guarded transaction that stays open on B. */
static enum round play_idle_guard(struct run *run, struct test_node *a, struct test_node *b, bool control)
{
    const char *sql = SQL(SELFTEST_READ_EPOCH_SQL, run->id);
    uint64_t epoch = step_read(run, a->watcher, "%s", sql);

    if (!step_write(run, b->db, SELFTEST_BEGIN_SQL) || !insert_guard(run, b, epoch, control) ||
        !step_write(run, a->db, SELFTEST_BEGIN_SQL) || !commit_takeover(run, a))
        return ROUND_VOID;
    bool applied = step_await(run, b, sql, epoch + 1, BLOCKED_NS);
    bool lives = step_write(run, b->db, SELFTEST_NOTHING_SQL);

    if (control)
        return proved_if(applied && lives);
    if (!lives)
        return proved_if(applied && run->error == ER_LOCK_DEADLOCK);
    if (applied)
        return found(run, ROUND_BROKEN, "a guarded transaction on node %u has survived a takeover",
                     b->number);
    if (!step_write(run, b->db, SELFTEST_ROLLBACK_SQL) || !step_await(run, b, sql, epoch + 1, SHORTLY_NS))
        return ROUND_VOID; /* the node was only slow */
    return found(run, ROUND_SUSPECT, "an idle guarded transaction keeps node %u from applying a takeover",
                 b->number);
}

/* ---- one node ---- */

static enum round play_triggers(struct run *run, struct test_node *a, struct test_node *b, bool control)
{
    static const char *const faults[] = {"a claim does not move the epoch row",
                                         "the guard accepts an old epoch", "a stopped lease can be claimed"};
    _cleanup_(table_freep) struct table *t = NULL;

    (void)a;
    if (blocking_dialect(b->db)->has_wsrep && !blocking_facts(b->db)->galera)
        step_stop(run, "the guard needs Galera");
    if (!step_query(run, b->db, false, SELFTEST_TRIGGERS_SQL, &t))
        return ROUND_VOID;
    if (control)
        return proved_if(table_equals(t, 0, ARRAY_SIZE(faults), "1"));
    for (size_t i = 0; i < ARRAY_SIZE(faults); i++)
        if (!table_equals(t, 0, i, "1"))
            return found(run, ROUND_BROKEN, advise("on node %u %s; {init} may repair that"), b->number,
                         faults[i]);
    return ROUND_PROVED;
}

/*
 * A sidecar estimates a server's uptime from InnoDB's loop counters. This case tests that they rise at most
 * once a second, or a restarted server would seem old (R4). The control uses Bytes_sent, which rises faster.
 */
static enum round play_age(struct run *run, struct test_node *a, struct test_node *b, bool control)
{
    const struct node_status *first = &b->first_status;

    (void)a;
    clocks_sleep(clocks_until_ns(min_u64(first->after_ns + AGE_WATCH_NS, run->end_ns)));
    struct node_status last = step_read_status(run, b);
    uint64_t seconds = (last.after_ns - first->before_ns) / LEASE_NS_PER_S + 1;
    uint64_t rise = control ? sub_u64(last.bytes_sent, first->bytes_sent) : sub_u64(last.loops, first->loops);
    bool too_fast = rise > seconds + 1;

    if (control)
        return proved_if(too_fast);
    if (!too_fast)
        return ROUND_PROVED;
    return found(run, ROUND_BROKEN,
                 "InnoDB's loop counters on node %u rose by %" PRIu64 " within %" PRIu64 " s", b->number,
                 rise, seconds);
}

const struct test_case selftest_cases[SELFTEST_CASES] = {
    {"arrival", "a write reaches every node", play_arrival},
    {"race", "of two claims only one wins", play_race},
    {"causal read", "it waits for earlier commits", play_causal_read},
    {"guard", "stale work cannot commit", play_guard},
    {"idle guard", "a takeover aborts stale work", play_idle_guard},
    {"triggers", "a claim fences, and a stop holds", play_triggers, .one_node = true},
    {"age", "a server seems no older than it is", play_age, .one_node = true},
};
