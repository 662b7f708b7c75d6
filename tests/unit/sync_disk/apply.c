/* Applies and exports: random trees, interruptions, owners, and a full disk. */
#include "fixture.h"

#include <linux/capability.h>
#include <sys/syscall.h>
#include <sys/wait.h>

/* A few names come often, so that two trees have the same name with different kinds. */
static void random_name(char ret[NAME_MAX + 1])
{
    static const char *const common[] = {"a", "b", "a.b", "a b", "\n", "\xff", "...", "-"};
    size_t length = random_below(10) == 0 ? NAME_MAX : 3 + random_below(8);

    for (size_t i = 0; i < length; i++) {
        ret[i] = (char)(1 + random_below(255));
        if (ret[i] == '/')
            ret[i] = '0';
    }
    ret[length] = '\0';
    if (random_below(4) > 0)
        strcpy(ret, common[random_below(ARRAY_SIZE(common))]);
}

/* NOLINTNEXTLINE(misc-no-recursion): @depth bounds it */
static void fill_randomly(const char *directory, int depth)
{
    static const size_t sizes[] = {0, 1, 100, 100, MANIFEST_CHUNK_SIZE, MANIFEST_CHUNK_SIZE + 1};
    char name[NAME_MAX + 1], path[PATH_MAX];

    for (uint32_t left = 2 + random_below(5); left > 0; left--) {
        uint32_t kind = random_below(depth > 0 ? 5 : 3);

        random_name(name);
        if (exists(format_text(path, sizeof path, "%s/%s", directory, name)))
            continue;
        if (kind == 0) {
            random_name(name);
            assert_int_equal(symlink(name, path), 0);
        } else if (kind < 3) {
            put_random(path, sizes[random_below(ARRAY_SIZE(sizes))]);
            assert_int_equal(chmod(path, 0400 | random_below(01000)), 0);
        } else {
            assert_int_equal(mkdir(path, 0700), 0);
            fill_randomly(path, depth - 1);
            assert_int_equal(chmod(path, 0500 | random_below(04000)), 0);
        }
    }
}

static const struct manifest *push_random_tree(uint64_t *ret_fingerprint)
{
    shell("chmod -R u+w live; rm -rf live; mkdir live");
    fill_randomly("live", 2);
    *ret_fingerprint = fingerprint("live");
    return push();
}

static void test_any_tree_becomes_any_other(void **state)
{
    (void)state;
    for (int round = 0; round < 15; round++) {
        uint64_t expected[2];
        const struct manifest *snapshots[2] = {push_random_tree(&expected[0]), NULL};

        snapshots[1] = push_random_tree(&expected[1]);
        for (int i = 0; i < 2; i++) {
            t.fetches = 0;
            apply(snapshots[i]);
            assert_int_equal(fingerprint("live"), expected[i]);
            assert_int_equal(t.kept.count + t.kept.removed, 0);
            assert_true(t.fetches <= 1);
            assert_ok(scan(0));
            assert_true(sync_id_equal(&t.scan.manifest.root, &snapshots[i]->root));
        }
    }
}

