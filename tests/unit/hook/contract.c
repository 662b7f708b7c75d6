/* Tests a hook's input and output, which hooks are refused, and who may write to a hook. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/proc/priority.h"
#include "util/clocks.h"
#include "fixture.h"

static void test_environment_follows_contract(void **state)
{
    (void)state;
    setenv("GALERA_LEASE_SECRET", "inherited", 1);
    write_hook("env", "env | grep ^GALERA | sort; echo stderr too >&2; exit 0");
    assert_int_equal(run_hook(HOOK_PROMOTE, "env", 5 * S), HOOK_OK);
    assert_non_null(strstr(output, "GALERA_LEASE_BUDGET_MS=5000|"));
    assert_non_null(
        strstr(output, "GALERA_LEASE_EPOCH=42|GALERA_LEASE_HOOK=promote|GALERA_LEASE_MEMBER=node1|"));
    assert_non_null(strstr(output, "GALERA_LEASE_NONCE=ab010000000000000000000000000000|"));
    assert_non_null(
        strstr(output, "GALERA_LEASE_PREVIOUS=node2|GALERA_LEASE_REASON=test|GALERA_LEASE_ROLE=leader|"));
    assert_non_null(strstr(output, "stderr too|"));
    assert_null(strstr(output, "SECRET"));
    assert_null(strstr(output, "GALERA_LEASE_EVENT"));
    assert_int_equal(run_hook(HOOK_NOTIFY, "env", 5 * S), HOOK_OK);
    assert_non_null(strstr(output, "GALERA_LEASE_ALARM=1|"));
    assert_non_null(
        strstr(output, "GALERA_LEASE_EVENT=rogue|GALERA_LEASE_FROM=follower|GALERA_LEASE_HOOK=notify|"));
}

/*
 * The search for tags runs only where a rogue controller is possible, because reading every process costs
 * CPU time.
 */
static void test_tags_are_scanned_only_where_rogue_is_possible(void **state)
{
    (void)state;
    write_hook("marked", "echo \"marked=${GALERA_LEASE_MARKED-?}\"; exit 3");
    assert_int_equal(run_hook(HOOK_CHECK, "marked", 5 * S), HOOK_STOPPED);
    assert_string_equal(output, "marked=?|");
    role = "follower";
    assert_int_equal(run_hook(HOOK_CHECK, "marked", 5 * S), HOOK_STOPPED);
    assert_string_equal(output, "marked=|");
    run_hook(HOOK_DEMOTE, "marked", 5 * S); /* it scans by itself, repeatedly */
    assert_string_equal(output, "marked=?|");
    role = "leader";
}

/* Own session, no descriptor of ours, no blocked or ignored signal. */
static void test_hook_inherits_no_descriptor_or_signal(void **state)
{
    (void)state;
    int leaked = open("/dev/null", O_RDONLY); /* not close-on-exec, on purpose */

    assert_true(leaked > 2);
    signal(SIGPIPE, SIG_IGN);
    write_hook("fresh",
               "ls /proc/self/fd | wc -l; set -- $(cat /proc/$$/stat); [ $6 = $$ ] && echo own session;"
               "exec sed -n 's/^SigBlk:.//p; s/^SigIgn:.//p' /proc/self/status");
    assert_int_equal(run_hook(HOOK_PROMOTE, "fresh", 5 * S), HOOK_OK);
    signal(SIGPIPE, SIG_DFL);
    close(leaked);
    char *masks = output + strlen("4|own session|");

    assert_int_equal(strncmp(output, "4|own session|", strlen("4|own session|")), 0);
    /* All of them, also the two that the C library keeps to itself. */
    assert_int_equal(strtoull(masks, &masks, 16), 0);
    assert_int_equal(strtoull(masks + 1, NULL, 16), 0);
}

/*
 * Hooks that stop or check get a raised priority. The controller does not, nor does any process that a hook
 * leaves running.
 */
static void test_only_urgent_hooks_get_priority(void **state)
{
    static const enum hook_kind urgent[] = {HOOK_DEMOTE, HOOK_FENCE, HOOK_CHECK};
    static const char print_nice[] = "read -r s </proc/$$/stat; set -- ${s##*) }; echo ${17}";
    char body[512], expected[64];

    (void)state;
    setpriority(PRIO_PROCESS, 0, 0);
    int before = getpriority(PRIO_PROCESS, 0);

    priority_raise();
    int raised = getpriority(PRIO_PROCESS, 0);

    assert_true(geteuid() != 0 || before != 0 || raised < 0);
    snprintf(body, sizeof body, "%s; sh -c '%s'", print_nice, print_nice);
    write_hook("nice", body);
    snprintf(expected, sizeof expected, "%d|%d|", raised, before);
    for (unsigned i = 0; i < sizeof urgent / sizeof urgent[0]; i++) {
        assert_int_equal(run_hook(urgent[i], "nice", 5 * S), HOOK_OK);
        assert_string_equal(output, expected);
    }
    snprintf(expected, sizeof expected, "%d|%d|", before, before);
    assert_int_equal(run_hook(HOOK_PROMOTE, "nice", 5 * S), HOOK_OK);
    assert_string_equal(output, expected);
    assert_int_equal(run_hook(HOOK_NOTIFY, "nice", 5 * S), HOOK_OK);
    assert_string_equal(output, expected);
    setpriority(PRIO_PROCESS, 0, before);
}

