#include "cli/handovers.h"

#include <string.h>

#include "cli/terminal.h"
#include "database/link/answer.h"
#include "report/handover.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define DEFAULT_ROWS 20
#define SINCE_ROWS   200

/* A terminal gets the long texts below each row, and a pipe gets them at its end. */
static void print_detail(const char *label, const char *text)
{
    if (text[0])
        printf("%s%s: %s", terminal_is_stdout() ? "\n    " : "  ", label, text);
}

static void print_text(const struct table *t, size_t rows)
{
    struct handover_text text;
    size_t width = strlen("FROM");

    for (size_t i = 0; i < rows; i++) {
        handover_describe(t, i, &text);
        width = max_u64(width, max_u64(strlen(text.from), strlen(text.to)));
    }
    printf("%-19s  %-*s  %-*s  DOWNTIME\n", "AT (UTC)", (int)width, "FROM", (int)width, "TO");
    for (size_t i = rows; i-- > 0;) {
        handover_describe(t, i, &text);
        printf("%s  %-*s  %-*s  %s", text.at, (int)width, text.from, (int)width, text.to, text.downtime);
        print_detail("why", text.why);
        print_detail("asked by", text.asked_by);
        print_detail("stopped", text.stop);
        print_detail("files", text.files);
        putchar('\n');
    }
}

static int print_json(const struct table *t, size_t rows)
{
    json_t *list = json_array();

    for (size_t i = rows; i-- > 0;)
        json_array_append_new(list, handover_json(t, i));
    return output_json(stdout, list);
}

int handovers_print(const struct cli_options *o, struct blocking *db, const char *lease)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {0};
    int limit = o->since_ns ? SINCE_ROWS : DEFAULT_ROWS;
    const char *since = o->since_ns ? FORMAT(128, HANDOVERS_SINCE_SQL, o->since_ns / LEASE_NS_PER_S) : "";
    int r = blocking_query(db, false, FORMAT(1024, HANDOVERS_SQL, lease, since, limit + 1), &t, &error);

    if (r != BLOCKING_OK && answer_absent(error.error))
        return output_fail(CLI_FAILED,
                           "cannot read the view handovers, which came with 0.4.0: %s\n      do: {init}",
                           error.text);
    if (r != BLOCKING_OK)
        return session_print_error("cannot read the changes of leader", r, &error);
    size_t rows = min_u64(t->rows, (size_t)limit);

    if (o->json)
        r = print_json(t, rows);
    else
        print_text(t, rows);
    fflush(stdout);
    if (t->rows > rows)
        output_error("these are the newest %d. For older ones, %sread the view galera_lease.handovers", limit,
                     o->since_ns ? "" : "give --since, or ");
    return r;
}
