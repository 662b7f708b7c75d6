/* The delivery queue: order, retries, and its size limit. A hanging receiver never delays the sender. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "optional/web/notify/delivery_queue.h"
#include "util/clocks.h"

#define MS UINT64_C(1000000)

/* A receiver that fails or hangs on demand. */
struct receiver {
    pthread_mutex_t lock;
    pthread_cond_t change;
    uint64_t seen[256];
    unsigned tries, failures;            /* fail so many times first */
    enum delivery_result failure_result; /* ... with this result */
    bool hang;
    unsigned failed_number, failed_tries;
};

static enum delivery_result deliver(void *userdata, const struct notice *notice)
{
    struct receiver *r = userdata;
    enum delivery_result result = DELIVERY_DONE;

    pthread_mutex_lock(&r->lock);
    r->seen[r->tries++] = notice->number;
    pthread_cond_broadcast(&r->change);
    while (r->hang)
        pthread_cond_wait(&r->change, &r->lock);
    if (r->failures > 0) {
        r->failures--;
        result = r->failure_result;
    }
    pthread_mutex_unlock(&r->lock);
    return result;
}

static void on_failure(void *userdata, const struct notice *notice, unsigned tries)
{
    struct receiver *r = userdata;

    pthread_mutex_lock(&r->lock);
    r->failed_number = (unsigned)notice->number;
    r->failed_tries = tries;
    pthread_mutex_unlock(&r->lock);
}

static struct receiver receiver;

static struct delivery_queue *start_queue(unsigned tries, uint64_t pause_ns)
{
    struct delivery_queue_config config = {.deliver = deliver,
                                           .failed = on_failure,
                                           .userdata = &receiver,
                                           .tries = tries,
                                           .pause_ns = pause_ns,
                                           .pause_max_ns = 4 * pause_ns};
    struct delivery_queue *queue = NULL;

    memset(&receiver, 0, sizeof receiver);
    pthread_mutex_init(&receiver.lock, NULL);
    pthread_cond_init(&receiver.change, NULL);
    assert_int_equal(delivery_queue_new(&config, &queue), 0);
    return queue;
}

static bool put_notice(struct delivery_queue *queue, uint64_t number, uint64_t *ret_dropped)
{
    struct notice notice = {.number = number};

    return delivery_queue_put(queue, &notice, ret_dropped);
}

static void wait_tries(unsigned tries)
{
    struct timespec until;

    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += 10;
    pthread_mutex_lock(&receiver.lock);
    while (receiver.tries < tries)
        if (pthread_cond_timedwait(&receiver.change, &receiver.lock, &until) != 0)
            fail_msg("%u of %u deliveries", receiver.tries, tries);
    pthread_mutex_unlock(&receiver.lock);
}

static void unblock_receiver(void)
{
    pthread_mutex_lock(&receiver.lock);
    receiver.hang = false;
    pthread_cond_broadcast(&receiver.change);
    pthread_mutex_unlock(&receiver.lock);
}

static void test_notices_arrive_in_order(void **state)
{
    struct delivery_queue *queue = start_queue(3, MS);
    struct delivery_queue_counts counts;
    uint64_t dropped;

    (void)state;
    for (uint64_t i = 1; i <= 20; i++)
        assert_false(put_notice(queue, i, &dropped));
    wait_tries(20);
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(receiver.seen[i], i + 1);
    do
        delivery_queue_counts(queue, &counts);
    while (counts.waiting > 0);
    assert_int_equal(counts.put, 20);
    assert_int_equal(counts.delivered, 20);
    assert_int_equal(counts.failed + counts.dropped + counts.retries, 0);
    assert_true(delivery_queue_drain_and_free(queue, 1000 * MS));
}

static void test_failed_delivery_is_retried(void **state)
{
    struct delivery_queue *queue = start_queue(4, 20 * MS);
    struct delivery_queue_counts counts;
    uint64_t dropped, start = clocks_boot_ns();

    (void)state;
    receiver.failures = 3;
    receiver.failure_result = DELIVERY_RETRY;
    put_notice(queue, 1, &dropped);
    put_notice(queue, 2, &dropped);
    wait_tries(5);
    assert_true(clocks_boot_ns() - start >= (20 + 40 + 80) * MS);
    assert_int_equal(receiver.seen[3], 1); /* the second waits for the first */
    assert_int_equal(receiver.seen[4], 2);
    do
        delivery_queue_counts(queue, &counts);
    while (counts.waiting > 0);
    assert_int_equal(counts.delivered, 2);
    assert_int_equal(counts.retries, 3);
    assert_true(delivery_queue_drain_and_free(queue, 1000 * MS));
}

