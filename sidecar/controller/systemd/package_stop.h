#pragma once
/*
 * Flag files in run_dir for the time when apt or rpm stops the controller to upgrade its package (R25). They
 * survive a restart of the sidecar or its sync worker.
 *
 * The unit's last ExecStopPost= *holds* (delays) that stop while the worker stores the synced files. It locks
 * PACKAGE_LOCK meanwhile. The lock ends with that process, so it proves that the package manager still waits.
 */

enum package_flag {
    PACKAGE_STOPPED,    /* from now on, the upgrade may change the synced files */
    PACKAGE_OTHERS_RUN, /* another unit of the set may still write */
    PACKAGE_LOCK,
    PACKAGE_RELEASED, /* ExecStopPost= may exit, and so let the upgrade go on */
    PACKAGE_AWAITED,  /* the sidecar waits for the end of the upgrade */
};

bool package_stop_set(const char *run_dir, enum package_flag flag); /* false: it cannot be written */
void package_stop_unset(const char *run_dir, enum package_flag flag);
bool package_stop_has(const char *run_dir, enum package_flag flag);

/* Removes all flags. Call it when the controller runs again. */
void package_stop_clear(const char *run_dir);

/* Holds the stop until the returned descriptor is closed. Negative: it is not held by this process. */
int package_stop_hold(const char *run_dir);
bool package_stop_is_held(const char *run_dir); /* by another process */
