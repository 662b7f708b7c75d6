/* The rows, through the client: the lease by compare-and-set, members, requests, history. And the guard. */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "database/blocking/blocking_request.h"
#include "fixture.h"

static const struct client_statement plain;

struct found_requests {
    size_t count;
    struct rows_request first;
};

static void keep_requests(const struct client_answer *answer, void *userdata)
{
    struct found_requests *found = userdata;

    assert_non_null(client_rows(answer));
    found->count = client_rows(answer)->rows;
    assert_true(found->count == 0 || rows_request_decode(client_rows(answer), 0, &found->first));
}

static void write_expect(struct client *client, struct answers *answers, enum lease_write kind,
                         const struct lease_version *expected, const struct lease_row *wanted,
                         enum lease_result answer)
{
    assert_int_equal(client_write_lease(client, 5, kind, expected, wanted, NULL), 0);
    wait_answer(client, answers);
    if (answers->last.outcome != answer)
        print_error("%u %s\n", answers->last.error, answers->text);
    assert_int_equal(answers->last.outcome, answer);
    assert_int_equal(answers->last.kind, CLIENT_WRITE);
    assert_int_equal(answers->last.id, 5);
}

static bool query_true(struct blocking *db, const char *sql)
{
    struct blocking_error error;
    struct table *table = NULL;
    uint64_t answer = 0;

    assert_int_equal(blocking_query(db, false, sql, &table, &error), 0);
    assert_true(table_u64(table, 0, 0, &answer));
    table_free(table);
    return answer == 1;
}

/* Asks for a switchover that the database must refuse. */
static bool refusal_finds_no_holder(void)
{
    const struct blocking_request_args args = {
        .action = ACTION_SWITCHOVER, .lease = "cmon", .target = "unknown", .reason = "test"};
    struct blocking_error error;
    struct blocking *op = open_as("op", "o", true, &error);
    uint64_t request;
    int r = blocking_submit_request(op, &args, &request);

    error = blocking_take_error(op);
    blocking_close(op);
    assert_int_equal(r, BLOCKING_FAILED);
    return blocking_request_found_no_holder(&error);
}

