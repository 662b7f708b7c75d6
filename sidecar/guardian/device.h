#pragma once
/*
 * A kernel watchdog, /dev/watchdog: resets the host unless it is fed.
 *
 * To open one starts it, so what it can do is read from sysfs first. One that could not be stopped again, or
 * that stops when its program is killed, is not used.
 *
 * A file in run_dir says that one was started, so that it is known after the death of all processes.
 *
 * No function waits for anything but the device.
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
    DEVICE_TOO_LONG,    /* its shortest time-out */
    DEVICE_FAILED,
    DEVICE_DENIED,
    DEVICE_UNMARKED, /* run_dir takes no file */
    DEVICE_STATES
};

struct device_facts {
    char name[DEVICE_NAME_MAX]; /* as its driver calls it; empty: not known */
    uint32_t least_s, most_s;
};

/* Can it be used, with time-outs of @least_s? Does not open it. A running one is somebody else's, unless
 * @run_dir says that it is ours. */
enum device_state device_look(const char *device, const char *run_dir, uint32_t least_s,
                              struct device_facts *ret);

/* What is wrong with it, in a few words; "" when nothing is. */
const char *device_state_text(enum device_state state);

/* One word, for metrics. */
const char *device_state_name(enum device_state state);

/* Starts it with its shortest time-out, at most @least_s, and corrects that in @facts. Feed it at once. The
 * file descriptor, or -1 with the reason in @ret_state. */
int device_open(const char *device, const char *run_dir, uint32_t least_s, struct device_facts *facts,
                enum device_state *ret_state);

/* False: it takes another time-out, or none. */
bool device_feed(int fd, uint32_t timeout_s);

/* Stops it and closes @fd. */
void device_stop(int fd, const char *run_dir);

/* Stops what a killed guardian has left running. For who has confirmed that the controller is stopped. */
void device_stop_left(const char *run_dir);
