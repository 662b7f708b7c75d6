/* What must not be read or written: refused paths, links, hard links, setuid files, and other mounts. */
#include "fixture.h"

#include <sys/mount.h>
#include <sys/xattr.h>

#include "optional/files/disk/internal.h"

/* Only resolves: a guard that fails must not make this test read the system's directories. */
static enum sync_result resolve(const char *name)
{
    _cleanup_(disk_tree_close) struct disk_tree tree = {};

    sync_paths(LIST(name));
    return disk_tree_open(t.disk, t.settings.paths, &tree, &t.problem);
}

static void test_paths_of_the_system_are_refused(void **state)
{
    static const char *const refused[] = {"/etc", "/usr", "/var/lib", "/home", "/proc/x", "/sys", "/dev/x"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
        assert_fault(resolve(refused[i]), "belongs to the system");
    shell("ln -s /etc etc; ln -s / top; ln -s ../../../../.. up; ln -s loop loop");
    assert_fault(resolve("etc"), "leads to /etc,");
    assert_fault(resolve("top"), "leads to /,");
    assert_fault(resolve("up"), "leads to /,");
    assert_fault(resolve("top/var"), "leads to /var,");
    assert_fault(resolve("loop"), "Too many levels");
}

static enum sync_result new_disk(struct disk_list paths)
{
    t.disk = disk_free(t.disk);
    t.settings.paths = paths;
    return disk_new(&t.settings, &t.disk, &t.problem);
}

static void test_overlaps_are_refused(void **state)
{
    (void)state;
    assert_fault(new_disk(LIST("/")), "cannot be synced");
    assert_fault(new_disk(LIST("a")), "not a plain absolute path");
    assert_fault(new_disk(LIST("/a/../b")), "not a plain absolute path");
    assert_fault(new_disk(LIST("/a/b", "/a")), "overlap");

    shell("mkdir -p own live/sub; ln -s own alias; ln -s live/sub sub");
    t.settings.reserved = LIST(at("alias/key"));
    assert_fault(resolve("own"), "galera-lease uses itself");
    assert_fault(resolve("state/backups"), "galera-lease uses itself");
    assert_ok(resolve("own/key2"));
    sync_paths(LIST("live", "sub"));
    assert_fault(scan(0), "overlap through a link");
}

static void test_databases_are_refused(void **state)
{
    (void)state;
    shell("mkdir -p live/sub db/conf; touch db/grastate.dat");
    assert_fault(resolve("db"), "directory of a database");
    assert_fault(resolve("db/conf/missing"), "directory of a database");
    sync_paths(LIST("live"));
    put("live/sub/ibdata1", "");
    assert_fault(scan(0), "directory of a database");
}

static void test_only_trusted_links_are_followed(void **state)
{
    (void)state;
    shell("mkdir -p open/closed; echo 1 >live/file; ln -s ./open/../live link; ln -s ../live open/link;"
          "ln -s ../../live open/closed/link; ln -s live/later dangling");
    sync_paths(LIST("link"));

    const struct manifest *snapshot = push();

    assert_non_null(scanned("link/file"));
    shell("rm -r live");
    apply(snapshot);
    assert_string_equal(text_of("live/file"), "1\n");
    assert_true(S_ISLNK(status_of("link").st_mode));
    assert_ok(resolve("dangling"));

    assert_ok(resolve("open/link"));
    shell("chmod 775 open");
    assert_fault(resolve("open/link"), "a user other than root can change");
    assert_fault(resolve("open/link/file"), "a user other than root can change");
    assert_fault(resolve("open/closed/link"), "a user other than root can change");
    shell("chmod 1777 open");
    assert_ok(resolve("open/closed/link"));
}

static void test_links_of_another_user_are_not_followed_as_root(void **state)
{
    (void)state;
    shell("mkdir theirs sticky; chmod 1777 sticky; ln -s ../live theirs/link; ln -s ../live sticky/link");
    assert_ok(resolve("sticky/link"));
    shell("chown -h %d theirs sticky/link", OTHER_ID);
    assert_fault(resolve("theirs/link"), "a user other than root can change");
    assert_fault(resolve("sticky/link"), "a user other than root can change");
}

static void test_apply_never_writes_through_a_link(void **state)
{
    (void)state;
    shell("mkdir live/sub outside; echo new >live/sub/file; echo new >live/file; echo old >outside/other");

    const struct manifest *snapshot = push();
    uint64_t outside = fingerprint("outside"), live = fingerprint("live");

    shell("rm -r live/*; ln -s ../outside live/sub; ln -s ../outside/other live/file");
    apply(snapshot);
    assert_int_equal(fingerprint("live"), live);
    assert_int_equal(fingerprint("outside"), outside);

    shell("rm live/sub/file");
    assert_ok(stage(snapshot));
    shell("rmdir live/sub; ln -s ../outside live/sub");
    assert_fault(disk_apply(t.disk, &t.problem), "cannot write");
    assert_int_equal(fingerprint("outside"), outside);
}

static void test_apply_never_changes_a_file_in_place(void **state)
{
    (void)state;
    put("live/file", "same");

    const struct manifest *snapshot = push();

    shell("ln live/file outside; chmod 600 outside; touch -d @5 outside");

    uint64_t outside = fingerprint("outside");

    chunks_deinit(&t.store); /* the content is here already */
    apply(snapshot);
    assert_int_equal(status_of("live/file").st_mode & 07777, 0644);
    assert_int_equal(fingerprint("outside"), outside);
}

static void test_unreadable_hard_link_is_refused_as_root(void **state)
{
    (void)state;

    const struct manifest *empty = push();

    shell("echo secret >secret; chmod 600 secret; ln secret live/link");
    let_times_age();
    assert_ok(scan(0)); /* only root can have made it */
    shell("chown %d:%d live", OTHER_ID, OTHER_ID);
    assert_fault(scan(0), "is a hard link");
    assert_ok(stage(empty)); /* it plans to move the link, and copies nothing */
    assert_false(exists("state/backups"));

    shell("chmod 640 secret");
    assert_fault(scan(0), "is a hard link");
    shell("chgrp 0 live"); /* the owner of a directory need not be in its group */
    assert_fault(scan(0), "is a hard link");
    shell("chown 0:%d live secret; chmod 777 live", OTHER_ID);
    assert_fault(scan(0), "is a hard link");
    shell("chmod 775 live");
    assert_ok(scan(0));
    shell("chown %d:0 live secret; chmod 600 secret", OTHER_ID);
    assert_ok(scan(0));
    shell("chown 0 secret; chmod 604 secret");
    assert_ok(scan(0));
    shell("chmod 600 secret; rm secret");
    assert_ok(scan(0));
}

static void test_setuid_and_setgid_bits_are_dropped(void **state)
{
    (void)state;
    shell("echo 1 >live/program; chmod 6755 live/program");

    struct manifest *snapshot = push();

    assert_int_equal(scanned("live/program")->mode, 0755);
    snapshot->entries[1].mode = 06755;
    shell("rm live/program");
    apply(snapshot);
    assert_int_equal(status_of("live/program").st_mode & 07777, 0755);
    assert_ok(disk_export(snapshot, &t.source, "copy", &t.problem));
    assert_int_equal(status_of(FORMAT(128, "copy%s", at("live/program"))).st_mode & 07777, 0755);
}

static void test_path_that_is_not_configured_is_not_written(void **state)
{
    (void)state;
    put("live/file", "1");
    put("extra", "2");
    sync_paths(LIST("live", "extra"));

    const struct manifest *snapshot = push();

    shell("rm live/file extra");
    sync_paths(LIST("live"));
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "not a synced path on this host");
    assert_fault(disk_stage(t.disk, snapshot, LIST(at("live"), at("extra")), &t.source, t.backup, &t.changes,
                            &t.kept, &t.problem),
                 "not a synced path on this host");
    assert_ok(stage(snapshot));
    assert_ok(disk_apply(t.disk, &t.problem));
    assert_true(exists("live/file"));
    assert_false(exists("extra"));
}

