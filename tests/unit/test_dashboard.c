/* Tests the dashboard's JSON. The code is pure, so each case is a view, database answers and a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "database/sql/rows.h"
#include "optional/web/http/dashboard.h"

#define S            LEASE_NS_PER_S
#define HOSTILE_HTML "</script><img src=x onerror=\"alert('ü')\">"

static struct view view;
enum { MEMBER_COLUMNS = ROWS_COLUMN_REASON_CODE + 1 };

static struct view_now now;
static struct dashboard dashboard;
static struct table_cell member_cells[3 * MEMBER_COLUMNS], history_cells[60 * 10];
static json_t *rendered;
static const struct view_constants site = {
    .lease = "cmon", .member = "m2", .version = "1.2.3", .redirect_template = "http://{address}:{port}/"};

static void add_row(struct table *t, const char *const *texts)
{
    for (size_t c = 0; c < t->columns; c++)
        t->cells[t->rows * t->columns + c] = (struct table_cell){texts[c], strlen(texts[c])};
    t->rows++;
}

static void add_member(const char *name, const char *role, const char *why_not, const char *seen_ms)
{
    bool is_normal = strcmp(why_not, "Another member holds the lease.") == 0;
    const char *const texts[] = {name,
                                 "00000000000000000000000000000001",
                                 "1",
                                 "42",
                                 "100",
                                 "",
                                 "9501",
                                 "8008",
                                 seen_ms,
                                 "10.0.0.1",
                                 role,
                                 why_not,
                                 "2.3.4",
                                 "1.2.3",
                                 "2026-01-02 03:04:05.678",
                                 "1",
                                 is_normal ? "100" : "-1",
                                 "",
                                 "",
                                 "",
                                 "",
                                 is_normal ? "held" : "other"};

    add_row(&dashboard.members.table, texts);
}

static void add_history(const char *kind, const char *at, const char *member, const char *what,
                        const char *reason, const char *who)
{
    const char *const texts[] = {kind, at, member, "42", what, reason, who, "0", "0", ""};

    add_row(&dashboard.history.table, texts);
}

/* m1 leads, and m2 gets the request at 2026-01-02 03:04:05. */
static int setup(void **state)
{
    (void)state;
    memset(&view, 0, sizeof view);
    memset(&dashboard, 0, sizeof dashboard);
    view.constants = site;
    lease_timing_defaults(20 * S, &view.timing);
    view.at = (struct clocks){.fast_ns = 1000 * S, .slow_ns = 1000 * S};
    view.role = LEASE_FOLLOWER;
    view.guardian_up = view.row_known = view.holder_leads = true;
    view.db_answered_fast_ns = 1000 * S;
    view.holder_seen_slow_ns = 1000 * S;
    view.row = (struct lease_row){
        .version = {.epoch = 42}, .ttl_ms = 20000, .state = LEASE_ROW_HELD, .holder = "m1"};
    strcpy(view.leader_address, "10.0.0.1");
    view.leader_port = 9501;
    now = (struct view_now){.clocks = view.at, .wall_s = 1767323045};
    dashboard.members.table = (struct table){.columns = MEMBER_COLUMNS, .cells = member_cells};
    dashboard.history.table = (struct table){.columns = 10, .cells = history_cells};
    dashboard.members.read_at_fast_ns = 998 * S;
    dashboard.history.read_at_fast_ns = 997 * S;
    add_member("m1", "leader", "", "100");
    add_member("m2", "boot", "It is old.", "900");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(rendered);
    rendered = NULL;
    return 0;
}

static void render(void)
{
    json_decref(rendered);
    rendered = dashboard_json(&dashboard, &view, &now);
    assert_non_null(rendered);
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text ? text : "(no text)";
}

static const json_t *entry(const char *list, size_t index)
{
    return json_array_get(json_object_get(rendered, list), index);
}

static void assert_state(const char *state)
{
    render();
    assert_string_equal(text_of(rendered, "state"), state);
}

