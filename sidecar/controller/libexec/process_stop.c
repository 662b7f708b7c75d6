/*
 * Finds and stops the command's processes.
 *
 * The supervisor's record decides where there is one. It is missing if the supervisors were killed, run_dir
 * was emptied, or the sidecar is older. Then we search the cgroup, the session that promote began, and the
 * tags in the environment. Each search alone can miss processes.
 */
#include <poll.h>

#include "controller/libexec/process_hook.h"
#include "controller/proc/cgroup.h"
#include "controller/proc/pidref.h"
#include "controller/proc/pids.h"
#include "util/cleanup.h"
#include "util/clocks.h"

#define POLL_MS 20

static void add_pid(pid_t pid, void *userdata)
{
    pids_add(userdata, pid);
}

static void add_matches(struct pids *set, struct scan scan)
{
    if (scan_each(&scan, add_pid, set) < 0)
        set->incomplete = true;
}

/*
 * Sends @signal, unless it is 0, once to each process: many programs exit at once on a second SIGTERM. The
 * tags come last, because that search can hang.
 */
static enum controller_state find_and_signal(const struct command *c, const struct command_start *start,
                                             int signal)
{
    _cleanup_(pids_deinit) struct pids found = {.signal_on_add = signal, .excluded_pid = getpid()};
    struct command_env_tags tags;

    if (c->cgroup[0])
        pids_add_cgroup(&found, c->cgroup);
    if (pidref_alive(start->first_pidref))
        pids_add(&found, pidref_pid(start->first_pidref)); /* it may not have begun its session yet */
    if (start->state != TREE_STOPPED)
        add_matches(&found, (struct scan){.session = command_session(start)});
    add_matches(&found, command_make_scan(c, &tags));
    return found.count > 0 ? CONTROLLER_RUNNING : found.incomplete ? CONTROLLER_UNKNOWN : CONTROLLER_STOPPED;
}

static bool needs_search(const struct command *c, const struct command_start *start)
{
    return start->state != TREE_STOPPED || c->scan_rogue || pidref_alive(start->first_pidref);
}

enum controller_state process_hook_probe(const struct command *c)
{
    struct command_start start = command_read_start(c->run_dir);

    if (start.state == TREE_RUNNING || pidref_alive(start.first_pidref))
        return CONTROLLER_RUNNING;
    enum controller_state state =
        needs_search(c, &start) ? find_and_signal(c, &start, 0) : CONTROLLER_STOPPED;

    if (state == CONTROLLER_STOPPED && start.state != TREE_STOPPED)
        command_record_stop(c->run_dir);
    return state;
}

/* Lists first and signals then: the children of an ending process move, and the walk would miss them. */
static void terminate_tree(const struct tree *tree)
{
    _cleanup_(pids_deinit) struct pids descendants = {.excluded_pid = getpid()};

    if (pidref_alive(tree->supervisor)) /* else the outer supervisor is killing the tree */
        pids_add_children(&descendants, pidref_pid(tree->supervisor));
    for (size_t i = 0; i < descendants.count; i++)
        pids_add_children(&descendants, descendants.list[i]);
    pids_signal(&descendants, SIGTERM);
}

static void signal_all(const struct command *c, int signal)
{
    if (signal == SIGKILL && c->cgroup[0])
        cgroup_kill(c->cgroup);
    struct command_start start = command_read_start(c->run_dir);

    if (start.state == TREE_RUNNING && signal == SIGKILL)
        tree_kill(&start.tree);
    else if (start.state == TREE_RUNNING)
        terminate_tree(&start.tree);
    else if (needs_search(c, &start))
        find_and_signal(c, &start, signal);
}

/* The outer supervisor is the last process of a tree, so its end cuts the wait short. */
static bool signal_and_wait(const struct command *c, int signal, uint64_t timeout_ms)
{
    uint64_t end = clocks_boot_ns() + timeout_ms * NS_PER_MS;
    _cleanup_(closep) int outer = pidref_open(command_read_start(c->run_dir).tree.outer);
    struct pollfd ended = {.fd = outer, .events = POLLIN};

    signal_all(c, signal);
    while (process_hook_probe(c) != CONTROLLER_STOPPED) {
        if (clocks_boot_ns() >= end)
            return false;
        if (poll(&ended, 1, POLL_MS) > 0)
            ended.fd = -1;
        else if (signal == SIGKILL)
            signal_all(c, signal); /* a process may have forked meanwhile */
    }
    return true;
}

bool process_hook_terminate(const struct command *c, uint64_t timeout_ms)
{
    return signal_and_wait(c, SIGTERM, timeout_ms);
}

bool process_hook_fence(const struct command *c, uint64_t timeout_ms)
{
    return signal_and_wait(c, SIGKILL, timeout_ms);
}
