/*
 * Tests `init`: it creates a schema that it recognizes later, and users with only the privileges that they
 * need.
 */
#include "database/schema/schema.h"
#include "fixture.h"

static void test_init_is_repeatable(void **state)
{
    struct schema_plan plan = {.lease = "cmon",
                               .ttl_ms = 20000,
                               .sidecar = {"sc", "localhost", "it's\\secret"},
                               .operator_ = {"op", "localhost", "o"},
                               .reader = {"rd", "localhost", "r"}};
    struct blocking_error error = {};
    char step[SCHEMA_STEP_SIZE];
    (void)state;

    /* before: an unknown schema is refused as such */
    assert_null(open_as("root", NULL, true, &error));
    assert_int_equal(error.error, ER_NO_SUCH_TABLE);
    for (int i = 0; i < 2; i++) { /* twice: the second changes nothing */
        struct blocking *db = open_as("root", NULL, false, &error);
        assert_non_null(db);
        int r = schema_apply(db, &plan, step, &error);
        if (r != 0)
            print_error("%s: %u %s\n", step, error.error, error.text);
        assert_int_equal(r, 0);
        blocking_close(db);
    }
    struct blocking *db = open_as("sc", "it's\\secret", true, &error);
    assert_non_null(db);
    assert_true(blocking_facts(db)->instance != 0 && blocking_facts(db)->primary);
    struct lease_row row;
    bool found = false;
    assert_int_equal(blocking_read_lease(db, false, "cmon", &row, &found), BLOCKING_OK);
    assert_true(found && row.state == LEASE_ROW_FREE && row.ttl_ms == 20000 && row.epoch_table == 0);
    assert_int_equal(blocking_read_lease(db, false, "other", &row, &found), BLOCKING_OK);
    assert_false(found);
    blocking_close(db);
    assert_null(open_as("sc", "wrong", true, &error));
    assert_int_equal(error.error, ER_ACCESS_DENIED_ERROR);
    assert_int_equal(error.outcome, LEASE_RESULT_REFUSED);
}

static void test_unknown_schema_version_is_refused(void **state)
{
    struct blocking_error error;
    (void)state;

    struct blocking *db = open_as("root", NULL, false, &error);
    assert_int_equal(
        blocking_exec(db, "INSERT INTO galera_lease.schema_version VALUES (99, NOW())", NULL, &error), 0);
    assert_null(open_as("root", NULL, true, &error));
    assert_int_equal(error.error, WORKER_ERROR_SCHEMA_VERSION);
    assert_int_equal(
        blocking_exec(db, "DELETE FROM galera_lease.schema_version WHERE version = 99", NULL, &error), 0);
    blocking_close(db);
}

static void test_accounts_have_no_extra_privileges(void **state)
{
    struct blocking_error error;
    (void)state;

    struct blocking *db = open_as("sc", "it's\\secret", true, &error);
    exec_expect(db, "UPDATE galera_lease.epoch SET epoch = 9", ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "INSERT INTO galera_lease.epoch VALUES ('x', 1)", ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "DELETE FROM galera_lease.epoch", ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "DELETE FROM galera_lease.lease", ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "INSERT INTO galera_lease.lease (name, ttl_ms) VALUES ('x', 1000)",
                ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "UPDATE galera_lease.lease SET name = 'x'", ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "DELETE FROM galera_lease.request", ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "INSERT INTO galera_lease.guard VALUES ('1', 'cmon', 0)", ER_TABLEACCESS_DENIED_ERROR);
    exec_expect(db, "CREATE TABLE galera_lease.x (i INT PRIMARY KEY)", ER_TABLEACCESS_DENIED_ERROR);
    blocking_close(db);
    db = open_as("rd", "r", true, &error);
    assert_non_null(db);
    exec_expect(db, "CALL galera_lease.step_down('cmon', '')", ER_PROCACCESS_DENIED_ERROR);
    exec_expect(db, "UPDATE galera_lease.member SET heartbeat = 0", ER_TABLEACCESS_DENIED_ERROR);
    blocking_close(db);
}

/* The bytes that one heartbeat replicates. */
static uint64_t heartbeat_bytes(struct blocking *root)
{
    struct statement_heartbeat beat = {.heartbeat = 1, .role = "follower", .take_over = true};
    struct answers answers = {};
    struct blocking_error error;
    struct client *client = client_open(&answers, 1);
    uint64_t sent[2];

    for (unsigned i = 0; i < 2; i++) { /* the first one also proves that the connection replicates */
        struct table *t = NULL;

        beat.heartbeat++;
        assert_int_equal(client_send_heartbeat(client, &beat), 0);
        wait_answer(client, &answers);
        assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
        assert_int_equal(blocking_query(root, false, "SHOW STATUS LIKE 'wsrep_replicated_bytes'", &t, &error),
                         BLOCKING_OK);
        assert_true(table_u64(t, 0, 1, &sent[i]));
        table_free(t);
    }
    client_free(client);
    return sent[1] - sent[0];
}

/* A schema of an earlier version lacks the procedure, until init runs again. */
static void test_log_less_shrinks_write_sets(void **state)
{
    struct schema_plan plan = {.lease = "cmon", .ttl_ms = 20000};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    char step[SCHEMA_STEP_SIZE];
    (void)state;

    uint64_t reduced_bytes = heartbeat_bytes(root);

    exec_expect(root, "DROP PROCEDURE galera_lease.log_less", 0);
    uint64_t full_bytes = heartbeat_bytes(root);

    assert_true(reduced_bytes > 0 && reduced_bytes < 600 && full_bytes > 3 * reduced_bytes);
    assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_OK);
    assert_int_equal(heartbeat_bytes(root), reduced_bytes);
    blocking_close(root);
}

