/* Scans, their cache, their limits, and the watch for changes. */
#include "fixture.h"

#include <poll.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/wait.h>

static void test_scan_lists_files_directories_and_links(void **state)
{
    (void)state;
    shell("mkdir -p live/d/empty live/cache; chmod 3775 live/d; mkfifo live/fifo; ln -s ../gone live/d/link;"
          "touch live/a.log live/cache/x live/d.x live/.galera-lease-tmp.1; touch -d @1000.5 one");
    put_random("live/d/big", 2 * MANIFEST_CHUNK_SIZE + 1);
    t.settings.excludes = LIST("*.log", at("live/cache"));
    sync_paths(LIST("one", "live", "not/there"));
    assert_ok(scan(0));

    const char *expected[] = {"live",        "live/d",   "live/d/big", "live/d/empty",
                              "live/d/link", "live/d.x", "one"};

    assert_int_equal(t.scan.manifest.entry_count, ARRAY_SIZE(expected));
    for (size_t i = 0; i < ARRAY_SIZE(expected); i++)
        assert_string_equal(t.scan.manifest.entries[i].path, at(expected[i]));
    assert_true(manifest_has_path(&t.scan.manifest, at("not/there")));
    assert_int_equal(scanned("live/d")->mode, 03775);
    assert_string_equal(scanned("live/d/link")->target, "../gone");
    assert_true(scanned("one")->mtime_s == 1000 && scanned("one")->mtime_ns == 500000000);
    assert_int_equal(t.scan.manifest.files, 4);
    assert_int_equal(t.scan.contents.count, 3);
    assert_int_equal(t.scan.contents.bytes, t.scan.manifest.bytes);
}

/* Does a scan read a file in `live`? */
static bool scan_reads(unsigned flags)
{
    _cleanup_(closep) int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    char events[4096];

    assert_true(inotify_add_watch(fd, "live/file", IN_ACCESS) >= 0);
    assert_ok(scan(flags));
    return read(fd, events, sizeof events) > 0;
}

static void test_unchanged_file_is_read_and_synced_once(void **state)
{
    (void)state;
    put("live/file", "one");
    let_times_age();
    assert_true(scan_reads(0));
    assert_false(scan_reads(0));
    assert_int_equal(t.scan.contents.count, 1);
    assert_int_equal(t.syncs, 0);

    assert_true(scan_reads(DISK_DURABLE));
    assert_true(t.syncs >= 3); /* the file, its directory, and the one above */
    t.syncs = 0;
    assert_false(scan_reads(DISK_DURABLE));
    assert_int_equal(t.syncs, 0);

    disk_scan_deinit(&t.scan);
    assert_true(scan_reads(0)); /* neither the store nor the last scan has its chunk */
    push();
    assert_false(scan_reads(0));
    assert_int_equal(t.scan.contents.count, 0);
}

