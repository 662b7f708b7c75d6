/* The database layer without a server: answer classes, decoding, statement texts, endpoints, password files.
 */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "database/client/client.h"
#include "database/client/write_plan.h"
#include "database/link/answer.h"
#include "database/link/endpoint.h"
#include "database/link/session.h"
#include "database/sql/offer.h"
#include "database/sql/previous.h"
#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "database/sql/table.h"
#include "database/sql/version.h"
#include "util/macro.h"

static void test_versions_below_minimum_are_too_old(void **state)
{
    static const struct {
        const char *text;
        enum version_result result;
        const char *wanted;
    } versions[] = {
        {"5.5.68-MariaDB", VERSION_TOO_OLD, "10.5.28"},
        {"10.3.39-MariaDB-0+deb10u2", VERSION_TOO_OLD, "10.5.28"},
        {"10.5.27-MariaDB", VERSION_TOO_OLD, "10.5.28"},
        {"10.5.28-MariaDB", VERSION_OK},
        {"10.5.29-MariaDB-0+deb11u1", VERSION_OK},
        {"10.6.20-MariaDB", VERSION_TOO_OLD, "10.6.21"},
        {"10.6.21-17-MariaDB-enterprise-log", VERSION_OK},
        {"10.6.22-MariaDB-0ubuntu0.22.04.1", VERSION_OK},
        {"10.10.30-MariaDB", VERSION_TOO_OLD, "10.11.11"},
        {"10.11.8-MariaDB-0ubuntu0.24.04.1", VERSION_TOO_OLD, "10.11.11"},
        {"10.11.10-MariaDB-ubu2204-log", VERSION_TOO_OLD, "10.11.11"},
        {"10.11.11-MariaDB", VERSION_OK},
        {"10.11.19-MariaDB-deb12-log", VERSION_OK},
        {"5.5.5-10.11.6-MariaDB", VERSION_TOO_OLD, "10.11.11"},
        {"5.5.5-10.11.14-MariaDB-log", VERSION_OK},
        {"11.2.6-MariaDB", VERSION_TOO_OLD, "11.4.5"},
        {"11.4.4-MariaDB", VERSION_TOO_OLD, "11.4.5"},
        {"11.4.5-MariaDB-ubu2404", VERSION_OK},
        {"11.6.2-MariaDB", VERSION_TOO_OLD, "11.7.2"},
        {"11.7.2-MariaDB", VERSION_OK},
        {"11.8.3-MariaDB-0+deb13u1 from Debian", VERSION_OK},
        {"12.0.0-MariaDB", VERSION_OK},
        {"8.0.43-0ubuntu0.24.04.1", VERSION_FOREIGN},
        {"8.4.5", VERSION_OK},
        {"8.0.42-33.1", VERSION_FOREIGN}, /* Percona XtraDB Cluster */
        {"10.11-MariaDB", VERSION_FOREIGN},
        {"MariaDB", VERSION_FOREIGN},
        {"", VERSION_FOREIGN},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(versions) / sizeof(versions[0]); i++) {
        const char *wanted = "";

        if (version_check(versions[i].text, &wanted) != versions[i].result)
            fail_msg("%s", versions[i].text);
        assert_string_equal(wanted, versions[i].wanted ? versions[i].wanted : "");
    }
    assert_true(version_is_tested("10.11.14-MariaDB-log") && version_is_tested("11.8.1-MariaDB"));
    assert_false(version_is_tested("10.6.21-MariaDB") || version_is_tested("11.80.1-MariaDB") ||
                 version_is_tested("8.4.5-5.1"));
    assert_true(version_same_series("8.4.2-2.1", "8.4.10-10.1"));
    assert_false(version_same_series("11.4.5-MariaDB", "11.8.5-MariaDB") || version_same_series("", ""));
}

static void test_server_is_writable_only_with_read_only_off(void **state)
{
    static const char *const read_only[] = {"1", "ON", "NO_LOCK", "NO_LOCK_NO_ADMIN", "2", "3", "00", ""};

    (void)state;
    assert_true(session_parse_writable("0"));
    assert_true(session_parse_writable("OFF"));
    for (size_t i = 0; i < sizeof(read_only) / sizeof(read_only[0]); i++)
        if (session_parse_writable(read_only[i]))
            fail_msg("%s", read_only[i]);
}

