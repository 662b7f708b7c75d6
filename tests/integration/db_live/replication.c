/* Writes that Galera does not replicate: none of them counts, and the answer names the option at fault. */
#include <stdio.h>
#include <string.h>

#include "database/blocking/cluster.h"
#include "database/schema/schema.h"
#include "fixture.h"

/* A claim must be refused with @reason, and change nothing. */
static void assert_claim_refused(struct client *client, struct answers *answers, const char *reason)
{
    struct lease_row old_row = read_row(client, answers),
                     wanted = wanted_row(&old_row.version, old_row.version.epoch + 1, 9);

    assert_int_equal(write_row(client, answers, LEASE_WRITE_ACQUIRE, &old_row.version, &wanted),
                     LEASE_RESULT_REFUSED);
    if (!strstr(answers->text, reason))
        print_error("%u %s\n", answers->last.error, answers->text);
    assert_non_null(strstr(answers->text, reason));
    struct lease_row new_row = read_row(client, answers);

    assert_memory_equal(&new_row.version, &old_row.version, sizeof new_row.version);
}

static void test_write_to_unreplicated_engine_does_not_count(void **state)
{
    static const char *const engines[] = {"MyISAM", "Aria", "MEMORY"};
    struct answers answers = {};
    struct blocking_error error;
    struct client *client = client_open(&answers, 2);
    struct blocking *root = open_as("root", NULL, false, &error);
    char sql[96];
    (void)state;

    for (size_t i = 0; i < sizeof engines / sizeof engines[0]; i++) {
        struct lease_row held = take_lease(client, &answers),
                         renewed = wanted_row(&held.version, held.version.epoch, held.version.nonce.bytes[0]);

        snprintf(sql, sizeof sql, "ALTER TABLE galera_lease.lease ENGINE = %s", engines[i]);
        exec_expect(root, sql, 0); /* under a leader that renews */
        assert_int_equal(write_row(client, &answers, LEASE_WRITE_RENEW, &held.version, &renewed),
                         LEASE_RESULT_UNKNOWN);
        assert_non_null(strstr(answers.text, engines[i]));
        assert_claim_refused(client, &answers, engines[i]);
        exec_expect(root, "ALTER TABLE galera_lease.lease ENGINE = InnoDB", 0);
    }
    take_lease(client, &answers);
    blocking_close(root);
    client_free(client);
}

/* Existing sessions keep replicating (measured). New sessions do not. */
static void test_wsrep_off_refuses_new_sessions(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct client *client = client_open(&answers, 1);
    struct blocking *root = open_as("root", NULL, false, &error);
    struct lease_row held = take_lease(client, &answers),
                     renewed = wanted_row(&held.version, held.version.epoch, held.version.nonce.bytes[0]);
    (void)state;

    exec_expect(root, "SET GLOBAL wsrep_on = OFF", 0);
    assert_int_equal(write_row(client, &answers, LEASE_WRITE_RENEW, &held.version, &renewed),
                     LEASE_RESULT_OK);
    assert_null(open_as("root", NULL, true, &error));
    assert_non_null(strstr(error.text, "wsrep_on is OFF"));
    exec_expect(root, "SET GLOBAL wsrep_on = ON", 0);
    blocking_close(root);
    client_free(client);
}

/* wsrep is switched off in an open session: before a write, and for that write only. */
static void test_write_with_wsrep_off_does_not_count(void **state)
{
#define ADD_ONE "UPDATE galera_lease.lease SET counter = counter + 1 WHERE name = 'cmon'"
    static const struct {
        enum worker_kind kind;
        const char *sql;
        enum lease_result outcome;
        const char *reason;
    } steps[] = {
        {WORKER_LEASE_WRITE, ADD_ONE, LEASE_RESULT_OK, ""},
        {WORKER_LEASE_WRITE, "SET STATEMENT wsrep_on = OFF FOR " ADD_ONE, LEASE_RESULT_UNKNOWN,
         "this node does not confirm"},
        {WORKER_LEASE_WRITE, ADD_ONE, LEASE_RESULT_OK, ""},
        {WORKER_WRITE, ADD_ONE, LEASE_RESULT_OK, ""}, /* proves nothing for the next write */
        {WORKER_LEASE_WRITE, "SET STATEMENT wsrep_on = OFF FOR " ADD_ONE, LEASE_RESULT_UNKNOWN,
         "this node does not confirm"},
        {WORKER_WRITE, "SET SESSION wsrep_on = OFF", LEASE_RESULT_MISMATCH, ""},
        {WORKER_LEASE_WRITE, ADD_ONE, LEASE_RESULT_REFUSED, "wsrep_on is OFF"},
    };
    struct worker_config config = {.endpoint = root_endpoint,
                                   .user = "root",
                                   .connect_timeout_s = 10,
                                   .io_timeout_s = 60,
                                   .require_lease_support = true};
    struct worker_result result;
    struct worker *worker = NULL;
    (void)state;

    assert_int_equal(worker_new(&config, &worker), 0);
    for (uint32_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        assert_int_equal(worker_submit(worker, i, steps[i].kind, false, steps[i].sql), 0);
        wait_worker(worker, &result);
        if (result.outcome != steps[i].outcome)
            print_error("%s: %u %s\n", steps[i].sql, result.error, result.text);
        assert_int_equal(result.outcome, steps[i].outcome);
        assert_int_equal(strncmp(result.text, steps[i].reason, strlen(steps[i].reason)), 0);
    }
    worker_free(worker);
}

