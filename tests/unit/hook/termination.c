/* Tests how a hook ends (timeout, failure, death of its parent), and which processes are killed then. */
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/proc/tree.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/parse.h"
#include "fixture.h"

#define STUCK_HOOKS_MAX 8 /* no hook starts once this many killed hooks have not ended */

static pid_t read_pid(const char *name)
{
    char path[512], text[32];
    uint64_t pid;

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    assert_int_equal(fsio_read(path, text, sizeof text, NULL), 0);
    text[strcspn(text, "\n")] = '\0';
    assert_int_equal(parse_u64(text, &pid), 0);
    return (pid_t)pid;
}

/* True if the process is gone, or is a zombie. */
static int await_death(pid_t pid)
{
    char path[64], text[1024];

    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    for (int i = 0; i < 500; i++) {
        if (fsio_read(path, text, sizeof text, NULL) < 0 || strstr(text, ") Z ") || strstr(text, ") X "))
            return 1;
        poll(NULL, 0, 10); /* no race-free event reports the end of a foreign orphan */
    }
    return 0;
}

static void test_timeout_kills_all_processes(void **state)
{
    (void)state;
    /* The child ignores TERM and has a process group of its own. */
    write_hook("hang",
               "set -m; sh -c 'trap \"\" TERM; echo $$ >$GALERA_LEASE_RUNDIR/pid; sleep 600; :' & wait");
    uint64_t start = clocks_boot_ns();

    assert_int_equal(run_hook(HOOK_DEMOTE, "hang", 2 * S), HOOK_TIMED_OUT);
    uint64_t took = clocks_boot_ns() - start;

    assert_true(took >= 2 * S && took < 5 * S);
    assert_true(await_death(read_pid("pid")));
}

/*
 * A hanging fence script uses only its share of the budget, so the other scripts still run. Demote scripts do
 * not split their budget, because a fence follows if one hangs.
 */
static void test_hanging_fence_part_uses_only_its_share(void **state)
{
    long second, last;

    (void)state;
    write_hook("stop/30-hangs", "exec sleep 600");
    write_hook("stop/20-stops", "echo $GALERA_LEASE_BUDGET_MS");
    write_hook("stop/10-too", "echo $GALERA_LEASE_BUDGET_MS");
    uint64_t start = clocks_boot_ns();

    assert_int_equal(run_as_last_run(HOOK_FENCE, "stop"), HOOK_TIMED_OUT);
    assert_true(clocks_boot_ns() - start < 4 * S);
    assert_string_equal(hook_part_name(&last_run), "30-hangs");
    hook_deinit(&last_run);
    assert_int_equal(sscanf(output, "20-stops:%ld|10-too:%ld|", &second, &last), 2);
    assert_true(second > 500 && second <= 5000 / 3); /* at most half of the remaining two thirds */
    assert_true(last > second && last <= 5000 * 2 / 3);
    assert_int_equal(run_hook(HOOK_DEMOTE, "stop", S / 2), HOOK_TIMED_OUT);
    assert_string_equal(output, "");
}

/* If the last script fails or times out, the processes of earlier scripts are killed too. */
static void test_failed_promote_leaves_no_process(void **state)
{
    static const struct {
        const char *last;
        enum hook_outcome outcome;
        uint64_t budget_ns;
    } failures[] = {{"exit 1", HOOK_FAILED, 5 * S}, {"exec sleep 600", HOOK_TIMED_OUT, 2 * S}};

    (void)state;
    for (unsigned i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        write_hook("start/10-begin",
                   "(sleep 600; echo started) >/dev/null 2>&1 & echo $! >$GALERA_LEASE_RUNDIR/pid");
        write_hook("start/20-more",
                   "(sleep 600; echo started) >/dev/null 2>&1 & echo $! >$GALERA_LEASE_RUNDIR/more");
        write_hook("start/30-last", failures[i].last);
        assert_int_equal(run_hook(HOOK_PROMOTE, "start", failures[i].budget_ns), failures[i].outcome);
        assert_true(await_death(read_pid("pid")));
        assert_true(await_death(read_pid("more")));
    }
}

static void test_successful_promote_keeps_children(void **state)
{
    (void)state;
    write_hook("leave", "sleep 600 >/dev/null 2>&1 & echo $! >$GALERA_LEASE_RUNDIR/pid");
    assert_int_equal(run_hook(HOOK_PROMOTE, "leave", 5 * S), HOOK_OK);
    pid_t pid = read_pid("pid");

    assert_int_equal(kill(pid, 0), 0);
    kill(pid, SIGKILL);
    /* The next promote starts nothing before the supervisor has recorded the stop. */
    for (int i = 0; i < 1000 && tree_probe_all(base_dir) == TREE_RUNNING; i++)
        poll(NULL, 0, 10);
    assert_int_equal(tree_probe_all(base_dir), TREE_STOPPED);
}

static bool is_dead(pid_t pid)
{
    char path[64], text[1024];

    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    return fsio_read(path, text, sizeof text, NULL) < 0 || strstr(text, ") Z ") || strstr(text, ") X ");
}

