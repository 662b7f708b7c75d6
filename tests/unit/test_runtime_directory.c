/* The drop-in of a unit whose RuntimeDirectory= is synced. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "config/sync.h"
#include "controller/systemd/drop_in.h"

#define PRESERVE "RuntimeDirectoryPreserve=yes"

static bool has(const char *name, const char *preserve, const char *synced, const char *part)
{
    static struct config config;
    static struct unit_set set;
    struct drop_in_settings settings = {.lease = "app", .run_dir = "/run/galera-lease/app"};
    char text[DROP_IN_SIZE];

    config.sync.count = set.count = 1;
    snprintf(config.sync.text[0], sizeof config.sync.text[0], "%s", synced);
    unit_info_init(&set.units[0], name);
    set.units[0].runtime_directory = "first web/own";
    set.units[0].runtime_directory_preserve = preserve;
    settings.syncs_runtime_directory =
        config_syncs_runtime_directory(&config, set.units[0].runtime_directory);
    drop_in_format_gate(&settings, &set, &set.units[0], text);
    return strstr(text, part);
}

static void test_synced_runtime_directory_outlasts_a_stop(void **state)
{
    (void)state;
    assert_true(has("web.service", "no", "/run/web/own", PRESERVE));
    assert_true(has("web.service", "no", "/run/web/own/state", PRESERVE));
    assert_true(has("web.service", "no", "/run/private/web/own", PRESERVE));
    assert_true(has("web.service", "restart", "/run/web", PRESERVE));
    assert_true(has("web.socket", "no", "/run/first", "[Socket]\n"));
    assert_false(has("web.service", "no", "/run/web/owner", PRESERVE));
    assert_false(has("web.service", "yes", "/run/web/own", PRESERVE));
}

static void test_only_sockets_that_systemd_would_remove_are_removed(void **state)
{
    (void)state;
    assert_true(has("web.service", "no", "/run/first", "-delete"));
    assert_false(has("web.service", "restart", "/run/first", "-delete"));
    assert_false(has("web.service", "yes", "/run/first", "-delete"));
    assert_false(has("web.service", "no", "/srv/first", "-delete"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_synced_runtime_directory_outlasts_a_stop),
        cmocka_unit_test(test_only_sockets_that_systemd_would_remove_are_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