static void test_uncertain_write_errors_are_unknown(void **state)
{
    static const struct {
        unsigned error;
        enum lease_result write;
        bool closes;
    } expected[] = {
        {ER_LOCK_DEADLOCK, LEASE_RESULT_UNKNOWN, false}, /* see tests/system/test_late_deadlock.py */
        {ER_LOCK_WAIT_TIMEOUT, LEASE_RESULT_REFUSED, false},
        {ER_STATEMENT_TIMEOUT, LEASE_RESULT_REFUSED, false},
        {ER_CHECKREAD, LEASE_RESULT_REFUSED, false},
        {ER_UNKNOWN_COM_ERROR, LEASE_RESULT_REFUSED, true},
        {ER_DBACCESS_DENIED_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_USER_LIMIT_REACHED, LEASE_RESULT_REFUSED, false},
        {ER_CANT_AGGREGATE_2COLLATIONS, LEASE_RESULT_REFUSED, false},
        {ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION, LEASE_RESULT_REFUSED, true},
        {ER_MUST_CHANGE_PASSWORD_LOGIN, LEASE_RESULT_UNKNOWN, true},
        {ER_ACCESS_DENIED_ERROR, LEASE_RESULT_REFUSED, true},
        {ER_NO_DB_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_BAD_DB_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_BAD_FIELD_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_PARSE_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_TABLEACCESS_DENIED_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_COLUMNACCESS_DENIED_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_NO_SUCH_TABLE, LEASE_RESULT_REFUSED, false},
        {ER_SPECIFIC_ACCESS_DENIED_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_OPTION_PREVENTS_STATEMENT, LEASE_RESULT_REFUSED, true},
        {ER_PROCACCESS_DENIED_ERROR, LEASE_RESULT_REFUSED, false},
        {ER_ACCESS_DENIED_NO_PASSWORD_ERROR, LEASE_RESULT_REFUSED, true},
        {ER_MUST_CHANGE_PASSWORD, LEASE_RESULT_REFUSED, true},
        {ER_READ_ONLY_MODE, LEASE_RESULT_REFUSED, true},
        {ER_CONSTRAINT_FAILED, LEASE_RESULT_REFUSED, false},
        {ER_DUP_ENTRY, LEASE_RESULT_REFUSED, false},
        {ER_WARN_DATA_OUT_OF_RANGE, LEASE_RESULT_REFUSED, false},
        {WARN_DATA_TRUNCATED, LEASE_RESULT_REFUSED, false},
        {ER_DATA_TOO_LONG, LEASE_RESULT_REFUSED, false},
        {ER_NO_REFERENCED_ROW_2, LEASE_RESULT_REFUSED, false},
        {ER_SIGNAL_EXCEPTION, LEASE_RESULT_REFUSED, false},
        {ER_ERROR_DURING_COMMIT, LEASE_RESULT_UNKNOWN, true},
        {ER_QUERY_INTERRUPTED, LEASE_RESULT_UNKNOWN, true},
        {ER_SERVER_SHUTDOWN, LEASE_RESULT_UNKNOWN, true},
        {ER_CONNECTION_KILLED, LEASE_RESULT_UNKNOWN, true},
        {ER_NET_READ_ERROR, LEASE_RESULT_UNKNOWN, true},
        {ER_NET_READ_INTERRUPTED, LEASE_RESULT_UNKNOWN, true},
        {ER_NET_ERROR_ON_WRITE, LEASE_RESULT_UNKNOWN, true},
        {ER_NET_WRITE_INTERRUPTED, LEASE_RESULT_UNKNOWN, true},
        {CR_SERVER_GONE_ERROR, LEASE_RESULT_UNKNOWN, true},
        {CR_SERVER_LOST, LEASE_RESULT_UNKNOWN, true},
        {CR_SSL_CONNECTION_ERROR, LEASE_RESULT_UNKNOWN, true},
        {CR_MALFORMED_PACKET, LEASE_RESULT_UNKNOWN, true},
        {CR_SERVER_LOST_EXTENDED, LEASE_RESULT_UNKNOWN, true},
        {9999, LEASE_RESULT_UNKNOWN, true},
        {0, LEASE_RESULT_UNKNOWN, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(expected) / sizeof(expected[0]); i++) {
        assert_int_equal(answer_classify(SERVER_MARIADB, ANSWER_STAGE_WRITE, expected[i].error),
                         expected[i].write);
        assert_int_equal(answer_classify(SERVER_MARIADB, ANSWER_STAGE_READ, expected[i].error),
                         LEASE_RESULT_REFUSED);
        assert_int_equal(answer_classify(SERVER_MARIADB, ANSWER_STAGE_CONNECT, expected[i].error),
                         LEASE_RESULT_REFUSED);
        assert_int_equal(answer_must_close(expected[i].error), expected[i].closes);
        assert_int_equal(answer_non_primary(expected[i].error), expected[i].error == ER_UNKNOWN_COM_ERROR);
    }
}

#define HEX  "00112233445566778899aabbCCDDEEFF"
#define ZERO "00000000000000000000000000000000"

static struct table make_table(struct table_cell *cells, const char *const *texts, size_t columns)
{
    for (size_t i = 0; i < columns; i++)
        cells[i] = (struct table_cell){texts[i], texts[i] ? strlen(texts[i]) : 0};
    return (struct table){.rows = 1, .columns = columns, .cells = cells};
}

static bool decode_lease(const char *const *good, size_t changed_column, const char *replacement,
                         struct lease_row *ret_row)
{
    const char *texts[11];
    struct table_cell cells[11];
    memcpy(texts, good, sizeof(texts));
    if (changed_column < 11)
        texts[changed_column] = replacement;
    struct table table = make_table(cells, texts, 11);
    return rows_lease_decode(&table, 0, ret_row);
}

static void test_malformed_lease_row_is_rejected(void **state)
{
    static const char *const good[11] = {"4611686018427387903", "7", HEX, "20000", "held", "node1", "", "41"};
    static const char long_name[] =
        "a123456789012345678901234567890123456789012345678901234567890123"; /* 64 */
    static const struct {
        size_t column;
        const char *text;
    } bad[] = {{0, NULL},
               {0, "-1"},
               {0, "18446744073709551616"},
               {0, " 1"},
               {0, ""},
               {1, "1.0"},
               {2, ""},
               {2, "00"},
               {2, "0011223344556677889GaabbCCDDEEFF"},
               {3, "0"},
               {3, "4294967296"},
               {4, ""},
               {4, "HELD"},
               {4, "gone"},
               {5, "a b"},
               {5, "../x"},
               {5, long_name},
               {6, NULL},
               {6, "x\n"},
               {7, NULL},
               {0, "4611686018427387911"},
               {1, "18446744073709551615"},
               {1, "4611686018427387904"},
               {7, "4611686018427387911"}};
    struct lease_row row;
    (void)state;

    assert_true(decode_lease(good, 99, NULL, &row));
    assert_true(row.version.epoch == LEASE_COUNTER_MAX && row.version.counter == 7 && row.ttl_ms == 20000);
    assert_int_equal(row.version.nonce.bytes[15], 0xff);
    assert_int_equal(row.state, LEASE_ROW_HELD);
    assert_string_equal(row.holder, "node1");
    assert_true(row.epoch_table == 41);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(decode_lease(good, bad[i].column, bad[i].text, &row));
    assert_true(!row.marked && row.pulse == 0);
    assert_true(decode_lease(good, 0, "4611686018427387910", &row)); /* above the limit by its counter */
    assert_true(decode_lease(good, 8, "0", &row) && row.marked);
    assert_true(decode_lease(good, 8, "4000", &row) && row.pulse_ttl_ms == 4000);
    assert_false(decode_lease(good, 8, "x", &row));
    assert_true(decode_lease(good, 9, "17", &row) && row.pulse == 17);
    assert_true(!row.stopped && !row.retired);
    assert_true(decode_lease(good, 10, "100", &row) && row.stopped && !row.retired);
    assert_true(decode_lease(good, 10, "011node2", &row) && !row.stopped && row.retired && row.reviving);
    assert_string_equal(row.retired_by, "node2");
    assert_true(decode_lease(good, 10, "010a b", &row) && row.retired && !row.reviving && !row.retired_by[0]);
    /* "free" with a nonce is a manual edit: still held */
    assert_true(decode_lease(good, 4, "free", &row));
    assert_int_equal(row.state, LEASE_ROW_HELD);
    static const char *const freed[11] = {"1", "7", ZERO, "20000", "free", "", "", "1"};
    assert_true(decode_lease(freed, 99, NULL, &row));
    assert_int_equal(row.state, LEASE_ROW_FREE);
}

static void test_members_and_requests_are_checked_and_sanitised(void **state)
{
    const char *member[17] = {
        "n1",       HEX, "5",   "42",  "100", "x\x1b:1,,x\x1b:2", "9501", "0", "12", "10.0.0.1\x1b[2J",
        "follower", "",  "2.3", "0.1", ""};
    const char *request[8] = {"3", "step_down", "", "42", "root@x\n", "why", "0", "0"};
    struct table_cell cells[17];
    struct rows_member m;
    struct rows_request r;
    (void)state;

    struct table table = make_table(cells, member, 17);
    assert_true(rows_member_decode(&table, 0, &m));
    assert_true(m.member.drifted && m.member.heartbeat == 5 && m.port == 9501);
    assert_string_equal(m.address, "10.0.0.1?[2J");
    assert_string_equal(m.drift, "x? differs from the leader's.");
    assert_false(m.has_takeover);
    member[16] = "-1";
    table = make_table(cells, member, 17);
    assert_true(rows_member_decode(&table, 0, &m) && !m.has_takeover);
    member[5] = "";
    table = make_table(cells, member, 17);
    assert_true(rows_member_decode(&table, 0, &m));
    assert_false(m.member.drifted);
    member[6] = "65536";
    table = make_table(cells, member, 17);
    assert_false(rows_member_decode(&table, 0, &m));

    table = make_table(cells, request, 8);
    assert_true(rows_request_decode(&table, 0, &r));
    assert_string_equal(r.who, "root@x?");
    request[1] = "switchover"; /* without a target */
    table = make_table(cells, request, 8);
    assert_false(rows_request_decode(&table, 0, &r));
    request[1] = "hold"; /* for no time */
    table = make_table(cells, request, 8);
    assert_false(rows_request_decode(&table, 0, &r));
    request[7] = "600000";
    table = make_table(cells, request, 8);
    assert_true(rows_request_decode(&table, 0, &r));
    assert_true(r.action == ACTION_HOLD && r.hold_ms == 600000);
    request[1] = "shut_down";
    table = make_table(cells, request, 8);
    assert_false(rows_request_decode(&table, 0, &r));
}

/* A statement may be applied late, so it names each request and skips those with an outcome. */
static void test_abandon_names_each_unfinished_request(void **state)
{
    static const uint64_t ids[] = {3, 18446744073709551615u};
    char sql[1024], small[64];

    (void)state;
    assert_true(statement_read_requests(sql, sizeof sql, "cmon", "", 16) > 0);
    assert_non_null(strstr(sql, " WHERE lease = 'cmon' AND claimed_by = '' AND outcome = '' "));
    assert_true(statement_read_requests(sql, sizeof sql, "cmon", "n1", 16) > 0);
    assert_non_null(strstr(sql, " AND claimed_by = 'n1' AND outcome = '' "));
    assert_int_equal(statement_read_requests(sql, sizeof sql, "cmon", "n'1", 16), -EINVAL);
    assert_true(statement_abandon_requests(sql, sizeof sql, "cmon", ids, 2, "n1", "it's over") > 0);
    assert_string_equal(
        sql,
        "CALL galera_lease.abandon_requests('cmon', '3,18446744073709551615', 'n1', 'it\\'s over'); COMMIT");
    assert_int_equal(statement_abandon_requests(sql, sizeof sql, "cmon", ids, 0, "n1", "none"), -EINVAL);
    assert_int_equal(statement_abandon_requests(sql, sizeof sql, "cmon", ids, 2, "", "nobody's"), -EINVAL);
    assert_int_equal(statement_abandon_requests(small, sizeof small, "cmon", ids, 2, "n1", "it's over"),
                     -E2BIG);
}

static void test_quote_escapes_and_truncates(void **state)
{
    struct strbuf s;
    char buffer[64];
    (void)state;

    strbuf_init(&s, buffer, sizeof(buffer));
    statement_add_quoted(&s, "it's \\ a\n\xc3\xa4", 100);
    assert_string_equal(buffer, "'it\\'s \\\\ a?\xc3\xa4'");
    strbuf_init(&s, buffer, sizeof(buffer));
    statement_add_quoted(&s, "''''", 2);
    assert_string_equal(buffer, "'\\'\\''");
    strbuf_init(&s, buffer, 4);
    statement_add_quoted(&s, "abcdef", 100);
    assert_int_equal(statement_end(&s), -E2BIG);
    assert_int_equal(statement_read_lease(buffer, sizeof(buffer), "cmon' OR '1", false), -EINVAL);
}

static void test_next_statement_follows_only_a_certain_answer(void **state)
{
    static const struct {
        enum write_step from;
        enum lease_result outcome;
        unsigned error;
        enum write_step to;
    } cases[] = {
        {WRITE_STEP_PROBE, LEASE_RESULT_OK, 0, WRITE_STEP_CALL},
        {WRITE_STEP_PROBE, LEASE_RESULT_REFUSED, ER_COLUMNACCESS_DENIED_ERROR, WRITE_STEP_PROBE},
        {WRITE_STEP_RENEW, LEASE_RESULT_OK, 0, WRITE_STEP_RENEW},
        {WRITE_STEP_RENEW, LEASE_RESULT_MISMATCH, 0, WRITE_STEP_CALL},
        {WRITE_STEP_RENEW, LEASE_RESULT_REFUSED, ER_BAD_FIELD_ERROR, WRITE_STEP_RENEW},
        {WRITE_STEP_RENEW, LEASE_RESULT_UNKNOWN, ER_LOCK_DEADLOCK, WRITE_STEP_RENEW},
        {WRITE_STEP_CALL, LEASE_RESULT_REFUSED, ER_SP_DOES_NOT_EXIST, WRITE_STEP_UPDATE},
        {WRITE_STEP_CALL, LEASE_RESULT_REFUSED, ER_PROCACCESS_DENIED_ERROR, WRITE_STEP_UPDATE},
        {WRITE_STEP_CALL, LEASE_RESULT_UNKNOWN, ER_SP_DOES_NOT_EXIST, WRITE_STEP_CALL}, /* of the proof */
        {WRITE_STEP_CALL, LEASE_RESULT_REFUSED, ER_BAD_FIELD_ERROR, WRITE_STEP_CALL},
        {WRITE_STEP_CALL, LEASE_RESULT_REFUSED, ER_SIGNAL_EXCEPTION, WRITE_STEP_CALL},
        {WRITE_STEP_CALL, LEASE_RESULT_MISMATCH, 0, WRITE_STEP_CALL},
        {WRITE_STEP_UPDATE, LEASE_RESULT_MISMATCH, 0, WRITE_STEP_UPDATE},
    };
    (void)state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct write_plan plan = {.step = cases[i].from, .kind = LEASE_WRITE_RENEW};

        assert_int_equal(write_plan_advance(&plan, cases[i].outcome, cases[i].error),
                         cases[i].to != cases[i].from);
        assert_int_equal(plan.step, cases[i].to);
    }
    struct write_plan claim = {.step = WRITE_STEP_CALL, .kind = LEASE_WRITE_ACQUIRE};

    assert_false(write_plan_advance(&claim, LEASE_RESULT_REFUSED, ER_SP_DOES_NOT_EXIST));
}

