/* --orphan after sidecar, guardian and both supervisors were killed. The controller has no environment. */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/hook/hook.h"
#include "controller/proc/cgroup.h"
#include "controller/proc/pidref.h"
#include "controller/proc/tree.h"
#include "fixture.h"

static bool has_started(void)
{
    return strchr(file_text("pid"), '\n') != NULL;
}

static bool is_lost(void)
{
    return tree_any_lost(dir);
}

static uint64_t start_and_kill_supervisors(const char *cgroup)
{
    struct hook_facts facts = {.lease = "cmon", .member = "node1", .run_dir = dir, .state_dir = dir};
    struct hook_spec spec = {.kind = HOOK_PROMOTE,
                             .launcher = config.launcher,
                             .cgroup = cgroup,
                             .page_fd = -1,
                             .budget_ns = TIMEOUT_NS};
    struct tree tree;

    write_hook("promote", "env -i setsid sh -c 'echo $$; exec sleep 60' >$D/pid 2>&1 &");
    spec.path = in_dir("promote");
    assert_int_equal(hook_run_blocking(&spec, &facts, NULL, NULL), HOOK_OK);
    wait_until("the controller runs", has_started);
    assert_int_equal(tree_probe(dir, 0, &tree), TREE_RUNNING);
    pidref_kill(tree.outer, SIGSTOP); /* it would see the other's end */
    pidref_kill(tree.supervisor, SIGKILL);
    pidref_kill(tree.outer, SIGKILL);
    wait_until("the tree is lost", is_lost);
    uint64_t controller = pidref_from_pid(atoi(file_text("pid")));

    assert_true(pidref_alive(controller));
    return controller;
}

static int run_orphan(void)
{
    char command[512];

    snprintf(command, sizeof command, "$GUARDIAN --orphan cmon %s %s/unlocked", dir, dir);
    int status = system(command);

    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void test_orphan_kills_recorded_cgroup_as_root(void **state)
{
    char name[64], cgroup[CGROUP_PATH_MAX];

    (void)state;
    prepare_guardian();
    snprintf(name, sizeof name, "orphan-%d", (int)getpid());
    assert_int_equal(cgroup_create_base(name, cgroup), 0);
    uint64_t controller = start_and_kill_supervisors(cgroup);
    int code = run_orphan();
    bool survived = cgroup_populated(cgroup);

    pidref_kill(controller, SIGKILL);
    cgroup_remove(cgroup);
    assert_false(survived);
    assert_int_equal(code, 0);
}

/* Without a cgroup, only a check hook can confirm the stop. */
static void test_orphan_fails_without_confirmed_stop(void **state)
{
    (void)state;
    prepare_guardian();
    uint64_t controller = start_and_kill_supervisors(NULL);
    int code = run_orphan();

    pidref_kill(controller, SIGKILL);
    assert_int_equal(code, 1);
    start_guardian();
    arm(7, 0);
    wait_until("stopped", is_stopped);
    assert_int_equal(run_orphan(), 0);
}

int orphan_tests(void)
{
    const struct CMUnitTest tests[] = {
        FIXTURE_TEST(test_orphan_kills_recorded_cgroup_as_root),
        FIXTURE_TEST(test_orphan_fails_without_confirmed_stop),
    };

    return cmocka_run_group_tests_name("orphan", tests, NULL, NULL);
}
