/* Servers and accounts with unusual defaults. A sidecar's session always uses its own settings. */
#include <stdio.h>
#include <string.h>

#include "kit.h"

/* What every new session gets, each alone. */
static const char *const defaults[] = {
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

/* As they were before the test; root's own sessions get them, too. */
static void reset(struct blocking *root)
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
static void test_defaults(void **state)
{
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    char sql[256];
    (void)state;

    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++) {
        struct seen seen = {}, other = {};

        print_message("%s\n", defaults[i]); /* which one it was, should it fail */
        snprintf(sql, sizeof sql, "SET GLOBAL %s", defaults[i]);
        exec_expect(root, sql, 0);
        struct client *client = client_open(&seen, 1), *second = client_open(&other, 1);
        struct lease_row held = take(client, &seen), row = read_row(second, &other);

        assert_memory_equal(&row.version, &held.version, sizeof row.version);
        client_free(client);
        client_free(second);
        reset(root);
    }
    blocking_close(root);
}

/* If the session cannot override a limit, the limit is reported with a hint while it lasts. */
static void test_limits_of_the_account(void **state)
{
    struct seen seen = {};
    struct blocking_error error;
    struct blocking *root = open_as("root", NULL, false, &error);
    (void)state;

    exec_expect(root, "ALTER USER sc@localhost WITH MAX_UPDATES_PER_HOUR 1", 0);
    struct client *client = client_open(&seen, 1);
    struct lease_row row = read_row(client, &seen);

    for (uint64_t i = 0; i < 4 && seen.last.error != 1226; i++) {
        struct lease_row held = wanted_row(&row.version, row.version.epoch + 1, (uint8_t)(10 + i));

        write_row(client, &seen, LEASE_WRITE_ACQUIRE, &row.version, &held);
        row = seen.last.error ? row : held;
    }
    assert_int_equal(seen.last.answer, LEASE_RESULT_REFUSED);
    assert_non_null(strstr(client_kept(client), "max_updates_per_hour"));
    assert_non_null(strstr(client_advice(client), "MAX_UPDATES_PER_HOUR 0"));
    read_row(client, &seen); /* that reads are answered changes nothing */
    assert_non_null(client_kept(client));
    exec_expect(root, "ALTER USER sc@localhost WITH MAX_UPDATES_PER_HOUR 0", 0);
    client_free(client);
    client = client_open(&seen, 1);
    take(client, &seen);
    assert_null(client_kept(client));
    client_free(client);
    blocking_close(root);
}

int db_live_session(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_limits_of_the_account),
    };

    return cmocka_run_group_tests_name("session", tests, NULL, NULL);
}
