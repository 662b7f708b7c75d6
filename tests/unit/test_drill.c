/* The decisions of a drill, in situations that a real cluster does not show on demand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/drill/drill.h"
#include "cli/exit_codes.h"
#include "database/sql/request_outcome.h"

#define S LEASE_NS_PER_S

enum { A, B, C, HOSTS };

static const struct drill_times times = {.ttl_ns = 10 * S,
                                         .silence_ns = 3 * S,
                                         .failover_ns = 14 * S,
                                         .stop_ns = 60 * S,
                                         .start_ns = 360 * S,
                                         .limit_ns = 30 * S,
                                         .watch_ns = 20 * S};
static struct lease_row row;
static struct rows_member members[HOSTS];
static struct sync_summary files;
static struct drill_view view;
static struct drill drill;
static uint64_t now_ns;
static bool stalled, unreadable;

static void start_on(size_t host)
{
    row.version.epoch++;
    strcpy(row.holder, members[host].member.name);
    for (size_t i = 0; i < HOSTS; i++) {
        members[i].member.epoch_seen = row.version.epoch;
        members[i].reason = i == host ? ROWS_REASON_LEADS : ROWS_REASON_HELD;
        strcpy(members[i].role, i == host ? "leader" : "follower");
    }
}

static int set_up(void **state)
{
    (void)state;
    row = (struct lease_row){.state = LEASE_ROW_HELD, .ttl_ms = 10000};
    for (size_t i = 0; i < HOSTS; i++)
        members[i] = (struct rows_member){.member = {.name = {"abc"[i]}, .priority = 100}};
    view = (struct drill_view){.row = &row, .members = members, .count = HOSTS};
    files = (struct sync_summary){.mode = SYNC_MODE_ON, .snapshot = 7};
    now_ns = 100 * S;
    stalled = unreadable = false;
    start_on(A);
    return drill_plan(&times, false, &view, &files, &drill);
}

/* Steps each second. Returns the target of the next switchover, "ended", or "" when the time is over. */
static const char *run(unsigned seconds)
{
    for (; seconds > 0 && !drill.ended; seconds--) {
        row.version.counter += !stalled;
        now_ns += S;
        if (drill_step(&drill, unreadable ? NULL : &view, now_ns))
            return drill.kill.host ? "kill" : drill.move.to->name;
    }
    return drill.ended ? "ended" : "";
}

static void expect_request(const char *target, const char *outcome)
{
    assert_string_equal(run(60), target);
    view.facts.requests++;
    view.facts.request_epoch = row.version.epoch;
    view.facts.outcome = request_outcome_decode(outcome);
}

static void expect_move(size_t host)
{
    expect_request(members[host].member.name, "done");
    start_on(host);
}

/* @results: the first letter of each host's result. */
static void expect_end(const char *results, const char *leader, const char *reason)
{
    char actual[HOSTS + 1] = "";

    assert_string_equal(run(1000), "ended");
    for (size_t i = 0; i < HOSTS; i++)
        actual[i] = "upfs"[drill.hosts[i].result];
    assert_string_equal(actual, results);
    assert_string_equal(drill.leader, leader);
    assert_string_equal(drill.reason, reason);
    assert_int_equal(drill_passed(&drill), strcmp(results, "ppp") == 0);
}

static void expect_refusal(int code, const char *words)
{
    assert_int_equal(drill_plan(&times, false, &view, &files, &drill), code);
    assert_non_null(strstr(drill.reason, words));
    set_up(NULL);
}

static void test_refusals(void **state)
{
    (void)state;
    row.retired = true;
    expect_refusal(CLI_NO_LEADER, "retired");
    row.state = LEASE_ROW_FREE;
    expect_refusal(CLI_NO_LEADER, "no member leads");
    members[A].pace = ROWS_PACE_STOPPED;
    expect_refusal(CLI_NO_LEADER, "no member leads");
    members[A].reason = ROWS_REASON_STARTING;
    expect_refusal(CLI_FAILED, "not healthy");
    members[A].member.priority = 0;
    expect_refusal(CLI_FAILED, "could not return");
    members[A].member.cannot_claim = true;
    expect_refusal(CLI_FAILED, "could not return to a");
    view.facts.busy = true;
    expect_refusal(CLI_FAILED, "under way");
    strcpy(view.facts.sync_problem, "too large");
    expect_refusal(CLI_FAILED, "too large");
    row.syncs = true;
    files.mode = SYNC_MODE_UNKNOWN;
    expect_refusal(CLI_FAILED, "cannot be read");
    files.restore_asked = true;
    expect_refusal(CLI_FAILED, "restore");
}