static void test_state_follows_the_holder(void **state)
{
    (void)state;
    assert_state("leads");
    assert_string_equal(text_of(rendered, "holder"), "m1");
    assert_true(json_is_true(json_object_get(rendered, "redirect")));
    view.holder_leads = false;
    dashboard.members.table.rows = 0;
    add_member("m1", "demoting", "", "100");
    assert_state("stopping");
    dashboard.members.table.rows = 0;
    add_member("m1", "promoting", "", "100");
    assert_state("starting");
    assert_false(json_is_true(json_object_get(rendered, "redirect")));
    /* It does not renew, and the database answers. */
    now.clocks.fast_ns += 15 * S;
    now.clocks.slow_ns += 15 * S;
    view.at = now.clocks;
    view.db_answered_fast_ns = now.clocks.fast_ns;
    assert_state("silent");
    view.row.state = LEASE_ROW_FREE;
    assert_state("nobody");
    assert_string_equal(text_of(rendered, "holder"), "");
    assert_true(json_is_false(json_object_get(rendered, "stopped")));
    assert_true(json_is_null(json_object_get(rendered, "retired_by")));
    view.row.stopped = view.row.retired = true;
    strcpy(view.row.retired_by, "m3");
    assert_state("nobody");
    assert_true(json_is_true(json_object_get(rendered, "stopped")));
    assert_string_equal(text_of(rendered, "retired_by"), "m3");
    /* The loop hangs, or the database is silent. */
    now.clocks.fast_ns += VIEW_STALE_NS + 1;
    assert_state("unknown");
    view.at = now.clocks;
    assert_state("nobody");
    view.db_answered_fast_ns = 0;
    assert_state("unknown");
    assert_true(json_is_null(json_object_get(rendered, "database_heard_s")));
}

static void test_health_code_names_the_fault(void **state)
{
    (void)state;
    render();
    assert_string_equal(text_of(rendered, "health_code"), "");
    view.db_answered_fast_ns = 0;
    render();
    assert_string_equal(text_of(rendered, "health_code"), "database");
    view.guardian_up = false;
    render();
    assert_string_equal(text_of(rendered, "health_code"), "guardian");
    now.clocks.fast_ns += VIEW_STALE_NS + 1;
    render();
    assert_string_equal(text_of(rendered, "health_code"), "loop");
}

static void test_follower_is_ready_only_with_nothing_to_report(void **state)
{
    (void)state;
    add_member("m3", "follower", "Another member holds the lease.", "100");
    render();
    assert_true(json_is_false(json_object_get(entry("members", 0), "ready")));
    assert_true(json_is_true(json_object_get(entry("members", 2), "ready")));
    dashboard.members.table.rows = 2;
    add_member("m3", "follower", "Its controller cannot start: its unit is masked.", "100");
    render();
    assert_true(json_is_false(json_object_get(entry("members", 2), "ready")));
}

/* The member's own state is newer than its row in the database. */
static void test_own_row_shows_the_current_state(void **state)
{
    (void)state;
    render();
    assert_int_equal(json_array_size(json_object_get(rendered, "members")), 2);
    assert_string_equal(text_of(entry("members", 1), "role"), "follower");
    assert_string_equal(text_of(entry("members", 1), "state"), "f");
    assert_string_equal(text_of(entry("members", 0), "comment"), "Acting as leader.");
    assert_string_equal(text_of(entry("members", 0), "page"), "http://10.0.0.1:8008/");
    assert_int_equal(json_integer_value(json_object_get(rendered, "members_read_s")), 2);
    dashboard.members = dashboard.history = (struct dashboard_table){};
    render();
    assert_int_equal(json_array_size(json_object_get(rendered, "members")), 1);
    assert_string_equal(text_of(entry("members", 0), "name"), "m2");
    assert_true(json_is_null(json_object_get(rendered, "members_read_s")));
    assert_true(json_is_null(json_object_get(rendered, "history_read_s")));
}

