/* Tests a leader: its start, its deadline, the loss of its lease, and the release. */
#include "world.h"

static void test_start_needs_epoch_saved_and_seen(void **state)
{
    struct world w;

    (void)state;
    boot_with_row(&w, &(struct lease_row){.ttl_ms = 20000});
    answer_write(&w, LEASE_RESULT_OK);
    assert_true(w.save.save.durable && w.save.save.epoch_seen == 1); /* R8 */
    assert_int_equal(w.promotes, 0);
    confirm_save(&w);
    assert_true(w.read.read.causal && w.read.read.controller_endpoint); /* R9 */
    assert_int_equal(w.promotes, 0);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.promotes, 1);
    assert_int_equal(w.hook.hook.epoch, 1);
    assert_int_equal(w.guardian.type, LEASE_COMMAND_ARM); /* R5: armed before the hook */
}

static void test_deadline_counts_from_send(void **state)
{
    struct world w;
    uint64_t sent;

    (void)state;
    start_as_leader(&w);
    tick(&w, 2 * S);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_RENEW);
    sent = w.now.fast_ns;
    w.now.fast_ns += 3 * S;
    w.now.slow_ns += 3 * S;
    answer_write(&w, LEASE_RESULT_OK);
    assert_int_equal(w.lease.deadline_ns, sent + 20 * S - S / 5); /* R1 */
    assert_int_equal(w.guardian.guardian.deadline_ns, w.lease.deadline_ns);
}

static void test_unknown_write_neither_extends_nor_loses(void **state)
{
    struct world w;
    uint64_t deadline;

    (void)state;
    start_as_leader(&w);
    deadline = w.lease.deadline_ns;
    tick(&w, 2 * S);
    answer_write(&w, LEASE_RESULT_UNKNOWN);
    assert_int_equal(w.lease.deadline_ns, deadline); /* R3 */
    assert_int_equal(w.lease.role, LEASE_LEADER);
    /*
     * The write was applied. The next write gets MISMATCH, the causal read shows our nonce, and the leader
     * continues with that version.
     */
    tick(&w, S);
    w.row.version.counter++;
    answer_write(&w, LEASE_RESULT_MISMATCH);
    assert_true(w.read.read.causal);
    assert_int_equal(w.lease.role, LEASE_LEADER);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.write.write.expected.counter, w.row.version.counter);
    answer_write(&w, LEASE_RESULT_OK);
    assert_true(w.lease.deadline_ns > deadline);
}

static void test_foreign_nonce_fences_at_once(void **state)
{
    struct world w;

    (void)state;
    start_as_leader(&w);
    tick(&w, 2 * S);
    w.row = held_row(5, 50);
    answer_write(&w, LEASE_RESULT_MISMATCH);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.lease.role, LEASE_FENCED); /* R2 */
    assert_int_equal(w.fences, 1);
    assert_int_equal(w.releases, 0);
    feed_guardian_event(&w, LEASE_GUARDIAN_STOPPED);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
}

static void test_fence_is_first_command_after_loss(void **state)
{
    struct world w;

    (void)state;
    start_as_leader(&w);
    tick(&w, 2 * S);
    w.row = held_row(5, 50);
    answer_write(&w, LEASE_RESULT_MISMATCH);
    answer_read(&w, LEASE_RESULT_OK);
    assert_true(w.out.count > 1);
    assert_int_equal(w.out.list[0].type, LEASE_COMMAND_FENCE); /* R2: before the notes */
    assert_int_equal(w.out.list[1].type, LEASE_COMMAND_NOTE);
}

static void test_twin_write_fences(void **state)
{
    struct world w;

    (void)state;
    start_as_leader(&w);
    tick(&w, 2 * S);
    w.row.version.counter += 5; /* our nonce, a counter that we never wrote */
    answer_write(&w, LEASE_RESULT_MISMATCH);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.lease.role, LEASE_FENCED);
    assert_int_equal(w.lease.reason, LEASE_REASON_CLONE);
}

static void test_silence_demotes_in_time(void **state)
{
    struct world w;
    uint64_t deadline;

    (void)state;
    start_as_leader(&w);
    deadline = w.lease.deadline_ns;
    while (w.lease.role == LEASE_LEADER) {
        struct lease_now wake = lease_next_wakeup(&w.lease);
        uint64_t delay = wake.fast_ns - w.now.fast_ns;

        tick(&w, delay < MS ? MS : delay);
        if (w.lease.hook.id != 0 && w.lease.hook.kind == LEASE_HOOK_CHECK && w.lease.role == LEASE_LEADER)
            end_hook(&w, LEASE_HOOK_DONE);
        assert_true(w.now.fast_ns < deadline);
    }
    assert_int_equal(w.lease.role, LEASE_DEMOTING); /* R5 */
    assert_true(w.now.fast_ns >= deadline - 8 * S && w.now.fast_ns < deadline - 8 * S + 10 * MS);
}

