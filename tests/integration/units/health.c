/* When a set counts as running, and what its record contains. */
#include <libgen.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "controller/systemd/drop_in.h"
#include "controller/unit.h"
#include "fixture.h"
#include "controller/proc/pidref.h"
#include "controller/systemd/environment.h"
#include "controller/systemd/package.h"
#include "controller/systemd/stop_request.h"
#include "controller/systemd/track.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/subprocess.h"
#include "util/run_dir.h"

static struct health health;

static enum health_state assess(void)
{
    assert_int_equal(health_assess(&set, run_dir, &health), 0);
    assert_int_equal(health_save(&health, run_dir), 0);
    return health.state;
}

static void crash(uint64_t process)
{
    pidref_kill(process, SIGKILL);
    wait_exit(process);
}

static void test_children_do_not_hide_a_dead_daemon(void **state)
{
    (void)state;
    struct unit_info *u = add_unit("cron.service");
    uint64_t main = spawn(u->id, "sleep 600 & " SLEEPER);

    u->main_pid = (uint64_t)pidref_pid(main);
    assert_int_equal(assess(), HEALTH_RUNNING);
    u->active_state = "deactivating"; /* an administrator's stop takes its time */
    assert_int_equal(assess(), HEALTH_RUNNING);
    crash(main);
    assert_false(unit_known_running(run_dir));
    assert_int_equal(assess(), HEALTH_EXIT_PENDING);
    u->main_pid = 0;
    u->active_state = "failed";
    u->exec_main_code = CLD_KILLED;
    u->exec_main_status = SIGKILL;
    assert_int_equal(assess(), HEALTH_DEAD);
    assert_string_equal(health.text, "cron.service: killed by signal 9");
    assert_int_equal(unit_probe(run_dir), CONTROLLER_RUNNING);
}

static void test_sysv_daemon_is_found_by_its_pid_file(void **state)
{
    (void)state;
    add_unit("monit.service")->remain_after_exit = true;
    uint64_t helper = spawn("monit.service", SLEEPER);
    uint64_t main = spawn("monit.service", "echo $$ >monit.pid; sleep 600 & " SLEEPER);

    assert_int_equal(assess(), HEALTH_RUNNING);
    crash(helper);
    assert_int_equal(assess(), HEALTH_RUNNING);
    crash(main);
    assert_int_equal(assess(), HEALTH_DEAD);
}

static uint64_t stopped_after_answer;

/* A systemd that stops the first unit just after its first answer. */
int fake_read_units(struct unit_set *units, struct manager *manager,
                    const char *names) __asm__("__wrap_unit_set_read");
int fake_read_units(struct unit_set *units, struct manager *manager, const char *names)
{
    (void)manager;
    (void)names;
    if (pidref_alive(stopped_after_answer))
        crash(stopped_after_answer);
    else
        units->units[0].active_state = "inactive";
    return 0;
}

static void test_stop_just_after_the_answer_is_no_crash(void **state)
{
    (void)state;
    struct unit_info *u = add_unit("forked.service");

    stopped_after_answer = spawn(u->id, SLEEPER);
    assert_int_equal(assess(), HEALTH_RUNNING);
    assert_int_equal(health_read(&(struct manager){}, u->id, run_dir, &set, &health), 0);
    assert_int_equal(health.state, HEALTH_DEAD);
    assert_int_equal(stop_request_of(u), STOP_REQUESTED_IF_JOB);
}

static void test_worker_may_exit_but_not_fail(void **state)
{
    (void)state;
    struct unit_info *target = add_unit("a.target"), *worker = add_unit("w.service");

    worker->part_of = target->id;
    worker->active_state = "activating"; /* it waits for its Restart= */
    assert_int_equal(assess(), HEALTH_RUNNING);
    worker->result = "exit-code";
    assert_int_equal(assess(), HEALTH_DEAD);
    worker->result = "success";
    worker->active_state = "inactive";
    assert_int_equal(assess(), HEALTH_DEAD);
    add_unit("w.socket")->triggers = worker->id;
    assert_int_equal(assess(), HEALTH_RUNNING);
}

static void test_waiting_timer_counts_as_running(void **state)
{
    (void)state;
    struct unit_info *timer = add_unit("a.timer");

    timer->triggers = "a.service";
    add_unit("a.service")->active_state = "failed";
    assert_int_equal(assess(), HEALTH_RUNNING);
    timer->active_state = "inactive";
    assert_int_equal(assess(), HEALTH_DEAD);
}

static void test_failed_stop_command_does_not_confirm_stop(void **state)
{
    (void)state;
    struct unit_info *u = add_unit("stack.service");

    u->remain_after_exit = true;
    assert_int_equal(assess(), HEALTH_DEAD); /* the risk was not accepted */
    u->active_state = "failed";
    u->exec_start = "/usr/bin/docker compose up -d";
    assess();
    assert_int_equal(health.entries[0].kind, RECORD_EXTERNAL);
    u->active_state = "inactive";
    assess();
    assert_int_equal(unit_probe(run_dir), CONTROLLER_STOPPED);
}

