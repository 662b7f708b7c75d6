/*
 * Runs as ExecStopPost= of a unit with synced files (R25). When apt or rpm stops the unit for an upgrade,
 * this delays the stop until the sync worker has stored the files. The upgrade may change them afterwards.
 */
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/libexec/unit_hook.h"
#include "controller/systemd/package.h"
#include "controller/systemd/package_stop.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define HOLD_MAX_S 5
#define POLL_MS    10

/* Writes the names of the recorded units to @ret. True: a unit other than @own has a process. */
static bool list_units(const char *run_dir, const char *own, char ret[UNIT_SET_NAMES_SIZE])
{
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry e;
    bool others_run = false;

    if (record_open(run_dir, RUN_UNIT_RECORD, &record) < 0)
        return false;
    while (record_next(record, &e) > 0) {
        wordlist_add(ret, UNIT_SET_NAMES_SIZE, e.name);
        others_run = others_run || (strcmp(e.name, own) != 0 && e.cgroup[0] && cgroup_populated(e.cgroup));
    }
    return others_run;
}

/*
 * Wakes the sync worker through its FIFO, and waits until the files are stored. Gives up at once if there is
 * no worker (the open fails), or if it ends (poll() reports an error).
 */
static void await_worker(const char *run_dir, uint64_t deadline_ns)
{
    _cleanup_(closep) int fd = open(FSIO_PATH(run_dir, RUN_SYNC_FIFO), O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    bool listens = fd >= 0 && write(fd, "\n", 1) == 1;

    while (!package_stop_has(run_dir, PACKAGE_RELEASED)) {
        if (!listens || clocks_boot_ns() >= deadline_ns) {
            puts("galera-lease has not stored the synced files in time. The standbys keep the last snapshot");
            return;
        }
        listens = poll(&(struct pollfd){.fd = fd}, 1, POLL_MS) <= 0;
    }
}

void unit_hook_hold_stop(struct unit_hook *h, const char *unit)
{
    char names[UNIT_SET_NAMES_SIZE] = "";
    struct stat st;

    clearenv();            /* we have inherited the unit's environment, which is meant for the controller */
    alarm(HOLD_MAX_S + 1); /* ends this process even if a disk hangs */
    /*
     * Delay only a package manager's stop. A closed gate means that the sidecar itself stops the unit. Also
     * return if run_dir belongs to another user: root must not write there.
     */
    if (!unit_gate_is_open(h->run_dir) || stat(h->run_dir, &st) < 0 || st.st_uid != geteuid() ||
        !package_manager_runs())
        return;
    bool others_run = list_units(h->run_dir, unit, names);

    h->manager.deadline_ns = h->started_ns + HOLD_MAX_S * NS_PER_S;
    const struct unit_info *own =
        unit_set_read(&h->set, &h->manager, names) == 0 ? unit_set_find(&h->set, unit) : NULL;

    manager_close(&h->manager);
    if (!own || !package_stop_can_be_held(&h->set, own) ||
        (others_run && !package_stop_set(h->run_dir, PACKAGE_OTHERS_RUN)))
        return;
    int lock_fd = package_stop_hold(h->run_dir); /* may fail: another unit of the set may hold the lock */
    uint64_t hold_ms = min_u64(HOLD_MAX_S * UINT64_C(1000), own->timeout_stop_us / 1000 / 2);

    if (package_stop_set(h->run_dir, PACKAGE_STOPPED))
        await_worker(h->run_dir, h->started_ns + hold_ms * NS_PER_MS);
    package_stop_set(h->run_dir, PACKAGE_RELEASED);
    closep(&lock_fd);
}