static void test_write_applies_only_to_the_expected_version(void **state)
{
    struct statement_event acquired = {.number = 1, .at_ms = 1764028800123, .epoch = 43, .what = "acquired"};
    struct answers answers = {};
    struct client *client = client_open(&answers, 2);
    struct lease_version free_version = {};
    struct lease_row held = wanted_row(&free_version, 42, 1), renewed = wanted_row(&held.version, 42, 1);
    struct lease_row resumed = wanted_row(&renewed.version, 42, 2),
                     bumped = wanted_row(&resumed.version, 43, 2);
    struct lease_row released = wanted_row(&bumped.version, 43, 0);
    (void)state;

    assert_int_equal(client_read_lease(client, 1, true, true), 0);
    assert_int_equal(client_read_lease(client, 2, false, false), -EBUSY);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    assert_true(answers.last.id == 1 && answers.last.instance != 0 && answers.last.row.version.counter == 0);

    write_expect(client, &answers, LEASE_WRITE_ACQUIRE, &free_version, &held, LEASE_RESULT_OK);
    write_expect(client, &answers, LEASE_WRITE_ACQUIRE, &free_version, &held, LEASE_RESULT_MISMATCH);
    write_expect(client, &answers, LEASE_WRITE_RENEW, &held.version, &renewed, LEASE_RESULT_OK);
    write_expect(client, &answers, LEASE_WRITE_RENEW, &held.version, &renewed, LEASE_RESULT_MISMATCH);
    write_expect(client, &answers, LEASE_WRITE_RESUME, &renewed.version, &resumed, LEASE_RESULT_OK);
    write_expect(client, &answers, LEASE_WRITE_BUMP, &resumed.version, &bumped, LEASE_RESULT_OK);
    assert_int_equal(client_read_lease(client, 3, false, false), 0);
    wait_answer(client, &answers);
    assert_memory_equal(&answers.last.row.version, &bumped.version, sizeof(bumped.version));
    assert_true(answers.last.row.epoch_table == 43 && answers.last.row.state == LEASE_ROW_HELD);

    /* bookkeeping while held */
    struct statement_heartbeat beat = {.heartbeat = 1, .epoch_seen = 43, .priority = 100, .role = "leader"};
    assert_int_equal(client_send_heartbeat(client, &beat), 0);
    beat.role = "follower";
    assert_int_equal(client_send_heartbeat(client, &beat), 0); /* replaces the first */
    client_dispatch(client);                                   /* it is under way ... */
    beat.role = "ended";
    assert_int_equal(client_send_heartbeat(client, &beat), 0); /* ... and this comes after it */
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    struct blocking_error error;
    struct blocking *op = open_as("op", "o", true, &error);
    uint64_t request = 0;
    struct found_requests found = {};
    const struct client_statement read = {keep_requests, &found, .reads = true};
    assert_true(query_true(op, "SELECT role = 'ended' FROM galera_lease.member"));
    assert_int_equal(blocking_submit_request(op,
                                             &(struct blocking_request_args){.action = ACTION_STEP_DOWN,
                                                                             .lease = "cmon",
                                                                             .reason = "it's time"},
                                             &request),
                     BLOCKING_OK);
    assert_int_equal(CLIENT_QUEUE(client, &read, statement_read_requests, "cmon", "", 16), 0);
    wait_answer(client, &answers);
    assert_true(found.count == 1 && found.first.id == request && found.first.epoch == 43);
    assert_string_equal(found.first.reason, "it's time");
    assert_int_equal(CLIENT_QUEUE(client, &plain, statement_claim_request, "cmon", request, "n1"), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    assert_int_equal(CLIENT_QUEUE(client, &plain, statement_claim_request, "cmon", request, "n1"),
                     0); /* never twice */
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_MISMATCH);
    assert_int_equal(CLIENT_QUEUE(client, &read, statement_read_requests, "cmon", "n1", 16), 0);
    wait_answer(client, &answers);
    assert_true(found.count == 1 && found.first.id == request);
    assert_int_equal(CLIENT_QUEUE(client, &plain, statement_finish_request, "cmon", request, "n1", "done"),
                     0);
    wait_answer(client, &answers);
    /* The outcome has arrived after all. */
    assert_int_equal(
        CLIENT_QUEUE(client, &plain, statement_abandon_requests, "cmon", &request, 1, "n1", "unknown"), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_MISMATCH);
    assert_int_equal(CLIENT_QUEUE(client, &read, statement_read_requests, "cmon", "n1", 16), 0);
    wait_answer(client, &answers);
    assert_true(answers.last.outcome == LEASE_RESULT_OK && found.count == 0);
    struct request_state row;
    assert_int_equal(blocking_read_request(op, request, &row), BLOCKING_OK);
    assert_string_equal(row.claimed_by, "n1");
    assert_string_equal(row.outcome.text, "done");
    blocking_close(op);
    assert_int_equal(client_send_event(client, &acquired), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    assert_int_equal(client_send_event(client, &acquired), 0); /* as after a lost answer: it is stored once */
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_MISMATCH);
    assert_int_equal(client_read_members(client, false), 0);
    wait_answer(client, &answers);
    assert_true(answers.last.member_count == 1 && answers.member.heartbeat == 1 && !answers.member.drifted);

    assert_false(refusal_finds_no_holder());
    write_expect(client, &answers, LEASE_WRITE_RELEASE, &bumped.version, &released, LEASE_RESULT_OK);
    assert_true(refusal_finds_no_holder());
    assert_true(client_queue_is_empty(client));
    client_free(client);
}

