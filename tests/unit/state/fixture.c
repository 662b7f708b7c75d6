#include <errno.h>
#include <sys/stat.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fixture.h"

char dir[] = "/tmp/galera-lease-state-XXXXXX";
char path[64];
char disk_calls[256];
atomic_bool disk_slow, disk_failing;
sem_t fsync_entered, fsync_may_continue;

const struct state_record example = {
    .epoch_seen = 43,
    .nonce = {.bytes = {0xde, 0xad, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 0xff}},
    .epoch = 42,
    .remaining_ns = 17 * S,
    .at = {.boot_ns = 1001 * S, .raw_ns = 1002 * S, .mono_ns = 1000 * S},
};

int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);

static void record_call(const char *what)
{
    if (strlen(disk_calls) + strlen(what) + 2 < sizeof disk_calls)
        strcat(strcat(disk_calls, what), " ");
}

int __wrap_fsync(int fd)
{
    struct stat st;

    assert_int_equal(fstat(fd, &st), 0);
    if (atomic_load(&disk_slow) && !S_ISDIR(st.st_mode)) {
        sem_post(&fsync_entered);
        sem_wait(&fsync_may_continue);
    }
    if (atomic_load(&disk_failing)) {
        errno = EIO;
        return -1;
    }
    record_call(S_ISDIR(st.st_mode) ? "sync-dir" : "sync-file");
    return __real_fsync(fd);
}

int __wrap_rename(const char *from, const char *to)
{
    record_call("rename");
    return __real_rename(from, to);
}

struct state_record example_saved_now(uint64_t remaining_ns)
{
    struct state_record r = example;

    r.remaining_ns = remaining_ns;
    clocks_instant_now(&r.at);
    return r;
}

int group_set_up(void **state)
{
    (void)state;
    if (!mkdtemp(dir) || sem_init(&fsync_entered, 0, 0) < 0 || sem_init(&fsync_may_continue, 0, 0) < 0)
        return -1;
    snprintf(path, sizeof path, "%s/state", dir);
    return 0;
}

int group_tear_down(void **state)
{
    char command[128];

    (void)state;
    snprintf(command, sizeof command, "rm -rf %s", dir);
    return system(command);
}
