#include "controller/guardian/device.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "util/fsio.h"
#include "util/run_dir.h"

#define MISC_MAJOR    10 /* /dev/watchdog is another name of /dev/watchdog0 */
#define MISC_MINOR    130
#define MAX_TIMEOUT_S 60 /* some devices count longer times in minutes */

/*
 * Intel's TCO timer resets the host at its second expiry, and iTCO_wdt allows for that only on the oldest
 * chips. Its shortest time-out is 3 to 5 s, by the version of the chip; sysfs shows neither. The firmware
 * behind wdat_wdt may use the same timer.
 */
static const struct {
    const char *module; /* also its identity in sysfs */
    uint32_t min_timeout_s, expiries;
} drivers[DEVICE_DRIVERS] = {
    [DEVICE_DRIVER_OTHER] = {NULL, 1, 1},
    [DEVICE_DRIVER_ITCO] = {"iTCO_wdt", 5, 2},
    [DEVICE_DRIVER_WDAT] = {"wdat_wdt", 1, 2},
    [DEVICE_DRIVER_IPMI] = {"ipmi_watchdog", 1, 1},
};

const char *device_driver_module(enum device_driver driver)
{
    return drivers[(unsigned)driver < DEVICE_DRIVERS ? driver : DEVICE_DRIVER_OTHER].module;
}

uint32_t device_driver_expiries(enum device_driver driver)
{
    return drivers[(unsigned)driver < DEVICE_DRIVERS ? driver : DEVICE_DRIVER_OTHER].expiries;
}

static bool is_ours(const char *run_dir, const char *device)
{
    char text[PATH_MAX];

    return fsio_read(FSIO_PATH(run_dir, RUN_WATCHDOG), text, sizeof text, NULL) >= 0 &&
           strcmp(text, device) == 0;
}

/*
 * A pretimeout, such as hpwdt's 9 s, panics the host that long before the reset. So it cannot stay on with
 * our short time-outs, and the kernel switches it off. We save it here, so that device_stop() can restore it
 * for the next user of the device.
 */
static void save_settings(const char *run_dir, const struct device_facts *facts)
{
    if (facts->pretimeout_s > 0)
        fsio_replace_printf(FSIO_PATH(run_dir, RUN_WATCHDOG_SETTINGS), 0600, "%u %u", facts->timeout_s,
                            facts->pretimeout_s);
}

static void restore_settings(int fd, const char *run_dir)
{
    const char *path = FSIO_PATH(run_dir, RUN_WATCHDOG_SETTINGS);
    char text[32], *rest;

    if (fsio_read(path, text, sizeof text, NULL) < 0)
        return;
    int timeout_s = (int)strtol(text, &rest, 10);
    int pretimeout_s = (int)strtol(rest, NULL, 10);

    if (ioctl(fd, WDIOC_SETTIMEOUT, &timeout_s) == 0)
        ioctl(fd, WDIOC_SETPRETIMEOUT, &pretimeout_s);
    unlink(path);
}

/* ---------------------------------------------------------------- sysfs */

/* Empty: there is no such attribute. */
static void read_attribute(unsigned number, const char *name, char *buf, size_t size)
{
    char path[128];

    snprintf(path, sizeof path, "/sys/class/watchdog/watchdog%u/%s", number, name);
    if (fsio_read(path, buf, size, NULL) < 0)
        buf[0] = '\0';
    buf[strcspn(buf, "\n")] = '\0';
}

static uint32_t read_number(unsigned number, const char *name, uint32_t fallback)
{
    char text[32];

    read_attribute(number, name, text, sizeof text);
    unsigned long value = strtoul(text, NULL, 10);

    return value > 0 && value < UINT32_MAX ? (uint32_t)value : fallback;
}

static bool is_readable(const char *path)
{
    char text[32];

    return fsio_read(path, text, sizeof text, NULL) >= 0;
}

static enum device_driver driver_of(const char *identity)
{
    for (enum device_driver driver = DEVICE_DRIVER_OTHER + 1; driver < DEVICE_DRIVERS; driver++)
        if (strcmp(identity, drivers[driver].module) == 0)
            return driver;
    return DEVICE_DRIVER_OTHER;
}

