/* When a wait tries, on a simulated clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "util/wait.h"

static uint64_t now_ns, interrupt_after_ns;

uint64_t __wrap_clocks_boot_ns(void);
void __wrap_clocks_sleep(uint64_t ns);

uint64_t __wrap_clocks_boot_ns(void)
{
    return now_ns;
}

void __wrap_clocks_sleep(uint64_t ns)
{
    now_ns += interrupt_after_ns ? interrupt_after_ns : ns;
    interrupt_after_ns = 0;
}

/* The time from the first try to the last one. */
static uint64_t last_try_ns(struct wait wait)
{
    uint64_t first_ns = now_ns, last_ns = now_ns;

    while (wait_again(&wait))
        last_ns = now_ns;
    assert_true(wait_is_over(&wait));
    return last_ns - first_ns;
}

static void test_try_follows_each_pause(void **state)
{
    (void)state;
    assert_int_equal(last_try_ns(wait_for(25, 10)), 30);
    assert_int_equal(last_try_ns(wait_until(now_ns + 30, 10)), 30);
    assert_int_equal(last_try_ns(wait_for(0, 10)), 0);
}

static void test_strict_wait_has_no_late_try(void **state)
{
    (void)state;
    assert_int_equal(last_try_ns(wait_within(25, 10)), 20);
    assert_int_equal(last_try_ns(wait_within(30, 10)), 20);
}

static void test_signal_does_not_end_the_wait(void **state)
{
    (void)state;
    interrupt_after_ns = 1;
    assert_int_equal(last_try_ns(wait_for(25, 10)), 31);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_try_follows_each_pause),
        cmocka_unit_test(test_strict_wait_has_no_late_try),
        cmocka_unit_test(test_signal_does_not_end_the_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
