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

static void test_synced_paths_can_be_replaced(void **state)
{
    static char without_sync[SANDBOX_TEXT_SIZE];

    (void)state;
    assert_true(sandbox_format_drop_in(&config, without_sync, sizeof without_sync));
    assert_non_null(strstr(without_sync, "\nRestrictSUIDSGID=yes\n"));
    assert_false(sandbox_format_mounts(&config, text, sizeof text));

    config.sync = (struct config_list){3, {"/var/lib/a", "/usr/share/none/b", "/usr/lib"}};
    assert_false(sandbox_text_fits(without_sync, &config));
    config.sync.count = 2;
    assert_true(sandbox_format_drop_in(&config, text, sizeof text));
    assert_non_null(strstr(text, "=CAP_CHOWN CAP_FSETID\n"));
    assert_null(strstr(text, "RestrictSUIDSGID"));
    assert_string_equal(strstr(text, "ProtectSystem"),
                        "ProtectSystem=full\nReadWritePaths=\"-/usr/share\"\n");
    assert_true(sandbox_text_fits(text, &config));
    config.sync.count = 3;
    assert_false(sandbox_text_fits(text, &config));

    config.sync = (struct config_list){2, {"/etc/a.cnf", "/etc/ssh/none/key"}};
    assert_true(sandbox_format_drop_in(&config, text, sizeof text));
    assert_null(strstr(text, "ProtectSystem"));
    assert_non_null(strstr(text, "ReadWritePaths=\"-/etc\"\n"));
    assert_non_null(strstr(text, "ReadOnlyPaths=\"-/usr\"\n"));
    assert_non_null(strstr(text, "ReadOnlyPaths=\"-/etc/galera-lease\"\n"));
    assert_null(strstr(text, "ReadOnlyPaths=\"-/etc/ssh"));
    assert_true(sandbox_text_fits(text, &config));
    strcpy(config.sync.text[1], "/etc/pam.d");
    assert_false(sandbox_text_fits(text, &config));
}

static void test_synced_paths_are_resolved_and_quoted(void **state)
{
    char directory[] = "/tmp/galera-lease-sandbox-XXXXXX";

    (void)state;
    assert_non_null(mkdtemp(directory));
    config.sync = (struct config_list){2, {"", "/srv/a \"b\" 5%\\"}};
    strcat(strcpy(config.sync.text[0], directory), "/link");
    assert_int_equal(symlink("/usr/share/doc", config.sync.text[0]), 0);
    assert_true(sandbox_format_drop_in(&config, text, sizeof text));
    assert_non_null(strstr(text, "ReadWritePaths=\"-/usr/share\"\n"));
    assert_true(sandbox_format_mounts(&config, text, sizeof text));
    assert_non_null(strstr(text,
                           "-link.mount usr.mount usr-share.mount usr-share-doc.mount\n"
                           "Wants=srv.mount srv-a\\x20\\x22b\\x22\\x205\\x25\\x5c.mount\nAfter=srv.mount "));
    unlink(config.sync.text[0]);
    rmdir(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_units_get_a_sandbox, set_up_unit_config),
        cmocka_unit_test_setup(test_custom_programs_get_no_sandbox, set_up_unit_config),
        cmocka_unit_test_setup(test_system_directories_stay_writable, set_up_unit_config),
        cmocka_unit_test_setup(test_synced_paths_can_be_replaced, set_up_unit_config),
        cmocka_unit_test_setup(test_synced_paths_are_resolved_and_quoted, set_up_unit_config),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
