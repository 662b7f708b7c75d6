/* What an apply keeps of this host: backups, and its own lines. */
#include "fixture.h"

static const char *in_backup(const char *backup, const char *name)
{
    return at(FORMAT(PATH_MAX, "state/backups/%s%s", backup, at(name)));
}

static void test_unstored_changes_are_copied_before_they_are_replaced(void **state)
{
    (void)state;
    shell("mkdir live/d; for f in changed removed touched known; do echo stored >live/d/$f; done");

    const struct manifest *snapshot = push();

    put("live/d/known", "stored later");
    push();
    shell("cd live/d; echo mine >changed; rm removed; touch -d @5 touched; echo new >added; ln -s x link");

    uint64_t before = fingerprint("live");

    assert_ok(stage(snapshot));
    assert_int_equal(fingerprint("live"), before);
    assert_int_equal(t.changes, 6);
    assert_int_equal(t.kept.count, 3);
    assert_int_equal(t.kept.removed, 1);
    assert_string_equal(t.kept.directory, at("state/backups/7"));
    assert_string_equal(t.kept.names, FORMAT(256, "%s, %s, %s and 1 more", at("live/d/added"),
                                             at("live/d/changed"), at("live/d/link")));
    assert_string_equal(text_of(in_backup("7", "live/d/changed")), "mine\n");
    assert_true(S_ISLNK(status_of(in_backup("7", "live/d/link")).st_mode));
    shell(
        "test -z \"$(find state ! -type l -perm /077)\" && test $(find state/backups ! -type d | wc -l) = 3");

    apply(snapshot);
    assert_int_equal(t.kept.count + t.kept.removed, 0);
    assert_string_equal(text_of("live/d/changed"), "stored\n");
}

static void test_change_after_the_stage_is_not_replaced(void **state)
{
    (void)state;
    put("live/file", "stored");

    const struct manifest *snapshot = push();

    for (int existed = 0; existed < 2; existed++) {
        shell(existed ? "touch -d @5 live/file" : "rm live/file");
        assert_ok(stage(snapshot));
        put("live/file", "late");
        assert_fault(disk_apply(t.disk, &t.problem), "has just changed it");
        apply(snapshot);
        assert_string_equal(text_of(in_backup(existed ? "7.1" : "7", "live/file")), "late");
    }
}

static void test_change_with_the_old_time_is_not_replaced(void **state)
{
    const struct manifest *empty = push();

    (void)state;
    shell("echo 1 >live/file; touch -d @5 live/file");
    let_times_age();
    assert_ok(stage(empty));
    shell("echo 2 >live/file; touch -d @5 live/file");
    assert_fault(disk_apply(t.disk, &t.problem), "has just changed it");

    /* The apply itself changes the ctime of a file with two names. */
    shell("ln live/file live/link");
    let_times_age();
    apply(empty);
    assert_string_equal(text_of(in_backup("7.1", "live/file")), "2\n");
}

static void test_lost_snapshot_is_copied_once(void **state)
{
    (void)state;
    put("live/same", "1");

    const struct manifest *snapshot = push();

    put("live/lost", "2");
    push();
    assert_ok(disk_set_aside(t.disk, snapshot, t.backup, &t.kept, &t.problem));
    assert_int_equal(t.kept.count, 0);
    t.backup.all = true;
    assert_ok(disk_set_aside(t.disk, snapshot, t.backup, &t.kept, &t.problem));
    assert_string_equal(t.kept.names, at("live/lost"));
    assert_true(exists("live/lost") && exists(in_backup("7", "live/lost")));
    apply(snapshot);
    assert_int_equal(t.kept.count, 0);

    put("live/lost", "3");
    push();
    apply(snapshot);
    assert_string_equal(text_of(in_backup("7.1", "live/lost")), "3");
}

static void test_known_files_of_other_paths_stay_known(void **state)
{
    (void)state;
    put("a", "1");
    put("z", "1");
    sync_paths(LIST("a", "live", "z"));

    const struct manifest *first = push();

    shell("echo 2 | tee a z >live/file");
    push();
    assert_ok(
        disk_stage(t.disk, first, LIST(at("live")), &t.source, t.backup, &t.changes, &t.kept, &t.problem));
    assert_ok(disk_apply(t.disk, &t.problem));
    assert_string_equal(text_of("a"), "2\n");
    apply(first);
    assert_int_equal(t.changes, 2);
    assert_false(exists("state/backups"));
}