static void test_changed_mount_is_a_fault_as_root(void **state)
{
    (void)state;
    shell("mkdir -p disk/data");
    mount_tmpfs("disk", "mode=755");
    shell("mkdir disk/data; echo 1 >disk/data/file");
    sync_paths(LIST("disk/data"));
    assert_ok(scan(0));
    assert_int_equal(umount("disk"), 0);
    assert_ok(disk_remember(t.disk, &t.scan.manifest, &t.problem));
    disk_record_new_mounts(t.disk); /* as after an upgrade: only the known manifest has the mount */
    assert_fault(disk_check_known(t.disk, &t.problem), "on another mount");
    assert_fault(disk_dry_run(t.disk, &t.scan.manifest, &t.problem), "on another mount");
    assert_fault(stage(&t.scan.manifest), "on another mount");
    assert_fault(scan(0), "on another mount");

    /* As after a reboot: the device is another. A sandbox's bind mount makes no difference. */
    mount_tmpfs("disk", "mode=755");
    shell("mkdir disk/data");
    assert_int_equal(mount("disk/data", "disk/data", NULL, MS_BIND, NULL), 0);
    assert_ok(scan(0));

    const struct manifest *snapshot = push();

    assert_int_equal(mount(NULL, "disk/data", NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL), 0);
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "Read-only");
}

