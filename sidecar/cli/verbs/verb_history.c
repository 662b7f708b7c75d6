/* history: shows the recent rows of the view `history`, for one lease or for a site. */
#include <inttypes.h>
#include <jansson.h>
#include <libsmartcols/libsmartcols.h>
#include <stdio.h>
#include <string.h>

#include "cli/lease_rows.h"
#include "cli/site/site.h"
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
#include "util/heap.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define SINCE_DEFAULT_NS (LEASE_NS_PER_S * 3600 * 24)
#define CELL_MAX         (4 * ROWS_TEXT_MAX + 1) /* a character has up to four bytes */
#define SHOWN_ROWS_MAX   500                     /* the newest rows; fits easily in one answer */

#define DEFAULT_ROWS 20
#define SITE_ROWS    50
#define SINCE_ROWS   200
#define RUN_ROWS     50 /* beside the events, so that a frequent job pushes none of them out */

/* What was read for one or more leases. */
struct history {
    const struct cli_options *options;
    bool is_of_site; /* then each row names its lease */
    struct table **tables;
    size_t table_count;
    struct entry {
        const struct table *table;
        size_t row, number;
        const char *lease;
    } *entries; /* oldest first, once they are sorted */
    size_t count;
    bool has_more_runs, has_more_events;
    const struct site_lease *current_group;
    char stall[FRESHNESS_TEXT_SIZE];
};

static void history_deinit(struct history *h)
{
    for (size_t i = 0; i < h->table_count; i++)
        table_free(h->tables[i]);
    free(h->tables);
    free(h->entries);
}

/* Takes @t. Its first column is the time. */
static void add_entries(struct history *h, struct table *t, const char *lease, bool is_newest_first)
{
    *HEAP_ADD(h->tables, h->table_count) = t;
    for (size_t i = 0; i < t->rows; i++) {
        struct entry *e = HEAP_ADD(h->entries, h->count);

        *e = (struct entry){t, is_newest_first ? t->rows - 1 - i : i, h->count, lease};
    }
}

static int compare_entries(const void *first, const void *second)
{
    const struct entry *a = first, *b = second;

    return strcmp(table_text(a->table, a->row, 0), table_text(b->table, b->row, 0))
               ?: (a->number > b->number) - (a->number < b->number);
}

/* True: it has dropped older ones. The rows of one lease stay in the order of the database. */
static bool keep_newest(struct history *h, size_t limit)
{
    size_t older = sub_u64(h->count, limit);

    if (h->table_count > 1 && h->count > 0)
        qsort(h->entries, h->count, sizeof *h->entries, compare_entries);
    h->count -= older;
    if (older > 0)
        memmove(h->entries, h->entries + older, h->count * sizeof *h->entries);
    return older > 0;
}

/* The cell of the column LEASE, with the gap after it. Empty for a single lease. */
static const char *lease_cell(const struct history *h, const char *text, char ret[CONFIG_PATH_MAX + 2])
{
    size_t width = strlen("LEASE");

    HEAP_FOREACH (e, h->entries, h->count)
        width = max_u64(width, strlen(e->lease));
    return h->is_of_site ? format_text(ret, CONFIG_PATH_MAX + 2, "%-*s  ", (int)width, text) : "";
}

#define LEASE_CELL(h, text) lease_cell(h, text, (char[CONFIG_PATH_MAX + 2]){""})

static void add_to_list(json_t *list, const struct history *h, const struct entry *e, json_t *object)
{
    if (h->is_of_site)
        json_object_set_new(object, "lease", json_string(e->lease));
    json_array_append_new(list, object);
}

/* ---------------------------------------------------------------- --handovers */

/* A terminal gets the long texts below each row, and a pipe gets them at its end. */
static void print_detail(const char *label, const char *text)
{
    if (text[0])
        printf("%s%s: %s", terminal_is_stdout() ? "\n    " : "  ", label, text);
}

static void print_text(const struct history *h)
{
    struct handover_text text;
    size_t width = strlen("FROM");

    HEAP_FOREACH (e, h->entries, h->count) {
        handover_describe(e->table, e->row, &text);
        width = max_u64(width, max_u64(strlen(text.from), strlen(text.to)));
    }
    printf("%-19s  %s%-*s  %-*s  DOWNTIME\n", "AT (UTC)", LEASE_CELL(h, "LEASE"), (int)width, "FROM",
           (int)width, "TO");
    HEAP_FOREACH (e, h->entries, h->count) {
        handover_describe(e->table, e->row, &text);
        printf("%s  %s%-*s  %-*s  %s", text.at, LEASE_CELL(h, e->lease), (int)width, text.from, (int)width,
               text.to, text.downtime);
        print_detail("why", text.why);
        print_detail("asked by", text.asked_by);
        print_detail("stopped", text.stop);
        print_detail("files", text.files);
        putchar('\n');
    }
}