static bool is_other_than(void *open_alarm, const char *directory)
{
    return strcmp(directory, open_alarm) != 0;
}

static void test_first_open_and_last_backups_stay(void **state)
{
    static const uint64_t epochs[] = {8, 9, 9, 9, 10, 11, 11, 11, 2};
    const struct manifest *empty = push();

    (void)state;
    shell("mkdir -p state/backups/mine");
    for (size_t i = 0; i < ARRAY_SIZE(epochs); i++) {
        t.backup.epoch = epochs[i];
        put("live/file", "mine");
        apply(empty);
    }
    disk_rotate_backups(t.disk, is_other_than, (void *)at("state/backups/9.1"));
    shell("test \"$(LC_ALL=C ls -A state/backups | xargs)\" = '10 11 11.1 11.2 2 8 9.1 mine'");
}

static void test_old_backups_do_not_fill_the_disk_as_root(void **state)
{
    (void)state;
    shell("mkdir state");
    mount_tmpfs("state", "size=2M");

    const struct manifest *empty = push();

    for (unsigned i = 0; i < 16; i++) {
        put_random("live/file", 100 << 10);
        if (disk_dry_run(t.disk, empty, &t.problem) == SYNC_OK)
            apply(empty);
    }
    assert_fault(stage(empty), "take more space than is left");
    assert_true(exists("live/file") && exists("state/backups/7.1"));
    shell("rm -r state/backups/7.[12]");
    apply(empty);
}

/* ------------------------------------------------------------------ the host's own lines */

static void test_own_lines_stay(void **state)
{
    static const struct {
        const char *incoming, *own, *result;
        size_t kept;
    } cases[] = {
        {"a\nhost=1\nb\n", "host=2\n", "a\nhost=2\nb\n", 1},
        {"a\nhost=1\n", "host=2\na\n", "a\nhost=2\n", 0},
        {"ip=1\nhost=1\nip=2\n", "host=7\nip=8\nip=9\n", "ip=8\nhost=7\nip=9\n", 0},
        {"ip=1\nip=2\na\n", "ip=8\na\n", "ip=8\na\n", 0},
        {"a", "host=2\nip=3", "a\nhost=2\nip=3", 1},
        {"a\r\nhost=1\r\n", "host=2", "a\r\nhost=2\r\n", 1},
        {"a\nhost=1", "a\nhost=2\nhost=3\n", "a\nhost=2\nhost=3\n", 0},
        {"host=1\n", "", "", 0},
    };

    (void)state;
    t.settings.ignore_lines = LIST("^host=", "^ip=[0-9]$");
    restart();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        put("live/file", cases[i].incoming);

        const struct manifest *snapshot = push();

        put("live/file", cases[i].own);
        apply(snapshot);
        assert_string_equal(text_of("live/file"), cases[i].result);
        assert_int_equal(t.kept.count, cases[i].kept);
    }
}

static void test_merged_file_is_known_and_binary_file_is_not_merged(void **state)
{
    (void)state;
    t.settings.ignore_lines = LIST("^host=");
    restart();

    const struct manifest *empty = push();

    shell("printf 'a\\nhost=1\\n' >live/text; printf 'host=1\\n\\0' >live/binary");

    const struct manifest *snapshot = push();

    shell("printf 'a\\nhost=2\\n' >live/text; printf 'host=2\\n\\0' >live/binary");
    apply(snapshot);
    assert_string_equal(text_of("live/binary"), "host=1\n");
    assert_string_equal(t.kept.names, at("live/binary"));
    apply(empty);
    assert_int_equal(t.kept.count, 0);
}