static void add_own_event(uint64_t at_ms, const char *what)
{
    dashboard.own_events.list[dashboard.own_events.count].at_ms = at_ms;
    dashboard.own_events.list[dashboard.own_events.count].epoch = 42;
    strcpy(dashboard.own_events.list[dashboard.own_events.count++].what, what);
}

/* Newest first. An event that both this member and the database have appears once. */
static void test_events_are_merged_newest_first(void **state)
{
    (void)state;
    add_history("event", "2026-01-02 03:04:04.000", "m1", "leading", "free", "");
    add_history("event", "2026-01-02 03:04:05.100", "m2", "stopped", "start", "");
    add_history("event", "2026-01-02 03:04:03.000", "m2", "asked: switchover", HOSTILE_HTML, "ops@x");
    add_own_event(UINT64_C(1767323045200), "demoting");
    add_own_event(UINT64_C(1767323045100), "stopped");
    render();
    assert_int_equal(json_array_size(json_object_get(rendered, "events")), 4);
    assert_string_equal(text_of(entry("events", 0), "what"), "demoting");
    assert_string_equal(text_of(entry("events", 0), "at"), "2026-01-02 03:04:05.200");
    assert_false(json_is_true(json_object_get(entry("events", 0), "stored")));
    assert_true(json_is_true(json_object_get(entry("events", 1), "stored")));
    assert_string_equal(text_of(entry("events", 2), "what"), "leading");
    assert_string_equal(text_of(entry("events", 3), "reason"), HOSTILE_HTML);
    assert_string_equal(text_of(entry("events", 3), "who"), "ops@x");
}

static void test_reasons_of_events_are_explained(void **state)
{
    (void)state;
    add_history("event", "2026-01-02 03:04:04.000", "m1", "leading", "free", "");
    add_history("event", "2026-01-02 03:04:03.000", "m2", "asked: switchover", "deadline", "ops@x");
    add_own_event(UINT64_C(1767323045200), "demoting");
    strcpy(dashboard.own_events.list[0].reason, "deadline");
    render();
    assert_string_equal(text_of(entry("events", 0), "explanation"), "it could not renew the lease in time");
    assert_string_equal(text_of(entry("events", 1), "reason"), "free");
    assert_string_equal(text_of(entry("events", 1), "explanation"), "it took the free lease");
    assert_string_equal(text_of(entry("events", 2), "explanation"), "");
}