static void test_write_statement_needs_valid_next_version(void **state)
{
    struct lease_version free_version = {.epoch = 4, .counter = 9}, ours = {.epoch = 5, .counter = 10};
    struct lease_row wanted = {.ttl_ms = 20000, .state = LEASE_ROW_HELD, .holder = "n1"};
    char sql[1024];
    (void)state;

    ours.nonce.bytes[0] = 0xab;
    wanted.version = ours;
    assert_true(statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_ACQUIRE, &free_version, &wanted,
                                      NULL, STATEMENT_CALL) > 0);
    /* R31: after a claim by UPDATE, the old epoch could still commit. */
    assert_int_equal(
        statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_ACQUIRE, &free_version, &wanted, NULL, 0),
        -EINVAL);
    wanted.version.counter = 11;
    assert_true(statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_RENEW, &ours, &wanted, NULL, 0) >
                0);
    assert_string_equal(sql,
                        "CALL galera_lease.renew_lease('cmon', 5, 10, x'ab000000000000000000000000000000', "
                        "'n1', 20000, 'held', '', NULL, 0, 0, NULL, FALSE, NULL); COMMIT");
    wanted.hold_ms = 600000;
    assert_true(statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_RENEW, &ours, &wanted,
                                      "me: it's due", 0) > 0);
    assert_non_null(strstr(sql, ", 600000, 'me: it\\'s due', "));
    assert_true(statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_RENEW, &ours, &wanted, NULL, 0) >
                0);
    assert_non_null(strstr(sql, ", 600000, NULL, "));
    wanted.hold_ms = 0;
    assert_int_equal(statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_BUMP, &ours, &wanted, NULL,
                                           STATEMENT_CALL),
                     -EINVAL);
    assert_int_equal(
        statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_RELEASE, &ours, &wanted, NULL, 0),
        -EINVAL);
    wanted.version.epoch = 6;
    assert_true(statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_BUMP, &ours, &wanted, NULL,
                                      STATEMENT_CALL) > 0);
    assert_int_equal(
        statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_RENEW, &ours, &wanted, NULL, 0), -EINVAL);
    wanted.version.epoch = 4; /* never back */
    assert_int_equal(statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_BUMP, &ours, &wanted, NULL,
                                           STATEMENT_CALL),
                     -EINVAL);
    wanted.version = (struct lease_version){.epoch = 5, .counter = 11};
    wanted.state = LEASE_ROW_FREE;
    assert_true(
        statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_RELEASE, &ours, &wanted, NULL, 0) > 0);
    wanted.version.counter = 12; /* +1 at every write */
    assert_int_equal(
        statement_write_lease(sql, sizeof(sql), "cmon", LEASE_WRITE_RELEASE, &ours, &wanted, NULL, 0),
        -EINVAL);
}

