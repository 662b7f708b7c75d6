#include "daemon/directories.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "controller/controller_log.h"
#include "controller/proc/pidref.h"
#include "daemon/exit_codes.h"
#include "lease/state/state.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/service.h"
#include "util/run_dir.h"

#define FIRST_PAUSE_NS   250000 /* the guardian of a command that has just ended is about to end, too */
#define OWNER_LOCK_TRIES 50     /* 1 s: a child of a killed sidecar may have the lock until its exec */

static const struct timespec pause_20ms = {.tv_nsec = 20000000};

int directories_log_start_error(const struct config *c, const char *path, const char *what, int r)
{
    log_error("start", "The sidecar cannot start", NULL, "lease=%s path=%s error=\"%s\" what=\"%s\"", c->name,
              path, strerror(-r), what);
    return EXIT_RUN_FAILED;
}

void directories_record_guardian(const struct config *c, uint64_t guardian)
{
    fsio_replace_printf(FSIO_PATH(c->run_dir, RUN_GUARDIAN), 0600, "%" PRIu64 " %" PRIu64 "\n",
                        pidref_from_pid(getpid()), guardian);
}

/* Finds a guardian whose sidecar has died. Returns its pid and start time in one word; 0: none is known. */
static uint64_t find_old_guardian(const struct config *c)
{
    uint64_t sidecar, guardian;
    char text[64];

    if (fsio_read(FSIO_PATH(c->run_dir, RUN_GUARDIAN), text, sizeof text, NULL) < 0 ||
        sscanf(text, "%" SCNu64 " %" SCNu64, &sidecar, &guardian) != 2)
        return 0;
    return sidecar != 0 && !pidref_alive(sidecar) && pidref_alive(guardian) ? guardian : 0;
}

/*
 * Waits for the lock in state_dir. The previous guardian keeps the lock until it has confirmed that the
 * controller has stopped (R7).
 */
static int wait_for_lock(const struct config *c, int *ret_fd, uint64_t *ret_old_guardian)
{
    uint64_t since_ns = clocks_boot_ns();
    struct timespec pause = {.tv_nsec = FIRST_PAUSE_NS};
    bool logged = false;
    sigset_t stop, reload;

    sigemptyset(&reload);
    sigaddset(&reload, SIGHUP); /* stays pending until the reload handler exists */
    sigprocmask(SIG_BLOCK, &reload, NULL);
    sigemptyset(&stop);
    sigaddset(&stop, SIGTERM);
    sigaddset(&stop, SIGINT);
    sigprocmask(SIG_BLOCK, &stop, NULL);
    for (;;) {
        int r = state_lock(c->state_dir, ret_fd);

        if (r != STATE_LOCKED)
            return r;
        uint64_t guardian = find_old_guardian(c);

        if (guardian == 0) {
            since_ns = clocks_boot_ns();
        } else if (clocks_boot_ns() - since_ns >= lease_timing_fence_lead_ns(&c->timing)) {
            *ret_old_guardian = guardian;
            *ret_fd = open(FSIO_PATH(c->state_dir, "lock"), O_RDWR | O_CLOEXEC | O_NOFOLLOW);
            return *ret_fd < 0 ? -errno : STATE_OK;
        }
        if (!logged)
            log_warning("lock",
                        "Another sidecar or guardian of this lease runs on this host. Waiting for it to end",
                        "A guardian without a sidecar ends when its check hook says stopped, or when it gets "
                        "SIGTERM and no process of the controller is left",
                        "lease=%s folder=%s", c->name, c->state_dir);
        logged = true;
        service_send_pending();
        if (sigtimedwait(&stop, NULL, &pause) > 0)
            return STATE_LOCKED;
        pause.tv_nsec = pause.tv_nsec < pause_20ms.tv_nsec / 2 ? 2 * pause.tv_nsec : pause_20ms.tv_nsec;
    }
}

/* Does a live sidecar or guardian have the lock in @state_dir? */
static bool state_dir_is_locked(const char *state_dir)
{
    char path[PATH_MAX];
    int fd = -1;

    if (snprintf(path, sizeof path, "%s/lock", state_dir) >= (int)sizeof path || access(path, F_OK) < 0)
        return false;
    int r = state_lock(state_dir, &fd);

    if (fd >= 0)
        close(fd);
    return r == STATE_LOCKED;
}

