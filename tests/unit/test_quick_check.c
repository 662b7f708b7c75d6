/*
 * Compares the built-in routine check with the hook's result. $HOOKS is the directory of the shipped hooks,
 * $LAUNCHER the launcher.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "config/driver.h"
#include "controller/command.h"
#include "controller/controller.h"
#include "controller/hook/hook.h"
#include "util/clocks.h"
#include "util/fsio.h"

#define S UINT64_C(1000000000)

static char base_dir[] = "/tmp/galera-lease-shipped-XXXXXX";
static char lease[48]; /* of our own: other tests run beside this one */

static void write_file(const char *name, const char *text)
{
    char path[256];

    snprintf(path, sizeof path, "%s/%s", base_dir, name);
    assert_int_equal(fsio_replace(path, text, strlen(text), 0755, false), 0);
}

static void run_shell(const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    assert_int_equal(system(text), 0);
}

static int clean_up(void **state)
{
    (void)state;
    run_shell("[ ! -e %s/pid ] || kill -9 $(cat %s/pid); rm -rf %s/*", base_dir, base_dir, base_dir);
    return 0;
}

static struct hook_facts facts_for_role(const char *role)
{
    static const uint8_t nonce[16];

    return (struct hook_facts){.lease = lease,
                               .member = "node1",
                               .role = role,
                               .reason = "test",
                               .previous = "",
                               .run_dir = base_dir,
                               .state_dir = base_dir,
                               .promote_cgroup = "",
                               .libexec_dir = getenv("LIBEXEC"),
                               .epoch = 42,
                               .nonce = nonce};
}

static enum hook_outcome run_hook(const char *hook, enum hook_kind kind, const char *role)
{
    char path[256];
    struct hook_facts facts = facts_for_role(role);
    struct hook_spec spec = {
        .kind = kind, .path = path, .launcher = getenv("LAUNCHER"), .page_fd = -1, .budget_ns = 10 * S};

    snprintf(path, sizeof path, "%s/%s", getenv("HOOKS"), hook);
    return hook_run_blocking(&spec, &facts, NULL, NULL);
}

static enum hook_outcome quick_check(const char *role)
{
    const struct command c = {.run_dir = base_dir,
                              .state_dir = base_dir,
                              .lease = lease,
                              .member = "node1",
                              .scan_rogue = command_rogue_possible(role, "")};

    if (strcmp(role, "leader") == 0)
        return command_known_running(&c) ? HOOK_OK : HOOK_NOT_RUN;
    return command_known_stopped(&c) ? HOOK_STOPPED : HOOK_NOT_RUN;
}

static void assert_hook(const char *directory, const char *name, enum driver_id driver, bool is_shipped)
{
    assert_int_equal(driver_of_hook(FSIO_PATH(directory, name), getenv("LIBEXEC")), driver);
    assert_int_equal(driver_hook_is_shipped(FSIO_PATH(directory, name), getenv("LIBEXEC")), is_shipped);
}

static void test_copy_of_a_hook_is_not_shipped(void **state)
{
    const char *hooks = getenv("HOOKS");

    (void)state;
    run_shell("cd %s; ln -s %s/process link; cp link process; mkdir hooks; cp process hooks", base_dir,
              hooks);
    assert_hook(hooks, "process", DRIVER_COMMAND, true);
    assert_hook(hooks, "systemd", DRIVER_UNIT, true);
    assert_hook(hooks, "event-scheduler", DRIVER_HOOKS, true);
    assert_hook(hooks, ".", DRIVER_HOOKS, false);
    assert_hook(base_dir, "link", DRIVER_COMMAND, true);
    assert_hook(base_dir, "process", DRIVER_HOOKS, false);
    assert_hook(base_dir, "hooks/process", DRIVER_COMMAND, false);
    assert_hook(base_dir, "missing", DRIVER_HOOKS, false);
}

/* While nothing changes, the quick check needs no hook. */
static void test_quick_check_agrees_with_hook(void **state)
{
    (void)state;
    assert_int_equal(quick_check("follower"), HOOK_NOT_RUN); /* the hook scans once in each boot */
    assert_int_equal(run_hook("process", HOOK_CHECK, "follower"), HOOK_STOPPED);
    assert_int_equal(quick_check("follower"), HOOK_STOPPED);
    assert_int_equal(quick_check("leader"), HOOK_NOT_RUN);

    write_file("process.conf", "COMMAND='sleep 600'\n");
    assert_int_equal(run_hook("process", HOOK_PROMOTE, "promoting"), HOOK_OK);
    assert_int_equal(quick_check("leader"), HOOK_OK);
    assert_int_equal(quick_check("follower"), HOOK_NOT_RUN);
    assert_int_equal(quick_check("demoting"), HOOK_NOT_RUN);

    assert_int_equal(run_hook("process", HOOK_FENCE, "demoting"), HOOK_OK);
    assert_int_equal(quick_check("leader"), HOOK_NOT_RUN);
    assert_int_equal(quick_check("follower"), HOOK_STOPPED);
}

/* R13: a person runs the controller by hand, while the record shows "none". */
static void test_quick_check_does_not_hide_rogue(void **state)
{
    (void)state;
    assert_int_equal(run_hook("process", HOOK_CHECK, "follower"), HOOK_STOPPED);
    run_shell("env GALERA_LEASE_CONTROLLER=1 GALERA_LEASE_NAME=%s GALERA_LEASE_MEMBER=node1 "
              "GALERA_LEASE_STATEDIR=%s "
              "sleep 600 >/dev/null 2>&1 & echo $! >%s/pid",
              lease, base_dir, base_dir);
    for (uint64_t end = clocks_boot_ns() + 5 * S;
         clocks_boot_ns() < end && quick_check("follower") == HOOK_STOPPED;)
        usleep(1000); /* until it has its environment */
    assert_int_equal(quick_check("follower"), HOOK_NOT_RUN);
    assert_int_equal(run_hook("process", HOOK_CHECK, "follower"), HOOK_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_copy_of_a_hook_is_not_shipped, clean_up, clean_up),
        cmocka_unit_test_setup_teardown(test_quick_check_agrees_with_hook, clean_up, clean_up),
        cmocka_unit_test_setup_teardown(test_quick_check_does_not_hide_rogue, clean_up, clean_up),
    };

    if (!mkdtemp(base_dir) || chmod(base_dir, 0755) < 0)
        return 1;
    snprintf(lease, sizeof lease, "shipped.%s", strrchr(base_dir, '-') + 1);
    int r = cmocka_run_group_tests(tests, NULL, NULL);

    rmdir(base_dir);
    return r;
}
