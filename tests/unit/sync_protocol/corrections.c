/* Good starts, and the edits that correct a failing start (R24). */
#include "fixture.h"

/* Another host starts in epoch 6, and stores nothing. Does our next start keep an edit? */
static bool keeps_edit(bool by_all, uint64_t good_epoch)
{
    lead(NULL);
    t.db.starts = (struct sync_starts){.recorded = true, .by_all = by_all, .last = {good_epoch, 1}};
    t.db.head.owner = (struct sync_id){{200}};
    sync_lineage_extend(&t.db.head.lineage, (struct sync_position){6, 1, 200});
    t.db.epoch = 7;
    t.disk.bytes[0]++;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok);
    return !sync_id_equal(&t.disk, &t.db.head.root);
}

static void test_files_are_kept_only_if_the_other_start_has_failed(void **state)
{
    (void)state;
    assert_true(keeps_edit(true, 5));
    assert_false(keeps_edit(true, 6));
    assert_false(keeps_edit(false, 5)); /* a sidecar of 0.3.0 does not say that its start was good */
}

static uint64_t good_start_after_crash(uint64_t epoch, bool early)
{
    t.db.epoch = epoch;
    order(LEASE_SYNC_PREPARE, epoch, false);
    order(LEASE_SYNC_NONE, epoch, true);
    run(10 * S);
    assert_int_equal(t.db.starts.last.epoch, epoch);
    protocol_set_order(&t.p, &(struct lease_sync_order){.crashed = true, .crashed_early = early}, t.now_ns);
    run(10 * S);
    return t.db.starts.last.epoch;
}

static void test_only_the_core_takes_a_good_start_back(void **state)
{
    (void)state;
    t.db.starts = (struct sync_starts){.recorded = true, .last = {5, 1}};
    assert_int_equal(good_start_after_crash(6, false), 6);
    assert_int_equal(good_start_after_crash(7, true), 6);
}

static void test_seed_ends_the_backoff(void **state)
{
    (void)state;
    other_leads(6);
    protocol_set_order(&t.p, &(struct lease_sync_order){.stopped = true}, t.now_ns);
    run(2 * S);
    assert_false(t.p.edits.corrected);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .replace = true, .epoch = 6});
    run(S);
    assert_true(t.p.edits.corrected);
}

/* Until then the head has the typo, and a failover would repeat the outage. */
static void test_correction_is_stored_despite_the_rate(void **state)
{
    (void)state;
    t.p.pace.paid_until_ns = t.now_ns + 1000 * S;
    change();
    t.p.edits.names.count = 1;
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    order(LEASE_SYNC_NONE, 6, true);
    assert_int_equal(head_number(), 2);
    change();
    run(10 * S);
    assert_int_equal(head_number(), 2);
}

static void test_seed_of_a_new_path_stands_in_for_the_start(void **state)
{
    (void)state;
    t.db.starts = (struct sync_starts){.recorded = true, .last = {5, 1}};
    change();
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .epoch = 5});
    run(S);
    assert_int_equal(t.db.starts.last.number, 2);
}

/* Our controller ends, and another host's start fails. @found: the change came after the baseline. */
static bool keeps_change_after(enum sync_end end, bool found)
{
    lead(NULL);
    if (end == SYNC_END_FLUSHED)
        order(LEASE_SYNC_FLUSH, 5, false);
    end_controller(end == SYNC_END_FAILED);
    restart_worker();
    t.db.starts = (struct sync_starts){.recorded = true, .by_all = true, .last = {5, 1}};
    t.db.head.owner = (struct sync_id){{200}};
    sync_lineage_extend(&t.db.head.lineage, (struct sync_position){6, 1, 200});
    t.db.epoch = 6;
    t.edits = (struct sync_found_edits){.digest = found, .names.count = found};
    change();
    end_controller(false);
    run(5 * S);
    assert_int_equal(t.p.edits.corrected, found && end == SYNC_END_FAILED);
    t.db.epoch = 7;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_int_equal(t.p.record.end, SYNC_END_OTHER);
    return !sync_id_equal(&t.disk, &t.db.head.root);
}

static void test_only_a_host_that_failed_has_corrections(void **state)
{
    (void)state;
    assert_true(keeps_change_after(SYNC_END_FAILED, true));
    assert_false(keeps_change_after(SYNC_END_FLUSHED, true));
    assert_false(keeps_change_after(SYNC_END_FLUSHED, false));
    assert_false(keeps_change_after(SYNC_END_OTHER, true));
    assert_true(keeps_change_after(SYNC_END_OTHER, false)); /* the controller's own last writes */
}

/* Each start fails, and writes a file. Returns how often that has ended the back-off. */
static unsigned count_extra_tries(bool same_file)
{
    unsigned tries = 0;

    lead(NULL);
    t.db.starts = (struct sync_starts){.recorded = true, .by_all = true, .last = {5, 1}};
    end_controller(false);
    for (t.db.epoch = 6; t.db.epoch < 12; t.db.epoch++) {
        order(LEASE_SYNC_PREPARE, t.db.epoch, false);
        order(LEASE_SYNC_NONE, t.db.epoch, false);
        t.edits.touched = same_file ? 1 : UINT64_C(1) << t.db.epoch;
        end_controller(true);
        run(5 * S);
        tries += t.p.edits.corrected;
    }
    return tries;
}

static void test_extra_tries_are_limited(void **state)
{
    (void)state;
    assert_int_equal(count_extra_tries(true), 1);
    assert_int_equal(count_extra_tries(false), 3);
}

/* A search for epoch 7 takes its baseline. Before the start, that would make each later write an edit. */
static void test_repeated_commit_of_a_start_takes_no_baseline(void **state)
{
    (void)state;
    other_leads(6);
    end_controller(false);
    t.db.epoch = 7;
    t.db.other_holder = false;
    t.commits_fail = true;
    protocol_set_order(&t.p, &(struct lease_sync_order){LEASE_SYNC_PREPARE, 1000, 7, .stopped = true},
                       t.now_ns);
    run(S);
    assert_int_equal(t.p.record.sent.epoch, 7);
    change(); /* inotify reports the apply */
    run(2 * S);
    t.commits_fail = false;
    run(5 * S);
    assert_true(t.p.answered_ok);
    assert_int_not_equal(t.searched_epoch, 7);
}

int corrections_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_are_kept_only_if_the_other_start_has_failed),
        cmocka_unit_test_setup(test_only_the_core_takes_a_good_start_back, lead),
        cmocka_unit_test_setup(test_seed_ends_the_backoff, lead),
        cmocka_unit_test_setup(test_correction_is_stored_despite_the_rate, lead),
        cmocka_unit_test_setup(test_seed_of_a_new_path_stands_in_for_the_start, lead),
        cmocka_unit_test_setup(test_only_a_host_that_failed_has_corrections, lead),
        cmocka_unit_test_setup(test_extra_tries_are_limited, lead),
        cmocka_unit_test_setup(test_repeated_commit_of_a_start_takes_no_baseline, lead),
    };

    return cmocka_run_group_tests_name("corrections", tests, NULL, NULL);
}