static void expect_failure(enum delivery_result failure_result, unsigned tries)
{
    struct delivery_queue *queue = start_queue(3, MS);
    struct delivery_queue_counts counts;
    uint64_t dropped;

    receiver.failures = 3;
    receiver.failure_result = failure_result;
    if (failure_result == DELIVERY_REFUSED)
        receiver.failures = 1;
    put_notice(queue, 1, &dropped);
    put_notice(queue, 2, &dropped);
    wait_tries(tries + 1);
    do
        delivery_queue_counts(queue, &counts);
    while (counts.waiting > 0);
    assert_int_equal(receiver.failed_number, 1);
    assert_int_equal(receiver.failed_tries, tries);
    assert_int_equal(counts.failed, 1);
    assert_int_equal(counts.delivered, 1);
    assert_true(delivery_queue_drain_and_free(queue, 1000 * MS));
}

static void test_notice_fails_after_its_last_try(void **state)
{
    (void)state;
    expect_failure(DELIVERY_RETRY, 3);
    expect_failure(DELIVERY_REFUSED, 1);
}

static void test_hanging_receiver_does_not_block_the_sender(void **state)
{
    struct delivery_queue *queue = start_queue(1, MS);
    struct delivery_queue_counts counts;
    uint64_t dropped = 0;

    (void)state;
    receiver.hang = true;
    put_notice(queue, 1, &dropped);
    wait_tries(1);
    uint64_t start = clocks_boot_ns();

    for (uint64_t i = 2; i <= DELIVERY_QUEUE_MAX + 1; i++)
        assert_false(put_notice(queue, i, &dropped));
    for (uint64_t i = 0; i < 3; i++) {
        assert_true(put_notice(queue, DELIVERY_QUEUE_MAX + 2 + i, &dropped));
        assert_int_equal(dropped, 2 + i); /* the oldest that waits, never the one under way */
    }
    assert_true(clocks_boot_ns() - start < 500 * MS);
    delivery_queue_counts(queue, &counts);
    assert_int_equal(counts.waiting, DELIVERY_QUEUE_MAX + 1);
    assert_int_equal(counts.dropped, 3);
    unblock_receiver();
    wait_tries(DELIVERY_QUEUE_MAX + 1);
    assert_int_equal(receiver.seen[1], 5);
    assert_int_equal(receiver.seen[DELIVERY_QUEUE_MAX], DELIVERY_QUEUE_MAX + 4);
    assert_true(delivery_queue_drain_and_free(queue, 5000 * MS));
}

static void test_end_delivers_queued_notices(void **state)
{
    struct delivery_queue *queue = start_queue(100, MS * 1000 * 3600);
    uint64_t dropped, start = clocks_boot_ns();

    (void)state;
    receiver.failures = 1;
    receiver.failure_result = DELIVERY_RETRY;
    put_notice(queue, 1, &dropped);
    wait_tries(1); /* now it pauses for an hour */
    put_notice(queue, 2, &dropped);
    assert_true(delivery_queue_drain_and_free(queue, 5000 * MS));
    assert_true(clocks_boot_ns() - start < 4000 * MS);
    assert_int_equal(receiver.seen[receiver.tries - 1], 2);
}

static void test_end_does_not_wait_for_a_hanging_receiver(void **state)
{
    struct delivery_queue *queue = start_queue(1, MS);
    uint64_t dropped, start;

    (void)state;
    receiver.hang = true;
    put_notice(queue, 1, &dropped);
    put_notice(queue, 2, &dropped);
    wait_tries(1);
    start = clocks_boot_ns();
    assert_false(delivery_queue_drain_and_free(queue, 50 * MS));
    assert_true(clocks_boot_ns() - start < 2000 * MS);
    unblock_receiver(); /* its thread ends by itself, and delivers no more */
    nanosleep(&(struct timespec){.tv_nsec = 50 * (long)MS}, NULL);
    assert_int_equal(receiver.tries, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_notices_arrive_in_order),
        cmocka_unit_test(test_failed_delivery_is_retried),
        cmocka_unit_test(test_notice_fails_after_its_last_try),
        cmocka_unit_test(test_hanging_receiver_does_not_block_the_sender),
        cmocka_unit_test(test_end_delivers_queued_notices),
        cmocka_unit_test(test_end_does_not_wait_for_a_hanging_receiver),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
