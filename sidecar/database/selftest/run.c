/* Connects to the nodes, repeats the rounds of each case, cleans up, and stores the verdict. */
#include <stdio.h>
#include <string.h>

#include "database/selftest/internal.h"
#include "database/sql/statement.h"
#include "database/sql/version.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"

#define ROUNDS          5
#define VOID_ROUNDS_MAX 20 /* inconclusive rounds, for one case on one node */
#define SUSPECT_ROUNDS  3  /* a case fails after so many rounds in a row with ROUND_SUSPECT */
#define BALLAST_MAX     16
#define FLOW_CONTROL_NS LEASE_NS_PER_S /* the longest wait for flow control; short pauses are normal */
#define FLOW_POLL_NS    (20 * LEASE_NS_PER_MS)
#define CLEAN_UP_NS     (5 * LEASE_NS_PER_S)
#define CLEAN_UP_TRIES  5
/* The rows of a run that began this long ago are deleted. A run's id is its start time in microseconds. */
#define ABANDONED_RUN_US (UINT64_C(86400) * 1000000)

/* Sets the verdict, which begins as "passed". A failure replaces any other verdict, and is never replaced. */
static void conclude(struct selftest_result *result, enum selftest_verdict verdict, const char *detail)
{
    if (result->verdict == SELFTEST_FAILED || result->verdict == verdict)
        return;
    result->verdict = verdict;
    snprintf(result->detail, sizeof result->detail, "%s", detail);
}

static void conclude_case(struct selftest_result *result, struct selftest_case_result *c,
                          enum selftest_verdict verdict, const char *detail)
{
    if (c->verdict == SELFTEST_FAILED || c->verdict == verdict)
        return;
    c->verdict = verdict;
    snprintf(c->detail, sizeof c->detail, "%s", detail);
    conclude(result, verdict, FORMAT(512, "%s: %s", c->name, detail));
}

/* ---- nodes ---- */

static const char *why_unusable(const struct test_node *node)
{
    const struct worker_facts *facts = blocking_facts(node->db);

    if (facts->schema_age == SCHEMA_AGE_UNKNOWN)
        return "the revision of the schema cannot be read";
    if (facts->galera && facts->instance != blocking_facts(node->watcher)->instance)
        return "an endpoint leads to several nodes: list each node's own address in endpoints";
    if (facts->galera && !(facts->primary && facts->synced))
        return "a node is not Primary and Synced";
    return facts->writable ? NULL : "a node has read_only on";
}

static bool is_known(const struct run *run, const struct test_node *node)
{
    for (size_t i = 0; i < run->node_count; i++)
        if (blocking_facts(run->nodes[i].db)->instance == blocking_facts(node->db)->instance)
            return true;
    return false;
}

static void add_node(struct run *run, struct test_node node, struct selftest_result *result)
{
    _cleanup_(table_freep) struct table *appliers = NULL;
    struct selftest_node_result *shown = &result->nodes[result->node_count++];
    const struct worker_facts *facts = blocking_facts(node.db);

    node.number = (unsigned)run->node_count + 1;
    node.first_status = step_read_status(run, &node);
    run->nodes[run->node_count++] = node;
    run->progress(FORMAT(512, "node %u is %s", node.number, blocking_endpoint(node.db)));
    result->server = facts->server;
    result->revision = facts->revision;
    strcpy(shown->version, facts->version);
    strcpy(shown->provider, node.first_status.provider);
    if (step_query(run, node.watcher, false, SELFTEST_APPLIERS_SQL, &appliers))
        table_u64(appliers, 0, 1, &shown->appliers);
    else
        step_stop(run, "a read failed with error %u", run->error);
}

/*
 * Connects to one endpoint, and adds its node to the run. A silent endpoint is no error here, because another
 * one may reach the same node. connect_nodes() checks that no node is missing.
 */
