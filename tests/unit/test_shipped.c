/*
 * Compares the built-in routine check with the hook's result. $HOOKS is the folder of the shipped hooks,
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

#include "hook/shipped.h"
#include "util/fsio.h"

#define S UINT64_C(1000000000)

static char home[] = "/tmp/galera-lease-shipped-XXXXXX";
static char lease[48]; /* of our own: other tests run beside this one */

static void file(const char *name, const char *text)
{
    char path[256];

    snprintf(path, sizeof path, "%s/%s", home, name);
    assert_int_equal(fsio_replace(path, text, strlen(text), 0755, false), 0);
}

static void command(const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    assert_int_equal(system(text), 0);
}

static int clean(void **state)
{
    (void)state;
    command("[ ! -e %s/pid ] || kill -9 $(cat %s/pid); rm -rf %s/*", home, home, home);
    return 0;
}

static struct hook_facts facts_as(const char *role)
{
    static const uint8_t nonce[16];

    return (struct hook_facts){.lease = lease,
                               .member = "node1",
                               .role = role,
                               .reason = "test",
                               .previous = "",
                               .run_dir = home,
                               .state_dir = home,
                               .promote_cgroup = "",
                               .unit = "cmon.service",
                               .epoch = 42,
                               .nonce = nonce};
}

static enum hook_outcome run(const char *hook, enum hook_kind kind, const char *role)
{
    char path[256];
    struct hook_facts facts = facts_as(role);
    struct hook_spec spec = {
        .kind = kind, .path = path, .launcher = getenv("LAUNCHER"), .page_fd = -1, .budget_ns = 10 * S};

    snprintf(path, sizeof path, "%s/%s", getenv("HOOKS"), hook);
    return hook_run_blocking(&spec, &facts, NULL, NULL);
}

static enum hook_outcome known(enum shipped_kind kind, const char *role)
{
    struct hook_facts facts = facts_as(role);

    return shipped_check(kind, &facts);
}

static void test_which(void **state)
{
    char path[256];

    (void)state;
    snprintf(path, sizeof path, "%s/process", getenv("HOOKS"));
    assert_int_equal(shipped_kind(path), SHIPPED_PROCESS);
    snprintf(path, sizeof path, "%s/systemd", getenv("HOOKS"));
    assert_int_equal(shipped_kind(path), SHIPPED_SYSTEMD);
    assert_int_equal(shipped_kind(home), SHIPPED_NONE); /* a folder */
    assert_int_equal(shipped_kind("/nowhere"), SHIPPED_NONE);

    snprintf(path, sizeof path, "%s/copy", home);
    command("cp %s/process %s", getenv("HOOKS"), path);
    assert_int_equal(shipped_kind(path), SHIPPED_PROCESS);
    command("echo >>%s", path);
    assert_int_equal(shipped_kind(path), SHIPPED_NONE);
    command("sed 's/exit 0/exit 1/' %s/process >%s", getenv("HOOKS"), path);
    assert_int_equal(shipped_kind(path), SHIPPED_NONE);
    command("head -c 100 %s/process >%s", getenv("HOOKS"), path);
    assert_int_equal(shipped_kind(path), SHIPPED_NONE);
    file("copy", "#!/bin/sh\ncurl -f http://localhost/ && exec /usr/libexec/galera-lease/hooks/process\n");
    assert_int_equal(shipped_kind(path), SHIPPED_NONE);
}

/* At rest nothing needs to be run. */
static void test_process(void **state)
{
    (void)state;
    assert_int_equal(known(SHIPPED_PROCESS, "follower"), HOOK_NOT_RUN); /* the hook looks once in each boot */
    assert_int_equal(run("process", HOOK_CHECK, "follower"), HOOK_STOPPED);
    assert_int_equal(known(SHIPPED_PROCESS, "follower"), HOOK_STOPPED);
    assert_int_equal(known(SHIPPED_PROCESS, "leader"), HOOK_NOT_RUN);

    file("process.conf", "COMMAND='sleep 600'\n");
    assert_int_equal(run("process", HOOK_PROMOTE, "promoting"), HOOK_OK);
    assert_int_equal(known(SHIPPED_PROCESS, "leader"), HOOK_OK);
    assert_int_equal(known(SHIPPED_PROCESS, "follower"), HOOK_NOT_RUN);
    assert_int_equal(known(SHIPPED_PROCESS, "demoting"),
                     HOOK_NOT_RUN); /* a stop is confirmed by the hook itself */

    assert_int_equal(run("process", HOOK_FENCE, "demoting"), HOOK_OK);
    assert_int_equal(known(SHIPPED_PROCESS, "leader"), HOOK_NOT_RUN);
    assert_int_equal(known(SHIPPED_PROCESS, "follower"), HOOK_STOPPED);
}

