#pragma once
/*
 * A package's stop of the controller, as flag files in run_dir (R25). They outlast the sidecar and its
 * worker.
 *
 * The unit's last ExecStopPost= *holds* that stop while the worker stores the files. Its lock proves that the
 * package still waits, and ends with its process.
 */
#include <stdbool.h>

enum package_flag {
    PACKAGE_STOPPED,    /* from now on, a change of the files may be the package's */
    PACKAGE_OTHERS_RUN, /* another unit of the set may still write */
    PACKAGE_LOCK,
    PACKAGE_RELEASED, /* the stop may return */
    PACKAGE_AWAITED,  /* the sidecar waits for the package */
};

bool package_stop_set(const char *run_dir, enum package_flag flag); /* false: it cannot be written */
void package_stop_unset(const char *run_dir, enum package_flag flag);
bool package_stop_has(const char *run_dir, enum package_flag flag);

/* The controller runs again. */
void package_stop_clear(const char *run_dir);

/* Holds the stop until the returned descriptor is closed. Negative: it is not held by this process. */
int package_stop_hold(const char *run_dir);
bool package_stop_is_held(const char *run_dir); /* by another process */
