/* Tests the paths that load balancers poll (/leader, /follower, /health), and the dashboard's page. */
#include <string.h>

#include "fixture.h"

static void test_leader_answers_200_on_leader_path(void **state)
{
    (void)state;
    assert_response("/leader", 200, "leader\n");
    assert_response("/follower", 503, "not a follower\n");
    assert_response("/health", 200, "well\n");
    assert_int_equal(get("/redirect"), 307);
    assert_string_equal(reply.location, "https://10.0.0.1:9501/ui");
}

/* D+K+M before the deadline, to the nanosecond; whether the loop lives or not. */
static void test_leader_answers_200_until_demote_point(void **state)
{
    uint64_t left = view.lead_until_fast_ns - now.clocks.fast_ns;

    (void)state;
    assert_int_equal(left, 12 * S);
    pass_ns(left - 1);
    assert_int_equal(get("/leader"), 200);
    pass_ns(1);
    assert_response("/leader", 503, "not the leader\n");
    view.at = now.clocks;
    assert_int_equal(get("/leader"), 503);
    assert_int_equal(get("/redirect"), 503);
}

static void test_fenced_or_leaving_leader_answers_503(void **state)
{
    (void)state;
    now.fencing = true;
    assert_int_equal(get("/leader"), 503);
    now.fencing = false;
    view.leads = false; /* it gives the lease away, the role is still the same */
    assert_int_equal(get("/leader"), 503);
}

static void test_follower_answers_200_on_follower_path(void **state)
{
    (void)state;
    assert_response("/follower", 200, "follower\n");
    assert_response("/leader", 503, "not the leader\n");
    view.guardian_up = false;
    assert_response("/follower", 503, "the guardian is not running\n");
}

static void test_health_fails_on_a_hung_loop_or_silent_database(void **state)
{
    (void)state;
    pass_ns(VIEW_STALE_NS);
    assert_int_equal(get("/health"), 200);
    pass_ns(1);
    assert_response("/health", 503, "the sidecar's loop hangs\n");
    view.at = now.clocks;
    assert_int_equal(get("/health"), 200);
    run_loop_ns(12 * S - VIEW_STALE_NS - 1);
    assert_int_equal(get("/health"), 200);
    run_loop_ns(1);
    assert_response("/health", 503, "the database does not answer\n");
    view.db_answered_fast_ns = now.clocks.fast_ns;
    assert_int_equal(get("/health"), 200);
    view.db_answered_fast_ns = 0;
    assert_response("/health", 503, "the database does not answer\n");
}

/* No view was posted yet. The member is neither healthy nor leader, and nothing crashes. */
static void test_empty_view_answers_503(void **state)
{
    static const char *const paths[] = {"/leader", "/follower", "/health", "/status", "/redirect"};

    (void)state;
    memset(&view, 0, sizeof view);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        assert_int_equal(get(paths[i]), 503);
    assert_int_equal(get("/metrics"), 200);
    assert_int_equal(get("/"), 200); /* the page is static, and polls for its data */
    assert_int_equal(get("/leader/"), 404);
}

static void test_dashboard_has_strict_content_security_policy(void **state)
{
    (void)state;
    assert_int_equal(get("/"), 200);
    assert_string_equal(reply.type, "text/html; charset=utf-8");
    assert_memory_equal(reply.security_policy, "default-src 'none'; ", 20);
    assert_null(strstr(reply.security_policy, "unsafe"));
    assert_non_null(strstr(body, "</html>"));
    assert_int_equal(get("/health"), 200);
    assert_null(reply.security_policy);
}

int health_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_leader_answers_200_on_leader_path, make_leader),
        cmocka_unit_test_setup(test_leader_answers_200_until_demote_point, make_leader),
        cmocka_unit_test_setup(test_fenced_or_leaving_leader_answers_503, make_leader),
        cmocka_unit_test_setup(test_follower_answers_200_on_follower_path, make_follower),
        cmocka_unit_test_setup(test_health_fails_on_a_hung_loop_or_silent_database, make_leader),
        cmocka_unit_test_setup(test_empty_view_answers_503, make_leader),
        cmocka_unit_test_setup(test_dashboard_has_strict_content_security_policy, make_leader),
    };

    return cmocka_run_group_tests_name("health", tests, NULL, NULL);
}
