/* Plans on real files, and the copy of a CA file. Each test runs in a directory of its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/exit_codes.h"
#include "cli/setup/ca_file.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define OUR_HEADER PLAN_FILE_HEADER "enable\n"
#define MAKE_CA(name)                                                                                        \
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=" name              \
    " -keyout " name ".key -out " name ".crt 2>/dev/null"

static struct plan plan;
static char directory[64];

static void shell(const char *command)
{
    assert_int_equal(system(command), 0);
}

static int enter_directory(void **state)
{
    (void)state;
    strcpy(directory, "/tmp/galera-lease-plan-XXXXXX");
    return mkdtemp(directory) ? chdir(directory) : -1;
}

static int leave_directory(void **state)
{
    char command[128];

    (void)state;
    plan_deinit(&plan);
    snprintf(command, sizeof command, "rm -r %s", directory);
    shell(command);
    return chdir("/");
}

static int run_and_free_plan(bool dry_run)
{
    int r = plan_run(&plan, dry_run);

    plan_deinit(&plan);
    return r;
}

static void test_file_steps_are_idempotent(void **state)
{
    (void)state;
    assert_true(plan_write(&plan, "d/file", OUR_HEADER "a\n"));
    assert_int_equal(run_and_free_plan(true), CLI_OK);
    shell("test ! -e d");
    assert_true(plan_write(&plan, "d/file", OUR_HEADER "a\n"));
    assert_int_equal(run_and_free_plan(false), CLI_OK);
    assert_false(plan_write(&plan, "d/file", OUR_HEADER "a\n"));
    assert_false(plan_has_changes(&plan));
    assert_true(plan_write(&plan, "d/file", OUR_HEADER));
    assert_true(plan_remove(&plan, "d/file"));
    assert_int_equal(run_and_free_plan(false), CLI_OK);
    shell("test ! -e d");
    assert_false(plan_remove(&plan, "d/file"));
}

static void test_foreign_files_are_left_unchanged(void **state)
{
    static const char *const paths[] = {"./text", "./empty", "./masked", "./dangling"};

    (void)state;
    shell("echo mine >text; : >empty; ln -s /dev/null masked; ln -s nowhere dangling");
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        assert_false(plan_remove(&plan, paths[i]));
        plan_write(&plan, "./first", OUR_HEADER);
        plan_write(&plan, paths[i], OUR_HEADER);
        assert_int_equal(run_and_free_plan(false), CLI_FAILED);
    }
    shell("grep -q mine text && test ! -s empty -a -L masked -a -L dangling -a ! -e first");
}

static int fail_step(void *context)
{
    ++*(int *)context;
    return CLI_TIMEOUT;
}

static void test_failed_step_ends_the_plan(void **state)
{
    int calls = 0;

    (void)state;
    plan_call_quietly(&plan, fail_step, &calls);
    assert_false(plan_has_changes(&plan));
    plan_call(&plan, fail_step, &calls, "step %d", 2);
    assert_int_equal(plan_run(&plan, true), CLI_OK);
    assert_int_equal(run_and_free_plan(false), CLI_TIMEOUT);
    assert_int_equal(calls, 1);
}

static const char *copy_ca(const char *lease, const char *from)
{
    static char path[CONFIG_PATH_MAX];

    return ca_file_plan(&plan, "etc/", lease, from, path) == CLI_OK && run_and_free_plan(false) == CLI_OK
               ? path
               : "refused";
}

static void test_only_certificates_are_copied(void **state)
{
    (void)state;
    shell(
        MAKE_CA("a") " && " MAKE_CA("b") " && (echo secret; cat a.key a.crt b.key b.crt) >both; mkfifo fifo");
    assert_string_equal(copy_ca("cmon", "a.key"), "refused");
    assert_string_equal(copy_ca("cmon", "fifo"), "refused");
    assert_string_equal(copy_ca("cmon", "none"), "refused");
    assert_string_equal(copy_ca("cmon", "both"), "etc/ca.pem");
    shell("cat a.crt b.crt >wanted; grep -v '^# Written by' etc/ca.pem | cmp - wanted");
}

static void test_second_lease_keeps_the_first_ca(void **state)
{
    (void)state;
    shell(MAKE_CA("a") " && " MAKE_CA("b") " && mkdir etc && cp a.crt etc/ca.pem");
    assert_string_equal(copy_ca("same", "a.crt"), "etc/ca.pem");
    assert_string_equal(copy_ca("other", "b.crt"), "etc/other-ca.pem");
    shell("cmp a.crt etc/ca.pem");
    assert_true(ca_file_same("b.crt", "etc/other-ca.pem"));
    assert_false(ca_file_same("a.key", "a.key"));
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, enter_directory, leave_directory)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_file_steps_are_idempotent),       TEST(test_foreign_files_are_left_unchanged),
        TEST(test_failed_step_ends_the_plan),       TEST(test_only_certificates_are_copied),
        TEST(test_second_lease_keeps_the_first_ca),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
