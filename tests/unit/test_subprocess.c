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
    assert_int_equal(subprocess_run(ARGV("true"), NULL), 0);
    assert_int_equal(subprocess_run(ARGV("false"), NULL), W_EXITCODE(1, 0));
    assert_int_equal(subprocess_run(ARGV("/nonexistent"), NULL), -ENOENT);
}

static void test_only_stdout_is_read(void **state)
{
    char output[64];

    (void)state;
    assert_int_not_equal(subprocess_run(ARGV("ls", "-d", "/", "/nonexistent"),
                                        SUBPROCESS_STDOUT(output, sizeof output, 10000)),
                         0);
    assert_string_equal(output, "/\n");
}

static void test_words_arrive_whole_and_stderr_is_read(void **state)
{
    char text[64];
    const struct subprocess_output errors = {text, sizeof text, 10000, .of_stderr = true};

    (void)state;
    assert_int_equal(subprocess_run(ARGV("sh", "-c", "echo out; echo \"$0|$1|\" >&2", "a  b", ""), &errors),
                     0);
    assert_string_equal(text, "a  b||\n");
}

static void test_program_is_killed_after_timeout(void **state)
{
    char output[8];

    (void)state;
    assert_int_equal(subprocess_run(ARGV("sleep", "600"), SUBPROCESS_STDOUT(output, sizeof output, 20)),
                     -ETIMEDOUT);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_exit_status_is_returned),
        cmocka_unit_test(test_only_stdout_is_read),
        cmocka_unit_test(test_words_arrive_whole_and_stderr_is_read),
        cmocka_unit_test(test_program_is_killed_after_timeout),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
