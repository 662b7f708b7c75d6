/*
 * Who can take over? The views and procedures cannot call report/takeover.h, so they repeat its rules. One
 * table of cases holds both: each case is stored once, and read by both.
 */
#include "database/blocking/blocking_request.h"
#include "report/takeover.h"

#include "database/sql/statement.h"
#include "fixture.h"
#include "report/lease_report.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define LIMIT_MS 13500
#define SQL(...) FORMAT(2048, __VA_ARGS__)

#define NO_TIME      "ready_at = NULL"
#define READY_IN(s)  "ready_at = seen_at + INTERVAL " #s " SECOND"
#define UNFIT        "priority = 0, " NO_TIME
#define BACKS_OFF(s) "priority = 0, reason_code = 'backoff', " READY_IN(s)
#define UNREHEARSED  "conditions = '[{\"code\":\"cannot-claim\",\"text\":\"a:1: no\",\"remedy\":\"\"}]'"
#define START_FAILS  "start_result = 'failed', start_at = '2026-01-02'"

#define YES      TAKEOVER_READY
#define NO       TAKEOVER_INELIGIBLE
#define ALL(why) {why, why, why, why}

static const struct takeover_case {
    const char *name;
    const char *member, *detail; /* how the rows of m2 differ from those of a ready standby */
    const char *standing;        /* in the view controllers */
    enum takeover answers[4];    /* at once, step-down, switchover, failover */
} cases[] = {
    {"ready", NULL, NULL, "follower", ALL(YES)},
    {"watches a free row", "reason_code = 'watches'", NULL, "follower", ALL(YES)},
    {"ended", "role = 'ended', " UNFIT, NULL, "ended", ALL(TAKEOVER_ENDED)},
    {"silent", "seen_at = seen_at - INTERVAL 1 HOUR", NULL, "not seen", ALL(TAKEOVER_SILENT)},
    {"never leads", UNFIT ", reason_code = 'never-leads'", NULL, "follower", ALL(NO)},
    {"cannot start", UNFIT ", reason_code = 'cannot-start'", NULL, "follower", ALL(NO)},
    {"has not seen the epoch", UNFIT ", epoch_seen = 6", NULL, "follower", {NO, YES, NO, NO}},
    {"has handed over", BACKS_OFF(11) ", epoch_seen = 6", NULL, "follower", {NO, YES, YES, YES}},
    {"backs off briefly", BACKS_OFF(11), NULL, "follower", {NO, NO, YES, YES}},
    {"backs off for long", BACKS_OFF(300), NULL, "follower", {NO, NO, YES, TAKEOVER_SLOW}},
    {"follows another lease", UNFIT ", reason_code = 'other-lease'", NULL, "follower", {NO, NO, NO, YES}},
    {"boots", "role = 'boot', " NO_TIME, NULL, "boot", {YES, YES, YES, NO}},
    {"still says that it leads", "role = 'leader'", NULL, "unclear", {YES, YES, YES, TAKEOVER_UNSETTLED}},
    {"cannot claim", NO_TIME ", reason_code = 'cannot-claim'", NULL, "follower", ALL(TAKEOVER_CANNOT_CLAIM)},
    {"backs off, and cannot claim", BACKS_OFF(11), UNREHEARSED, "follower", ALL(TAKEOVER_CANNOT_CLAIM)},
    {"has details of another version", NULL, UNREHEARSED ", sidecar = 'other'", "follower", ALL(YES)},
    {"differs", NULL, "sync_paths = '/etc'", "follower", {YES, YES, YES, TAKEOVER_DIFFERS}},
    {"is cut off", NULL, "silent_ips = 1", "follower", {YES, YES, YES, TAKEOVER_CUT_OFF}},
    {"failed its start", NULL, START_FAILS, "follower", {YES, YES, YES, TAKEOVER_START_FAILED}},
    {"failed its start, as is known", NULL, START_FAILS ", acked_start_at = start_at", "follower", ALL(YES)},
};

static const struct lease_row row = {
    .version.epoch = 7, .ttl_ms = 60000, .state = LEASE_ROW_HELD, .holder = "m1"};
static const struct member_context context = {.row = &row};
static struct blocking *db;

static void exec(const char *sql)
{
    exec_expect(db, sql, 0);
}

static struct table *query(const char *sql)
{
    struct blocking_error error;
    struct table *table = NULL;

    assert_int_equal(blocking_query(db, false, sql, &table, &error), BLOCKING_OK);
    return table;
}

/* m1 leads, and m3 has ended. */
static void store_members(const struct takeover_case *c)
{
    exec("REPLACE INTO galera_lease.member (lease, name, incarnation, heartbeat, epoch_seen, role, why_not, "
         "reason_code, seen_at, ready_at) VALUES "
         "('cases', 'm1', 'a', 1, 7, 'leader', '', 'leads', UTC_TIMESTAMP(3), NULL), "
         "('cases', 'm2', 'b', 1, 7, 'follower', 'Its words.', 'held', UTC_TIMESTAMP(3), "
         "UTC_TIMESTAMP(3) + INTERVAL 11 SECOND), "
         "('cases', 'm3', '', 1, 7, 'ended', '', 'other', UTC_TIMESTAMP(3), NULL)");
    exec("REPLACE INTO galera_lease.member_detail (lease, member, sidecar, sync_paths, answered_ips) "
         "VALUES ('cases', 'm1', '', '', 1), ('cases', 'm2', '', '', 0)");
    if (c->member)
        exec(SQL("UPDATE galera_lease.member SET %s WHERE lease = 'cases' AND name = 'm2'", c->member));
    if (c->detail)
        exec(SQL("UPDATE galera_lease.member_detail SET %s WHERE lease = 'cases' AND member = 'm2'",
                 c->detail));
}

