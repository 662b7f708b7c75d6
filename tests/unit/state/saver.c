/* The thread that saves: on a slow disk, on one that fails, and when its results are not read. */
#include <errno.h>
#include <poll.h>
#include <string.h>

#include "fixture.h"
#include "util/loop.h"

static struct loop *loop;
static struct {
    uint32_t id;
    int error;
} results[100];
static size_t result_count, checked_count;

static void on_saved(void *, uint32_t id, int error)
{
    results[result_count].id = id;
    results[result_count++].error = error;
}

static struct saver *new_saver(void)
{
    struct saver *saver;

    loop = loop_free(loop);
    result_count = checked_count = 0;
    assert_int_equal(loop_new(&loop), 0);
    assert_int_equal(saver_new(loop, dir, "m1", on_saved, NULL, &saver), 0);
    return saver;
}

static void assert_no_result(void)
{
    loop_run_once(loop, 0);
    assert_int_equal(result_count, checked_count);
}

static void assert_next_result(uint32_t id, int error)
{
    for (int i = 0; i < 100 && result_count == checked_count; i++)
        loop_run_once(loop, S / 10);
    assert_true(checked_count < result_count);
    assert_int_equal(results[checked_count].id, id);
    assert_int_equal(results[checked_count++].error, error);
}

static uint64_t epoch_on_disk(void)
{
    struct lease_saved_state loaded;

    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    return loaded.epoch_seen;
}

/* With an epoch, an awaited save writes a second file. */
static struct state_record record_without_start(uint64_t remaining_ns)
{
    struct state_record r = example_saved_now(remaining_ns);

    r.epoch = 0;
    return r;
}

static void submit(struct saver *saver, uint32_t id, bool awaited, int result)
{
    struct state_record r = record_without_start(20 * S);

    r.epoch_seen = 1000 + id;
    assert_int_equal(saver_submit(saver, id, &r, awaited), result);
}

/*
 * On a slow disk, a save is confirmed only once it is stored. The caller never waits, and saves keep their
 * order.
 */
static void test_saver_keeps_order_on_slow_disk(void **state)
{
    struct saver *saver;

    (void)state;
    saver = new_saver();
    atomic_store(&disk_slow, true);
    submit(saver, 1, true, 0);
    sem_wait(&fsync_entered); /* 1 is being synced, and stays there */
    assert_no_result();
    submit(saver, 2, false, 0); /* replaced by 3, and 3 by 4 */
    submit(saver, 3, false, 0);
    submit(saver, 4, true, 0);
    submit(saver, 5, false, 0); /* behind one that is awaited: both are written */
    sem_post(&fsync_may_continue);
    sem_wait(&fsync_entered);
    assert_next_result(1, 0);
    assert_true(epoch_on_disk() == 1001);
    assert_no_result();
    sem_post(&fsync_may_continue);
    sem_wait(&fsync_entered);
    assert_next_result(4, 0);
    assert_true(epoch_on_disk() == 1004);
    atomic_store(&disk_slow, false);
    sem_post(&fsync_may_continue);
    assert_null(saver_free(saver)); /* finishes what is queued */
    assert_true(epoch_on_disk() == 1005);
    assert_int_equal(sem_trywait(&fsync_entered), -1);
    assert_null(saver_free(NULL));
}

/* A save that is not awaited is also synced in order: it may be the last before a power cut. */
static void test_saver_syncs_save_that_is_not_awaited(void **state)
{
    struct saver *saver;

    (void)state;
    disk_calls[0] = '\0';
    saver = new_saver();
    submit(saver, 1, false, 0);
    saver_free(saver);
    assert_string_equal(disk_calls, "sync-file rename sync-dir ");
}

