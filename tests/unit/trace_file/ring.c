/* The ring keeps the last steps in memory. A saved ring can be replayed, including a failed assertion. */
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lease/trace/ring.h"
#include "fixture.h"

static struct ring ring;

[[noreturn]] void lease_assert_failed(const char *expression, const char *file, int line)
{
    struct ring_assertion a = {.expression = expression, .file = file, .line = line};
    struct lease_event e;

    replay_on_assertion(expression, file, line);
    /* in the child of test_failed_assertion_replays(): repeat the last event */
    member.steps--;
    member_event(&member, &e);
    a.event = &e;
    _exit(ring_save(&ring, &a, path) == 0 ? 42 : 1);
}

static void test_full_ring_replays(void **state)
{
    struct ring_assertion a = {.expression = "x > 0", .file = "somewhere/else.c", .line = 7};
    struct ring_line lines[12];

    (void)state;
    for (unsigned pass = 0; pass < 2; pass++) {
        member_init(&member);
        member.others = pass == 1 ? LEASE_MEMBERS_MAX : 3;
        ring_init(&ring, "cmon", &member.lease);
        for (unsigned i = 0; i < 3000; i++) {
            size_t length = step(&member);

            ring_put(&ring, text, length, &member.lease);
        }
        assert_int_equal(member.lease.role, LEASE_LEADER);
        assert_int_equal(ring_last_lines(&ring, 12, lines), 12);
        text[strlen(text) - 1] = '\0';
        const char *last = strrchr(text, '\n');

        last = last ? last + 1 : text;
        assert_int_equal(lines[11].length, strlen(last));
        assert_memory_equal(lines[11].text, last, strlen(last));
        assert_int_equal(ring_save(&ring, &a, path), 0);
        assert_replay_matches();
        assert_int_equal(replay.segments, 2);
        assert_int_equal(replay.gaps, 0);
        assert_true(replay.steps > (pass == 1 ? 10 : 100));
        assert_memory_equal(&replay.lease.own, &member.lease.own, sizeof member.lease.own);
    }
}

static void test_short_ring_with_gap_replays(void **state)
{
    struct ring_assertion a = {.expression = "x > 0", .file = "else.c", .line = 7};
    struct ring_line lines[12];

    (void)state;
    ring_init(&ring, "cmon", &member.lease);
    assert_int_equal(ring_last_lines(&ring, 12, lines), 2); /* header and state */
    ring_put(&ring, text, step(&member), &member.lease);
    ring_put_gap(&ring, &member.lease); /* as if it had been too long */
    ring_put(&ring, text, step(&member), &member.lease);
    assert_int_equal(ring_save(&ring, &a, path), 0);
    assert_replay_matches();
    assert_int_equal(replay.steps, 2);
    assert_int_equal(replay.gaps, 1);
    assert_int_equal(replay.dropped, 1);
}

/* The core reaches an invalid state. The saved trace must fail in the same step, on the same assertion. */
static void test_failed_assertion_replays(void **state)
{
    int status;

    (void)state;
    while (member.lease.role != LEASE_LEADER)
        step(&member);
    member.lease.guardian.armed = false;
    ring_init(&ring, "cmon", &member.lease);
    pid_t child = fork();

    if (child == 0) {
        for (;;)
            step(&member);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 42);
    assert_replay_matches();
    assert_int_equal(replay.steps, 1);
    char *contents = read_file(path), *last = strstr(contents, "\nassert in_step file=invariant.c line=");

    assert_non_null(last);
    /* simulate a core that no longer fails on this assertion */
    char *armed = strstr(contents, "expression=");

    armed[11] = 'X';
    replay_init(&replay);
    assert_int_equal(replay_lines(contents), REPLAY_DIFFERS);
    assert_string_equal(error.what, "the core stops on another assertion");
    free(contents);
}

int trace_file_ring(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_full_ring_replays, setup, teardown),
        cmocka_unit_test_setup_teardown(test_short_ring_with_gap_replays, setup, teardown),
        cmocka_unit_test_setup_teardown(test_failed_assertion_replays, setup, teardown),
    };

    return cmocka_run_group_tests_name("ring", tests, NULL, NULL);
}