static void test_output_is_bounded(void **state)
{
    (void)state;
    write_hook("noise", "i=0; while [ $i -lt 1000 ]; do echo line $i; i=$((i+1)); done");
    assert_int_equal(run_hook(HOOK_PROMOTE, "noise", 10 * S), HOOK_OK);
    assert_int_equal(output_line_count, HOOK_LINES_MAX + 1 + HOOK_TAIL_LINES);
    write_hook("escape", "printf 'a\\033[2Jb\\nno newline'; head -c 2000 /dev/zero | tr '\\0' x");
    assert_int_equal(run_hook(HOOK_PROMOTE, "escape", 5 * S), HOOK_OK);
    assert_int_equal(strncmp(output, "a?[2Jb|no newlinexxx", 20), 0);
    assert_int_equal(output_line_count, 5); /* 2010 bytes in pieces of 511 */
    write_hook("endless", "exec yes");
    assert_int_equal(run_hook(HOOK_PROMOTE, "endless", S / 5), HOOK_TIMED_OUT);
}

static void test_missing_hook_is_not_run(void **state)
{
    (void)state;
    assert_int_equal(run_hook(HOOK_DEMOTE, "missing", S), HOOK_NOT_RUN);
    write_hook("noexec", "exit 0");
    char path[512];

    snprintf(path, sizeof path, "%s/noexec", base_dir);
    chmod(path, 0644);
    assert_int_equal(run_hook(HOOK_CHECK, "noexec", S),
                     HOOK_FAILED); /* 127 of the launcher, never "stopped" */
}

static unsigned exec_takes_ms;
int __real_execve(const char *path, char *const argv[], char *const envp[]);
int __wrap_execve(const char *path, char *const argv[], char *const envp[]);

/* In the child that becomes the launcher. */
int __wrap_execve(const char *path, char *const argv[], char *const envp[])
{
    poll(NULL, 0, (int)exec_takes_ms);
    return __real_execve(path, argv, envp);
}

/* No CPU is free, or the launcher's disk is slow: the loop goes on meanwhile. */
static void test_start_does_not_wait_for_exec(void **state)
{
    struct hook_run started;

    (void)state;
    write_hook("slow", "echo here");
    exec_takes_ms = 1500;
    uint64_t start_ns = clocks_boot_ns();

    assert_int_equal(start_or_run(HOOK_CHECK, "slow", 5 * S, &started, append_output), HOOK_PENDING);
    assert_true(clocks_boot_ns() - start_ns < S);
    while (hook_dispatch(&started) == HOOK_PENDING)
        poll(&(struct pollfd){.fd = started.child.pidfd, .events = POLLIN}, 1, 1000);
    hook_deinit(&started);
    exec_takes_ms = 0;
    assert_string_equal(output, "here|");
}

static void test_hook_writable_by_others_is_refused(void **state)
{
    char path[512], dir[512], reason[512] = "";

    (void)state;
    write_hook("safe/hook", "exit 0");
    snprintf(path, sizeof path, "%s/safe/hook", base_dir);
    snprintf(dir, sizeof dir, "%s/safe", base_dir);
    assert_int_equal(hook_verify(path, reason, sizeof reason), 0);
    assert_int_equal(hook_verify(dir, reason, sizeof reason), 0);
    chmod(path, 0775);
    assert_int_equal(hook_verify(path, reason, sizeof reason), 1);
    assert_non_null(strstr(reason, "writable only by its owner"));
    assert_int_equal(hook_verify(dir, reason, sizeof reason), 1);
    chmod(path, 0644);
    assert_int_equal(hook_verify(path, reason, sizeof reason), 1);
    assert_non_null(strstr(reason, "not an executable"));
    chmod(path, 0755);
    if (geteuid() == 0) {
        assert_int_equal(chown(path, 12345, 0), 0);
        assert_int_equal(hook_verify(path, reason, sizeof reason), 1);
        assert_int_equal(chown(path, 0, 0), 0);
    }
    chmod(dir, 0777);
    assert_int_equal(hook_verify(path, reason, sizeof reason), 1);
    assert_non_null(strstr(reason, "safe can be written by others"));
    chmod(dir, 01777);
    /* Sticky helps only where root owns the directory. */
    assert_int_equal(hook_verify(path, reason, sizeof reason), geteuid() == 0 ? 0 : 1);
    chmod(dir, 0755);
    unlink(path);
    assert_int_equal(hook_verify(path, reason, sizeof reason), 1);
    assert_int_equal(hook_verify(dir, reason, sizeof reason), 1);
    assert_non_null(strstr(reason, "no hook"));
}

int contract_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_environment_follows_contract),
        cmocka_unit_test(test_tags_are_scanned_only_where_rogue_is_possible),
        cmocka_unit_test(test_hook_inherits_no_descriptor_or_signal),
        cmocka_unit_test(test_only_urgent_hooks_get_priority),
        cmocka_unit_test(test_output_is_bounded),
        cmocka_unit_test(test_missing_hook_is_not_run),
        cmocka_unit_test(test_start_does_not_wait_for_exec),
        cmocka_unit_test(test_hook_writable_by_others_is_refused),
    };

    return cmocka_run_group_tests_name("contract", tests, NULL, NULL);
}
