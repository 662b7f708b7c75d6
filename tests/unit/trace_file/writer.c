/* The trace file: every segment can be replayed, gaps are reported, and the disk never blocks the caller. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "kit.h"

#define MS UINT64_C(1000000)

static uint64_t size_of(const char *of)
{
    struct stat st;

    return stat(of, &st) == 0 ? (uint64_t)st.st_size : 0;
}

static void test_recorder(void **state)
{
    struct trace_writer *r = record(WIDE);
    struct trace_writer_counts counts;
    struct stat st;

    (void)state;
    put(r, 300);
    trace_writer_counts(r, &counts);
    assert_int_equal(counts.recorded, 300);
    trace_writer_end(r, PATIENCE);
    assert_int_equal(counts.dropped, 0);
    assert_as_recorded();
    assert_int_equal(replay.steps, 300);
    assert_int_equal(replay.segments, 1);
    assert_int_equal(replay.cut_short, 0);
    assert_true(replay.edges[LEASE_PROMOTING][LEASE_LEADER] == 1 && replay.reasons[LEASE_REASON_FREE] > 0);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

static void test_bounded(void **state)
{
    const uint64_t bound = 100000;
    struct trace_writer *r = record(bound);

    (void)state;
    for (unsigned i = 0; i < 400; i++) {
        put(r, 5);
        usleep(200);
        assert_true(size_of(path) + size_of(old_path) < bound + UINT64_C(2) * TRACE_WRITER_QUEUE);
    }
    trace_writer_end(r, PATIENCE);
    assert_true(size_of(old_path) > bound / 2);
    assert_as_recorded();
    assert_int_equal(replay.segments, 2);
    assert_int_equal(replay.gaps, 0);
    assert_true(replay.steps > 100 && replay.steps < 2000);
}

/*
 * The caller does not wait for a hanging disk. Lost steps are counted, and the other steps can be replayed.
 */
static void test_gap(void **state)
{
    struct trace_writer *r = record(WIDE);
    struct trace_writer_counts counts;
    struct timespec begun, done;

    (void)state;
    pthread_mutex_lock(&gate);
    clock_gettime(CLOCK_MONOTONIC, &begun);
    put(r, 5000);
    clock_gettime(CLOCK_MONOTONIC, &done);
    assert_true(done.tv_sec - begun.tv_sec < 10);
    trace_writer_counts(r, &counts);
    assert_true(counts.dropped > 1000);
    pthread_mutex_unlock(&gate);
    while (size_of(path) < UINT64_C(9) * TRACE_WRITER_QUEUE / 10) /* the last line may not have fitted */
        usleep(1000);
    put(r, 10); /* room again */
    trace_writer_counts(r, &counts);
    trace_writer_end(r, PATIENCE);
    assert_as_recorded();
    assert_in_range(replay.gaps, 1, 2); /* two where the thread began late */
    assert_int_equal(replay.dropped, counts.dropped);
    assert_int_equal(replay.steps + replay.dropped, 5010);
}

static void test_disk_full(void **state)
{
    struct trace_writer *r = record(WIDE);
    struct trace_writer_counts counts = {0};

    (void)state;
    put(r, 50);
    while (size_of(path) == 0)
        usleep(1000);
    set_disk_room(3000); /* in the middle of some line */
    while (counts.error == 0) {
        put(r, 10);
        usleep(1000);
        trace_writer_counts(r, &counts);
    }
    assert_int_equal(counts.error, -ENOSPC);
    for (unsigned i = 0; i < 10; i++) { /* openings that say what is missing are lost as well */
        put(r, 10);
        usleep(2000);
    }
    set_disk_room(-1);
    while (counts.error != 0) {
        put(r, 10);
        usleep(1000);
        trace_writer_counts(r, &counts);
    }
    put(r, 50);
    trace_writer_end(r, PATIENCE);
    assert_as_recorded();
    assert_true(replay.gaps >= 1);
    assert_int_equal(replay.steps + replay.dropped, member.steps);
}

/* The next sidecar appends to the same file, in whatever state the previous sidecar left it. */
static void test_restart(void **state)
{
    static const char half[] = "tick at=100.5s entr";
    struct trace_writer *r = record(WIDE);

    (void)state;
    put(r, 100);
    trace_writer_end(r, PATIENCE);
    char *all = slurp(path);
    FILE *f = fopen(path, "we"); /* without its "end": killed */

    assert_int_equal(fprintf(f, "%.*s%s", (int)strlen(all) - 4, all, half),
                     strlen(all) - 4 + sizeof half - 1);
    fclose(f);
    free(all);
    member_init(&member);
    r = record(WIDE);
    put(r, 100);
    trace_writer_end(r, PATIENCE);
    assert_as_recorded();
    assert_int_equal(replay.segments, 2);
    assert_int_equal(replay.starts, 2);
    assert_int_equal(replay.cut_short, 1);
    assert_int_equal(replay.steps, 200);
}

static void test_no_place(void **state)
{
    struct trace_writer *r = NULL, *first;
    FILE *f = fopen(path, "we");

    (void)state;
    fprintf(f, "root:x:0:0:\n");
    fclose(f);
    assert_int_equal(trace_writer_new(path, WIDE, "cmon", &member.lease, &r), -EINVAL);
    assert_int_equal(size_of(path), 12);
    unlink(path);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(trace_writer_new(path, WIDE, "cmon", &member.lease, &r), -EINVAL);
    unlink(path);
    assert_int_equal(symlink(old_path, path), 0);
    assert_int_equal(trace_writer_new(path, WIDE, "cmon", &member.lease, &r), -ELOOP);
    unlink(path);
    assert_int_equal(trace_writer_new("/nowhere/trace", WIDE, "cmon", &member.lease, &r), -ENOENT);
    first = record(WIDE);
    assert_int_equal(trace_writer_new(path, WIDE, "cmon", &member.lease, &r), -EWOULDBLOCK);
    trace_writer_end(first, PATIENCE);
}

/* A disk that hangs for good does not keep the sidecar from ending. */
static void test_end_does_not_wait(void **state)
{
    struct trace_writer *r = record(WIDE);

    (void)state;
    pthread_mutex_lock(&gate);
    put(r, 50);
    trace_writer_end(r, 50 * MS); /* it comes back */
    pthread_mutex_unlock(&gate);
    usleep(20000); /* the thread that was left behind ends with its file */
}

int trace_file_writer(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_recorder, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_gap, setup, teardown),
        cmocka_unit_test_setup_teardown(test_disk_full, setup, teardown),
        cmocka_unit_test_setup_teardown(test_restart, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_place, setup, teardown),
        cmocka_unit_test_setup_teardown(test_end_does_not_wait, setup, teardown),
    };

    return cmocka_run_group_tests_name("recorder", tests, NULL, NULL);
}
