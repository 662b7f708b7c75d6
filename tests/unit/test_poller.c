/* The poller polls repeatedly, and its newest answer counts. A hanging poll does not block the caller. */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>

#include <cmocka.h>

#include "util/clocks.h"
#include "util/poller.h"

#define MS UINT64_C(1000000)

static atomic_uint check_count;
static atomic_bool hang;

static void check(void *userdata, struct poller_result *ret)
{
    unsigned n = atomic_fetch_add(&check_count, 1) + 1;

    (void)userdata;
    while (atomic_load(&hang))
        poll(NULL, 0, 5);
    ret->ok = n % 2 == 0;
    snprintf(ret->text, sizeof ret->text, "answer %u", n);
}

static struct poller *start_poller(uint64_t interval_ns)
{
    struct poller *poller = NULL;

    atomic_store(&check_count, 0);
    atomic_store(&hang, false);
    assert_int_equal(poller_new(check, NULL, interval_ns, &poller), 0);
    return poller;
}

static void wait_result(struct poller *poller)
{
    struct pollfd readable = {.fd = poller_fd(poller), .events = POLLIN};

    assert_int_equal(poll(&readable, 1, 10000), 1);
}

static void test_check_runs_at_once_and_repeats(void **state)
{
    uint64_t start = clocks_boot_ns(); /* before its thread is there */
    struct poller *poller = start_poller(250 * MS);
    struct poller_result result;

    (void)state;
    for (unsigned i = 1; i <= 3; i++) {
        char text[32];

        wait_result(poller);
        assert_true(poller_take_result(poller, &result));
        snprintf(text, sizeof text, "answer %u", i);
        assert_string_equal(result.text, text);
        assert_int_equal(result.ok, i % 2 == 0);
        assert_false(poller_take_result(poller, &result)); /* each once */
    }
    assert_true(clocks_boot_ns() - start >= 500 * MS);
    assert_true(poller_stop_and_free(poller, 5000 * MS));
}

static void test_only_the_newest_result_is_taken(void **state)
{
    struct poller *poller = start_poller(MS);
    struct poller_result result;

    (void)state;
    while (atomic_load(&check_count) < 5)
        poll(NULL, 0, 1);
    unsigned least = atomic_load(&check_count) - 1, number;

    assert_true(poller_take_result(poller, &result));
    assert_int_equal(sscanf(result.text, "answer %u", &number), 1);
    assert_true(number >= least);
    assert_true(poller_stop_and_free(poller, 5000 * MS));
}

static void test_hanging_check_does_not_block_the_caller(void **state)
{
    static struct poller *poller; /* never freed; static, so it is not reported as a leak */
    struct poller_result result;

    (void)state;
    poller = start_poller(MS);
    wait_result(poller);
    atomic_store(&hang, true);
    unsigned before = atomic_load(&check_count);

    while (atomic_load(&check_count) == before) /* it hangs in this one */
        poll(NULL, 0, 1);
    poller_take_result(poller, &result);
    uint64_t start = clocks_boot_ns();

    assert_false(poller_take_result(poller, &result));
    assert_false(poller_stop_and_free(poller, 50 * MS));
    assert_true(clocks_boot_ns() - start < 2000 * MS);
    atomic_store(&hang, false);
    poll(NULL, 0, 50);
}

static void test_end_interrupts_the_pause(void **state)
{
    struct poller *poller = start_poller(MS * 1000 * 3600);
    uint64_t start;

    (void)state;
    wait_result(poller);
    start = clocks_boot_ns();
    assert_true(poller_stop_and_free(poller, 5000 * MS));
    assert_true(clocks_boot_ns() - start < 2000 * MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_check_runs_at_once_and_repeats),
        cmocka_unit_test(test_only_the_newest_result_is_taken),
        cmocka_unit_test(test_hanging_check_does_not_block_the_caller),
        cmocka_unit_test(test_end_interrupts_the_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
