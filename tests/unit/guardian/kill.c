/* Tests which processes the guardian kills, with real sessions, orphans and cgroups. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/record.h"
#include "controller/hook/hook.h"
#include "controller/proc/pidref.h"
#include "controller/proc/tree.h"
#include "controller/scan.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "fixture.h"
#include "util/run_dir.h"

static pid_t start_session(const char *const argv[])
{
    pid_t pid = fork();

    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* even if the test crashes */
        setsid();
        execv(argv[0], (char *const *)argv);
        _exit(127);
    }
    /* Wait until the child has its own session: pidref and session are read from outside. */
    for (int i = 0; i < 1000 && getsid(pid) != pid; i++)
        poll(NULL, 0, 1);
    return pid;
}

static bool is_alive(pid_t pid)
{
    return waitpid(pid, NULL, WNOHANG) == 0;
}

static void fence_now(uint64_t promote)
{
    atomic_store(&page->supervisors[0], promote);
    page_order_fence(page, 7);
    guardian_process_wake(&guardian_process);
    wait_until("stopped", is_stopped);
    assert_int_equal(page_disarm(page), PAGE_OK);
    page_clear_supervisors(page);
}

static void assert_process_exits(pid_t pid)
{
    uint64_t end = clocks_boot_ns() + TIMEOUT_NS;

    while (waitpid(pid, NULL, WNOHANG) == 0) {
        if (clocks_boot_ns() > end) {
            kill(pid, SIGKILL);
            fail_msg("process %d lives on", (int)pid);
        }
        poll(NULL, 0, 5);
    }
}

/* The pid of a finished promote hook may now belong to another process. */
static void test_reused_pid_is_not_killed(void **state)
{
    static const char *const argv[] = {"/bin/sleep", "600", NULL};
    pid_t unrelated = start_session(argv), promote = start_session(argv);

    (void)state;
    prepare_guardian();
    start_guardian();
    fence_now(pidref_from_pid(unrelated) - (UINT64_C(1) << 22)); /* the same number, started a tick earlier */
    assert_true(is_alive(unrelated));
    fence_now(pidref_from_pid(promote));
    assert_process_exits(promote);
    assert_true(is_alive(unrelated));
    kill(unrelated, SIGKILL);
    waitpid(unrelated, NULL, 0);
}

/* Starts an orphan that only its tags identify. Returns its pid once it runs. */
static pid_t start_tagged_orphan(const char *lease, const char *program)
{
    static const char body[] = "$1 & echo $! >\"$0\"; read x";
    char *argv[] = {(char *)"/bin/sh", (char *)"-c", (char *)body, in_dir("orphan"), (char *)program, NULL};
    char name[64], run_dir[256];
    int stdin_pipe[2];

    unlink(in_dir("orphan"));
    assert_int_equal(pipe2(stdin_pipe, O_CLOEXEC), 0);
    snprintf(name, sizeof name, "GALERA_LEASE_NAME=%s", lease);
    snprintf(run_dir, sizeof run_dir, "GALERA_LEASE_RUNDIR=%s", dir);
    pid_t leader = fork();

    if (leader == 0) {
        char *envp[] = {(char *)"PATH=/usr/bin:/bin",
                        (char *)"GALERA_LEASE_HOOK=promote",
                        name,
                        (char *)"GALERA_LEASE_MEMBER=node1",
                        run_dir,
                        NULL};

        setsid();
        dup2(stdin_pipe[0], 0);
        execve(argv[0], argv, envp);
        _exit(127);
    }
    for (int i = 0; i < 1000 && !strchr(file_text("orphan"), '\n'); i++)
        poll(NULL, 0, 5);
    close(stdin_pipe[0]);
    close(stdin_pipe[1]);
    assert_int_equal(waitpid(leader, NULL, 0), leader);
    return (pid_t)atoi(file_text("orphan"));
}

/* A tree whose supervisors were both killed: its record still shows "running". */
static void record_lost_tree(void)
{
    pid_t dead_pid = fork();
    char record[256];

    if (dead_pid == 0)
        for (;;)
            pause();
    uint64_t pidref = pidref_from_pid(dead_pid);

    snprintf(record, sizeof record, "%s", in_dir(RUN_TREE_PREFIX "0"));
    int fd = tree_record_open(record);

    assert_int_equal(tree_record_commit(fd, record, &(struct tree){.supervisor = pidref, .outer = pidref}),
                     0);
    close(fd);
    kill(dead_pid, SIGKILL);
    waitpid(dead_pid, NULL, 0);
    assert_int_equal(tree_probe_all(dir), TREE_LOST);
}

