/* The guardian's thread for the watchdog, on a real page, with drivers that no emulator has. The device is a
 * plain file: a "V" in it is the magic close. */
#include <errno.h>
#include <limits.h>
#include <linux/watchdog.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "controller/guardian/device.h"
#include "controller/guardian/watchdog.h"
#include "util/fsio.h"

#define MS_NS UINT64_C(1000000)
#define SYSFS "/sys/class/watchdog/watchdog0/"

#define WAIT_UNTIL(condition)                                                                                \
    for (unsigned waited_ms = 0; !(condition); waited_ms++) {                                                \
        assert_true(waited_ms < 5000);                                                                       \
        usleep(1000);                                                                                        \
    }

static struct driver {
    atomic_int min_timeout_s, max_timeout_s, timeout_s, feedings, refusals, pretimeout_s;
    atomic_int sysfs_min_timeout_s; /* 0: sysfs does not show it */
    atomic_bool magic, nowayout, active;
    _Atomic(const char *) identity;
    bool undescribed, ipmi;
    dev_t number;
} driver;
static struct page_config config;
static struct page *page;
static struct watchdog *watchdog;
static struct clocks clocks;
static char marker_path[PATH_MAX];

/* ---------------------------------------------------------------- the kernel */

int __wrap_stat64(const char *path, struct stat *st);
int __wrap___xstat64(int layout, const char *path, struct stat *st);
int __wrap_ioctl(int fd, unsigned long request, void *argument);
int __wrap_fsio_read(const char *path, char *buf, size_t size, size_t *ret_length);
int __real_fsio_read(const char *path, char *buf, size_t size, size_t *ret_length);

int __wrap_stat64(const char *path, struct stat *st)
{
    int r = lstat(path, st);

    if (strcmp(path, config.watchdog_device) == 0)
        *st = (struct stat){.st_mode = S_IFCHR, .st_rdev = driver.number};
    return r;
}

/* Its name before glibc 2.33. */
int __wrap___xstat64(int layout, const char *path, struct stat *st)
{
    (void)layout;
    return __wrap_stat64(path, st);
}

int __wrap_ioctl(int fd, unsigned long request, void *argument)
{
    (void)fd;
    if (request == WDIOC_GETSUPPORT)
        ((struct watchdog_info *)argument)->options = driver.magic ? WDIOF_MAGICCLOSE : 0;
    if (request == WDIOC_SETPRETIMEOUT && *(int *)argument < driver.timeout_s)
        driver.pretimeout_s = *(int *)argument;
    if (request != WDIOC_SETTIMEOUT)
        return 0;
    int timeout_s = *(int *)argument;

    if (timeout_s < driver.min_timeout_s || timeout_s > driver.max_timeout_s) {
        driver.refusals++;
        return -1;
    }
    if (timeout_s <= driver.pretimeout_s)
        driver.pretimeout_s = 0;
    driver.timeout_s = timeout_s;
    driver.feedings++;
    return 0;
}

int __wrap_fsio_read(const char *path, char *buf, size_t size, size_t *ret_length)
{
    if (driver.undescribed && strncmp(path, SYSFS, strlen(SYSFS)) == 0)
        return -ENOENT;
    if (driver.ipmi && (strstr(path, "/class/misc/watchdog/") || strstr(path, "/module/ipmi_watchdog/")))
        snprintf(buf, size, "\n");
    else if (strcmp(path, SYSFS "identity") == 0)
        snprintf(buf, size, "%s\n", driver.identity);
    else if (strcmp(path, SYSFS "min_timeout") == 0)
        snprintf(buf, size, "%d\n", driver.sysfs_min_timeout_s);
    else if (strcmp(path, SYSFS "timeout") == 0)
        snprintf(buf, size, "%d\n", driver.timeout_s);
    else if (strcmp(path, SYSFS "pretimeout") == 0)
        snprintf(buf, size, "%d\n", driver.pretimeout_s);
    else if (strcmp(path, SYSFS "nowayout") == 0)
        snprintf(buf, size, "%d\n", driver.nowayout);
    else if (strcmp(path, SYSFS "state") == 0)
        snprintf(buf, size, "%s\n", driver.active ? "active" : "inactive");
    else if (strcmp(path, SYSFS "max_timeout") == 0)
        snprintf(buf, size, "%d\n", driver.max_timeout_s);
    else if (strcmp(path, SYSFS "dev") == 0)
        snprintf(buf, size, "247:0\n");
    else
        return strncmp(path, "/sys/", 5) == 0 ? -ENOENT : __real_fsio_read(path, buf, size, ret_length);
    return 0;
}

