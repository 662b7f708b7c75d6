/*
 * hooks/process with real controllers: those that end on SIGTERM, those that resist, and what
 * check says after each. $LAUNCHER is the launcher, $HOOK the script.
 */
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "controller/command.h"
#include "hook/hook.h"
#include "proc/cgroup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/parse.h"

#define S UINT64_C(1000000000)

static char base_dir[] = "/tmp/galera-lease-process-XXXXXX";
static char output[4096];
static char names[3][48];                          /* unique, so that parallel runs do not fence each other */
static const char *lease, *cgroup, *role, *reason; /* of the next hook */

static void append_output(void *userdata, const char *line)
{
    (void)userdata;
    if (strlen(output) + strlen(line) + 2 < sizeof output)
        strcat(strcat(output, line), "|");
}

static enum hook_outcome quick_check(void)
{
    const struct command c = {.run_dir = base_dir,
                              .state_dir = base_dir,
                              .lease = lease,
                              .member = "node1",
                              .scan_rogue = command_rogue_possible(role, reason)};

    return command_known_running(&c) ? HOOK_OK : command_known_stopped(&c) ? HOOK_STOPPED : HOOK_NOT_RUN;
}

static enum hook_outcome run(enum hook_kind kind, uint64_t budget_ns)
{
    static const uint8_t nonce[16];
    struct hook_facts facts = {.lease = lease,
                               .member = "node1",
                               .role = role,
                               .reason = reason,
                               .previous = "",
                               .run_dir = base_dir,
                               .state_dir = base_dir,
                               .libexec_dir = getenv("LIBEXEC"),
                               .promote_cgroup = cgroup,
                               .epoch = 42,
                               .nonce = nonce};
    struct hook_spec spec = {.kind = kind,
                             .path = getenv("HOOK"),
                             .launcher = getenv("LAUNCHER"),
                             .cgroup =
                                 kind == HOOK_PROMOTE && strstr(cgroup, "/galera-lease/") ? cgroup : NULL,
                             .page_fd = -1,
                             .budget_ns = budget_ns};

    output[0] = '\0';
    if (kind != HOOK_CHECK)
        return hook_run_blocking(&spec, &facts, append_output, NULL);
    enum hook_outcome known = quick_check();
    enum hook_outcome outcome = hook_run_blocking(&spec, &facts, append_output, NULL);

    /* In every tested state, the built-in check must agree with the hook. */
    if (known != outcome)
        known = quick_check(); /* a process may have begun since */
    assert_true(known == HOOK_NOT_RUN || known == outcome);
    return outcome;
}

static void write_file(const char *name, unsigned mode, const char *text)
{
    char path[256];

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    assert_int_equal(fsio_replace(path, text, strlen(text), mode, false), 0);
}

static void command(const char *text)
{
    char line[512];

    snprintf(line, sizeof line, "COMMAND=\"%s\"\n", text);
    write_file("process.conf", 0600, line);
}

/* Waits until the controller has written base_dir/NAME, and returns the pid in it. */
static pid_t pid_in(const char *name)
{
    char path[256], text[32];
    uint64_t pid = 0;

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    for (int i = 0; i < 500; i++, poll(NULL, 0, 10)) {
        if (fsio_read(path, text, sizeof text, NULL) < 0 || !strchr(text, '\n'))
            continue;
        *strchr(text, '\n') = '\0';
        assert_int_equal(parse_u64(text, &pid), 0);
        return (pid_t)pid;
    }
    fail_msg("the controller never wrote %s", path);
    return 0;
}

static int alive(pid_t pid)
{
    char path[64], text[1024];

    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    return fsio_read(path, text, sizeof text, NULL) == 0 && !strstr(text, ") Z ") && !strstr(text, ") X ");
}

static int clean(void)
{
    char text[256];

    snprintf(text, sizeof text, "rm -f %s/*", base_dir);
    return system(text);
}

static int begin(void **state)
{
    (void)state;
    lease = names[0];
    cgroup = "";
    role = "leader";
    reason = "test";
    return clean();
}

