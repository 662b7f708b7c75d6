/* Gate, probe and kill, without systemd. $HOOK is hooks/systemd. */
#include <poll.h>
#include <signal.h>
#include <string.h>

#include "controller/unit.h"
#include "fixture.h"
#include "controller/proc/pidref.h"
#include "controller/systemd/health.h"
#include "util/run_dir.h"

#define LEAVE_CGROUP "echo 0 >$CGROUPS/session-1.scope/cgroup.procs; "

static void write_record(enum record_kind kind_of_b, uint64_t main_of_b)
{
    struct record_entry entries[] = {
        {RECORD_PASSIVE, "a.timer"}, {RECORD_PASSIVE, "a.service"}, {kind_of_b, "b.service", main_of_b}};

    cgroup_path("session-1.scope");
    strcpy(entries[1].cgroup, cgroup_path("a.service"));
    strcpy(entries[2].cgroup, cgroup_path("b.service"));
    assert_int_equal(record_write(run_dir, RUN_UNIT_RECORD, entries, 3), 0);
}

static void kill_until_stopped(void)
{
    assert_int_equal(unit_probe(run_dir), CONTROLLER_RUNNING);
    for (int ms = 0; ms < 2000 && unit_probe(run_dir) != CONTROLLER_STOPPED; ms++) {
        unit_kill(run_dir);
        poll(NULL, 0, 1);
    }
    assert_int_equal(unit_probe(run_dir), CONTROLLER_STOPPED);
}

static void test_every_unit_of_the_set_is_killed(void **state)
{
    (void)state;
    uint64_t a = spawn("a.service", SLEEPER), b = spawn("b.service/nested", SLEEPER),
             other = spawn("c.service", SLEEPER);

    write_record(RECORD_DAEMON, 0);
    assert_true(unit_known_running(run_dir));
    kill_until_stopped();
    wait_exit(a);
    wait_exit(b);
    assert_true(pidref_alive(other));
    wait_exit(spawn("c.service", "rmdir $CGROUPS/b.service/nested; echo $$"));
}

static void test_open_gate_does_not_count_as_stopped(void **state)
{
    (void)state;
    assert_false(unit_known_stopped(run_dir)); /* no record */
    write_record(RECORD_PASSIVE, 0);
    assert_int_equal(unit_gate_open(run_dir, 7), 0);
    assert_false(unit_known_stopped(run_dir));
    kill_until_stopped();
    assert_true(unit_known_stopped(run_dir));
}

static void test_child_in_another_cgroup_is_killed(void **state)
{
    (void)state;
    write_record(RECORD_PASSIVE, 0);
    uint64_t child = spawn("a.service", "sh -c '" LEAVE_CGROUP SLEEPER "' & wait");

    kill_until_stopped();
    wait_exit(child);
}

static void test_scope_is_followed_after_first_process_ends(void **state)
{
    (void)state;
    uint64_t first = spawn("session-1.scope", SLEEPER);

    write_record(RECORD_DAEMON, first);
    unit_track_escaped(run_dir);
    uint64_t daemon = spawn("session-1.scope", SLEEPER);

    pidref_kill(first, SIGKILL);
    wait_exit(first);
    kill_until_stopped();
    wait_exit(daemon);
}

static void test_administrator_session_is_not_killed(void **state)
{
    (void)state;
    uint64_t shell = spawn("session-1.scope", "sleep 0.02; " SLEEPER),
             main = spawn("session-1.scope", SLEEPER);

    write_record(RECORD_DAEMON, main);
    kill_until_stopped();
    assert_false(pidref_alive(main));
    assert_true(pidref_alive(shell));
}

static void test_unit_without_process_needs_its_stop_command(void **state)
{
    (void)state;
    write_record(RECORD_EXTERNAL, 0);
    assert_int_equal(unit_probe(run_dir), CONTROLLER_UNKNOWN);
    uint64_t stop = spawn("b.service", "echo $$; until [ -e go ]; do sleep 0.01; done; : >done");

    unit_kill(run_dir);
    write_file("go", "");
    wait_exit(stop);
    assert_true(file_exists("done"));
}