/* Only processes with the tags of this lease, member and run_dir die. The test reaps the orphans. */
static void test_lost_tree_is_killed_by_tags(void **state)
{
    (void)state;
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    prepare_guardian();
    start_guardian();
    record_lost_tree();
    pid_t foreign = start_tagged_orphan("cmon2", "sleep 600"),
          ours = start_tagged_orphan("cmon", "sleep 600");

    assert_true(is_alive(foreign) && is_alive(ours));
    fence_now(0);
    assert_process_exits(ours);
    assert_true(is_alive(foreign));
    kill(foreign, SIGKILL);
    waitpid(foreign, NULL, 0);
}

/* During an exec, a process has no environment that could identify it. */
static void test_process_is_killed_during_exec(void **state)
{
    static const char exec_loop[] = "#!/bin/sh\nexec $0\n";
    char run_dir[256];
    const char *const tags[] = {"GALERA_LEASE_NAME=cmon", run_dir, NULL};

    (void)state;
    snprintf(run_dir, sizeof run_dir, "GALERA_LEASE_RUNDIR=%s", dir);
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    assert_int_equal(fsio_replace(in_dir("again"), exec_loop, sizeof exec_loop - 1, 0755, false), 0);
    for (int round = 0; round < 200; round++) {
        pid_t ours = start_tagged_orphan("cmon", in_dir("again"));

        scan_kill(&(struct scan){.env_tags = tags});
        assert_process_exits(ours);
    }
}

/* Processes left by an earlier script in the promote directory could also start the controller. */
static void test_earlier_promote_parts_are_killed(void **state)
{
    static const char *const sleep_argv[] = {"/bin/sleep", "600", NULL};

    (void)state;
    prepare_guardian();
    start_guardian();
    pid_t first = start_session(sleep_argv), second = start_session(sleep_argv);

    atomic_store(&page->supervisors[1], pidref_from_pid(second));
    fence_now(pidref_from_pid(first));
    assert_process_exits(first);
    assert_process_exits(second);
    assert_true(atomic_load(&page->supervisors[1]) == 0);
}

/* A real promote hook, started by the launcher, dies before the fence hook runs. */
static void test_running_promote_is_killed(void **state)
{
    struct hook_facts facts = {.lease = "cmon",
                               .member = "node1",
                               .role = "leader",
                               .reason = "test",
                               .previous = "",
                               .run_dir = dir,
                               .state_dir = dir,
                               .promote_cgroup = "",
                               .epoch = 7};
    struct hook_spec spec = {.kind = HOOK_PROMOTE, .launcher = config.launcher, .budget_ns = 60 * S};
    struct hook_run run;
    char path[256];

    (void)state;
    write_hook("promote", "echo $$ >$D/promote-pid; touch $D/promoting; sleep 600");
    write_hook("fence", "[ ! -e /proc/$(cat $D/promote-pid) ] || echo promote-lives >>$D/log; rm -f $D/runs");
    prepare_guardian();
    start_guardian();
    arm(7, 3600 * S);
    spec.page_fd = page_fd;
    snprintf(path, sizeof path, "%s", in_dir("promote"));
    spec.path = path;
    assert_int_equal(hook_start(&run, &spec, &facts, NULL, NULL), 0);
    for (int i = 0; i < 1000 && !exists("promoting"); i++)
        poll(NULL, 0, 5);
    assert_int_equal(hook_dispatch(&run), HOOK_PENDING);
    assert_true(run.child.supervisor != 0 && atomic_load(&page->supervisors[0]) == run.child.supervisor);
    page_order_fence(page, 7);
    guardian_process_wake(&guardian_process);
    wait_until("stopped", is_stopped);
    bool survived = strstr(file_text("log"), "promote-lives") != NULL;

    if (survived)
        hook_deinit(&run); /* it would outlive us */
    assert_false(survived);
    enum hook_outcome outcome;

    while ((outcome = hook_dispatch(&run)) == HOOK_PENDING)
        poll(NULL, 0, 5);
    assert_int_equal(outcome, HOOK_FAILED);
    hook_deinit(&run);
    /* After the fence, no promote hook starts. */
    unlink(in_dir("promoting"));
    assert_int_equal(hook_run_blocking(&spec, &facts, NULL, NULL), HOOK_FAILED);
    assert_false(exists("promoting"));
}

