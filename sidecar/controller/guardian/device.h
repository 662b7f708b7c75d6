#pragma once
/*
 * A kernel watchdog, /dev/watchdog: resets the host unless it is fed.
 *
 * Opening the device starts it, so we read its features from sysfs first. We do not use a device that cannot
 * be stopped again, that stops when its program is killed, or whose reset is not known to come in time.
 *
 * An *ownership file* in run_dir names the device that we started. It survives the death of all our
 * processes.
 *
 * The functions wait only for the device.
 */
#include <stdint.h>

#include "controller/guardian/feed.h"

#define DEVICE_NAME_MAX 33 /* struct watchdog_info: identity */

enum device_state {
    DEVICE_UNTRIED,
    DEVICE_USABLE,
    DEVICE_ARMED,
    DEVICE_MISSING,
    DEVICE_BUSY,
    DEVICE_NOWAYOUT,       /* it cannot be stopped again */
    DEVICE_NO_MAGIC_CLOSE, /* it stops when its program is killed */
    DEVICE_TOO_SLOW,       /* its shortest time-out is too long */
    DEVICE_FAILED,
    DEVICE_DENIED,
    DEVICE_OWNERSHIP_FAILED, /* the ownership file cannot be written in run_dir */
    DEVICE_UNDESCRIBED,      /* its driver shows nothing in sysfs */
    DEVICE_STATES
};

/* The kernel drivers that need special handling, because sysfs does not show all their properties. */
enum device_driver {
    DEVICE_DRIVER_OTHER,
    DEVICE_DRIVER_ITCO,
    DEVICE_DRIVER_WDAT,
    DEVICE_DRIVER_IPMI,
    DEVICE_DRIVERS
};

struct device_facts {
    char name[DEVICE_NAME_MAX]; /* as its driver calls it; empty: not known */
    enum device_driver driver;
    struct feed_device times;
    uint32_t timeout_s, pretimeout_s; /* as they were set before we opened it */
};

/*
 * Checks whether the device is usable with the times of @lease, without opening it. A running device
 * belongs to another program, unless @run_dir records it as ours.
 */
enum device_state device_probe(const char *device, const char *run_dir, const struct feed_lease *lease,
                               struct device_facts *ret);

/* The driver's kernel module; NULL: not known. */
const char *device_driver_module(enum device_driver driver);

/* After how many expired time-outs, at most, this driver's device resets the host (struct feed_device). */
uint32_t device_driver_expiries(enum device_driver driver);

/* The device's problem, in a few words; "" if it has none. */
const char *device_state_text(enum device_state state);

/* One word, for metrics. */
const char *device_state_name(enum device_state state);

/*
 * Starts the device with its shortest time-out, and stores that time-out in @facts, also if it is above
 * @limit_s. Feed the device at once. Returns the file descriptor, or -1 with the reason in @ret_state.
 */
int device_start(const char *device, const char *run_dir, uint32_t limit_s, struct device_facts *facts,
                 enum device_state *ret_state);

/* False: the device did not accept this exact time-out. */
bool device_feed(int fd, uint32_t timeout_s);

/* Gives the device its pretimeout back, stops it, and closes @fd. */
void device_stop(int fd, const char *run_dir);

/* Stops a device that a killed guardian left running. Confirm the controller's stop first. */
void device_stop_orphaned(const char *run_dir);
