/* The shared time makes up for a slow first read, and follows no step of a node's clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "database/sql/shared_time.h"
#include "util/cleanup.h"

/* Returns the shared time after a read. */
static uint64_t update(struct shared_time *time, unsigned node_ms, unsigned newest_ms, uint64_t sent_ms,
                       uint64_t boot_ms)
{
    _cleanup_(table_freep) struct table *table = table_new(2);
    char node[16], newest[16];

    snprintf(node, sizeof node, "%u", node_ms);
    snprintf(newest, sizeof newest, "%u", newest_ms);
    assert_true(
        table_add_row(table, (char *[]){node, newest}, (unsigned long[]){strlen(node), strlen(newest)}));
    shared_time_update(time, table, 0, sent_ms, boot_ms);
    return shared_time_now_ms(time, boot_ms);
}

static void test_quick_read_makes_up_for_slow_first_one(void **state)
{
    struct shared_time time = {};

    (void)state;
    assert_int_equal(update(&time, 50000, 49000, 1000, 1400), 50000);
    assert_int_equal(update(&time, 51000, 49000, 2000, 2001), 51000);
}

static void test_step_of_node_moves_it_by_no_more_than_first_read(void **state)
{
    struct shared_time time = {};

    (void)state;
    update(&time, 50000, 49000, 1000, 1005);
    assert_int_equal(update(&time, 10000, 49000, 2000, 2005), 51000);
    assert_int_equal(update(&time, 90000, 49000, 3000, 3005), 52005);
    assert_int_equal(update(&time, 91000, 49000, 4000, 4005), 53005);
}

static void test_later_heartbeat_moves_it_and_ends_the_lag(void **state)
{
    struct shared_time time = {};

    (void)state;
    update(&time, 50000, 49000, 1000, 1400);
    assert_int_equal(update(&time, 51000, 70000, 2000, 2000), 70000);
    assert_int_equal(update(&time, 90000, 70000, 3000, 3000), 71000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_quick_read_makes_up_for_slow_first_one),
        cmocka_unit_test(test_step_of_node_moves_it_by_no_more_than_first_read),
        cmocka_unit_test(test_later_heartbeat_moves_it_and_ends_the_lag),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