static void check_report(const struct takeover_case *c, const struct rows_member members[static 3])
{
    static const struct lease_summary summary;
    static struct lease_report report;
    const struct lease_facts facts = {.lease = "cases",
                                      .failover_ms = LIMIT_MS,
                                      .context = context,
                                      .members = members,
                                      .member_count = 3,
                                      .summary = &summary};

    for (enum takeover_occasion occasion = 0; occasion <= OCCASION_FAILOVER; occasion++) {
        const struct takeover_question q = {occasion, context, row.holder, .limit_ms = LIMIT_MS};

        assert_int_equal(takeover_judge(&q, &members[0]), TAKEOVER_INCUMBENT);
        assert_int_equal(takeover_judge(&q, &members[1]), c->answers[occasion]);
    }
    lease_report_make(&facts, &report);
    assert_int_equal(report_has(&report, REPORT_NO_FAILOVER), c->answers[OCCASION_FAILOVER] != YES);
}

static void check_view(const struct takeover_case *c, const struct rows_member *m)
{
    enum { STANDING, TAKEOVER_MS, DIFFERS, LAST_START, COMMENT };
    _cleanup_(table_freep) struct table *t =
        query("SELECT standing, ROUND(takeover_s * 1000), differs, last_start, comment "
              "FROM galera_lease.controllers WHERE lease = 'cases' AND name = 'm2'");
    char state = member_status_state_char(&context, m), comment[1024];
    uint64_t takeover_ms = 0;

    assert_string_equal(table_text(t, 0, STANDING), c->standing);
    assert_int_equal(table_equals(t, 0, STANDING, "follower"), state == 'f');
    assert_int_equal(table_u64(t, 0, TAKEOVER_MS, &takeover_ms), state == 'f' && m->has_takeover);
    assert_int_equal(takeover_ms, state == 'f' ? m->takeover_ms : 0);
    assert_int_equal(!table_equals(t, 0, DIFFERS, ""), m->differs != 0);
    assert_int_equal(table_equals(t, 0, LAST_START, "failed"), member_status_start_failed(m));
    member_status_comment(&context, m, comment, sizeof comment);
    if (state != '?')
        assert_string_equal(table_text(t, 0, COMMENT), comment);
}

/* The refusal of a switchover to @target; empty: the request is written. */
static const char *ask_for_switchover(const char *target)
{
    static struct blocking_error error;
    const struct blocking_request_args args = {
        .action = ACTION_SWITCHOVER, .lease = "cases", .target = target, .reason = ""};
    uint64_t request;

    if (blocking_submit_request(db, &args, &request) == BLOCKING_OK)
        return "";
    error = blocking_take_error(db);
    return error.text;
}

static void check_procedure(const struct takeover_case *c, const struct rows_member *m)
{
    /* It leaves the silence and the rehearsal to the leader. */
    const struct takeover_question certain = {
        .occasion = OCCASION_SWITCHOVER, .ignores_rehearsal = true, .patience_ms = TAKEOVER_WATCHED};

    assert_int_equal(ask_for_switchover("m2")[0] == '\0', takeover_is_ready(&certain, m));
    assert_string_equal(strstr(ask_for_switchover("m3"), "able to lead") ?: "",
                        c->answers[OCCASION_SWITCHOVER] == YES ? "able to lead: m2" : "able to lead: none");
}

static void test_case(void **state)
{
    static struct rows_member members[3];
    const struct takeover_case *c = *state;
    char sql[4096];

    store_members(c);
    assert_true(statement_read_members(sql, sizeof sql, "cases", 3, true) > 0);
    _cleanup_(table_freep) struct table *t = query(sql);

    assert_int_equal(rows_members_decode(t, members, 3), 3);
    check_report(c, members);
    check_view(c, &members[1]);
    check_procedure(c, &members[1]);
}

static int add_lease(void **)
{
    struct blocking_error error;

    db = open_as("root", NULL, false, &error);
    exec("INSERT INTO galera_lease.lease (name, ttl_ms) VALUES ('cases', 60000)");
    exec("INSERT INTO galera_lease.lease_access (account, lease) VALUES ('root', 'cases')");
    table_free(query("CALL galera_lease.write_lease('cases', 0, 0, UNHEX(REPEAT('0', 32)), 7, "
                     "UNHEX(REPEAT('a', 32)), 'm1', 60000, 'held', '', NULL, 0, 0, NULL, FALSE)"));
    return 0;
}

static int remove_lease(void **)
{
    static const char *const tables[] = {"request", "member_detail", "member", "event", "lease_access"};

    for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
        exec(SQL("DELETE FROM galera_lease.%s WHERE lease = 'cases'", tables[i]));
    exec("DELETE FROM galera_lease.lease WHERE name = 'cases'");
    exec("DELETE FROM galera_lease.epoch WHERE name = 'cases'");
    blocking_close(db);
    return 0;
}

int db_live_takeover(void)
{
    struct CMUnitTest tests[ARRAY_SIZE(cases)];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
        tests[i] = (struct CMUnitTest){cases[i].name, test_case, .initial_state = (void *)&cases[i]};
    return cmocka_run_group_tests_name("takeover", tests, add_lease, remove_lease);
}
