/*
 * galera-lease-launch: the last step before a hook runs.
 *
 *     galera-lease-launch [--cgroup DIR] [--with-parent PID] [--record FILE --report-fd N]
 *         [--page-fd N --epoch E] [--urgent yes | --nice N] [--seek-marked yes] -- /path/to/executable
 *
 * It gives the hook its own session and cgroup, and default signals. A promote hook also gets supervisors
 * (supervise.h), and runs only if the guardian's page still allows this epoch to start. The sidecar has
 * threads, so it cannot do this itself between fork and exec.
 *
 * A parked launcher (controller/proc/parked.h) gets these arguments later, and keeps the user's context.
 */
#include <errno.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/guardian/device.h"
#include "controller/guardian/page.h"
#include "controller/guardian/runner.h"
#include "controller/guardian/supervise.h"
#include "controller/proc/child.h"
#include "controller/proc/priority.h"
#include "util/clocks.h"
#include "util/compat.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"

[[noreturn]] static void die(int code, const char *what, const char *detail)
{
    fprintf(stderr, "galera-lease-launch: %s %s: %s\n", what, detail, strerror(errno));
    exit(code);
}

/*
 * Any process may have removed an empty cgroup. A controller never starts outside its cgroup, because killing
 * it would be less reliable. A hook that stops or checks runs anyway. It may then leave processes behind, but
 * that is better than leaving the controller running.
 */
static void join_cgroup(const char *dir, bool starts_controller)
{
    const char *procs = FSIO_PATH(dir, "cgroup.procs");
    char parent[PATH_MAX];

    if (fsio_write_kernel_file(procs, "0") == 0)
        return;
    snprintf(parent, sizeof parent, "%s", dir);
    mkdir(dirname(parent), 0755); /* a cleanup may have removed the parent, too */
    mkdir(dir, 0755);
    errno = -fsio_write_kernel_file(procs, "0");
    if (errno == 0)
        return;
    if (starts_controller)
        die(CHILD_EXIT_SETUP, "cannot join", dir);
    fprintf(stderr, "galera-lease-launch: cannot join %s: %s, going on outside of it\n", dir,
            strerror(errno));
}

/*
 * Uses the raw system call. The C library refuses to change its two internal signals, and its posix_spawn
 * leaves them ignored. All zeroes is the default action on every architecture.
 */
static void reset_signals(void)
{
    const uint64_t default_action[16] = {};
    sigset_t none;

    for (int s = 1; s < NSIG; s++)
        syscall(SYS_rt_sigaction, s, default_action, NULL, NSIG / 8);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/*
 * Waits until the guardian reports whether the watchdog runs. Otherwise sidecar and guardian could be killed
 * after the controller starts, but before the watchdog is armed.
 */
static void await_watchdog(const struct page *page)
{
    struct page_clock clock = {};
    unsigned state = DEVICE_UNTRIED;
    bool current = false;

    while (!current && page_read(page, &clock).state == PAGE_STATE_ARMED) {
        state = page_get_watchdog(page, &current);
        if (!current)
            clocks_sleep(2 * NS_PER_MS);
    }
    if (!current || state == DEVICE_ARMED || page->config.watchdog == PAGE_WATCHDOG_AUTOMATIC)
        return; /* if the lease is ending, page_request_start() refuses */
    fprintf(stderr, "galera-lease-launch: watchdog = \"required\", and %s cannot be used: %s\n",
            page->config.watchdog_device, device_state_text(state));
    exit(CHILD_EXIT_SETUP);
}

static void require_start_allowed(int fd, uint64_t epoch)
{
    struct page *page;

    if (page_map(fd, &page) < 0)
        die(CHILD_EXIT_SETUP, "cannot map", "the guardian's page");
    if (page->config.watchdog != PAGE_WATCHDOG_OFF)
        await_watchdog(page);
    if (!page_request_start(page, getppid(), epoch)) {
        fprintf(stderr, "galera-lease-launch: epoch %llu may not start any more: the lease is ending\n",
                (unsigned long long)epoch);
        exit(CHILD_EXIT_FORBIDDEN);
    }
}

/*
 * A demote that outlives its sidecar could stop the next sidecar's controller. The signal comes when the
 * thread that forked us ends: the parent's main thread, or a thread that waits for this hook. The hook's
 * children survive. (For a promote they are the controller, so the supervisor handles hook and children.)
 */
static void die_with_parent(pid_t parent)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        die(CHILD_EXIT_SETUP, "cannot be tied to", "its parent");
    if (getppid() != parent) /* the parent ended before the prctl() */
        raise(SIGKILL);
}

/*
 * Puts the pids of the processes with the controller's tags (controller/command.h) into GALERA_LEASE_MARKED.
 * This spares the check hook the search: a shell would need several processes, and checks run all day. If the
 * search fails, the variable stays unset and the hook must search itself. An empty value always means that a
 * complete search found nothing.
 */