/* If the cgroup is unavailable, a fence still runs outside it, but a promote does not. */
static void test_missing_cgroup_blocks_promote_but_not_fence(void **state)
{
    struct hook_facts facts = {.lease = "cmon",
                               .member = "node1",
                               .role = "leader",
                               .reason = "test",
                               .previous = "",
                               .run_dir = dir,
                               .state_dir = dir,
                               .promote_cgroup = "",
                               .epoch = 7};
    struct hook_spec spec = {.kind = HOOK_PROMOTE, .launcher = config.launcher, .budget_ns = 5 * S};
    char path[256], nowhere[256];

    (void)state;
    snprintf(nowhere, sizeof nowhere, "%s", in_dir("no-cgroup"));
    snprintf(config.guardian_cgroup, sizeof config.guardian_cgroup, "%s", nowhere);
    write_hook("promote", "touch $D/promoted");
    write_hook("fence", "touch $D/fenced; rm -f $D/runs");
    prepare_guardian();
    start_guardian();
    arm(7, 3600 * S);
    snprintf(path, sizeof path, "%s", in_dir("promote"));
    spec.path = path;
    spec.cgroup = nowhere;
    spec.page_fd = page_fd;
    assert_int_equal(hook_run_blocking(&spec, &facts, NULL, NULL), HOOK_FAILED);
    assert_false(exists("promoted"));
    page_order_fence(page, 7);
    guardian_process_wake(&guardian_process);
    wait_until("stopped", is_stopped);
    assert_true(exists("fenced"));
}

/*
 * No hook can start, or only the fence hook cannot. The processes in the controller's cgroup must still die.
 * The fake cgroup is a directory with pid lists, as on a kernel without cgroup.kill. The controller is in a
 * sub-cgroup. The kernel lists a process of another pid namespace as 0, which kill() would take for our
 * group.
 */
static void assert_guardian_kills_cgroup(const char *launcher, const char *fence)
{
    static const char *const sleep_argv[] = {"/bin/sleep", "600", NULL};
    char list[32];

    snprintf(config.launcher, sizeof config.launcher, "%s", launcher);
    write_hook("fence", fence);
    assert_int_equal(mkdir(in_dir("controller"), 0755), 0);
    snprintf(config.promote_cgroup, sizeof config.promote_cgroup, "%s", in_dir("controller"));
    prepare_guardian();
    start_guardian();
    pid_t controller = start_session(sleep_argv);
    int length = snprintf(list, sizeof list, "%d\n", (int)controller);

    assert_int_equal(mkdir(in_dir("controller/sub"), 0755), 0);
    assert_int_equal(fsio_replace(in_dir("controller/cgroup.procs"), "0\n", 2, 0644, false), 0);
    assert_int_equal(fsio_replace(in_dir("controller/sub/cgroup.procs"), list, (size_t)length, 0644, false),
                     0);
    assert_true(is_alive(controller));
    arm(7, 0);
    assert_process_exits(controller);
}

static void test_controller_is_killed_without_launcher(void **state)
{
    (void)state;
    assert_guardian_kills_cgroup("/nonexistent", DEFAULT_FENCE_BODY);
    assert_true(page_is_fencing(page));
    assert_false(is_stopped()); /* no check has confirmed the stop */
}

static void test_controller_is_killed_if_fence_hook_fails(void **state)
{
    (void)state;
    assert_guardian_kills_cgroup(getenv("LAUNCHER"), DEFAULT_FENCE_BODY "; exit 1");
    wait_until("stopped", is_stopped);
}

/*
 * The fence hook misses processes, such as the workers. Repeating it would not help, so they are killed long
 * before the last resort.
 */
