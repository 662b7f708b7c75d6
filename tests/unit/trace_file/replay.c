/* What replay reports for a trace that was changed or cut, or that another core made. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fixture.h"

/* One change to a trace of 200 steps, and the expected result. */
static void test_edited_trace_is_reported(void **state)
{
    static const struct {
        const char *from, *to;
        enum replay_result result;
        const char *what;
    } changes[] = {
        {"  READ op=1", "  READ op=9", REPLAY_DIFFERS, "the core answers differently"},
        {"read at=1s entropy=03 op=", "read at=1s entropy=04 op=", REPLAY_OK, NULL},
        {"answer=row", "answer=maybe", REPLAY_DAMAGED, "this is no value for the field"},
        {"tick at=", "tock at=", REPLAY_DAMAGED, "there is no such event"},
        {"state build=", "state of=", REPLAY_DAMAGED, "this state is of another build"},
        {"segment format=1", "segment format=2", REPLAY_DAMAGED, "this trace has an unsupported format"},
        {"segment format=1", "sediment format=1", REPLAY_DAMAGED,
         "this is not a trace: it does not begin with a segment"},
        {"\nend\n", "\nend\nend\n", REPLAY_DAMAGED, "a line after the end"},
        {"start at=1s", "  READ op=1\nstart at=1s", REPLAY_DAMAGED, "a command without an event"},
        {"result=stopped", "result=failed", REPLAY_DIFFERS, NULL},
    };
    struct trace_writer *writer = open_writer(LARGE_SIZE);

    (void)state;
    put_steps(writer, 200);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    char *contents = read_file(path);

    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        char *at = strstr(contents, changes[i].from), *changed;

        if (!at)
            fail_msg("%s is not in %.1500s", changes[i].from, strstr(contents, "start "));
        assert_true(asprintf(&changed, "%.*s%s%s", (int)(at - contents), contents, changes[i].to,
                             at + strlen(changes[i].from)) > 0);
        replay_init(&replay);
        enum replay_result result = replay_lines(changed);

        if (result == REPLAY_OK)
            result = replay_end(&replay, &error);
        if (result != changes[i].result)
            fail_msg("\"%s\" to \"%s\": %d: %s", changes[i].from, changes[i].to, result, error.what);
        if (changes[i].what)
            assert_string_equal(error.what, changes[i].what);
        free(changed);
    }
    free(contents);
}

/* Removes each command in turn, and adds an extra command after each. */
static void test_missing_or_extra_command_differs(void **state)
{
    struct trace_writer *writer = open_writer(LARGE_SIZE);
    unsigned found = 0;

    (void)state;
    put_steps(writer, 60);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    char *contents = read_file(path);

    for (char *at = contents; (at = strstr(at, "\n  ")); at++) {
        char *next = strchr(at + 1, '\n'), *changed;

        assert_true(asprintf(&changed, "%.*s%s", (int)(at - contents), contents, next) > 0);
        replay_init(&replay);
        assert_int_equal(replay_lines(changed), REPLAY_DIFFERS);
        free(changed);
        assert_true(asprintf(&changed, "%.*s\n  EXIT%s", (int)(next - contents), contents, next) > 0);
        replay_init(&replay);
        assert_int_equal(replay_lines(changed), REPLAY_DIFFERS);
        free(changed);
        found++;
    }
    assert_true(found > 20);
    free(contents);
}

/* A trace that is cut after any byte may count as damaged, but never as different. */
static void test_truncated_trace_never_differs(void **state)
{
    struct trace_writer *writer = open_writer(LARGE_SIZE);

    (void)state;
    put_steps(writer, 25);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    char *contents = read_file(path);

    for (size_t length = 0; length < strlen(contents); length++) {
        char *part = strndup(contents, length);

        replay_init(&replay);
        enum replay_result result = replay_lines(part);

        if (result == REPLAY_OK)
            result = replay_end(&replay, &error);
        if (result == REPLAY_DIFFERS)
            fail_msg("cut at %zu: %s: %s", length, error.what, error.replayed);
        free(part);
    }
    free(contents);
}

static void test_segment_of_other_core_is_skipped(void **state)
{
    struct trace_writer *writer = open_writer(LARGE_SIZE);

    (void)state;
    put_steps(writer, 25);
    trace_writer_flush_and_free(writer, END_TIMEOUT_NS);
    char *contents = read_file(path), *core = strstr(contents, "core=");

    core[5] = core[5] == '0' ? '1' : '0';
    char *read = strstr(contents, "READ op=1");

    read[8] = '9'; /* the steps of another core are not compared */
    replay_init(&replay);
    assert_int_equal(replay_lines(contents), REPLAY_OK);
    assert_int_equal(replay_end(&replay, &error), REPLAY_OK);
    assert_int_equal(replay.other_core_segments, 1);
    assert_int_equal(replay.steps, 0);
    free(contents);
}

int trace_file_replay(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_edited_trace_is_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(test_missing_or_extra_command_differs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_truncated_trace_never_differs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_segment_of_other_core_is_skipped, setup, teardown),
    };

    return cmocka_run_group_tests_name("replay", tests, NULL, NULL);
}
