#include "cli/setup/last_lines.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "util/format.h"
#include "util/macro.h"
#include "util/subprocess.h"
#include "util/utf8.h"

#define LINES_MAX   10
#define ENTRIES_MAX 200
#define ENTRY_SIZE  2048
#define TIMEOUT_MS  5000
#define FIELD       " line=\""

/* Undoes log_quote(), in place. */
static const char *unquote(char *text)
{
    char *to = text;

    for (const char *from = text; *from && *from != '"'; from++) {
        from += *from == '\\' && from[1];
        *to++ = *from;
    }
    *to = '\0';
    utf8_sanitise(text);
    return text;
}

/* NULL: it is a line of another hook, or one of ours. */
static const char *extract_line(char *entry, enum hook_kind hook)
{
    char *field = strstr(entry, FIELD);

    if (!field)
        return NULL;
    *field = '\0';
    const char *line = unquote(field + strlen(FIELD));
    bool is_other = strstr(entry, " hook=") && !strstr(entry, FORMAT(32, " hook=%s ", hook_kind_name(hook)));

    return is_other || starts_with(line, SCRIPTS_NOTICE) || strstr(line, " is stale, and was removed") ? NULL
                                                                                                       : line;
}

static bool is_listed(const char *const lines[], size_t count, const char *line)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(lines[i], line) == 0)
            return true;
    return false;
}

void last_lines_print(const char *lease, enum hook_kind hook, uint64_t since_ms)
{
    static char text[ENTRIES_MAX * ENTRY_SIZE];
    const char *lines[LINES_MAX];
    size_t count = 0;

    subprocess_capture("journalctl --sync", TIMEOUT_MS, text, sizeof text);
    subprocess_capture(FORMAT(PATH_MAX,
                              "journalctl -q -o cat --reverse -n %d --since @%" PRIu64 ".%03" PRIu64
                              " _SYSTEMD_UNIT=galera-lease@%s.service GALERA_LEASE_EVENT=hook-output "
                              "GALERA_LEASE_EVENT=controller-output",
                              ENTRIES_MAX, since_ms / 1000, since_ms % 1000, lease),
                       TIMEOUT_MS, text, sizeof text);
    for (char *rest = text, *entry; count < LINES_MAX && (entry = strsep(&rest, "\n"));) {
        const char *line = extract_line(entry, hook);

        if (line && !is_listed(lines, count, line)) /* each retry repeats them */
            lines[count++] = line;
    }
    fputs(count > 0 ? "      The script's last lines:\n" : "      No output of the script was found.\n",
          stderr);
    while (count > 0)
        fprintf(stderr, "      | %s\n", lines[--count]);
}