static void test_change_with_the_same_size_and_time_is_seen(void **state)
{
    const struct timespec times[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    struct sync_id last = {};

    (void)state;
    for (int i = 0; i < 200; i++) {
        put("live/file", FORMAT(8, "%03d", i));
        assert_int_equal(utimensat(AT_FDCWD, "live/file", times, 0), 0);
        if (i == 100)
            let_times_age();
        assert_ok(scan(0));
        assert_false(sync_id_equal(&last, &t.scan.manifest.root));
        last = t.scan.manifest.root;
    }
}

static void test_final_scan_sees_a_write_through_mmap(void **state)
{
    (void)state;
    put("live/file", "one");

    _cleanup_(closep) int fd = open("live/file", O_RDWR | O_CLOEXEC);
    char *map = mmap(NULL, 3, PROT_WRITE, MAP_SHARED, fd, 0);

    map[0] = 'a';
    let_times_age();
    assert_ok(scan(0));

    struct sync_id before = t.scan.manifest.root;

    map[0] = 'b';
    assert_ok(scan(DISK_FINAL));
    assert_false(sync_id_equal(&before, &t.scan.manifest.root));
    munmap(map, 3);
}

static void test_leader_finds_a_mapped_write_on_a_tmpfs_as_root(void **state)
{
    (void)state;
    mount_tmpfs("live", "mode=755");
    put("live/file", "one");

    _cleanup_(closep) int fd = open("live/file", O_RDWR | O_CLOEXEC);
    char *map = mmap(NULL, 3, PROT_WRITE, MAP_SHARED, fd, 0);

    map[0] = 'a';
    let_times_age();
    struct sync_id before = push()->root;

    map[0] = 'b';
    assert_false(sync_id_equal(&before, &push()->root));
    munmap(map, 3);
}

/* The kernel sets the times when a write begins. Each page of the source faults, so this one is slow. */
static void test_scan_waits_for_a_write_that_has_begun(void **state)
{
    const size_t size = (size_t)16 << 20;
    int status;

    (void)state;
    shell("truncate -s %zu live/file source; touch -d @5 live/file; echo 1 >>source", size);

    _cleanup_(closep) int from = open("source", O_RDONLY | O_CLOEXEC);
    _cleanup_(closep) int to = open("live/file", O_WRONLY | O_CLOEXEC);
    char *map = mmap(NULL, size + 1, PROT_READ, MAP_SHARED, from, 0);
    pid_t child = fork();

    if (child == 0) {
        madvise(map, size, MADV_RANDOM);
        _exit(nice(19) < 0 || write(to, map + 1, size) != (ssize_t)size);
    }
    while (status_of("live/file").st_mtime == 5)
        usleep(100);
    assert_ok(scan(0));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    munmap(map, size + 1);
    assert_int_equal(t.scan.contents.count, 2); /* zeros, and the end */
}

static int rewrites_left;

static void rewrite(int fd)
{
    struct stat st;

    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && rewrites_left-- > 0) {
        put_random("live/file", (size_t)st.st_size + 1);
        unlink("live/vanishes");
    }
}

static void test_file_that_changes_is_unsteady(void **state)
{
    (void)state;
    put("live/file", "1");
    put("live/vanishes", "2");
    t.on_sync = rewrite;
    rewrites_left = 1;
    assert_ok(scan(DISK_DURABLE));
    assert_true(t.scan.unsteady);
    assert_null(scanned("live/vanishes"));
}

/* Runs once, when the first walk has copied live/z. */
static void (*after_copy)(void);
static const char *disturbance;
static char *mapped;

int __real_instant_copy(void *instant, int fd, struct statx *st);
int __wrap_instant_copy(void *instant, int fd, struct statx *st);

int __wrap_instant_copy(void *instant, int fd, struct statx *st)
{
    int r = __real_instant_copy(instant, fd, st);

    if (after_copy && st->stx_ino == status_of("live/z").st_ino) {
        after_copy();
        after_copy = NULL;
    }
    return r;
}

static void run_disturbance(void)
{
    shell("%s", disturbance);
}

static bool instant_survives(void (*action)(void))
{
    put("live/z", "changed");
    after_copy = action;
    assert_ok(scan(DISK_INSTANT | DISK_DURABLE));
    assert_true(!after_copy);
    return !t.scan.unsteady;
}

static void test_instant_covers_the_whole_tree(void **state)
{
    static const char *const changes[] = {"echo 2 >live/a",
                                          "chmod 600 live/a",
                                          "touch live/d/new",
                                          "rm live/d/new",
                                          "touch live/d/brief; rm live/d/brief",
                                          "ln -sf b live/link",
                                          "touch first",
                                          "rm first",
                                          "echo >>live/z"};

    (void)state;
    shell("echo 1 >live/a; mkdir live/d; ln -s a live/link; touch live/a.log");
    t.settings.excludes = LIST("*.log");
    sync_paths(LIST("first", "live"));
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        let_times_age();
        assert_ok(scan(DISK_DURABLE));
        disturbance = "echo >>live/a.log";
        assert_true(instant_survives(run_disturbance));
        disturbance = changes[i];
        assert_false(instant_survives(run_disturbance));
    }
}

/* Runs once, between the first look at live/z and its open. */
static void (*before_open)(void);

int __real_xattr_see_acl(void *disk, void *folder, const char *name, void *st, void *owners, void *ret);
int __wrap_xattr_see_acl(void *disk, void *folder, const char *name, void *st, void *owners, void *ret);

