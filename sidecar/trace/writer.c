#include "trace/writer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "trace/file.h"
#include "util/thread.h"

static const char end_line[] = "end\n";

struct buffer {
    size_t length;
    size_t rotate_at; /* text from this offset goes to a new file; SIZE_MAX: none */
    char text[TRACE_WRITER_QUEUE];
};

struct trace_writer {
    struct thread thread;
    char *path, *old_path, *lease;
    uint64_t max_size;

    /* under the lock */
    struct buffer *filling;
    bool broken;      /* steps were lost: a new segment must start */
    bool must_rotate; /* the file is full: the next segment starts a new file */
    uint64_t missing; /* lost steps, to report in the next segment header */
    struct trace_writer_counts counts;

    /* used only by the thread, once it runs */
    struct buffer *writing;
    int fd; /* -1: to be opened */
    uint64_t size;
};

/* ------------------------------------------------------------------ the files */

static int open_file(struct trace_writer *r)
{
    int fd = trace_file_open(r->path, &r->size);

    if (fd < 0)
        return fd;
    r->fd = fd;
    return 0;
}

static int rotate_file(struct trace_writer *r)
{
    int s = trace_file_check_old(r->old_path);

    if (s < 0)
        return s;
    if (r->fd >= 0)
        close(r->fd);
    r->fd = -1;
    if (rename(r->path, r->old_path) < 0 && errno != ENOENT)
        return -errno;
    return open_file(r);
}

/* Writes all of @text, or nothing. */
static int append(struct trace_writer *r, const char *text, size_t length)
{
    size_t done = 0;

    if (length == 0)
        return 0;
    if (r->fd < 0) {
        int s = open_file(r);

        if (s < 0)
            return s;
    }
    while (done < length) {
        ssize_t n = write(r->fd, text + done, length - done);

        if (n < 0 && errno != EINTR) {
            int s = -errno;

            if (done > 0 && ftruncate(r->fd, (off_t)r->size) < 0) {
                close(r->fd); /* trimmed when it is opened again */
                r->fd = -1;
            }
            return s;
        }
        done += n < 0 ? 0 : (size_t)n;
    }
    r->size += length;
    return 0;
}

/* Returns 0, or negative errno with the lost steps in @ret_lost. */
static int write_buffer(struct trace_writer *r, const struct buffer *b, struct trace_loss *ret_lost)
{
    size_t before = b->rotate_at < b->length ? b->rotate_at : b->length, done = 0;
    int s = append(r, b->text, before);

    if (s == 0 && b->rotate_at != SIZE_MAX) {
        done = before;
        s = rotate_file(r);
    }
    if (s == 0)
        s = append(r, b->text + before, b->length - before);
    *ret_lost = (struct trace_loss){0};
    if (s < 0)
        trace_count_loss(b->text + done, b->length - done, ret_lost);
    return s;
}

/* ------------------------------------------------------------------ the thread */

/* The queued steps depend on the lost steps, so drop them too and start a new segment. The lock is held. */
static void drop_queue(struct trace_writer *r, const struct buffer *failed, struct trace_loss *lost)
{
    trace_count_loss(r->filling->text, r->filling->length, lost);
    r->broken = true;
    r->missing += lost->steps + lost->reported;
    r->counts.dropped += lost->steps;
    r->must_rotate |= failed->rotate_at != SIZE_MAX || r->filling->rotate_at != SIZE_MAX;
    r->filling->length = 0;
    r->filling->rotate_at = SIZE_MAX;
}

static void writer_thread(void *userdata)
{
    struct trace_writer *r = userdata;

    thread_lock(&r->thread);
    for (;;) {
        while (r->filling->length == 0 && !r->thread.stopping)
            thread_wait(&r->thread);
        if (r->filling->length == 0)
            break;
        struct buffer *b = r->filling;
        struct trace_loss lost;

        r->filling = r->writing;
        r->writing = b;
        thread_unlock(&r->thread);
        int s = write_buffer(r, b, &lost);

        thread_lock(&r->thread);
        r->counts.error = s;
        if (s < 0)
            drop_queue(r, b, &lost);
        else if (r->size > r->max_size / 2 && r->filling->rotate_at == SIZE_MAX)
            r->must_rotate = true;
        b->length = 0;
        b->rotate_at = SIZE_MAX;
    }
    thread_unlock(&r->thread);
}