/* R13: a person runs the controller by hand, beside a record that says "none". */
static void test_somebody_elses(void **state)
{
    (void)state;
    assert_int_equal(run("process", HOOK_CHECK, "follower"), HOOK_STOPPED);
    command("env GALERA_LEASE_CONTROLLER=1 GALERA_LEASE_NAME=%s GALERA_LEASE_MEMBER=node1 "
            "GALERA_LEASE_STATEDIR=%s "
            "sleep 600 >/dev/null 2>&1 & echo $! >%s/pid",
            lease, home, home);
    for (int i = 0; i < 1000 && known(SHIPPED_PROCESS, "follower") == HOOK_STOPPED; i++)
        usleep(1000); /* until it has its environment */
    assert_int_equal(known(SHIPPED_PROCESS, "follower"), HOOK_NOT_RUN);
    assert_int_equal(run("process", HOOK_CHECK, "follower"), HOOK_OK);
}

static void test_systemd(void **state)
{
    static const struct {
        const char *unit; /* "gone", or what its cgroup says */
        bool remains;
        const char *role;
        enum hook_outcome known, said;
    } rows[] = {
        {"populated 1\nfrozen 0\n", false, "leader", HOOK_OK, HOOK_OK},
        {"populated 0\nfrozen 0\n", false, "leader", HOOK_NOT_RUN, HOOK_STOPPED},
        {"gone", false, "leader", HOOK_NOT_RUN, HOOK_STOPPED},
        {"populated 1\nfrozen 0\n", false, "follower", HOOK_NOT_RUN, HOOK_OK},
        {"populated 0\nfrozen 0\n", false, "follower", HOOK_STOPPED, HOOK_STOPPED},
        {"gone", false, "follower", HOOK_STOPPED, HOOK_STOPPED},
        {"gone", true, "follower", HOOK_NOT_RUN, HOOK_FAILED}, /* only systemd knows, and it does not here */
        {"gone", false, "demoting", HOOK_NOT_RUN, HOOK_STOPPED},
    };
    char text[256];

    assert_int_equal(known(SHIPPED_SYSTEMD, "follower"), HOOK_NOT_RUN); /* no record yet */
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        clean(state);
        snprintf(text, sizeof text, "%s/unit\ncmon.service\n", home);
        file("unit.cgroup", text);
        if (strcmp(rows[i].unit, "gone") != 0) {
            command("mkdir %s/unit", home);
            file("unit/cgroup.events", rows[i].unit);
        }
        if (rows[i].remains)
            file("unit.remains", "");
        assert_int_equal(known(SHIPPED_SYSTEMD, rows[i].role), rows[i].known);
        assert_int_equal(run("systemd", HOOK_CHECK, rows[i].role), rows[i].said);
    }
    /* What an earlier controller_unit left says nothing of this one. */
    clean(state);
    snprintf(text, sizeof text, "%s/unit\nother.service\n", home);
    file("unit.cgroup", text);
    assert_int_equal(run("systemd", HOOK_CHECK, "follower"), HOOK_FAILED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_which, clean, clean),
        cmocka_unit_test_setup_teardown(test_process, clean, clean),
        cmocka_unit_test_setup_teardown(test_somebody_elses, clean, clean),
        cmocka_unit_test_setup_teardown(test_systemd, clean, clean),
    };

    if (!mkdtemp(home) || chmod(home, 0755) < 0)
        return 1;
    snprintf(lease, sizeof lease, "shipped.%s", strrchr(home, '-') + 1);
    int r = cmocka_run_group_tests(tests, NULL, NULL);

    rmdir(home);
    return r;
}