static int lock_owner_file(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0)
        return -errno;
    for (unsigned i = 0; i < OWNER_LOCK_TRIES; i++) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0)
            return fd;
        nanosleep(&pause_20ms, NULL);
    }
    close(fd);
    return -EWOULDBLOCK;
}

/*
 * Makes sure that no other lease uses this run_dir. A starting sidecar stops the processes listed there, so
 * it would stop that lease's controller. The sidecar locks run_dir/owner while it lives, and writes the path
 * of its state_dir into that file. After its death, the lock in that state_dir shows whether its guardian
 * still runs. If the file cannot be written, the sidecar only warns.
 */
static int claim_run_dir(const struct config *c)
{
    const char *path = FSIO_PATH(c->run_dir, RUN_OWNER);
    char own[PATH_MAX], other[PATH_MAX] = "";

    if (!realpath(c->state_dir, own))
        return directories_log_start_error(c, c->state_dir, "state_dir cannot be found", -errno);
    int fd = lock_owner_file(path), r = fd < 0 ? fd : 0; /* open until this process ends */

    if (fd >= 0 && pread(fd, other, sizeof other - 1, 0) < 0)
        r = -errno;
    if (r == -EWOULDBLOCK || (strcmp(other, own) != 0 && state_dir_is_locked(other))) {
        log_error(
            "lock",
            "The sidecar cannot start: this run_dir is used by the sidecar of another lease or database",
            "Give each configuration on this host its own run_dir", "lease=%s folder=%s", c->name,
            c->run_dir);
        return EXIT_RUN_CONFIG;
    }
    errno = 0; /* a short write does not set errno */
    if (r == 0 && strcmp(other, own) != 0 &&
        (ftruncate(fd, 0) < 0 || pwrite(fd, own, strlen(own), 0) != (ssize_t)strlen(own)))
        r = errno ? -errno : -ENOSPC;
    if (r < 0)
        log_warning("lock",
                    "Cannot mark run_dir as used. A second sidecar with this run_dir would not be refused",
                    "Free some space, or let this user write there", "lease=%s path=%s error=\"%s\"", c->name,
                    path, strerror(-r));
    return 0;
}

/* If this fails, only the advised --lease needs a --config in its place. */
static void link_config(const struct config *c)
{
    const char *link = FSIO_PATH(c->run_dir, RUN_CONFIG_LINK);
    char path[PATH_MAX];

    unlink(link);
    if (strcmp(c->file, FORMAT(PATH_MAX, ADVICE_CONFIG_DIR "%s.conf", c->name)) != 0 &&
        realpath(c->file, path) && symlink(path, link) < 0)
        log_debug("lock", "Cannot link the configuration", NULL, "lease=%s path=%s", c->name, link);
}

int directories_acquire(const struct config *c, int *ret_lock_fd, uint64_t *ret_old_guardian)
{
    int r = fsio_mkdir_p(c->state_dir, 0700);

    if (r < 0)
        return directories_log_start_error(c, c->state_dir, "state_dir cannot be made", r);
    r = fsio_mkdir_public(c->run_dir);
    if (r < 0)
        return directories_log_start_error(c, c->run_dir, "run_dir cannot be made", r);
    controller_log_restrict(c->run_dir); /* until 0.7.0 it was public, and had no limit */
    *ret_old_guardian = 0;
    r = wait_for_lock(c, ret_lock_fd, ret_old_guardian);
    if (r < 0)
        return directories_log_start_error(c, c->state_dir, "the lock in it cannot be taken", r);
    if (r != STATE_OK) {
        log_error("lock", "The sidecar was told to end while it waited for the lock", NULL,
                  "lease=%s folder=%s", c->name, c->state_dir);
        return EXIT_RUN_FAILED;
    }
    r = claim_run_dir(c);
    if (r == 0 && config_has_default_run_dir(c))
        link_config(c);
    return r;
}
