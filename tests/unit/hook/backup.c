/* Tests which names in a hook directory count as backups, and what happens to backups that appear later. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controller/hook/backup.h"
#include "fixture.h"

static void test_backup_names_are_recognised(void **state)
{
    static const struct {
        const char *name, *original;
    } rows[] = {
        {"10-hook~", "10-hook"},
        {"10-hook.~12~", "10-hook"},
        {"#10-hook#", "10-hook"},
        {"10-hook.4711.2026-01-31@12:34:56~", "10-hook"},
        {"10-hook.bak", "10-hook"},
        {"10-hook.BAK", "10-hook"},
        {"10-hook.bak2", "10-hook"},
        {"10-hook.sh.backup", "10-hook.sh"},
        {"10-hook.old", "10-hook"},
        {"10-hook.old-2026-01-31", "10-hook"},
        {"10-hook.new", "10-hook"},
        {"10-hook.disabled", "10-hook"},
        {"10-hook.tmp", "10-hook"},
        {"10-hook.orig", "10-hook"},
        {"10-hook.rej", "10-hook"},
        {"10-hook.save", "10-hook"},
        {"10-hook.save.1", "10-hook"},
        {"10-hook.swp", "10-hook"},
        {"10-hook.swo", "10-hook"},
        {"10-hook.filepart", "10-hook"},
        {"10-hook.dpkg-old", "10-hook"},
        {"10-hook.dpkg-new", "10-hook"},
        {"10-hook.dpkg-dist", "10-hook"},
        {"10-hook.dpkg-tmp", "10-hook"},
        {"10-hook.dpkg-bak", "10-hook"},
        {"10-hook.distrib", "10-hook"},
        {"10-hook.ucf-old", "10-hook"},
        {"10-hook.ucf-new", "10-hook"},
        {"10-hook.ucf-dist", "10-hook"},
        {"10-hook.rpmsave", "10-hook"},
        {"10-hook.rpmnew", "10-hook"},
        {"10-hook.rpmorig", "10-hook"},
        {"10-hook.pacnew", "10-hook"},
        {"10-hook (copy)", "10-hook"},
        {"10-hook (another copy)", "10-hook"},
        {"10-hook (3rd copy).sh", "10-hook.sh"},
        {"10-hook (copy 2)", "10-hook"},
        {"10-hook (Kopie)", "10-hook"},
        {"10-hook (c\xc3\xb3pia)", "10-hook"},
        {"10-hook (2)", "10-hook"},
        {"10-hook (2).sh", "10-hook.sh"},
        {"10-hook - Copy", "10-hook"},
        {"10-hook - Copy.sh", "10-hook.sh"},
        {"10-hook - Kopie (2)", "10-hook"},
        {"10-hook copy", "10-hook"},
        {"10-hook copy 2.sh", "10-hook.sh"},
        {"10-hook.bak~", "10-hook"},
        {"#10-hook.sh.dpkg-old#", "10-hook.sh"},
    };
    char original[64];

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (!backup_parse_name(rows[i].name, original))
            fail_msg("\"%s\" is taken for a hook", rows[i].name);
        assert_string_equal(original, rows[i].original);
    }
}

/* Usual names of hooks. */
static void test_hook_names_are_not_backups(void **state)
{
    static const char *const names[] = {"10-hook",
                                        "10-hook.sh",
                                        "20-backup",
                                        "20-backup.py",
                                        "30-copy-files",
                                        "30-copy",
                                        "30 copy files",
                                        "40-stop-old",
                                        "40_new_epoch",
                                        "start.1",
                                        "start.2026",
                                        "renew",
                                        "cmon.service",
                                        "10-start (cmon)",
                                        "old",
                                        "a.b.c",
                                        "~",
                                        "#",
                                        "##",
                                        "(copy)",
                                        "swap.sws"};
    char original[64];

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (backup_parse_name(names[i], original))
            fail_msg("\"%s\" is taken for a copy of \"%s\"", names[i], original);
}

/*
 * Filters the space-separated @names. @expected are the scripts that would run, and @first is the first that
 * blocks a promote.
 */