/* ------------------------------------------------------------------ the loop's side */

/* The lock is held. If there is no room, the next step tries again. */
static void open_segment(struct trace_writer *r, enum trace_segment_reason reason, const struct lease *state)
{
    struct buffer *b = r->filling;
    size_t room = sizeof b->text - b->length;
    int n = room < TRACE_SEGMENT_HEAD_MAX
                ? -ENOSPC
                : trace_segment_print(r->lease, reason, r->missing, state, b->text + b->length, room);

    if (n < 0)
        return;
    if (r->must_rotate && b->rotate_at == SIZE_MAX) {
        b->rotate_at = b->length;
        r->must_rotate = false;
    }
    b->length += (size_t)n;
    r->broken = false;
    r->missing = 0;
}

void trace_writer_put(struct trace_writer *r, const char *text, size_t length, const struct lease *after)
{
    thread_lock(&r->thread);
    struct buffer *b = r->filling;

    r->counts.recorded++;
    if (!text || r->broken || length > sizeof b->text - b->length) {
        r->broken = true;
        r->missing++;
        r->counts.dropped++;
    } else {
        memcpy(b->text + b->length, text, length);
        b->length += length;
    }
    if (r->broken || r->must_rotate)
        open_segment(r, r->broken ? TRACE_SEGMENT_GAP : TRACE_SEGMENT_SIZE, after);
    thread_wake(&r->thread);
    thread_unlock(&r->thread);
}

void trace_writer_counts(struct trace_writer *r, struct trace_writer_counts *ret)
{
    thread_lock(&r->thread);
    *ret = r->counts;
    thread_unlock(&r->thread);
}

/* ------------------------------------------------------------------ begin and end */

static struct trace_writer *writer_free(struct trace_writer *r)
{
    if (r->fd >= 0)
        close(r->fd);
    free(r->path);
    free(r->old_path);
    free(r->lease);
    free(r->filling);
    free(r->writing);
    free(r);
    return NULL;
}

static struct buffer *new_buffer(void)
{
    struct buffer *b = malloc(sizeof *b);

    if (b) {
        b->length = 0;
        b->rotate_at = SIZE_MAX;
    }
    return b;
}

static int writer_init(struct trace_writer *r, const char *path, uint64_t max_size, const char *lease)
{
    r->fd = -1;
    r->max_size = max_size;
    r->path = strdup(path);
    r->lease = strdup(lease);
    r->filling = new_buffer();
    r->writing = new_buffer();
    if (asprintf(&r->old_path, "%s.1", path) < 0)
        r->old_path = NULL;
    if (!r->path || !r->old_path || !r->lease || !r->filling || !r->writing)
        return -ENOMEM;
    int s = trace_file_check_old(r->old_path); /* fail now, not at the first rotation */

    if (s == 0)
        s = open_file(r);
    return s == 0 && r->size > max_size / 2 ? rotate_file(r) : s;
}

int trace_writer_new(const char *path, uint64_t max_size, const char *lease, const struct lease *state,
                     struct trace_writer **ret)
{
    struct trace_writer *r = calloc(1, sizeof *r);

    if (!r)
        return -ENOMEM;
    int s = writer_init(r, path, max_size, lease);

    if (s == 0) {
        open_segment(r, TRACE_SEGMENT_START, state);
        s = thread_start(&r->thread, writer_thread, r, THREAD_DEFAULT_STACK);
    }
    if (s < 0) {
        writer_free(r);
        return s;
    }
    *ret = r;
    return 0;
}

void trace_writer_end(struct trace_writer *r, uint64_t timeout_ns)
{
    if (!r)
        return;
    thread_lock(&r->thread);
    if (!r->broken && sizeof r->filling->text - r->filling->length >= sizeof end_line) {
        memcpy(r->filling->text + r->filling->length, end_line, sizeof end_line - 1);
        r->filling->length += sizeof end_line - 1;
    }
    thread_unlock(&r->thread);
    if (thread_end(&r->thread, timeout_ns))
        writer_free(r);
}
