/* The names and the periods of commands (R38.6). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/run_job.h"
#include "database/sql/run_key.h"
#include "util/cleanup.h"

#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"
#define HOUR   3600
#define DAY    86400
#define SPRING 1806188400 /* 2027-03-28 00:00 there; that day has 23 hours */
#define AUTUMN 1824933600 /* 2027-10-31 00:00; 25 hours */

/* The number of different keys that a caller gets in each minute from @from on, for @hours. */
static unsigned count_periods(time_t from, unsigned hours, uint64_t length_s)
{
    uint64_t seen[25 * 60];
    unsigned count = 0;

    for (time_t at = from; at < from + (time_t)hours * HOUR; at += 60) {
        uint64_t period = run_job_period_key("job", length_s, at).period;
        unsigned i = 0;

        while (i < count && seen[i] != period)
            i++;
        seen[i] = period;
        count += i == count;
    }
    return count;
}

static void test_periods_follow_both_changes_of_the_clocks(void **)
{
    setenv("TZ", BERLIN, 1);
    tzset();
    assert_int_equal(count_periods(SPRING, 23, DAY), 1);
    assert_int_equal(count_periods(SPRING - HOUR, 25, DAY), 3);
    assert_int_equal(count_periods(AUTUMN, 25, DAY), 1);
    assert_int_equal(count_periods(AUTUMN - HOUR, 27, DAY), 3);
    assert_int_equal(count_periods(SPRING, 23, HOUR), 23);
    assert_int_equal(count_periods(AUTUMN, 25, HOUR), 25);
    assert_int_equal(count_periods(AUTUMN, 24, 60), 24 * 60);
    assert_int_equal(count_periods(AUTUMN, 25, UINT64_C(6) * HOUR), 4);
}

static void test_hours_and_weeks_are_local(void **)
{
    const time_t monday = 1799001000; /* 2027-01-04 00:00 in India */

    setenv("TZ", "IST-5:30", 1);
    tzset();
    assert_int_equal(count_periods(monday, 1, HOUR), 1);
    assert_int_equal(count_periods(monday, 7 * 24, UINT64_C(7) * DAY), 1);
    assert_int_equal(count_periods(monday - HOUR, 2, UINT64_C(7) * DAY), 2);
}

static void test_name_depends_on_each_word_and_shows_no_argument(void **)
{
    char one[ONCE_NAME_SIZE], other[ONCE_NAME_SIZE];

    run_job_name((char *[]){(char[]){"/bin/dump"}, (char[]){"-psecret"}, (char[]){"a"}, NULL}, one);
    run_job_name((char *[]){(char[]){"/bin/dump"}, (char[]){"-psecreta"}, NULL}, other);
    assert_string_not_equal(one, other);
    assert_memory_equal(one, "dump#", 5);
    assert_null(strstr(one, "secret"));
}

static void test_period_whose_row_may_be_deleted_is_not_free(void **)
{
    for (int later = 999; later <= 1000; later++) {
        _cleanup_(table_freep) struct table *t = table_new(6);
        char count[8];
        unsigned long size = (unsigned long)snprintf(count, sizeof count, "%d", later);
        struct run_key key;

        assert_true(table_add_row(t, (char *[6]){count}, (unsigned long[6]){size}));
        assert_true(run_key_decode(t, &key));
        assert_int_equal(key.state, later == 999 ? RUN_KEY_FREE : RUN_KEY_FORGOTTEN);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_periods_follow_both_changes_of_the_clocks),
        cmocka_unit_test(test_period_whose_row_may_be_deleted_is_not_free),
        cmocka_unit_test(test_hours_and_weeks_are_local),
        cmocka_unit_test(test_name_depends_on_each_word_and_shows_no_argument),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