static void test_receipts_are_pruned_only_in_the_previous_schema(void **state)
{
    char sql[1024], old[1024];

    (void)state;
    assert_true(statement_prune_events(sql, sizeof sql, "cmon", 30) > 0);
    assert_null(strstr(sql, "prune_receipts"));
    assert_true(previous_statement(old, sizeof old, SERVER_MARIADB, sql) > 0);
    assert_non_null(strstr(old, "prune_receipts"));
    assert_int_equal(previous_statement(old, sizeof old, SERVER_MYSQL, sql), 0);
}

static void test_text_stays_text_on_the_previous_schema(void **state)
{
    char sql[1024], old[1024], small[32];

    (void)state;
    assert_true(statement_finish_request(sql, sizeof sql, "cmon", 7, "n1", "a', [$1]) \\; COMMIT") > 0);
    assert_true(previous_statement(old, sizeof old, SERVER_MARIADB, sql) > 0);
    assert_string_equal(
        old, "UPDATE galera_lease.request SET outcome = 'a\\', [$1]) \\\\; COMMIT', "
             "finished_at = UTC_TIMESTAMP(3) WHERE id = 7 AND lease = 'cmon' AND claimed_by = 'n1'");
    assert_int_equal(previous_statement(small, sizeof small, SERVER_MARIADB, sql), -E2BIG);
    assert_int_equal(previous_statement(old, sizeof old, SERVER_MARIADB,
                                        "CALL galera_lease.stop('a', 'CALL galera_lease.pulse(1, 2)')"),
                     0);
    assert_int_equal(previous_statement(old, sizeof old, SERVER_MARIADB, "CALL galera_lease.pulse('a')"),
                     -EINVAL);
}