/* The answer to a renewal says whether a request is waiting. The renewal succeeds even if that is unknown. */
static void test_renewal_reports_open_requests(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct client *client = client_open(&answers, 1);
    struct blocking *root = open_as("root", NULL, false, &error);
    struct lease_row row = take_lease(client, &answers);
    (void)state;

    static const struct {
        const char *sql;
        bool known, open;
    } steps[] = {
        {"DO 0", true, false},
        {"INSERT INTO galera_lease.request (lease, action, epoch, who, asked_at) VALUES ('cmon', 'ack', 0, "
         "'', NOW())",
         true, false},
        {"INSERT INTO galera_lease.request (lease, action, epoch, who, asked_at) VALUES ('cmon', 'hold', 0, "
         "'', NOW())",
         true, true},
        {"ALTER TABLE galera_lease.request RENAME TO galera_lease.away", false, false},
        {"ALTER TABLE galera_lease.away RENAME TO galera_lease.request", true, true},
        {"DELETE FROM galera_lease.request", true, false},
    };

    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct lease_row renewed = wanted_row(&row.version, row.version.epoch, row.version.nonce.bytes[0]);

        exec_expect(root, steps[i].sql, 0);
        assert_int_equal(write_row(client, &answers, LEASE_WRITE_RENEW, &row.version, &renewed),
                         LEASE_RESULT_OK);
        assert_int_equal(answers.last.requests_known, steps[i].known);
        assert_int_equal(answers.last.requests_open, steps[i].open);
        row = renewed;
    }
    blocking_close(root);
    client_free(client);
}

static uint64_t count_rows(const char *table)
{
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    struct table *t = NULL;
    uint64_t rows = 0;
    char sql[96];

    snprintf(sql, sizeof sql, "SELECT COUNT(*) FROM galera_lease.%s", table);
    assert_int_equal(blocking_query(root, false, sql, &t, &error), BLOCKING_OK);
    assert_true(table_u64(t, 0, 0, &rows));
    table_free(t);
    blocking_close(root);
    return rows;
}

/*
 * init must refuse: its lock would exist on one node only, so several runs could create the schema at once.
 */
static void assert_init_refused(void)
{
    struct schema_plan plan = {.lease = "another", .ttl_ms = 20000};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    uint64_t leases = count_rows("lease"), locks = count_rows("schema_lock");
    char step[SCHEMA_STEP_SIZE];

    exec_expect(root, "DROP VIEW galera_lease.alarms", 0);
    assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_NOT_REPLICATED);
    assert_non_null(strstr(error.text, "binlog_ignore_db or binlog_do_db"));
    exec_expect(root, "SELECT 1 FROM galera_lease.alarms", ER_NO_SUCH_TABLE);
    assert_true(count_rows("lease") == leases && count_rows("schema_lock") == locks);
    plan.standalone = true; /* a single server needs no replication */
    assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_OK);
    exec_expect(root, "DELETE FROM galera_lease.lease WHERE name = 'another'", 0);
    blocking_close(root);
}

/* No rows are written: rows that exist on only one node would later evict nodes from the cluster. */
static void test_binlog_filter_refuses_all_writes(void **state)
{
    static const char *const options[] = {"--binlog-ignore-db=galera_lease", "--binlog-do-db=app"};
    struct statement_heartbeat beat = {.heartbeat = 1, .role = "follower", .take_over = true};
    struct statement_event event = {.number = 77, .at_ms = 1764028800123, .what = "acquired"};
    (void)state;

    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        uint64_t members = count_rows("member"), events = count_rows("event");

        restart_server(options[i]);
        struct answers answers = {};
        struct client *client = client_open(&answers, 2);

        assert_claim_refused(client, &answers, "binlog_ignore_db or binlog_do_db");
        assert_int_equal(client_send_heartbeat(client, &beat), 0);
        wait_answer(client, &answers);
        assert_int_equal(answers.last.outcome, LEASE_RESULT_REFUSED);
        assert_int_equal(client_send_event(client, &event), 0);
        client_retry_now(client);
        client_free(client);
        assert_true(count_rows("member") == members && count_rows("event") == events);
        assert_init_refused();
    }
    restart_server("--binlog-do-db=galera_lease --binlog-ignore-db=app --wsrep-gtid-mode=ON");
    struct answers answers = {};
    struct client *client = client_open(&answers, 1);

    take_lease(client, &answers);
    client_free(client);
}

