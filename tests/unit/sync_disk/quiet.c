/* R23: a pause leaves out the quiet entries, and the snapshot is still one instant. */
#include <sys/mman.h>

#include "fixture.h"

static unsigned looks, looks_in_pause;
static const char *before, *after; /* commands that run directly outside the next pause */
static char *mapped;               /* is changed directly before it */

int __real_disk_stat(int fd, const char *name, struct statx *ret);
int __wrap_disk_stat(int fd, const char *name, struct statx *ret);

int __wrap_disk_stat(int fd, const char *name, struct statx *ret)
{
    looks++;
    return __real_disk_stat(fd, name, ret);
}

static void on_pause(void *userdata, bool begin)
{
    (void)userdata;
    looks_in_pause = looks;
    looks = 0;
    shell("%s", begin ? before : after);
    if (begin && mapped)
        mapped[0]++;
}

static void let_rest(void)
{
    shell("find live -exec touch -h -d @5 {} +");
    let_times_age();
    t.settings.pause = on_pause;
    restart();
    assert_ok(scan(DISK_DURABLE));
}

static bool is_whole(const char *before_pause, const char *after_pause)
{
    put("live/d/busy", FORMAT(16, "%u", random_below(1000000)));
    before = before_pause;
    after = after_pause;
    assert_ok(scan(DISK_INSTANT | DISK_PAUSE | DISK_DURABLE));
    return !t.scan.unsteady;
}

static void assert_scan_equals_disk(void)
{
    const struct sync_id root = t.scan.manifest.root;

    for (size_t i = 0; i < t.scan.manifest.entry_count; i++)
        if (t.scan.manifest.entries[i].size > 0)
            assert_non_null(chunks_find(&t.scan.contents, t.scan.manifest.entries[i].chunks));
    restart();
    assert_ok(scan(0));
    assert_true(sync_id_equal(&root, &t.scan.manifest.root));
}

static void test_pause_costs_by_the_busy_files_as_root(void **state)
{
    (void)state;
    for (int in_memory = 0; in_memory < 2; in_memory++) {
        if (in_memory)
            mount_tmpfs("live", "size=4m");
        shell("mkdir live/d");
        let_rest();
        assert_true(is_whole(":", ":"));

        unsigned few = looks_in_pause;

        shell("cd live; mkdir -p a/b d.e; ln -s a z; for i in $(seq 9); do echo $i | tee d/$i a/b/$i "
              ">d.e/$i; done");
        let_rest();
        assert_true(is_whole("echo more >>live/d/busy", ":"));
        assert_in_range(looks_in_pause, 1, few + 5); /* some ACLs are read again */
        assert_true(is_whole("cd live; touch d/journal; mv d/3 d/moved; rm -r a", ":"));
        assert_scan_equals_disk();
    }
}

/* Nothing is watched here, as if all events were lost. */
static void test_quiet_entry_that_changes_spoils_the_pause(void **state)
{
    static const char *const changes[][2] = {
        {"echo 2 >live/q/a; touch -d @5 live/q/a", ":"},
        {"echo 3 >hard-link", ":"},
        {"chmod 600 live/q/a", "chmod 644 live/q/a"},
        {"touch live/q/new", "rm live/q/new"},
        {"ln -sf b live/link", ":"},
        {"mv live/q away; mkdir live/q", "rmdir live/q; mv away live/q"},
        {":", "rm live/q/a"},
    };

    (void)state;
    shell("mkdir live/d live/q; echo 1 >live/q/a; ln live/q/a hard-link; ln -s a live/link");
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        let_rest();
        assert_true(is_whole(":", "echo later >live/d/busy"));
        assert_false(is_whole(changes[i][0], changes[i][1]));
        assert_true(t.scan.guessed_wrong);
    }
}

static void test_mapped_file_is_not_quiet_as_root(void **state)
{
    (void)state;
    for (int in_memory = 0; in_memory < 2; in_memory++) {
        if (in_memory)
            mount_tmpfs("live", "size=1m");
        shell("mkdir live/d; echo 1 >live/a");

        _cleanup_(closep) int fd = open("live/a", O_RDWR | O_CLOEXEC);

        mapped = mmap(NULL, 1, PROT_WRITE, MAP_SHARED, fd, 0);
        mapped[0]++;
        assert_int_equal(fdatasync(fd), 0); /* the fixture leaves out the scan's own sync */
        let_rest();
        assert_false(is_whole(":", ":"));
        is_whole(":", ":"); /* on tmpfs only this one finds out which file it was */
        assert_true(is_whole(":", ":"));
        assert_scan_equals_disk();
        munmap(steal_ptr(mapped), 1);
    }
}

static void test_directory_that_is_swapped_for_the_pause_is_read(void **state)
{
    (void)state;
    shell("mkdir live/d other; echo 1 >live/d/a; echo other >other/a");
    let_rest();
    assert_true(is_whole("mv live/d away; mv other live/d", "mv live/d other; mv away live/d"));
    assert_int_equal(scanned("live/d/a")->size, 6);
}

static void test_third_pause_covers_all_files(void **state)
{
    (void)state;
    shell("mkdir live/d; touch live/1 live/2 live/3 live/4");
    let_rest();
    for (int i = 1; i <= 4; i++)
        assert_int_equal(is_whole(FORMAT(32, "echo >live/%d", i), ":"), i == 3);
}

static void test_unsteady_scan_syncs_no_quiet_file_again_as_root(void **state)
{
    (void)state;
    mount_tmpfs("live", "size=1m");
    shell("mkdir live/d; for i in $(seq 20); do echo $i >live/$i; done");
    let_rest();
    assert_false(is_whole("echo >live/1", ":"));
    t.syncs = 0;
    assert_true(is_whole(":", ":"));
    assert_in_range(t.syncs, 1, 5);
}

static void test_limit_counts_quiet_and_busy_files(void **state)
{
    (void)state;
    shell("mkdir live/d; truncate -s 63M live/a");
    let_rest();
    put("live/d/busy", "");
    before = after = "truncate -s 2M live/d/busy";
    assert_fault(scan(DISK_INSTANT | DISK_PAUSE), "more than 64 MB");
}

int quiet_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_pause_costs_by_the_busy_files_as_root),
        TEST(test_quiet_entry_that_changes_spoils_the_pause),
        TEST(test_mapped_file_is_not_quiet_as_root),
        TEST(test_directory_that_is_swapped_for_the_pause_is_read),
        TEST(test_third_pause_covers_all_files),
        TEST(test_unsteady_scan_syncs_no_quiet_file_again_as_root),
        TEST(test_limit_counts_quiet_and_busy_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
