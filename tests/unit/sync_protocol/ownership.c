/* Seeds, restores and lost commits: whose files count, and which are backed up. */
#include "fixture.h"

/* On a node that lags, a prune would take the head's chunks for unused ones. */
static void test_new_connection_begins_with_a_causal_read(void **state)
{
    (void)state;
    t.p.prune_due = true;
    protocol_note_disconnect(&t.p);
    struct sync_step step = protocol_next(&t.p, t.now_ns);

    assert_true(step.kind == SYNC_READ && step.causal);
}

/* The worker has missed the other member's whole term. */
static void test_seed_is_void_once_another_host_has_led(void **state)
{
    (void)state;
    order(LEASE_SYNC_NONE, 0, false);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .replace = true, .epoch = 5});
    other_leads(6);
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && t.disk.bytes[0] == 200 && t.db.head.root.bytes[0] == 200);
}

/* Otherwise the host of the lost snapshot would take itself for an ancestor, and make no backup. */
static void test_seed_does_not_descend_from_lost_snapshots(void **state)
{
    (void)state;
    order(LEASE_SYNC_NONE, 0, false);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .replace = true, .epoch = 7});
    t.db.epoch = 8;
    order(LEASE_SYNC_PREPARE, 8, false);
    assert_int_equal(head_number(), 2);
    assert_true(sync_lineage_contains(&t.db.head.lineage,
                                      (struct sync_position){5, 1, sync_writer_of(t.p.record.host)}));
    assert_false(sync_lineage_contains(
        &t.db.head.lineage, (struct sync_position){6, 2, sync_writer_of((struct sync_id){{200}})}));
}

/* This host is a copy of the holder, or lost commits have repeated the epoch. */
static void test_nothing_is_stored_under_another_members_epoch(void **state)
{
    (void)state;
    t.db.other_holder = true;
    run(2 * S);
    change();
    run(5 * S);
    t.db = (struct sync_stored){.epoch = 5, .other_holder = true};
    run(5 * S);
    order(LEASE_SYNC_PREPARE, 5, false);
    assert_int_equal(t.commits, 0);
}

static void test_lost_files_are_backed_up_if_another_host_has_led(void **state)
{
    const struct sync_stored old = t.db;

    (void)state;
    change();
    order(LEASE_SYNC_FLUSH, 5, false);
    t.db = old;
    other_leads(6);
    order(LEASE_SYNC_NONE, 0, false);
    run(5 * S);
    assert_int_equal(t.backups, 1);
    assert_int_equal(t.p.notes, 1u << SYNC_NOTE_REGRESSION);
}

static void test_lost_files_are_backed_up_if_their_position_is_used_again(void **state)
{
    const struct sync_stored old = t.db;

    (void)state;
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    change();
    order(LEASE_SYNC_FLUSH, 6, false);
    t.db = old;
    other_leads(6);
    assert_int_equal(head_number(), sync_lineage_end(&t.p.record.stored).number);
    order(LEASE_SYNC_NONE, 0, false);
    run(5 * S);
    assert_int_equal(t.backups, 1);
    assert_int_equal(t.p.notes, 1u << SYNC_NOTE_REGRESSION);
}

static void test_host_is_unfit_while_its_backup_fails(void **state)
{
    struct sync_status status;

    (void)state;
    t.backup_fails = true;
    other_leads(6);
    order(LEASE_SYNC_NONE, 0, false);
    run(30 * S);
    protocol_status(&t.p, &status);
    assert_false(status.fit);
    assert_string_equal(status.problem.text, "too large");
    t.backup_fails = false;
    run(12 * S);
    protocol_status(&t.p, &status);
    assert_true(status.fit);
}

