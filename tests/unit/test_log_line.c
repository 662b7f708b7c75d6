/* The format of a log line, and its level. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "util/log.h"

static char logged[4096];
static unsigned emitted;

static bool capture_line(enum log_level level, const char *event, const char *message, const char *fields)
{
    snprintf(logged, sizeof logged, "%d %s %s%s", (int)level, event, message, fields);
    emitted++;
    return true;
}

static void test_hook_output_has_fields_without_quotes(void **state)
{
    (void)state;
    log_set_backend(capture_line);
    log_hook_output(LOG_LEVEL_ERROR, "a", "demote", "stop", "no \"x\"\nA=b");
    log_set_backend(NULL);
    assert_string_equal(logged, "0 hook-output lease=a hook=demote step=stop line=\"no \\\"x\\\"?A=b\" "
                                "msg=\"The hook printed a line\""
                                "GALERA_LEASE_HOOK=demote\nGALERA_LEASE_LINE=no \"x\"?A=b\n");
}

static void test_log_line_is_sanitised_and_filtered(void **state)
{
    char quoted[16];

    (void)state;
    log_set_backend(capture_line);
    log_info("role", "Text", "Act", "lease=%s text=%s", "cmon", "a\nlevel=error");
    assert_string_equal(logged, "2 role lease=cmon text=a?level=error msg=\"Text\" hint=\"Act\"");
    log_debug("role", "Text", NULL, "too quiet");
    assert_int_equal(emitted, 1);
    log_set_level(LOG_LEVEL_DEBUG);
    log_debug("role", "Text", NULL, "heard");
    assert_int_equal(emitted, 2);
    log_set_level(LOG_LEVEL_INFO);
    log_set_backend(NULL);
    assert_string_equal(log_quote("a\"b\\\x1b", quoted, sizeof quoted), "\"a\\\"b\\\\?\"");
    assert_string_equal(log_quote("0123456789abcdefgh", quoted, sizeof quoted), "\"0123456789ab\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_log_line_is_sanitised_and_filtered),
        cmocka_unit_test(test_hook_output_has_fields_without_quotes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
