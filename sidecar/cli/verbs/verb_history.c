/* history: shows the recent rows of the view `history` for one lease. */
#include <inttypes.h>
#include <jansson.h>
#include <libsmartcols/libsmartcols.h>
#include <stdio.h>
#include <string.h>

#include "cli/lease_rows.h"
#include "cli/session.h"
#include "cli/terminal.h"
#include "database/facts/reason.h"
#include "database/link/answer.h"
#include "database/sql/run.h"
#include "database/sql/verb_sql.h"
#include "report/handover.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define SINCE_DEFAULT_NS (LEASE_NS_PER_S * 3600 * 24)
#define CELL_MAX         (4 * ROWS_TEXT_MAX + 1) /* a character has up to four bytes */
#define SHOWN_ROWS_MAX   500                     /* the newest rows; fits easily in one answer */

#define DEFAULT_ROWS 20
#define SINCE_ROWS   200
#define RUN_ROWS     50 /* beside the events, so that a frequent job pushes none of them out */

/* ---------------------------------------------------------------- --handovers */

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

static int print_handovers_json(const struct table *t, size_t rows)
{
    json_t *list = json_array();

    for (size_t i = rows; i-- > 0;)
        json_array_append_new(list, handover_json(t, i));
    return output_json(stdout, list);
}

/* CLI_OK, or an exit code after a line on stderr. */
static int print_handovers(struct session *s)
{
    const struct cli_options *o = s->options;
    _cleanup_(table_freep) struct table *t = NULL;
    int limit = o->since_ns ? SINCE_ROWS : DEFAULT_ROWS;
    const char *since = o->since_ns ? FORMAT(128, HANDOVERS_SINCE_SQL, o->since_ns / LEASE_NS_PER_S) : "";
    int r = session_query(s, "cannot read the changes of leader", &t, HANDOVERS_SQL, s->config->name, since,
                          limit + 1);

    if (r != CLI_OK)
        return r;
    size_t rows = min_u64(t->rows, (size_t)limit);

    if (o->json)
        r = print_handovers_json(t, rows);
    else
        print_text(t, rows);
    fflush(stdout);
    if (t->rows > rows)
        output_error("these are the newest %d. For older ones, %sread the view galera_lease.handovers", limit,
                     o->since_ns ? "" : "give --since, or ");
    return r;
}

/* ---------------------------------------------------------------- the events */

/* The columns of the view. */
enum { AT, LEASE, EPOCH, MEMBER, WHAT, REASON, WHO, NUMBER, LOGIN, ORIGIN, COLUMNS };

static const struct {
    size_t index;
    const char *title, *key;
    int flags;
} columns[] = {
    {AT, "AT", "at", 0},       {MEMBER, "MEMBER", "member", 0}, {EPOCH, "EPOCH", "epoch", SCOLS_FL_RIGHT},
    {WHAT, "WHAT", "what", 0}, {REASON, "REASON", "reason", 0}, {WHO, "WHO", "who", 0},
};

/* Reads one extra row, to learn whether older events exist. */
static int read_history(struct session *s, uint64_t since_ns, struct table **ret)
{
    const char *lease = s->config->name;
    _cleanup_(table_freep) struct table *t = NULL;
    char oldest[32], condition[64] = "";
    /*
     * Find the time of the oldest event that we can show, so that the view reads no older ones. Without a
     * row, all events fit.
     */
    int r = session_query(s, "cannot read the history", &t, NTH_EVENT_TIME_SQL, lease, SHOWN_ROWS_MAX);

    if (r != CLI_OK)
        return r;
    if (utf8_copy(oldest, sizeof oldest, table_text(t, 0, 0)) > 0)
        snprintf(condition, sizeof condition, HISTORY_FROM_SQL, oldest);
    return session_query(s, "cannot read the history", ret, HISTORY_SQL, lease, since_ns / LEASE_NS_PER_S,
                         condition, SHOWN_ROWS_MAX + 1);
}

static bool add_row(struct table *t, const char *const cells[COLUMNS])
{
    unsigned long sizes[COLUMNS];

    for (size_t c = 0; c < COLUMNS; c++)
        sizes[c] = cells[c] ? strlen(cells[c]) : 0;
    return table_add_row(t, (char *const *)cells, sizes);
}

static bool add_event(struct table *t, const struct table *events, size_t row)
{
    const char *cells[COLUMNS];

    for (size_t c = 0; c < COLUMNS; c++)
        cells[c] = table_text_or_null(events, row, c);
    return add_row(t, cells);
}

static bool add_run(struct table *t, const struct run *run, const char *at)
{
    return add_row(t,
                   (const char *[COLUMNS]){[AT] = at,
                                           [EPOCH] = FORMAT(24, "%" PRIu64, run->epoch),
                                           [MEMBER] = run->member,
                                           [WHAT] = "run",
                                           [REASON] = FORMAT(RUN_JOB_SIZE + RUN_TEXT_SIZE, "%s %s", run->job,
                                                             run_describe(run, (char[RUN_TEXT_SIZE]){""})),
                                           [WHO] = ""});
}