static void test_no_move_to_a_host_that_cannot_claim(void **state)
{
    (void)state;
    members[B].member.cannot_claim = true;
    assert_int_equal(drill_plan(&times, false, &view, &files, &drill), CLI_OK);
    expect_move(C);
    expect_move(A);
    expect_end("pfp", "a", "");
}

static void test_no_move_while_a_job_runs(void **state)
{
    (void)state;
    strcpy(view.job, "backup.service");
    assert_string_equal(run(5000), "");
    view.job[0] = '\0';
    expect_request("b", OUTCOME_JOB_REFUSAL); /* the next job has just begun */
    expect_move(B);
    expect_move(C);
    expect_move(A);
    expect_end("ppp", "a", "");
}

static void test_interrupt_waits_for_no_lease_that_stays_free(void **state)
{
    (void)state;
    expect_request("b", "done");
    row.state = LEASE_ROW_FREE;
    stalled = true;
    drill_interrupt(&drill, "it was told to end");
    assert_string_equal(run(10), "");
    assert_string_equal(run(10), "ended");
}

/* The hosts that stopped and served next, and the number of starts that this took. */
static void expect_outage(size_t index, size_t cause, const char *from, const char *to, uint64_t starts)
{
    const struct drill_outage *o = &drill.outages[index];

    assert_ptr_equal(o->host, &drill.hosts[cause]);
    assert_string_equal(o->ends.from, from);
    assert_string_equal(o->ends.to, to);
    assert_int_equal(o->ends.to_epoch - o->ends.from_epoch, starts);
}

static void test_downtime_lasts_until_the_controller_is_healthy(void **state)
{
    (void)state;
    assert_int_equal(drill_worst_outage_ns(&drill), (3 * 74 + 2 * 50 + 360) * S);
    expect_move(B);
    run(5);
    members[B].reason = ROWS_REASON_STARTING;
    run(20);
    members[B].reason = ROWS_REASON_LEADS;
    expect_move(C);
    expect_move(A);
    expect_end("ppp", "a", "");
    expect_outage(0, B, "a", "b", 1);
    expect_outage(1, C, "b", "c", 1);
}

static void test_start_without_a_verdict_does_not_pass(void **state)
{
    (void)state;
    expect_move(B);
    members[B].reason = ROWS_REASON_UNPROVEN;
    expect_move(A);
    expect_move(C);
    expect_move(A);
    expect_end("pfp", "a", "");
    expect_outage(0, B, "a", "a", 2);
}

static void report_failed_start(size_t host, const char *cause)
{
    members[host].detail.known = true;
    members[host].detail.start = (struct member_start){.result = START_FAILED, .epoch = row.version.epoch};
    strcpy(members[host].detail.start.cause, cause);
    run(1);
}

static void test_first_failed_start_gets_its_final_cause(void **state)
{
    (void)state;
    expect_move(B);
    report_failed_start(B, "no check has passed");
    report_failed_start(B, "exit status 7");
    start_on(B);
    report_failed_start(B, "a lock file is left");
    assert_string_equal(drill.hosts[B].reason, "exit status 7");
}

static void test_target_that_loses_twice_fails(void **state)
{
    (void)state;
    expect_request("b", "done");
    start_on(C);
    expect_request("b", "done");
    start_on(A);
    expect_end("pfp", "a", "");
}

static void test_old_rows_prove_nothing(void **state)
{
    (void)state;
    expect_move(B);
    run(19);
    stalled = true;
    run(100);
    stalled = false;
    assert_string_equal(run(19), "");
    stalled = true;
    expect_end("uuu", "", "no renewal of the lease was seen");
}

