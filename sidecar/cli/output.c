#include "cli/output.h"

#include <stdarg.h>

#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

static thread_local char last_text[1024];
static bool has_printed_json;
static const char *lease;

void output_set_lease(const char *name)
{
    lease = name;
}

void output_message(const char *verb, const char *message, ...)
{
    va_list arguments;

    va_start(arguments, message);
    vsnprintf(last_text, min_u64(sizeof last_text, problem_text_length(message, arguments) + 1), message,
              arguments);
    va_end(arguments);
    va_start(arguments, message);
    problem_vprint(
        stderr,
        FORMAT(160, "galera-lease%s%s: %s%s", verb ? " " : "", verb ?: "", lease ?: "", lease ? ": " : ""),
        message, arguments);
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
    char outcome[sizeof last_text];

    if (has_printed_json)
        return;
    utf8_copy(outcome, sizeof outcome,
              FORMAT(sizeof outcome, "refused%s%s", last_text[0] ? ": " : "", last_text));
    output_json(stdout, json_pack("{s:n, s:s, s:s, s:b}", "request", "member", "", "outcome", outcome, "done",
                                  false));
}