/* ---------------------------------------------------------------- the sidecar */

static void write_file(const char *path, const char *text)
{
    assert_int_equal(fsio_replace(path, text, strlen(text), 0600, false), 0);
}

static int set_up(void **state)
{
    char dir[] = "/tmp/test_watchdog.XXXXXX";
    int fd;

    (void)state;
    assert_non_null(mkdtemp(dir));
    driver = (struct driver){.min_timeout_s = 1,
                             .max_timeout_s = 2046,
                             .magic = true,
                             .identity = "any",
                             .number = makedev(247, 0)};
    config = (struct page_config){.watchdog = PAGE_WATCHDOG_REQUIRED,
                                  .watchdog_lease = {1300 * MS_NS, 40000 * MS_NS}};
    snprintf(config.run_dir, sizeof config.run_dir, "%s", dir);
    snprintf(config.watchdog_device, sizeof config.watchdog_device, "%s/device", dir);
    snprintf(marker_path, sizeof marker_path, "%s/watchdog", dir);
    write_file(config.watchdog_device, "");
    clocks_init(&clocks);
    assert_int_equal(page_create(&config, &page, &fd), 0);
    return close(fd);
}

static int tear_down(void **state)
{
    (void)state;
    watchdog_stop_and_free(watchdog);
    watchdog = NULL;
    page = page_unmap(page);
    unlink(marker_path);
    return remove(config.watchdog_device) | rmdir(config.run_dir);
}

static void wake(void)
{
    if (!watchdog)
        watchdog = watchdog_start(page, -1);
    watchdog_wake(watchdog);
}

/* Call this before checking that something did not happen. */
static void settle(void)
{
    wake();
    usleep(150000);
}

static void set_lease_left_ms(uint64_t ms)
{
    clocks_sample(&clocks);
    if (page_extend(page, clocks.fast_ns + ms * MS_NS, &clocks) == PAGE_DISARMED)
        page_arm(page, 1, clocks.fast_ns + ms * MS_NS, &clocks);
    wake();
}

static bool reports(enum device_state state)
{
    bool current;

    return page_get_watchdog(page, &current) == state && current;
}

static void arm_as_leader(void)
{
    set_lease_left_ms(3600000);
    WAIT_UNTIL(reports(DEVICE_ARMED));
}

static bool disarmed(void)
{
    char text[8];

    return fsio_read(config.watchdog_device, text, sizeof text, NULL) >= 0 && text[0] == 'V';
}

static void make_orphaned_device(void)
{
    driver.active = true;
    write_file(marker_path, config.watchdog_device);
}

/* ---------------------------------------------------------------- the rules */

static void test_device_is_fed_only_within_the_deadline(void **state)
{
    (void)state;
    arm_as_leader();
    assert_int_equal(driver.timeout_s, 60);
    set_lease_left_ms(10000);
    WAIT_UNTIL(driver.timeout_s < 10);
    set_lease_left_ms(2000);
    settle();
    int feedings = driver.feedings;

    settle();
    settle();
    assert_in_range(driver.feedings, feedings, feedings + 1); /* one may have been under way */
    set_lease_left_ms(30000);
    WAIT_UNTIL(driver.timeout_s > 10);
}

