/* The explanations of reasons. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "database/facts/reason.h"

static void test_every_reason_has_an_explanation(void **state)
{
    (void)state;
    for (enum lease_reason r = LEASE_REASON_NONE + 1; r < LEASE_REASONS; r++) {
        if (reason_explain(r)[0] == '\0')
            fail_msg("the reason %s has no explanation in database/facts/reason.c", lease_reason_name(r));
        assert_string_equal(reason_explain_row(lease_reason_name(r), "", ""), reason_explain(r));
    }
}

static void test_details_after_the_name_are_ignored(void **state)
{
    (void)state;
    assert_string_equal(reason_explain_row("unhealthy: exit 1", "", ""),
                        reason_explain(LEASE_REASON_UNHEALTHY));
    assert_string_equal(reason_explain_row("hold, asked by ops@x: free", "", ""),
                        reason_explain(LEASE_REASON_HOLD));
}

static void test_other_texts_are_not_explained(void **state)
{
    static const char *const texts[] = {"", "none", "fre", "freeze", "free disk", "after 5 s", "free@x: old"};

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_string_equal(reason_explain_row(texts[i], "", ""), "");
    assert_string_equal(reason_explain_row("deadline", "ops@x", ""), "");
    assert_string_equal(reason_explain(LEASE_REASONS), "");
}

static void test_operators_words_are_no_origin(void **state)
{
    const char *chosen = reason_explain(LEASE_REASON_SWITCHOVER);

    (void)state;
    assert_string_equal(reason_explain_row("switchover, asked by a@::1 (drill): drill", "", ""),
                        "a drill moved the controller");
    assert_string_equal(reason_explain_row("switchover, asked by a@x: my (drill): x", "", ""), chosen);
    assert_string_equal(reason_explain_row("switchover, asked by a@x: failback: by hand", "", ""), chosen);
    assert_string_equal(reason_explain_row("switchover, asked by a (drill): b@x", "", "operator"), chosen);
    assert_string_equal(reason_explain_row("restart", "", "drill"), "a drill tested the fence");
}

static void test_launch_and_restart_read_as_such(void **state)
{
    (void)state;
    assert_string_equal(reason_describe_event("stopped", "start", "", "").what, "launched");
    assert_string_equal(reason_describe_event("stopped", "shutdown", "", "").what, "stopped");
    assert_string_equal(reason_describe_event("leading", "unhealthy", "", "").reason, "restarted");
    assert_string_equal(reason_describe_event("demoting", "unhealthy", "", "").reason, "unhealthy");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_reason_has_an_explanation),
        cmocka_unit_test(test_details_after_the_name_are_ignored),
        cmocka_unit_test(test_other_texts_are_not_explained),
        cmocka_unit_test(test_operators_words_are_no_origin),
        cmocka_unit_test(test_launch_and_restart_read_as_such),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
