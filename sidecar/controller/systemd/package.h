#pragma once
/*
 * During an upgrade of the controller's package, dpkg or rpm stops its units, and later starts them again.
 * These functions follow such an upgrade (R25). They block, unless they are marked as pure.
 */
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

/*
 * For ExecStopPost= of @unit: does a delay here also delay the package manager? True if @unit has a stop job,
 * the controller as a whole is being stopped, and none of its essential units has finished its stop. Pure.
 */
bool package_stop_can_be_held(const struct unit_set *set, const struct unit_info *unit);

/*
 * Waits until the package's script has tried to start the units @names, the package manager has ended, or
 * @cancel_fd is readable. Debian's scripts start only enabled units. For any other unit, the wait ends once
 * dpkg has configured its package.
 */
void package_await_start(const char *names, int cancel_fd);
