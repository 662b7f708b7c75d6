/* What a session does about failed reads, and how it waits. The clock and the login are simulated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <mysqld_error.h>

#include "cli/session_wait.h"
#include "util/macro.h"

#define STEP_NS (100 * NS_PER_MS)

static const struct cli_options options = {.timeout_ns = 10 * NS_PER_S};
static uint64_t now_ns = NS_PER_S;
static char endpoint[ENDPOINT_TEXT_MAX + 1]; /* of the connection; empty: there is none */
static char logins[256];                     /* the hosts, in their order */
static int read_result;

/* The linker's --wrap needs these names. */
uint64_t fake_boot_ns(void) __asm__("__wrap_clocks_boot_ns");
uint64_t fake_until_ns(uint64_t ns) __asm__("__wrap_clocks_until_ns");
void fake_sleep(uint64_t ns) __asm__("__wrap_clocks_sleep");
int fake_connect(struct blocking *db, const struct blocking_config *k) __asm__("__wrap_blocking_connect");
void fake_disconnect(struct blocking *db) __asm__("__wrap_blocking_disconnect");
bool fake_is_connected(const struct blocking *db) __asm__("__wrap_blocking_is_connected");
const char *fake_endpoint(const struct blocking *db) __asm__("__wrap_blocking_endpoint");
int fake_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret_row,
                    bool *ret_found) __asm__("__wrap_blocking_read_lease");

uint64_t fake_boot_ns(void)
{
    return now_ns;
}

uint64_t fake_until_ns(uint64_t ns)
{
    return sub_u64(ns, now_ns);
}

void fake_sleep(uint64_t ns)
{
    now_ns += ns;
}

int fake_connect(struct blocking *, const struct blocking_config *k)
{
    strcpy(endpoint, k->endpoints[0].text);
    strncat(logins, endpoint, 1);
    return BLOCKING_OK;
}

void fake_disconnect(struct blocking *)
{
    endpoint[0] = '\0';
}

bool fake_is_connected(const struct blocking *)
{
    return endpoint[0];
}

const char *fake_endpoint(const struct blocking *)
{
    return endpoint;
}

int fake_read_lease(struct blocking *db, bool, const char *, struct lease_row *, bool *ret_found)
{
    *ret_found = false;
    blocking_keep_error(db, &(struct blocking_error){.result = read_result, .text = "the read failed"});
    return read_result;
}

static void fail_read(struct session *s)
{
    blocking_keep_error(s->db, &(struct blocking_error){.result = BLOCKING_FAILED, .text = "it was killed"});
}

static int begin(void **state)
{
    static struct config config = {.name = "app", .endpoints = {"a:1", "b:1", "c:1"}, .endpoint_count = 3};
    static struct session root, s;

    root = (struct session){
        .options = &options, .config = &config, .db = blocking_new(), .limit_ns = options.timeout_ns};
    s = session_beside(&root);
    *state = &s;
    logins[0] = '\0';
    return session_connect(&s, SESSION_READS);
}

static int end(void **state)
{
    struct session *s = *state, *root = s->parent;

    session_end(s);
    blocking_close(root->db);
    return 0;
}

/* ---------------------------------------------------------------- failed reads */

static int require_fresh_after(struct session *s, int result)
{
    read_result = result;
    return session_require_fresh(s, "Nothing was changed");
}

static void test_failed_read_does_not_count_as_fresh(void **state)
{
    assert_int_equal(require_fresh_after(*state, BLOCKING_FAILED), CLI_FAILED);
    assert_int_equal(require_fresh_after(*state, BLOCKING_TIMEOUT), CLI_TIMEOUT);
    assert_int_equal(require_fresh_after(*state, BLOCKING_UNREACHABLE), CLI_UNREACHABLE);
}

static void test_missing_lease_is_left_to_the_caller(void **state)
{
    assert_int_equal(require_fresh_after(*state, BLOCKING_OK), CLI_OK);
}

static int forget_a_read(struct session *s)
{
    fail_read(s);
    return CLI_NO_LEADER;
}

static int forget_a_read_beside(struct session *s)
{
    _cleanup_(session_end) struct session other = session_beside(s);

    fail_read(&other);
    return CLI_OK;
}

static int report_a_read(struct session *s)
{
    fail_read(s);
    session_require_reads(s, "warning");
    return CLI_OK;
}

static void test_forgotten_read_fails_the_verb(void **)
{
    assert_int_equal(session_run(forget_a_read, &options), CLI_FAILED);
    assert_int_equal(session_run(forget_a_read_beside, &options), CLI_FAILED);
    assert_int_equal(session_run(report_a_read, &options), CLI_OK);
}

/* ---------------------------------------------------------------- waits */

