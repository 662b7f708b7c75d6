/* All processes that a promote hook starts are tracked and can be killed, and their end is detected. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/proc/cgroup.h"
#include "controller/proc/pidref.h"
#include "controller/proc/tree.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/parse.h"
#include "fixture.h"
#include "util/run_dir.h"

/* Each script writes its pid to base_dir/escaped and keeps running. */
static const struct {
    const char *how, *body;
} daemon_forms[] = {
    {"in the background", "sh -c 'echo $$; exec sleep 600' &"},
    {"in another session", "setsid sh -c 'echo $$; exec sleep 600' &"},
    {"forked twice, without its environment",
     "(setsid sh -c '(exec env -i setsid sh -c \"echo \\$\\$; exec /bin/sleep 600\") & exit') &"},
    {"deaf, with children of its own",
     "sh -c 'trap \"\" TERM INT HUP; echo $$; sleep 600 & sleep 600 & sleep 600; :' &"},
};

static pid_t start_controller(const char *body)
{
    char text[1024], path[512], number[64];
    uint64_t pid = 0;

    snprintf(text, sizeof text, "exec >${0%%/*}/escaped 2>&1 </dev/null; %s", body);
    write_hook("starts", text);
    snprintf(path, sizeof path, "%s/escaped", base_dir);
    unlink(path);
    tree_remove_records(base_dir);
    assert_int_equal(run_hook(HOOK_PROMOTE, "starts", 5 * S), HOOK_OK);
    for (int i = 0; i < 1000; i++, poll(NULL, 0, 5))
        if (fsio_read(path, number, sizeof number, NULL) == 0 && strchr(number, '\n')) {
            *strchr(number, '\n') = '\0';
            assert_int_equal(parse_u64(number, &pid), 0);
            return (pid_t)pid;
        }
    fail_msg("the hook did not write its pid: %s", body);
    return 0;
}

static void assert_tree_stops(void)
{
    for (int i = 0; i < 1000 && tree_probe_all(base_dir) == TREE_RUNNING; i++)
        poll(NULL, 0, 5);
    assert_int_equal(tree_probe_all(base_dir), TREE_STOPPED);
}

static void test_daemonized_processes_are_killed(void **state)
{
    (void)state;
    for (unsigned i = 0; i < sizeof daemon_forms / sizeof daemon_forms[0]; i++) {
        uint64_t pidref = pidref_from_pid(start_controller(daemon_forms[i].body));

        assert_true(pidref_alive(pidref));
        assert_int_equal(tree_probe_all(base_dir), TREE_RUNNING);
        assert_int_equal(kill_trees(), TREE_STOPPED);
        assert_false(pidref_alive(pidref));
    }
}

/* The tree ends without an order, and its end is still recorded. */
static void test_exit_of_tree_is_recorded(void **state)
{
    (void)state;
    pid_t pid = start_controller(daemon_forms[2].body);

    assert_int_equal(tree_probe_all(base_dir), TREE_RUNNING);
    kill(pid, SIGKILL);
    assert_tree_stops();
}

/* If one supervisor is killed, the other kills the tree. */
static void test_tree_dies_with_either_supervisor(void **state)
{
    struct tree tree;

    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        uint64_t pidref = pidref_from_pid(start_controller(daemon_forms[2].body));

        assert_int_equal(tree_probe(base_dir, 0, &tree), TREE_RUNNING);
        assert_true(pidref_kill(i == 0 ? tree.supervisor : tree.outer, SIGKILL));
        assert_tree_stops();
        assert_false(pidref_alive(pidref));
    }
}

/* A stopped supervisor (for example, under a debugger) still obeys. */
static void test_suspended_supervisor_still_kills(void **state)
{
    struct tree tree;

    (void)state;
    uint64_t pidref = pidref_from_pid(start_controller(daemon_forms[0].body));

    assert_int_equal(tree_probe(base_dir, 0, &tree), TREE_RUNNING);
    assert_true(pidref_kill(tree.supervisor, SIGSTOP) && pidref_kill(tree.outer, SIGSTOP));
    assert_int_equal(kill_trees(), TREE_STOPPED);
    assert_false(pidref_alive(pidref));
}

