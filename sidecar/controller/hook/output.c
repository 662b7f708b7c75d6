#include "controller/hook/output.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/macro.h"
#include "util/utf8.h"

#define READS_MAX 4
#define READ_SIZE 4096

static void keep_line(struct hook_output *o)
{
    if (!o->tail)
        o->tail = calloc(HOOK_TAIL_LINES, sizeof *o->tail);
    if (o->tail)
        strcpy(o->tail[o->tail_count++ % HOOK_TAIL_LINES], o->line);
}

static void end_line(struct hook_output *o)
{
    o->line[o->length] = '\0';
    utf8_sanitise(o->line);
    if (o->line_fn && o->length > 0 && o->lines < HOOK_LINES_MAX)
        o->line_fn(o->userdata, o->line);
    else if (o->line_fn && o->length > 0)
        keep_line(o);
    if (o->line_fn && o->lines == HOOK_LINES_MAX)
        o->line_fn(o->userdata, "(more output is dropped, except for its last lines)");
    o->lines++;
    o->length = 0;
}

void hook_output_read(struct hook_output *o, int *fd)
{
    char buf[READ_SIZE];

    for (unsigned round = 0; *fd >= 0 && round < READS_MAX; round++) {
        ssize_t n = read(*fd, buf, sizeof buf);

        if (n == 0)
            closep(fd);
        if (n <= 0)
            return;
        for (ssize_t i = 0; i < n; i++) {
            if (buf[i] == '\n' || o->length == HOOK_LINE_MAX - 1)
                end_line(o);
            if (buf[i] != '\n')
                o->line[o->length++] = buf[i];
        }
    }
}

void hook_output_drain(struct hook_output *o, int *fd)
{
    int left = 0;

    if (*fd >= 0)
        ioctl(*fd, FIONREAD, &left);
    for (; left >= 0; left -= READS_MAX * READ_SIZE)
        hook_output_read(o, fd);
}

void hook_output_forward_tail(struct hook_output *o)
{
    for (unsigned long i = sub_u64(o->tail_count, HOOK_TAIL_LINES); i < o->tail_count; i++)
        o->line_fn(o->userdata, o->tail[i % HOOK_TAIL_LINES]);
    free(o->tail);
    o->tail = NULL;
    o->tail_count = 0;
}

void hook_output_flush(struct hook_output *o)
{
    if (o->length > 0)
        end_line(o);
    hook_output_forward_tail(o);
}