static void test_failed_reads_blame_no_host(void **state)
{
    (void)state;
    expect_move(B);
    unreadable = true;
    run(100);
    unreadable = false;
    expect_move(C);
    unreadable = true;
    expect_end("upu", "", "the database could not be read");
    expect_outage(0, B, "a", "b", 1);
}

static void test_unwritten_request_is_repeated_a_few_times(void **state)
{
    (void)state;
    for (int i = 0; i < 5; i++)
        assert_string_equal(run(5), "b");
    strcpy(drill.move.error, "denied");
    expect_end("uuu", "a", "the switchover to b failed: denied");
}

static void test_interrupt_waits_for_an_open_request(void **state)
{
    (void)state;
    expect_request("b", "");
    drill_interrupt(&drill, "Ctrl-C");
    assert_string_equal(run(50), "");
    start_on(B);
    expect_move(A);
    expect_end("puu", "a", "Ctrl-C");
}

static void test_interrupted_watch_is_no_downtime(void **state)
{
    (void)state;
    expect_move(B);
    run(15);
    drill_interrupt(&drill, "Ctrl-C");
    expect_move(A);
    expect_end("puu", "a", "Ctrl-C");
    expect_outage(0, B, "a", "b", 1);
    expect_outage(1, A, "b", "a", 1);
}

static void test_late_request_blames_no_third_host(void **state)
{
    (void)state;
    expect_move(B);
    members[B].reason = ROWS_REASON_STARTING;
    expect_request("a", "done");
    start_on(C);
    view.facts.request_epoch++;
    run(2);
    start_on(A);
    expect_move(C);
    expect_move(A);
    expect_end("pfp", "a", "");
}

static void test_restart_in_place_is_not_repeated(void **state)
{
    (void)state;
    expect_request("b", "refused: files");
    start_on(A);
    expect_end("puu", "a", "the switchover to b failed: refused: files");
}

static void test_new_epoch_fails_only_a_host_that_has_started(void **state)
{
    (void)state;
    expect_move(B);
    strcpy(members[B].role, "acquiring");
    run(2);
    start_on(B);
    expect_move(C);
    strcpy(members[C].role, "promoting");
    run(2);
    strcpy(members[C].role, "acquiring");
    run(2);
    start_on(C);
    expect_move(A);
    expect_end("ppf", "a", "");
}

static void test_lost_first_host_ends_the_drill(void **state)
{
    (void)state;
    expect_move(B);
    expect_move(C);
    members[A].pace = ROWS_PACE_STOPPED;
    expect_end("fpp", "c", "");
}

static void test_no_fight_with_a_failback(void **state)
{
    (void)state;
    expect_move(B);
    run(2);
    view.facts.restarts++;
    start_on(C);
    expect_move(A);
    run(2);
    view.facts.restarts++;
    start_on(C);
    expect_end("uuu", "",
               "a restart or a failback came between; then another request is moving the controller");
}

static void test_hold_ends_the_drill_in_place(void **state)
{
    (void)state;
    expect_move(B);
    view.facts.hold = true;
    expect_end("uuu", "b", "an operator began a hold");
}

/* ---- --force-stop (R33) ---- */

#define PASSED DRILL_ANSWER_PREFIX "passed snapshot=9 hooks=1f: 12 ms"
#define FAILED " has failed, so no further host is tested"

static int set_up_forced(void **state)
{
    set_up(state);
    return drill_plan(&times, true, &view, &files, &drill);
}

static void test_forced_stop_on_each_host(void **state)
{
    (void)state;
    for (size_t host = A; host < HOSTS; host++) {
        expect_request("kill", PASSED);
        start_on(host);
        expect_move((host + 1) % HOSTS);
    }
    expect_end("ppp", "a", "");
    assert_int_equal(drill.snapshot, 9);
}

static void test_graceful_restart_is_no_pass(void **state)
{
    (void)state;
    expect_request("kill", "done: the controller was stopped, and starts again with epoch 2");
    start_on(A);
    expect_end("fuu", "a", "a" FAILED);
}