/* With both supervisors killed, only their record is left. It does not show "stopped". */
static void test_tree_is_lost_without_both_supervisors(void **state)
{
    struct tree tree;

    (void)state;
    pid_t pid = start_controller(daemon_forms[2].body);

    assert_int_equal(tree_probe(base_dir, 0, &tree), TREE_RUNNING);
    pidref_kill(tree.outer, SIGSTOP); /* it would see the other's end */
    pidref_kill(tree.supervisor, SIGKILL);
    pidref_kill(tree.outer, SIGKILL);
    for (int i = 0; i < 1000 && tree_probe_all(base_dir) == TREE_RUNNING; i++)
        poll(NULL, 0, 5);
    assert_int_equal(tree_probe_all(base_dir), TREE_LOST);
    assert_true(pidref_alive(pidref_from_pid(pid)));
    kill(pid, SIGKILL);
}

/* While a controller runs, no second controller starts, whatever the hook does. */
static void test_promote_fails_while_tree_runs(void **state)
{
    (void)state;
    start_controller(daemon_forms[2].body);
    tree_remove_records(base_dir); /* keeps a running tree */
    assert_int_equal(run_hook(HOOK_PROMOTE, "starts", 5 * S), HOOK_FAILED);
    assert_non_null(strstr(output, "runs already"));
    assert_tree_stops(); /* a failed promote leaves no controller */
}

/*
 * The controller survives if it prints after its hook has ended, with no reader left. While the hook runs, no
 * output is lost.
 */
static void test_controller_survives_output_without_reader(void **state)
{
    (void)state;
    write_hook(
        "prints",
        "seq 3 | sed 's/^/line /'; (sleep 0.2; seq 20000; echo $? >${0%/*}/printed; exec sleep 600) &");
    tree_remove_records(base_dir);
    assert_int_equal(run_hook(HOOK_PROMOTE, "prints", 5 * S), HOOK_OK);
    assert_string_equal(output, "line 1|line 2|line 3|");
    char path[512], text[16] = "";

    snprintf(path, sizeof path, "%s/printed", base_dir);
    for (int i = 0; i < 1000 && !strchr(text, '\n'); i++, poll(NULL, 0, 5))
        if (fsio_read(path, text, sizeof text, NULL) < 0)
            text[0] = '\0';
    assert_string_equal(text, "0\n");
    assert_int_equal(tree_probe_all(base_dir), TREE_RUNNING);
    for (int i = 0; i < 1000 && strcmp(text, "20000\n") != 0; i++, poll(NULL, 0, 5))
        fsio_read_end(FSIO_PATH(base_dir, "controller.log"), text, sizeof "20000\n");
    assert_string_equal(text, "20000\n");
    assert_int_equal(kill_trees(), TREE_STOPPED);
}

/*
 * The supervisor must test for a kill between two reads, even if its pipe is never empty. The test fills a
 * large pipe, and lets the kernel send the kill when the first output is forwarded.
 */
static void test_output_does_not_delay_kill(void **state)
{
    static const char flood[1 << 20];
    char path[64];
    struct tree tree;
    int unread = 0;

    (void)state;
    write_hook("floods", "echo $$; exec sleep 600");
    tree_remove_records(base_dir);
    assert_int_equal(start_or_run(HOOK_PROMOTE, "floods", 5 * S, &last_run, append_output), HOOK_PENDING);
    while (hook_dispatch(&last_run) == HOOK_PENDING && !output[0])
        poll(NULL, 0, 1);
    assert_int_equal(tree_probe(base_dir, 0, &tree), TREE_RUNNING);
    snprintf(path, sizeof path, "/proc/%d/fd/1", atoi(output));
    int pipe_fd = open(path, O_RDWR | O_CLOEXEC), forwarded = last_run.child.out_fd;

    assert_int_equal(fcntl(forwarded, F_SETPIPE_SZ, sizeof flood), sizeof flood);
    assert_int_equal(fcntl(pipe_fd, F_SETPIPE_SZ, sizeof flood), sizeof flood);
    assert_int_equal(fcntl(forwarded, F_SETOWN, pidref_pid(tree.supervisor)), 0);
    assert_int_equal(fcntl(forwarded, F_SETSIG, TREE_KILL_SIGNAL), 0);
    assert_int_equal(fcntl(forwarded, F_SETFL, O_NONBLOCK | O_ASYNC), 0);
    assert_int_equal(write(pipe_fd, flood, sizeof flood), sizeof flood);
    assert_tree_stops();
    assert_int_equal(ioctl(pipe_fd, FIONREAD, &unread), 0);
    close(pipe_fd);
    hook_deinit(&last_run);
    assert_in_range(unread, sizeof flood / 2, sizeof flood);
}

