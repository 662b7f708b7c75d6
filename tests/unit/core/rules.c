/* The tables: which edges between roles are legal, and which times are valid together. */
#include <string.h>

#include "world.h"

static void test_illegal_role_changes_are_rejected(void **state)
{
    (void)state;
    assert_false(lease_role_change_legal(LEASE_DEMOTING, LEASE_LEADER));
    assert_false(lease_role_change_legal(LEASE_FENCED, LEASE_LEADER));
    assert_false(lease_role_change_legal(LEASE_FENCED, LEASE_ACQUIRING));
    assert_false(lease_role_change_legal(LEASE_FOLLOWER, LEASE_LEADER));
    assert_true(lease_role_change_legal(LEASE_FENCED, LEASE_FOLLOWER));
}

static void test_default_times_are_valid(void **state)
{
    struct lease_timing t;

    (void)state;
    for (uint64_t ttl = 1; ttl <= 3600; ttl *= 2) {
        lease_timing_defaults(ttl * S, &t);
        assert_int_equal(lease_timing_check(&t), LEASE_TIMING_OK);
        assert_int_equal(lease_timing_endpoint_timeout_ns(&t), ttl * S * 2 / 5);
        assert_true(lease_timing_heartbeat_ns(&t) >= t.renew_ns &&
                    lease_timing_heartbeat_ns(&t) <= ttl * S / 5);
        assert_true(lease_timing_valid_ns(ttl * S) < ttl * S && lease_timing_watch_ns(ttl * S) > ttl * S);
    }
    lease_timing_defaults(20 * S, &t);
    /* A leader counts on a renewal for 1 % less than the ttl. */
    assert_int_equal(lease_timing_silence_ns(&t), 10 * S - S / 5);
    assert_int_equal(lease_timing_endpoint_timeout_ns(&t), 8 * S);
    t.demote_budget_ns = 15 * S;
    assert_int_equal(lease_timing_check(&t), LEASE_TIMING_SILENCE_TOO_SHORT);
    lease_timing_defaults(20 * S, &t);
    t.check_budget_ns = 4 * S;
    assert_int_equal(lease_timing_check(&t), LEASE_TIMING_OK);
    t.check_budget_ns = 4 * S + 1;
    assert_int_equal(lease_timing_check(&t), LEASE_TIMING_CHECK_TOO_LONG);
}

/*
 * With Galera's default timeouts, a dying node stops all writes for 6.5 s. The lease survives this with a
 * tenth to spare. No member counts as dead because of the missed heartbeats.
 */
static void test_default_times_survive_node_failure(void **state)
{
    struct lease_timing t;

    (void)state;
    for (uint64_t ttl = 10; ttl <= 3600; ttl += ttl < 60 ? 1 : 60) {
        lease_timing_defaults(ttl * S, &t);
        assert_int_equal(lease_timing_check(&t), LEASE_TIMING_OK);
        assert_true(lease_timing_silence_ns(&t) >= 7150 * S / 1000);
        assert_true(lease_timing_peer_timeout_ns(&t) >= 6500 * S / 1000 + 2 * lease_timing_heartbeat_ns(&t));
    }
    lease_timing_defaults(10 * S, &t);
    assert_int_equal(lease_timing_silence_ns(&t), 7400 * S / 1000);
}

/* A configuration that set the ttl and one other time under the old defaults is still valid. */
static void test_old_single_overrides_stay_valid(void **state)
{
    static const size_t fields[] = {
        offsetof(struct lease_timing, renew_ns),         offsetof(struct lease_timing, demote_budget_ns),
        offsetof(struct lease_timing, kill_budget_ns),   offsetof(struct lease_timing, margin_ns),
        offsetof(struct lease_timing, check_budget_ns),  offsetof(struct lease_timing, poll_ns),
        offsetof(struct lease_timing, check_interval_ns)};
    unsigned valid = 0;

    (void)state;
    for (uint64_t ttl = S; ttl <= 40 * S; ttl += S / 2)
        for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
            for (uint64_t override_ns = ttl / 100; override_ns < ttl; override_ns += ttl / 100) {
                struct lease_timing old_timing = {.ttl_ns = ttl,
                                                  .renew_ns = ttl / 10,
                                                  .demote_budget_ns = ttl / 4,
                                                  .kill_budget_ns = ttl / 10,
                                                  .margin_ns = ttl / 20,
                                                  .promote_budget_ns = 3 * ttl,
                                                  .poll_ns = ttl / 40,
                                                  .check_interval_ns = ttl / 4,
                                                  .check_budget_ns = ttl / 10},
                                    new_timing;

                lease_timing_defaults(ttl, &new_timing);
                memcpy((char *)&old_timing + fields[i], &override_ns, sizeof override_ns);
                memcpy((char *)&new_timing + fields[i], &override_ns, sizeof override_ns);
                if (lease_timing_check(&old_timing) != LEASE_TIMING_OK ||
                    old_timing.check_budget_ns > old_timing.kill_budget_ns)
                    continue;
                valid++;
                assert_int_equal(lease_timing_check(&new_timing), LEASE_TIMING_OK);
            }
    assert_true(valid > 1000);
}

/* With any valid budgets, one silent endpoint leaves time for a write on the next one. */
static void test_silent_endpoint_leaves_time_for_next(void **state)
{
    struct lease_timing t;
    unsigned allowed = 0;

    (void)state;
    lease_timing_defaults(20 * S, &t);
    for (t.renew_ns = S / 5; t.renew_ns <= 8 * S; t.renew_ns += S / 5)
        for (t.demote_budget_ns = S; t.demote_budget_ns <= 17 * S; t.demote_budget_ns += S / 10) {
            if (lease_timing_check(&t) != LEASE_TIMING_OK)
                continue;
            uint64_t second_write_ns = t.renew_ns + lease_timing_endpoint_timeout_ns(&t);
            uint64_t demote_point_ns = lease_timing_valid_ns(t.ttl_ns) - lease_timing_demote_lead_ns(&t);

            allowed++;
            assert_true(second_write_ns + t.renew_ns / 2 <= demote_point_ns ||
                        second_write_ns + t.ttl_ns * 9 / 100 <= demote_point_ns);
            assert_true(lease_timing_endpoint_timeout_ns(&t) >= t.renew_ns / 2);
            assert_true(lease_timing_endpoint_timeout_ns(&t) <= 8 * S);
        }
    assert_true(allowed > 1000);
}

int core_rules(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_illegal_role_changes_are_rejected),
        cmocka_unit_test(test_default_times_are_valid),
        cmocka_unit_test(test_default_times_survive_node_failure),
        cmocka_unit_test(test_old_single_overrides_stay_valid),
        cmocka_unit_test(test_silent_endpoint_leaves_time_for_next),
    };

    return cmocka_run_group_tests_name("rules", tests, NULL, NULL);
}