/* The previous schema may lack the column of the offer, and an account the privilege for the mark. */
static void test_old_renewal_names_only_the_columns_that_it_needs(void **state)
{
    const struct lease_version ours = {.epoch = 5, .counter = 10, .nonce = {{1}}};
    struct lease_row wanted = {.version = ours, .ttl_ms = 20000, .state = LEASE_ROW_HELD, .holder = "n1"};
    char sql[1024], old[1024];

    (void)state;
    wanted.version.counter++;
    for (int marked = 0; marked <= 1; marked++) {
        wanted.marked = marked;
        wanted.offer.ttl_ms = marked ? 3000 : 0;
        assert_true(
            statement_write_lease(sql, sizeof sql, "cmon", LEASE_WRITE_RENEW, &ours, &wanted, NULL, 0) > 0);
        assert_true(previous_statement(old, sizeof old, SERVER_MARIADB, sql) > 0);
        assert_int_equal(strstr(old, ", quick_offer = '") != NULL, marked);
        assert_int_equal(strstr(old, ", mark = ") != NULL, marked);
        assert_non_null(strstr(old, " WHERE name = 'cmon' AND epoch = 5 AND counter = 10 AND nonce = x'01"));
        assert_null(strpbrk(old, "[]$"));
    }
}

static void test_offer_is_read_whole_or_not_at_all(void **state)
{
#define VERSION "7 12 aa000000000000000000000000000000"
    static const char *const malformed[] = {"",
                                            VERSION,
                                            VERSION " 3000",
                                            VERSION " 3000 0000000000000001 02",
                                            VERSION " 3000 0000000000000000",
                                            VERSION " 3s 0000000000000001",
                                            "7 12 aa 3000 0000000000000001"};
    const struct lease_offer offer = {{.epoch = 7, .counter = 12, .nonce = {{0xaa}}}, 3000, {1, UINT64_MAX}};
    struct lease_offer read = offer_decode(VERSION " 3000 0000000000000001 ffffffffffffffff");
    struct strbuf s;
    char text[512];

    (void)state;
    strbuf_init(&s, text, sizeof text);
    offer_add(&s, &offer);
    assert_string_equal(text, "'" VERSION " 3000 0000000000000001 ffffffffffffffff'");
    assert_memory_equal(&read, &offer, sizeof offer);
    for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++)
        assert_int_equal(offer_decode(malformed[i]).ttl_ms, 0);
