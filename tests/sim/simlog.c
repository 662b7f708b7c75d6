/* The log of a run. A ring keeps its last lines for the failure report. */
#include <stdarg.h>
#include <stdio.h>

#include "world.h"

#define LINES 400

static struct {
    char text[LINES][220];
    unsigned long count;
} ring;

void simlog_reset(void)
{
    ring.count = 0;
}

void simlog_line(struct world *w, const char *source, const char *format, ...)
{
    char *line = ring.text[ring.count++ % LINES];
    va_list ap;
    int n = snprintf(line, sizeof ring.text[0], "%10.4f %-5s ", (double)w->now / 1e9, source);

    va_start(ap, format);
    vsnprintf(line + n, sizeof ring.text[0] - (size_t)n, format, ap);
    va_end(ap);
    if (w->verbose)
        puts(line);
}

void simlog_print(unsigned last)
{
    unsigned long from = ring.count > last ? ring.count - last : 0;

    if (ring.count - from > LINES)
        from = ring.count - LINES;
    for (unsigned long i = from; i < ring.count; i++)
        printf("    %s\n", ring.text[i % LINES]);
}