/*
 * Objects replaced so far have the new revision. An older init leaves them alone, and the next init
 * continues.
 */
static void test_interrupted_init_is_completed(void **state)
{
    struct schema_plan plan = {.lease = "cmon", .ttl_ms = 20000};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    struct table *t = NULL;
    char step[SCHEMA_STEP_SIZE], sql[160];
    uint64_t replaced;
    (void)state;

    exec_expect(root, "DELETE FROM galera_lease.schema_code", 0);
    exec_expect(root, "DROP VIEW galera_lease.leader", 0);
    exec_expect(root, "CREATE TABLE galera_lease.leader (i INT PRIMARY KEY)", 0); /* it stops there */
    assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_FAILED);
    snprintf(sql, sizeof sql,
             "SELECT COUNT(*) FROM galera_lease.schema_code WHERE object IN ('PROCEDURE guard', 'VIEW "
             "controllers') AND revision = %u AND source = ''",
             (unsigned)SCHEMA_REVISION);
    assert_int_equal(blocking_query(root, false, sql, &t, &error), BLOCKING_OK);
    assert_true(table_u64(t, 0, 0, &replaced) && replaced == 2);
    table_free(t);
    exec_expect(root, "DROP TABLE galera_lease.leader", 0);
    assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_OK);
    blocking_close(root);
}

/* A replicating server requires SUPER to drop an older release's triggers. Without it, init changes nothing.
 */
static void test_init_without_super_changes_nothing(void **state)
{
    struct schema_plan plan = {.lease = "cmon", .ttl_ms = 20000};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    char step[SCHEMA_STEP_SIZE];
    (void)state;

    exec_expect(root, "CREATE USER dba@localhost IDENTIFIED BY 'd'", 0);
    exec_expect(root, "GRANT ALL ON *.* TO dba@localhost WITH GRANT OPTION", 0);
    exec_expect(root, "REVOKE SUPER ON *.* FROM dba@localhost", 0);
    exec_expect(root, "DROP VIEW galera_lease.alarms", 0);
    exec_expect(
        root,
        "CREATE TRIGGER galera_lease.lease_keeps_epoch BEFORE INSERT ON galera_lease.lease FOR EACH ROW DO 0",
        0);
    exec_expect(root, "UPDATE galera_lease.lease SET nonce = '', state = 'free', mark = NULL", 0);
    exec_expect(root, "DELETE FROM galera_lease.member", 0);
    struct blocking *dba = open_as("dba", "d", false, &error);

    assert_non_null(dba);
    assert_int_equal(schema_apply(dba, &plan, step, &error), SCHEMA_NO_SUPER);
    assert_string_equal(step, "SUPER");
    exec_expect(root, "SELECT 1 FROM galera_lease.alarms", ER_NO_SUCH_TABLE);
    exec_expect(root, "SET GLOBAL log_bin_trust_function_creators = 1", 0);
    assert_int_equal(schema_apply(dba, &plan, step, &error), SCHEMA_OK);
    exec_expect(root, "SET GLOBAL log_bin_trust_function_creators = 0", 0);
    blocking_close(dba);
    exec_expect(root, "DROP USER dba@localhost", 0);
    blocking_close(root);
}

/* The administrator cannot grant the right to reduce logging. init still creates the rest. */
static void test_init_works_without_binlog_admin(void **state)
{
    struct schema_plan plan = {.lease = "second", .ttl_ms = 20000};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    char step[SCHEMA_STEP_SIZE];
    (void)state;

    exec_expect(root, "DROP PROCEDURE galera_lease.log_less", 0);
    exec_expect(root, "REVOKE BINLOG ADMIN ON *.* FROM galera_lease_owner@localhost", 0);
    exec_expect(root, "CREATE USER dba@localhost IDENTIFIED BY 'd'", 0);
    exec_expect(root, "GRANT ALL ON galera_lease.* TO dba@localhost WITH GRANT OPTION", 0);
    exec_expect(root, "GRANT SELECT ON mysql.* TO dba@localhost", 0);
    struct blocking *dba = open_as("dba", "d", false, &error);

    assert_non_null(dba);
    int r = schema_apply(dba, &plan, step, &error);

    if (r != SCHEMA_OK)
        print_error("%s: %u %s\n", step, error.error, error.text);
    assert_int_equal(r, SCHEMA_OK);
    blocking_close(dba);
    exec_expect(root, "DELETE FROM galera_lease.lease WHERE name = 'second'", 0);
    exec_expect(root, "DROP USER dba@localhost", 0);
    assert_int_equal(schema_apply(root, &plan, step, &error), SCHEMA_OK);
    blocking_close(root);
}

int db_live_schema(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_init_is_repeatable),
        cmocka_unit_test(test_unknown_schema_version_is_refused),
        cmocka_unit_test(test_accounts_have_no_extra_privileges),
        cmocka_unit_test(test_log_less_shrinks_write_sets),
        cmocka_unit_test(test_interrupted_init_is_completed),
        cmocka_unit_test(test_init_without_super_changes_nothing),
        cmocka_unit_test(test_init_works_without_binlog_admin),
    };

    return cmocka_run_group_tests_name("schema", tests, NULL, NULL);
}
