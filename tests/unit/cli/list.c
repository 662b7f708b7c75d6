/* The list of members: as a table, as JSON, and who counts as its leader. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "cli/listing.h"
#include "fixture.h"
#include "util/macro.h"

static const struct lease_row held_row = {
    .version = {.epoch = 42}, .ttl_ms = 20000, .state = LEASE_ROW_HELD, .holder = "node1"};

static const struct rows_member three_members[] = {
    {.member = {.name = "node1", .epoch_seen = 41, .priority = 100},
     .address = "10.0.0.1",
     .port = 9501,
     .role = "leader",
     .version = "2.3.4",
     .seen_ms = 420},
    {.member = {.name = "node2", .epoch_seen = 42, .priority = 100},
     .address = "10.0.0.2",
     .port = 9501,
     .role = "follower",
     .why_not = "Another member holds the lease.",
     .reason = ROWS_REASON_HELD,
     .version = "2.3.4",
     .seen_ms = 999},
    {.member = {.name = "node3", .epoch_seen = 42, .priority = 0},
     .address = "10.0.0.3",
     .port = 9501,
     .role = "follower",
     .why_not = "Its priority is 0: it never leads.",
     .version = "2.3.4",
     .seen_ms = 1100},
};

static const struct rows_member irregular_members[] = {
    {.member = {.name = "node1", .epoch_seen = 42},
     .role = "leader",
     .seen_ms = 9001,
     .seen_at = "2026-01-02 03:04:05.678"},
    {.member = {.name = "n2", .epoch_seen = 7},
     .role = "promoting",
     .why_not = "Its promote hook is running."},
    {.member = {.name = "n3"}, .role = "leader", .seen_ms = 9000},
    {.member = {.name = "n4"}, .role = "follower", .seen_at = "x", .seen_ms = UINT64_C(3) * 86400000},
};

static const char *print_table(const struct listing *l, bool long_list)
{
    char *text = NULL;
    size_t size;
    FILE *f = open_memstream(&text, &size);

    assert_int_equal(listing_print_table(l, long_list, f), 0);
    fclose(f);
    snprintf(out, sizeof out, "%s", text);
    free(text);
    return out;
}

static void test_long_list_has_seen_column(void **state)
{
    const struct listing l = {.lease = "cmon", .row = &held_row, .members = three_members, .count = 3};

    (void)state;
    assert_string_equal(print_table(&l, true),
                        "S VERSION  NAME   ADDRESS    PORT  EPOCH  SEEN  COMMENT\n"
                        "l 2.3.4    node1  10.0.0.1   9501     42  0.4s  Acting as leader.\n"
                        "f 2.3.4    node2  10.0.0.2   9501     42  0.9s  Accepting heartbeats.\n"
                        "f 2.3.4    node3  10.0.0.3   9501     42  1.1s  Its priority is 0: it never leads.\n"
                        "Total: 3 controller(s)\n");
    assert_true(listing_has_leader(&l));
}

static void test_cells_keep_backslashes_and_lose_control_characters(void **state)
{
    const struct rows_member member = {
        .member = {.name = "n\x1b[1m"}, .role = "follower", .why_not = "a\\x2db.service is masked."};
    const struct listing l = {.lease = "cmon", .row = &held_row, .members = &member, .count = 1};

    (void)state;
    assert_non_null(strstr(print_table(&l, false), "a\\x2db.service"));
    assert_non_null(strstr(print_table(&l, false), "n?[1m"));
}

static void test_short_list_omits_seen_column(void **state)
{
    const struct listing l = {.lease = "cmon", .row = &held_row, .members = three_members, .count = 2};

    (void)state;
    assert_string_equal(print_table(&l, false),
                        "S VERSION  NAME   ADDRESS    PORT  EPOCH  COMMENT\n"
                        "l 2.3.4    node1  10.0.0.1   9501     42  Acting as leader.\n"
                        "f 2.3.4    node2  10.0.0.2   9501     42  Accepting heartbeats.\n"
                        "Total: 2 controller(s)\n");
}

static void test_silent_or_promoting_member_is_not_listed_as_leader(void **state)
{
    const struct listing l = {.lease = "cmon", .row = &held_row, .members = irregular_members, .count = 4};

    (void)state;
    assert_string_equal(
        print_table(&l, true),
        "S VERSION  NAME   ADDRESS   PORT  EPOCH  SEEN  COMMENT\n"
        "- -        node1  -            -     42  9.0s  Not seen since 2026-01-02 03:04:05.678; it holds the "
        "lease.\n"
        "? -        n2     -            -      7  0.0s  promoting: Its promote hook is running.\n"
        "? -        n3     -            -      0  9.0s  leader: \n"
        "- -        n4     -            -      0    3d  Not seen since x.\n"
        "Total: 4 controller(s)\n");
    assert_false(listing_has_leader(&l));
}

/*
 * `active`: the emergency release must not overrule this member. That includes a member that has just begun,
 * because its row lags. `stopping`: the release is meant for this member; only a member that is seen now can
 * qualify. For all other members, the lease row decides.
 */
