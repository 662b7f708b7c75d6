#pragma once
/* What dpkg and rpm do to the units (R25). Every function blocks. */
#include <stddef.h>

#include "controller/systemd/unit_set.h"

/* Does a package manager hold its lock? apt holds it between its runs of dpkg, too. */
bool package_manager_runs(void);

/* Changes when a package is installed, upgraded or removed. */
uint64_t package_fingerprint_database(void);

/* The version of the package that has the unit @name; empty: none has it. False: that is unknown. */
bool package_read_version(const char *name, char *ret, size_t size);

/* Has a start followed the stop of @unit, or is one queued? Pure. */
bool package_start_was_requested(const struct unit_info *unit);

/* In ExecStopPost= of @unit: does a stop end the controller, and can no such stop have returned yet? Pure. */
bool package_stop_can_be_held(const struct unit_set *set, const struct unit_info *unit);

/*
 * Returns when the package has started the units @names, its manager has ended, or @cancel_fd is hung up.
 * Debian's scripts start only enabled units. Any other one counts as started once its package is configured.
 */
void package_await_start(const char *names, int cancel_fd);
