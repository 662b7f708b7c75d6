/* Two sidecars with one name: the newer one exits, a dead one is replaced, and a leader keeps its name. */
#include "world.h"

static void feed_row_with_our_name(struct world *w, uint8_t incarnation, uint64_t heartbeat)
{
    struct lease_member row = {.name = "m1", .heartbeat = heartbeat, .incarnation = {{incarnation}}};
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS, .members = {.list = &row, .count = 1}};

    feed(w, &e);
}

static void start_with_unconfirmed_name(struct world *w, uint8_t previous_incarnation)
{
    struct lease_event e = {.type = LEASE_EVENT_START, .start = {.incarnation = {{previous_incarnation}}}};
    struct lease_config config;

    start_sidecar(w, NULL);
    config = w->lease.config;
    config.incarnation = (struct lease_nonce){{5}};
    lease_init(&w->lease, &config);
    feed(w, &e);
    feed_guardian_event(w, LEASE_GUARDIAN_UP);
    answer_read(w, LEASE_RESULT_OK);
    end_hook(w, LEASE_HOOK_DONE);
    end_hook(w, LEASE_HOOK_STOPPED);
    assert_int_equal(w->lease.role, LEASE_FOLLOWER); /* R10: the name is checked first */
    assert_int_equal(lease_heartbeat_mode(&w->lease), LEASE_HEARTBEAT_WAIT);
}

static void test_newer_sidecar_with_live_name_exits(void **state)
{
    struct world w;

    (void)state;
    start_with_unconfirmed_name(&w, 0);
    feed_row_with_our_name(&w, 7, 100);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
    feed_row_with_our_name(&w, 7, 101);
    assert_int_equal(w.lease.name.state, LEASE_NAME_DUPLICATE); /* R10 */
    if (w.lease.save.id != 0)
        confirm_save(&w);
    assert_int_equal(w.exits, 1);
}

static void test_name_of_dead_sidecar_is_taken(void **state)
{
    struct world w;

    (void)state;
    start_with_unconfirmed_name(&w, 0);
    feed_row_with_our_name(&w, 7, 100);
    tick(&w, 10 * S);
    feed_row_with_our_name(&w, 7, 100);
    assert_int_equal(w.lease.name.state, LEASE_NAME_UNKNOWN); /* may only be slow */
    tick(&w, 2 * S);
    feed_row_with_our_name(&w, 7, 100);
    assert_int_equal(lease_heartbeat_mode(&w.lease), LEASE_HEARTBEAT_OVERWRITE);
    feed_row_with_our_name(&w, 5, 1);
    assert_int_equal(lease_heartbeat_mode(&w.lease), LEASE_HEARTBEAT_IF_OURS);
    start_with_unconfirmed_name(&w, 7); /* the sidecar before us on this host */
    feed_row_with_our_name(&w, 7, 100);
    assert_int_equal(lease_heartbeat_mode(&w.lease), LEASE_HEARTBEAT_OVERWRITE);
    start_with_unconfirmed_name(&w, 0);
    feed_row_with_our_name(&w, 0, 100); /* it has exited cleanly */
    assert_int_equal(lease_heartbeat_mode(&w.lease), LEASE_HEARTBEAT_OVERWRITE);
}

/* The shell reads the member table only when the core asks for it. */
static void test_name_test_keeps_the_failover_time(void **state)
{
    struct world w;

    (void)state;
    start_with_unconfirmed_name(&w, 0);
    const struct lease_timing *t = &w.lease.config.timing;
    uint64_t end_ns = w.now.fast_ns + lease_timing_peer_timeout_ns(t) + 2 * t->poll_ns;
    unsigned reads = 0;

    for (; w.now.fast_ns <= end_ns; tick(&w, t->poll_ns))
        if (lease_name_test_is_due(&w.lease)) {
            feed_row_with_our_name(&w, 7, 100);
            reads++;
        }
    assert_int_equal(w.lease.name.state, LEASE_NAME_OURS);
    assert_int_equal(reads, 2);
}

static void test_leader_keeps_its_name(void **state)
{
    struct world w;

    (void)state;
    start_with_unconfirmed_name(&w, 0);
    feed_row_with_our_name(&w, 5, 1);
    if (w.lease.save.id != 0)
        confirm_save(&w);
    while (w.lease.role == LEASE_FOLLOWER) {
        tick(&w, 500 * MS);
        if (w.lease.op.id != 0 && !w.lease.op.is_write)
            answer_read(&w, LEASE_RESULT_OK);
    }
    answer_write(&w, LEASE_RESULT_OK);
    feed_row_with_our_name(&w, 7, 1);
    assert_int_equal(lease_heartbeat_mode(&w.lease), LEASE_HEARTBEAT_IF_OURS);
    feed_row_with_our_name(&w, 7, 2);
    assert_int_equal(lease_heartbeat_mode(&w.lease), LEASE_HEARTBEAT_OVERWRITE);
    assert_int_equal(w.lease.name.state, LEASE_NAME_OURS);
    assert_int_equal(w.exits, 0);
}

int core_name(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_newer_sidecar_with_live_name_exits),
        cmocka_unit_test(test_name_of_dead_sidecar_is_taken),
        cmocka_unit_test(test_name_test_keeps_the_failover_time),
        cmocka_unit_test(test_leader_keeps_its_name),
    };

    return cmocka_run_group_tests_name("name", tests, NULL, NULL);
}