static void test_wait_begins_quickly_and_ends_at_its_deadline(void **state)
{
    uint64_t began_ns = now_ns, last_ns = now_ns, longest_ns = 0;
    unsigned looks = 0;

    SESSION_WAIT (wait, *state, began_ns + 3 * NS_PER_S, STEP_NS) {
        if (++looks == 2)
            assert_true(now_ns - began_ns <= STEP_NS / 10);
        longest_ns = max_u64(longest_ns, now_ns - last_ns);
        last_ns = now_ns;
    }
    assert_int_equal(longest_ns, STEP_NS);
    assert_int_equal(last_ns, began_ns + 3 * NS_PER_S);
    assert_string_equal(logins, "a");
}

static void test_failed_look_moves_to_the_next_endpoint(void **state)
{
    struct session *s = *state;

    SESSION_WAIT (wait, s, now_ns + NS_PER_S, STEP_NS)
        if (wait.failures < 3)
            fail_read(s);
    assert_string_equal(logins, "abca");
    assert_false(blocking_has_failed(s->db));
}

static void test_endless_wait_gives_up_if_reads_keep_failing(void **state)
{
    struct session *s = *state;
    uint64_t began_ns = now_ns;

    SESSION_WAIT (wait, s, UINT64_MAX, STEP_NS) {
        assert_true(now_ns - began_ns <= s->limit_ns + NS_PER_S);
        fail_read(s);
    }
    assert_true(now_ns - began_ns >= s->limit_ns);
    assert_true(blocking_has_failed(s->db));
}

static void test_wait_repeats_no_write(void **state)
{
    struct session *s = *state;
    unsigned looks = 0;

    SESSION_WAIT (wait, s, now_ns + NS_PER_S, STEP_NS) {
        looks++;
        assert_int_not_equal(blocking_write(s->db, "DO 1"), BLOCKING_OK); /* it has no real connection */
    }
    assert_int_equal(looks, 1);
    assert_true(blocking_has_failed(s->db));
}

static void test_wait_repeats_no_refused_login(void **state)
{
    struct session *s = *state;

    SESSION_WAIT (wait, s, now_ns + NS_PER_S, STEP_NS)
        blocking_keep_error(
            s->db, &(struct blocking_error){.result = BLOCKING_UNREACHABLE, .error = ER_ACCESS_DENIED_ERROR});
    assert_string_equal(logins, "a");
}

static void test_short_wait_has_patience_with_a_slow_node(void **state)
{
    struct session *s = *state;

    blocking_set_timeout(s->db, 30 * NS_PER_S);
    SESSION_WAIT (wait, s, now_ns + NS_PER_S, STEP_NS)
        assert_true(blocking_time_left_ns(s->db) > 9 * NS_PER_S);
    assert_int_equal(blocking_time_left_ns(s->db), 29 * NS_PER_S);
}

static void test_wait_keeps_an_earlier_failure(void **state)
{
    struct session *s = *state;

    fail_read(s);
    SESSION_WAIT (wait, s, now_ns + NS_PER_S, STEP_NS)
        fail();
    assert_true(blocking_has_failed(s->db));
}

static void test_watch_begins_anew_after_a_failed_look(void **state)
{
    struct session *s = *state;
    uint64_t fails_ns = now_ns + 3 * NS_PER_S, first_ended_ns = 0, last_began_ns = 0;

    SESSION_WATCH (watch, s, 4 * NS_PER_S, STEP_NS) {
        last_began_ns = now_ns;
        now_ns += 70 * NS_PER_MS; /* a slow read */
        if (watch.is_first)
            first_ended_ns = now_ns;
        if (watch.failures == 0 && now_ns >= fails_ns)
            fail_read(s);
    }
    assert_true(first_ended_ns > fails_ns);
    assert_true(last_began_ns >= first_ended_ns + 4 * NS_PER_S);
    assert_false(blocking_has_failed(s->db));
}

static void test_watch_that_keeps_failing_proves_nothing(void **state)
{
    struct session *s = *state;

    SESSION_WATCH (watch, s, 4 * NS_PER_S, STEP_NS) {
        assert_true(watch.failures <= 3);
        if (!watch.is_first)
            fail_read(s);
    }
    assert_true(blocking_has_failed(s->db));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_failed_read_does_not_count_as_fresh),
        TEST(test_missing_lease_is_left_to_the_caller),
        TEST(test_forgotten_read_fails_the_verb),
        TEST(test_wait_begins_quickly_and_ends_at_its_deadline),
        TEST(test_failed_look_moves_to_the_next_endpoint),
        TEST(test_endless_wait_gives_up_if_reads_keep_failing),
        TEST(test_wait_repeats_no_write),
        TEST(test_wait_repeats_no_refused_login),
        TEST(test_short_wait_has_patience_with_a_slow_node),
        TEST(test_wait_keeps_an_earlier_failure),
        TEST(test_watch_begins_anew_after_a_failed_look),
        TEST(test_watch_that_keeps_failing_proves_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