/* No push precedes this start, as after a crash. */
static void test_partial_restore_first_stores_the_rest(void **state)
{
    const struct lease_sync_order start = {.task = LEASE_SYNC_PREPARE, .id = UINT32_MAX, .epoch = 6};
    struct sync_step step = {};

    (void)state;
    t.db.restore = (struct sync_restore){.epoch = 5, .number = 1, .root = {{99}}, .only = {1, {7}}};
    t.db.epoch = 6;
    change();
    protocol_set_order(&t.p, &start, t.now_ns);
    for (int i = 0; i < 20 && (step = protocol_next(&t.p, t.now_ns)).kind != SYNC_STAGE; i++)
        perform(&step);
    assert_true(step.kind == SYNC_STAGE && step.root.bytes[0] == 99 && step.only.digests[0] == 7);
    assert_true(sync_id_equal(&t.db.head.root, &t.disk));
    assert_true(sync_restore_pending(&t.db));
    assert_false(t.p.notes >> SYNC_NOTE_RESTORED & 1);
}

/* This host may have the only copy of files that it has stored. */
static void test_restore_over_a_damaged_head_backs_up_all_that_differs(void **state)
{
    (void)state;
    other_leads(6);
    t.head_damaged = true;
    t.db.restore = (struct sync_restore){.epoch = 6, .number = 1, .root = {{99}}};
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && t.disk.bytes[0] == 99 && t.backups == 1);
    assert_false(t.p.notes >> SYNC_NOTE_REGRESSION & 1);
}

static void test_replayed_restore_is_void(void **state)
{
    (void)state;
    t.db.restore = (struct sync_restore){.epoch = 4, .number = 1, .root = {{99}}};
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    assert_true(t.p.answered_ok && t.disk.bytes[0] == 1);
}

/* What the steps report once the synced files have vanished with their file system. */
static void empty_file_system(void)
{
    order(LEASE_SYNC_NONE, 0, false);
    t.disk = (struct sync_id){{99}};
    protocol_done(&t.p, &(struct sync_step){.kind = SYNC_CHECK_OWN}, &(struct sync_outcome){.emptied = true},
                  t.now_ns);
}

static void test_owner_of_an_emptied_file_system_takes_the_head(void **state)
{
    const struct sync_id stored = t.db.head.root;

    (void)state;
    empty_file_system();
    run(5 * S);
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    assert_true(t.p.answered_ok && sync_id_equal(&t.disk, &stored) &&
                sync_id_equal(&t.db.head.root, &stored));
    order(LEASE_SYNC_NONE, 6, true);
    change();
    run(5 * S);
    assert_int_equal(head_number(), 2);
}

/* A power cut of all hosts can do both. */
static void test_emptied_file_system_does_not_replace_lost_snapshots(void **state)
{
    const struct sync_stored old = t.db;

    (void)state;
    change();
    run(5 * S);
    const struct sync_position lost = sync_lineage_end(&t.db.head.lineage);

    empty_file_system();
    t.db = old;
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    assert_true(t.p.answered_ok && sync_id_equal(&t.disk, &old.head.root));
    assert_false(sync_lineage_contains(&t.db.head.lineage, lost));
}

int ownership_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_new_connection_begins_with_a_causal_read, lead),
        cmocka_unit_test_setup(test_seed_is_void_once_another_host_has_led, lead),
        cmocka_unit_test_setup(test_seed_does_not_descend_from_lost_snapshots, lead),
        cmocka_unit_test_setup(test_nothing_is_stored_under_another_members_epoch, lead),
        cmocka_unit_test_setup(test_lost_files_are_backed_up_if_another_host_has_led, lead),
        cmocka_unit_test_setup(test_lost_files_are_backed_up_if_their_position_is_used_again, lead),
        cmocka_unit_test_setup(test_host_is_unfit_while_its_backup_fails, lead),
        cmocka_unit_test_setup(test_partial_restore_first_stores_the_rest, lead),
        cmocka_unit_test_setup(test_restore_over_a_damaged_head_backs_up_all_that_differs, lead),
        cmocka_unit_test_setup(test_replayed_restore_is_void, lead),
        cmocka_unit_test_setup(test_owner_of_an_emptied_file_system_takes_the_head, lead),
        cmocka_unit_test_setup(test_emptied_file_system_does_not_replace_lost_snapshots, lead),
    };

    return cmocka_run_group_tests_name("ownership", tests, NULL, NULL);
}
