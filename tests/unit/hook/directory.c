/* Tests a hook directory: the order of scripts, their combined exit code, and which script is blamed. */
#include <stdio.h>
#include <string.h>

#include "fixture.h"

static void test_stop_parts_run_in_reverse_order(void **state)
{
    (void)state;
    write_hook("order/10-a", "echo a");
    write_hook("order/20-b", "echo b");
    write_hook("order/.hidden", "echo hidden");
    assert_int_equal(run_hook(HOOK_PROMOTE, "order", 5 * S), HOOK_OK);
    assert_string_equal(output, "a|b|");
    assert_int_equal(run_hook(HOOK_DEMOTE, "order", 5 * S), HOOK_OK);
    assert_string_equal(output, "b|a|");
    assert_int_equal(run_hook(HOOK_FENCE, "order", 5 * S), HOOK_OK);
    assert_string_equal(output, "b|a|");
}

/* A promote ends at its first failure; a stop runs all its parts, and then reports the failure. */
static void test_failed_part_ends_promote_but_not_stop(void **state)
{
    (void)state;
    write_hook("first/10-a", "echo a; exit 7");
    write_hook("first/20-b", "echo b");
    write_hook("last/10-a", "echo a");
    write_hook("last/20-b", "echo b; exit 7");
    assert_int_equal(run_hook(HOOK_PROMOTE, "first", 5 * S), HOOK_FAILED);
    assert_string_equal(output, "a|");
    assert_int_equal(run_hook(HOOK_DEMOTE, "first", 5 * S), HOOK_FAILED);
    assert_string_equal(output, "b|a|");
    assert_int_equal(run_hook(HOOK_DEMOTE, "last", 5 * S), HOOK_FAILED);
    assert_string_equal(output, "b|a|");
    assert_int_equal(run_hook(HOOK_FENCE, "last", 5 * S), HOOK_FAILED);
    assert_string_equal(output, "b|a|");
}

static void test_check_combines_exit_codes(void **state)
{
    static const struct {
        int a, b;
        enum hook_outcome outcome;
    } rows[] = {{0, 0, HOOK_OK},     {3, 3, HOOK_STOPPED}, {0, 3, HOOK_FAILED}, {3, 0, HOOK_FAILED},
                {1, 3, HOOK_FAILED}, {3, 1, HOOK_FAILED},  {0, 2, HOOK_FAILED}};
    char body[32];

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        snprintf(body, sizeof body, "exit %d", rows[i].a);
        write_hook("check/a", body);
        snprintf(body, sizeof body, "exit %d", rows[i].b);
        write_hook("check/b", body);
        assert_int_equal(run_hook(HOOK_CHECK, "check", 5 * S), rows[i].outcome);
    }
    write_hook("three", "exit 3");
    assert_int_equal(run_hook(HOOK_CHECK, "three", 5 * S), HOOK_STOPPED);
    assert_int_equal(run_hook(HOOK_PROMOTE, "three", 5 * S), HOOK_FAILED); /* 3 means that for a check only */
    write_hook("killed", "kill -9 $$");
    assert_int_equal(run_hook(HOOK_CHECK, "killed", 5 * S), HOOK_FAILED);
}

static void test_failed_part_is_named(void **state)
{
    static const struct {
        enum hook_kind kind;
        const char *dir, *output_text, *step;
        enum hook_outcome outcome;
        bool parts_disagree;
    } rows[] = {
        {HOOK_PROMOTE, "named", "10-a:a|20-b:b|", "20-b", HOOK_FAILED, false},
        {HOOK_DEMOTE, "named", "30-c:c|20-b:b|10-a:a|", "20-b", HOOK_FAILED, false},
        {HOOK_PROMOTE, "named/30-c", "30-c:c|", "30-c", HOOK_OK, false},
        {HOOK_CHECK, "mixed", "", "2", HOOK_FAILED, true},
        {HOOK_CHECK, "turned", "", "2", HOOK_FAILED, true},
        {HOOK_CHECK, "unhealthy", "", "1", HOOK_FAILED, false},
    };

    (void)state;
    write_hook("named/10-a", "echo a");
    write_hook("named/20-b", "echo b; exit 7");
    write_hook("named/30-c", "echo c");
    write_hook("mixed/1", "exit 0");
    write_hook("mixed/2", "exit 3");
    write_hook("turned/1", "exit 3");
    write_hook("turned/2", "exit 0");
    write_hook("unhealthy/1", "exit 1");
    write_hook("unhealthy/2", "exit 3");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(run_as_last_run(rows[i].kind, rows[i].dir), rows[i].outcome);
        assert_string_equal(output, rows[i].output_text);
        assert_string_equal(hook_part_name(&last_run), rows[i].step);
        assert_int_equal(last_run.parts_disagree, rows[i].parts_disagree);
        hook_deinit(&last_run);
    }
    assert_string_equal(hook_part_name(&last_run), "-");
    assert_string_equal(hook_outcome_name(HOOK_TIMED_OUT), "timed-out");
}

/* A failing notify script does not stop the others. One failing precheck script fails the precheck. */
static void test_failed_part_ends_precheck_but_not_notify(void **state)
{
    (void)state;
    write_hook("n/1", "echo one; exit 3");
    write_hook("n/2", "echo two");
    assert_int_equal(run_hook(HOOK_NOTIFY, "n", 5 * S), HOOK_FAILED);
    assert_string_equal(output, "one|two|");
    assert_int_equal(run_hook(HOOK_PRECHECK, "n", 5 * S), HOOK_FAILED);
    assert_string_equal(output, "one|");
    assert_int_equal(run_hook(HOOK_PRECHECK, "n/2", 5 * S), HOOK_OK);
}

/* More parts than the limit: refused, because the part left out could be the one that runs. */
static void test_too_many_parts_are_refused(void **state)
{
    char name[32], path[512], reason[512];

    (void)state;
    for (int i = 0; i < HOOK_PARTS_MAX; i++) {
        snprintf(name, sizeof name, "many/%02d", i);
        write_hook(name, "exit 3");
    }
    assert_int_equal(run_hook(HOOK_CHECK, "many", 20 * S), HOOK_STOPPED);
    snprintf(path, sizeof path, "%s/many", base_dir);
    assert_int_equal(hook_verify(path, reason, sizeof reason), 0);
    write_hook("many/99", "exit 0");
    assert_int_equal(run_hook(HOOK_CHECK, "many", 20 * S), HOOK_NOT_RUN);
    assert_int_equal(hook_verify(path, reason, sizeof reason), 1);
    assert_non_null(strstr(reason, "too many"));
}

int directory_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stop_parts_run_in_reverse_order),
        cmocka_unit_test(test_failed_part_ends_promote_but_not_stop),
        cmocka_unit_test(test_check_combines_exit_codes),
        cmocka_unit_test(test_failed_part_is_named),
        cmocka_unit_test(test_failed_part_ends_precheck_but_not_notify),
        cmocka_unit_test(test_too_many_parts_are_refused),
    };

    return cmocka_run_group_tests_name("directory", tests, NULL, NULL);
}