static void assert_filtered(const char *names, const char *expected, const char *first)
{
    char text[256], got[256] = "", *paths[16], *rest = text;
    unsigned count = 0;

    snprintf(text, sizeof text, "%s", names);
    for (char *name = strsep(&rest, " "); name; name = strsep(&rest, " "))
        assert_true(asprintf(&paths[count++], "/etc/hooks~/%s", name) > 0);
    count = backup_filter(paths, count);
    const char *copy = backup_find_first(paths, count);

    if (first)
        assert_string_equal(copy, first);
    else
        assert_null(copy);
    for (unsigned i = 0; i < count; i++) {
        strcat(strcat(got, i > 0 ? " " : ""), paths[i] + strlen("/etc/hooks~/"));
        free(paths[i]);
    }
    assert_string_equal(got, expected);
}

static void test_backup_is_filtered_if_original_exists(void **state)
{
    (void)state;
    assert_filtered("10-a 10-a~ 20-b 20-b.dpkg-old", "10-a 20-b", NULL);
    assert_filtered("10-a.bak~ 10-a 10-a.bak", "10-a", NULL);
    assert_filtered("10-a~ 20-b", "10-a~ 20-b", "10-a~"); /* its original is just being written */
    assert_filtered("20-b #10-a#", "20-b #10-a#", "#10-a#");
    assert_filtered("10-a", "10-a", NULL);
}

/*
 * Hooks are edited while the sidecar runs. Each script runs once, even if the backups exceed the directory's
 * limit.
 */
static void test_each_part_runs_once_despite_backups(void **state)
{
    static const enum hook_kind kinds[] = {HOOK_PROMOTE, HOOK_DEMOTE,   HOOK_FENCE,
                                           HOOK_CHECK,   HOOK_PRECHECK, HOOK_NOTIFY};
    char name[64];

    (void)state;
    write_hook("edited/10-a", "echo a");
    write_hook("edited/10-a.dpkg-old", "echo old; exit 3");
    for (int i = 0; i < HOOK_PARTS_MAX; i++) {
        snprintf(name, sizeof name, "edited/10-a.~%d~", i);
        write_hook(name, "echo copy; exit 3");
    }
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        assert_int_equal(run_hook(kinds[i], "edited", 5 * S), HOOK_OK);
        assert_string_equal(output, "a|");
    }
}

/*
 * The backup may be the hook itself, just renamed by an editor. Checks and stops run it. A promote refuses,
 * and names the backup.
 */
static void test_backup_without_original_blocks_only_promote(void **state)
{
    (void)state;
    write_hook("moved/10-a~", "echo a");
    write_hook("moved/20-b", "echo b");
    assert_int_equal(run_hook(HOOK_CHECK, "moved", 5 * S), HOOK_OK);
    assert_string_equal(output, "a|b|");
    assert_int_equal(run_hook(HOOK_DEMOTE, "moved", 5 * S), HOOK_OK);
    assert_string_equal(output, "b|a|");
    assert_int_equal(run_hook(HOOK_FENCE, "moved", 5 * S), HOOK_OK);
    assert_string_equal(output, "b|a|");
    assert_int_equal(run_as_last_run(HOOK_PROMOTE, "moved"), HOOK_NOT_RUN);
    assert_string_equal(output, "");
    assert_string_equal(last_run.backup_name, "10-a~");
    write_hook("moved/10-a", "echo a");
    assert_int_equal(run_as_last_run(HOOK_PROMOTE, "moved"), HOOK_OK);
    assert_string_equal(output, "10-a:a|20-b:b|");
    assert_string_equal(last_run.backup_name, "");
    hook_deinit(&last_run);
}

int backup_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_backup_names_are_recognised),
        cmocka_unit_test(test_hook_names_are_not_backups),
        cmocka_unit_test(test_backup_is_filtered_if_original_exists),
        cmocka_unit_test(test_each_part_runs_once_despite_backups),
        cmocka_unit_test(test_backup_without_original_blocks_only_promote),
    };

    return cmocka_run_group_tests_name("backup", tests, NULL, NULL);
}