static void test_release_only_after_confirmed_stop(void **state)
{
    struct world w;
    struct lease_event e = {.type = LEASE_EVENT_SHUTDOWN};

    (void)state;
    start_as_leader(&w);
    feed(&w, &e);
    answer_write(&w, LEASE_RESULT_OK); /* the handover is announced */
    tick(&w, 2 * S);
    assert_int_equal(w.lease.role, LEASE_DEMOTING);
    while (w.lease.op.id != 0)
        answer_write(&w, LEASE_RESULT_OK);
    end_hook(&w, LEASE_HOOK_DONE);
    end_hook(&w, LEASE_HOOK_DONE); /* the check: it still runs */
    assert_int_equal(w.fences, 1);
    tick(&w, 3 * S);
    answer_write(&w, LEASE_RESULT_OK); /* R6: renewed meanwhile */
    assert_int_equal(w.write.write.kind, LEASE_WRITE_RENEW);
    assert_int_equal(w.releases, 0);
    feed_guardian_event(&w, LEASE_GUARDIAN_STOPPED);
    assert_int_equal(w.save.save.deadline_ns, 0); /* R7: erased before */
    assert_int_equal(w.releases, 0);
    confirm_save(&w);
    assert_int_equal(w.releases, 1);
    answer_write(&w, LEASE_RESULT_OK);
    assert_int_equal(w.exits, 1);
}

static void test_rogue_controller_is_stopped(void **state)
{
    struct world w;
    struct lease_row row = held_row(3, 30);

    (void)state;
    boot_with_row(&w, &row);
    if (w.lease.op.id != 0)
        answer_read(&w, LEASE_RESULT_OK);
    tick(&w, 5 * S);
    assert_int_equal(w.hook.hook.hook, LEASE_HOOK_CHECK);
    end_hook(&w, LEASE_HOOK_DONE);
    assert_int_equal(w.lease.role, LEASE_DEMOTING); /* R13 */
    assert_int_equal(w.lease.reason, LEASE_REASON_ROGUE);
    assert_int_equal(w.hook.hook.hook, LEASE_HOOK_DEMOTE);
}

static void test_restart_in_place_bumps_the_epoch(void **state)
{
    struct world w;

    (void)state;
    start_as_leader(&w);
    tick(&w, 5 * S);
    while (w.lease.op.id != 0)
        answer_write(&w, LEASE_RESULT_OK);
    end_hook(&w, LEASE_HOOK_STOPPED);
    assert_int_equal(w.lease.role, LEASE_DEMOTING);
    end_hook(&w, LEASE_HOOK_DONE);
    end_hook(&w, LEASE_HOOK_STOPPED);
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_BUMP);
    assert_int_equal(w.write.write.wanted.version.epoch, 2);
}

static void test_two_guardian_deaths_prevent_start(void **state)
{
    struct world w;

    (void)state;
    boot_with_row(&w, &(struct lease_row){.ttl_ms = 20000});
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
    feed_guardian_event(&w, LEASE_GUARDIAN_DOWN);
    feed_guardian_event(&w, LEASE_GUARDIAN_UP);
    feed_guardian_event(&w, LEASE_GUARDIAN_DOWN);
    feed_guardian_event(&w, LEASE_GUARDIAN_UP);
    answer_write(&w, LEASE_RESULT_OK);
    assert_int_equal(w.promotes, 0); /* not started, to be stopped in the same step */
    assert_int_equal(w.lease.role, LEASE_DEMOTING);
}

static void test_late_renewal_of_abandoned_lease_is_ignored(void **state)
{
    struct world w;

    (void)state;
    start_as_leader(&w);
    while (w.lease.role != LEASE_DEMOTING) {
        tick(&w, 100 * MS);
        if (w.lease.hook.id != 0 && w.lease.hook.kind == LEASE_HOOK_CHECK)
            end_hook(&w, LEASE_HOOK_DONE);
    }
    end_hook(&w, LEASE_HOOK_DONE);
    while (w.lease.op.id == 0 || !w.lease.op.is_write)
        tick(&w, 100 * MS);
    w.lease.deadline_ns = w.now.fast_ns; /* sent before the deadline, answered after it */
    end_hook(&w, LEASE_HOOK_STOPPED);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
    answer_write(&w, LEASE_RESULT_OK);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
    assert_false(w.lease.holding);
}

int core_lead(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_start_needs_epoch_saved_and_seen),
        cmocka_unit_test(test_deadline_counts_from_send),
        cmocka_unit_test(test_unknown_write_neither_extends_nor_loses),
        cmocka_unit_test(test_foreign_nonce_fences_at_once),
        cmocka_unit_test(test_fence_is_first_command_after_loss),
        cmocka_unit_test(test_twin_write_fences),
        cmocka_unit_test(test_silence_demotes_in_time),
        cmocka_unit_test(test_release_only_after_confirmed_stop),
        cmocka_unit_test(test_rogue_controller_is_stopped),
        cmocka_unit_test(test_restart_in_place_bumps_the_epoch),
        cmocka_unit_test(test_two_guardian_deaths_prevent_start),
        cmocka_unit_test(test_late_renewal_of_abandoned_lease_is_ignored),
    };

    return cmocka_run_group_tests_name("lead", tests, NULL, NULL);
}
