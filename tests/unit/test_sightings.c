/* The age of a heartbeat is bounded by what this host has seen, whatever its stamp says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "database/facts/sightings.h"
#include "report/member_status.h"
#include "util/fsio.h"

#define HOUR_MS 3600000

/* A heartbeat comes every 2 s, and a member is silent after 9 s. */
static const struct lease_row row = {.ttl_ms = 20000, .state = LEASE_ROW_HELD, .holder = "h1"};
static const struct member_context context = {.row = &row};
static struct sightings sightings;
static struct rows_member leader;

static int setup(void **state)
{
    (void)state;
    sightings = (struct sightings){};
    sightings_set_timing(&sightings, 2 * LEASE_NS_PER_S, 2 * LEASE_NS_PER_S);
    leader = (struct rows_member){.member.name = "h1", .role = "leader"};
    return 0;
}

/* Returns the state that `list` shows. */
static char read_leader(uint64_t now_s, uint64_t heartbeat, uint64_t stamp_age_ms)
{
    leader.member.heartbeat = heartbeat;
    leader.seen_ms = stamp_age_ms;
    sightings_record_members(&sightings, &leader, 1, now_s * 1000);
    sightings_correct_member(&sightings, &leader);
    return member_status_state_char(&context, &leader);
}

static void test_first_read_gives_no_verdict(void **state)
{
    (void)state;
    assert_int_equal(read_leader(100, 7, HOUR_MS), '?');
    assert_true(member_status_leader_unknown(&context, &leader, 1));
}

static void test_changing_heartbeat_is_alive_despite_old_stamp(void **state)
{
    (void)state;
    read_leader(100, 7, HOUR_MS);
    assert_int_equal(read_leader(102, 8, HOUR_MS), 'l');
    assert_in_range(leader.seen_ms, 0, 3000);
}

static void test_unchanged_heartbeat_is_silent_despite_new_stamp(void **state)
{
    (void)state;
    read_leader(100, 7, 0);
    assert_int_equal(read_leader(105, 7, 0), '-');
    assert_int_equal(read_leader(107, 8, 0), 'l');
    assert_int_equal(read_leader(115, 8, 0), 'l');
    assert_int_equal(read_leader(117, 8, 0), '-');
}

static void test_plausible_stamp_is_kept(void **state)
{
    (void)state;
    read_leader(100, 7, 300);
    read_leader(102, 8, 1234);
    assert_int_equal(leader.seen_ms, 1234);
}

/* A node has caught up, or the last read was long ago. */
static void test_change_of_unknown_time_gives_no_verdict(void **state)
{
    (void)state;
    read_leader(100, 7, 0);
    assert_int_equal(read_leader(102, 50, 0), '?');
    assert_int_equal(read_leader(200, 51, 0), '?');
}

static void test_file_keeps_the_sightings(void **state)
{
    char dir[] = "/tmp/sightings-XXXXXX";

    assert_non_null(mkdtemp(dir));
    read_leader(100, 7, 0);
    read_leader(102, 8, 0);
    sightings_record_lease(&sightings, &row, 90000);
    sightings_save(&sightings, dir);
    setup(state);
    sightings_load(&sightings, dir);
    fsio_empty_dir(dir);
    rmdir(dir);
    assert_int_equal(read_leader(103, 8, HOUR_MS), 'l');
    sightings_record_lease(&sightings, &row, 103000);
    assert_int_equal(sightings_lease_age_ms(&sightings, 0), 13000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_first_read_gives_no_verdict, setup),
        cmocka_unit_test_setup(test_changing_heartbeat_is_alive_despite_old_stamp, setup),
        cmocka_unit_test_setup(test_unchanged_heartbeat_is_silent_despite_new_stamp, setup),
        cmocka_unit_test_setup(test_plausible_stamp_is_kept, setup),
        cmocka_unit_test_setup(test_change_of_unknown_time_gives_no_verdict, setup),
        cmocka_unit_test_setup(test_file_keeps_the_sightings, setup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