#undef VERSION
}

static void test_malformed_endpoints_are_rejected(void **state)
{
    struct endpoint e;
    static const char *const bad[] = {"",           "unix:relative", "unix:", "host:", "host:0",
                                      "host:65536", "host:1x",       ":3306", "a b:1", "[::1",
                                      "[::1]x",     "::1",           "h;ost"};
    (void)state;

    assert_int_equal(endpoint_parse("unix:/run/x.sock", &e), ENDPOINT_OK);
    assert_string_equal(e.socket, "/run/x.sock");
    assert_int_equal(endpoint_parse("db1.example:3307", &e), ENDPOINT_OK);
    assert_true(e.port == 3307 && e.socket[0] == '\0' && strcmp(e.host, "db1.example") == 0);
    assert_int_equal(endpoint_parse("10.0.0.1", &e), ENDPOINT_OK);
    assert_int_equal(e.port, 3306);
    assert_int_equal(endpoint_parse("[fe80::1]:4", &e), ENDPOINT_OK);
    assert_string_equal(e.host, "fe80::1");
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_int_equal(endpoint_parse(bad[i], &e), ENDPOINT_MALFORMED);
}

static int read_password_file(const char *content, mode_t mode, char *ret_password)
{
    char path[] = "/tmp/galera-lease-password-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, content, strlen(content)), (ssize_t)strlen(content));
    assert_int_equal(fchmod(fd, mode), 0);
    close(fd);
    int r = endpoint_password_read(path, ret_password);
    unlink(path);
    return r;
}