static void test_user_without_privileges_syncs_its_files_as_root(void **state)
{
    shell("chown -R %d:%d .", OTHER_ID, OTHER_ID);
    pid_t child = fork();
    int status;

    if (child == 0) {
        setenv("CMOCKA_TEST_ABORT", "1", 1);
        assert_true(setgid(OTHER_ID) == 0 && setuid(OTHER_ID) == 0);
        test_any_tree_becomes_any_other(state);
        strcpy(t.snapshots[0].entries[0].user, "0");
        assert_fault(disk_dry_run(t.disk, &t.snapshots[0], &t.problem), "lacks CAP_CHOWN");
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void test_interrupted_apply_can_be_repeated_or_undone(void **state)
{
    uint64_t old_tree, new_tree;
    unsigned changes = 1;

    (void)state;
    sync_paths(LIST("live", "one"));
    shell("mkdir -p live/a/b live/gone; echo 1 >live/a/b/c; echo 2 >live/b; ln -s a live/c; echo 3 >live/d;"
          "echo 4 >live/gone/e; chmod 555 live/a/b; echo old >one");
    old_tree = fingerprint("live") + fingerprint("one");

    const struct manifest *old = push();

    shell("chmod -R u+w live; rm -r live/*; mkdir -p live/b/c live/c; echo 5 >live/a; echo 6 >live/b/c/d;"
          "ln -s b live/d; chmod 500 live/b/c; echo new >one");
    new_tree = fingerprint("live") + fingerprint("one");

    const struct manifest *new = push();

    for (bool died = true; died; changes++)
        for (int undo = 0; undo < 2; undo++) {
            apply(old);
            died = die_in_apply(new, changes);
            apply(undo ? old : new);
            assert_int_equal(t.kept.count + t.kept.removed, 0);
            assert_int_equal(fingerprint("live") + fingerprint("one"), undo ? old_tree : new_tree);
        }
    assert_true(changes > 15);
    shell("test \"$(ls -A | xargs)\" = 'live one state'");
}

static void test_interrupted_apply_may_exceed_the_limits(void **state)
{
    (void)state;
    shell("truncate -s 2M live/new");

    const struct manifest *snapshot = push();

    shell("rm live/new; truncate -s 63M live/old");
    push();
    assert_true(die_in_apply(snapshot, 4)); /* before the removal */
    assert_true(exists("live/old") && exists("live/new"));
    assert_ok(disk_set_aside(t.disk, snapshot, t.backup, &t.kept, &t.problem));
    apply(snapshot);
    assert_false(exists("live/old") || exists("state/backups"));
}

static void test_configured_path_changes_its_kind_and_gets_parents(void **state)
{
    (void)state;
    sync_paths(LIST("a/b/path"));

    const struct manifest *missing = push();

    shell("mkdir -p a/b; echo 1 >a/b/path");

    const struct manifest *file = push();

    shell("rm a/b/path; mkdir a/b/path; echo 2 >a/b/path/file");

    const struct manifest *directory = push();

    shell("rm -r a");
    become_another_host();
    apply(missing);
    assert_false(exists("a"));
    umask(077);
    apply(file);
    assert_int_equal(status_of("a").st_mode & status_of("a/b").st_mode & 07777, 0755);
    apply(directory);
    assert_string_equal(text_of("a/b/path/file"), "2\n");
    apply(file);
    assert_string_equal(text_of("a/b/path"), "1\n");
    apply(missing);
    assert_false(exists("a/b/path"));
}

static void test_skipped_things_stay(void **state)
{
    (void)state;
    shell("echo theirs >live/a.ours; echo 1 >live/file");
    t.settings.excludes = LIST("*.theirs");
    restart();

    const struct manifest *snapshot = push();

    t.settings.excludes = LIST("*.ours");
    restart();
    shell("mkdir -p live/d/e live/p; mkfifo live/p/fifo; echo ours >live/a.ours; touch live/d/e/b.theirs "
          "live/d/x");
    apply(snapshot);
    assert_int_equal(t.changes, 1);
    assert_true(exists("live/p/fifo") && exists("live/d/e/b.theirs") && !exists("live/d/x"));
    assert_string_equal(text_of("live/a.ours"), "ours\n");

    shell("rm live/file; mkfifo live/file");
    assert_fault(stage(snapshot), "is in the way");
    shell("rm live/file; mkdir live/file; touch live/file/c.ours");
    assert_fault(stage(snapshot), "is in the way");
}

static void test_missing_chunk_or_user_changes_nothing(void **state)
{
    (void)state;
    put("live/file", "stored");

    struct manifest *snapshot = push();
    char *user = snapshot->entries[1].user, unknown[] = "no-such-user";

    put("live/file", "mine");
    snapshot->entries[1].user = unknown;
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "user no-such-user, which does not exist");
    assert_fault(stage(snapshot), "user no-such-user, which does not exist");
    snapshot->entries[1].user = user;
    chunks_deinit(&t.store);
    assert_int_equal(stage(snapshot), SYNC_DAMAGED);
    assert_has(t.problem.text, at("live/file"));
    assert_int_equal(disk_apply(t.disk, &t.problem), SYNC_FAILED);
    assert_string_equal(text_of("live/file"), "mine");
}

static void test_forbidden_setgid_directory_is_noticed_beforehand(void **state)
{
    (void)state;
    shell("mkdir live/d; chmod 2750 live/d; echo 1 >live/d/file");

    const struct manifest *snapshot = push();

    t.forbid_setgid = true;
    shell("rm live/d/file");
    apply(snapshot);
    shell("rm -r live/d");
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "the mode 2750");
}

