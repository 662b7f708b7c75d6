#include "daemon/files/sync_pause.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include "controller/freezer.h"
#include "controller/proc/priority.h"
#include "controller/record.h"
#include "controller/systemd/manager.h"
#include "controller/unit.h"
#include "daemon/files/sync_messages.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/run_dir.h"

/*
 * How long to wait until all of the controller's processes are frozen. One that takes longer is in a slow
 * system call, such as fsync(), which seldom changes a file.
 */
#define REST_WAIT_NS (50 * NS_PER_MS)
#define REST_POLL_NS (NS_PER_MS / 5)
#define SYSTEMD_NS   NS_PER_S

/* Sends @request to the sidecar, and waits for the answer. Exits if the sidecar is gone. */
static struct sync_pause ask_sidecar(char request)
{
    struct sync_pause answer;

    if (send(SYNC_PAUSE_FD, &request, 1, MSG_NOSIGNAL) != 1 ||
        recv(SYNC_PAUSE_FD, &answer, sizeof answer, 0) != sizeof answer)
        _exit(EXIT_FAILURE);
    return answer;
}

/* Changes the nice value only if it is still @from, so that a value set by an administrator stays. */
static void change_nice(int from, int to)
{
    if (getpriority(PRIO_PROCESS, 0) == from)
        setpriority(PRIO_PROCESS, 0, to);
}

void sync_pause_begin(const char *run_dir, struct sync_pause *pause)
{
    change_nice(0, PRIORITY_NICE); /* raise our priority: the frozen controller waits for us */
    *pause = ask_sidecar(SYNC_PAUSE_BEGIN);
    uint64_t until_ns = clocks_boot_ns() + REST_WAIT_NS;

    while (pause->result == SYNC_PAUSE_HELD && !freezer_holds(run_dir)) {
        if (clocks_boot_ns() >= until_ns)
            pause->result = SYNC_PAUSE_MISSED;
        clocks_sleep(REST_POLL_NS);
    }
}

/*
 * Freezes a unit again if `systemctl freeze` came during our pause. A cgroup has only one freeze flag, so our
 * thaw has undone that freeze, too. Only systemd still knows of it.
 */
static void restore_operators_freeze(const char *run_dir)
{
    _cleanup_(manager_close) struct manager manager = {.deadline_ns = clocks_boot_ns() + SYSTEMD_NS};
    _cleanup_(fclosep) FILE *units = NULL;
    struct record_entry unit;

    if (record_open(run_dir, RUN_UNIT_RECORD, &units) < 0)
        return;
    while (record_next(units, &unit) > 0) {
        if (!unit.cgroup[0] || cgroup_freeze_is_set(unit.cgroup) ||
            manager_has_frozen(&manager, unit.name) <= 0)
            continue;
        cgroup_set_frozen(unit.cgroup, true);
        if (manager_has_frozen(&manager, unit.name) <= 0) /* the unit may just have been thawed */
            cgroup_set_frozen(unit.cgroup, false);
    }
}

void sync_pause_end(const char *run_dir, struct sync_pause *pause)
{
    const struct sync_pause end = ask_sidecar(SYNC_PAUSE_END);

    if (pause->result == SYNC_PAUSE_HELD)
        pause->result = end.result;
    pause->length_ns = end.length_ns;
    if (end.length_ns != 0)
        restore_operators_freeze(run_dir);
    change_nice(PRIORITY_NICE, 0);
}
