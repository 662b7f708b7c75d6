#pragma once
/* Does this host's watchdog fit the configured times? If not, which times or which driver would? */
#include "config/config.h"
#include "controller/guardian/device.h"
#include "util/problem.h"

/*
 * Says why the watchdog cannot be used. The remedy is empty if no other times and no other driver would help.
 * Reads sysfs, and does not open the device. Ignores faults that depend on the calling user.
 */
enum device_state config_watchdog_probe(const struct config *config, struct problem *ret);

/* For --check-config. Adds a non-fatal error if a required device does not fit, else a warning. */
void config_watchdog_check(const struct config *config, struct config_errors *errors);

/* The rest is pure. */
struct feed_lease config_watchdog_lease_times(const struct lease_timing *timing);

/* Empty, unless @state calls for other times or another driver. @min_timeout_s is that of the device. */
void config_watchdog_format_remedy(const struct config *config, enum device_state state,
                                   enum device_driver driver, uint32_t min_timeout_s, char *buf, size_t size);