static void test_device_is_disarmed_only_after_the_stop(void **state)
{
    struct page_clock clock = {};

    (void)state;
    arm_as_leader();
    set_lease_left_ms(0);
    settle();
    page_order_fence(page, 1);
    settle();
    assert_false(disarmed());
    struct page_view view = page_read(page, &clock);

    assert_true(page_set_stopped(page, &view));
    wake();
    WAIT_UNTIL(disarmed());
}

static void test_orphaned_device_runs_until_stop_is_confirmed(void **state)
{
    (void)state;
    make_orphaned_device();
    wake();
    WAIT_UNTIL(atomic_load(&page->watchdog) != 0);
    assert_false(disarmed());
    assert_int_equal(driver.feedings, 0);
    atomic_store(&page->stop_confirmed, true);
    wake();
    WAIT_UNTIL(disarmed());
}

static void test_orphaned_device_is_taken_over_after_failed_open(void **state)
{
    (void)state;
    make_orphaned_device();
    assert_int_equal(unlink(config.watchdog_device), 0);
    assert_int_equal(mkdir(config.watchdog_device, 0700), 0); /* open() fails */
    set_lease_left_ms(30000);
    WAIT_UNTIL(reports(DEVICE_MISSING));
    assert_int_equal(rmdir(config.watchdog_device), 0);
    write_file(config.watchdog_device, "");
    WAIT_UNTIL(reports(DEVICE_ARMED));
    assert_false(disarmed());
}

/* ---------------------------------------------------------------- the devices */

static void assert_refused(enum device_state expected)
{
    set_lease_left_ms(30000);
    WAIT_UNTIL(reports(expected));
    page_disarm(page);
    settle();
    assert_true(reports(expected));
    assert_int_equal(driver.feedings, 0);
}

static void test_nowayout_is_refused(void **state)
{
    (void)state;
    driver.nowayout = true;
    assert_refused(DEVICE_NOWAYOUT);
}

static void test_device_without_magic_close_is_refused(void **state)
{
    (void)state;
    driver.magic = false;
    assert_refused(DEVICE_NO_MAGIC_CLOSE);
}

static void test_other_kind_of_device_is_refused(void **state)
{
    (void)state;
    driver.number = makedev(10, 200);
    assert_refused(DEVICE_MISSING);
}

static void test_long_hidden_min_timeout_is_refused(void **state)
{
    (void)state;
    driver.min_timeout_s = 3;
    set_lease_left_ms(30000);
    WAIT_UNTIL(reports(DEVICE_TOO_SLOW));
    assert_true(disarmed());
    page_disarm(page);
    settle();
    assert_true(reports(DEVICE_TOO_SLOW));
    assert_int_equal(driver.feedings, 1);
    assert_int_equal(page->watchdog_min_timeout_s, 3);
    driver.identity = "Software Watchdog"; /* as advised */
    wake();
    WAIT_UNTIL(reports(DEVICE_USABLE));
}

static void test_short_hidden_min_timeout_is_accepted(void **state)
{
    (void)state;
    driver.min_timeout_s = 3;
    page->config.watchdog_lease.margin_ns = 4300 * MS_NS;
    arm_as_leader();
    set_lease_left_ms(3000);
    settle();
    assert_false(disarmed());
}

static void test_max_timeout_is_respected(void **state)
{
    (void)state;
    driver.max_timeout_s = 15;
    arm_as_leader();
    assert_int_equal(driver.timeout_s, 15);
}

static void test_broken_device_is_stopped_on_healthy_host(void **state)
{
    (void)state;
    arm_as_leader();
    driver.min_timeout_s = INT_MAX;
    wake();
    WAIT_UNTIL(reports(DEVICE_FAILED));
    assert_true(disarmed());
}

static void test_broken_device_keeps_running_during_fence(void **state)
{
    (void)state;
    arm_as_leader();
    page_order_fence(page, 1);
    wake();
    WAIT_UNTIL(reports(DEVICE_ARMED));
    driver.min_timeout_s = INT_MAX;
    settle();
    WAIT_UNTIL(driver.refusals > 0);
    assert_false(disarmed());
}

/* ---------------------------------------------------------------- the drivers */