static void connect_node(struct run *run, const struct blocking_config *k, struct selftest_result *result)
{
    struct test_node node = {};
    struct blocking_error error;

    if (blocking_open(k, &node.db, &error) != BLOCKING_OK ||
        blocking_open(k, &node.watcher, &error) != BLOCKING_OK) {
        if (error.error == WORKER_ERROR_OLD_SCHEMA)
            conclude(result, SELFTEST_INCONCLUSIVE, FORMAT(512, advise("%s. Run {init}"), error.text));
        else
            run->progress(FORMAT(1024, "%s: %s", k->endpoints[0].text, error.text));
        if (error.error == WORKER_ERROR_NOT_REPLICATED)
            conclude(result, SELFTEST_INCONCLUSIVE,
                     advise("a node may not replicate all writes: run {check}"));
    } else if (why_unusable(&node)) {
        run->progress(FORMAT(1024, "%s: %s", k->endpoints[0].text, why_unusable(&node)));
        conclude(result, SELFTEST_INCONCLUSIVE, why_unusable(&node));
    } else if (!is_known(run, &node)) {
        add_node(run, node, result);
        return;
    }
    blocking_close(node.db);
    blocking_close(node.watcher);
}

static void connect_nodes(struct run *run, const struct blocking_config *all, struct selftest_result *result)
{
    struct blocking_config k = *all;

    k.endpoint_count = 1;
    k.lease = NULL; /* else the sidecar would take our statements for its own, and delay its heartbeats */
    for (size_t i = 0; i < all->endpoint_count; i++) {
        k.endpoints[0] = all->endpoints[i];
        k.limit_ns = min_u64(STEP_LIMIT_NS, clocks_until_ns(run->end_ns));
        connect_node(run, &k, result);
    }
    const struct node_status *s = &run->nodes[0].first_status;
    /*
     * Arbitrators hold no data, and are recognised by their empty address. But if we reach more nodes than
     * have an address, that sign is unreliable, and all members of the cluster count as data nodes.
     */
    unsigned data_nodes = s->data_nodes < run->node_count ? s->cluster_size : s->data_nodes;

    if (run->node_count == 0)
        conclude(result, SELFTEST_INCONCLUSIVE, advise("no endpoint can be used: run {check}"));
    else if (run->node_count < data_nodes)
        conclude(result, SELFTEST_INCONCLUSIVE,
                 FORMAT(256, "this host reaches %zu of the cluster's %u nodes: endpoints must list them all",
                        run->node_count, data_nodes));
    else if (run->node_count == 1)
        conclude(result, SELFTEST_INCONCLUSIVE, "most cases need a cluster of two nodes or more");
}

/* ---- cases ---- */

static void wait_for_flow_control(struct run *run, const struct test_node *node)
{
    uint64_t end_ns = clocks_boot_ns() + FLOW_CONTROL_NS;

    for (; step_read_status(run, node).flow_control; clocks_sleep(FLOW_POLL_NS))
        if (clocks_boot_ns() >= end_ns)
            step_stop(run, "the cluster is under flow control, and the test would add to that");
}

static enum round play_round(struct run *run, const struct test_case *c, size_t index, bool control)
{
    struct test_node *a = &run->nodes[index], *b = &run->nodes[(index + 1) % run->node_count];

    wait_for_flow_control(run, a);
    uint64_t began_ns = clocks_boot_ns();
    enum round round = c->play(run, a, b, control);

    if (run->stop[0])
        return run->failure_is_certain ? ROUND_BROKEN : ROUND_VOID;
    step_write(run, b->db, SELFTEST_ROLLBACK_SQL);
    step_write(run, a->db, SELFTEST_ROLLBACK_SQL);
    if (run->has_shared_rows && !c->one_node && step_await_all_nodes(run, a)) /* pause, to limit our load */
        clocks_sleep(min_u64((clocks_boot_ns() - began_ns) / 2, clocks_until_ns(run->end_ns)));
    return round;
}

/* Plays until enough rounds have had the expected result, and adds them to @proved. */
static enum round play_rounds(struct run *run, const struct test_case *c, size_t index, bool control,
                              unsigned *proved)
{
    unsigned wanted = *proved + (control || c->one_node ? 1 : ROUNDS), wasted = 0, suspect = 0;

    run->ballast = max_u64(1, run->ballast / 2);
    while (*proved < wanted) {
        enum round round = play_round(run, c, index, control);

        suspect = round == ROUND_SUSPECT ? suspect + 1 : 0;
        if (round == ROUND_BROKEN || suspect == SUSPECT_ROUNDS)
            return ROUND_BROKEN;
        if (round == ROUND_PROVED)
            ++*proved;
        else if (run->stop[0] || ++wasted == VOID_ROUNDS_MAX)
            return ROUND_VOID;
        else
            run->ballast = min_u64(UINT64_C(2) * run->ballast, BALLAST_MAX);
    }
    return ROUND_PROVED;
}

