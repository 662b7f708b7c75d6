/* What a verb concludes from a read of the lease, before it acts on a member's silence. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/cli.h"

static const struct config config = {.name = "cmon"};
static int read_result;

/* The linker's --wrap needs this name. */
int fake_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret_row,
                    bool *ret_found, struct blocking_error *ret_error) __asm__("__wrap_blocking_read_lease");

int fake_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret_row,
                    bool *ret_found, struct blocking_error *ret_error)
{
    (void)db, (void)causal, (void)lease, (void)ret_row;
    *ret_found = false;
    *ret_error = (struct blocking_error){.text = "the read failed"};
    return read_result;
}

static int require_fresh_after(int result)
{
    read_result = result;
    return session_require_fresh(NULL, &config, "Nothing was changed");
}

static void test_failed_read_does_not_count_as_fresh(void **state)
{
    (void)state;
    assert_int_equal(require_fresh_after(BLOCKING_FAILED), CLI_FAILED);
    assert_int_equal(require_fresh_after(BLOCKING_TIMEOUT), CLI_TIMEOUT);
    assert_int_equal(require_fresh_after(BLOCKING_UNREACHABLE), CLI_UNREACHABLE);
}

static void test_missing_lease_is_left_to_the_caller(void **state)
{
    (void)state;
    assert_int_equal(require_fresh_after(BLOCKING_OK), CLI_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_failed_read_does_not_count_as_fresh),
        cmocka_unit_test(test_missing_lease_is_left_to_the_caller),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
