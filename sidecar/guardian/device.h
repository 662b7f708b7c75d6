#pragma once
/*
 * A kernel watchdog, /dev/watchdog: resets the host unless it is fed.
 *
 * Opening the device starts it, so we read its features from sysfs first. We do not use a device that cannot
 * be stopped again, or that stops when its program is killed.
 *
 * A file in run_dir marks a started device. That mark survives the death of all our processes.
 *
 * The functions wait only for the device.
 */
#include <stdbool.h>
#include <stdint.h>

#define DEVICE_NAME_MAX 33 /* struct watchdog_info: identity */

enum device_state {
    DEVICE_UNTRIED,
    DEVICE_USABLE,
    DEVICE_ARMED,
    DEVICE_MISSING,
    DEVICE_BUSY,
    DEVICE_STAYS_ON,    /* nowayout */
    DEVICE_STOPS_ALONE, /* no magic close */
    DEVICE_TOO_LONG,    /* its shortest time-out is too long */
    DEVICE_FAILED,
    DEVICE_DENIED,
    DEVICE_UNMARKED, /* the mark cannot be written in run_dir */
    DEVICE_STATES
};

struct device_facts {
    char name[DEVICE_NAME_MAX]; /* as its driver calls it; empty: not known */
    uint32_t least_s, most_s;
};

/*
 * Checks whether the device is usable with time-outs of @least_s, without opening it. A running device
 * belongs to another program, unless @run_dir marks it as ours.
 */
enum device_state device_look(const char *device, const char *run_dir, uint32_t least_s,
                              struct device_facts *ret);

/* The device's problem, in a few words; "" if it has none. */
const char *device_state_text(enum device_state state);

/* One word, for metrics. */
const char *device_state_name(enum device_state state);

/*
 * Starts the device with its shortest time-out (at most @least_s), and stores that time-out in @facts. Feed
 * the device at once. Returns the file descriptor, or -1 with the reason in @ret_state.
 */
int device_open(const char *device, const char *run_dir, uint32_t least_s, struct device_facts *facts,
                enum device_state *ret_state);

/* False: the device did not accept this exact time-out. */
bool device_feed(int fd, uint32_t timeout_s);

/* Stops the device and closes @fd. */
void device_stop(int fd, const char *run_dir);

/* Stops a device that a killed guardian left running. Confirm the controller's stop first. */
void device_stop_left(const char *run_dir);
