/* Tools that succeed, fail, are missing or hang. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "util/subprocess.h"

static void test_exit_status_is_returned(void **state)
{
    (void)state;
    assert_int_equal(subprocess_run("true"), 0);
    assert_int_equal(subprocess_run("false"), W_EXITCODE(1, 0));
    assert_int_equal(subprocess_run("/nonexistent"), -ENOENT);
}

static void test_only_stdout_is_read(void **state)
{
    char output[64];

    (void)state;
    assert_int_not_equal(subprocess_capture("ls -d / /nonexistent", 10000, output, sizeof output), 0);
    assert_string_equal(output, "/\n");
}

static void test_program_is_killed_after_timeout(void **state)
{
    char output[8];

    (void)state;
    assert_int_equal(subprocess_capture("sleep 600", 20, output, sizeof output), -ETIMEDOUT);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_exit_status_is_returned),
        cmocka_unit_test(test_only_stdout_is_read),
        cmocka_unit_test(test_program_is_killed_after_timeout),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
