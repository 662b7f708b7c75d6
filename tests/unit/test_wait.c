/* When a wait tries, on a simulated clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "util/wait.h"

static uint64_t now_ns, interrupt_after_ns;

uint64_t __wrap_clocks_boot_ns(void);
uint64_t __wrap_clocks_until_ns(uint64_t ns);
void __wrap_clocks_sleep(uint64_t ns);

uint64_t __wrap_clocks_boot_ns(void)
{
    return now_ns;
}

uint64_t __wrap_clocks_until_ns(uint64_t ns)
{
    return ns > now_ns ? ns - now_ns : 0;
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

static void test_last_try_is_at_the_deadline(void **state)
{
    (void)state;
    assert_int_equal(last_try_ns(wait_for(25, 10)), 25);
    assert_int_equal(last_try_ns(wait_until(now_ns + 30, 10)), 30);
    assert_int_equal(last_try_ns(wait_for(0, 10)), 0);
}

static void test_signal_does_not_end_the_wait(void **state)
{
    (void)state;
    interrupt_after_ns = 1;
    assert_int_equal(last_try_ns(wait_for(25, 10)), 25);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_last_try_is_at_the_deadline),

        cmocka_unit_test(test_signal_does_not_end_the_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
