/* How a message is split into its text and its remedy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "util/cleanup.h"
#include "util/problem.h"

#define assert_printed(expected, ...)                                                                        \
    do {                                                                                                     \
        _cleanup_(freep) char *printed = NULL;                                                               \
        size_t size;                                                                                         \
        FILE *file = open_memstream(&printed, &size);                                                        \
                                                                                                             \
        problem_print(file, __VA_ARGS__);                                                                    \
        fclose(file);                                                                                        \
        assert_string_equal(printed, expected);                                                              \
    } while (0)

static void test_message_is_laid_out(void **)
{
    assert_printed("a 1\n", "a %d", 1);
    assert_printed("a 1\n      do: b 2\n          c 3\n", "a %d\nb %d\nc %d", 1, 2, 3);
    assert_printed("a\n", "a\n%s", "");
    assert_printed("      do: b\n", "\n%s", "b");
}

static void test_line_break_in_a_value_is_no_mark(void **)
{
    struct problem problem;

    problem_set(&problem, "%s is missing\nrestore %s", "a\nb", "a\nb");
    assert_string_equal(problem.text, "a\nb is missing");
    assert_string_equal(problem.remedy, "restore a\nb");
    problem_set(&problem, "%s", "a\nb");
    assert_string_equal(problem.remedy, "");
    assert_printed("a\nb\n      do: c\nd\n", "%s\n%s", "a\nb", "c\nd");
}

static void test_long_text_is_cut_and_keeps_its_remedy(void **)
{
    struct problem problem;

    problem_set(&problem, "%*s\nwait", 3 * PROBLEM_TEXT_SIZE, "");
    assert_int_equal(strlen(problem.text), PROBLEM_TEXT_SIZE - 1);
    assert_string_equal(problem.remedy, "wait");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_message_is_laid_out),
        cmocka_unit_test(test_line_break_in_a_value_is_no_mark),
        cmocka_unit_test(test_long_text_is_cut_and_keeps_its_remedy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