static void test_controller_is_killed_if_fence_hook_misses_it(void **state)
{
    (void)state;
    config.kill_budget_ns = 60 * S;
    assert_guardian_kills_cgroup(getenv("LAUNCHER"), "true");
    assert_false(is_stopped()); /* the check hook only tests for the file */
    unlink(in_dir("runs"));
    wait_until("stopped", is_stopped);
}

/* The guardian hangs, as it does when its log or a hook is on an unreachable file system. */
static void test_controller_is_killed_before_guardian_hangs(void **state)
{
    (void)state;
    assert_guardian_kills_cgroup(getenv("LAUNCHER"), "kill -STOP $PPID; exec sleep 600");
    assert_true(guardian_runs());
    assert_false(is_stopped());
}

static void set_unit_events(const char *events)
{
    assert_int_equal(fsio_replace(in_dir("unit/cgroup.events"), events, strlen(events), 0644, false), 0);
}

/* A controller that systemd has started. Its cgroup is a directory that looks like one. */
static pid_t start_unit(void)
{
    static const char *const sleep_argv[] = {"/bin/sleep", "600", NULL};
    struct record_entry entry = {RECORD_PASSIVE, "a.service"};
    char text[256];
    pid_t controller = start_session(sleep_argv);
    int length = snprintf(text, sizeof text, "%d\n", (int)controller);

    assert_int_equal(mkdir(in_dir("unit"), 0755), 0);
    assert_int_equal(fsio_replace(in_dir("unit/cgroup.procs"), text, (size_t)length, 0644, false), 0);
    set_unit_events("populated 1\n");
    strcpy(entry.cgroup, in_dir("unit"));
    assert_int_equal(record_write(in_dir("."), RUN_UNIT_RECORD, &entry, 1), 0);
    touch(RUN_GATE);
    return controller;
}

static bool fenced_twice(void)
{
    const char *first = strstr(file_text("log"), "fence epoch");

    return first && strstr(first + 1, "fence epoch");
}

/* The controller is a unit of systemd: none of its processes is below us, and no hook is needed to end them.
 */
static void test_unit_is_killed(void **state)
{
    (void)state;

    prepare_guardian();
    start_guardian();
    pid_t controller = start_unit();

    arm(7, 0);
    assert_process_exits(controller);
    wait_until("another try: the check hook says that it is stopped, and its cgroup does not", fenced_twice);
    assert_false(exists(RUN_GATE));
    assert_false(is_stopped());
    set_unit_events("populated 0\n");
    wait_until("stopped", is_stopped);
}

/* Sidecar and guardian were both killed, and no sidecar starts again. */
static void test_orphan_kills_unit_once_lock_is_free(void **state)
{
    const char *const orphan_argv[] = {getenv("GUARDIAN"), "--orphan", "cmon", dir, dir, NULL};
    (void)state;

    pid_t controller = start_unit();
    _cleanup_(closep) int lock = open(in_dir("lock"), O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    assert_int_equal(flock(lock, LOCK_EX), 0);
    assert_process_exits(start_session(orphan_argv));
    assert_true(is_alive(controller)); /* the lock is still held */
    assert_int_equal(flock(lock, LOCK_UN), 0);
    pid_t orphan = start_session(orphan_argv);

    assert_process_exits(controller);
    set_unit_events("populated 0\n");
    assert_process_exits(orphan);
}

int kill_tests(void)
{
    const struct CMUnitTest tests[] = {
        FIXTURE_TEST(test_reused_pid_is_not_killed),
        FIXTURE_TEST(test_lost_tree_is_killed_by_tags),
        FIXTURE_TEST(test_process_is_killed_during_exec),
        FIXTURE_TEST(test_earlier_promote_parts_are_killed),
        FIXTURE_TEST(test_running_promote_is_killed),
        FIXTURE_TEST(test_missing_cgroup_blocks_promote_but_not_fence),
        FIXTURE_TEST(test_controller_is_killed_without_launcher),
        FIXTURE_TEST(test_controller_is_killed_if_fence_hook_fails),
        FIXTURE_TEST(test_controller_is_killed_if_fence_hook_misses_it),
        FIXTURE_TEST(test_controller_is_killed_before_guardian_hangs),
        FIXTURE_TEST(test_unit_is_killed),
        FIXTURE_TEST(test_orphan_kills_unit_once_lock_is_free),
    };

    return cmocka_run_group_tests_name("kill", tests, NULL, NULL);
}