static void test_only_a_seen_holder_is_active_or_stopping(void **state)
{
    static const struct {
        const char *role;
        uint64_t seen_ms;
        bool holder, active, stopping;
    } rows[] = {{"leader", 0, true, true, false},        {"promoting", 0, true, true, false},
                {"acquiring", 0, true, true, false},     {"follower", 0, true, false, false},
                {"demoting", 0, true, false, true},      {"fenced", 0, true, false, true},
                {"ended", 0, true, false, false},        {"leader", 99000, true, false, false},
                {"demoting", 99000, true, false, false}, {"follower", 99000, true, false, false},
                {"leader", 0, false, false, false},      {"promoting", 0, false, false, false},
                {"demoting", 0, false, false, false}};
    const struct listing l = {.lease = "cmon", .row = &held_row};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct rows_member m = {.seen_ms = rows[i].seen_ms};

        strcpy(m.member.name, rows[i].holder ? held_row.holder : "another");
        strcpy(m.role, rows[i].role);
        assert_int_equal(listing_is_active_holder(&l, &m), rows[i].active);
        assert_int_equal(listing_is_stopping_holder(&l, &m), rows[i].stopping);
    }
}

static void test_empty_list_prints_total(void **state)
{
    const struct listing l = {.lease = "cmon", .row = &held_row};

    (void)state;
    assert_non_null(strstr(print_table(&l, true), "Total: 0 controller(s)\n"));
}

/* The holder named in a free row is not the leader. */
static void test_free_row_has_no_leader(void **state)
{
    struct lease_row row = held_row;
    const struct listing l = {.lease = "cmon", .row = &row, .members = three_members, .count = 3};

    (void)state;
    row.state = LEASE_ROW_FREE;
    assert_false(listing_has_leader(&l));
    assert_int_equal(listing_state_char(&l, &three_members[0]), '?');
    assert_int_equal(listing_member_epoch(&l, &three_members[0]), 41);
}

/* Rows as the database returns them. A test copies the first alarm into the other rows. */
#define CELL(text) {(text), sizeof(text) - 1}
static struct table_cell alarm_cells[5 * (LISTING_ALARMS_MAX + 1)] = {
    CELL("2026-01-02 03:04:05"), CELL("node2"), CELL("rogue"), CELL("rogue"), CELL("41")};
static struct table alarms = {.columns = 5, .cells = alarm_cells};
static const struct table no_rows = {.rows = 0};

static const struct lease_summary hold = {.hold = {"2026-01-02 03:04:05", "op: disks?"}}, no_hold;

/* The report lasts until the next call. Without members it has no findings about them. */
static struct listing make_listing(const struct rows_member *members, size_t count,
                                   const struct lease_summary *summary, const struct table *open_alarms)
{
    static struct lease_facts facts;
    static struct lease_report report;

    facts = (struct lease_facts){.lease = "cmon",
                                 .context.row = &held_row,
                                 .members = members,
                                 .member_count = count,
                                 .summary = summary,
                                 .members_unknown = count == 0};
    lease_report_make(&facts, &report);
    return (struct listing){.lease = "cmon",
                            .row = &held_row,
                            .members = members,
                            .count = count,
                            .facts = &facts,
                            .report = &report,
                            .alarms = open_alarms};
}

static void test_notices_show_hold_and_alarms(void **state)
{
    struct listing l = make_listing(NULL, 0, &hold, &alarms);
    static const char alarm[] = "ALARM 2026-01-02 03:04:05 (UTC) node2: rogue, epoch 41\n";
    static const char first[] =
        "Held until 2026-01-02 03:04:05 (UTC), op: disks?\n"
        "      do: there is no failover during a hold. To end it early: galera-lease unhold\n";
    char *text = NULL;
    size_t size;
    FILE *f = open_memstream(&text, &size);

    (void)state;
    for (size_t i = 5; i < ARRAY_SIZE(alarm_cells); i++)
        alarm_cells[i] = alarm_cells[i - 5];
    alarms.rows = LISTING_ALARMS_MAX + 1;
    listing_print_notices(&l, false, f);
    fclose(f);
    assert_memory_equal(text, first, sizeof first - 1);
    for (size_t i = 0; i < LISTING_ALARMS_MAX; i++)
        assert_memory_equal(text + sizeof first - 1 + i * (sizeof alarm - 1), alarm, sizeof alarm - 1);
    assert_string_equal(text + sizeof first - 1 + LISTING_ALARMS_MAX * (sizeof alarm - 1),
                        "... and more alarms: SELECT * FROM galera_lease.alarms\n"
                        "Each alarm is explained in man galera-lease-sql, under EVENTS AND ALARMS\n"
                        "After you have investigated: galera-lease alarm ack --reason TEXT\n");
    free(text);
    f = open_memstream(&text, &size);
    l = make_listing(NULL, 0, &no_hold, &no_rows);
    listing_print_notices(&l, false, f);
    fclose(f);
    assert_string_equal(text, "");
    free(text);
}

