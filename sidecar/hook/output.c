#include "hook/output.h"

#include <unistd.h>

#include "util/cleanup.h"
#include "util/utf8.h"

#define READS_MAX 4

static void end_line(struct hook_output *o)
{
    o->line[o->length] = '\0';
    utf8_sanitise(o->line);
    if (o->line_fn && o->length > 0 && o->lines < HOOK_LINES_MAX)
        o->line_fn(o->userdata, o->line);
    if (o->line_fn && o->lines == HOOK_LINES_MAX)
        o->line_fn(o->userdata, "(more output is dropped)");
    o->lines++;
    o->length = 0;
}

void hook_output_read(struct hook_output *o, int *fd)
{
    char buf[4096];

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

void hook_output_flush(struct hook_output *o)
{
    if (o->length > 0)
        end_line(o);
}