static void bind_to(const char *from, const char *to)
{
    assert_int_equal(mount(from, to, NULL, MS_BIND, NULL), 0);
}

/* Both directories are on one device. Returns a snapshot of the mounted one. */
static const struct manifest *push_from_bind_mount(const char *synced)
{
    mount_tmpfs("live", "mode=755");
    shell("mkdir -p 'live/a disk/sub' live/data/sub; echo 1 >'live/a disk/sub/file'");
    bind_to("live/a disk", "live/data");
    sync_paths(LIST(synced));
    disk_record_new_mounts(t.disk);
    return push();
}

static void test_lost_bind_mount_is_no_deletion_as_root(void **state)
{
    const char *const paths[] = {"live/data", "live/data/sub", "live/data/sub/file"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        push_from_bind_mount(paths[i]);
        assert_int_equal(umount("live/data"), 0);
        restart();
        disk_record_new_mounts(t.disk);
        assert_fault(scan(0), "on another mount");
        assert_fault(scan(DISK_ACCEPT), "on another mount");
        bind_to("live/data", "live/data"); /* a sandbox's */
        assert_fault(scan(0), "on another mount");
        bind_to("live/a disk", "live/data");
        bind_to(paths[i], paths[i]);
        assert_ok(scan(0));
    }
}

static void test_host_that_never_led_writes_nothing_under_its_mount_point_as_root(void **state)
{
    const struct manifest *snapshot = push_from_bind_mount("live/data");

    (void)state;
    become_another_host();
    disk_record_new_mounts(t.disk);
    assert_int_equal(umount("live/data"), 0);
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "on another mount");
    assert_fault(stage(snapshot), "on another mount");
}

static void test_new_mount_counts_once_it_is_accepted_as_root(void **state)
{
    const struct manifest *snapshot = push_from_bind_mount("live/data/sub");
    struct disk_mount found;

    (void)state;
    shell("mkdir live/empty");
    bind_to("live/empty", "live/data/sub");
    assert_fault(scan(0), "on another mount");
    assert_ok(disk_read_mount(&t.settings, at("live/data/sub"), &found, &t.problem));
    assert_has(found.missing, "sub/file");
    assert_ok(disk_accept_mount(&t.settings, &found, false, &t.problem));
    apply(snapshot);
    assert_int_equal(t.kept.removed, 0);
    assert_true(exists("live/empty/file"));
}

static void unmount_data(void *userdata, bool begin)
{
    (void)userdata;
    if (begin)
        umount2("live/data", MNT_DETACH);
}

static void test_unmount_during_a_scan_is_no_deletion_as_root(void **state)
{
    (void)state;
    t.settings.pause = unmount_data;
    push_from_bind_mount("live/data");
    assert_fault(scan(DISK_INSTANT | DISK_PAUSE), "has just changed it");
}

static void test_mounts_and_devices_below_a_path_are_not_read_as_root(void **state)
{
    (void)state;
    shell("mkdir live/mounted; mknod live/device c 0 0");
    mount_tmpfs("live/mounted", "");
    assert_fault(scan(0), "another file system is mounted");
    t.settings.excludes = LIST("mounted");
    restart();
    assert_int_equal(push()->entry_count, 1);
}

static void test_swapped_directory_gets_no_file_and_no_mode(void **state)
{
    (void)state;
    shell("mkdir live/d; echo 1 >live/d/file; mkdir -m 700 private");

    const struct manifest *snapshot = push();
    uint64_t private = fingerprint("private");

    for (int i = 0; i < 2; i++) {
        shell(i == 0 ? "chmod 750 live/d" : "rm live/d/file");
        assert_ok(stage(snapshot));
        shell("mv live/d away; mv private live/d");
        assert_fault(disk_apply(t.disk, &t.problem), "has just changed it");
        shell("mv live/d private; mv away live/d; chmod 755 live/d");
        assert_int_equal(fingerprint("private"), private);
    }
}

