/* Which snapshots are kept, and which one counts as proven. */
#include "fixture.h"
#include "optional/files/retention.h"

/* A snapshot every six hours; 97 is torn. */
static void test_retention(void **state)
{
    static struct sync_snapshot list[100];
    struct sync_stored stored = {.state = SYNC_HEAD_VALID, .head = {.proven = 3}, .restore = {.number = 5}};
    enum retention kept[100];

    (void)state;
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){1, 100});
    for (uint64_t i = 0; i < 100; i++)
        list[i] = (struct sync_snapshot){100 - i, i != 1, {.stored_s = (99 - i) * 6 * 3600, .torn = i == 3}};
    retention_choose(list, 100, &stored, 7, kept);
    for (uint64_t n = 1; n <= 100; n++) {
        bool needed = n == 100 || n == 3 || n == 5 || n == 7;

        assert_int_equal(kept[100 - n], needed               ? RETENTION_KEEP
                                        : n >= 75 && n != 99 ? RETENTION_IF_ROOM
                                                             : RETENTION_DROP);
    }
    for (uint64_t i = 0; i < 100; i++) /* one a day, after 30 within one hour */
        list[i].head.stored_s = (i < 30 ? 100 : 129 - i) * 86400;
    retention_choose(list, 100, &stored, 0, kept);
    assert_true(kept[9] == RETENTION_IF_ROOM && kept[10] == RETENTION_DROP && kept[30] == RETENTION_IF_ROOM);
}

/* Another host took over snapshot 20. Only 4, 5, 21 and 22 are whole. */
static void test_last_whole_snapshots_are_kept(void **state)
{
    static struct sync_snapshot list[40];
    struct sync_stored stored = {.state = SYNC_HEAD_VALID};
    enum retention kept[40];

    (void)state;
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){1, 20, 1});
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){2, 30, 2});
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){3, 40, 2});
    for (uint64_t n = 1; n <= 40; n++)
        list[40 - n] = (struct sync_snapshot){n, true, {.torn = n != 4 && n != 5 && n != 21 && n != 22}};
    retention_choose(list, 40, &stored, 0, kept);
    for (uint64_t n = 1; n <= 40; n++)
        assert_int_equal(kept[40 - n] == RETENTION_KEEP, n == 5 || n == 22 || n == 40);
}

static void test_whole_snapshot_is_proven_by_a_healthy_minute(void **state)
{
    (void)state;
    run(50 * S);
    order(LEASE_SYNC_NONE, 5, false);
    order(LEASE_SYNC_NONE, 5, true);
    t.change_every_ns = BUSY_NS;
    run(55 * S);
    assert_int_equal(t.db.head.proven, 0);
    run(10 * S);
    assert_int_equal(t.db.head.proven, 1);
    run(200 * S); /* all later ones are torn */
    assert_int_equal(t.db.head.proven, 1);
}

static void test_lost_snapshot_does_not_become_the_proven_one(void **state)
{
    (void)state;
    run(70 * S);
    const struct sync_stored old = t.db;

    change();
    run(5 * S);
    t.db = old;
    run(58 * S);
    assert_int_equal(head_number(), 3);
    assert_int_equal(t.db.head.proven, 1);
}

static void test_retention_keeps_the_last_good_start(void **state)
{
    static struct sync_snapshot list[30];
    const struct sync_stored stored = {.starts = {.last = {4, 3}, .previous = {2, 1}}};
    enum retention kept[30];

    (void)state;
    for (uint64_t i = 0; i < 30; i++)
        list[i] = (struct sync_snapshot){30 - i, true};
    retention_choose(list, 30, &stored, 0, kept);
    assert_true(kept[27] == RETENTION_KEEP && kept[28] == RETENTION_DROP && kept[29] == RETENTION_IF_ROOM);
}

static struct sync_snapshot history[50];

/* Snapshots 50 to 1, all within one minute. Each has 10 files. */
static int make_history(void **state)
{
    (void)state;
    for (size_t i = 0; i < 50; i++)
        history[i] = (struct sync_snapshot){50 - i, true, .files = 10, .bytes = 100, .next = i - (i > 0)};
    return 0;
}

static void delete_after(uint64_t number, uint64_t deleted, uint64_t bytes)
{
    history[50 - number].deleted = deleted;
    history[50 - number].bytes = bytes;
}

static enum retention retention_of(uint64_t number)
{
    enum retention kept[50];

    retention_choose(history, 50, &(struct sync_stored){}, 0, kept);
    return kept[50 - number];
}

static void test_largest_snapshot_before_a_deletion_stays_for_a_week(void **state)
{
    (void)state;
    delete_after(5, 5, 900); /* only half */
    delete_after(10, 6, 200);
    delete_after(20, 10, 300);
    delete_after(30, 10, 200);
    for (uint64_t n = 1; n <= 40; n++)
        assert_int_equal(retention_of(n), n == 20   ? RETENTION_BEFORE_DELETION
                                          : n == 21 ? RETENTION_AFTER_DELETION
                                                    : RETENTION_DROP);
    for (size_t i = 0; i < 30; i++) /* the week begins with the deletion */
        history[i].head.stored_s = UINT64_C(100) * 86400;
    history[0].head.stored_s = UINT64_C(107) * 86400;
    assert_int_equal(retention_of(20), RETENTION_BEFORE_DELETION);
    history[0].head.stored_s++;
    assert_true(retention_of(20) <= RETENTION_IF_ROOM);
}

static void test_gap_in_the_numbers_displaces_no_deletion(void **state)
{
    (void)state;
    for (size_t i = 0; i < 45; i++)
        history[i].number += 10;
    delete_after(5, 10, 900);
    delete_after(20, 10, 300);
    assert_int_equal(retention_of(5), RETENTION_BEFORE_DELETION);
    assert_int_equal(retention_of(20), RETENTION_BEFORE_DELETION);
}

int retention_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_retention),
        cmocka_unit_test_setup(test_last_whole_snapshots_are_kept, lead),
        cmocka_unit_test_setup(test_whole_snapshot_is_proven_by_a_healthy_minute, lead),
        cmocka_unit_test_setup(test_lost_snapshot_does_not_become_the_proven_one, lead),
        cmocka_unit_test(test_retention_keeps_the_last_good_start),
        cmocka_unit_test_setup(test_largest_snapshot_before_a_deletion_stays_for_a_week, make_history),
        cmocka_unit_test_setup(test_gap_in_the_numbers_displaces_no_deletion, make_history),
    };

    return cmocka_run_group_tests_name("retention", tests, NULL, NULL);
}
