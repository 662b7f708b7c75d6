#include "guardian/orphan.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "guardian/device.h"
#include "proc/kill.h"
#include "proc/tree.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/log.h"

#define ROUNDS   10
#define ROUND_NS UINT64_C(1000000000)

/* The process that has the lease's lock is responsible for the controller. */
static bool somebody_looks_after_it(const char *state_dir)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/lock", state_dir);
    _cleanup_(closep) int fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);

    return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0;
}

static bool end_once(const char *run_dir)
{
    char mark[PATH_MAX];
    const char *const marks[] = {"GALERA_LEASE_HOOK=promote", mark, NULL};

    snprintf(mark, sizeof mark, "GALERA_LEASE_RUNDIR=%s", run_dir);
    unit_kill(run_dir);
    enum tree_state state = tree_end(run_dir, ROUND_NS);

    if (tree_any_lost(run_dir))
        kill_marked(marks);
    return state != TREE_RUNNING && !unit_lives(run_dir);
}

int orphan_end(const char *lease, const char *run_dir, const char *state_dir)
{
    enum tree_state state = tree_look_all(run_dir);

    if (somebody_looks_after_it(state_dir))
        return 0;
    /* Leave the watchdog running: hooks may have started a controller that only their check can see. */
    if (state != TREE_RUNNING && state != TREE_LOST && !unit_lives(run_dir))
        return 0;
    log_warning("fence", "Sidecar and guardian have ended, and the controller may still run. It is killed",
                NULL, "lease=%s", lease);
    for (unsigned i = 0; i < ROUNDS; i++) {
        if (!end_once(run_dir))
            continue;
        device_stop_left(run_dir);
        return 0;
    }
    log_error("fence-unconfirmed",
              "The controller cannot be killed. When the lease expires, a second controller starts",
              "Stop the controller by hand now", "lease=%s", lease);
    return 1;
}
