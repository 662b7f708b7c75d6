#include "lease/trace/writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/thread.h"

/* ------------------------------------------------------------------ the file */

/* Trace files. An existing file is written or replaced only if it is a trace that this user owns. */

#define TAIL_MAX 65536 /* maximum length of the last line in an existing file */

/* A sidecar that was killed may have left half a line. */
static int trim_partial_line(int fd, uint64_t *size)
{
    _cleanup_(freep) char *tail = malloc(TAIL_MAX);
    size_t length = *size < TAIL_MAX ? (size_t)*size : TAIL_MAX;

    if (!tail)
        return -ENOMEM;
    if (pread(fd, tail, length, (off_t)(*size - length)) != (ssize_t)length)
        return -EIO;
    if (length >= 8 && *size == length && memcmp(tail, "segment ", 8) != 0)
        return -EINVAL;
    const char *nl = memrchr(tail, '\n', length);

    if (!nl && *size > length)
        return -EINVAL;
    uint64_t trimmed_size = *size - length + (nl ? (size_t)(nl + 1 - tail) : 0);

    if (trimmed_size != *size && ftruncate(fd, (off_t)trimmed_size) < 0)
        return -errno;
    *size = trimmed_size;
    return 0;
}

/* Accepts only a trace or an empty file that this user owns. */
static int check_is_own_trace(int fd, uint64_t *ret_size)
{
    char first[8];
    struct stat st;

    if (fstat(fd, &st) < 0)
        return -errno;
    if (!S_ISREG(st.st_mode) || st.st_uid != geteuid())
        return -EINVAL;
    if (st.st_size > 0) {
        ssize_t n = pread(fd, first, sizeof first, 0);

        if (n < 0)
            return -errno;
        if (n != sizeof first || memcmp(first, "segment ", sizeof first) != 0)
            return -EINVAL;
    }
    *ret_size = (uint64_t)st.st_size;
    return 0;
}

/*
 * Opens or creates @path for appending, and locks it. Removes a partial last line that a killed sidecar left.
 * Returns a descriptor or negative errno; -EINVAL: not a regular file of this user, or not a trace.
 */
static int trace_file_open(const char *path, uint64_t *ret_size)
{
    _cleanup_(closep) int fd =
        open(path, O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0600);

    if (fd < 0)
        return -errno;
    int r = check_is_own_trace(fd, ret_size);

    if (r < 0)
        return r;
    if (flock(fd, LOCK_EX | LOCK_NB) < 0)
        return -errno;
    r = *ret_size > 0 ? trim_partial_line(fd, ret_size) : 0;
    return r < 0 ? r : steal_fd(&fd);
}

/* May a trace be renamed to @path? 0 or negative errno; -EEXIST: an unrelated file is there. */
static int trace_file_check_replaceable(const char *path)
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    uint64_t size;

    if (fd < 0 && (errno == ELOOP || errno == EACCES || errno == ENXIO))
        return -EEXIST;
    if (fd < 0)
        return errno == ENOENT ? 0 : -errno;
    int r = check_is_own_trace(fd, &size);

    return r == -EINVAL ? -EEXIST : r;
}

/* ------------------------------------------------------------------ the writer */

static const char end_line[] = "end\n";

struct buffer {
    size_t length;
    size_t rotate_at; /* text from this offset goes to a new file; SIZE_MAX: none */
    char text[TRACE_WRITER_QUEUE_SIZE];
};

struct trace_writer {
    struct thread thread;
    char *path, *rotated_path, *lease;
    uint64_t max_size;

    /* under the lock */
    struct buffer *filling;
    bool has_gap;       /* steps were lost: a new segment must start */
    bool must_rotate;   /* the file is full: the next segment starts a new file */
    uint64_t gap_steps; /* lost steps, to report in the next segment header */
    struct trace_writer_counts counts;

    /* used only by the thread, once it runs */
    struct buffer *writing;
    int fd; /* -1: to be opened */
    uint64_t size;
};

/* ------------------------------------------------------------------ the files */

static int open_file(struct trace_writer *w)
{
    int fd = trace_file_open(w->path, &w->size);

    if (fd < 0)
        return fd;
    w->fd = fd;
    return 0;
}

static int rotate_file(struct trace_writer *w)
{
    int r = trace_file_check_replaceable(w->rotated_path);

    if (r < 0)
        return r;
    if (w->fd >= 0)
        close(w->fd);
    w->fd = -1;
    if (rename(w->path, w->rotated_path) < 0 && errno != ENOENT)
        return -errno;
    return open_file(w);
}

/* Writes all of @text, or nothing. */
static int append(struct trace_writer *w, const char *text, size_t length)
{
    size_t done = 0;

    if (length == 0)
        return 0;
    if (w->fd < 0) {
        int r = open_file(w);

        if (r < 0)
            return r;
    }
    while (done < length) {
        ssize_t n = write(w->fd, text + done, length - done);

        if (n < 0 && errno != EINTR) {
            int r = -errno;

            if (done > 0 && ftruncate(w->fd, (off_t)w->size) < 0) {
                close(w->fd); /* trace_file_open() removes the partial line at the next open */
                w->fd = -1;
            }
            return r;
        }
        done += n < 0 ? 0 : (size_t)n;
    }
    w->size += length;
    return 0;
}

/* Returns 0, or negative errno with the lost steps in @ret_lost. */
static int write_buffer(struct trace_writer *w, const struct buffer *b, struct trace_loss *ret_lost)
{
    size_t split = b->rotate_at < b->length ? b->rotate_at : b->length, done = 0;
    int r = append(w, b->text, split);

    if (r == 0 && b->rotate_at != SIZE_MAX) {
        done = split;
        r = rotate_file(w);
    }
    if (r == 0)
        r = append(w, b->text + split, b->length - split);
    *ret_lost = (struct trace_loss){};
    if (r < 0)
        trace_count_loss(b->text + done, b->length - done, ret_lost);
    return r;
}