static void read_facts(unsigned number, struct device_facts *facts)
{
    struct feed_device *t = &facts->times;

    read_attribute(number, "identity", facts->name, sizeof facts->name);
    facts->driver = driver_of(facts->name);
    facts->timeout_s = read_number(number, "timeout", 0);
    facts->pretimeout_s = read_number(number, "pretimeout", 0);
    t->expiries = drivers[facts->driver].expiries;
    t->min_timeout_s = read_number(number, "min_timeout", 1);
    if (t->min_timeout_s < drivers[facts->driver].min_timeout_s)
        t->min_timeout_s = drivers[facts->driver].min_timeout_s;
    uint32_t max_timeout_s = MAX_TIMEOUT_S / t->expiries;

    t->max_timeout_s = read_number(number, "max_timeout", max_timeout_s);
    if (t->max_timeout_s > max_timeout_s)
        t->max_timeout_s = t->min_timeout_s > max_timeout_s ? t->min_timeout_s : max_timeout_s;
}

/*
 * For a device without attributes in sysfs: is there a watchdog at all? An old driver serves /dev/watchdog
 * without an entry in /sys/class/watchdog. But a device file may also be left over without any driver.
 */
static enum device_state probe_undescribed(unsigned number, struct device_facts *facts)
{
    char text[32];

    read_attribute(number, "dev", text, sizeof text);
    if (text[0] != '\0')
        return DEVICE_UNDESCRIBED; /* a kernel without CONFIG_WATCHDOG_SYSFS */
    if (number != 0 || !is_readable("/sys/class/misc/watchdog/dev"))
        return DEVICE_MISSING;
    if (is_readable("/sys/module/ipmi_watchdog/parameters/action"))
        facts->driver = DEVICE_DRIVER_IPMI;
    return DEVICE_UNDESCRIBED;
}

/* False if the device is not a watchdog. We must not open or write to such a device. */
static bool find_watchdog_number(dev_t device, unsigned *ret)
{
    char wanted[32], text[32];

    *ret = 0;
    if (device == makedev(MISC_MAJOR, MISC_MINOR))
        return true;
    *ret = minor(device);
    snprintf(wanted, sizeof wanted, "%u:%u", major(device), minor(device));
    read_attribute(*ret, "dev", text, sizeof text);
    return strcmp(text, wanted) == 0;
}

enum device_state device_probe(const char *device, const char *run_dir, const struct feed_lease *lease,
                               struct device_facts *ret)
{
    struct stat st;
    unsigned number;
    char text[32];

    *ret =
        (struct device_facts){.times = {.min_timeout_s = 1, .max_timeout_s = MAX_TIMEOUT_S, .expiries = 1}};
    if (stat(device, &st) < 0 || !S_ISCHR(st.st_mode) || !find_watchdog_number(st.st_rdev, &number))
        return DEVICE_MISSING;
    read_attribute(number, "nowayout", text, sizeof text);
    if (text[0] == '\0')
        return probe_undescribed(number, ret);
    read_facts(number, ret);
    /*
     * Check the time-outs first. So that fault also shows without access to the device, or while it is in
     * use.
     */
    if (ret->times.min_timeout_s > feed_min_timeout_limit_s(lease, ret->times.expiries))
        return DEVICE_TOO_SLOW;
    if (access(device, W_OK) < 0)
        return DEVICE_DENIED;
    if (strcmp(text, "0") != 0)
        return DEVICE_NOWAYOUT;
    read_attribute(number, "state", text, sizeof text);
    return strcmp(text, "active") == 0 && !is_ours(run_dir, device) ? DEVICE_BUSY : DEVICE_USABLE;
}

