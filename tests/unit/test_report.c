/* The edges of the report's rules (R22). tests/system/test_report.py has the states on a real cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "report/lease_report.h"
#include "util/advice.h"
#include "util/strbuf.h"

#define BOUND_MS 13500

static struct lease_row row;
static struct rows_member members[2], *const holder = &members[0], *const standby = &members[1];
static struct lease_summary summary;
static struct lease_facts facts;
static struct lease_report report;

static int reset(void **state)
{
    (void)state;
    row = (struct lease_row){.version.epoch = 7, .ttl_ms = 10000, .state = LEASE_ROW_HELD, .holder = "m1"};
    *holder = (struct rows_member){.member = {.name = "m1", .priority = 100},
                                   .role = "leader",
                                   .reason = ROWS_REASON_LEADS,
                                   .held_last = true,
                                   .detail = {.known = true, .start = {START_GOOD, 4}}};
    *standby = (struct rows_member){.member = {.name = "m2", .priority = 100},
                                    .role = "follower",
                                    .reason = ROWS_REASON_HELD,
                                    .has_takeover = true,
                                    .detail = {.known = true, .start = {START_GOOD, 3}}};
    advice_set_lease("app");
    summary = (struct lease_summary){};
    facts = (struct lease_facts){.lease = "app",
                                 .failover_ms = BOUND_MS,
                                 .context.row = &row,
                                 .members = members,
                                 .member_count = 2,
                                 .summary = &summary};
    return 0;
}

static const char *codes(void)
{
    static char text[256];

    text[0] = '\0';
    lease_report_make(&facts, &report);
    REPORT_FOREACH (finding, &report) {
        assert_int_equal(finding->remedy[0] != '\0', finding->level >= FINDING_NOTE);
        strbuf_append_item(text, sizeof text, finding_code(finding));
    }
    return text;
}

static void set_holder(const char *role, enum rows_reason reason)
{
    strcpy(holder->role, role);
    holder->reason = reason;
}

static void test_lost_leader_is_an_outage_after_the_bound(void **state)
{
    (void)state;
    assert_string_equal(codes(), "leader");
    holder->seen_ms = summary.unrenewed_ms = BOUND_MS;
    assert_string_equal(codes(), "no-leader, not-seen");
    summary.unrenewed_ms++;
    assert_string_equal(codes(), "outage, no-leader, not-seen");
    row.retired = true;
    assert_string_equal(codes(), "retired, not-seen");
}

static void test_only_failed_starts_in_a_row_make_a_start_an_outage(void **state)
{
    (void)state;
    set_holder("promoting", ROWS_REASON_OTHER);
    standby->detail.start = (struct member_start){START_FAILED, 6};
    standby->detail.down_ms = BOUND_MS + 1;
    assert_string_equal(codes(), "changing, no-leader, start-failed");
    standby->detail.start.repeated = standby->detail.start.acknowledged = true;
    assert_string_equal(codes(), "outage, no-leader");
    set_holder("leader", ROWS_REASON_UNPROVEN);
    assert_string_equal(codes(), "outage, leader, start-unproven");
    set_holder("leader", ROWS_REASON_LEADS);
    holder->detail.start.epoch = 7;
    assert_string_equal(codes(), "leader, start-unproven");
    set_holder("demoting", ROWS_REASON_OTHER);
    assert_string_equal(codes(), "changing, no-leader");
}

static void test_failed_stop_is_an_outage_after_the_bound(void **state)
{
    (void)state;
    set_holder("demoting", ROWS_REASON_UNSTOPPED);
    holder->detail.down_ms = BOUND_MS;
    assert_string_equal(codes(), "no-leader, cannot-lead");
    holder->detail.down_ms++;
    assert_string_equal(codes(), "outage, no-leader");
}

static void test_failed_standby_is_not_ready_until_acknowledged(void **state)
{
    (void)state;
    standby->detail.start.result = START_FAILED;
    assert_string_equal(codes(), "leader, no-failover, start-failed");
    standby->detail.start.acknowledged = true;
    assert_string_equal(codes(), "leader, start-unproven");
    assert_false(report_is_warning(&report.list[1]));
}

static void test_unread_facts_give_no_verdict(void **state)
{
    (void)state;
    facts.alarms_unknown = true;
    assert_string_equal(codes(), "leader, unknown");
    facts.member_count = 0;
    facts.members_unknown = true;
    assert_string_equal(codes(), "unknown, unknown");
}

static void test_cured_crash_loop_stays_away_during_a_switchover(void **state)
{
    (void)state;
    summary.crash_loop =
        (struct crash_loop){.crashes = 3, .recovery_ms = 30000, .last_age_ms = 29999, .epoch = 3};
    assert_string_equal(codes(), "leader, crash-loop");
    summary.crash_loop.last_age_ms++;
    assert_string_equal(codes(), "leader");
    set_holder("demoting", ROWS_REASON_OTHER);
    assert_string_equal(codes(), "changing, no-leader");
}

static void test_settings_differ_only_if_both_are_known(void **state)
{
    struct member_detail a = {}, b = {};
    char filler[DETAIL_TEXT_SIZE];

    (void)state;
    member_setting_set(&a.settings[SETTING_SYNC], (const char *[]){"/b", "/a"}, 2);
    assert_int_equal(member_detail_differences(&a, &b), 0);
    member_setting_set(&b.settings[SETTING_SYNC], (const char *[]){"/a", "/b"}, 2);
    assert_int_equal(member_detail_differences(&a, &b), 0);
    snprintf(filler, sizeof filler, "/%0250d", 0); /* the difference is beyond what fits */
    member_setting_set(&a.settings[SETTING_SYNC], (const char *[]){filler, "/a"}, 2);
    member_setting_set(&b.settings[SETTING_SYNC], (const char *[]){filler, "/b"}, 2);
    assert_int_equal(member_detail_differences(&a, &b), 1U << SETTING_SYNC);
}