static void test_job_of_a_silent_member_is_not_said_to_run(void **state)
{
    static const struct lease_summary summary = {
        .jobs = {.count = 2,
                 .list = {{.last.job = "lost", .running_on = "node1", .running_since_ms = 1000},
                          {.last.job = "live", .running_on = "n2", .running_since_ms = 1000}}}};
    const struct listing l = make_listing(irregular_members, 2, &summary, &no_rows);
    FILE *f = fmemopen(out, sizeof out, "w");

    (void)state;
    listing_print_notices(&l, false, f);
    fclose(f);
    assert_non_null(strstr(out, "lost began on node1 at 1970-01-01 00:00:01 (UTC), but that member is not"));
    assert_non_null(strstr(out, "live runs on n2 since"));
}

/* The fields that scripts read do not change: the role, the sign and the comment. */
static void test_starting_leader_keeps_its_json_fields(void **state)
{
    struct rows_member leader = three_members[0];
    const struct listing l = make_listing(&leader, 1, &no_hold, &no_rows);
    char *text = NULL;
    size_t size;
    FILE *f = open_memstream(&text, &size);

    (void)state;
    leader.reason = ROWS_REASON_STARTING;
    assert_non_null(strstr(print_table(&l, true), "Acting as leader. Its controller is starting.\n"));
    assert_true(listing_has_leader(&l));
    assert_int_equal(listing_print_json(&l, f), 0);
    fclose(f);
    json_t *j = json_loads(text, 0, NULL), *member = json_array_get(json_object_get(j, "members"), 0);

    assert_true(json_is_true(json_object_get(member, "starting")));
    assert_string_equal(json_string_value(json_object_get(member, "role")), "leader");
    assert_string_equal(json_string_value(json_object_get(member, "comment")), "Acting as leader.");
    json_decref(j);
    free(text);
}

static void test_json_has_members_hold_and_alarms(void **state)
{
    const struct listing l = make_listing(three_members, 3, &hold, &alarms);
    char *text = NULL;
    size_t size;
    FILE *f = open_memstream(&text, &size);

    (void)state;
    alarms.rows = 2;
    assert_int_equal(listing_print_json(&l, f), 0);
    fclose(f);
    json_t *j = json_loads(text, 0, NULL);
    json_t *first = json_array_get(json_object_get(j, "members"), 0);

    assert_string_equal(json_string_value(json_object_get(j, "lease")), "cmon");
    assert_string_equal(json_string_value(json_object_get(j, "state")), "held");
    assert_string_equal(json_string_value(json_object_get(j, "holder")), "node1");
    assert_int_equal(json_integer_value(json_object_get(j, "epoch")), 42);
    assert_int_equal(json_array_size(json_object_get(j, "members")), 3);
    assert_string_equal(json_string_value(json_object_get(first, "state")), "l");
    assert_string_equal(json_string_value(json_object_get(first, "name")), "node1");
    assert_int_equal(json_integer_value(json_object_get(first, "epoch")), 42);
    assert_int_equal(json_integer_value(json_object_get(first, "port")), 9501);
    assert_int_equal(json_integer_value(json_object_get(first, "seen_ms")), 420);
    assert_string_equal(json_string_value(json_object_get(first, "comment")), "Acting as leader.");
    assert_string_equal(json_string_value(json_object_get(json_object_get(j, "hold"), "reason")),
                        "op: disks?");
    first = json_array_get(json_object_get(j, "alarms"), 1);
    assert_int_equal(json_array_size(json_object_get(j, "alarms")), 2);
    assert_string_equal(json_string_value(json_object_get(first, "what")), "rogue");
    assert_int_equal(json_integer_value(json_object_get(first, "epoch")), 41);
    assert_true(json_is_false(json_object_get(j, "more_alarms")));
    json_decref(j);
    free(text);
}

static void test_json_fails_on_full_disk(void **state)
{
    const struct listing l = make_listing(three_members, 3, &no_hold, &no_rows);
    FILE *f = fopen("/dev/full", "w");

    (void)state;
    assert_non_null(f);
    setvbuf(f, NULL, _IONBF, 0);
    assert_true(listing_print_json(&l, f) < 0);
    fclose(f);
}

int cli_list(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_long_list_has_seen_column),
        cmocka_unit_test(test_cells_keep_backslashes_and_lose_control_characters),
        cmocka_unit_test(test_short_list_omits_seen_column),
        cmocka_unit_test(test_silent_or_promoting_member_is_not_listed_as_leader),
        cmocka_unit_test(test_only_a_seen_holder_is_active_or_stopping),
        cmocka_unit_test(test_empty_list_prints_total),
        cmocka_unit_test(test_free_row_has_no_leader),
        cmocka_unit_test(test_notices_show_hold_and_alarms),
        cmocka_unit_test(test_job_of_a_silent_member_is_not_said_to_run),
        cmocka_unit_test(test_json_has_members_hold_and_alarms),
        cmocka_unit_test(test_json_fails_on_full_disk),
        cmocka_unit_test(test_starting_leader_keeps_its_json_fields),
    };

    return cmocka_run_group_tests_name("list", tests, NULL, NULL);
}
