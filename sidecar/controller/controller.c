#include "controller/controller.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "controller/freezer.h"
#include "controller/process.h"
#include "controller/unit.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/run_dir.h"

#define POLL_MAX_MS 20 /* a stop that cannot be confirmed must not keep a CPU busy */

/*
 * Ignores lost trees, whose supervisors were killed. Checks the processes before the units: a promote hook
 * that still runs could open the gate (unit.h) after we have found the units stopped.
 */
static enum controller_state probe_tracked(const struct controller_ref *ref)
{
    return process_running(ref) ? CONTROLLER_RUNNING : unit_probe(ref->run_dir);
}

enum controller_state controller_probe(const struct controller_ref *ref)
{
    enum controller_state state = probe_tracked(ref);

    return state == CONTROLLER_STOPPED && process_any_tree_lost(ref) ? CONTROLLER_UNKNOWN : state;
}

void controller_kill(const struct controller_ref *ref)
{
    process_kill(ref); /* first, so that no promote hook can open the gate again */
    unit_kill(ref->run_dir);
    /* R23: SIGKILL also ends a frozen process, but a unit's stop command cannot run in a frozen cgroup. */
    freezer_thaw(ref->run_dir);
}

enum controller_state controller_kill_wait(const struct controller_ref *ref, uint64_t timeout_ns)
{
    uint64_t end = clocks_boot_ns() + timeout_ns;
    enum controller_state state;

    for (int ms = 1;; ms += ms < POLL_MAX_MS) {
        controller_kill(ref);
        state = probe_tracked(ref);
        if (state == CONTROLLER_STOPPED || clocks_boot_ns() >= end)
            break;
        poll(NULL, 0, ms);
    }
    if (!process_any_tree_lost(ref))
        return state;
    state = process_kill_lost(ref);
    /* Again: until the search killed it, an untracked promote hook could open the units' gate. */
    controller_kill(ref);
    return controller_state_max(state, probe_tracked(ref));
}

bool controller_confirm_stop(const struct controller_ref *ref)
{
    if (probe_tracked(ref) != CONTROLLER_STOPPED)
        return false;
    if (process_any_tree_lost(ref))
        tree_remove_records(ref->run_dir);
    return true;
}

void controller_record_exit(const char *run_dir, uint64_t epoch, const char *text)
{
    /* A failure is ignored: the sidecar's warning then only lacks the cause of the exit. */
    fsio_replace_printf(FSIO_PATH(run_dir, RUN_CONTROLLER_EXIT), 0644, "%" PRIu64 " %.200s\n", epoch, text);
}

void controller_record_force(const char *run_dir, const char *why)
{
    /* If this fails, only the hook's output tells of the kill. */
    fsio_replace_printf(FSIO_PATH(run_dir, RUN_CONTROLLER_FORCED), 0644, "%.200s", why);
}