/* The table for the replication proof may be missing. Then the lease writes must give the proof. */
static void test_lease_works_without_the_proof_table(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    (void)state;

    exec_expect(root, "ALTER TABLE galera_lease.event ENGINE = MyISAM", 0);
    struct client *client = client_open(&answers, 1);
    take_lease(client, &answers);
    client_free(client);
    exec_expect(root, "ALTER TABLE galera_lease.event ENGINE = InnoDB", 0);
    exec_expect(root,
                "CREATE TRIGGER galera_lease.denies BEFORE DELETE ON galera_lease.event FOR EACH ROW "
                "SIGNAL SQLSTATE '42000' SET MYSQL_ERRNO = 1142",
                0);
    client = client_open(&answers, 1);
    uint64_t events = count_rows("event");
    struct lease_row held = take_lease(client, &answers);
    assert_int_equal(count_rows("event"), events);
    client_free(client);
    /* Committed, and not only seen by the connection that wrote it. */
    client = client_open(&answers, 1);
    assert_int_equal(read_row(client, &answers).version.counter, held.version.counter);
    client_free(client);
    exec_expect(root, "DROP TRIGGER galera_lease.denies", 0);
    blocking_close(root);
}

#define OTHER_CLUSTER "00c0ffee-0000-11f1-8000-000000000000"

static void take_lease_with_new_client(void)
{
    struct answers answers = {};
    struct client *client = client_open(&answers, 1);

    take_lease(client, &answers);
    client_free(client);
}

static void run_init(struct blocking *root)
{
    struct schema_plan plan = {.lease = "cmon", .ttl_ms = 20000};
    struct blocking_error error;
    char step[SCHEMA_STEP_SIZE], accepted[WORKER_CLUSTER_UUID_SIZE];

    cluster_read_accepted(root, accepted);
    if (strcmp(accepted, OTHER_CLUSTER) == 0) { /* only an operator knows if that cluster still runs */
        assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_WRONG_CLUSTER);
        assert_string_equal(step, OTHER_CLUSTER);
        assert_false(cluster_is_accepted(root));
        plan.accept_cluster = true;
    }
    assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_OK);
    assert_true(cluster_is_accepted(root));
}

/* A restored copy: the data contain the UUID of their original cluster. */
static void test_other_cluster_is_refused_until_accepted(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    char uuid[WORKER_CLUSTER_UUID_SIZE];
    (void)state;

    cluster_read_accepted(root, uuid);
    assert_string_equal(uuid, blocking_facts(root)->cluster);
    exec_expect(root, "UPDATE galera_lease.cluster SET uuid = '" OTHER_CLUSTER "'", 0);
    assert_null(open_as("root", NULL, true, &error));
    assert_int_equal(error.error, WORKER_ERROR_OTHER_CLUSTER);
    assert_non_null(strstr(error.text, uuid));
    assert_non_null(strstr(error.text, "belongs to cluster " OTHER_CLUSTER));
    assert_non_null(strstr(error.text, "galera-lease init"));
    struct client *client = client_open(&answers, 1);
    assert_int_equal(client_read_lease(client, 1, false, false), 0);
    wait_answer(client, &answers);
    assert_true(answers.last.outcome == LEASE_RESULT_REFUSED &&
                answers.last.error == WORKER_ERROR_OTHER_CLUSTER);
    assert_non_null(client_unusable_reason(client)); /* shown by status */
    run_init(root);
    for (uint32_t id = 2; id < 6 && answers.last.outcome != LEASE_RESULT_OK; id++) {
        assert_int_equal(client_read_lease(client, id, false, false),
                         0); /* one may have been refused before init */
        wait_answer(client, &answers);
    }
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    assert_null(client_unusable_reason(client));
    client_free(client);
    take_lease_with_new_client();
    blocking_close(root);
}

/* The table is missing, or empty. */
static void test_any_cluster_works_without_a_record(void **state)
{
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    (void)state;

    exec_expect(root, "DROP TABLE galera_lease.cluster", 0);
    take_lease_with_new_client();
    run_init(root);
    exec_expect(root, "DELETE FROM galera_lease.cluster", 0);
    take_lease_with_new_client();
    exec_expect(root, "INSERT INTO galera_lease.cluster VALUES (1, '" OTHER_CLUSTER "', NOW())", 0);
    assert_null(open_as("sc", "it's\\secret", true, &error));
    assert_int_equal(error.error, WORKER_ERROR_OTHER_CLUSTER);
    run_init(root);
    take_lease_with_new_client();
    blocking_close(root);
}

int db_live_replication(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_write_to_unreplicated_engine_does_not_count),
        cmocka_unit_test(test_wsrep_off_refuses_new_sessions),
        cmocka_unit_test(test_write_with_wsrep_off_does_not_count),
        cmocka_unit_test(test_renewal_reports_open_requests),
        cmocka_unit_test(test_lease_works_without_the_proof_table),
        cmocka_unit_test(test_other_cluster_is_refused_until_accepted),
        cmocka_unit_test(test_any_cluster_works_without_a_record),
        cmocka_unit_test(test_binlog_filter_refuses_all_writes),
    };

    return cmocka_run_group_tests_name("replication", tests, NULL, NULL);
}
