/* R18: a host's own files never block its start, and are never lost. */
#include <sys/mount.h>

#include "fixture.h"

static const char *kept(const char *name)
{
    return at(FORMAT(PATH_MAX, "%s%s", t.kept.directory, at(name)));
}

static bool is_dismissed(void *userdata, const char *directory)
{
    (void)userdata;
    (void)directory;
    return true;
}

static void test_files_above_the_limits_are_moved_aside(void **state)
{
    (void)state;
    t.settings.ignore_lines = LIST("^host=");
    sync_paths(LIST("absent", "live", "one"));
    shell("echo 1 >one; cd live; mkdir d; for f in db same edited was-d; do echo 1 >$f; done;"
          "ln -s db link; echo host=a >conf");

    const struct manifest *snapshot = push();

    shell(
        "truncate -s 9G absent one live/db; cd live; echo 2 >edited; echo host=bb >conf; rm -r d was-d;"
        "echo mine >d; mkdir -p was-d/$(seq -s / 120); touch was-d/file .galera-lease-tmp.0000000000000003");

    ino_t large = status_of("live/db").st_ino, same = status_of("live/same").st_ino;

    apply(snapshot);
    assert_string_equal(t.kept.directory, at("state/backups/moved.7"));
    assert_int_equal(t.kept.count, 6);
    assert_true(status_of(kept("live/db")).st_ino == large && status_of("live/same").st_ino == same);
    assert_true(exists(kept("absent")) && exists(kept("one")) && exists(kept("live/was-d/file")));
    assert_string_equal(text_of(kept("live/edited")), "2\n");
    assert_string_equal(text_of(kept("live/d")), "mine\n");
    assert_string_equal(text_of("live/conf"), "host=bb\n");
    assert_int_equal(status_of(t.kept.directory).st_mode & 07777, 0700);

    for (int i = 0; i <= DISK_BACKUPS_KEPT; i++) {
        put("live/file", "mine");
        apply(snapshot);
    }
    shell("touch -d @1 state/backups/7; touch -d @2 state/backups/moved.7");
    disk_rotate_backups(t.disk, is_dismissed, NULL);
    assert_true(exists("state/backups/moved.7"));
}

static void test_excluded_files_are_not_moved(void **state)
{
    (void)state;
    t.settings.excludes = LIST("*.log");
    restart();
    put("live/file", "1");

    const struct manifest *snapshot = push();

    shell("cd live; mkdir -p a/b c; touch x.log a/b/y.log a/b/z; mkfifo c/fifo; truncate -s 70M a/dump");
    shell("cd live; rm file; mkdir file; touch file/x.log");
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "is in the way");
    shell("rm -r live/file");
    apply_once(snapshot);
    assert_true(exists("live/x.log") && exists("live/a/b/y.log") && exists("live/c/fifo"));
    assert_true(exists(kept("live/a/b/z")) && exists(kept("live/a/dump")));
}

/* The snapshot with live/db is lost, too. Only the first call is told so. */
static void test_returning_leader_keeps_large_files_until_its_start(void **state)
{
    (void)state;
    put("live/db", "1");

    const struct manifest *snapshot = push();

    put("live/db", "2");
    push();
    shell("truncate -s 70M live/dump");
    assert_ok(disk_set_aside(t.disk, snapshot, (struct disk_backup){.all = true}, &t.kept, &t.problem));
    assert_has(t.kept.names, "live/dump");
    assert_true(exists("live/dump"));
    assert_ok(stage(snapshot)); /* a start that ends before its apply */
    apply(snapshot);
    assert_string_equal(text_of(kept("live/db")), "2");
    assert_true(exists(kept("live/dump")));
}