static int finish(void **state)
{
    (void)state;
    cgroup = "";
    for (unsigned i = 0; i < 3; i++) {
        lease = names[i];
        run(HOOK_FENCE, 5 * S);
    }
    return 0;
}

static void test_demote_stops_controller_with_sigterm(void **state)
{
    (void)state;
    write_file("c", 0755,
               "#!/bin/sh\ntrap 'echo \"bye $GALERA_LEASE_EPOCH\"; kill $! 2>/dev/null; exit' TERM\n"
               "echo $$ >$GALERA_LEASE_RUNDIR/pid\nsleep 600 &\nwait\n");
    command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = pid_in("pid");

    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_DEMOTE, 5 * S), HOOK_OK);
    assert_false(alive(pid));
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    char path[256], text[64];

    snprintf(path, sizeof path, "%s/controller.log", base_dir);
    assert_int_equal(fsio_read(path, text, sizeof text, NULL), 0);
    assert_string_equal(text, "bye 42\n");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);     /* and again */
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_FAILED); /* never two */
    assert_non_null(strstr(output, "runs already"));
}

static const char ignores_sigterm[] =
    "#!/bin/sh\ntrap '' TERM INT HUP\n"
    "setsid sh -c '(setsid sh -c \"echo \\$\\$ >$GALERA_LEASE_RUNDIR/grandchild; "
    "while :; do sleep 600; done\" &)'\n"
    "echo $$ >$GALERA_LEASE_RUNDIR/pid\nwhile :; do sleep 600; done\n";

static void assert_stopped_despite_ignored_sigterm(enum hook_kind kind)
{
    assert_int_equal(clean(), 0);
    write_file("c", 0755, ignores_sigterm);
    command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = pid_in("pid"), grandchild = pid_in("grandchild");

    assert_true(alive(pid) && alive(grandchild));
    uint64_t start = clocks_boot_ns();

    assert_int_equal(run(kind, 4 * S), HOOK_OK);
    uint64_t took = clocks_boot_ns() - start;

    assert_false(alive(pid) || alive(grandchild));
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    if (kind == HOOK_DEMOTE) {
        assert_true(took >= 27 * S / 10); /* it gets 2.8 s, on a clock with steps of 10 ms */
    } else {
        assert_true(took < 27 * S / 10);
    }
}

static void test_demote_kills_if_sigterm_is_ignored(void **state)
{
    (void)state;
    assert_stopped_despite_ignored_sigterm(HOOK_DEMOTE);
}

static void test_fence_kills_at_once(void **state)
{
    (void)state;
    assert_stopped_despite_ignored_sigterm(HOOK_FENCE);
}

/* The controller is found by session, environment and maybe cgroup, but is signalled only once. */
static void test_sigterm_is_sent_once(void **state)
{
    char path[256], text[64];

    (void)state;
    write_file(
        "c", 0755,
        "#!/bin/sh\ntrap 'echo term >>$GALERA_LEASE_RUNDIR/terms' TERM\necho $$ >$GALERA_LEASE_RUNDIR/pid\n"
        "while [ ! -e $GALERA_LEASE_RUNDIR/terms ]; do sleep 0.05; done\nsleep 0.3\n");
    command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = pid_in("pid");

    assert_int_equal(run(HOOK_DEMOTE, 5 * S), HOOK_OK);
    assert_false(alive(pid));
    snprintf(path, sizeof path, "%s/terms", base_dir);
    assert_int_equal(fsio_read(path, text, sizeof text, NULL), 0);
    assert_string_equal(text, "term\n");
}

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
    pid_t pid = pid_in("pid");

    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_false(alive(pid));
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