static void freeze(const char *cgroup, bool frozen)
{
    char command[CGROUP_PATH_MAX + 32];

    snprintf(command, sizeof command, "echo %d >%s/cgroup.freeze", frozen, cgroup);
    assert_int_equal(system(command), 0);
}

/* A frozen cgroup holds the new process, so that the test can kill it before its first instruction. */
static void test_promote_survives_kill_at_fork_as_root(void **state)
{
    char cgroup[CGROUP_PATH_MAX], path[512];
    const char *name = strrchr(base_dir, '/') + 1;
    struct hook_spec spec = {.kind = HOOK_PROMOTE,
                             .path = path,
                             .launcher = getenv("LAUNCHER"),
                             .cgroup = cgroup,
                             .page_fd = -1,
                             .budget_ns = 10 * S};
    enum hook_outcome outcome;

    (void)state;
    write_hook("where", "grep ^0:: /proc/self/cgroup");
    snprintf(path, sizeof path, "%s/where", base_dir);
    output[0] = '\0';
    assert_int_equal(cgroup_create_base(name, cgroup), 0);
    freeze(cgroup, true);
    assert_int_equal(
        hook_start(&last_run, &spec, &(struct hook_facts){.run_dir = base_dir}, append_output, NULL), 0);
    for (int i = 0; i < 5000 && !cgroup_populated(cgroup); i++)
        poll(NULL, 0, 1);
    cgroup_kill(cgroup);
    freeze(cgroup, false);
    while ((outcome = hook_dispatch(&last_run)) == HOOK_PENDING)
        poll(NULL, 0, 1);
    hook_deinit(&last_run);
    cgroup_remove(cgroup);
    assert_int_equal(outcome, HOOK_OK);
    assert_non_null(strstr(output, name));
}

static void test_lost_part_does_not_hide_running_part(void **state)
{
    const uint64_t gone = pidref_make(getpid(), 1); /* this process did not start then */
    char path[512];
    struct tree tree;

    (void)state;
    start_controller(daemon_forms[2].body);
    snprintf(path, sizeof path, "%s/" RUN_TREE_PREFIX "1", base_dir);
    int fd = tree_record_open(path);

    assert_int_equal(tree_record_commit(fd, path, &(struct tree){gone, gone}), 0);
    close(fd);
    enum tree_state before = tree_probe_all(base_dir);

    assert_true(tree_any_lost(base_dir));
    assert_int_equal(kill_trees(), TREE_LOST);
    unlink(path);
    assert_int_equal(before, TREE_RUNNING);
    assert_int_equal(tree_probe(base_dir, 0, &tree), TREE_STOPPED);
}

static void test_no_record_is_beyond_the_count(void **)
{
    char dir[512];

    snprintf(dir, sizeof dir, "%s/counted", base_dir);
    assert_int_equal(tree_count_parts(dir), TREE_MAX); /* it cannot be read */
    assert_int_equal(fsio_mkdir_p(dir, 0700), 0);
    assert_int_equal(tree_count_parts(dir), 0);
    assert_int_equal(fsio_replace(tree_record_path(dir, 11, (char[PATH_MAX]){}), "", 0, 0600, false), 0);
    assert_int_equal(fsio_replace(tree_record_path(dir, 2, (char[PATH_MAX]){}), "", 0, 0600, false), 0);
    assert_int_equal(tree_count_parts(dir), 12);
    for (int i = 0; i < 300; i++)
        assert_int_equal(fsio_replace(FORMAT(PATH_MAX, "%s/other.%d", dir, i), "", 0, 0600, false), 0);
    assert_int_equal(tree_count_parts(dir), TREE_MAX);
}

int tree_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_daemonized_processes_are_killed),
        cmocka_unit_test(test_exit_of_tree_is_recorded),
        cmocka_unit_test(test_tree_dies_with_either_supervisor),
        cmocka_unit_test(test_suspended_supervisor_still_kills),
        cmocka_unit_test(test_tree_is_lost_without_both_supervisors),
        cmocka_unit_test(test_promote_fails_while_tree_runs),
        cmocka_unit_test(test_controller_survives_output_without_reader),
        cmocka_unit_test(test_promote_survives_kill_at_fork_as_root),
        cmocka_unit_test(test_output_does_not_delay_kill),
        cmocka_unit_test(test_lost_part_does_not_hide_running_part),
        cmocka_unit_test(test_no_record_is_beyond_the_count),
    };

    return cmocka_run_group_tests_name("tree", tests, NULL, NULL);
}