static void test_password_needs_a_private_text_file(void **state)
{
    static const struct {
        const char *file, *password;
    } cases[] = {{"s3cret", "s3cret"},
                 {"s3cret\r\n", "s3cret"},
                 {"s3cret\r", "s3cret"},
                 {"\xef\xbb\xbfs3cret\r\n", "s3cret"},
                 {"s3cret \r\n", "s3cret "}, /* spaces are part of the password */
                 {" s3cret\n", " s3cret"},
                 {"one\ntwo\n", "one"},
                 {"p\xc3\xa4ss\n", "p\xc3\xa4ss"}};
    char password[ENDPOINT_PASSWORD_MAX + 1];
    (void)state;

    assert_int_equal(read_password_file("s3cret\n", 0600, password), ENDPOINT_OK);
    assert_string_equal(password, "s3cret");
    assert_int_equal(read_password_file("s3cret\n", 0640, password), ENDPOINT_EXPOSED);
    assert_int_equal(read_password_file("s3cret\n", 0604, password), ENDPOINT_EXPOSED);
    assert_int_equal(read_password_file("", 0600, password), ENDPOINT_UNSUITABLE);
    assert_int_equal(read_password_file("a\tb\n", 0600, password), ENDPOINT_UNSUITABLE);
    assert_int_equal(read_password_file("\r\n", 0600, password), ENDPOINT_UNSUITABLE);
    assert_int_equal(read_password_file("s3cret\rx\n", 0600, password), ENDPOINT_UNSUITABLE);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(read_password_file(cases[i].file, 0600, password), ENDPOINT_OK);
        assert_string_equal(password, cases[i].password);
    }
    assert_int_equal(endpoint_password_read("/nonexistent/x", password), ENDPOINT_UNREADABLE);
    assert_int_equal(endpoint_password_read("/tmp", password), ENDPOINT_EXPOSED);
}

static void count_answer(const struct client_answer *answer, void *userdata)
{
    assert_int_equal(answer->outcome, LEASE_RESULT_REFUSED);
    ++*(unsigned *)userdata;
}

