#include "cli/terminal.h"

#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/wrap.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define DEFAULT_WIDTH 80 /* a serial console does not know its size */

static struct stream {
    FILE *real, *filter; /* both NULL without a terminal */
    bool is_terminal, has_data;
    char buffer[65536]; /* for the longest line */
} out, err;

static const struct {
    const char *start, *colour;
} levels[] = {{"OK", "32"},          {"NOTE", "36"},         {"SKIP", "36"},
              {"WARN", "1;33"},      {"FAIL", "1;31"},       {"ALARM", "1;31"},
              {"LEASE OK", "1;32"},  {"LEASE WARN", "1;33"}, {"LEASE UNKNOWN", "1;33"},
              {"LEASE FAIL", "1;31"}};

static bool wants_colour(void)
{
    const char *no_colour = getenv("NO_COLOR"), *term = getenv("TERM");

    return !(no_colour && no_colour[0]) && term && strcmp(term, "dumb") != 0;
}

/*
 * Reads the width each time, because the window can be resized during --watch. A child of --all writes to a
 * file, so the ioctl fails there, and the width that its parent has read stays.
 */
static size_t current_width(const struct stream *s)
{
    static size_t width = DEFAULT_WIDTH;
    struct winsize size;

    if (ioctl(fileno(s->real), TIOCGWINSZ, &size) == 0 && size.ws_col > 0)
        width = size.ws_col;
    return width;
}

/* If @line begins with a level such as WARN, writes that in colour. Returns the rest of @line. */
static const char *put_level(FILE *f, const char *line)
{
    for (size_t i = 0; i < ARRAY_SIZE(levels); i++) {
        int length = (int)strlen(levels[i].start);

        if (starts_with(line, levels[i].start) && (line[length] == ' ' || line[length] == ':')) {
            fprintf(f, "\033[%sm%.*s\033[0m", levels[i].colour, length, line);
            return line + length;
        }
    }
    return line;
}

/* False: no memory, and nothing was written. */
static bool filter_line(const struct stream *s, const char *line)
{
    _cleanup_(freep) char *changed = NULL;
    size_t size;
    FILE *f = open_memstream(&changed, &size);

    if (!f)
        return false;
    fputs(wants_colour() ? put_level(f, line) : line, f);
    if (fclose(f) != 0)
        return false;
    wrap_line(s->real, changed, current_width(s));
    return true;
}

/* Filters each complete line. Text without a newline is a prompt or a progress line, and passes unchanged. */
static ssize_t filter_write(void *cookie, const char *data, size_t size)
{
    const struct stream *s = cookie;
    const char *end = data + size;

    for (const char *newline; (newline = memchr(data, '\n', (size_t)(end - data))); data = newline + 1) {
        char *line = s->has_data ? NULL : strndup(data, (size_t)(newline - data));
        bool written = line && filter_line(s, line);

        free(line);
        if (!written)
            break;
        putc('\n', s->real);
    }
    fwrite(data, 1, (size_t)(end - data), s->real);
    return fflush(s->real) == 0 && !ferror(s->real) ? (ssize_t)size : 0;
}

static void install_filter(struct stream *s, FILE **standard)
{
    if (s->filter || !s->is_terminal)
        return;
    s->filter = fopencookie(s, "w", (cookie_io_functions_t){.write = filter_write});
    if (!s->filter)
        return;
    setvbuf(s->filter, s->buffer, _IOLBF, sizeof s->buffer);
    s->real = *standard;
    *standard = s->filter;
    setlocale(LC_CTYPE, "C.UTF-8"); /* for the widths of characters */
    current_width(s);
}

void terminal_init(void)
{
    out.is_terminal = isatty(STDOUT_FILENO);
    err.is_terminal = isatty(STDERR_FILENO);
    install_filter(&out, &stdout);
    install_filter(&err, &stderr);
}

void terminal_pass_stdout(void)
{
    fflush(stdout);
    out.has_data = true;
}

void terminal_end(void)
{
    fflush(NULL);
    stdout = out.real ? out.real : stdout;
    stderr = err.real ? err.real : stderr;
    out.has_data = err.has_data = true;
}

bool terminal_may_ask(const struct cli_options *o)
{
    return !o->yes && !o->dry_run && !o->json && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

bool terminal_confirm(const char *question)
{
    char answer[16];

    fprintf(stderr, "%s [y/N] ", question);
    fflush(stderr);
    return fgets(answer, sizeof answer, stdin) &&
           (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
}

bool terminal_is_stdout(void)
{
    return out.is_terminal;
}

void terminal_copy(int from_fd, int to_fd)
{
    FILE *to = to_fd == STDOUT_FILENO ? out.real ?: stdout : err.real ?: stderr;
    char buf[BUFSIZ];

    fflush(NULL);
    for (ssize_t size; (size = read(from_fd, buf, sizeof buf)) > 0;)
        fwrite(buf, 1, (size_t)size, to);
    fflush(to);
}
