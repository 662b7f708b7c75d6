/* Which processes hooks/process finds as its controller, and which it leaves alone. */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/proc/cgroup.h"
#include "lib/c/process_hook.h"
#include "util/clocks.h"
#include "util/fsio.h"

/* The child has no session or environment of its own yet. It is found because promote has stored its pid. */
static void test_new_child_is_found_by_recorded_pid(void **state)
{
    char script[512];

    (void)state;
    snprintf(
        script, sizeof script,
        "#!/bin/sh\ncd %s || exit 1\nsleep 600 >/dev/null 2>&1 &\nread -r boot "
        "</proc/sys/kernel/random/boot_id\n"
        "set -- $(sed 's/.*) //' /proc/$!/stat)\necho \"$boot $! ${20}\" >process.started\necho $! >pid\n",
        base_dir);
    write_file("begin", 0755, script);
    snprintf(script, sizeof script, "%s/begin", base_dir);
    assert_int_equal(system(script), 0);
    pid_t pid = wait_pid_file("pid");

    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_false(is_alive(pid));
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

/* In a real cgroup of its own, if this machine allows that. */
static void test_untagged_process_is_found_in_cgroup(void **state)
{
    char base[CGROUP_PATH_MAX], slot[CGROUP_PATH_MAX];

    (void)state;
    if (cgroup_create_base(lease_names[0], base) < 0 || cgroup_create_slot(base, "controller", slot) < 0)
        skip();
    next_hook.cgroup = slot;
    assert_false(cgroup_populated(slot));
    write_file("c", 0755,
               "#!/bin/sh\n(exec env -i setsid sleep 600) &\necho $$ >$GALERA_LEASE_RUNDIR/pid\nwait\n");
    set_command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = wait_pid_file("pid");

    assert_true(cgroup_populated(slot));
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
    kill(pid, SIGKILL); /* what is left now has no tag and another session */
    next_hook.role = "demoting";
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_false(cgroup_populated(slot));
    assert_stopped_despite_ignored_sigterm(HOOK_DEMOTE);
    assert_false(cgroup_populated(slot));
    rmdir(slot);
    rmdir(base);
}

/* The sidecar was restarted in another cgroup, so its controller cgroup is new and empty. */
static void test_controller_is_found_outside_empty_cgroup(void **state)
{
    (void)state;
    set_command("sleep 600");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    write_file("cgroup.procs", 0600, "");
    next_hook.cgroup = base_dir;
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_DEMOTE, 5 * S), HOOK_OK);
    next_hook.cgroup = "";
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

/* A program that wiped its environment is found by its session. */
static void test_untagged_process_is_found_by_session(void **state)
{
    (void)state;
    set_command("env -i sh -c 'sleep 600 & wait'");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

/* A dot in a lease name is not a wildcard. */
static void test_similar_lease_name_does_not_match(void **state)
{
    (void)state;
    set_command("sleep 600");
    next_hook.lease = lease_names[2];
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    write_file("process.started", 0600, ""); /* one directory serves both leases here */
    next_hook.lease = lease_names[1];
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(run_hook(HOOK_FENCE, 5 * S), HOOK_OK);
    write_file("process.started", 0600, "");
    next_hook.lease = lease_names[2];
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
}

/* The stored pid now belongs to another process, after a reboot or a pid wraparound. */
static void test_reused_pid_is_not_killed(void **state)
{
    char boot[CLOCKS_BOOT_ID_SIZE], record[128], stat[1024];
    pid_t other_pid = fork();
    unsigned long long start;

    (void)state;
    if (other_pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* also when an assertion ends the test */
        setsid();
        for (;;)
            pause();
    }
    while (getsid(other_pid) != other_pid)
        poll(NULL, 0, 1);
    assert_int_equal(clocks_boot_id(boot), 0);
    snprintf(record, sizeof record, "/proc/%d/stat", (int)other_pid);
    assert_int_equal(fsio_read(record, stat, sizeof stat, NULL), 0);
    assert_int_equal(
        sscanf(strrchr(stat, ')') + 2,
               "%*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu", &start),
        1);
    snprintf(record, sizeof record, "%s %d %llu\n", boot, (int)other_pid, start);
    write_file("process.started", 0600, record);
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK); /* the record counts if all fields match */
    snprintf(record, sizeof record, "%s %d %llu\n", boot, (int)other_pid, start - 1);
    write_file("process.started", 0600, record);
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    snprintf(record, sizeof record, "00000000-0000-0000-0000-000000000000 %d %llu\n", (int)other_pid, start);
    write_file("process.started", 0600, record);
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(run_hook(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_true(is_alive(other_pid));
    kill(other_pid, SIGKILL);
}

/* The exit code of a check without a prior search for tags, as when a person or an older sidecar runs it. */
static int run_check_directly(void)
{
    char text[1024];

    snprintf(
        text, sizeof text,
        "env -i PATH=/usr/bin:/bin GALERA_LEASE_HOOK=check GALERA_LEASE_ROLE=follower GALERA_LEASE_NAME=%s "
        "GALERA_LEASE_LIBEXECDIR=$LIBEXEC "
        "GALERA_LEASE_MEMBER=node1 GALERA_LEASE_STATEDIR=%s GALERA_LEASE_RUNDIR=%s %s",
        next_hook.lease, base_dir, base_dir, getenv("HOOK"));
    int status = system(text);

    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* A controller that our hooks did not start is found, even if the record has "stopped". */
static void test_rogue_controller_is_found(void **state)
{
    char text[512];

    (void)state;
    set_command("sleep 600");
    assert_int_equal(run_hook(HOOK_PROMOTE, 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_DEMOTE, 5 * S), HOOK_OK);
    next_hook.role = "follower";
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    snprintf(text, sizeof text,
             "env -i GALERA_LEASE_CONTROLLER=1 GALERA_LEASE_NAME=%s GALERA_LEASE_MEMBER=node1 "
             "GALERA_LEASE_STATEDIR=%s /usr/bin/setsid /bin/sleep 600 >/dev/null 2>&1 &",
             next_hook.lease, base_dir);
    assert_int_equal(system(text), 0);
    for (int i = 0; i < 500 && run_hook(HOOK_CHECK, 5 * S) == HOOK_STOPPED; i++)
        poll(NULL, 0, 10); /* until it has its environment */
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run_check_directly(), 0);
    next_hook.role = "demoting";
    next_hook.reason = "rogue";
    assert_int_equal(run_hook(HOOK_DEMOTE, 5 * S), HOOK_OK);
    next_hook.role = "follower";
    next_hook.reason = "";
    assert_int_equal(run_hook(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(run_check_directly(), HOOK_EXIT_STOPPED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_new_child_is_found_by_recorded_pid),
        TEST(test_untagged_process_is_found_in_cgroup),
        TEST(test_controller_is_found_outside_empty_cgroup),
        TEST(test_untagged_process_is_found_by_session),
        TEST(test_similar_lease_name_does_not_match),
        TEST(test_reused_pid_is_not_killed),
        TEST(test_rogue_controller_is_found),
    };

    return cmocka_run_group_tests(tests, process_hook_group_setup, process_hook_group_teardown);
}