static struct stat while_written;

static void note_directory(int fd)
{
    struct stat st;

    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && while_written.st_ino == 0)
        while_written = status_of("live/d");
}

static void test_directory_is_closed_before_it_gets_private_files_as_root(void **state)
{
    (void)state;
    shell("mkdir -m 700 live/d; echo secret >live/d/file");

    const struct manifest *snapshot = push();

    shell("rm live/d/file; chmod 755 live/d; chown %d live/d", OTHER_ID);
    assert_ok(stage(snapshot));
    t.on_sync = note_directory;
    assert_ok(disk_apply(t.disk, &t.problem));
    assert_int_equal(while_written.st_uid, 0);
    assert_int_equal(while_written.st_mode & 07777, 0700);
}

static bool has_acl(const char *path)
{
    return getxattr(path, "system.posix_acl_access", NULL, 0) > 0 ||
           getxattr(path, "system.posix_acl_default", NULL, 0) > 0;
}

static void test_old_layout_inherits_only_a_trusted_directorys_acl(void **state)
{
    /* user::rwx, user:54321:rwx, group::r-x, mask::r-x, other::--- */
    static const char acl[] = "\2\0\0\0\1\0\7\0\0\0\0\0\2\0\7\0\x31\xd4\0\0\4\0\5\0\0\0\0\0"
                              "\x10\0\5\0\0\0\0\0\x20\0\0\0\0\0\0\0";

    (void)state;
    shell("mkdir live/open; chmod 775 live/open; mkdir live/open/d; touch live/file live/open/file");

    struct manifest *snapshot = push();

    drop_access(snapshot);
    shell("rm -r live/file live/open/*");
    assert_int_equal(setxattr("live", "system.posix_acl_default", acl, sizeof acl - 1, 0), 0);
    assert_int_equal(setxattr("live/open", "system.posix_acl_default", acl, sizeof acl - 1, 0), 0);
    apply_once(snapshot);
    assert_true(has_acl("live/file"));
    assert_false(has_acl("live/open/file"));
    assert_false(has_acl("live/open/d"));
}

static void test_export_goes_only_where_no_other_user_can_reach(void **state)
{
    const struct manifest *snapshot = push();

    (void)state;
    shell("mkdir -m 777 open; mkdir elsewhere; ln -s ../elsewhere open/link; ln -s elsewhere link");
    assert_fault(disk_export(snapshot, &t.source, "open/link", &t.problem), "a user other than root");
    assert_fault(disk_export(snapshot, &t.source, "open/link/new", &t.problem), "a user other than root");
    shell("rm open/link");
    assert_fault(disk_export(snapshot, &t.source, "open", &t.problem), "another user can write");
    shell("test -z \"$(find open elsewhere -mindepth 1)\"");
    assert_ok(disk_export(snapshot, &t.source, "./open/../link/", &t.problem));
    assert_ok(disk_export(snapshot, &t.source, at("open/new/sub"), &t.problem));
    assert_true(exists(FORMAT(128, "elsewhere%s", at("live"))));
    assert_int_equal(status_of("open/new/sub").st_mode & 07777, 0700);
}

int guard_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_paths_of_the_system_are_refused),
        TEST(test_overlaps_are_refused),
        TEST(test_databases_are_refused),
        TEST(test_only_trusted_links_are_followed),
        TEST(test_links_of_another_user_are_not_followed_as_root),
        TEST(test_apply_never_writes_through_a_link),
        TEST(test_apply_never_changes_a_file_in_place),
        TEST(test_unreadable_hard_link_is_refused_as_root),
        TEST(test_setuid_and_setgid_bits_are_dropped),
        TEST(test_path_that_is_not_configured_is_not_written),
        TEST(test_changed_mount_is_a_fault_as_root),
        TEST(test_lost_bind_mount_is_no_deletion_as_root),
        TEST(test_host_that_never_led_writes_nothing_under_its_mount_point_as_root),
        TEST(test_new_mount_counts_once_it_is_accepted_as_root),
        TEST(test_unmount_during_a_scan_is_no_deletion_as_root),
        TEST(test_mounts_and_devices_below_a_path_are_not_read_as_root),
        TEST(test_swapped_directory_gets_no_file_and_no_mode),
        TEST(test_directory_is_closed_before_it_gets_private_files_as_root),
        TEST(test_old_layout_inherits_only_a_trusted_directorys_acl),
        TEST(test_export_goes_only_where_no_other_user_can_reach),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