static void test_reason_of_the_role_is_explained_while_it_applies(void **state)
{
    static const struct {
        enum lease_role role;
        enum lease_reason reason;
        const char *expected;
    } cases[] = {
        {LEASE_LEADER, LEASE_REASON_FREE, "it took the free lease"},
        {LEASE_LEADER, LEASE_REASON_EXPIRED, "it took over an expired lease"},
        {LEASE_FOLLOWER, LEASE_REASON_FREE, ""},
        {LEASE_FOLLOWER, LEASE_REASON_START, ""},
        {LEASE_DEMOTING, LEASE_REASON_STEP_DOWN, "an operator asked it to give up the lease"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        view.role = cases[i].role;
        view.reason = cases[i].reason;
        render();
        assert_string_equal(text_of(rendered, "role_explanation"), cases[i].expected);
    }
}

static void test_alarms_and_hold_are_shown(void **state)
{
    (void)state;
    render();
    assert_true(json_is_null(json_object_get(rendered, "hold")));
    view.hold_left_ns = 60 * S; /* the leader knows it before the database was read */
    render();
    assert_string_equal(text_of(json_object_get(rendered, "hold"), "until"), "2026-01-02 03:05:05.000");
    add_history("lease", "2026-01-02 01:00:00.000", "m1", "held", HOSTILE_HTML, "2026-01-02 03:14:05.000");
    add_history("alarm", "2026-01-02 02:00:00.000", "m1", "rogue", "\xff\xfe", "");
    render();
    assert_string_equal(text_of(json_object_get(rendered, "hold"), "until"), "2026-01-02 03:14:05.000");
    assert_string_equal(text_of(json_object_get(rendered, "hold"), "reason"), HOSTILE_HTML);
    assert_string_equal(text_of(rendered, "since"), "2026-01-02 01:00:00.000");
    assert_string_equal(text_of(entry("alarms", 0), "what"), "rogue");
    assert_string_equal(text_of(entry("alarms", 0), "reason"), "??"); /* no UTF-8 */
    assert_int_equal(json_array_size(json_object_get(rendered, "events")), 0);
}

static void test_report_is_shown_until_the_view_is_stale(void **state)
{
    (void)state;
    report_add(&view.report, REPORT_LEADER, NULL, NULL, "m1 leads");
    report_add(&view.report, REPORT_START_UNPROVEN, NULL, "drill", "never");
    report_add(&view.report, REPORT_START_FAILED, "m3", "read the log", "it failed");
    render();
    assert_string_equal(text_of(entry("warnings", 0), "text"), "m3: it failed");
    assert_string_equal(text_of(entry("notes", 0), "code"), "start-unproven");
    assert_true(!entry("warnings", 1) && !entry("notes", 1));
    now.clocks.fast_ns += VIEW_STALE_NS + 1;
    render();
    assert_null(entry("warnings", 0));
}

static void test_table_with_wrong_columns_is_ignored(void **state)
{
    (void)state;
    add_history("event", "2026-01-02 03:04:04.000", "m1", "leading", "free", "");
    dashboard.history.table.columns = 8;
    dashboard.members.table.columns = 14;
    render();
    assert_int_equal(json_array_size(json_object_get(rendered, "events")), 0);
    assert_int_equal(json_array_size(json_object_get(rendered, "members")), 1);
}

static void test_holder_leads_in_stall_only_with_pulses(void **state)
{
    (void)state;
    dashboard.members.table.rows = 0;
    add_member("m1", "leader", "", "61000");
    view.write_stall = (struct freshness){.stale_ms = 60000, .evidence = EVIDENCE_PULSE};
    assert_state("leads");
    assert_string_equal(text_of(json_object_get(rendered, "write_stall"), "text"),
                        "writes are stalled; m1 keeps leading");
    assert_string_equal(text_of(entry("members", 0), "state"), "l");

    now.clocks.fast_ns += 2 * VIEW_STALE_NS;
    assert_state("unknown");
    assert_true(json_is_null(json_object_get(rendered, "write_stall")));

    now.clocks = view.at;
    view.write_stall.evidence = EVIDENCE_NONE;
    view.holder_seen_slow_ns -= 60 * S;
    assert_state("unknown");
    assert_string_equal(text_of(entry("members", 0), "state"), "?");
}

static void test_stale_member_table_marks_no_member_as_silent(void **state)
{
    (void)state;
    dashboard.members.table.rows = 0;
    add_member("m1", "leader", "", "61000");
    add_member("m2", "follower", "", "60000");
    assert_state("leads");
    assert_string_equal(text_of(entry("members", 0), "state"), "?");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_holder_leads_in_stall_only_with_pulses, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stale_member_table_marks_no_member_as_silent, setup, teardown),
        cmocka_unit_test_setup_teardown(test_state_follows_the_holder, setup, teardown),
        cmocka_unit_test_setup_teardown(test_health_code_names_the_fault, setup, teardown),
        cmocka_unit_test_setup_teardown(test_follower_is_ready_only_with_nothing_to_report, setup, teardown),
        cmocka_unit_test_setup_teardown(test_own_row_shows_the_current_state, setup, teardown),
        cmocka_unit_test_setup_teardown(test_events_are_merged_newest_first, setup, teardown),
        cmocka_unit_test_setup_teardown(test_reasons_of_events_are_explained, setup, teardown),
        cmocka_unit_test_setup_teardown(test_reason_of_the_role_is_explained_while_it_applies, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_alarms_and_hold_are_shown, setup, teardown),
        cmocka_unit_test_setup_teardown(test_report_is_shown_until_the_view_is_stale, setup, teardown),
        cmocka_unit_test_setup_teardown(test_table_with_wrong_columns_is_ignored, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