static void run_case(struct run *run, size_t number, struct selftest_result *result)
{
    const struct test_case *c = &selftest_cases[number];
    struct selftest_case_result *shown = &result->cases[number];

    run->progress(FORMAT(256, "case %zu of %d, %s: %s", number + 1, SELFTEST_CASES, c->name, c->claim));
    /*
     * Case 0, "arrival", goes on after a failure: we must find a sound node, to store the verdict through it.
     */
    for (size_t i = 0; i < run->node_count && (number == 0 || shown->verdict == SELFTEST_NOT_RUN); i++) {
        enum round round = play_rounds(run, c, i, false, &shown->rounds);
        const char *void_text = "too few rounds proved anything: the nodes did not lag, or did not refuse";

        if (round == ROUND_PROVED) {
            round = play_rounds(run, c, i, true, &shown->controls);
            void_text = "the control never went the other way";
        }
        if (round == ROUND_BROKEN)
            conclude_case(result, shown, SELFTEST_FAILED, run->failure);
        else if (round == ROUND_VOID)
            conclude_case(result, shown, SELFTEST_INCONCLUSIVE, run->stop[0] ? run->stop : void_text);
    }
    if (shown->verdict == SELFTEST_NOT_RUN)
        shown->verdict = SELFTEST_PASSED;
}

/*
 * Inserts the rows that all nodes will update. The case "arrival" must first have shown that writes reach
 * every node. A node that missed these rows could not apply a later update of them, and the cluster would
 * evict it.
 */
static void insert_shared_rows(struct run *run)
{
    struct blocking *db = run->nodes[0].db;

    run->has_shared_rows = true;
    while (!run->stop[0] &&
           !(step_write(run, db, SELFTEST_BEGIN_SQL) &&
             step_write(run, db, SELFTEST_INSERT_SQL, run->id, SELFTEST_SHARED_ROW) &&
             step_write(run, db, SELFTEST_INSERT_BALLAST_SQL, run->id) &&
             step_write(run, db, SELFTEST_INSERT_EPOCH_SQL, run->id) && step_commit_epoch(run, db)))
        step_write(run, db, SELFTEST_ROLLBACK_SQL);
    step_await_all_nodes(run, &run->nodes[0]);
}

static void run_cases(struct run *run, struct selftest_result *result)
{
    if (run->node_count > 1)
        run_case(run, 0, result);
    if (result->cases[0].verdict == SELFTEST_PASSED)
        insert_shared_rows(run);
    for (size_t i = 1; i < SELFTEST_CASES && result->verdict != SELFTEST_FAILED && !run->stop[0]; i++)
        if (selftest_cases[i].one_node ? run->node_count > 0 : run->has_shared_rows)
            run_case(run, i, result);
    if (run->stop[0])
        conclude(result, SELFTEST_INCONCLUSIVE, run->stop);
}

/* ---- the end ---- */

/* Sends the statements @sql, even if the run has stopped. After a conflict it repeats all of them. */
static bool write_all_at_end(const struct run *run, const struct test_node *node, const char *const *sql,
                             size_t count)
{
    for (size_t done = 0, tries = 0; done < count;) {
        struct blocking_error error;

        if (clocks_boot_ns() >= run->end_ns)
            return false;
        blocking_set_timeout(node->watcher, clocks_until_ns(run->end_ns));
        int r = blocking_exec(node->watcher, sql[done++], NULL, &error);

        if (r == BLOCKING_FAILED && blocking_is_conflict(&error) && ++tries < CLEAN_UP_TRIES) {
            done = 0;
        } else if (r != BLOCKING_OK) {
            if (r > 0)
                run->progress(FORMAT(1024, "%s: %s", error.endpoint, error.text));
            return false;
        }
    }
    return true;
}

static bool write_at_end(const struct run *run, const struct test_node *node, const char *sql)
{
    return write_all_at_end(run, node, &sql, 1);
}

