/* The SQL of R15: pulse, mark and survey. */
#include "database/sql/pulse.h"

#include "database/schema/schema.h"
#include "fixture.h"
#include "util/cleanup.h"
#include "util/clocks.h"

#define SET_ROW(columns) "UPDATE galera_lease.lease SET " columns " WHERE name = 'pulsing'"

static const struct lease_nonce own_nonce = {{'a'}}, other_nonce = {{'b'}};
static struct blocking_error error;

static int open_with_marked_row(void **state)
{
    struct schema_plan plan = {.lease = "pulsing", .ttl_ms = 20000};
    char step[SCHEMA_STEP_SIZE];

    *state = open_as("root", NULL, true, &error);
    assert_non_null(*state);
    assert_int_equal(schema_apply(*state, &plan, step, &error), SCHEMA_OK);
    blocking_close(*state); /* the connection of an installation repeats a query after a lock timeout */
    *state = open_as("root", NULL, true, &error);
    assert_non_null(*state);
    exec_expect(*state, "INSERT IGNORE INTO galera_lease.lease_access VALUES ('root', 'pulsing')", 0);
    exec_expect(*state, SET_ROW("state = 'held', nonce = 'a', claimed_nonce = 'a', mark = 'a'"), 0);
    return 0;
}

static int close_db(void **state)
{
    blocking_close(*state);
    return 0;
}

static uint64_t read_pulse(struct blocking *db)
{
    struct lease_row row;
    bool found;

    assert_int_equal(blocking_read_lease(db, false, "pulsing", &row, &found), BLOCKING_OK);
    assert_true(found && row.pulse != 0);
    return row.pulse;
}

static struct pulse_answer probe(struct blocking *db, const struct lease_nonce *nonce)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[WORKER_SQL_MAX];

    assert_true(pulse_statement(sql, sizeof sql, "pulsing", nonce, true) > 0);
    assert_int_equal(blocking_query(db, false, sql, &table, &error), BLOCKING_OK);
    return pulse_decode(table);
}

static void test_pulse_rises_when_the_clock_goes_back(void **state)
{
    for (int i = 0; i < 3; i++) {
        uint64_t before = read_pulse(*state);

        assert_true(probe(*state, &own_nonce).ok);
        assert_true(read_pulse(*state) > before);
        exec_expect(*state, "SET timestamp = 1000", 0);
    }
}

static void test_pulse_needs_our_mark(void **state)
{
    uint64_t before = read_pulse(*state);

    assert_false(probe(*state, &other_nonce).ok);
    exec_expect(*state, SET_ROW("mark = NULL"), 0);
    assert_false(probe(*state, &own_nonce).ok);
    assert_true(read_pulse(*state) == before);
}

static void test_survey_does_not_pulse(void **state)
{
    uint64_t before = read_pulse(*state);
    struct pulse_answer answer = probe(*state, NULL);

    assert_true(answer.ok && answer.size == 1 && answer.instance != 0);
    assert_true(read_pulse(*state) == before);
}

static void test_survey_does_not_wait_for_a_lock(void **state)
{
    _cleanup_(table_freep) struct table *table = NULL;
    _cleanup_(blocking_closep) struct blocking *donor = open_as("root", NULL, true, &error);
    char sql[WORKER_SQL_MAX];

    assert_true(pulse_statement(sql, sizeof sql, "pulsing", NULL, true) > 0);
    exec_expect(*state, "SET lock_wait_timeout = 5", 0);
    exec_expect(donor, "FLUSH TABLES WITH READ LOCK", 0);
    uint64_t started_ns = clocks_boot_ns();

    blocking_query(*state, false, sql, &table, &error);
    uint64_t waited_ns = clocks_boot_ns() - started_ns;
    unsigned refusal = error.error;

    exec_expect(donor, "UNLOCK TABLES", 0);
    assert_int_equal(refusal, ER_LOCK_WAIT_TIMEOUT);
    assert_in_range(waited_ns, 0, 3 * LEASE_NS_PER_S);
}

static void test_claim_that_ignores_the_mark_is_refused(void **state)
{
    exec_expect(*state, SET_ROW("nonce = 'b', claimed_nonce = 'b'"), ER_CONSTRAINT_FAILED);
    exec_expect(*state, SET_ROW("nonce = 'b', claimed_nonce = 'b', mark = NULL"), 0);
}

int db_live_pulse(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_pulse_rises_when_the_clock_goes_back, open_with_marked_row,
                                        close_db),
        cmocka_unit_test_setup_teardown(test_pulse_needs_our_mark, open_with_marked_row, close_db),
        cmocka_unit_test_setup_teardown(test_survey_does_not_pulse, open_with_marked_row, close_db),
        cmocka_unit_test_setup_teardown(test_survey_does_not_wait_for_a_lock, open_with_marked_row, close_db),
        cmocka_unit_test_setup_teardown(test_claim_that_ignores_the_mark_is_refused, open_with_marked_row,
                                        close_db),
    };

    return cmocka_run_group_tests_name("pulse", tests, NULL, NULL);
}
