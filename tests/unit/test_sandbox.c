/* Which configurations get a sandbox, and which may start in one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/sandbox.h"
#include "config/sandbox.h"
#include "daemon/confinement.h"
#include "util/macro.h"

static struct config config;
static char text[SANDBOX_TEXT_SIZE];

static int set_up_unit_config(void **state)
{
    char *const hooks[] = {config.promote, config.demote, config.fence, config.check};

    (void)state;
    config = (struct config){.controller_unit = "cmon.service",
                             .libexec_dir = "/opt/lease",
                             .run_dir = "/run/galera-lease/cmon",
                             .state_dir = "/root/new/state"};
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
        strcpy(hooks[i], "/opt/lease/hooks/systemd");
    return setenv(SANDBOX_VARIABLE, "yes", 1);
}

static void test_units_get_a_sandbox(void **state)
{
    static const char first[] = "# Written by galera-lease enable";

    (void)state;
    assert_true(sandbox_format_drop_in(&config, text, sizeof text));
    assert_memory_equal(text, first, strlen(first));
    assert_non_null(strstr(text, "\nProtectSystem=full\n"));
    assert_true(confinement_allows_config(&config));
    assert_false(sandbox_format_drop_in(&config, text, 100));
}

static void test_custom_programs_get_no_sandbox(void **state)
{
    const struct {
        char *field;
        bool allowed_in_sandbox;
    } programs[] = {{config.promote},
                    {config.demote},
                    {config.fence},
                    {config.check},
                    {config.controller_command},
                    {config.precheck, true},
                    {config.notify, true}};

    for (size_t i = 0; i < ARRAY_SIZE(programs); i++) {
        set_up_unit_config(state);
        strcpy(programs[i].field, "/usr/local/bin/custom");
        assert_false(sandbox_format_drop_in(&config, text, sizeof text));
        assert_int_equal(confinement_allows_config(&config), programs[i].allowed_in_sandbox);
        unsetenv(SANDBOX_VARIABLE);
        assert_true(confinement_allows_config(&config));
    }
}

static void test_system_directories_stay_writable(void **state)
{
    char directory[] = "/tmp/galera-lease-sandbox-XXXXXX";

    (void)state;
    strcpy(config.run_dir, "/usr/local/not/yet");
    assert_true(sandbox_format_drop_in(&config, text, sizeof text));
    assert_null(strstr(text, "ProtectSystem"));
    strcpy(config.run_dir, "/usr2/run");
    assert_false(sandbox_needs_system_write(&config));
    assert_non_null(mkdtemp(directory));
    strcat(strcpy(config.state_dir, directory), "/link");
    assert_int_equal(symlink("/etc", config.state_dir), 0);
    assert_true(sandbox_needs_system_write(&config));
    unlink(config.state_dir);
    rmdir(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_units_get_a_sandbox, set_up_unit_config),
        cmocka_unit_test_setup(test_custom_programs_get_no_sandbox, set_up_unit_config),
        cmocka_unit_test_setup(test_system_directories_stay_writable, set_up_unit_config),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
