/* Which refusals make the background queue give up a history entry. */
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
    struct background_queue queue = {};
    unsigned answers = 0;

    background_queue_init(&queue, &route, count_answer, &answers);
    assert_int_equal(background_queue_push(&queue, CLIENT_EVENT, 0, false, "INSERT"), 0);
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_stall_drops_no_entry)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
