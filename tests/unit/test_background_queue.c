/* What the background queue merges, and which refusals make it give up a history entry. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "database/client/background_queue.h"

static void count_answer(const struct client_answer *answer, void *userdata)
{
    (void)answer;
    ++*(unsigned *)userdata;
}

static bool entry_survives_hour_of_errors(unsigned error)
{
    static const struct client_config config = {.endpoint_count = 1};
    static struct route route = {.config = &config};
    const struct client_statement event = {.low_priority = true, .must_be_stored = true};
    struct background_queue queue = {};
    unsigned answers = 0;

    background_queue_init(&queue, &route, count_answer, &answers);
    assert_int_equal(background_queue_push(&queue, &event, "INSERT"), 0);
    for (unsigned second = 0; second < 3600 && answers == 0; second++) {
        struct worker_result result = {.kind = WORKER_WRITE, .outcome = LEASE_RESULT_REFUSED, .error = error};

        queue.first_sent = true;
        background_queue_on_result(&queue, &result);
    }
    assert_null(route_why_unusable(&route));
    bool kept = background_queue_unstored_count(&queue) == 1;

    background_queue_deinit(&queue);
    return kept;
}

static void test_a_stall_drops_no_entry(void **state)
{
    (void)state;
    assert_true(entry_survives_hour_of_errors(WORKER_ERROR_STALLED));
    assert_true(entry_survives_hour_of_errors(ER_LOCK_WAIT_TIMEOUT));
    assert_false(entry_survives_hour_of_errors(ER_LOCK_DEADLOCK));
}

static void test_only_statements_of_one_sender_are_merged(void **state)
{
    static struct background_queue queue;
    unsigned one, other;
    const struct client_statement read = {count_answer, &one, .reads = true};
    const struct client_statement other_read = {count_answer, &other, .reads = true};
    const struct client_statement newest = {.userdata = &one, .if_queued = CLIENT_REPLACE};
    const struct client_statement once = {.userdata = &other, .if_queued = CLIENT_REFUSE};
    const struct client_statement each = {};
    (void)state;

    assert_int_equal(background_queue_push(&queue, &newest, "running"), 0);
    queue.first_sent = true;
    assert_int_equal(background_queue_push(&queue, &newest, "old"), 0);
    assert_int_equal(background_queue_push(&queue, &read, "read"), 0);
    assert_int_equal(background_queue_push(&queue, &read, "read"), -EALREADY);
    assert_int_equal(background_queue_push(&queue, &other_read, "read"), 0);
    assert_int_equal(background_queue_push(&queue, &once, "once"), 0);
    assert_int_equal(background_queue_push(&queue, &once, "once"), -EALREADY);
    assert_int_equal(background_queue_push(&queue, &each, "each"), 0);
    assert_int_equal(background_queue_push(&queue, &each, "each"), 0);
    assert_int_equal(background_queue_push(&queue, &newest, "new"), 0);
    assert_int_equal(queue.count, 7);
    assert_string_equal(queue.entries[0].sql, "running");
    assert_string_equal(queue.entries[1].sql, "new");
    background_queue_deinit(&queue);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_stall_drops_no_entry),
                                       cmocka_unit_test(test_only_statements_of_one_sender_are_merged)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