static void test_unanswered_forced_stop_is_no_pass(void **state)
{
    (void)state;
    expect_request("kill", "");
    start_on(A);
    expect_end("fuu", "a", "a" FAILED);
}

static void test_start_on_another_host_is_no_pass(void **state)
{
    (void)state;
    expect_request("kill", PASSED);
    start_on(B);
    expect_end("fuu", "b", "a" FAILED);
}

static void test_failed_fence_ends_the_kills(void **state)
{
    (void)state;
    expect_request("kill", PASSED);
    start_on(A);
    expect_move(B);
    expect_request("kill", DRILL_ANSWER_PREFIX "late snapshot=0 hooks=1f: 3000 ms");
    assert_string_equal(run(5), "");
    start_on(B);
    expect_move(A);
    expect_end("pfu", "a", "b" FAILED);
}

static void test_forced_stop_is_never_repeated(void **state)
{
    (void)state;
    assert_string_equal(run(60), "kill");
    expect_end("uuu", "a", "the request for a forced stop on a was not written");
}

static void test_interrupt_waits_for_the_forced_stop(void **state)
{
    (void)state;
    expect_request("kill", "");
    drill_interrupt(&drill, "told");
    assert_string_equal(run(10), "");
    view.facts.outcome = request_outcome_decode(PASSED);
    start_on(A);
    expect_end("puu", "a", "told");
}

static void test_no_kill_beside_a_lost_standby(void **state)
{
    (void)state;
    members[C].pace = ROWS_PACE_STOPPED;
    assert_int_equal(drill_plan(&times, true, &view, &files, &drill), CLI_OK);
    assert_int_equal(drill_kills(&drill) + drill_moves(&drill), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_refusals, set_up),
        cmocka_unit_test_setup(test_downtime_lasts_until_the_controller_is_healthy, set_up),
        cmocka_unit_test_setup(test_start_without_a_verdict_does_not_pass, set_up),
        cmocka_unit_test_setup(test_first_failed_start_gets_its_final_cause, set_up),
        cmocka_unit_test_setup(test_target_that_loses_twice_fails, set_up),
        cmocka_unit_test_setup(test_old_rows_prove_nothing, set_up),
        cmocka_unit_test_setup(test_failed_reads_blame_no_host, set_up),
        cmocka_unit_test_setup(test_unwritten_request_is_repeated_a_few_times, set_up),
        cmocka_unit_test_setup(test_interrupt_waits_for_an_open_request, set_up),
        cmocka_unit_test_setup(test_no_fight_with_a_failback, set_up),
        cmocka_unit_test_setup(test_interrupted_watch_is_no_downtime, set_up),
        cmocka_unit_test_setup(test_late_request_blames_no_third_host, set_up),
        cmocka_unit_test_setup(test_restart_in_place_is_not_repeated, set_up),
        cmocka_unit_test_setup(test_new_epoch_fails_only_a_host_that_has_started, set_up),
        cmocka_unit_test_setup(test_lost_first_host_ends_the_drill, set_up),
        cmocka_unit_test_setup(test_hold_ends_the_drill_in_place, set_up),
        cmocka_unit_test_setup(test_forced_stop_on_each_host, set_up_forced),
        cmocka_unit_test_setup(test_graceful_restart_is_no_pass, set_up_forced),
        cmocka_unit_test_setup(test_unanswered_forced_stop_is_no_pass, set_up_forced),
        cmocka_unit_test_setup(test_start_on_another_host_is_no_pass, set_up_forced),
        cmocka_unit_test_setup(test_failed_fence_ends_the_kills, set_up_forced),
        cmocka_unit_test_setup(test_forced_stop_is_never_repeated, set_up_forced),
        cmocka_unit_test_setup(test_interrupt_waits_for_the_forced_stop, set_up_forced),
        cmocka_unit_test_setup(test_no_kill_beside_a_lost_standby, set_up_forced),
        cmocka_unit_test_setup(test_no_move_to_a_host_that_cannot_claim, set_up),
        cmocka_unit_test_setup(test_no_move_while_a_job_runs, set_up),
        cmocka_unit_test_setup(test_interrupt_waits_for_no_lease_that_stays_free, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
