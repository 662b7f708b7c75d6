/* Servers and accounts with unusual defaults. A sidecar's session always uses its own settings. */
#include <stdio.h>
#include <string.h>

#include "fixture.h"

/* Global defaults for new sessions. Each is tested alone. */
static const char *const server_defaults[] = {
    "autocommit = 0",
    "completion_type = 'CHAIN'",
    "completion_type = 'RELEASE'",
    "tx_read_only = 1",
    "tx_isolation = 'SERIALIZABLE'",
    "tx_isolation = 'READ-UNCOMMITTED'",
    "max_statement_time = 0.000001",
    "sql_mode = ''",
    "sql_mode = 'ANSI_QUOTES'",
    "sql_mode = 'ORACLE'",
    "sql_mode = 'NO_BACKSLASH_ESCAPES'",
    "sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'",
    "sql_mode = 'SIMULTANEOUS_ASSIGNMENT'",
    "sql_mode = 'TRADITIONAL'",
    "sql_safe_updates = 1",
    "sql_select_limit = 0",
    "sql_big_selects = 0, max_join_size = 1",
    "wsrep_sync_wait = 15",
    "wsrep_trx_fragment_size = 1",
    "wsrep_retry_autocommit = 4",
    "time_zone = '-11:30'",
    "init_connect = 'SET NAMES latin1'",
    "init_connect = 'SET NAMES latin2 COLLATE latin2_bin; SET autocommit = 0; SET completion_type = 1'",
    "init_connect = 'SET SESSION TRANSACTION READ ONLY; START TRANSACTION'",
};

/* Restores the original defaults. They apply to root's sessions, too. */
static void reset_defaults(struct blocking *root)
{
    exec_expect(root,
                "SET GLOBAL autocommit = 1, GLOBAL completion_type = 0, GLOBAL tx_read_only = 0, GLOBAL "
                "tx_isolation = "
                "'REPEATABLE-READ', GLOBAL max_statement_time = 0, GLOBAL sql_mode = DEFAULT, GLOBAL "
                "sql_safe_updates = 0, "
                "GLOBAL sql_select_limit = DEFAULT, GLOBAL max_join_size = DEFAULT, GLOBAL sql_big_selects = "
                "1, GLOBAL "
                "wsrep_sync_wait = 0, GLOBAL wsrep_trx_fragment_size = 0, GLOBAL wsrep_retry_autocommit = 1, "
                "GLOBAL time_zone "
                "= 'SYSTEM', GLOBAL init_connect = ''",
                0);
}

/* The lease can be taken, and what was written is committed: another session sees it. */
static void test_server_defaults_do_not_affect_the_session(void **state)
{
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    char sql[256];
    (void)state;

    for (size_t i = 0; i < sizeof server_defaults / sizeof server_defaults[0]; i++) {
        struct answers answers = {}, other = {};

        print_message("%s\n", server_defaults[i]); /* names the case if it fails */
        snprintf(sql, sizeof sql, "SET GLOBAL %s", server_defaults[i]);
        exec_expect(root, sql, 0);
        struct client *client = client_open(&answers, 1), *second = client_open(&other, 1);
        struct lease_row held = take_lease(client, &answers), row = read_row(second, &other);

        assert_memory_equal(&row.version, &held.version, sizeof row.version);
        client_free(client);
        client_free(second);
        reset_defaults(root);
    }
    blocking_close(root);
}

/* If the session cannot override a limit, the limit is reported with a hint while it lasts. */
static void test_account_limit_is_reported_with_remedy(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    (void)state;

    exec_expect(root, "ALTER USER sc@localhost WITH MAX_QUERIES_PER_HOUR 1", 0);
    struct client *client = client_open(&answers, 1);

    assert_int_equal(client_read_lease(client, 1, false, false), 0);
    wait_answer(client, &answers);
    exec_expect(root, "ALTER USER sc@localhost WITH MAX_QUERIES_PER_HOUR 0", 0);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_REFUSED);
    assert_non_null(strstr(client_unusable_reason(client), "max_queries_per_hour"));
    assert_non_null(strstr(client_unusable_remedy(client), "MAX_QUERIES_PER_HOUR 0"));
    client_free(client);
    client = client_open(&answers, 1);
    take_lease(client, &answers);
    assert_null(client_unusable_reason(client));
    client_free(client);
    blocking_close(root);
}

static void test_lost_lease_of_the_account_is_reported_with_remedy(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    struct client *client = client_open(&answers, 1);
    struct lease_row held = take_lease(client, &answers),
                     renewed = wanted_row(&held.version, held.version.epoch, held.version.nonce.bytes[0]);
    (void)state;

    exec_expect(root, "DELETE FROM galera_lease.lease_access WHERE account = 'sc'", 0);
    enum lease_result result = write_row(client, &answers, LEASE_WRITE_RENEW, &held.version, &renewed);

    exec_expect(root, "INSERT INTO galera_lease.lease_access VALUES ('sc', 'cmon')", 0);
    assert_int_equal(result, LEASE_RESULT_REFUSED);
    assert_non_null(strstr(client_unusable_reason(client), "does not serve the lease cmon"));
    assert_non_null(strstr(client_unusable_remedy(client), "init"));
    read_row(client, &answers); /* a successful read does not clear the reason */
    assert_non_null(client_unusable_reason(client));
    client_free(client);
    blocking_close(root);
}

int db_live_session(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_server_defaults_do_not_affect_the_session),
        cmocka_unit_test(test_account_limit_is_reported_with_remedy),
        cmocka_unit_test(test_lost_lease_of_the_account_is_reported_with_remedy),
    };

    return cmocka_run_group_tests_name("session", tests, NULL, NULL);
}
