#include "cli/output.h"

#include <stdarg.h>
#include <string.h>

#include "util/format.h"
#include "util/utf8.h"

static thread_local char last_message[1024];
static bool has_printed_json;

void output_message(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(last_message, sizeof last_message, format, arguments);
    va_end(arguments);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
}

int output_json(FILE *f, json_t *value)
{
    int r = value ? json_dumpf(value, f, JSON_INDENT(2)) : -1;

    has_printed_json = true;
    json_decref(value);
    putc('\n', f);
    return r == 0 ? CLI_OK : CLI_FAILED;
}

void output_refusal_as_json(void)
{
    const char *text = strchrnul(last_message, ':'); /* after the program's name */
    char outcome[sizeof last_message];

    if (has_printed_json)
        return;
    utf8_copy(outcome, sizeof outcome, FORMAT(sizeof outcome, "refused%.*s", (int)strcspn(text, "\n"), text));
    output_json(stdout, json_pack("{s:n, s:s, s:s, s:b}", "request", "member", "", "outcome", outcome, "done",
                                  false));
}