static void use_capability(int capability, bool use)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {};

    assert_int_equal(syscall(SYS_capget, &header, data), 0);
    data[0].effective = (data[0].effective & ~CAP_TO_MASK(capability)) | (use ? CAP_TO_MASK(capability) : 0);
    assert_int_equal(syscall(SYS_capset, &header, data), 0);
}

static void test_owners_are_kept_as_root(void **state)
{
    (void)state;
    shell("mkdir live/d; echo 1 >live/d/file; ln -s file live/d/link; chown -hR nobody:%d live/d;"
          "chmod 2750 live/d; chown %d:0 live/d/file",
          OTHER_ID, OTHER_ID);

    const struct manifest *snapshot = push();
    uint64_t expected = fingerprint("live");

    assert_string_equal(scanned("live/d/link")->user, "nobody");
    assert_string_equal(scanned("live/d/link")->group, "54321");
    shell("chown -hR 0:0 live");
    apply(snapshot);
    assert_int_equal(fingerprint("live"), expected);
    shell("chmod 00700 live/d");
    apply(snapshot);
    assert_int_equal(fingerprint("live"), expected);
    shell("rm -r live");
    apply(snapshot);
    assert_int_equal(fingerprint("live"), expected);

    use_capability(CAP_FSETID, false); /* the kernel would drop the setgid bit without an error */

    enum sync_result r = disk_dry_run(t.disk, snapshot, &t.problem);

    use_capability(CAP_FSETID, true);
    assert_fault(r, "lacks CAP_FSETID");
}

static void test_full_disk_leaves_the_old_files_as_root(void **state)
{
    (void)state;
    shell("mkdir small");
    mount_tmpfs("small", "size=256k,mode=755");
    shell("mkdir small/live");
    sync_paths(LIST("small/live"));
    put_random("small/live/file", 200 << 10);

    const struct manifest *snapshot = push();

    assert_ok(disk_dry_run(t.disk, snapshot, &t.problem)); /* it is here already */
    put("small/live/file", "old");
    assert_ok(stage(snapshot));
    put_random("small/filler", 200 << 10);
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "KB free");
    assert_fault(disk_apply(t.disk, &t.problem), "No space left");
    assert_string_equal(text_of("small/live/file"), "old");
    shell("test $(ls -A small/live) = file; rm small/filler");
    apply(snapshot);
    assert_int_equal(status_of("small/live/file").st_size, 200 << 10);
}

static void note_progress(void *userdata, uint64_t done_bytes, uint64_t total_bytes)
{
    uint64_t *last = userdata;

    assert_true(done_bytes >= *last && total_bytes == 3000);
    *last = done_bytes;
}

static void test_many_files_are_applied_and_exported(void **state)
{
    uint64_t done = 0;

    (void)state;
    for (int i = 0; i < 300; i++)
        put_random(FORMAT(32, "live/%d", i), 10);

    const struct manifest *snapshot = push();
    uint64_t expected = fingerprint("live");

    shell("rm -r live");
    t.settings.progress = note_progress;
    t.settings.userdata = &done;
    become_another_host();
    apply(snapshot);
    assert_int_equal(done, 3000);
    assert_int_equal(fingerprint("live"), expected);

    assert_ok(disk_export(snapshot, &t.source, "copy", &t.problem));
    assert_fault(disk_export(snapshot, &t.source, "copy", &t.problem), "is not empty");
    assert_int_equal(chdir(FORMAT(128, "copy%s", at("."))), 0);
    assert_int_equal(fingerprint("live"), expected);
}

int apply_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_any_tree_becomes_any_other),
        TEST(test_user_without_privileges_syncs_its_files_as_root),
        TEST(test_interrupted_apply_can_be_repeated_or_undone),
        TEST(test_interrupted_apply_may_exceed_the_limits),
        TEST(test_configured_path_changes_its_kind_and_gets_parents),
        TEST(test_skipped_things_stay),
        TEST(test_missing_chunk_or_user_changes_nothing),
        TEST(test_forbidden_setgid_directory_is_noticed_beforehand),
        TEST(test_owners_are_kept_as_root),
        TEST(test_full_disk_leaves_the_old_files_as_root),
        TEST(test_many_files_are_applied_and_exported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
