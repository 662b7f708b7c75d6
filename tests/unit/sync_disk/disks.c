/* Another disk at the same mount point: are this host's files on it (R18.2)? */
#include "fixture.h"

#include <sys/mount.h>

static bool emptied(void)
{
    bool found = false;

    assert_ok(disk_find_emptied(t.disk, &found, &t.problem));
    return found;
}

static void swap_disk(const char *directory)
{
    umount("disk");
    assert_int_equal(mount(directory, "disk", NULL, MS_BIND, NULL), 0);
}

/* The disks are directories on a file system that has no id of its own for each. */
static const struct manifest *lead_on_first_disk(void)
{
    shell("mkdir -p memory disk b a/data/sub; echo 1 >a/data/one; echo 2 >a/data/sub/two; echo 3 >live/three;"
          "touch -d '1 hour ago' a/data/one");
    mount_tmpfs("memory", "");
    swap_disk("a");
    sync_paths(LIST("disk/data", "live"));
    disk_record_new_mounts(t.disk);
    assert_false(emptied());
    return push();
}

static int unmount_and_tear_down(void **state)
{
    umount2("disk", MNT_DETACH);
    return tear_down(state);
}

static void test_disk_without_the_files_gets_the_stored_ones_as_root(void **state)
{
    static const char *const disks[] = {"mkdir lost+found", "mkdir -p data/sub",
                                        "cp -a ../a/data .; rm data/sub/two",
                                        "cp -a ../a/data .; touch -d '1 day ago' data/one"};
    const struct manifest *snapshot = lead_on_first_disk();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(disks); i++) {
        shell("mkdir new%zu; cd new%zu; %s", i, i, disks[i]);
        swap_disk(FORMAT(16, "new%zu", i));
        assert_true(emptied());
        restart();
        assert_true(emptied());
        apply(snapshot);
        assert_int_equal(t.kept.count + t.kept.removed, 0);
        assert_string_equal(text_of("disk/data/sub/two"), "2\n");
        assert_ok(disk_end_emptied(t.disk, &t.problem));
        assert_false(emptied());
    }
}

static void test_other_files_on_a_new_disk_are_kept_as_root(void **state)
{
    const struct manifest *snapshot = lead_on_first_disk();

    (void)state;
    shell("mkdir b/data; echo default >b/data/one; echo unstored >live/three");
    swap_disk("b");
    assert_true(emptied());
    apply(snapshot);
    assert_int_equal(t.kept.count, 2);
}

static void test_replaced_or_copied_directory_is_this_hosts_as_root(void **state)
{
    (void)state;
    lead_on_first_disk();
    shell("cp -r a/data b; echo edited >b/data/one");
    swap_disk("b");
    assert_false(emptied());
    shell("mv disk/data disk/old; mkdir disk/data");
    swap_disk("b"); /* as after a boot */
    assert_false(emptied());
}

static void test_new_file_system_is_noticed_and_a_new_device_is_not_as_root(void **state)
{
    (void)state;
    if (!exists("/dev/loop-control"))
        skip();
    shell("mkdir memory disk; truncate -s 8M image; mkfs.ext4 -q image; cp image copy");
    mount_tmpfs("memory", "");
    shell("mount -o loop image disk && echo 1 >disk/one && echo 2 >disk/two");
    sync_paths(LIST("disk"));
    disk_record_new_mounts(t.disk);
    assert_false(emptied());
    push();
    /* The copy takes the old device number. */
    shell("rm disk/one; umount disk; mount -o loop copy memory && mount -o loop image disk; umount memory");
    assert_false(emptied());
    shell("umount disk; mkfs.ext4 -qF image; mount -o loop image disk");
    assert_true(emptied());
}

static void test_accepted_mount_does_not_end_the_loss_as_root(void **state)
{
    struct disk_mount found;

    (void)state;
    lead_on_first_disk();
    swap_disk("b");
    assert_true(emptied());
    swap_disk("memory");
    assert_ok(disk_read_mount(&t.settings, at("disk/data"), &found, &t.problem));
    assert_true(found.changed);
    assert_ok(disk_accept_mount(&t.settings, &found, true, &t.problem));
    assert_true(emptied());
}

static void test_unrecorded_disk_is_new_only_without_any_file_as_root(void **state)
{
    (void)state;
    lead_on_first_disk();
    shell("rm state/*-instance disk/data/one");
    assert_false(emptied());
    shell("rm state/*-instance");
    swap_disk("b");
    assert_true(emptied());
}

#define DISK_TEST(function) cmocka_unit_test_setup_teardown(function, set_up, unmount_and_tear_down)

int disk_tests(void)
{
    const struct CMUnitTest tests[] = {
        DISK_TEST(test_disk_without_the_files_gets_the_stored_ones_as_root),
        DISK_TEST(test_other_files_on_a_new_disk_are_kept_as_root),
        DISK_TEST(test_replaced_or_copied_directory_is_this_hosts_as_root),
        DISK_TEST(test_new_file_system_is_noticed_and_a_new_device_is_not_as_root),
        DISK_TEST(test_accepted_mount_does_not_end_the_loss_as_root),
        DISK_TEST(test_unrecorded_disk_is_new_only_without_any_file_as_root),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