static void test_records_are_removed_only_after_stop(void **state)
{
    (void)state;
    write_record(RECORD_PASSIVE, 0);
    spawn("a.service", SLEEPER);
    unit_remove_records(run_dir);
    kill_until_stopped();
    unit_remove_records(run_dir);
    spawn("a.service", SLEEPER); /* without a lease, after disable */
    assert_int_equal(unit_probe(run_dir), CONTROLLER_STOPPED);
}

static void test_detached_units_are_left_alone(void **state)
{
    (void)state;
    uint64_t inside = spawn("a.service", SLEEPER), escaped = spawn("session-1.scope", SLEEPER);

    write_record(RECORD_DAEMON, escaped);
    unit_track_escaped(run_dir);
    assert_int_equal(unit_gate_open(run_dir, 7), 0);
    assert_int_equal(unit_detach(run_dir), 0);
    unit_kill(run_dir);
    assert_int_equal(unit_probe(run_dir), CONTROLLER_STOPPED);
    assert_true(unit_gate_is_open(run_dir)); /* its jobs must start until the drop-ins are gone */
    unit_remove_records(run_dir);
    assert_false(unit_is_detached(run_dir));
    assert_int_equal(unit_probe(run_dir), CONTROLLER_STOPPED);
    unit_kill(run_dir);
    poll(NULL, 0, 50);
    assert_true(pidref_alive(inside) && pidref_alive(escaped));
}

static void test_damaged_record_is_unknown(void **state)
{
    (void)state;
    write_record(RECORD_PASSIVE, 0);
    wait_exit(spawn("c.service", "echo nonsense >>" RUN_UNIT_RECORD "; echo $$"));
    assert_int_equal(unit_probe(run_dir), CONTROLLER_UNKNOWN);
}

/* The name is invalid, so the hook does not query systemd. */
static bool hook_exits_with(const char *hook, int code)
{
    char script[512];

    snprintf(script, sizeof script,
             "rm -f code.*; GALERA_LEASE_HOOK=%s GALERA_LEASE_ROLE=fenced GALERA_LEASE_UNIT=a+ "
             "GALERA_LEASE_RUNDIR=$PWD "
             "GALERA_LEASE_BUDGET_MS=5000 \"$HOOK\" >output; : >code.$?; echo $$",
             hook);
    wait_exit(spawn("hook", script));
    snprintf(script, sizeof script, "code.%d", code);
    return file_exists(script);
}

/* 0.7.0 writes a cgroup into the first line. */
static void test_hook_fences_by_the_record(void **state)
{
    (void)state;
    write_record(RECORD_PASSIVE, 0);
    uint64_t a =
        spawn("a.service", "printf '%s\\n' $CGROUPS/a.service a+.service >" RUN_UNIT_NAMES "; " SLEEPER);

    assert_true(hook_exits_with("check", 0));
    assert_true(hook_exits_with("fence", 0));
    wait_exit(a);
    assert_true(hook_exits_with("check", 3));
}

static void test_check_fails_without_a_record_of_its_unit(void **state)
{
    (void)state;
    assert_true(hook_exits_with("check", 1));
    write_file(RUN_UNIT_NAMES, "\na+.service\n");
    assert_true(hook_exits_with("check", 1));
    write_record(RECORD_PASSIVE, 0);
    assert_true(hook_exits_with("check", 3));
    write_file(RUN_UNIT_NAMES, "\nother.service\n");
    assert_true(hook_exits_with("check", 1));
}

int driver_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_every_unit_of_the_set_is_killed),
        TEST(test_open_gate_does_not_count_as_stopped),
        TEST(test_child_in_another_cgroup_is_killed),
        TEST(test_scope_is_followed_after_first_process_ends),
        TEST(test_administrator_session_is_not_killed),
        TEST(test_unit_without_process_needs_its_stop_command),
        TEST(test_records_are_removed_only_after_stop),
        TEST(test_detached_units_are_left_alone),
        TEST(test_damaged_record_is_unknown),
        TEST(test_hook_fences_by_the_record),
        TEST(test_check_fails_without_a_record_of_its_unit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