/* The remaining lease time changes constantly and is useless after a power cut, so it is not synced. */
static void test_saver_does_not_sync_if_only_time_left_changes(void **state)
{
    struct state_record r = record_without_start(10 * S);
    struct lease_saved_state loaded;
    struct saver *saver;

    (void)state;
    disk_calls[0] = '\0';
    saver = new_saver();
    assert_int_equal(saver_submit(saver, 1, &r, true), 0);
    assert_next_result(1, 0);
    assert_string_equal(disk_calls, "sync-file rename sync-dir ");
    r.remaining_ns = 20 * S;
    assert_int_equal(saver_submit(saver, 2, &r, false), 0);
    saver_free(saver);
    assert_string_equal(disk_calls, "sync-file rename sync-dir ");
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    assert_true(loaded.remaining_ns > 10 * S);
}

/* What must be known after a power cut: epochs (R8), and whose lease this host held (R7). */
static void test_saver_syncs_epochs_and_nonces(void **state)
{
    struct saver *saver;

    (void)state;
    for (unsigned changed = 0; changed < 5; changed++) {
        struct state_record r = record_without_start(10 * S);

        saver = new_saver();
        assert_int_equal(saver_submit(saver, 1, &r, true), 0);
        assert_next_result(1, 0);
        r.epoch_seen += changed == 0;
        r.epoch += changed == 1;
        r.nonce.bytes[0] += changed == 2;
        r.next.bytes[0] += changed == 3;
        disk_calls[0] = '\0';
        /* The last save changes nothing, but it is awaited: it may hold a shorter time (R1). */
        assert_int_equal(saver_submit(saver, 2, &r, changed == 4), 0);
        saver_free(saver);
        assert_string_equal(disk_calls, "sync-file rename sync-dir ");
    }
}

/* No result is lost: the saver refuses a save if it has no room for the result. */
static void test_full_saver_refuses_save(void **state)
{
    struct state_record r = record_without_start(20 * S);
    struct saver *saver;
    uint32_t taken = 0;

    (void)state;
    saver = new_saver();
    for (; taken < 100; taken++) { /* all are written, no result is read */
        r.epoch_seen = 2000 + taken;
        if (saver_submit(saver, taken + 1, &r, true) < 0)
            break;
        for (int i = 0; i < 5000 && epoch_on_disk() != r.epoch_seen; i++)
            poll(NULL, 0, 1);
    }
    assert_true(taken >= 4 && taken < 100);
    for (uint32_t i = 1; i <= taken; i++)
        assert_next_result(i, 0);
    assert_no_result();
    submit(saver, 200, true, 0);
    assert_next_result(200, 0);
    saver_free(saver);
}

/* A failure is reported even if the save is not awaited. */
static void test_saver_reports_failures(void **state)
{
    struct saver *saver;

    (void)state;
    saver = new_saver();
    atomic_store(&disk_failing, true);
    submit(saver, 1, true, 0);
    assert_next_result(1, -EIO);
    submit(saver, 2, false, 0);
    assert_next_result(2, -EIO);
    atomic_store(&disk_failing, false);
    submit(saver, 3, true, 0);
    assert_next_result(3, 0);
    saver_free(saver);
}

/* The erased record of a release keeps it. Another name, as after a copy or a rename, has no start. */
static void test_saver_remembers_last_start(void **state)
{
    struct state_record r = record_without_start(20 * S);
    struct saver *saver;

    (void)state;
    saver = new_saver();
    r.epoch = 77;
    assert_int_equal(saver_submit(saver, 1, &r, true), 0);
    assert_int_equal(saver_submit(saver, 2, &(struct state_record){.epoch_seen = 78}, true), 0);
    saver_free(saver);
    assert_int_equal(state_load_started(dir, "m1"), 77);
    assert_int_equal(state_load_started(dir, "m"), 0);
    assert_int_equal(state_load_started(dir, "m11"), 0);
}

int saver_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_saver_keeps_order_on_slow_disk),
        cmocka_unit_test(test_saver_syncs_save_that_is_not_awaited),
        cmocka_unit_test(test_saver_does_not_sync_if_only_time_left_changes),
        cmocka_unit_test(test_saver_syncs_epochs_and_nonces),
        cmocka_unit_test(test_full_saver_refuses_save),
        cmocka_unit_test(test_saver_reports_failures),
        cmocka_unit_test(test_saver_remembers_last_start),
    };

    return cmocka_run_group_tests_name("saver", tests, NULL, NULL);
}