int __wrap_xattr_see_acl(void *disk, void *folder, const char *name, void *st, void *owners, void *ret)
{
    int r = __real_xattr_see_acl(disk, folder, name, st, owners, ret);

    if (before_open && strcmp(name, "z") == 0) {
        before_open();
        before_open = NULL;
    }
    return r;
}

static void replace_z(void)
{
    shell("echo journal >other; mv other live/z");
}

/* As SQLite does with its journal. The scan is torn, but it must not damage a file that has not changed. */
static void test_file_that_comes_and_goes_leaves_no_copy(void **state)
{
    (void)state;
    put("live/zz", "a key");
    let_times_age();
    assert_ok(scan(DISK_DURABLE));

    const struct sync_id chunk = scanned("live/zz")->chunks[0];

    before_open = replace_z;
    disturbance = "rm live/z";
    assert_false(instant_survives(run_disturbance));
    assert_true(sync_id_equal(&chunk, &scanned("live/zz")->chunks[0]));
}

static void write_mapped(void)
{
    mapped[0]++;
}

/* On tmpfs no time shows these writes. Coarse times hide a write() in the same way. */
static void test_instant_does_not_rely_on_times_as_root(void **state)
{
    (void)state;
    mount_tmpfs("live", "size=1m");
    put("live/a", "one");

    _cleanup_(closep) int fd = open("live/a", O_RDWR | O_CLOEXEC);

    mapped = mmap(NULL, 3, PROT_WRITE, MAP_SHARED, fd, 0);
    write_mapped();
    let_times_age();
    assert_ok(scan(DISK_DURABLE));
    assert_true(instant_survives(NULL));
    assert_false(instant_survives(write_mapped));
    munmap(mapped, 3);
}

static void count_pause(void *userdata, bool begin)
{
    unsigned *calls = userdata;

    assert_int_equal(begin, (*calls)++ == 0);
    assert_int_equal(t.syncs, 0);
}

static void test_instant_is_synced_after_its_pause(void **state)
{
    unsigned calls = 0;

    (void)state;
    put_random("live/large", (size_t)5 << 20);
    put("live/empty", "");
    put("live/small", "1");
    t.settings.pause = count_pause;
    t.settings.userdata = &calls;
    restart();
    t.syncs = 0;
    assert_ok(scan(DISK_INSTANT | DISK_PAUSE | DISK_DURABLE));
    assert_true(calls == 2 && t.syncs >= 5); /* with two directories */

    struct sync_id root = t.scan.manifest.root;

    assert_ok(scan(0));
    assert_true(sync_id_equal(&root, &t.scan.manifest.root));
}

static void test_limits_name_the_largest_files(void **state)
{
    (void)state;
    shell("truncate -s 1M live/a; truncate -s 2K live/b; truncate -s 70M live/c; truncate -s 3M live/d");
    assert_fault(scan(0), "more than 64 MB");
    assert_has(t.problem.text,
               FORMAT(256, "%s (70 MB), %s (3 MB), %s (1 MB)", at("live/c"), at("live/d"), at("live/a")));
    shell("rm live/*; touch live/0");
    for (int i = 1; i < SYNC_ENTRIES_MAX; i++)
        assert_int_equal(link("live/0", FORMAT(32, "live/%d", i)), 0);
    assert_int_equal(push()->files, SYNC_ENTRIES_MAX);
    put("live/more", "");
    assert_fault(scan(0), FORMAT(128, "more than 10000 files; %s has 10001 entries", at("live")));
}

static void test_deepest_tree_can_be_stored(void **state)
{
    (void)state;
    shell("mkdir -p live/$(printf 'd/%%.0s' $(seq %d))", MANIFEST_DEPTH_MAX);
    assert_int_equal(push()->entry_count, MANIFEST_DEPTH_MAX + 1);
    shell("mkdir -p live/$(printf 'd/%%.0s' $(seq %d))", MANIFEST_DEPTH_MAX + 1);
    assert_fault(scan(0), "directories deep");
}