/* In a real cgroup of its own, where this machine lets us. */
static void test_unmarked_process_is_found_in_cgroup(void **state)
{
    char base[CGROUP_PATH_MAX], slot[CGROUP_PATH_MAX];

    (void)state;
    if (cgroup_create_base(names[0], base) < 0 || cgroup_create_slot(base, "controller", slot) < 0)
        skip();
    cgroup = slot;
    assert_false(cgroup_populated(slot));
    write_file("c", 0755,
               "#!/bin/sh\n(exec env -i setsid sleep 600) &\necho $$ >$GALERA_LEASE_RUNDIR/pid\nwait\n");
    command("$GALERA_LEASE_STATEDIR/c");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_t pid = pid_in("pid");

    assert_true(cgroup_populated(slot));
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
    kill(pid, SIGKILL); /* what is left now has no mark and another session */
    role = "demoting";
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_false(cgroup_populated(slot));
    assert_stopped_despite_ignored_sigterm(HOOK_DEMOTE);
    assert_false(cgroup_populated(slot));
    rmdir(slot);
    rmdir(base);
}

/* Empty cgroups were removed. They are created again, and the controller runs in its own. */
static void test_removed_cgroup_is_created_again(void **state)
{
    char base[CGROUP_PATH_MAX], slot[CGROUP_PATH_MAX];

    (void)state;
    if (cgroup_create_base(names[0], base) < 0 || cgroup_create_slot(base, "controller", slot) < 0)
        skip();
    cgroup_remove(base);
    assert_int_equal(access(base, F_OK), -1);
    cgroup = slot;
    command("sleep 600");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    assert_true(cgroup_populated(slot));
    assert_int_equal(run(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    cgroup_remove(base);
}

/* The sidecar was started again from elsewhere: its cgroup is another one, and empty. */
static void test_controller_is_found_outside_empty_cgroup(void **state)
{
    (void)state;
    command("sleep 600");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    write_file("cgroup.procs", 0600, "");
    cgroup = base_dir;
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_DEMOTE, 5 * S), HOOK_OK);
    cgroup = "";
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

/* A program that wiped its environment is found by its session. */
static void test_unmarked_process_is_found_by_session(void **state)
{
    (void)state;
    command("env -i sh -c 'sleep 600 & wait'");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

/* The exit code of a check without a prior search for marks, as when a person or an older sidecar runs it. */
static int check_by_hand(void)
{
    char text[1024];

    snprintf(
        text, sizeof text,
        "env -i PATH=/usr/bin:/bin GALERA_LEASE_HOOK=check GALERA_LEASE_ROLE=follower GALERA_LEASE_NAME=%s "
        "GALERA_LEASE_LIBEXECDIR=$LIBEXEC "
        "GALERA_LEASE_MEMBER=node1 GALERA_LEASE_STATEDIR=%s GALERA_LEASE_RUNDIR=%s %s",
        lease, base_dir, base_dir, getenv("HOOK"));
    int status = system(text);

    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* A controller that our hooks did not start is found, even if the record says "stopped". */
static void test_rogue_controller_is_found(void **state)
{
    char text[512];

    (void)state;
    command("sleep 600");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    assert_int_equal(run(HOOK_DEMOTE, 5 * S), HOOK_OK);
    role = "follower";
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    snprintf(text, sizeof text,
             "env -i GALERA_LEASE_CONTROLLER=1 GALERA_LEASE_NAME=%s GALERA_LEASE_MEMBER=node1 "
             "GALERA_LEASE_STATEDIR=%s /usr/bin/setsid /bin/sleep 600 >/dev/null 2>&1 &",
             lease, base_dir);
    assert_int_equal(system(text), 0);
    for (int i = 0; i < 500 && run(HOOK_CHECK, 5 * S) == HOOK_STOPPED; i++)
        poll(NULL, 0, 10); /* until it has its environment */
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
    assert_int_equal(check_by_hand(), 0);
    role = "demoting";
    reason = "rogue";
    assert_int_equal(run(HOOK_DEMOTE, 5 * S), HOOK_OK);
    role = "follower";
    reason = "";
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(check_by_hand(), HOOK_CHECK_STOPPED);
}

/* A dot in a name is a dot. */
static void test_similar_lease_name_does_not_match(void **state)
{
    (void)state;
    command("sleep 600");
    lease = names[2];
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    write_file("process.started", 0600, ""); /* one directory serves both leases here */
    lease = names[1];
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(run(HOOK_FENCE, 5 * S), HOOK_OK);
    write_file("process.started", 0600, "");
    lease = names[2];
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK);
}

/* The stored pid now belongs to another process, after a reboot or a pid wraparound. */
static void test_reused_pid_is_not_killed(void **state)
{
    char boot[CLOCKS_BOOT_ID_SIZE], record[128], stat[1024];
    pid_t other = fork();
    unsigned long long start;

    (void)state;
    if (other == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* also when an assertion ends the test */
        setsid();
        for (;;)
            pause();
    }
    while (getsid(other) != other)
        poll(NULL, 0, 1);
    assert_int_equal(clocks_boot_id(boot), 0);
    snprintf(record, sizeof record, "/proc/%d/stat", (int)other);
    assert_int_equal(fsio_read(record, stat, sizeof stat, NULL), 0);
    assert_int_equal(
        sscanf(strrchr(stat, ')') + 2,
               "%*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu", &start),
        1);
    snprintf(record, sizeof record, "%s %d %llu\n", boot, (int)other, start);
    write_file("process.started", 0600, record);
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_OK); /* the record is believed when all of it fits */
    snprintf(record, sizeof record, "%s %d %llu\n", boot, (int)other, start - 1);
    write_file("process.started", 0600, record);
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    snprintf(record, sizeof record, "00000000-0000-0000-0000-000000000000 %d %llu\n", (int)other, start);
    write_file("process.started", 0600, record);
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
    assert_int_equal(run(HOOK_FENCE, 5 * S), HOOK_OK);
    assert_true(alive(other));
    kill(other, SIGKILL);
}

/* If LOG cannot be written, nothing starts, because a failed start would be invisible. */
static void test_unwritable_log_blocks_start(void **state)
{
    char path[256], text[64];

    (void)state;
    write_file("process.conf", 0600,
               "COMMAND='sh -c \"echo said; echo $$ >$GALERA_LEASE_RUNDIR/pid; exec sleep "
               "600\"'\nLOG=$GALERA_LEASE_STATEDIR/own.log\n");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_OK);
    pid_in("pid");
    snprintf(path, sizeof path, "%s/own.log", base_dir);
    assert_int_equal(fsio_read(path, text, sizeof text, NULL), 0);
    assert_string_equal(text, "said\n");
    snprintf(path, sizeof path, "%s/controller.log", base_dir);
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(run(HOOK_FENCE, 5 * S), HOOK_OK);
    write_file("process.conf", 0600, "COMMAND='sleep 600'\nLOG=/nonexistent/own.log\n");
    assert_int_equal(run(HOOK_PROMOTE, 5 * S), HOOK_FAILED);
    assert_non_null(strstr(output, "LOG: /nonexistent/own.log cannot be written"));
    assert_int_equal(run(HOOK_CHECK, 5 * S), HOOK_STOPPED);
}