static void delete_run(const struct run *run, uint64_t id)
{
    const char *const sql[] = {
        SELFTEST_ROLLBACK_SQL, /* or the next statement would commit half of a failed try */
        SELFTEST_BEGIN_SQL,
        FORMAT(256, SELFTEST_DELETE_ROWS_SQL, id),
        FORMAT(256, SELFTEST_RAISE_EPOCH_SQL, id), /* lock the tables in the same order as a takeover */
        FORMAT(256, SELFTEST_INSERT_CHILD_SQL, id),
        FORMAT(256, SELFTEST_DELETE_CHILD_SQL, id),
        FORMAT(256, SELFTEST_DELETE_EPOCH_SQL, id),
        SELFTEST_COMMIT_SQL,
    };

    write_all_at_end(run, &run->nodes[0], sql, ARRAY_SIZE(sql));
}

/* The id of the oldest run that has left rows; 0: unknown. A failed read does not change the verdict. */
static uint64_t find_oldest_run(struct run *run)
{
    uint64_t id = step_read(run, run->nodes[0].watcher, SELFTEST_OLDEST_RUN_SQL);

    if (run->stop[0])
        run->progress(FORMAT(1024, "scratch rows of an earlier run may be left: %s", run->stop));
    return id;
}

/*
 * Deletes the rows of this run, and those of an abandoned one. If the case "arrival" has not passed, a row
 * may exist only on the node that wrote it. So each row is then deleted through that node.
 */
static void delete_rows(const struct run *run, uint64_t oldest_id)
{
    for (const struct test_node *n = run->nodes; !run->has_shared_rows && n < run->nodes + run->node_count;
         n++)
        if (n->has_row)
            write_at_end(run, n, FORMAT(256, SELFTEST_DELETE_SQL, run->id, n->number));
    if (run->has_shared_rows)
        delete_run(run, run->id);
    if (oldest_id != 0 && oldest_id + ABANDONED_RUN_US < run->id)
        delete_run(run, oldest_id);
}

static bool store_verdict(const struct run *run, const struct selftest_result *result)
{
    for (const struct test_node *n = run->nodes; n < run->nodes + run->node_count; n++) {
        char sql[1024];
        struct strbuf s;

        strbuf_init(&s, sql, sizeof sql);
        strbuf_add(&s, SELFTEST_RECORD_PREFIX, selftest_verdict_name(result->verdict));
        statement_add_quoted(&s, blocking_facts(n->watcher)->cluster, WORKER_CLUSTER_UUID_SIZE);
        strbuf_add(&s, ", ");
        statement_add_quoted(&s, result->detail, ROWS_TEXT_MAX);
        strbuf_add(&s, ")");
        if (!n->faulty && write_at_end(run, n, sql))
            return true;
    }
    return false;
}

void selftest_run(const struct blocking_config *connection, void (*progress)(const char *line),
                  struct selftest_result *ret)
{
    uint64_t began_ns = clocks_boot_ns(), oldest_id = 0;
    struct run run = {
        .id = clocks_wall_us(), .end_ns = began_ns + connection->limit_ns, .progress = progress};

    *ret = (struct selftest_result){.verdict = SELFTEST_PASSED};
    for (size_t i = 0; i < SELFTEST_CASES; i++)
        ret->cases[i] = (struct selftest_case_result){selftest_cases[i].name, selftest_cases[i].claim};
    connect_nodes(&run, connection, ret);
    run_cases(&run, ret);
    if (ret->verdict == SELFTEST_PASSED)
        oldest_id = find_oldest_run(&run);
    for (size_t i = 0; i < run.node_count; i++)
        blocking_close(run.nodes[i].db); /* closing rolls back an open transaction */
    run.end_ns = clocks_boot_ns() + CLEAN_UP_NS;
    ret->stored = store_verdict(&run, ret);
    delete_rows(&run, oldest_id);
    for (size_t i = 0; i < run.node_count; i++)
        blocking_close(run.nodes[i].watcher);
    if (!ret->stored)
        conclude(ret, SELFTEST_INCONCLUSIVE, "all cases have passed, but the result could not be stored");
    ret->took_ms = (clocks_boot_ns() - began_ns) / LEASE_NS_PER_MS;
}
