#include "lease/trace/ring.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/fsio.h"

static void begin_half(struct ring *r, unsigned half, enum trace_segment_reason reason, uint64_t dropped,
                       const struct lease *state)
{
    int length = trace_segment_print(r->lease, reason, dropped, state, r->halves[half].text, RING_HALF_SIZE);

    r->halves[half].length = length < 0 ? 0 : (size_t)length;
    r->newest_half = half;
}

void ring_init(struct ring *r, const char *lease, const struct lease *state)
{
    snprintf(r->lease, sizeof r->lease, "%s", lease);
    r->halves[1].length = 0;
    begin_half(r, 0, TRACE_SEGMENT_START, 0, state);
}

void ring_put_gap(struct ring *r, const struct lease *after)
{
    begin_half(r, !r->newest_half, TRACE_SEGMENT_GAP, 1, after);
}

void ring_put(struct ring *r, const char *text, size_t length, const struct lease *after)
{
    size_t *at = &r->halves[r->newest_half].length;

    if (length > RING_HALF_SIZE - *at) {
        ring_put_gap(r, after);
        return;
    }
    memcpy(r->halves[r->newest_half].text + *at, text, length);
    *at += length;
    if (RING_HALF_SIZE - *at < RING_MIN_FREE)
        begin_half(r, !r->newest_half, TRACE_SEGMENT_SIZE, 0, after);
}

/* Returns the start of the line whose newline is just before @end. @text is the start of the buffer. */
static const char *line_before(const char *text, const char *end)
{
    const char *nl = end - 1 > text ? memrchr(text, '\n', (size_t)(end - 1 - text)) : NULL;

    return nl ? nl + 1 : text;
}

unsigned ring_last_lines(const struct ring *r, unsigned count, struct ring_line *ret)
{
    unsigned half = r->newest_half, found = 0;
    const char *text = r->halves[half].text, *end = text + r->halves[half].length;

    while (found < count) {
        if (end == text) {
            if (half != r->newest_half || r->halves[!half].length == 0)
                break;
            half = !half;
            text = r->halves[half].text;
            end = text + r->halves[half].length;
        }
        const char *begin = line_before(text, end);

        ret[count - ++found] = (struct ring_line){.text = begin, .length = (size_t)(end - 1 - begin)};
        end = begin;
    }
    memmove(ret, ret + (count - found), found * sizeof *ret);
    return found;
}

int ring_save(const struct ring *r, const struct ring_assertion *a, const char *path)
{
    static char text[TRACE_STEP_MAX];
    const char *slash = strrchr(a->file, '/');

    unlink(path); /* remove the dump of an earlier run; a reader that has it open can go on */
    _cleanup_(closep) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);

    if (fd < 0)
        return -errno;
    int error = fsio_write_all(fd, r->halves[!r->newest_half].text, r->halves[!r->newest_half].length);

    if (error == 0)
        error = fsio_write_all(fd, r->halves[r->newest_half].text, r->halves[r->newest_half].length);
    int length = a->event ? trace_step_print(a->event, NULL, text, sizeof text) : 0;

    if (error == 0 && length > 0)
        error = fsio_write_all(fd, text, (size_t)length);
    length = snprintf(text, sizeof text, "assert%s file=%s line=%d expression=%s\n",
                      a->event ? " in_step" : "", slash ? slash + 1 : a->file, a->line, a->expression);
    return error < 0 ? error : fsio_write_all(fd, text, (size_t)length);
}