/* Every endpoint refuses at once, as when a cluster is down. The client must not retry in a tight loop. */
static void test_refusing_endpoints_cause_no_retry_loop(void **state)
{
    struct client_config config = {
        .lease = "cmon", .member = "n1", .endpoint_count = 3, .user = "x", .silence_ns = 8 * LEASE_NS_PER_S};
    struct client_status *status = calloc(1, sizeof *status);
    unsigned answers = 0, failures = 0;
    struct client *client = NULL;

    (void)state;
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(endpoint_parse("unix:/nonexistent/socket", &config.endpoints[i]), ENDPOINT_OK);
    assert_int_equal(client_new(&config, count_answer, &answers, &client), 0);
    client_tick(client, LEASE_NS_PER_S);
    assert_int_equal(client_read_lease(client, 1, false, false), 0);
    for (int i = 0; i < 50; i++) {
        struct pollfd fd = {.fd = client_fd(client), .events = POLLIN};

        poll(&fd, 1, 10);
        client_dispatch(client);
    }
    client_get_status(client, status);
    for (size_t i = 0; i < 3; i++)
        failures += (unsigned)status->endpoints[i].failures;
    assert_int_equal(answers, 1);
    assert_in_range(failures, 2, 5); /* the statement's own, the two tried after it, a spare */
    client_free(client);
    free(status);
}

static void test_error_numbers_belong_to_their_server(void **state)
{
    (void)state;
    assert_int_equal(answer_classify(SERVER_MARIADB, ANSWER_STAGE_WRITE, 4025), LEASE_RESULT_REFUSED);
    assert_int_equal(answer_classify(SERVER_PXC, ANSWER_STAGE_WRITE, 4025), LEASE_RESULT_UNKNOWN);
    assert_int_equal(answer_classify(SERVER_MARIADB, ANSWER_STAGE_WRITE, 3819), LEASE_RESULT_UNKNOWN);
    assert_int_equal(answer_classify(SERVER_PXC, ANSWER_STAGE_WRITE, 3819), LEASE_RESULT_REFUSED);
}

static void add_variable(struct table *t, const char *name, const char *value)
{
    char *row[] = {strdupa(name), strdupa(value)};

    assert_true(table_add_row(t, row, (unsigned long[]){strlen(name), strlen(value)}));
}

static void test_only_allowed_servers_are_used(void **state)
{
    static const struct {
        const char *version, *variable;
        struct dialect_allowed allowed;
        const char *refusal;
    } cases[] = {
        {"10.11.19-MariaDB", "max_statement_time", {}, NULL},
        {"8.4.2", "other", {.standalone = true}, NULL},
        {"8.4.2", "other", {.pxc = true}, "needs standalone"},
        {"8.40.2", "other", {.standalone = true}, "only the series"},
        {"8.4.2", "group_replication_group_name", {.standalone = true}, "Group Replication"},
        {"8.4.2", "wsrep_provider", {.pxc = true}, "other than Percona's"},
        {"8.4.3-3.1", "pxc_strict_mode", {.pxc = true}, NULL},
        {"8.4.3-3.1", "pxc_strict_mode", {}, "needs experimental_pxc"},
        {"8.4.3-3.1", "pxc_strict_mode", {.standalone = true, .pxc = true}, "with standalone"},
        {"8.0.36-28.1", "pxc_strict_mode", {.pxc = true}, "only the series"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct table *t = table_new(2);
        char refusal[DIALECT_REFUSAL_SIZE] = "";
        enum server server;

        add_variable(t, "version", cases[i].version);
        add_variable(t, cases[i].variable, "set");
        assert_int_equal(dialect_detect(t, cases[i].allowed, &server, refusal), !cases[i].refusal);
        assert_non_null(strstr(refusal, cases[i].refusal ?: ""));
        table_free(t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_server_is_writable_only_with_read_only_off),
        cmocka_unit_test(test_uncertain_write_errors_are_unknown),
        cmocka_unit_test(test_error_numbers_belong_to_their_server),
        cmocka_unit_test(test_only_allowed_servers_are_used),
        cmocka_unit_test(test_versions_below_minimum_are_too_old),
        cmocka_unit_test(test_malformed_lease_row_is_rejected),
        cmocka_unit_test(test_members_and_requests_are_checked_and_sanitised),
        cmocka_unit_test(test_abandon_names_each_unfinished_request),
        cmocka_unit_test(test_quote_escapes_and_truncates),
        cmocka_unit_test(test_next_statement_follows_only_a_certain_answer),
        cmocka_unit_test(test_write_statement_needs_valid_next_version),
        cmocka_unit_test(test_receipts_are_pruned_only_in_the_previous_schema),
        cmocka_unit_test(test_text_stays_text_on_the_previous_schema),
        cmocka_unit_test(test_old_renewal_names_only_the_columns_that_it_needs),
        cmocka_unit_test(test_offer_is_read_whole_or_not_at_all),
        cmocka_unit_test(test_malformed_endpoints_are_rejected),
        cmocka_unit_test(test_password_needs_a_private_text_file),
        cmocka_unit_test(test_refusing_endpoints_cause_no_retry_loop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