static void test_new_file_gets_the_line_of_a_safe_file(void **state)
{
    (void)state;
    t.settings.ignore_lines = LIST("^host=");
    sync_paths(LIST("live", "main"));
    shell("echo host=1 >main; printf 'a\\nhost=1\\n' >live/new");

    const struct manifest *snapshot = push();

    shell("echo host=2 >main; chmod 600 main; rm live/new");
    apply(snapshot);
    assert_string_equal(text_of("live/new"), "a\nhost=2\n");

    shell("rm live/new; chmod 664 main; mkdir -m 777 live/open; echo host=3 >live/open/file");
    assert_ok(stage(snapshot));
    assert_ok(disk_apply(t.disk, &t.problem));
    assert_string_equal(text_of("live/new"), "a\n");
}

static void test_private_line_stays_out_of_a_users_file_as_root(void **state)
{
    (void)state;
    t.settings.ignore_lines = LIST("^password=");
    sync_paths(LIST("live", "main"));
    shell("echo password=1 | tee main >live/new; chmod 600 main; chown %d live/new", OTHER_ID);

    const struct manifest *private = push();

    shell("chmod 644 main");

    const struct manifest *public = push();

    shell("echo password=2 >main; chmod 600 main; rm live/new");
    apply(private);
    assert_string_equal(text_of("live/new"), "");
    shell("chmod 644 main");
    apply(public);
    assert_string_equal(text_of("live/new"), "password=2\n");
}

/* The user of a directory can give any file in it the name of any other. */
static void test_own_lines_do_not_pass_between_users_as_root(void **state)
{
    static const struct {
        int directory_user, own_user, own_mode, user, mode;
        bool stay;
    } cases[] = {
        {OTHER_ID, 0, 0600, OTHER_ID, 0600, false}, {OTHER_ID, OTHER_ID, 0644, 0, 0644, false},
        {OTHER_ID, 0, 0600, 0, 0644, false},        {OTHER_ID, 0, 0666, 0, 0644, false},
        {OTHER_ID, 0, 0640, 0, 0600, true},         {OTHER_ID, 0, 0644, OTHER_ID, 0600, true},
        {0, 0, 0600, OTHER_ID, 0644, true},         {OTHER_ID, OTHER_ID, 0600, OTHER_ID, 0644, true},
    };

    (void)state;
    t.settings.ignore_lines = LIST("^key=");
    restart();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        shell("cd live; chown %d .; echo key=1 >file; chown %d file; chmod %o file", cases[i].directory_user,
              cases[i].user, (unsigned)cases[i].mode);

        const struct manifest *snapshot = push();

        shell("cd live; echo key=2 >file; chown %d file; chmod %o file", cases[i].own_user,
              (unsigned)cases[i].own_mode);
        push();
        apply(snapshot);
        assert_string_equal(text_of("live/file"), cases[i].stay ? "key=2\n" : "");
        assert_int_equal(t.kept.count, !cases[i].stay);
    }
}

static void test_database_is_kept_with_its_journal(void **state)
{
    static const char *const changes[] = {"echo 2 >db-wal", "echo 2 >db", "echo 2 >db-journal", "rm db-wal"};

    (void)state;
    shell("cd live; echo 1 | tee db db-wal other >other-wal");

    const struct manifest *snapshot = push();

    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        shell("rm -rf want; mkdir want; cd live; %s; cp db* ../want", changes[i]);
        assert_ok(disk_set_aside(t.disk, snapshot, t.backup, &t.kept, &t.problem));
        assert_true(t.kept.count > 0);
        shell("diff -r want %s%s", t.kept.directory, at("live"));
        apply(snapshot);
        assert_int_equal(t.kept.count, 0);
    }
}

int keep_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_unstored_changes_are_copied_before_they_are_replaced),
        TEST(test_change_after_the_stage_is_not_replaced),
        TEST(test_change_with_the_old_time_is_not_replaced),
        TEST(test_lost_snapshot_is_copied_once),
        TEST(test_known_files_of_other_paths_stay_known),
        TEST(test_first_open_and_last_backups_stay),
        TEST(test_old_backups_do_not_fill_the_disk_as_root),
        TEST(test_own_lines_stay),
        TEST(test_merged_file_is_known_and_binary_file_is_not_merged),
        TEST(test_new_file_gets_the_line_of_a_safe_file),
        TEST(test_private_line_stays_out_of_a_users_file_as_root),
        TEST(test_own_lines_do_not_pass_between_users_as_root),
        TEST(test_database_is_kept_with_its_journal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
