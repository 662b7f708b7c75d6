/* Tests which bucket of a histogram counts a value. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "util/histogram.h"

static void test_histogram_bounds_are_inclusive(void **state)
{
    struct histogram h = {};

    (void)state;
    histogram_add(&h, 0);
    histogram_add(&h, histogram_bounds_ns[0]);
    histogram_add(&h, histogram_bounds_ns[0] + 1);
    histogram_add(&h, histogram_bounds_ns[HISTOGRAM_BOUNDS - 1] + 1);
    assert_int_equal(h.counts[0], 2);
    assert_int_equal(h.counts[1], 1);
    assert_int_equal(h.counts[HISTOGRAM_BOUNDS], 1);
    for (unsigned i = 1; i < HISTOGRAM_BOUNDS; i++)
        assert_true(histogram_bounds_ns[i] > histogram_bounds_ns[i - 1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_histogram_bounds_are_inclusive),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