static void test_restore_is_advised_only_where_it_can_help(void **state)
{
    static const struct sync_summary files = {.mode = SYNC_MODE_ON, .snapshot = 9, .proven = 8};

    (void)state;
    facts.files = &files;
    row.state = LEASE_ROW_FREE;
    set_holder("follower", ROWS_REASON_BACKOFF);
    holder->detail.start = (struct member_start){START_FAILED, 7};
    holder->detail.files =
        (struct member_sync){.suspects_since = 5, .suspects = "/etc/a", .suspect_paths = "/etc/a"};
    assert_null(strstr(codes(), "files-suspect")); /* the standby has not tried yet */
    standby->detail.start = (struct member_start){START_FAILED, 6};
    assert_non_null(strstr(codes(), "no-leader, files-suspect"));
    assert_non_null(strstr(report.list[1].remedy, "files restore 5 --lease app --path /etc/a"));
    strcpy(holder->detail.files.suspect_paths, "/etc/a;b");
    assert_non_null(strstr(codes(), "no-leader, files-suspect"));
    assert_null(strstr(report.list[1].remedy, "--path"));
    holder->detail.files.suspects[0] = '\0';
    assert_null(strstr(codes(), "files-suspect"));
}

static void test_wait_for_a_package_becomes_an_outage(void **state)
{
    (void)state;
    set_holder("demoting", ROWS_REASON_UPGRADING);
    holder->detail.down_ms = BOUND_MS + 1;
    assert_string_equal(codes(), "upgrading, no-leader");
    holder->reason = ROWS_REASON_UPGRADE_OVERDUE;
    assert_string_equal(codes(), "outage, no-leader");
    assert_non_null(strstr(report.list[0].remedy, "galera-lease switchover --lease app"));
}