static int print_handovers_json(const struct history *h)
{
    json_t *list = json_array();

    HEAP_FOREACH (e, h->entries, h->count)
        add_to_list(list, h, e, handover_json(e->table, e->row));
    return output_json(stdout, list);
}

static int handovers_limit(const struct history *h)
{
    return h->options->since_ns ? SINCE_ROWS : h->is_of_site ? SITE_ROWS : DEFAULT_ROWS;
}

static int read_handovers(struct session *s, const char *name, struct history *h)
{
    const struct cli_options *o = s->options;
    struct table *t = NULL;
    const char *since = o->since_ns ? FORMAT(128, HANDOVERS_SINCE_SQL, o->since_ns / LEASE_NS_PER_S) : "";
    int r = session_query(s, "cannot read the changes of leader", &t, HANDOVERS_SQL, s->config->name, since,
                          handovers_limit(h) + 1);

    if (r == CLI_OK)
        add_entries(h, t, name, true);
    return r;
}

static int print_handovers(struct history *h)
{
    bool has_more = keep_newest(h, (size_t)handovers_limit(h));
    int r = CLI_OK;

    if (h->options->json)
        r = print_handovers_json(h);
    else
        print_text(h);
    fflush(stdout);
    if (has_more)
        output_error("these are the newest %d. For older ones, %sread the view galera_lease.handovers",
                     handovers_limit(h), h->options->since_ns ? "" : "give --since, or ");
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
    {AT, "AT", "at", 0},
    {LEASE, "LEASE"},
    {MEMBER, "MEMBER", "member", 0},
    {EPOCH, "EPOCH", "epoch", SCOLS_FL_RIGHT},
    {WHAT, "WHAT", "what", 0},
    {REASON, "REASON", "reason", 0},
    {WHO, "WHO", "who", 0},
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
            ok = table_copy_row(t, events, next++, 0);
        ok = ok && add_run(t, &run, at);
    }
    while (ok && next < events->rows)
        ok = table_copy_row(t, events, next++, 0);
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

static const char *format_cell(const struct entry *e, const struct event_words *words, size_t index,
                               char ret[CELL_MAX])
{
    utf8_copy(ret, CELL_MAX,
              index == WHAT     ? words->what
              : index == REASON ? words->reason
              : index == LEASE  ? e->lease
                                : table_text(e->table, e->row, index));
    if (index == REASON && words->explanation[0])
        strbuf_append_or_cut(ret, CELL_MAX, " (%s)", words->explanation);
    return ret;
}

