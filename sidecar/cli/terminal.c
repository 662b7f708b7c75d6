#include "cli/terminal.h"

#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/arguments.h"
#include "cli/wrap.h"
#include "util/cleanup.h"
#include "util/macro.h"

#define PROGRAM       "galera-lease "
#define LEASE_FLAG    " --lease "
#define DEFAULT_WIDTH 80 /* a serial console does not know its size */
#define NAME_CHARS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

static struct stream {
    FILE *real, *filter; /* the filter is NULL until it is needed */
    bool is_terminal, has_data;
    char buffer[65536]; /* for the longest line */
} out, err;

static struct {
    size_t (*verb_length)(const char *text);
    char flag[5 * CONFIG_PATH_MAX]; /* " --lease NAME" or " --config FILE"; empty: none is needed */
    bool quoting;
} advice;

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

/* A window can change during --watch. A child of --all keeps the width that its parent has read. */
static size_t current_width(const struct stream *s)
{
    static size_t width = DEFAULT_WIDTH;
    struct winsize size;

    if (ioctl(fileno(s->real), TIOCGWINSZ, &size) == 0 && size.ws_col > 0)
        width = size.ws_col;
    return width;
}

/* Returns the rest of @line. */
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

/* Writes @command as far as it changes, and returns the rest. */
static const char *put_command(FILE *f, const char *command)
{
    size_t verb = advice.verb_length(command + strlen(PROGRAM)), length = wrap_command_length(command);
    const char *rest = command + strlen(PROGRAM) + verb;
    const char *next = memmem(command, length, " && ", strlen(" && "));

    if (next)
        length = (size_t)(next - command);
    const char *lease = memmem(command, length, LEASE_FLAG, strlen(LEASE_FLAG));
    /* These two work on /etc/galera-lease, and may name another lease. */
    bool is_setup = starts_with(command, PROGRAM "enable") || starts_with(command, PROGRAM "disable");
    bool complete = verb == 0 || memmem(command, length, " --config ", strlen(" --config ")) ||
                    starts_with(rest, " --help") || starts_with(rest, " --all") ||
                    (starts_with(advice.flag, LEASE_FLAG) ? lease != NULL : is_setup);

    if (complete || !lease) {
        fprintf(f, "%.*s%s", (int)(rest - command), command, complete ? "" : advice.flag);
        return rest;
    }
    fprintf(f, "%.*s%s", (int)(lease - command), command, advice.flag);
    rest = lease + strlen(LEASE_FLAG);
    rest += strspn(rest, NAME_CHARS);
    return rest[-1] == '.' ? rest - 1 : rest;
}

/* At the start of a line, "galera-lease VERB" names the source of an error. After a slash or an
 * equals sign, it is quoted from a unit. */
static void put_advice(FILE *f, const char *line)
{
    for (const char *command; line[0] && (command = strstr(line + 1, PROGRAM));) {
        fwrite(line, 1, (size_t)(command - line), f);
        line = strchr("/=", command[-1]) ? command : put_command(f, command);
    }
    fputs(line, f);
}

/* A script that gives --config reads the released texts. */
static bool completes_advice(const struct stream *s)
{
    return s->is_terminal ? advice.flag[0] != '\0' : starts_with(advice.flag, LEASE_FLAG);
}

/* False: no memory, and nothing was written. */
static bool filter_line(const struct stream *s, const char *line)
{
    _cleanup_(freep) char *changed = NULL;
    size_t size;
    FILE *f = open_memstream(&changed, &size);

    if (!f)
        return false;
    const char *rest = s->is_terminal && wants_colour() ? put_level(f, line) : line;

    if (completes_advice(s) && !advice.quoting)
        put_advice(f, rest);
    else
        fputs(rest, f);
    if (fclose(f) != 0)
        return false;
    wrap_line(s->real, changed, s->is_terminal ? current_width(s) : SIZE_MAX);
    return true;
}

/* A line without its end is a prompt, or shows progress. */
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
    if (s->filter || s->has_data || !(s->is_terminal || completes_advice(s)))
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

void terminal_init(size_t (*verb_length)(const char *text))
{
    advice.verb_length = verb_length;
    out.is_terminal = isatty(STDOUT_FILENO);
    err.is_terminal = isatty(STDERR_FILENO);
    install_filter(&out, &stdout);
    install_filter(&err, &stderr);
}

void terminal_set_config(const char *path)
{
    char lease[CONFIG_PATH_MAX];

    advice.flag[0] = '\0';
    if (!session_lease_of_config(path, lease))
        arguments_append_flag(advice.flag, sizeof advice.flag, "config", path);
    else if (session_has_other_config(path))
        arguments_append_flag(advice.flag, sizeof advice.flag, "lease", lease);
    install_filter(&out, &stdout);
    install_filter(&err, &stderr);
}

void terminal_quote(bool quoting)
{
    advice.quoting = quoting;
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