/* The events that are shown, with the @runs among them. Those are newest first. NULL: no memory. */
static struct table *merge(const struct table *events, const struct table *runs)
{
    _cleanup_(table_freep) struct table *t = table_new(COLUMNS);
    size_t next = sub_u64(events->rows, SHOWN_ROWS_MAX);
    char at[FORMAT_TIME_SIZE];
    struct run run;
    bool ok = t != NULL;

    if (ok)
        t->bulk = true;
    for (size_t i = runs ? min_u64(runs->rows, RUN_ROWS) : 0; ok && i-- > 0;) {
        run_decode(runs, i, &run);
        format_utc_ms(run.started_ms, ' ', at);
        while (ok && next < events->rows && strcmp(table_text(events, next, AT), at) <= 0)
            ok = add_event(t, events, next++);
        ok = ok && add_run(t, &run, at);
    }
    while (ok && next < events->rows)
        ok = add_event(t, events, next++);
    return ok ? steal_ptr(t) : NULL;
}

/* Database text is untrusted: no control character may reach the terminal. */
static const char *copy_cell(const struct table *t, size_t row, size_t column, char *buf, size_t size)
{
    utf8_copy(buf, size, table_text(t, row, column));
    return buf;
}

#define CELL(t, row, column) copy_cell(t, row, column, (char[CELL_MAX]){""}, CELL_MAX)

static struct event_words describe_row(const struct table *t, size_t row)
{
    return reason_describe_event(table_text(t, row, WHAT), table_text(t, row, REASON),
                                 table_text(t, row, WHO), table_text(t, row, ORIGIN));
}

static int print_table(const struct table *t)
{
    struct libscols_table *out = listing_new_table(stdout);
    char text[CELL_MAX];
    int r = out ? 0 : -1;

    for (size_t c = 0; r == 0 && c < ARRAY_SIZE(columns); c++)
        r = scols_table_new_column(out, columns[c].title, 0, columns[c].flags) ? 0 : -1;
    for (size_t i = 0; r == 0 && i < t->rows; i++) {
        struct libscols_line *line = scols_table_new_line(out, NULL);
        const struct event_words words = describe_row(t, i);

        r = line ? 0 : -1;
        for (size_t c = 0; r == 0 && c < ARRAY_SIZE(columns); c++) {
            size_t index = columns[c].index;

            utf8_copy(text, sizeof text,
                      index == WHAT     ? words.what
                      : index == REASON ? words.reason
                                        : table_text(t, i, index));
            if (index == REASON && words.explanation[0])
                strbuf_append_or_cut(text, sizeof text, " (%s)", words.explanation);
            r = listing_set_cell(line, c, text);
        }
    }
    if (r == 0)
        r = scols_print_table(out);
    scols_unref_table(out);
    return r;
}

/* ---- on a terminal ---- */

static bool cell_is(const struct table *t, size_t row, size_t column, const char *text)
{
    return strcmp(table_text(t, row, column), text) == 0;
}

static bool is_launch(const struct table *t, size_t row)
{
    return strcmp(describe_row(t, row).what, REASON_LAUNCHED) == 0;
}

/* The steps of one start or stop share a line, if they are in the same second. */
static bool continues_line(const struct table *t, size_t row)
{
    static const size_t shared[] = {MEMBER, EPOCH, REASON, WHO, LOGIN};

    if (row >= t->rows || is_launch(t, row))
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(shared); i++)
        if (!cell_is(t, row, shared[i], table_text(t, row - 1, shared[i])))
            return false;
    return strncmp(table_text(t, row, AT), table_text(t, row - 1, AT), strlen("2026-01-31 12:00:00")) == 0;
}

static void print_reason(const struct table *t, size_t row)
{
    const struct event_words words = describe_row(t, row);
    const char *who = CELL(t, row, WHO), *login = CELL(t, row, LOGIN);
    char reason[CELL_MAX];

    utf8_copy(reason, sizeof reason, words.reason);
    if (is_launch(t, row))
        return;
    if (reason[0] && strcmp(reason, "none") != 0)
        printf(": %s", reason);
    if (words.explanation[0] && !strchr(reason, ' '))
        printf(" (%s)", words.explanation);
    if ((who[0] || login[0]) && !starts_with(table_text(t, row, WHAT), "answered"))
        printf(" (by %s%s%s)", login, login[0] && who[0] ? " as " : "", who);
}

/*
 * A terminal is too narrow for six columns. So the date becomes a heading, and WHAT, REASON and WHO are
 * joined.
 */