static void test_tracked_unit_of_the_leader_becomes_an_outage(void **state)
{
    (void)state;
    holder->reason = ROWS_REASON_TRACKED_DOWN;
    holder->detail.down_ms = BOUND_MS;
    assert_string_equal(codes(), "tracked-down, leader");
    holder->detail.down_ms++;
    assert_string_equal(codes(), "outage, leader");
}

static void test_withheld_address_is_not_in_use(void **state)
{
    struct member_detail d = {.settings[SETTING_ADDRESSES].text = "10.0.0.1/8, 10.0.0.11/8, fd00::1/64",
                              .withheld = "10.0.0.11, fd00::1"};

    (void)state;
    assert_true(member_detail_uses_address(&d, "10.0.0.1"));
    assert_false(member_detail_uses_address(&d, "10.0.0.11"));
    assert_false(member_detail_uses_address(&d, "fd00::1"));
    assert_false(member_detail_uses_address(&d, "10.0.0.2"));
    strcpy(d.withheld, "10.0.0.11, ...");
    assert_false(member_detail_uses_address(&d, "fd00::1"));
}

static void publish_step(struct rows_member *m, enum condition_code step)
{
    static struct conditions all;

    all.count = 0;
    conditions_add(&all, step, "sync", NULL);
    conditions_encode(&all, m->detail.conditions);
    strcpy(m->detail.withheld, step == CONDITION_WITHHELD ? "10.0.0.1" : "");
}

static void test_each_unfinished_change_names_a_command(void **state)
{
    (void)state;
    strcpy(holder->version, "2");
    for (enum condition_code step = CONDITION_WITHHELD; step < CONDITION_OTHER; step++) {
        publish_step(holder, step);
        assert_string_equal(codes(), step == CONDITION_DECLARATION ? "leader, untracked"
                                     : step == CONDITION_WITHHELD  ? "leader, address-withheld"
                                     : step == CONDITION_PID_FILE  ? "leader, pid-file"
                                     : step == CONDITION_DATABASE  ? "leader, files-database"
                                     : step == CONDITION_EXCLUDE   ? "leader, files-exclude"
                                     : step == CONDITION_LINK      ? "leader, files-link"
                                                                   : "leader, pending");
        assert_non_null(strstr(report.list[1].remedy, " --lease app"));
    }
    publish_step(holder, CONDITION_SEED);
    strcpy(standby->version, "1");
    strcpy(holder->detail.old_program, "/usr/sbin/app");
    assert_string_equal(codes(), "leader, old-program, pending, version-differs");
}

static void test_unstored_path_is_named_once(void **state)
{
    (void)state;
    publish_step(standby, CONDITION_SEED);
    assert_string_equal(codes(), "leader, pending");
    assert_non_null(strstr(report.list[1].remedy, "on the leader"));
    publish_step(holder, CONDITION_SEED);
    assert_string_equal(codes(), "leader, pending");
    assert_string_equal(report.list[1].where, "m1");
}

static void test_no_warning_hides_another(void **state)
{
    static const enum condition_code held[] = {
        CONDITION_WATCHDOG,  CONDITION_START_CHECK, CONDITION_PRECHECK,
        CONDITION_REHEARSAL, CONDITION_LOOKUP,      CONDITION_CORRECTION,
        CONDITION_PID_FILE,  CONDITION_LINK,        CONDITION_OTHER};
    static struct conditions all;

    (void)state;
    for (size_t i = 0; i < sizeof held / sizeof *held; i++)
        conditions_add(&all, held[i], condition_kind(held[i])->name, NULL);
    conditions_encode(&all, standby->detail.conditions);
    standby->member.priority = 0;
    standby->reason = ROWS_REASON_OTHER;
    standby->has_takeover = false;
    assert_string_equal(codes(),
                        "leader, no-failover, not-elected, not-elected, rehearsal-failed, name-unresolved, "
                        "condition, pending, pid-file, files-link");
}