static const struct {
    const char *name, *text;
} states[DEVICE_STATES] = {
    [DEVICE_UNTRIED] = {"untried", "the guardian has not looked at it yet"},
    [DEVICE_USABLE] = {"usable", ""},
    [DEVICE_ARMED] = {"armed", ""},
    [DEVICE_MISSING] = {"missing", "there is no watchdog there"},
    [DEVICE_BUSY] =
        {"busy",
         "another program uses it, like systemd (RuntimeWatchdogSec), sbd or the sidecar of another lease"},
    [DEVICE_NOWAYOUT] =
        {"nowayout",
         "it cannot be stopped again (nowayout), so each stop of galera-lease would reset the host"},
    [DEVICE_NO_MAGIC_CLOSE] =
        {"no-magic-close",
         "it stops when its program is killed (no magic close), so it protects from nothing"},
    [DEVICE_TOO_SLOW] = {"too-slow", "its shortest time-out is too long for margin and ttl"},
    [DEVICE_FAILED] = {"failed", "it does not take its time-out"},
    [DEVICE_DENIED] = {"denied", "this user may not open it"},
    [DEVICE_OWNERSHIP_FAILED] = {"run-dir", "its ownership file cannot be written in run_dir"},
    [DEVICE_UNDESCRIBED] = {"undescribed",
                            "/sys/class/watchdog does not describe it, so the time of its reset is unknown"},
};

const char *device_state_text(enum device_state state)
{
    return (unsigned)state < DEVICE_STATES ? states[state].text : "";
}

const char *device_state_name(enum device_state state)
{
    return (unsigned)state < DEVICE_STATES ? states[state].name : "";
}

/* ---------------------------------------------------------------- the device */

bool device_feed(int fd, uint32_t timeout_s)
{
    int value = (int)timeout_s;

    /* SETTIMEOUT usually feeds the device too, but not with every driver. */
    return ioctl(fd, WDIOC_SETTIMEOUT, &value) == 0 && value == (int)timeout_s &&
           ioctl(fd, WDIOC_KEEPALIVE, 0) == 0;
}

/* Some drivers do not show their shortest time-out in sysfs. Find it now, not when the lease ends. */
static enum device_state find_min_timeout(int fd, uint32_t limit_s, struct feed_device *times)
{
    struct watchdog_info info = {};

    if (ioctl(fd, WDIOC_GETSUPPORT, &info) < 0 || !(info.options & WDIOF_MAGICCLOSE))
        return DEVICE_NO_MAGIC_CLOSE;
    for (; times->min_timeout_s <= times->max_timeout_s; times->min_timeout_s++)
        if (device_feed(fd, times->min_timeout_s))
            return times->min_timeout_s <= limit_s ? DEVICE_ARMED : DEVICE_TOO_SLOW;
    return DEVICE_FAILED;
}

int device_start(const char *device, const char *run_dir, uint32_t limit_s, struct device_facts *facts,
                 enum device_state *ret_state)
{
    const char *ownership = FSIO_PATH(run_dir, RUN_WATCHDOG);
    /*
     * An earlier guardian may have left the device running. Then keep the ownership file even if open()
     * fails: without it, the device would count as another program's.
     */
    bool inherited = is_ours(run_dir, device);

    if (!inherited && fsio_replace(ownership, device, strlen(device), 0600, false) < 0) {
        *ret_state = DEVICE_OWNERSHIP_FAILED;
        return -1;
    }
    int fd = open(device, O_WRONLY | O_CLOEXEC);

    if (fd < 0) {
        *ret_state = errno == EBUSY ? DEVICE_BUSY : DEVICE_MISSING;
        if (!inherited)
            unlink(ownership);
        return -1;
    }
    if (!inherited)
        save_settings(run_dir, facts);
    *ret_state = find_min_timeout(fd, limit_s, &facts->times);
    if (*ret_state == DEVICE_ARMED)
        return fd;
    device_stop(fd, run_dir);
    return -1;
}

void device_stop(int fd, const char *run_dir)
{
    restore_settings(fd, run_dir);
    if (write(fd, "V", 1) != 1)
        errno = 0; /* the device is gone */
    close(fd);
    unlink(FSIO_PATH(run_dir, RUN_WATCHDOG));
}

void device_stop_orphaned(const char *run_dir)
{
    char device[PATH_MAX];

    if (fsio_read(FSIO_PATH(run_dir, RUN_WATCHDOG), device, sizeof device, NULL) < 0)
        return;
    int fd = open(device, O_WRONLY | O_CLOEXEC);

    if (fd >= 0)
        device_stop(fd, run_dir);
}