static void print_for_terminal(const struct table *t)
{
    char day[sizeof "2026-01-31"] = "";
    size_t width = strlen("MEMBER");

    for (size_t i = 0; i < t->rows; i++)
        width = max_u64(width, strlen(table_text(t, i, MEMBER)));
    printf("AT (UTC)  %-*s  EPOCH  WHAT\n", (int)width, "MEMBER");
    for (size_t i = 0; i < t->rows; i++) {
        const char *at = CELL(t, i, AT);

        if (!day[0] || !starts_with(at, day))
            printf("%s\n", copy_cell(t, i, AT, day, sizeof day));
        printf("%.8s  %-*s  %5s  %s", at + sizeof day, (int)width, CELL(t, i, MEMBER), CELL(t, i, EPOCH),
               is_launch(t, i) ? "its sidecar started" : CELL(t, i, WHAT));
        for (; continues_line(t, i + 1); i++)
            printf(", %s", CELL(t, i + 1, WHAT));
        print_reason(t, i);
        putchar('\n');
    }
    printf(advise("\nFor the changes of leader: {history --handovers}\n"));
}

/* ---- JSON, and the verb ---- */

static int print_json(const struct table *t)
{
    json_t *list = json_array();
    char text[CELL_MAX];

    for (size_t i = 0; i < t->rows; i++) {
        json_t *event = json_object();

        for (size_t c = 0; c < ARRAY_SIZE(columns); c++) {
            uint64_t epoch = 0;
            bool is_number = columns[c].index == EPOCH && table_u64(t, i, columns[c].index, &epoch);

            json_object_set_new(event, columns[c].key,
                                is_number
                                    ? json_integer((json_int_t)epoch)
                                    : json_string(copy_cell(t, i, columns[c].index, text, sizeof text)));
        }
        json_object_set_new(event, "login", json_string(CELL(t, i, LOGIN)));
        json_object_set_new(event, "explanation", json_string(describe_row(t, i).explanation));
        json_array_append_new(list, event);
    }
    return output_json(stdout, list);
}

/* Prefers a node that has applied all earlier commits, but does not wait for the end of a stall. */
static int read_current_rows(struct session *s, struct lease_rows *rows)
{
    uint64_t end_ns = clocks_boot_ns() + s->limit_ns;
    bool found;
    int r = lease_rows_read(s, rows);

    s->limit_ns = clocks_until_ns(end_ns) / 2;
    if (r != CLI_OK || rows->freshness.stale_ms > 0 || s->limit_ns == 0)
        return r;
    blocking_set_timeout(s->db, s->limit_ns);
    if (blocking_read_lease(s->db, true, s->config->name, &rows->row, &found) == BLOCKING_OK) {
        blocking_set_timeout(s->db, s->limit_ns);
        return CLI_OK;
    }
    const struct blocking_error error = blocking_take_error(s->db);

    output_error("%s did not catch up in time: %s", error.endpoint, error.text);
    return lease_rows_read(s, rows);
}

static int print_events(struct session *s)
{
    const struct cli_options *o = s->options;
    _cleanup_(table_freep) struct table *events = NULL;
    _cleanup_(table_freep) struct table *runs = NULL;
    uint64_t since_ns = o->since_ns ? o->since_ns : SINCE_DEFAULT_NS;
    int r = read_history(s, since_ns, &events);

    if (r == CLI_OK && blocking_facts(s->db)->schema_age == SCHEMA_AGE_CURRENT &&
        (config_has_timer(s->config) || config_driver(s->config)->starts_once))
        r = session_query(s, "cannot read the runs", &runs, RUNS_READ_SQL, s->config->name,
                          (unsigned long long)(since_ns / LEASE_NS_PER_S), RUN_ROWS + 1);
    _cleanup_(table_freep) struct table *t = r == CLI_OK && events ? merge(events, runs) : NULL;

    if (r != CLI_OK || !t)
        return r != CLI_OK ? r : CLI_FAILED;
    if (!o->json && terminal_is_stdout())
        print_for_terminal(t);
    else if ((o->json ? print_json(t) : print_table(t)) != 0)
        return CLI_FAILED;
    fflush(stdout);
    if (runs && runs->rows > RUN_ROWS)
        output_error("of the runs, these are the newest %d; the view galera_lease.runs has more", RUN_ROWS);
    if (events->rows > SHOWN_ROWS_MAX)
        output_error("these are the newest %d; ask for older ones in SQL: "
                     "galera-lease-sql(7)",
                     SHOWN_ROWS_MAX);
    return CLI_OK;
}

int verb_history(struct session *s)
{
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {};
    char text[FRESHNESS_TEXT_SIZE];
    int r = session_load(s, false) ?: read_current_rows(s, &rows);

    if (r == CLI_OK)
        r = s->options->handovers ? print_handovers(s) : print_events(s);
    if (r == CLI_OK && rows.freshness.stale_ms > 0)
        output_error("%s. Newer events appear when writes arrive again",
                     freshness_describe(&rows.freshness, &rows.row, text, sizeof text));
    return r;
}