static void test_vanished_directory_is_no_deletion(void **state)
{
    (void)state;
    put("live/file", "1");
    put("one", "2");
    sync_paths(LIST("live", "one"));

    const struct manifest *snapshot = push();

    shell("rm one");
    assert_ok(scan(0));
    shell("mv live away");
    restart();
    assert_fault(scan(0), "is gone");
    assert_fault(disk_check_known(t.disk, &t.problem), "is gone");
    assert_ok(scan(DISK_ACCEPT));
    assert_ok(stage(snapshot));
    assert_fault(scan(0), "is gone");
    assert_ok(disk_apply(t.disk, &t.problem));
    assert_ok(disk_check_known(t.disk, &t.problem));
    assert_string_equal(text_of("live/file"), "1");

    shell("truncate -s 9 state/known");
    assert_fault(scan(0), "known is damaged");
    apply(snapshot);
    assert_ok(scan(0));
}

static bool is_noticed(const char *command)
{
    assert_ok(scan(DISK_WATCH | DISK_DURABLE));
    assert_true(disk_watches_all(t.disk));
    disk_take_changes(t.disk);
    shell("%s", command);

    bool noticed = disk_take_changes(t.disk);

    assert_int_equal(poll(&(struct pollfd){.fd = disk_watch_fd(t.disk), .events = POLLIN}, 1, 0), 0);
    return noticed;
}

static void test_watch_reports_only_synced_changes(void **state)
{
    (void)state;
    put("live/file", "1");
    t.settings.excludes = LIST("*.log");
    sync_paths(LIST("live", "one", "later/sub/file"));
    assert_int_equal(disk_watch_fd(t.disk), -1);
    assert_ok(scan(DISK_WATCH | DISK_DURABLE | DISK_FINAL));
    assert_false(disk_take_changes(t.disk));

    assert_false(is_noticed("cat live/file >other; echo >live/a.log"));
    assert_true(is_noticed("echo >>live/file"));
    assert_true(is_noticed("chmod 600 live/file"));
    assert_true(is_noticed("mkdir live/new"));
    assert_true(is_noticed("touch live/new/file"));
    assert_true(is_noticed("mv live/new outside"));
    assert_false(is_noticed("touch outside/more"));
    assert_true(is_noticed("mv other one"));
    assert_true(is_noticed("echo >>one"));
    assert_true(is_noticed("mkdir -p later/sub"));
    assert_false(is_noticed("touch later/sub/other"));
    assert_true(is_noticed("touch later/sub/file"));
    disk_stop_watching(t.disk);
    assert_int_equal(disk_watch_fd(t.disk), -1);
}

static void test_lost_events_count_as_a_change(void **state)
{
    long queue_size = strtol(text_of("/proc/sys/fs/inotify/max_queued_events"), NULL, 10);

    (void)state;
    shell("touch live/0.log live/1.log");
    t.settings.excludes = LIST("*.log");
    restart();
    assert_ok(scan(DISK_WATCH));
    for (long i = 0; i <= queue_size; i++) /* the kernel merges equal neighbours */
        assert_int_equal(chmod(i % 2 ? "live/0.log" : "live/1.log", 0644), 0);
    put("live/file", "its event is lost");

    bool noticed = false;

    while (poll(&(struct pollfd){.fd = disk_watch_fd(t.disk), .events = POLLIN}, 1, 0) > 0)
        noticed |= disk_take_changes(t.disk);
    assert_true(noticed);
}

int scan_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_scan_lists_files_directories_and_links),
        TEST(test_unchanged_file_is_read_and_synced_once),
        TEST(test_change_with_the_same_size_and_time_is_seen),
        TEST(test_final_scan_sees_a_write_through_mmap),
        TEST(test_leader_finds_a_mapped_write_on_a_tmpfs_as_root),
        TEST(test_scan_waits_for_a_write_that_has_begun),
        TEST(test_file_that_changes_is_unsteady),
        TEST(test_instant_covers_the_whole_tree),
        TEST(test_file_that_comes_and_goes_leaves_no_copy),
        TEST(test_instant_does_not_rely_on_times_as_root),
        TEST(test_instant_is_synced_after_its_pause),
        TEST(test_limits_name_the_largest_files),
        TEST(test_deepest_tree_can_be_stored),
        TEST(test_vanished_directory_is_no_deletion),
        TEST(test_watch_reports_only_synced_changes),
        TEST(test_lost_events_count_as_a_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