/* ------------------------------------------------------------------ the thread */

/*
 * After a failed write, drops the queued steps, too: they cannot be replayed without the lost ones. The next
 * step begins a new segment. Call with the lock held.
 */
static void drop_queue(struct trace_writer *w, const struct buffer *failed, struct trace_loss *lost)
{
    trace_count_loss(w->filling->text, w->filling->length, lost);
    w->has_gap = true;
    w->gap_steps += lost->steps + lost->dropped_earlier;
    w->counts.dropped += lost->steps;
    w->must_rotate |= failed->rotate_at != SIZE_MAX || w->filling->rotate_at != SIZE_MAX;
    w->filling->length = 0;
    w->filling->rotate_at = SIZE_MAX;
}

static void writer_thread(void *userdata)
{
    struct trace_writer *w = userdata;

    thread_lock(&w->thread);
    for (;;) {
        while (w->filling->length == 0 && !w->thread.stopping)
            thread_wait_for_wake(&w->thread);
        if (w->filling->length == 0)
            break;
        struct buffer *b = w->filling;
        struct trace_loss lost;

        w->filling = w->writing;
        w->writing = b;
        thread_unlock(&w->thread);
        int r = write_buffer(w, b, &lost);

        thread_lock(&w->thread);
        w->counts.error = r;
        if (r < 0)
            drop_queue(w, b, &lost);
        else if (w->size > w->max_size / 2 && w->filling->rotate_at == SIZE_MAX)
            w->must_rotate = true;
        b->length = 0;
        b->rotate_at = SIZE_MAX;
    }
    thread_unlock(&w->thread);
}

/* ------------------------------------------------------------------ the loop's side */

/* Queues a segment's header and state. If there is no room, the next step tries again. Needs the lock. */
static void open_segment(struct trace_writer *w, enum trace_segment_reason reason, const struct lease *state)
{
    struct buffer *b = w->filling;
    size_t room = sizeof b->text - b->length;
    int n = room < TRACE_SEGMENT_HEAD_MAX
                ? -ENOSPC
                : trace_segment_print(w->lease, reason, w->gap_steps, state, b->text + b->length, room);

    if (n < 0)
        return;
    if (w->must_rotate && b->rotate_at == SIZE_MAX) {
        b->rotate_at = b->length;
        w->must_rotate = false;
    }
    b->length += (size_t)n;
    w->has_gap = false;
    w->gap_steps = 0;
}

void trace_writer_put(struct trace_writer *w, const char *text, size_t length, const struct lease *after)
{
    thread_lock(&w->thread);
    struct buffer *b = w->filling;

    w->counts.recorded++;
    if (!text || w->has_gap || length > sizeof b->text - b->length) {
        w->has_gap = true;
        w->gap_steps++;
        w->counts.dropped++;
    } else {
        memcpy(b->text + b->length, text, length);
        b->length += length;
    }
    if (w->has_gap || w->must_rotate)
        open_segment(w, w->has_gap ? TRACE_SEGMENT_GAP : TRACE_SEGMENT_SIZE, after);
    thread_wake(&w->thread);
    thread_unlock(&w->thread);
}

void trace_writer_counts(struct trace_writer *w, struct trace_writer_counts *ret)
{
    thread_lock(&w->thread);
    *ret = w->counts;
    thread_unlock(&w->thread);
}

/* ------------------------------------------------------------------ begin and end */

static void writer_free(struct trace_writer *w)
{
    if (w->fd >= 0)
        close(w->fd);
    free(w->path);
    free(w->rotated_path);
    free(w->lease);
    free(w->filling);
    free(w->writing);
    free(w);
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

static int writer_init(struct trace_writer *w, const char *path, uint64_t max_size, const char *lease)
{
    w->fd = -1;
    w->max_size = max_size;
    w->path = strdup(path);
    w->lease = strdup(lease);
    w->filling = new_buffer();
    w->writing = new_buffer();
    if (asprintf(&w->rotated_path, "%s.1", path) < 0)
        w->rotated_path = NULL;
    if (!w->path || !w->rotated_path || !w->lease || !w->filling || !w->writing)
        return -ENOMEM;
    int r = trace_file_check_replaceable(w->rotated_path); /* fail now, not at the first rotation */

    if (r == 0)
        r = open_file(w);
    return r == 0 && w->size > max_size / 2 ? rotate_file(w) : r;
}

int trace_writer_new(const char *path, uint64_t max_size, const char *lease, const struct lease *state,
                     struct trace_writer **ret)
{
    struct trace_writer *w = calloc(1, sizeof *w);

    if (!w)
        return -ENOMEM;
    int r = writer_init(w, path, max_size, lease);

    if (r == 0) {
        open_segment(w, TRACE_SEGMENT_START, state);
        r = thread_start(&w->thread, writer_thread, w, THREAD_DEFAULT_STACK);
    }
    if (r < 0) {
        writer_free(w);
        return r;
    }
    *ret = w;
    return 0;
}

void trace_writer_flush_and_free(struct trace_writer *w, uint64_t timeout_ns)
{
    if (!w)
        return;
    thread_lock(&w->thread);
    if (!w->has_gap && sizeof w->filling->text - w->filling->length >= sizeof end_line) {
        memcpy(w->filling->text + w->filling->length, end_line, sizeof end_line - 1);
        w->filling->length += sizeof end_line - 1;
    }
    thread_unlock(&w->thread);
    if (thread_stop_and_join(&w->thread, timeout_ns))
        writer_free(w);
}