/* The protocol takes a problem of a good stage for the news that the snapshot is torn. */
static void test_move_leaves_no_problem(void **state)
{
    static const char *const hosts[] = {"truncate -s 70M live/dump",
                                        "echo mine >live/file; rm -r state/backups; touch state/backups"};
    const struct manifest *empty = push();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
        shell("%s", hosts[i]);
        t.problem = (struct problem){};
        apply(empty);
        assert_has(t.kept.directory, i == 0 ? "moved.7" : ".galera-lease-kept.7");
        assert_string_equal(t.problem.text, "");
    }
}

static void test_interrupted_move_loses_nothing(void **state)
{
    (void)state;
    put("live/db", "1");

    const struct manifest *snapshot = push();
    uint64_t wanted = fingerprint("live");
    bool died = true;

    for (unsigned changes = 1; died; changes++) {
        shell("rm -rf state/backups; mkdir live/d; touch live/d/mine; truncate -s 70M live/db");
        died = die_in_apply(snapshot, changes);
        shell("rm live/db; truncate -s 80M live/db");
        apply(snapshot);
        assert_int_equal(fingerprint("live"), wanted);
        shell("find state -name mine | grep -q . && find state -size 80M | grep -q .");
    }
}

static void assert_moved_to(const char *directory)
{
    const struct manifest *snapshot = push();

    shell("truncate -s 70M live/up/data/dump");
    apply(snapshot);
    assert_string_equal(t.kept.directory, at(directory));
    assert_true(exists(kept("live/up/data/dump")));
    assert_int_equal(push()->entry_count, 1);
}

/* The sandbox of the sidecar makes such bind mounts. */
static void test_moved_files_stay_on_their_mount_as_root(void **state)
{
    (void)state;
    mount_tmpfs("live", "");
    shell("mkdir -p live/up/data");
    t.settings.directory = at("live/state");
    sync_paths(LIST("live/up/data"));
    assert_int_equal(mount("live/up", "live/up", NULL, MS_BIND, NULL), 0);
    assert_moved_to("live/up/.galera-lease-kept.7");
    assert_moved_to("live/up/.galera-lease-kept.7.1");
    assert_int_equal(mount("live/up/data", "live/up/data", NULL, MS_BIND, NULL), 0);
    assert_moved_to("live/up/data/.galera-lease-kept.7");
}

static void test_full_state_dir_does_not_block_as_root(void **state)
{
    (void)state;
    shell("mkdir state");
    mount_tmpfs("state", "size=64k,mode=700");

    const struct manifest *empty = push();

    put_random("live/file", 100 << 10);
    assert_ok(disk_set_aside(t.disk, empty, t.backup, &t.kept, &t.problem));
    assert_ok(stage(empty));
    apply(empty);
    assert_string_equal(t.kept.directory, at(".galera-lease-kept.7"));
    assert_int_equal(status_of(kept("live/file")).st_size, 100 << 10);
}

static void test_database_is_moved_with_its_journal(void **state)
{
    (void)state;
    put("live/db", "stored");

    const struct manifest *snapshot = push();

    shell("truncate -s 70M live/db-wal");
    apply(snapshot);
    assert_string_equal(text_of("live/db"), "stored");
    shell("echo later >>live/db");
    assert_true(exists(kept("live/db-wal")) && exists(kept("live/db")));
    assert_string_equal(text_of(kept("live/db")), "stored");

    for (unsigned changes = 1, died = true; died; changes++) {
        apply(snapshot);
        shell("rm -r state/backups; truncate -s 70M live/db-wal");
        died = die_in_apply(snapshot, changes);
        apply(snapshot);
        shell("wal=$(find state -name db-wal); test -f \"${wal%%-wal}\"");
    }
}

int aside_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_files_above_the_limits_are_moved_aside),
        TEST(test_excluded_files_are_not_moved),
        TEST(test_returning_leader_keeps_large_files_until_its_start),
        TEST(test_move_leaves_no_problem),
        TEST(test_interrupted_move_loses_nothing),
        TEST(test_moved_files_stay_on_their_mount_as_root),
        TEST(test_full_state_dir_does_not_block_as_root),
        TEST(test_database_is_moved_with_its_journal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