static int set_up(void **state)
{
    static const char *const forms[] = {"unit-%d", "unit-%d.b", "unit-%dxb"};

    (void)state;
    for (unsigned i = 0; i < 3; i++)
        snprintf(names[i], sizeof names[i], forms[i], (int)getpid());
    return getenv("LAUNCHER") && getenv("HOOK") && mkdtemp(base_dir) ? 0 : -1;
}

static int tear_down(void **state)
{
    char text[256];

    (void)state;
    snprintf(text, sizeof text, "rm -rf %s", base_dir);
    return system(text);
}

#define T(f) cmocka_unit_test_setup_teardown(f, begin, finish)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(test_demote_stops_controller_with_sigterm),
        T(test_demote_kills_if_sigterm_is_ignored),
        T(test_fence_kills_at_once),
        T(test_sigterm_is_sent_once),
        T(test_new_child_is_found_by_recorded_pid),
        T(test_unmarked_process_is_found_in_cgroup),
        T(test_removed_cgroup_is_created_again),
        T(test_controller_is_found_outside_empty_cgroup),
        T(test_unmarked_process_is_found_by_session),
        T(test_similar_lease_name_does_not_match),
        T(test_reused_pid_is_not_killed),
        T(test_unwritable_log_blocks_start),
        T(test_rogue_controller_is_found),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