static int print_table(const struct history *h)
{
    struct libscols_table *out = listing_new_table(stdout);
    char text[CELL_MAX];
    int r = out ? 0 : -1;

    for (size_t c = 0; r == 0 && c < ARRAY_SIZE(columns); c++)
        if (columns[c].index != LEASE || h->is_of_site)
            r = scols_table_new_column(out, columns[c].title, 0, columns[c].flags) ? 0 : -1;
    HEAP_FOREACH (e, h->entries, r == 0 ? h->count : 0) {
        struct libscols_line *line = scols_table_new_line(out, NULL);
        const struct event_words words = describe_row(e->table, e->row);

        r = line ? 0 : -1;
        for (size_t c = 0, at = 0; r == 0 && c < ARRAY_SIZE(columns); c++) {
            if (columns[c].index != LEASE || h->is_of_site)
                r = listing_set_cell(line, at++, format_cell(e, &words, columns[c].index, text));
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

    if (row == 0 || row >= t->rows || is_launch(t, row))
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
static void print_for_terminal(const struct history *h)
{
    char day[sizeof "2026-01-31"] = "";
    size_t width = strlen("MEMBER");

    HEAP_FOREACH (e, h->entries, h->count)
        width = max_u64(width, strlen(table_text(e->table, e->row, MEMBER)));
    printf("AT (UTC)  %s%-*s  EPOCH  WHAT\n", LEASE_CELL(h, "LEASE"), (int)width, "MEMBER");
    HEAP_FOREACH (e, h->entries, h->count) {
        const struct table *t = e->table;
        const char *at = CELL(t, e->row, AT);
        size_t i = e->row;

        if (day[0] && continues_line(t, i))
            continue;
        if (!day[0] || !starts_with(at, day))
            printf("%s\n", copy_cell(t, i, AT, day, sizeof day));
        printf("%.8s  %s%-*s  %5s  %s", at + sizeof day, LEASE_CELL(h, e->lease), (int)width,
               CELL(t, i, MEMBER), CELL(t, i, EPOCH),
               is_launch(t, i) ? "its sidecar started" : CELL(t, i, WHAT));
        for (; continues_line(t, i + 1); i++)
            printf(", %s", CELL(t, i + 1, WHAT));
        print_reason(t, i);
        putchar('\n');
    }
    printf("\nFor the changes of leader: %s\n",
           h->is_of_site ? "galera-lease history --handovers" : advise("{history --handovers}"));
}

/* ---- JSON, and the verb ---- */

static int print_json(const struct history *h)
{
    json_t *list = json_array();
    char text[CELL_MAX];

    HEAP_FOREACH (e, h->entries, h->count) {
        const struct table *t = e->table;
        const size_t i = e->row;
        json_t *event = json_object();

        for (size_t c = 0; c < ARRAY_SIZE(columns); c++) {
            uint64_t epoch = 0;
            bool is_number = columns[c].index == EPOCH && table_u64(t, i, columns[c].index, &epoch);

            if (columns[c].key)
                json_object_set_new(event, columns[c].key,
                                    is_number
                                        ? json_integer((json_int_t)epoch)
                                        : json_string(copy_cell(t, i, columns[c].index, text, sizeof text)));
        }
        json_object_set_new(event, "login", json_string(CELL(t, i, LOGIN)));
        json_object_set_new(event, "explanation", json_string(describe_row(t, i).explanation));
        add_to_list(list, h, e, event);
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

static int read_events(struct session *s, const char *name, struct history *h)
{
    _cleanup_(table_freep) struct table *events = NULL;
    _cleanup_(table_freep) struct table *runs = NULL;
    uint64_t since_ns = s->options->since_ns ?: SINCE_DEFAULT_NS;
    int r = read_history(s, since_ns, &events);

    if (r == CLI_OK && blocking_facts(s->db)->schema_age == SCHEMA_AGE_CURRENT &&
        config_may_have_jobs(s->config))
        r = session_query(s, "cannot read the runs", &runs, RUNS_READ_SQL, s->config->name,
                          (unsigned long long)(since_ns / LEASE_NS_PER_S), RUN_ROWS + 1);
    struct table *t = r == CLI_OK && events ? merge(events, runs) : NULL;

    if (!t)
        return r ?: CLI_FAILED;
    add_entries(h, t, name, false);
    h->has_more_runs |= runs && runs->rows > RUN_ROWS;
    h->has_more_events |= events->rows > SHOWN_ROWS_MAX;
    return CLI_OK;
}

static int print_events(struct history *h)
{
    const struct cli_options *o = h->options;

    h->has_more_events |= keep_newest(h, h->is_of_site ? SHOWN_ROWS_MAX : SIZE_MAX);
    if (!o->json && terminal_is_stdout())
        print_for_terminal(h);
    else if ((o->json ? print_json(h) : print_table(h)) != 0)
        return CLI_FAILED;
    fflush(stdout);
    if (h->has_more_runs)
        output_error("of the runs, these are the newest %d; the view galera_lease.runs has more", RUN_ROWS);
    if (h->has_more_events)
        output_error("these are the newest %d; ask for older ones in SQL: "
                     "galera-lease-sql(7)",
                     SHOWN_ROWS_MAX);
    return CLI_OK;
}

/* A connection that has caught up for one lease has done so for all. */
static int read_lease(struct session *s, const char *name, bool has_caught_up, struct history *h)
{
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {};
    const uint64_t limit_ns = s->limit_ns;
    int r = has_caught_up ? lease_rows_read(s, &rows) : read_current_rows(s, &rows);

    s->limit_ns = limit_ns;
    if (rows.freshness.stale_ms > 0)
        freshness_describe(&rows.freshness, &rows.row, h->stall, sizeof h->stall);
    return r ?: s->options->handovers ? read_handovers(s, name, h) : read_events(s, name, h);
}

static int print_history(struct history *h)
{
    int r = h->options->handovers ? print_handovers(h) : print_events(h);

    if (r == CLI_OK && h->stall[0])
        output_error("%s. Newer events appear when writes arrive again",
                     h->is_of_site ? "writes are stalled, or the database node is behind" : h->stall);
    return r;
}

int verb_history(struct session *s)
{
    _cleanup_(history_deinit) struct history h = {.options = s->options};

    return session_load(s, false) ?: read_lease(s, s->config->name, false, &h) ?: print_history(&h);
}

static int read_for_site(struct session *s, struct site_lease *lease, void *context)
{
    struct history *h = context;
    int r = read_lease(s, lease->name, h->current_group == lease->group, h);

    if (r == CLI_OK)
        h->current_group = lease->group;
    return r;
}

int verb_history_site(struct session *s)
{
    _cleanup_(site_deinit) struct site site = {};
    _cleanup_(history_deinit) struct history h = {.options = s->options,
                                                  .is_of_site = !s->options->config_path[0]};
    int r = site_load(s, &site) ?: site_read(&site, read_for_site, &h);

    return h.table_count == 0 ? r : print_history(&h) ?: r;
}
