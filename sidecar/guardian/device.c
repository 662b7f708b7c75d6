#include "guardian/device.h"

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

#include "util/cleanup.h"
#include "util/fsio.h"

#define MARK       "watchdog" /* in run_dir: the path of the device that was started */
#define MISC_MAJOR 10         /* /dev/watchdog is another name of /dev/watchdog0 */
#define MISC_MINOR 130
#define MOST_S     60 /* some devices count longer times in minutes */

/* ---------------------------------------------------------------- the mark */

static void mark_path(const char *run_dir, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/" MARK, run_dir);
}

static bool is_marked(const char *run_dir, const char *device)
{
    char path[PATH_MAX], text[PATH_MAX];

    mark_path(run_dir, path);
    return fsio_read(path, text, sizeof text, NULL) >= 0 && strcmp(text, device) == 0;
}

/* ---------------------------------------------------------------- sysfs */

/* Empty: there is no such attribute. */
static void attribute(unsigned number, const char *name, char *buf, size_t size)
{
    char path[128];

    snprintf(path, sizeof path, "/sys/class/watchdog/watchdog%u/%s", number, name);
    if (fsio_read(path, buf, size, NULL) < 0)
        buf[0] = '\0';
    buf[strcspn(buf, "\n")] = '\0';
}

static uint32_t count(unsigned number, const char *name, uint32_t otherwise)
{
    char text[32];

    attribute(number, name, text, sizeof text);
    unsigned long value = strtoul(text, NULL, 10);

    return value > 0 && value < UINT32_MAX ? (uint32_t)value : otherwise;
}

static enum device_state judge(unsigned number, uint32_t least_s, const struct device_facts *facts, bool ours)
{
    char text[32];

    attribute(number, "nowayout", text, sizeof text);
    if (text[0] == '\0')
        return DEVICE_MISSING;
    if (strcmp(text, "0") != 0)
        return DEVICE_STAYS_ON;
    attribute(number, "state", text, sizeof text);
    if (strcmp(text, "active") == 0 && !ours)
        return DEVICE_BUSY;
    return facts->least_s > least_s ? DEVICE_TOO_LONG : DEVICE_USABLE;
}

/* False if the device is not a watchdog. We must not open or write to such a device. */
static bool find_number(dev_t device, unsigned *ret)
{
    char wanted[32], text[32];

    *ret = 0;
    if (device == makedev(MISC_MAJOR, MISC_MINOR))
        return true;
    *ret = minor(device);
    snprintf(wanted, sizeof wanted, "%u:%u", major(device), minor(device));
    attribute(*ret, "dev", text, sizeof text);
    return strcmp(text, wanted) == 0;
}

enum device_state device_look(const char *device, const char *run_dir, uint32_t least_s,
                              struct device_facts *ret)
{
    struct stat st;
    unsigned number;

    *ret = (struct device_facts){.least_s = 1, .most_s = MOST_S};
    if (stat(device, &st) < 0 || !S_ISCHR(st.st_mode) || !find_number(st.st_rdev, &number))
        return DEVICE_MISSING;
    if (access(device, W_OK) < 0)
        return DEVICE_DENIED;
    attribute(number, "identity", ret->name, sizeof ret->name);
    ret->least_s = count(number, "min_timeout", ret->least_s);
    ret->most_s = count(number, "max_timeout", ret->most_s);
    if (ret->most_s > MOST_S && ret->least_s <= MOST_S)
        ret->most_s = MOST_S;
    return judge(number, least_s, ret, is_marked(run_dir, device));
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
    [DEVICE_STAYS_ON] =
        {"nowayout",
         "it cannot be stopped again (nowayout), so each stop of galera-lease would reset the host"},
    [DEVICE_STOPS_ALONE] =
        {"no-magic-close",
         "it stops when its program is killed (no magic close), so it protects from nothing"},
    [DEVICE_TOO_LONG] = {"too-slow", "its shortest time-out is too long for margin and ttl"},
    [DEVICE_FAILED] = {"failed", "it does not take its time-out"},
    [DEVICE_DENIED] = {"denied", "this user may not open it"},
    [DEVICE_UNMARKED] = {"run-dir", "its mark cannot be written in run_dir"},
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
static enum device_state try_out(int fd, uint32_t least_s, struct device_facts *facts)
{
    struct watchdog_info info = {0};

    if (ioctl(fd, WDIOC_GETSUPPORT, &info) < 0 || !(info.options & WDIOF_MAGICCLOSE))
        return DEVICE_STOPS_ALONE;
    for (; facts->least_s <= least_s; facts->least_s++)
        if (device_feed(fd, facts->least_s))
            return DEVICE_ARMED;
    return DEVICE_TOO_LONG;
}

int device_open(const char *device, const char *run_dir, uint32_t least_s, struct device_facts *facts,
                enum device_state *ret_state)
{
    char mark[PATH_MAX];
    bool inherited = is_marked(run_dir, device); /* already running: only the mark lets us feed it */

    mark_path(run_dir, mark);
    if (!inherited && fsio_replace(mark, device, strlen(device), 0600, false) < 0) {
        *ret_state = DEVICE_UNMARKED;
        return -1;
    }
    int fd = open(device, O_WRONLY | O_CLOEXEC);

    if (fd < 0) {
        *ret_state = errno == EBUSY ? DEVICE_BUSY : DEVICE_MISSING;
        if (!inherited)
            unlink(mark);
        return -1;
    }
    *ret_state = try_out(fd, least_s, facts);
    if (*ret_state == DEVICE_ARMED)
        return fd;
    device_stop(fd, run_dir);
    return -1;
}

void device_stop(int fd, const char *run_dir)
{
    char mark[PATH_MAX];

    mark_path(run_dir, mark);
    if (write(fd, "V", 1) != 1)
        errno = 0; /* the device is gone */
    close(fd);
    unlink(mark);
}

void device_stop_left(const char *run_dir)
{
    char mark[PATH_MAX], device[PATH_MAX];

    mark_path(run_dir, mark);
    if (fsio_read(mark, device, sizeof device, NULL) < 0)
        return;
    int fd = open(device, O_WRONLY | O_CLOEXEC);

    if (fd >= 0)
        device_stop(fd, run_dir);
}
