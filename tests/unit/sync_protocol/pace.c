/* When changes are stored, the limit on their rate, and the alarms for a delay. */
#include "fixture.h"

static void test_single_change_needs_two_scans_and_no_pause(void **state)
{
    (void)state;
    change();
    run(100 * MS);
    assert_true(t.scans == 1 && t.commits == 0);
    run(100 * MS);
    assert_true(t.scans == 2 && t.commits == 1 && t.pauses == 0 && !t.db.head.torn);
}

static void test_good_reads_do_not_hide_failing_commits(void **state)
{
    struct sync_status s;

    (void)state;
    t.commits_fail = true;
    change();
    run(3 * S);
    for (int step = 0; step < 300; step++) {
        run(1);
        protocol_status(&t.p, &s);
        assert_string_equal(s.problem.text, "full");
    }
    t.commits_fail = false;
    while (t.commits == 0)
        run(1);
    change();
    protocol_status(&t.p, &s);
    assert_string_equal(s.problem.text, "");
}

static void test_steady_change_is_paced(void **state)
{
    (void)state;
    t.change_every_ns = 20 * MS;
    run(50 * S);
    assert_in_range(t.commits, 40, 50);
    assert_in_range(t.scans, 0, 3 * (t.commits + 1));
    t.change_every_ns = 0;
    run(5 * S);
    for (unsigned i = 0; i < 3; i++) { /* single changes do not wait */
        change();
        run(300 * MS);
        assert_true(sync_id_equal(&t.disk, &t.db.head.root));
    }
    change();
    protocol_request_push(&t.p, t.now_ns);
    run(20 * MS);
    assert_true(sync_id_equal(&t.disk, &t.db.head.root));
}

/* No event tells of a write through mmap(). A slow scan makes the routine ones 10 s apart. */
static void test_steady_change_without_events_is_stored_within_3_s(void **state)
{
    (void)state;
    t.scan_ns = 30 * MS;
    change();
    for (unsigned i = 0; i < 10; i++) {
        uint64_t before = head_number();

        for (unsigned tick = 0; tick < 6; tick++) {
            t.disk.bytes[2]++;
            run(S / 2);
        }
        assert_true(head_number() > before);
    }
}

/* Three chunks a second and the manifest of 30 MB, with the burst spent. */
static void test_age_of_steady_change_is_true_and_below_3_s(void **state)
{
    struct sync_status status;
    uint64_t oldest_ns = 0;

    (void)state;
    t.p.pace.paid_until_ns = t.now_ns + 580 * S;
    for (unsigned tick = 0; tick < 10000; tick++) {
        if (tick % 100 == 0) {
            t.new_bytes = (oldest_ns != 0 ? t.new_bytes : 16 << 10) + (96 << 10);
            oldest_ns = oldest_ns != 0 ? oldest_ns : t.now_ns;
            change();
        }
        run(10 * MS);
        oldest_ns = sync_id_equal(&t.disk, &t.db.head.root) ? 0 : oldest_ns;
        protocol_status(&t.p, &status);
        assert_int_equal(status.unstored_since_ns, oldest_ns);
        assert_in_range(sync_unstored_ns(&status, t.now_ns), 0, 3 * S);
    }
}

static void test_change_during_a_long_push_is_as_old_as_that(void **state)
{
    struct sync_status status;
    struct sync_step step;

    (void)state;
    change();
    for (; (step = protocol_next(&t.p, t.now_ns)).kind != SYNC_COMMIT; t.now_ns += MS)
        if (step.kind != SYNC_WAIT)
            perform(&step);
    t.now_ns += 12 * S;
    perform(&step);
    change();
    protocol_status(&t.p, &status);
    assert_in_range(sync_unstored_ns(&status, t.now_ns), 12 * S, 13 * S);
}

static void test_rate_is_limited_but_not_for_a_flush(void **state)
{
    (void)state;
    t.new_bytes = 8 << 20;
    t.change_every_ns = 500 * MS;
    run(600 * S);
    assert_in_range(t.sent_bytes, UINT64_C(600) * 128 << 10, UINT64_C(600) * 256 << 10);
    t.change_every_ns = 0;
    change();
    order(LEASE_SYNC_FLUSH, 5, false);
    assert_true(t.p.answered_ok && sync_id_equal(&t.disk, &t.db.head.root));
}

static void test_change_is_stored_as_soon_as_a_stall_ends(void **state)
{
    (void)state;
    protocol_set_order(&t.p, &(struct lease_sync_order){.epoch = 5, .healthy = true, .stalled = true},
                       t.now_ns);
    change();
    run(200 * MS);
    assert_true(t.scans == 1 && t.commits == 0);
    order(LEASE_SYNC_NONE, 5, true);
    assert_int_equal(head_number(), 2);
}

/* Long names can make the manifest that large. */
static void test_snapshot_above_the_burst_is_stored(void **state)
{
    (void)state;
    t.new_bytes = 80 << 20;
    change();
    run(5 * S);
    assert_int_equal(head_number(), 2);
    change();
    run(600 * S);
    assert_int_equal(head_number(), 2);
    run(60 * S);
    assert_int_equal(head_number(), 3);
}

static void test_fast_writer_raises_one_alarm(void **state)
{
    (void)state;
    t.new_bytes = 8 << 20;
    t.change_every_ns = 500 * MS;
    assert_int_equal(count_alarms(600), 1);
    t.change_every_ns = 0;
    assert_int_equal(count_alarms(700), 0);
    t.change_every_ns = 500 * MS;
    assert_int_equal(count_alarms(600), 1);
    t.unreachable = true;
    assert_int_equal(count_alarms(100), 1);
}

static void test_alarm_after_30_s_without_a_connection(void **state)
{
    struct sync_status status;

    (void)state;
    t.unreachable = true;
    run(60 * S);
    assert_int_equal(t.p.notes, 0); /* nothing has changed */
    change();
    run(29 * S);
    protocol_status(&t.p, &status);
    assert_true(status.state == SYNC_STATE_UNSTORED && t.p.notes == 0);
    run(3 * S);
    assert_int_equal(t.p.notes, 1u << SYNC_NOTE_UNSTORED);
    t.unreachable = false;
    run(2 * S);
    protocol_status(&t.p, &status);
    assert_int_equal(status.state, SYNC_STATE_STORED);
}

int pace_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_single_change_needs_two_scans_and_no_pause, lead),
        cmocka_unit_test_setup(test_good_reads_do_not_hide_failing_commits, lead),
        cmocka_unit_test_setup(test_steady_change_is_paced, lead),
        cmocka_unit_test_setup(test_steady_change_without_events_is_stored_within_3_s, lead),
        cmocka_unit_test_setup(test_age_of_steady_change_is_true_and_below_3_s, lead),
        cmocka_unit_test_setup(test_change_during_a_long_push_is_as_old_as_that, lead),
        cmocka_unit_test_setup(test_rate_is_limited_but_not_for_a_flush, lead),
        cmocka_unit_test_setup(test_change_is_stored_as_soon_as_a_stall_ends, lead),
        cmocka_unit_test_setup(test_snapshot_above_the_burst_is_stored, lead),
        cmocka_unit_test_setup(test_fast_writer_raises_one_alarm, lead),
        cmocka_unit_test_setup(test_alarm_after_30_s_without_a_connection, lead),
    };

    return cmocka_run_group_tests_name("pace", tests, NULL, NULL);
}
