#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fixture.h"

static char directory[64];
char path[96], old_path[100];
pthread_mutex_t disk_lock = PTHREAD_MUTEX_INITIALIZER;
static int disk_room = -1;
struct member member;
char text[TRACE_STEP_MAX];
struct replay replay;
struct replay_error error;
static unsigned line_number;

ssize_t __real_write(int fd, const void *data, size_t length);
ssize_t __wrap_write(int fd, const void *data, size_t length);
ssize_t __wrap_write(int fd, const void *data, size_t length)
{
    pthread_mutex_lock(&disk_lock);
    if (disk_room == 0) {
        pthread_mutex_unlock(&disk_lock);
        errno = ENOSPC;
        return -1;
    }
    if (disk_room > 0 && (size_t)disk_room < length)
        length = (size_t)disk_room;
    if (disk_room > 0)
        disk_room -= (int)length;
    pthread_mutex_unlock(&disk_lock);
    return __real_write(fd, data, length);
}

void set_disk_room(int room)
{
    pthread_mutex_lock(&disk_lock);
    disk_room = room;
    pthread_mutex_unlock(&disk_lock);
}

size_t step(struct member *m)
{
    struct lease_commands commands;
    struct lease_event e;

    member_event(m, &e);
    lease_step(&m->lease, &e, &commands);
    int length = trace_step_print(&e, &commands, text, sizeof text);

    assert_true(length > 0);
    return (size_t)length;
}

struct trace_writer *open_writer(uint64_t max_size)
{
    struct trace_writer *writer = NULL;

    assert_int_equal(trace_writer_new(path, max_size, "cmon", &member.lease, &writer), 0);
    return writer;
}

void put_steps(struct trace_writer *writer, unsigned steps)
{
    for (unsigned i = 0; i < steps; i++) {
        size_t length = step(&member);

        trace_writer_put(writer, text, length, &member.lease);
    }
}

char *read_file(const char *from)
{
    FILE *f = fopen(from, "re");
    char *contents = NULL;
    size_t size = 0;

    if (!f || getdelim(&contents, &size, '\0', f) < 0)
        fail_msg("%s: %s", from, strerror(errno));
    fclose(f);
    return contents;
}

enum replay_result replay_lines(char *contents)
{
    enum replay_result result = REPLAY_OK;

    for (char *line = contents, *next; result == REPLAY_OK && *line; line = next) {
        next = strchr(line, '\n');
        if (!next)
            return REPLAY_DAMAGED;
        *next++ = '\0';
        line_number++;
        result = replay_line(&replay, line, &error);
    }
    return result;
}

static enum replay_result replay_files(void)
{
    const char *const files[] = {old_path, path};
    enum replay_result result = REPLAY_OK;

    replay_init(&replay);
    line_number = 0;
    for (unsigned i = 0; i < 2 && result == REPLAY_OK; i++) {
        if (i == 0 && access(old_path, F_OK) < 0)
            continue;
        char *contents = read_file(files[i]);

        result = replay_lines(contents);
        free(contents);
    }
    return result == REPLAY_OK ? replay_end(&replay, &error) : result;
}

void assert_replay_matches(void)
{
    if (replay_files() != REPLAY_OK)
        fail_msg("line %u: %s\nrecorded: %s\nnow:      %s", line_number, error.what, error.recorded,
                 error.replayed);
}

int setup(void **state)
{
    (void)state;
    snprintf(directory, sizeof directory, "/tmp/test_record.XXXXXX");
    if (!mkdtemp(directory))
        return -1;
    snprintf(path, sizeof path, "%s/trace", directory);
    snprintf(old_path, sizeof old_path, "%s.1", path);
    member_init(&member);
    set_disk_room(-1);
    return 0;
}

int teardown(void **state)
{
    char command[128];

    (void)state;
    snprintf(command, sizeof command, "rm -rf %s", directory);
    return system(command);
}