static enum device_state probe_with_margin(uint64_t margin_ms, struct device_facts *ret)
{
    return device_probe(config.watchdog_device, config.run_dir,
                        &(struct feed_lease){margin_ms * MS_NS, 40000 * MS_NS}, ret);
}

/* Without opening the device, so before an election. */
static void test_each_driver_needs_its_margin(void **state)
{
    static const struct {
        const char *identity;
        int sysfs_min_timeout_s;
        uint64_t margin_ms;
    } rows[] = {
        {"iTCO_wdt", 0, 15300},
        {"wdat_wdt", 2, 6300},
        {"wdat_wdt", 3, 9300},
        {"HPE iLO2+ HW Watchdog Timer", 0, 1300},
        {"SP5100 TCO timer", 1, 1300},
        {"Software Watchdog", 1, 1300},
        {"any", 0, 1300},
        {"any", 3, 3300},
    };
    struct device_facts facts;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        driver.identity = rows[i].identity;
        driver.sysfs_min_timeout_s = rows[i].sysfs_min_timeout_s;
        assert_int_equal(probe_with_margin(rows[i].margin_ms, &facts), DEVICE_USABLE);
        assert_int_equal(probe_with_margin(rows[i].margin_ms - 1, &facts), DEVICE_TOO_SLOW);
    }
}

static void test_timeout_allows_for_two_expiries(void **state)
{
    (void)state;
    driver.identity = "iTCO_wdt";
    driver.min_timeout_s = 3;
    page->config.watchdog_lease.margin_ns = 15300 * MS_NS;
    arm_as_leader();
    assert_int_equal(driver.timeout_s, 30);
    set_lease_left_ms(40000);
    WAIT_UNTIL(driver.timeout_s < 20);
}

static void test_driver_without_sysfs_is_refused(void **state)
{
    struct device_facts facts;

    (void)state;
    driver.number = makedev(10, 130);
    driver.undescribed = true;
    assert_int_equal(probe_with_margin(1300, &facts), DEVICE_MISSING); /* only a device file */
    driver.ipmi = true;
    assert_refused(DEVICE_UNDESCRIBED);
    assert_int_equal(page->watchdog_driver, DEVICE_DRIVER_IPMI);
}

/* hpwdt. The guardian that stops the device need not be the one that has started it. */
static void test_pretimeout_is_restored(void **state)
{
    struct device_facts facts;
    enum device_state opened;

    (void)state;
    driver.timeout_s = 30;
    driver.pretimeout_s = 9;
    assert_int_equal(probe_with_margin(1300, &facts), DEVICE_USABLE);
    assert_int_equal(close(device_start(config.watchdog_device, config.run_dir, 1, &facts, &opened)), 0);
    driver.active = true;
    arm_as_leader();
    assert_int_equal(driver.pretimeout_s, 0); /* it would panic a healthy host */
    page_disarm(page);
    wake();
    WAIT_UNTIL(disarmed());
    assert_int_equal(driver.timeout_s, 30);
    assert_int_equal(driver.pretimeout_s, 9);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_device_is_fed_only_within_the_deadline),
        TEST(test_device_is_disarmed_only_after_the_stop),
        TEST(test_orphaned_device_runs_until_stop_is_confirmed),
        TEST(test_orphaned_device_is_taken_over_after_failed_open),
        TEST(test_nowayout_is_refused),
        TEST(test_device_without_magic_close_is_refused),
        TEST(test_other_kind_of_device_is_refused),
        TEST(test_long_hidden_min_timeout_is_refused),
        TEST(test_short_hidden_min_timeout_is_accepted),
        TEST(test_max_timeout_is_respected),
        TEST(test_broken_device_is_stopped_on_healthy_host),
        TEST(test_broken_device_keeps_running_during_fence),
        TEST(test_each_driver_needs_its_margin),
        TEST(test_timeout_allows_for_two_expiries),
        TEST(test_driver_without_sysfs_is_refused),
        TEST(test_pretimeout_is_restored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
