/* Pauses of the controller, and torn snapshots (R23). */
#include "fixture.h"

static void test_constant_change_is_stored_as_torn_after_a_second(void **state)
{
    (void)state;
    t.change_every_ns = BUSY_NS;
    run(S);
    assert_int_equal(t.commits, 0);
    run(250 * MS);
    assert_true(t.commits == 1 && t.db.head.torn);
    t.change_every_ns = 0;
    run(3 * S);
    assert_false(t.db.head.torn);
}

static void test_no_pause_while_reading_again_helps(void **state)
{
    (void)state;
    t.change_every_ns = 30 * MS;
    run(20 * S);
    assert_true(t.commits >= 10 && t.torn_commits == 0 && t.pauses == 0);
}

static void test_pauses_take_a_twentieth_of_the_time(void **state)
{
    (void)state;
    t.change_every_ns = BUSY_NS;
    t.pause = (struct sync_pause){SYNC_PAUSE_HELD, 150 * MS};
    run(30 * S);
    assert_in_range(t.pauses, 9, 10);
    assert_true(t.commits >= 9 && t.torn_commits == 0);
}

static void test_delayed_push_gets_all_its_tries(void **state)
{
    (void)state;
    t.new_bytes = 8 << 20;
    t.change_every_ns = BUSY_NS;
    t.pause = (struct sync_pause){SYNC_PAUSE_HELD, 10 * MS};
    run(600 * S);
    assert_int_equal(t.torn_commits, 0);
    assert_int_equal(t.pauses, head_number() - 1);
}

static void test_missed_pause_keeps_the_whole_head(void **state)
{
    struct sync_status status;

    (void)state;
    t.change_every_ns = BUSY_NS;
    t.pause = (struct sync_pause){SYNC_PAUSE_MISSED, 200 * MS};
    assert_int_equal(count_alarms(100), 1);
    assert_int_equal(head_number(), 1);
    protocol_status(&t.p, &status);
    assert_true(status.state == SYNC_STATE_UNSTORED && !status.push_fails);
    t.pause.result = SYNC_PAUSE_HELD;
    run(5 * S);
    assert_true(head_number() > 1 && t.torn_commits == 0);
}

static void test_many_files_that_appear_during_a_push_are_stored(void **state)
{
    (void)state;
    t.change_every_ns = BUSY_NS;
    t.pause = (struct sync_pause){SYNC_PAUSE_HELD, 10 * MS};
    for (unsigned ms = 0; t.p.scan.first_ns == 0 && ms < 5000; ms += 10)
        run(10 * MS);
    assert_true(t.p.scan.first_ns != 0 && head_number() == 1);
    t.many_new_files = true;
    run(10 * S);
    assert_true(head_number() > 1 && t.torn_commits == 0);
}

static void test_outside_writer_gives_a_torn_snapshot(void **state)
{
    (void)state;
    t.change_every_ns = BUSY_NS;
    t.outside_writer = true;
    t.pause = (struct sync_pause){SYNC_PAUSE_HELD, 100 * MS};
    run(3 * S);
    assert_true(t.pauses == 2 && t.torn_commits == 1);
}

static void test_applied_torn_snapshot_stays_torn(void **state)
{
    (void)state;
    order(LEASE_SYNC_NONE, 0, false);
    other_leads(6);
    t.db.head.torn = true;
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && (t.p.notes >> SYNC_NOTE_TORN & 1));
    order(LEASE_SYNC_NONE, 7, true);
    run(200 * S);
    assert_true(head_number() == 2 && t.db.head.torn && t.db.head.proven == 0);
}

static void test_restored_torn_snapshot_stays_torn(void **state)
{
    (void)state;
    t.db.restore = (struct sync_restore){.epoch = 5, .number = 1, .root = {{99}}};
    t.restores_torn = true;
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    assert_true(t.p.answered_ok && (t.p.notes >> SYNC_NOTE_TORN & 1));
    order(LEASE_SYNC_NONE, 6, true);
    run(200 * S);
    assert_true(head_number() == 2 && t.db.head.torn && t.db.head.proven == 0);
}

static void test_partial_restore_keeps_the_alarm_of_a_torn_head(void **state)
{
    (void)state;
    other_leads(6);
    t.db.head.torn = true;
    t.db.restore = (struct sync_restore){.epoch = 6, .number = 1, .root = {{1}}, .only.count = 1};
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && t.p.notes >> SYNC_NOTE_TORN & 1);
}

int torn_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_constant_change_is_stored_as_torn_after_a_second, lead),
        cmocka_unit_test_setup(test_no_pause_while_reading_again_helps, lead),
        cmocka_unit_test_setup(test_pauses_take_a_twentieth_of_the_time, lead),
        cmocka_unit_test_setup(test_delayed_push_gets_all_its_tries, lead),
        cmocka_unit_test_setup(test_missed_pause_keeps_the_whole_head, lead),
        cmocka_unit_test_setup(test_many_files_that_appear_during_a_push_are_stored, lead),
        cmocka_unit_test_setup(test_outside_writer_gives_a_torn_snapshot, lead),
        cmocka_unit_test_setup(test_applied_torn_snapshot_stays_torn, lead),
        cmocka_unit_test_setup(test_restored_torn_snapshot_stays_torn, lead),
        cmocka_unit_test_setup(test_partial_restore_keeps_the_alarm_of_a_torn_head, lead),
    };

    return cmocka_run_group_tests_name("torn", tests, NULL, NULL);
}
