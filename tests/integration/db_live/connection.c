/* Tests connections: failover, cancellation, and the server's uptime. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>

#include "fixture.h"
#include "util/cleanup.h"

/* A missing schema is not the endpoint's fault, so the client does not reconnect for each read. */
static void test_missing_table_causes_no_switch(void **state)
{
    struct answers answers = {};
    struct blocking_error error;
    struct client_status status;
    (void)state;

    struct blocking *db = open_as("root", NULL, true, &error);
    struct client *client = client_open(&answers, 2);
    client_tick(client, now_ns());
    exec_expect(db, "RENAME TABLE galera_lease.lease TO galera_lease.lease_away", 0);
    for (uint32_t id = 1; id < 10; id++) {
        assert_int_equal(client_read_lease(client, id, false, false), 0);
        wait_answer(client, &answers);
        assert_true(answers.last.outcome == LEASE_RESULT_REFUSED && answers.last.error == ER_VIEW_INVALID);
    }
    exec_expect(db, "RENAME TABLE galera_lease.lease_away TO galera_lease.lease", 0);
    assert_int_equal(client_read_lease(client, 10, false, false), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    client_get_status(client, &status);
    assert_int_equal(status.switches, 0);
    client_free(client);
    blocking_close(db);
}

/* With the error 0, a caller could take the missing answer for an empty one. */
static void test_queries_after_a_timeout_repeat_its_error(void **state)
{
    struct blocking_error error;
    struct table *table = NULL;
    struct blocking *db = open_as("root", NULL, true, &error);
    (void)state;

    blocking_set_timeout(db, 20 * LEASE_NS_PER_MS);
    assert_int_equal(blocking_exec(db, "DO SLEEP(0.5)", NULL, &error), BLOCKING_TIMEOUT);
    assert_int_equal(blocking_query(db, false, "SELECT 1", &table, &error), BLOCKING_TIMEOUT);
    assert_true(error.error == CR_SERVER_LOST && error.outcome == LEASE_RESULT_REFUSED);
    assert_string_equal(error.endpoint, root_endpoint.text);
    blocking_close(db);
}

static void test_no_write_follows_an_unreported_failure(void **state)
{
    struct blocking_error error;
    _cleanup_(blocking_closep) struct blocking *db = open_as("root", NULL, true, &error);
    _cleanup_(table_freep) struct table *before = NULL, *after = NULL;
    (void)state;

    assert_null(blocking_query_or_null(db, "SELECT (SELECT 1 UNION SELECT 2)"));
    assert_int_equal(blocking_write(db, "SET @written = 1"), BLOCKING_FAILED);
    assert_int_equal(blocking_take_error(db).error, ER_SUBQUERY_NO_1_ROW);
    assert_int_equal(blocking_read(db, false, &before, "SELECT @written"), BLOCKING_OK);
    assert_null(table_cell(before, 0, 0));
    assert_int_equal(blocking_write(db, "SET @written = 1"), BLOCKING_OK);
    assert_int_equal(blocking_read(db, false, &after, "SELECT @written"), BLOCKING_OK);
    assert_true(table_equals(after, 0, 0, "1"));
}

/* An open connection proves that the server has not restarted, so its known uptime grows. */
static void test_uptime_grows_only_while_connected(void **state)
{
    struct worker_config config = {.endpoint = root_endpoint,
                                   .user = "root",
                                   .connect_timeout_s = 10,
                                   .io_timeout_s = 60,
                                   .require_lease_support = true};
    struct worker_result result;
    struct worker *worker = NULL;
    uint64_t up_ns, before_ns, after_ns;
    (void)state;

    assert_int_equal(worker_new(&config, &worker), 0);
    before_ns = now_ns();
    assert_int_equal(worker_submit(worker, 1, WORKER_CONNECT, false, NULL), 0);
    wait_worker(worker, &result);
    assert_true(result.connected);
    up_ns = result.facts.up_ns;
    after_ns = now_ns();
    poll(NULL, 0, 500);
    uint64_t sent_ns = now_ns();
    assert_int_equal(worker_submit(worker, 2, WORKER_READ, false, "SELECT 1"), 0);
    wait_worker(worker, &result);
    assert_int_equal(result.outcome, LEASE_RESULT_OK);
    worker_result_deinit(&result);
    /* These are two clocks, so allow 10 %. */
    assert_true(result.facts.up_ns - up_ns >= (sent_ns - after_ns) / 10 * 9);
    assert_true(result.facts.up_ns - up_ns <= (now_ns() - before_ns) / 10 * 11);
    /* A closed connection proves nothing. */
    assert_int_equal(worker_submit(worker, 3, WORKER_CLOSE, false, NULL), 0);
    wait_worker(worker, &result);
    assert_false(result.connected);
    assert_true(result.facts.up_ns <= up_ns);
    /* A new connection proves nothing about the time before it: the server may have changed. */
    struct worker *other = NULL;
    struct worker_result other_result;
    uint64_t reconnect_ns = now_ns();
    assert_int_equal(worker_submit(worker, 4, WORKER_CONNECT, false, NULL), 0);
    wait_worker(worker, &result);
    assert_true(result.connected);
    reconnect_ns = now_ns() - reconnect_ns;
    assert_int_equal(worker_new(&config, &other), 0);
    assert_int_equal(worker_submit(other, 1, WORKER_CONNECT, false, NULL), 0);
    wait_worker(other, &other_result);
    assert_true(other_result.connected);
    assert_true(result.facts.up_ns <= other_result.facts.up_ns + reconnect_ns);
    worker_free(other);
    worker_free(worker);
}

static void test_cancel_ends_a_blocked_call(void **state)
{
    struct worker_config config = {.endpoint = root_endpoint,
                                   .user = "root",
                                   .connect_timeout_s = 10,
                                   .io_timeout_s = 60,
                                   .require_lease_support = true};
    struct worker_result result;
    struct worker *worker = NULL;
    (void)state;

    assert_int_equal(worker_new(&config, &worker), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(worker_submit(worker, 1, WORKER_CONNECT, false, NULL), 0);
        wait_worker(worker, &result);
        assert_true(result.connected);
        /* The first write includes the proof of replication. The test must not cancel that. */
        assert_int_equal(worker_submit(worker, 1, WORKER_WRITE, false, "DO 0"), 0);
        wait_worker(worker, &result);
        assert_int_equal(result.error, 0);
        assert_int_equal(worker_submit(worker, 2, i ? WORKER_WRITE : WORKER_READ, false, "SELECT SLEEP(30)"),
                         0);
        assert_int_equal(worker_submit(worker, 3, WORKER_READ, false, "SELECT 1"), -EBUSY);
        uint64_t start_ns = now_ns();
        worker_cancel(worker);
        wait_worker(worker, &result);
        assert_true(now_ns() - start_ns < 2 * LEASE_NS_PER_S);
        assert_int_equal(result.outcome, i ? LEASE_RESULT_UNKNOWN : LEASE_RESULT_REFUSED);
        assert_false(result.connected);
    }
    /* the next operation connects again; a blocked call does not delay worker_free() */
    assert_int_equal(worker_submit(worker, 4, WORKER_READ, true, "SELECT 1"), 0);
    wait_worker(worker, &result);
    assert_int_equal(result.outcome, LEASE_RESULT_OK);
    worker_result_deinit(&result);
    assert_int_equal(worker_submit(worker, 5, WORKER_READ, false, "SELECT SLEEP(30)"), 0);
    uint64_t start_ns = now_ns();
    worker_free(worker);
    assert_true(now_ns() - start_ns < 2 * LEASE_NS_PER_S);
}

/* Without a spare, the faster of two new connections would replace a failed one. */
static void wait_spare(struct client *client)
{
    struct client_status status;

    do {
        poll(NULL, 0, 5);
        client_dispatch(client);
        client_get_status(client, &status);
    } while (!status.connections[CLIENT_SPARE].connected || status.connections[CLIENT_SPARE].busy);
}

/* A cancelled lease statement gets no callback. The next statement uses the spare connection at once. */
static void test_cancelled_statement_moves_to_the_spare(void **state)
{
    struct answers answers = {};
    struct client_status status;
    struct client *client = client_open(&answers, 2);
    struct lease_version from = {.epoch = 1, .counter = 1};
    struct lease_row wanted = wanted_row(&from, 2, 3);
    (void)state;

    assert_int_equal(client_read_lease(client, 1, false, false), 0);
    wait_answer(client, &answers);
    wait_spare(client);
    kill(server_pid, SIGSTOP);
    assert_int_equal(client_write_lease(client, 2, LEASE_WRITE_ACQUIRE, &from, &wanted, NULL), 0);
    client_cancel(client, 2, &(enum answer_stage){0});
    kill(server_pid, SIGCONT);
    assert_int_equal(client_read_lease(client, 3, false, false), 0);
    wait_answer(client, &answers);
    assert_int_equal(answers.last.id, 3);
    assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
    client_get_status(client, &status);
    assert_int_equal(status.connections[CLIENT_LEASE].endpoint, 1);
    assert_int_equal(status.switches, 1);
    client_free(client);
}

static size_t endpoint_of(const struct client *client, enum client_connection_role role)
{
    struct client_status status;

    client_get_status(client, &status);
    return status.connections[role].endpoint;
}

/* Sends a statement on that connection, and ticks while it runs. */
static void tick_in_statement(struct client *client, enum client_connection_role role, uint64_t *now)
{
    const struct statement_heartbeat beat = {.role = "follower", .take_over = true, .heartbeat = *now};

    assert_int_equal(role == CLIENT_LEASE ? client_read_lease(client, 1, false, false)
                                          : client_send_heartbeat(client, &beat),
                     0);
    client_tick(client, *now += LEASE_NS_PER_S);
}

static void expect_return(struct client *client, struct answers *answers, enum client_connection_role role,
                          uint64_t now)
{
    assert_int_equal(endpoint_of(client, role), 1);
    for (unsigned ticks = 0; endpoint_of(client, role) != 0; ticks++) {
        assert_true(ticks < 1000);
        tick_in_statement(client, role, &now);
        wait_answer(client, answers);
        poll(NULL, 0, 10); /* for the logins */
    }
}

static void test_lease_fails_back_if_each_tick_meets_a_read(void **state)
{
    struct answers answers = {};
    struct client *client = client_open(&answers, 2);
    const struct lease_row held = take_lease(client, &answers);
    const struct lease_row freed = wanted_row(&held.version, held.version.epoch, 0);
    (void)state;

    assert_int_equal(write_row(client, &answers, LEASE_WRITE_RELEASE, &held.version, &freed),
                     LEASE_RESULT_OK);
    wait_spare(client);
    kill(server_pid, SIGSTOP);
    assert_int_equal(client_write_lease(client, 2, LEASE_WRITE_RELEASE, &held.version, &freed, NULL), 0);
    client_cancel(client, 2, &(enum answer_stage){0});
    kill(server_pid, SIGCONT);
    read_row(client, &answers);
    expect_return(client, &answers, CLIENT_LEASE, now_ns());
    client_free(client);
}

static void test_heartbeats_fail_back_if_each_tick_meets_one(void **state)
{
    struct answers answers = {};
    struct client *client = client_open(&answers, 2);
    uint64_t now = now_ns();
    (void)state;

    tick_in_statement(client, CLIENT_BACKGROUND, &now);
    wait_answer(client, &answers);
    tick_in_statement(client, CLIENT_BACKGROUND, &now);
    client_tick(client, now += 60 * LEASE_NS_PER_S); /* the heartbeat times out */
    expect_return(client, &answers, CLIENT_BACKGROUND, now);
    client_free(client);
}

static bool controller_probe_open(const struct client *client)
{
    struct client_status status;

    client_get_status(client, &status);
    return status.connections[CLIENT_CONTROLLER].open;
}

/*
 * Heartbeats through the controller's node prove that it answers. Without them, the client probes that node.
 */
static void test_heartbeats_replace_the_controller_probe(void **state)
{
    struct statement_heartbeat beat = {.role = "follower", .take_over = true};
    struct answers answers = {};
    struct client *client = client_open(&answers, 1);
    struct client_status status;
    (void)state;

    assert_true(controller_probe_open(client));
    do { /* a first answer that came late in the test's time would restart the idle time */
        poll(NULL, 0, 5);
        client_dispatch(client);
        client_get_status(client, &status);
    } while (!status.connections[CLIENT_CONTROLLER].connected || status.connections[CLIENT_CONTROLLER].busy);
    uint64_t now = now_ns();

    for (unsigned second = 0; second < 40; second++, now += LEASE_NS_PER_S) {
        if (second % 2 == 0) {
            beat.heartbeat++;
            assert_int_equal(client_send_heartbeat(client, &beat), 0);
            wait_answer(client, &answers);
            assert_int_equal(answers.last.outcome, LEASE_RESULT_OK);
        }
        client_tick(client, now);
        assert_null(client_unreachable_reason(client));
    }
    assert_false(controller_probe_open(client));
    for (unsigned second = 0; second < 5; second++, now += LEASE_NS_PER_S)
        client_tick(client, now);
    assert_true(controller_probe_open(client));
    client_free(client);
}

/* Runs last, because it kills the server. */
static void test_reads_are_refused_without_a_server(void **state)
{
    struct answers answers = {};
    struct client *client = client_open(&answers, 2);
    (void)state;

    assert_int_equal(client_read_lease(client, 1, false, false), 0);
    wait_answer(client, &answers);
    kill(server_pid, SIGKILL);
    waitpid(server_pid, NULL, 0);
    server_pid = 0;
    for (uint32_t id = 2; id < 6; id++) {
        assert_int_equal(client_read_lease(client, id, false, false), 0);
        wait_answer(client, &answers);
        assert_int_equal(answers.last.outcome, LEASE_RESULT_REFUSED);
        assert_int_equal(answers.last.id, id);
        assert_true(answers.last.error != 0 && answers.text[0]);
    }
    client_free(client);
}

int db_live_connection(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_missing_table_causes_no_switch),
        cmocka_unit_test(test_queries_after_a_timeout_repeat_its_error),
        cmocka_unit_test(test_no_write_follows_an_unreported_failure),
        cmocka_unit_test(test_uptime_grows_only_while_connected),
        cmocka_unit_test(test_cancel_ends_a_blocked_call),
        cmocka_unit_test(test_cancelled_statement_moves_to_the_spare),
        cmocka_unit_test(test_lease_fails_back_if_each_tick_meets_a_read),
        cmocka_unit_test(test_heartbeats_fail_back_if_each_tick_meets_one),
        cmocka_unit_test(test_heartbeats_replace_the_controller_probe),
        cmocka_unit_test(test_reads_are_refused_without_a_server),
    };

    return cmocka_run_group_tests_name("connection", tests, NULL, NULL);
}
