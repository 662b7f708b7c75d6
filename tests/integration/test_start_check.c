/* What keeps a controller from starting (R11), on real files and file systems. tests/fleet has the units. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/controller/start_check.h"
#include "lib/c/as_root.h"
#include "util/executable.h"

#define TEST(f)         cmocka_unit_test_setup_teardown(f, setup, teardown)
#define FILL(directory) "! cat /dev/zero 2>/dev/null >" directory "/fill"

static char root[64];
static struct config config;
static struct start_check check;

/* Runs in the test's directory. */
static void shell(const char *script)
{
    char line[1024];

    snprintf(line, sizeof line, "cd %s && %s", root, script);
    assert_int_equal(system(line), 0);
}

static const char *path_in_root(const char *name)
{
    static char path[CONFIG_PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", root, name);
    return path;
}

static void use_promote_hook(const char *name)
{
    strcpy(config.promote, path_in_root(name));
    config.driver = driver_of_hook(config.promote, config_libexec_dir(&config));
}

static int setup(void **state)
{
    (void)state;
    strcpy(root, "/tmp/start-check.XXXXXX");
    assert_non_null(mkdtemp(root));
    shell("mkdir state run hooks && mount -t tmpfs -o size=64k,nr_inodes=20 state state && "
          "mount -t tmpfs -o size=64k run run && "
          "for h in own process systemd; do echo '#!/bin/sh' >hooks/$h; done && chmod +x hooks/*");
    config = (struct config){};
    check = (struct start_check){};
    strcpy(config.state_dir, path_in_root("state"));
    strcpy(config.run_dir, path_in_root("run"));
    use_promote_hook("hooks/own");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    start_check_deinit(&check);
    shell("umount state run && rm -r \"$PWD\"");
    return 0;
}

/* @expected NULL: the controller can start. */
static void assert_problem(const char *expected)
{
    struct problem problem = {};
    bool found = start_check_fails(&check, &config, &problem);

    if (expected ? !found || !strstr(problem.text, expected) || !problem.remedy[0] : found)
        fail_msg("expected \"%s\", found \"%s\": %s", expected ? expected : "", problem.text, problem.remedy);
}

static void test_full_or_read_only_state_dir_is_found(void **state)
{
    static const struct {
        const char *damage, *expected, *repair;
    } rows[] = {
        {FILL("state"), "/state is full", "rm state/fill"},
        {"! touch $(seq -f state/f%g 20) 2>/dev/null", "/state is full", "rm state/f*"},
        {"mount -o remount,ro state", "/state is read-only", "mount -o remount,rw state"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        shell(rows[i].damage);
        assert_problem(rows[i].expected);
        shell(rows[i].repair);
        assert_problem(NULL); /* little space is enough */
    }
    shell("test -z \"$(ls state)\"");
}

static void test_state_dir_is_written_only_after_failed_save(void **state)
{
    (void)state;
    shell("mount -o remount,size=8m,nr_inodes=1k state && touch -d @1 state");
    assert_problem(NULL);
    shell("test $(stat -c %Y state) = 1");
    check.save_failed = true;
    assert_problem(NULL);
    shell("test $(stat -c %Y state) != 1 && touch -d @1 state");
    assert_problem(NULL);
    shell("test $(stat -c %Y state) = 1");
}

static void test_full_run_dir_counts_where_the_hook_needs_space(void **state)
{
    (void)state;
    shell(FILL("run"));
    assert_problem(NULL);
    use_promote_hook("hooks/systemd");
    assert_problem("/run is full");
    use_promote_hook("hooks/process");
    assert_problem("/run is full");
    shell("rm run/fill && echo record >run/process.started && " FILL("run"));
    assert_problem(NULL);
    shell("mount -o remount,ro run");
    assert_problem("/run is read-only");
}

static void test_broken_promote_hook_is_found(void **state)
{
    (void)state;
    shell("chmod -x hooks/own");
    assert_problem("hooks/own is not executable");
    shell("echo '#!/no/shell' >hooks/own && chmod +x hooks/own");
    assert_problem("its first line names \"/no/shell\"");
    shell("rm hooks/own");
    assert_problem("hooks/own is missing");
    shell("mkdir hooks/own");
    assert_problem("hooks/own is an empty directory");
    shell("ln -s ../gone hooks/own/20-start");
    assert_problem("own/20-start is missing");
    shell("cp hooks/process hooks/own/10-mount");
    assert_problem(NULL);
    shell("mv hooks/own 'hooks/own[1]' && rm hooks/own?1?/10-mount");
    use_promote_hook("hooks/own[1]");
    assert_problem("own[1]/20-start is missing");
}

static void test_each_extra_hook_is_checked(void **state)
{
    static const struct {
        const char *damage, *expected;
    } rows[] = {
        {"chmod -x extra/2", "extra/2 is not executable"},
        {"mkdir extra/3", "extra/3 is not executable"},
        {"sed -i 's/$/\\r/' extra/2", "extra/2 has Windows line endings"},
        {"echo '#!/no/python' >extra/2", "/no/python"},
        {"mv extra/2 extra/2.bak", "extra/2.bak is named like a backup"},
        {"for i in $(seq 3 99); do cp extra/1 extra/$i; done", "more than"},
        {"rm -r extra", "extra is missing"},
        {"rm extra/*"},
        {"touch extra/2.bak extra/.hidden"},
        {"ln -s ../mounted-by-1 extra/3"},
        {"echo 'touch \"$0.ran\"; exit 1' >>extra/1"},
    };

    (void)state;
    strcpy(check.extra_hooks, path_in_root("extra"));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        shell("rm -rf extra && mkdir extra && cp hooks/own extra/1 && cp hooks/own extra/2");
        shell(rows[i].damage);
        assert_problem(rows[i].expected);
    }
    shell("test ! -e extra/1.ran && cp hooks/own run/hook && mount -o remount,noexec run");
    strcpy(check.extra_hooks, path_in_root("run"));
    assert_problem("run/hook is not executable");
}

static void test_missing_or_non_executable_command_is_found(void **state)
{
    static const struct {
        const char *command, *expected;
    } rows[] = {
        {"/no/program -f", "/no/program, which is missing"},
        {"no-such-program", "no-such-program, which is missing"},
        {"/etc/passwd", "is not executable"},
        {"/bin/sleep 1"},
        {" sleep 1"},
        {"./program"},
        {"/no/$PROGRAM"},
        {"'/no/a b'"},
    };

    (void)state;
    use_promote_hook("hooks/process");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        strcpy(config.controller_command, rows[i].command);
        assert_problem(rows[i].expected);
    }
    strcpy(config.controller_command, "/no/program");
    shell("touch state/process.conf");
    assert_problem(NULL);
    shell("rm state/process.conf");
    use_promote_hook("hooks/own");
    assert_problem(NULL);
}

static void test_links_are_followed(void **state)
{
    (void)state;
    shell("ln -s hooks near && ln -s \"$PWD/near\" far && ln -s ../far/own run/up && ln -s loop loop");
    assert_null(executable_find_problem(path_in_root("run/up")));
    assert_null(executable_find_problem(path_in_root("loop")));
    assert_string_equal(executable_find_problem(path_in_root("far")), "is not executable");
    assert_string_equal(executable_find_problem(path_in_root("far/own/below")), "is missing");
    shell("rm hooks/own");
    assert_string_equal(executable_find_problem(path_in_root("run/up")), "is missing");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_full_or_read_only_state_dir_is_found),
        TEST(test_state_dir_is_written_only_after_failed_save),
        TEST(test_full_run_dir_counts_where_the_hook_needs_space),
        TEST(test_broken_promote_hook_is_found),
        TEST(test_missing_or_non_executable_command_is_found),
        TEST(test_each_extra_hook_is_checked),
        TEST(test_links_are_followed),
    };

    as_root_require();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
