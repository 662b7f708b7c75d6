#include "controller/guardian/orphan.h"

#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "controller/controller.h"
#include "controller/freezer.h"
#include "controller/guardian/device.h"
#include "controller/unit.h"
#include "optional/address/owned.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/log.h"

#define ROUND_NS   NS_PER_S
#define TIMEOUT_NS (10 * ROUND_NS)

/* The process that has the lease's lock is responsible for the controller. */
static bool lock_is_held(const char *state_dir)
{
    _cleanup_(closep) int fd = open(FSIO_PATH(state_dir, "lock"), O_RDWR | O_CLOEXEC | O_NOFOLLOW);

    return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0;
}

static int kill_controller(const char *lease, const char *run_dir)
{
    const struct controller_ref ref = {.run_dir = run_dir};
    enum controller_state state = CONTROLLER_RUNNING;

    /*
     * Nothing to kill. But leave a watchdog running: custom hooks may have started a controller that only
     * their check hook can see.
     */
    if (controller_probe(&ref) == CONTROLLER_STOPPED)
        return 0;
    log_warning("fence", "Sidecar and guardian have ended, and the controller may still run. It is killed",
                NULL, "lease=%s", lease);
    for (uint64_t end = clocks_boot_ns() + TIMEOUT_NS; state == CONTROLLER_RUNNING && clocks_boot_ns() < end;)
        state = controller_kill_wait(&ref, ROUND_NS);
    if (state == CONTROLLER_STOPPED) {
        device_stop_orphaned(run_dir);
        return 0;
    }
    log_error(
        "fence-unconfirmed",
        state == CONTROLLER_RUNNING
            ? "The controller cannot be killed. When the lease expires, a second controller starts"
            : "The controller's stop cannot be proved. When the lease expires, another controller starts",
        "Stop the controller by hand now", "lease=%s", lease);
    return 1;
}

int orphan_kill(const char *lease, const char *run_dir, const char *state_dir)
{
    if (lock_is_held(state_dir))
        return 0;
    int code = kill_controller(lease, run_dir);
    int r = unit_is_detached(run_dir) ? 0 : owned_remove_from_host(run_dir);

    freezer_thaw(run_dir); /* R23: detached units survive the kill, and must not stay frozen */
    if (r < 0)
        log_warning("floating-ip", "A floating IP cannot be removed. It expires before the lease does", NULL,
                    "lease=%s error=\"%s\"", lease, strerror(-r));
    return code;
}