static void test_daemon_that_dies_at_its_start_frees_the_lease(void **state)
{
    (void)state;
    struct unit_info *u = add_unit("a.service");

    u->remain_after_exit = true;
    assert_int_equal(assess(), HEALTH_DEAD);
    u->active_state = "failed"; /* ExecStop= has found no process to kill */
    assess();
    assert_int_equal(unit_probe(run_dir), CONTROLLER_STOPPED);
}

static void test_daemon_may_replace_itself(void **state)
{
    (void)state;
    add_unit("a.service")->remain_after_exit = true;
    uint64_t first = spawn("a.service", "echo $$ >a.pid; " SLEEPER);

    assert_int_equal(assess(), HEALTH_RUNNING);
    uint64_t second = spawn("a.service", "echo $$ >a.pid; sleep 1.1; " SLEEPER);

    crash(first);
    assert_int_equal(assess(), HEALTH_RUNNING);
    assert_int_equal(health.entries[0].main, second);
}

static void test_set_of_skipped_workers_is_dead(void **state)
{
    (void)state;
    struct unit_info *target = add_unit("a.target"), *worker = add_unit("w.service");

    worker->part_of = target->id;
    worker->active_state = "inactive";
    worker->condition_timestamp = 1;
    assert_int_equal(assess(), HEALTH_DEAD);
    add_unit("a.service")->main_pid = (uint64_t)pidref_pid(spawn("a.service", SLEEPER));
    assert_int_equal(assess(), HEALTH_RUNNING);
}

/* Writes the drop-in of --accept-risk, in a /etc/systemd that only this process sees. */
static void accept_risk(const struct unit_info *u)
{
    char path[PATH_MAX], text[DROP_IN_SIZE];

    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("none", "/etc/systemd", "tmpfs", 0, NULL), 0);
    drop_in_format_gate(&(struct drop_in_settings){"app", run_dir, .accept_risk = true}, &set, u, text);
    drop_in_format_path(u->id, path);
    assert_int_equal(fsio_mkdir_public(dirname(strdupa(path))), 0);
    assert_int_equal(fsio_replace(path, text, strlen(text), 0644, false), 0);
}

static void test_oneshot_outlives_its_helper(void **state)
{
    (void)state;
    struct unit_info *u = add_unit("address.service");
    uint64_t helper = spawn(u->id, SLEEPER);

    u->type = "oneshot";
    u->remain_after_exit = true;
    accept_risk(u);
    assert_int_equal(assess(), HEALTH_RUNNING);
    crash(helper);
    assert_int_equal(waitpid(pidref_pid(helper), NULL, 0), pidref_pid(helper));
    assert_int_equal(assess(), HEALTH_RUNNING);
    assert_int_equal(umount("/etc/systemd"), 0);
}

static void test_only_a_stop_job_is_a_requested_stop(void **state)
{
    enum { UNKNOWN = 0, BEFORE = 1, LEFT_ACTIVE = 2, AFTER = 3 }; /* when the main process ended */
    static const struct {
        const char *id, *state, *result, *job, *notify;
        uint64_t main_exit_us;
        enum stop_request expected;
        struct unit_info rest;
    } rows[] = {
        {"a.service", "inactive", "success", "", "none", AFTER, STOP_REQUESTED},
        {"a.service", "failed", "exit-code", "", "none", AFTER, STOP_REQUESTED, {.exec_main_status = 143}},
        {"a.service", "failed", "timeout", "", "none", AFTER, STOP_REQUESTED, {.runtime_max_us = UINT64_MAX}},
        {"a.service", "failed", "timeout", "", "none", AFTER, STOP_UNREQUESTED, {.runtime_max_us = 5}},
        {"a.service", "failed", "watchdog", "", "main", AFTER, STOP_UNREQUESTED},
        {"a.service", "failed", "oom-kill", "", "none", AFTER, STOP_UNREQUESTED},
        {"a.service", "inactive", "success", "", "none", BEFORE, STOP_UNREQUESTED},
        {"a.service", "activating", "signal", "restart", "none", BEFORE, STOP_UNREQUESTED},
        {"a.service", "inactive", "success", "", "main", AFTER, STOP_REQUESTED_IF_JOB},
        {"a.service", "deactivating", "success", "stop", "main", AFTER, STOP_REQUESTED},
        {"a.service", "inactive", "success", "", "none", UNKNOWN, STOP_REQUESTED_IF_JOB},
        {"a.service", "inactive", "success", "", "none", AFTER, STOP_UNREQUESTED, {.stop_when_unneeded = 1}},
        {"a.service", "inactive", "success", "", "none", BEFORE, STOP_REQUESTED, {.remain_after_exit = 1}},
        {"a.service", "active", "success", "", "none", BEFORE, STOP_UNREQUESTED, {.remain_after_exit = 1}},
        {"a.target", "inactive", "", "", "", UNKNOWN, STOP_REQUESTED},
        {"a.timer", "inactive", "success", "", "", UNKNOWN, STOP_REQUESTED, {.remain_after_elapse = 1}},
        {"a.timer", "inactive", "success", "", "", UNKNOWN, STOP_UNREQUESTED},
        {"a.socket", "failed", "service-start-limit-hit", "", "", UNKNOWN, STOP_REQUESTED_IF_JOB},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct unit_info u = rows[i].rest;

        u.id = rows[i].id;
        u.active_state = rows[i].state;
        u.result = rows[i].result;
        u.notify_access = rows[i].notify;
        u.active_exit_us = LEFT_ACTIVE;
        u.exec_main_exit_us = rows[i].main_exit_us;
        strcpy(u.job_type, rows[i].job);
        if (stop_request_of(&u) != rows[i].expected)
            fail_msg("row %zu", i);
    }
}