static void test_former_leader_has_a_reason(void **state)
{
    (void)state;
    strcpy(standby->role, "leader");
    standby->has_takeover = false;
    assert_string_equal(codes(), "leader, no-failover");
    assert_non_null(strstr(report.list[1].text, "m2: It was the leader"));
}

static void assert_no_failover(const char *cause, const char *remedy)
{
    assert_string_equal(codes(), "leader, no-failover");
    assert_non_null(strstr(report.list[1].text, cause));
    assert_non_null(strstr(report.list[1].remedy, remedy));
}

static void test_standby_must_outlast_the_leaders_host(void **state)
{
    (void)state;
    standby->detail.nodes = (struct member_nodes){.controller = 11, .only = 11};
    assert_string_equal(codes(), "leader"); /* the leader's host has no node */
    holder->detail.nodes.own = 12;
    assert_string_equal(codes(), "leader");
    holder->detail.nodes.own = 11;
    assert_no_failover("m2 reaches no other node", "endpoints");
    standby->detail.nodes.only = 0;
    assert_no_failover("the controller of m2 needs that node", "controller_endpoint = \"any\"");
    standby->detail.nodes.controller = 0;
    assert_string_equal(codes(), "leader");
}

static void test_one_independent_standby_is_enough_if_it_is_ready(void **state)
{
    struct rows_member three[] = {*holder, *standby, *standby};

    (void)state;
    facts.members = three;
    facts.member_count = 3;
    strcpy(three[2].member.name, "m3");
    three[0].detail.nodes.own = three[1].detail.nodes.controller = 11;
    assert_string_equal(codes(), "leader");
    three[2].takeover_ms = BOUND_MS + 1;
    assert_no_failover("the controller of m2", "controller_endpoint");
}

static void test_quorum_must_outlast_the_leaders_host(void **state)
{
    (void)state;
    holder->detail.nodes = (struct member_nodes){.own = 11, .own_weight = 1, .total_weight = 3};
    assert_string_equal(codes(), "leader");
    holder->detail.nodes.total_weight = 2;
    assert_no_failover("1 of the cluster's 2 vote(s)", "garbd");
    holder->detail.nodes.own_weight = 0;
    assert_string_equal(codes(), "leader");
    holder->detail.nodes = (struct member_nodes){.own = 11, .own_weight = 1}; /* the sum is unknown */
    assert_string_equal(codes(), "leader");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_restore_is_advised_only_where_it_can_help, reset),
        cmocka_unit_test_setup(test_lost_leader_is_an_outage_after_the_bound, reset),
        cmocka_unit_test_setup(test_only_failed_starts_in_a_row_make_a_start_an_outage, reset),
        cmocka_unit_test_setup(test_failed_stop_is_an_outage_after_the_bound, reset),
        cmocka_unit_test_setup(test_failed_standby_is_not_ready_until_acknowledged, reset),
        cmocka_unit_test_setup(test_unread_facts_give_no_verdict, reset),
        cmocka_unit_test_setup(test_cured_crash_loop_stays_away_during_a_switchover, reset),
        cmocka_unit_test_setup(test_wait_for_a_package_becomes_an_outage, reset),
        cmocka_unit_test_setup(test_tracked_unit_of_the_leader_becomes_an_outage, reset),
        cmocka_unit_test_setup(test_withheld_address_is_not_in_use, reset),
        cmocka_unit_test_setup(test_each_unfinished_change_names_a_command, reset),
        cmocka_unit_test(test_settings_differ_only_if_both_are_known),
        cmocka_unit_test_setup(test_unstored_path_is_named_once, reset),
        cmocka_unit_test_setup(test_no_warning_hides_another, reset),
        cmocka_unit_test_setup(test_former_leader_has_a_reason, reset),
        cmocka_unit_test_setup(test_standby_must_outlast_the_leaders_host, reset),
        cmocka_unit_test_setup(test_one_independent_standby_is_enough_if_it_is_ready, reset),
        cmocka_unit_test_setup(test_quorum_must_outlast_the_leaders_host, reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
