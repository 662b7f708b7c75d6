/* Tests what is on disk when a save is confirmed, the order of the writes, and the lock. */
#include <errno.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "util/fsio.h"
#include "fixture.h"

static void test_saved_state_is_loaded(void **state)
{
    struct state_record r = example_saved_now(20 * S);
    struct lease_saved_state loaded;
    struct stat st;

    (void)state;
    assert_int_equal(state_save(dir, &r), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    assert_memory_equal(&loaded.nonce, &r.nonce, sizeof r.nonce);
    assert_true(loaded.epoch == 42 && loaded.epoch_seen == 43);
    assert_true(loaded.remaining_ns < 20 * S && loaded.remaining_ns > 10 * S);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);

    r.at.boot_ns -= 5 * S; /* saved five seconds ago */
    r.at.raw_ns -= 5 * S;
    r.at.mono_ns -= 5 * S;
    assert_int_equal(state_save(dir, &r), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    assert_true(loaded.remaining_ns < 15 * S && loaded.remaining_ns > 5 * S);
    r.remaining_ns = 5 * S;
    assert_int_equal(state_save(dir, &r), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    assert_true(loaded.remaining_ns == 0);
}

/* The content is synced before the rename, and the rename before the save is confirmed. */
static void test_content_is_synced_before_rename(void **state)
{
    struct state_record r = example_saved_now(20 * S), newer = r;
    struct lease_saved_state loaded;

    (void)state;
    disk_calls[0] = '\0';
    assert_int_equal(state_save(dir, &r), 0);
    assert_string_equal(disk_calls, "sync-file rename sync-dir ");

    newer.epoch_seen = 99; /* a disk error is reported, and the old file stays */
    disk_calls[0] = '\0';
    atomic_store(&disk_failing, true);
    assert_int_equal(state_save(dir, &newer), -EIO);
    atomic_store(&disk_failing, false);
    assert_string_equal(disk_calls, "");
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    assert_true(loaded.epoch_seen == 43);
    assert_int_equal(state_save("/nonexistent", &r), -ENOENT);
}

/* A new directory for the state file is durable only after its directory entry is synced. */
static void test_new_directories_are_synced(void **state)
{
    char inner[96], outer[80];

    (void)state;
    snprintf(outer, sizeof outer, "%s/a", dir);
    snprintf(inner, sizeof inner, "%s/b", outer);
    disk_calls[0] = '\0';
    assert_int_equal(fsio_mkdir_p(inner, 0700), 0);
    assert_string_equal(disk_calls, "sync-dir sync-dir ");
    disk_calls[0] = '\0';
    assert_int_equal(fsio_mkdir_p(inner, 0700), 0);
    assert_string_equal(disk_calls, "");
    rmdir(inner);
    rmdir(outer);
}

/* A file left by an interrupted save is ignored and blocks nothing. */
static void test_stale_temporary_file_is_ignored(void **state)
{
    struct state_record r = example_saved_now(20 * S);
    struct lease_saved_state loaded;
    char tmp[80];

    (void)state;
    snprintf(tmp, sizeof tmp, "%s.tmp", path);
    assert_int_equal(state_save(dir, &r), 0);
    assert_int_equal(fsio_replace(tmp, "galera-lease sta", 16, 0600, false), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    r.epoch_seen = 44;
    assert_int_equal(state_save(dir, &r), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
    assert_true(loaded.epoch_seen == 44);
    assert_int_equal(access(tmp, F_OK), -1);
}

static void test_lock_is_exclusive(void **state)
{
    char lock[64], deep[5000];
    int fd = -1, other = -1, status;

    (void)state;
    assert_int_equal(state_lock(dir, &fd), STATE_OK);
    assert_int_equal(state_lock(dir, &other), STATE_LOCKED);
    pid_t child = fork(); /* the guardian's copy */

    if (child == 0) {
        pause();
        _exit(0);
    }
    close(fd);
    assert_int_equal(state_lock(dir, &other), STATE_LOCKED);
    kill(child, SIGKILL);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(state_lock(dir, &other), STATE_OK);
    close(other);
    snprintf(lock, sizeof lock, "%s/lock", dir);
    unlink(lock);
    assert_int_equal(symlink("/dev/null", lock), 0);
    assert_int_equal(state_lock(dir, &other), -ELOOP);
    unlink(lock);
    memset(deep, '/', sizeof deep - 1);
    deep[sizeof deep - 1] = '\0';
    assert_int_equal(state_lock(deep, &other), -ENAMETOOLONG); /* never a lock of another name */
    assert_int_equal(state_save(deep, &example), -ENAMETOOLONG);
}

int disk_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_saved_state_is_loaded),
        cmocka_unit_test(test_content_is_synced_before_rename),
        cmocka_unit_test(test_new_directories_are_synced),
        cmocka_unit_test(test_stale_temporary_file_is_ignored),
        cmocka_unit_test(test_lock_is_exclusive),
    };

    return cmocka_run_group_tests_name("disk", tests, NULL, NULL);
}