static void export_tagged_pids(void)
{
    struct command command = command_from_environment();
    struct command_env_tags tags;
    struct scan scan = command_make_scan(&command, &tags);
    char pids[4096];

    if (scan_format_pids(&scan, pids, sizeof pids) == 0)
        setenv("GALERA_LEASE_MARKED", pids, 1);
}

struct options {
    const char *cgroup, *record;
    int page_fd, report_fd, nice;
    bool urgent, scan_env_tags;
    uint64_t epoch, parent;
    char **program;
};

static int usage(void)
{
    fprintf(stderr,
            "usage: galera-lease-launch [--cgroup DIR] [--with-parent PID] [--record FILE --report-fd N] "
            "[--page-fd N --epoch E] [--urgent yes | --nice N] [--seek-marked yes] -- EXECUTABLE\n");
    return CHILD_EXIT_SETUP;
}

static bool parse_options(int argc, char *argv[], struct options *ret)
{
    int i = 1;

    *ret = (struct options){.page_fd = -1, .report_fd = -1, .nice = getpriority(PRIO_PROCESS, 0)};
    for (; i + 1 < argc && strcmp(argv[i], "--") != 0; i += 2) {
        if (strcmp(argv[i], "--cgroup") == 0)
            ret->cgroup = argv[i + 1];
        else if (strcmp(argv[i], "--record") == 0)
            ret->record = argv[i + 1];
        else if (strcmp(argv[i], "--report-fd") == 0)
            ret->report_fd = atoi(argv[i + 1]);
        else if (strcmp(argv[i], "--page-fd") == 0)
            ret->page_fd = atoi(argv[i + 1]);
        else if (strcmp(argv[i], "--nice") == 0)
            ret->nice = atoi(argv[i + 1]);
        else if (strcmp(argv[i], "--urgent") == 0)
            ret->urgent = true;
        else if (strcmp(argv[i], "--seek-marked") == 0)
            ret->scan_env_tags = true;
        else if (strcmp(argv[i], "--epoch") == 0 && parse_u64(argv[i + 1], &ret->epoch) == 0)
            continue;
        else if (strcmp(argv[i], "--with-parent") != 0 || parse_u64(argv[i + 1], &ret->parent) < 0)
            return false;
    }
    ret->program = argv + i + 1;
    return i + 1 < argc;
}

static void supervise(struct options *o, int output_fd)
{
    int r = supervise_fork(o->record, o->report_fd, output_fd, &o->cgroup);

    errno = -r;
    if (r == -EBUSY) {
        fprintf(stderr, "something of the controller runs already, so none is started: see %s\n", o->record);
        exit(CHILD_EXIT_SETUP);
    }
    if (r < 0)
        die(CHILD_EXIT_SETUP, "cannot supervise", o->program[0]);
}

static int launch_parked(int argc, char *argv[])
{
    static struct parked_order order;
    struct options o;

    prctl(PR_SET_NAME, "lease-supervise");
    if (!parked_await_order(argc, argv, &order) || !parse_options(order.argc, order.argv, &o) || !o.record)
        return CHILD_EXIT_SETUP;
    for (char **variable = order.envp; *variable; variable++)
        if (starts_with(*variable, "GALERA_LEASE_") && putenv(*variable) != 0)
            die(CHILD_EXIT_SETUP, "cannot set", *variable);
    o.report_fd = order.fds[PARKED_FD_REPORT];
    supervise(&o, order.fds[PARKED_FD_OUTPUT]);
    if (o.cgroup)
        join_cgroup(o.cgroup, true);
    require_start_allowed(order.fds[PARKED_FD_PAGE], o.epoch);
    for (size_t i = 0; i < PARKED_FDS; i++)
        close(order.fds[i]);
    return runner_start(&order);
}

int main(int argc, char *argv[])
{
    struct options o;

    if (argc > 1 && strcmp(argv[1], PARKED_FLAG) == 0)
        return launch_parked(argc - 2, argv + 2);
    if (!parse_options(argc, argv, &o))
        return usage();
    if (o.record)
        supervise(&o, -1);
    else if (o.parent != 0)
        die_with_parent((pid_t)o.parent);
    setsid(); /* fails only if we already lead a process group */
    if (o.urgent)
        priority_raise_uninherited();
    else
        setpriority(PRIO_PROCESS, 0, o.nice); /* undo the supervisors' raised priority */
    /*
     * Only a fence keeps its protection from the OOM killer. Another hook could pass it on to a controller.
     */
    if (strcmp(getenv_or_empty("GALERA_LEASE_HOOK"), "fence") != 0)
        priority_oom_unprotect();
    if (o.cgroup)
        join_cgroup(o.cgroup, o.page_fd >= 0);
    if (o.page_fd >= 0)
        require_start_allowed(o.page_fd, o.epoch);
    reset_signals();
    if (close_range(3, ~0U, 0) < 0)
        die(CHILD_EXIT_SETUP, "cannot close", "descriptors");
    if (o.scan_env_tags)
        export_tagged_pids();
    execv(o.program[0], o.program);
    die(CHILD_EXIT_EXEC, "cannot execute", o.program[0]);
}