static void test_only_a_requested_restart_of_a_tracked_unit_gets_grace(void **state)
{
    static const struct {
        const char *active, *sub, *job;
        enum track_state before, wanted;
    } rows[] = {
        {"active", "running", "", TRACK_DOWN, TRACK_UP},
        {"reloading", "reload", "reload", TRACK_UP, TRACK_RELOADING},
        {"deactivating", "stop", "restart", TRACK_UP, TRACK_RESTARTING},
        {"activating", "start", "start", TRACK_RESTARTING, TRACK_RESTARTING},
        {"activating", "start", "start", TRACK_DOWN, TRACK_DOWN},
        {"activating", "auto-restart", "restart", TRACK_UP, TRACK_DOWN},
        {"active", "running", "stop", TRACK_UP, TRACK_DOWN},
        {"failed", "failed", "", TRACK_RESTARTING, TRACK_DOWN},
    };
    struct unit_info *u = add_unit("proxy.service");

    (void)state;
    assert_int_equal(track_assess(u, TRACK_UP, false), TRACK_DOWN);
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        u->active_state = rows[i].active;
        u->sub_state = rows[i].sub;
        strcpy(u->job_type, rows[i].job);
        assert_int_equal(track_assess(u, rows[i].before, true), rows[i].wanted);
    }
}

static void test_version_is_that_of_the_units_package(void **state)
{
    static const char *const names[] = {"systemd-journald.service", "systemd-journald", "getty@tty1.service"};
    char wanted[64], found[64];

    (void)state;
    assert_int_equal(subprocess_run(ARGV("dpkg-query", "-W", "-f", "${Version}", "systemd"),
                                    SUBPROCESS_STDOUT(wanted, sizeof wanted, 30000)),
                     0);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        assert_true(package_read_version(names[i], found, sizeof found));
        assert_string_equal(found, wanted);
    }
    assert_true(package_read_version("home-made.service", found, sizeof found));
    assert_string_equal(found, "");
}

static void test_stop_is_held_only_before_any_stop_has_returned(void **state)
{
    struct unit_info *u = add_unit("a.service"), *other = add_unit("b.service");

    (void)state;
    u->active_state = "deactivating";
    assert_false(package_stop_can_be_held(&set, u)); /* a crash */
    strcpy(u->job_type, "restart");
    assert_false(package_stop_can_be_held(&set, u));
    strcpy(u->job_type, "stop");
    assert_true(package_stop_can_be_held(&set, u));
    other->active_state = "inactive";
    assert_false(package_stop_can_be_held(&set, u));
}

static void test_root_runs_in_no_environment_of_another_user(void **state)
{
    struct unit_info *u = add_unit("a.service");
    char file[] = "/run/galera-lease-test-XXXXXX";
    int fd = mkstemp(file);

    (void)state;
    u->environment_files = file;
    bool plain = environment_is_safe_for_root(u, "/missing");
    bool writable = fchmod(fd, 0660) < 0 || environment_is_safe_for_root(u, "/missing");
    bool preloads = fchmod(fd, 0600) < 0 || dprintf(fd, "LD_PRELOAD=/srv/a.so\n") < 0 ||
                    environment_is_safe_for_root(u, "/missing");

    close(fd);
    unlink(file);
    assert_true(plain && !writable && !preloads);
    assert_false(environment_is_safe_for_root(u, "/tmp/missing"));
    u->environment = "A=1 LD_LIBRARY_PATH=/srv";
    assert_false(environment_is_safe_for_root(u, "/missing"));
}

int health_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_children_do_not_hide_a_dead_daemon),
        TEST(test_sysv_daemon_is_found_by_its_pid_file),
        TEST(test_stop_just_after_the_answer_is_no_crash),
        TEST(test_worker_may_exit_but_not_fail),
        TEST(test_waiting_timer_counts_as_running),
        TEST(test_failed_stop_command_does_not_confirm_stop),
        TEST(test_daemon_that_dies_at_its_start_frees_the_lease),
        TEST(test_daemon_may_replace_itself),
        TEST(test_set_of_skipped_workers_is_dead),
        TEST(test_oneshot_outlives_its_helper),
        TEST(test_only_a_stop_job_is_a_requested_stop),
        TEST(test_only_a_requested_restart_of_a_tracked_unit_gets_grace),
        TEST(test_version_is_that_of_the_units_package),
        TEST(test_stop_is_held_only_before_any_stop_has_returned),
        TEST(test_root_runs_in_no_environment_of_another_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