/* A foreign incarnation's row is not overwritten unless asked for. */
static void test_heartbeat_keeps_the_row_of_a_twin(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    (void)state;

    struct blocking *db = open_as("root", NULL, true, &error);
    exec_expect(db, "UPDATE galera_lease.member SET incarnation = x'11111111111111111111111111111111'", 0);
    struct client *client = client_open(&answers, 1);
    struct statement_heartbeat beat = {.heartbeat = 9};
    assert_int_equal(client_send_heartbeat(client, &beat), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_MISMATCH);
    beat.take_over = true;
    assert_int_equal(client_send_heartbeat(client, &beat), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    client_free(client);
    blocking_close(db);
}

static void test_guard_refuses_an_old_epoch(void **state)
{
    struct blocking_error error;
    (void)state;

    struct blocking *db = open_as("root", NULL, true, &error);
    exec_expect(db, "CALL galera_lease.guard('cmon', 43)", ER_SIGNAL_EXCEPTION); /* outside a transaction */
    exec_expect(db, "START TRANSACTION", 0);
    exec_expect(db, "CALL galera_lease.guard('cmon', 43)", 0);
    exec_expect(db, "COMMIT", 0);
    exec_expect(db, "START TRANSACTION", 0);
    exec_expect(db, "CALL galera_lease.guard('cmon', 42)", ER_NO_REFERENCED_ROW_2); /* an old epoch */
    exec_expect(db, "CALL galera_lease.guard('cmon', NULL)", ER_SIGNAL_EXCEPTION);
    exec_expect(db, "SET foreign_key_checks = 0", 0);
    exec_expect(db, "CALL galera_lease.guard('cmon', 42)", ER_SIGNAL_EXCEPTION);
    exec_expect(db, "ROLLBACK", 0);
    /* lowering the row by hand does not open an old epoch again */
    exec_expect(db, "SET foreign_key_checks = 1", 0);
    exec_expect(db, "UPDATE galera_lease.lease SET epoch = 41", 0);
    exec_expect(db, "START TRANSACTION", 0);
    exec_expect(db, "CALL galera_lease.guard('cmon', 41)", ER_NO_REFERENCED_ROW_2);
    exec_expect(db, "ROLLBACK", 0);
    exec_expect(db, "UPDATE galera_lease.lease SET epoch = 43", 0);
    struct table *table = NULL;
    assert_int_equal(blocking_query(db, false, "SELECT COUNT(*) FROM galera_lease.guard", &table, &error), 0);
    assert_string_equal(table_text(table, 0, 0), "0");
    table_free(table);
    blocking_close(db);
}

/* An event that every node would refuse is dropped at once. History never blocks a heartbeat. */
static void test_refused_history_does_not_block_heartbeats(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct statement_event event = {
        .number = 10, .at_ms = (uint64_t)time(NULL) * 1000, .epoch = 43, .what = "acquired"};
    struct statement_heartbeat beat = {.heartbeat = 20, .take_over = true};
    struct client_status status;
    int pushed = 0;
    (void)state;

    struct blocking *db = open_as("root", NULL, true, &error);
    struct client *client = client_open(&answers, 1);
    exec_expect(db, "RENAME TABLE galera_lease.event TO galera_lease.event_away", 0);
    assert_int_equal(client_send_event(client, &event), 0);
    wait_answer(client, &answers);
    assert_true(answers.last.statement.must_be_stored && answers.last.outcome == LEASE_RESULT_REFUSED);
    assert_int_equal(answers.last.error, ER_NO_SUCH_TABLE);
    exec_expect(db, "RENAME TABLE galera_lease.event_away TO galera_lease.event", 0);

    /* A lock is temporary: the event is retried, and the heartbeat does not wait for it. */
    exec_expect(db, "LOCK TABLES galera_lease.event WRITE", 0);
    while (pushed < CLIENT_QUEUE_MAX && client_send_event(client, &event) == 0) {
        pushed++;
        event.number++;
    }
    assert_true(pushed > 0 && pushed < CLIENT_QUEUE_MAX);
    assert_int_equal(client_dispatch(client), 0); /* the first is under way */
    assert_int_equal(client_send_heartbeat(client, &beat), 0);
    wait_answer(client, &answers);
    assert_true(answers.last.statement.is_heartbeat && answers.last.outcome == LEASE_RESULT_OK);
    client_get_status(client, &status);
    assert_int_equal(status.queued, pushed);
    exec_expect(db, "UNLOCK TABLES", 0);
    client_tick(client, now_ns());
    for (int i = 0; i < pushed; i++) {
        wait_answer(client, &answers);
        assert_true(answers.last.statement.must_be_stored && answers.last.outcome == LEASE_RESULT_OK);
    }
    assert_true(client_queue_is_empty(client));
    exec_expect(db, "UPDATE galera_lease.event SET at = at - INTERVAL 8 DAY LIMIT 3", 0);
    /* Two more events get the same age. The one that is an open alarm is kept. */
    exec_expect(db,
                "UPDATE galera_lease.event SET at = at - INTERVAL 8 DAY, alarm = TRUE WHERE at > "
                "UTC_TIMESTAMP(3) - INTERVAL 7 DAY LIMIT 2",
                0);
    exec_expect(db, "UPDATE galera_lease.event SET acked_at = at WHERE alarm AND acked_at IS NULL LIMIT 1",
                0);
    assert_int_equal(CLIENT_QUEUE(client, &plain, statement_prune_events, "cmon", 7), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    struct table *table = NULL;
    assert_int_equal(blocking_query(db, false, "SELECT COUNT(*) FROM galera_lease.event", &table, &error), 0);
    uint64_t left = 0;
    assert_true(table_u64(table, 0, 0, &left));
    assert_int_equal(left, pushed + 1 - 4); /* one was there before */
    table_free(table);
    client_free(client);
    blocking_close(db);
}

int db_live_rows(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_write_applies_only_to_the_expected_version),
        cmocka_unit_test(test_heartbeat_keeps_the_row_of_a_twin),
        cmocka_unit_test(test_guard_refuses_an_old_epoch),
        cmocka_unit_test(test_refused_history_does_not_block_heartbeats),
    };

    return cmocka_run_group_tests_name("rows", tests, NULL, NULL);
}
