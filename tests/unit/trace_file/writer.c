/* The trace file: every segment can be replayed, gaps are reported, and the disk never blocks the caller. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "fixture.h"

#define MS UINT64_C(1000000)

static uint64_t file_size(const char *file)
{
    struct stat st;

    return stat(file, &st) == 0 ? (uint64_t)st.st_size : 0;
}

static void test_written_trace_replays(void **state)
{
    struct trace_writer *writer = open_writer(LARGE_SIZE);
    struct trace_writer_counts counts;
    struct stat st;

    (void)state;
    put_steps(writer, 300);
    trace_writer_counts(writer, &counts);
    assert_int_equal(counts.recorded, 300);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    assert_int_equal(counts.dropped, 0);
    assert_replay_matches();
    assert_int_equal(replay.steps, 300);
    assert_int_equal(replay.segments, 1);
    assert_int_equal(replay.runs_cut_short, 0);
    assert_true(replay.role_changes[LEASE_PROMOTING][LEASE_LEADER] == 1 &&
                replay.reasons[LEASE_REASON_FREE] > 0);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

static void test_files_stay_within_size_limit(void **state)
{
    const uint64_t max_size = 100000;
    struct trace_writer *writer = open_writer(max_size);

    (void)state;
    for (unsigned i = 0; i < 400; i++) {
        put_steps(writer, 5);
        usleep(200);
        assert_true(file_size(path) + file_size(old_path) < max_size + UINT64_C(2) * TRACE_WRITER_QUEUE_SIZE);
    }
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    assert_true(file_size(old_path) > max_size / 2);
    assert_replay_matches();
    assert_int_equal(replay.segments, 2);
    assert_int_equal(replay.gaps, 0);
    assert_true(replay.steps > 100 && replay.steps < 2000);
}

/*
 * The caller does not wait for a hanging disk. Lost steps are counted, and the other steps can be replayed.
 */
static void test_hanging_disk_drops_steps(void **state)
{
    struct trace_writer *writer = open_writer(LARGE_SIZE);
    struct trace_writer_counts counts;
    struct timespec start, done;

    (void)state;
    pthread_mutex_lock(&disk_lock);
    clock_gettime(CLOCK_MONOTONIC, &start);
    put_steps(writer, 5000);
    clock_gettime(CLOCK_MONOTONIC, &done);
    assert_true(done.tv_sec - start.tv_sec < 10);
    trace_writer_counts(writer, &counts);
    assert_true(counts.dropped > 1000);
    pthread_mutex_unlock(&disk_lock);
    while (file_size(path) <
           UINT64_C(9) * TRACE_WRITER_QUEUE_SIZE / 10) /* the last line may not have fitted */
        usleep(1000);
    put_steps(writer, 10); /* room again */
    trace_writer_counts(writer, &counts);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    assert_replay_matches();
    assert_in_range(replay.gaps, 1, 2); /* two where the thread began late */
    assert_int_equal(replay.dropped, counts.dropped);
    assert_int_equal(replay.steps + replay.dropped, 5010);
}

static void test_full_disk_leaves_counted_gap(void **state)
{
    struct trace_writer *writer = open_writer(LARGE_SIZE);
    struct trace_writer_counts counts = {};

    (void)state;
    put_steps(writer, 50);
    while (file_size(path) == 0)
        usleep(1000);
    set_disk_room(3000); /* in the middle of some line */
    while (counts.error == 0) {
        put_steps(writer, 10);
        usleep(1000);
        trace_writer_counts(writer, &counts);
    }
    assert_int_equal(counts.error, -ENOSPC);
    for (unsigned i = 0; i < 10; i++) { /* segment headers that report the gap are lost as well */
        put_steps(writer, 10);
        usleep(2000);
    }
    set_disk_room(-1);
    while (counts.error != 0) {
        put_steps(writer, 10);
        usleep(1000);
        trace_writer_counts(writer, &counts);
    }
    put_steps(writer, 50);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    assert_replay_matches();
    assert_true(replay.gaps >= 1);
    assert_int_equal(replay.steps + replay.dropped, member.steps);
}

/* The next sidecar appends to the same file, in whatever state the previous sidecar left it. */
static void test_restart_appends_after_partial_line(void **state)
{
    static const char half[] = "tick at=100.5s entr";
    struct trace_writer *writer = open_writer(LARGE_SIZE);

    (void)state;
    put_steps(writer, 100);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    char *contents = read_file(path);
    FILE *f = fopen(path, "we"); /* without its "end": killed */

    assert_int_equal(fprintf(f, "%.*s%s", (int)strlen(contents) - 4, contents, half),
                     strlen(contents) - 4 + sizeof half - 1);
    fclose(f);
    free(contents);
    member_init(&member);
    writer = open_writer(LARGE_SIZE);
    put_steps(writer, 100);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    assert_replay_matches();
    assert_int_equal(replay.segments, 2);
    assert_int_equal(replay.starts, 2);
    assert_int_equal(replay.runs_cut_short, 1);
    assert_int_equal(replay.steps, 200);
}

static void test_unusable_path_is_refused(void **state)
{
    struct trace_writer *writer = NULL, *first;
    FILE *f = fopen(path, "we");

    (void)state;
    fprintf(f, "root:x:0:0:\n");
    fclose(f);
    assert_int_equal(trace_writer_new(path, LARGE_SIZE, "cmon", &member.lease, &writer), -EINVAL);
    assert_int_equal(file_size(path), 12);
    unlink(path);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_int_equal(trace_writer_new(path, LARGE_SIZE, "cmon", &member.lease, &writer), -EINVAL);
    unlink(path);
    assert_int_equal(symlink(old_path, path), 0);
    assert_int_equal(trace_writer_new(path, LARGE_SIZE, "cmon", &member.lease, &writer), -ELOOP);
    unlink(path);
    assert_int_equal(trace_writer_new("/nowhere/trace", LARGE_SIZE, "cmon", &member.lease, &writer), -ENOENT);
    first = open_writer(LARGE_SIZE);
    assert_int_equal(trace_writer_new(path, LARGE_SIZE, "cmon", &member.lease, &writer), -EWOULDBLOCK);
    trace_writer_flush_and_free(first, END_TIMEOUT_NS);
}

/* A disk that hangs for ever does not keep the sidecar from ending. */
static void test_end_does_not_wait_for_hanging_disk(void **state)
{
    struct trace_writer *writer = open_writer(LARGE_SIZE);

    (void)state;
    pthread_mutex_lock(&disk_lock);
    put_steps(writer, 50);
    trace_writer_flush_and_free(writer, 50 * MS); /* it must return */
    pthread_mutex_unlock(&disk_lock);
    usleep(20000); /* the thread that was left behind ends with its file */
}

int trace_file_writer(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_written_trace_replays, setup, teardown),
        cmocka_unit_test_setup_teardown(test_files_stay_within_size_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(test_hanging_disk_drops_steps, setup, teardown),
        cmocka_unit_test_setup_teardown(test_full_disk_leaves_counted_gap, setup, teardown),
        cmocka_unit_test_setup_teardown(test_restart_appends_after_partial_line, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unusable_path_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_end_does_not_wait_for_hanging_disk, setup, teardown),
    };

    return cmocka_run_group_tests_name("writer", tests, NULL, NULL);
}
