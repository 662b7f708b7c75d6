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

#include "monitor/poller.h"

#define MS UINT64_C(1000000)

static atomic_uint asked;
static atomic_bool hang;

static uint64_t now_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 * MS + (uint64_t)t.tv_nsec;
}

static void ask(void *userdata, struct poller_answer *ret)
{
    unsigned n = atomic_fetch_add(&asked, 1) + 1;

    (void)userdata;
    while (atomic_load(&hang))
        poll(NULL, 0, 5);
    ret->good = n % 2 == 0;
    snprintf(ret->text, sizeof ret->text, "answer %u", n);
}

static struct poller *begin(uint64_t interval_ns)
{
    struct poller *w = NULL;

    atomic_store(&asked, 0);
    atomic_store(&hang, false);
    assert_int_equal(poller_new(ask, NULL, interval_ns, &w), 0);
    return w;
}

static void wait_answer(struct poller *w)
{
    struct pollfd readable = {.fd = poller_fd(w), .events = POLLIN};

    assert_int_equal(poll(&readable, 1, 10000), 1);
}

static void test_asks_at_once_and_again(void **state)
{
    uint64_t start = now_ns(); /* before its thread is there */
    struct poller *w = begin(250 * MS);
    struct poller_answer answer;

    (void)state;
    for (unsigned i = 1; i <= 3; i++) {
        char text[32];

        wait_answer(w);
        assert_true(poller_take(w, &answer));
        snprintf(text, sizeof text, "answer %u", i);
        assert_string_equal(answer.text, text);
        assert_int_equal(answer.good, i % 2 == 0);
        assert_false(poller_take(w, &answer)); /* each once */
    }
    assert_true(now_ns() - start >= 500 * MS);
    assert_true(poller_end(w, 5000 * MS));
}

static void test_the_newest_counts(void **state)
{
    struct poller *w = begin(MS);
    struct poller_answer answer;

    (void)state;
    while (atomic_load(&asked) < 5)
        poll(NULL, 0, 1);
    unsigned least = atomic_load(&asked) - 1, number;

    assert_true(poller_take(w, &answer));
    assert_int_equal(sscanf(answer.text, "answer %u", &number), 1);
    assert_true(number >= least);
    assert_true(poller_end(w, 5000 * MS));
}

static void test_one_that_hangs_holds_nobody_up(void **state)
{
    static struct poller *w; /* never freed; static, so it is not reported as a leak */
    struct poller_answer answer;

    (void)state;
    w = begin(MS);
    wait_answer(w);
    atomic_store(&hang, true);
    unsigned before = atomic_load(&asked);

    while (atomic_load(&asked) == before) /* it hangs in this one */
        poll(NULL, 0, 1);
    poller_take(w, &answer);
    uint64_t start = now_ns();

    assert_false(poller_take(w, &answer));
    assert_false(poller_end(w, 50 * MS));
    assert_true(now_ns() - start < 2000 * MS);
    atomic_store(&hang, false);
    poll(NULL, 0, 50);
}

static void test_ends_within_its_pause(void **state)
{
    struct poller *w = begin(MS * 1000 * 3600);
    uint64_t start;

    (void)state;
    wait_answer(w);
    start = now_ns();
    assert_true(poller_end(w, 5000 * MS));
    assert_true(now_ns() - start < 2000 * MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_asks_at_once_and_again),
        cmocka_unit_test(test_the_newest_counts),
        cmocka_unit_test(test_one_that_hangs_holds_nobody_up),
        cmocka_unit_test(test_ends_within_its_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