/* Waits for base_dir/NAME and returns the pid in it. */
static pid_t await_pid(const char *name)
{
    char path[512], text[32];
    uint64_t number = 0;

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    for (int i = 0; i < 1000; i++, poll(NULL, 0, 10))
        if (fsio_read(path, text, sizeof text, NULL) == 0 && strchr(text, '\n')) {
            *strchr(text, '\n') = '\0';
            assert_int_equal(parse_u64(text, &number), 0);
            return (pid_t)number;
        }
    fail_msg("the hook never wrote %s", path);
    return 0;
}

/*
 * A hook dies with its parent, because nothing else would wait for it or stop it. Its children survive,
 * except for promote: they would be a half-started controller.
 */
static void test_hook_dies_with_its_parent(void **state)
{
    static const enum hook_kind kinds[] = {HOOK_PROMOTE, HOOK_DEMOTE, HOOK_CHECK, HOOK_NOTIFY};

    (void)state;
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        write_hook(
            "long",
            "rm -f ${0%/*}/number; sleep 600 & echo $! >${0%/*}/started; echo $$ >${0%/*}/number; wait");
        pid_t sidecar = fork();

        if (sidecar == 0) {
            run_hook(kinds[i], "long", 600 * S);
            _exit(0);
        }
        pid_t hook = await_pid("number"), started = await_pid("started");

        assert_false(is_dead(hook));
        kill(sidecar, SIGKILL);
        assert_int_equal(waitpid(sidecar, NULL, 0), sidecar);
        for (int n = 0; n < 500 && !is_dead(hook); n++)
            poll(NULL, 0, 10);
        for (int n = 0; n < 500 && kinds[i] == HOOK_PROMOTE && !is_dead(started); n++)
            poll(NULL, 0, 10);
        bool ended = is_dead(hook), alive = !is_dead(started);

        kill(hook, SIGKILL);
        kill(started, SIGKILL);
        assert_true(ended);
        assert_int_equal(alive, kinds[i] != HOOK_PROMOTE);
        assert_int_equal(unlink(strcat(strcpy(output, base_dir), "/number")), 0);
    }
}

/*
 * Simulates processes that hang in the kernel and cannot be reaped. A tracer that never waits hides their
 * exit from their parent. It attaches to every pid in base_dir/held, and counts them.
 */
[[noreturn]] static void trace_without_waiting(atomic_uint *count)
{
    char path[512], text[4096];

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    snprintf(path, sizeof path, "%s/held", base_dir);
    for (;; poll(NULL, 0, 1)) {
        unsigned line = 0;

        if (fsio_read(path, text, sizeof text, NULL) < 0)
            continue;
        for (char *at = text, *end; (end = strchr(at, '\n')); at = end + 1)
            if (line++ == atomic_load(count) && ptrace(PTRACE_SEIZE, atoi(at), NULL, NULL) == 0)
                atomic_fetch_add(count, 1);
    }
}

/* Starts a hook, and kills it once the tracer has attached. */
static void start_stuck_hook(const atomic_uint *count, unsigned held)
{
    struct hook_run hook;

    assert_int_equal(start_or_run(HOOK_FENCE, "hangs", 600 * S, &hook, append_output), HOOK_PENDING);
    for (int n = 0; n < 1000 && atomic_load(count) < held; n++)
        poll(NULL, 0, 10);
    assert_int_equal(atomic_load(count), held);
    hook_deinit(&hook);
}

/* Killed hooks that do not end are tracked. While there are too many, no new hook starts. */
static void test_stuck_hooks_block_new_ones(void **state)
{
    atomic_uint *count = mmap(NULL, sizeof *count, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    (void)state;
    kill_trees();
    while (waitpid(-1, NULL, 0) > 0) /* supervisors of earlier tests */
        ;
    pid_t tracer = fork();

    if (tracer == 0)
        trace_without_waiting(count);
    write_hook("hangs", "echo $$ >>${0%/*}/held; exec sleep 600");
    write_hook("quick", "exit 0");
    /* Notify hooks leave the last slots to the hooks that stop the controller. */
    for (unsigned i = 0; i < STUCK_HOOKS_MAX; i++) {
        assert_int_equal(run_hook(HOOK_NOTIFY, "quick", 5 * S),
                         i < STUCK_HOOKS_MAX / 2 ? HOOK_OK : HOOK_NOT_RUN);
        start_stuck_hook(count, i + 1);
    }
    assert_int_equal(run_hook(HOOK_FENCE, "quick", 5 * S), HOOK_NOT_RUN);
    kill(tracer, SIGKILL);
    assert_int_equal(waitpid(tracer, NULL, 0), tracer);
    assert_int_equal(run_hook(HOOK_FENCE, "quick", 5 * S), HOOK_OK);
    assert_int_equal(run_hook(HOOK_NOTIFY, "quick", 5 * S), HOOK_OK);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* all of them are reaped */
    munmap(count, sizeof *count);
}

int termination_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_timeout_kills_all_processes),
        cmocka_unit_test(test_hanging_fence_part_uses_only_its_share),
        cmocka_unit_test(test_failed_promote_leaves_no_process),
        cmocka_unit_test(test_successful_promote_keeps_children),
        cmocka_unit_test(test_hook_dies_with_its_parent),
        cmocka_unit_test(test_stuck_hooks_block_new_ones),
    };

    return cmocka_run_group_tests_name("termination", tests, NULL, NULL);
}
