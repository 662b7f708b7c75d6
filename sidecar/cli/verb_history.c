/* history: shows the recent rows of the view `history` for one lease. */
#include <inttypes.h>
#include <jansson.h>
#include <libsmartcols/libsmartcols.h>
#include <stdio.h>

#include "cli/cli.h"
#include "cli/snapshot.h"
#include "db/statement.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/utf8.h"

#define SINCE_DEFAULT_NS (LEASE_NS_PER_S * 3600 * 24)
#define CELL_MAX         (4 * ROWS_TEXT_MAX + 1) /* a character has up to four bytes */
#define SHOWN_MAX        500                     /* the newest rows; fits easily in one answer */

enum { AT, MEMBER, EPOCH, WHAT, REASON, WHO, COLUMNS };

static const struct {
    const char *title, *key;
    int flags;
} columns[COLUMNS] = {{"AT", "at", 0},
                      {"MEMBER", "member", 0},
                      {"EPOCH", "epoch", SCOLS_FL_RIGHT},
                      {"WHAT", "what", 0},
                      {"REASON", "reason", SCOLS_FL_TRUNC},
                      {"WHO", "who", 0}};

/* The time of the oldest event that can be shown; empty: all events fit. This limits the work of the view. */
static int read_oldest(struct blocking *db, const char *lease, char *ret, size_t size)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {0};
    struct strbuf s;
    char sql[256];

    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "SELECT at FROM galera_lease.event WHERE lease = '%s' ORDER BY at DESC LIMIT 1 OFFSET %d",
               lease, SHOWN_MAX);
    int r = statement_end(&s) < 0 ? statement_end(&s) : blocking_query(db, false, sql, &t, &error);

    utf8_copy(ret, size, r == 0 ? table_text(t, 0, 0) : "");
    return r == 0 ? CLI_OK : session_failed("cannot read the history", r, &error);
}

/* Reads one extra row, to learn whether older events exist. */
static int read_history(struct blocking *db, const char *lease, uint64_t since_ns, struct table **ret)
{
    struct blocking_error error = {0};
    struct strbuf s;
    char sql[512], oldest[32];
    int r = read_oldest(db, lease, oldest, sizeof oldest);

    if (r != CLI_OK)
        return r;
    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s,
               "SELECT at, member, epoch, what, reason, who FROM (SELECT * FROM galera_lease.history "
               "WHERE lease = '%s' AND at >= UTC_TIMESTAMP(3) - INTERVAL %" PRIu64 " SECOND",
               lease, since_ns / LEASE_NS_PER_S);
    if (oldest[0])
        strbuf_add(&s, " AND at >= '%s'", oldest);
    strbuf_add(&s, " ORDER BY at DESC, number DESC LIMIT %d) AS newest ORDER BY at, number", SHOWN_MAX + 1);
    r = statement_end(&s) < 0 ? statement_end(&s) : blocking_query(db, false, sql, ret, &error);
    return r == 0 ? CLI_OK : session_failed("cannot read the history", r, &error);
}

/* Database text is untrusted: no control character may reach the terminal. */
static const char *cell(const struct table *t, size_t row, size_t column, char *buf, size_t size)
{
    utf8_copy(buf, size, table_text(t, row, column));
    return buf;
}

static size_t first_shown(const struct table *t)
{
    return t->rows > SHOWN_MAX ? t->rows - SHOWN_MAX : 0;
}

static int print_table(const struct table *t)
{
    struct libscols_table *out = listing_new_table(stdout);
    char text[CELL_MAX];
    int r = out ? 0 : -1;

    for (size_t c = 0; r == 0 && c < COLUMNS; c++)
        r = scols_table_new_column(out, columns[c].title, 0, columns[c].flags) ? 0 : -1;
    for (size_t i = first_shown(t); r == 0 && i < t->rows; i++) {
        struct libscols_line *line = scols_table_new_line(out, NULL);

        r = line ? 0 : -1;
        for (size_t c = 0; r == 0 && c < COLUMNS; c++)
            r = scols_line_set_data(line, c, cell(t, i, c, text, sizeof text));
    }
    if (r == 0)
        r = scols_print_table(out);
    scols_unref_table(out);
    return r;
}

static int print_json(const struct table *t)
{
    json_auto_t *list = json_array();
    char text[CELL_MAX];

    for (size_t i = first_shown(t); i < t->rows; i++) {
        json_t *event = json_object();

        for (size_t c = 0; c < COLUMNS; c++) {
            uint64_t epoch = 0;
            bool number = c == EPOCH && table_u64(t, i, c, &epoch);

            json_object_set_new(event, columns[c].key,
                                number ? json_integer((json_int_t)epoch)
                                       : json_string(cell(t, i, c, text, sizeof text)));
        }
        json_array_append_new(list, event);
    }
    int r = list ? json_dumpf(list, stdout, JSON_INDENT(2)) : -1;

    putchar('\n');
    return r;
}

/* Prefers a node that has applied all earlier commits, but does not wait for the end of a stall. */
static int open_current(const struct cli_options *o, const struct config *c, struct snapshot *s)
{
    uint64_t end_ns = clocks_boot_ns() + o->timeout_ns;
    struct cli_options rest = *o;
    struct blocking_error error;
    bool found;
    int r = snapshot_read(o, c, s);
    uint64_t now_ns = clocks_boot_ns();

    if (r != CLI_OK || s->freshness.stale_ms > 0 || now_ns >= end_ns)
        return r;
    rest.timeout_ns = (end_ns - now_ns) / 2;
    blocking_set_timeout(s->db, rest.timeout_ns);
    if (blocking_lease(s->db, true, c->name, &s->row, &found, &error) == BLOCKING_OK) {
        blocking_set_timeout(s->db, rest.timeout_ns);
        return CLI_OK;
    }
    fprintf(stderr, "galera-lease: %s did not catch up in time\n", error.endpoint);
    snapshot_deinit(s);
    return snapshot_read(&rest, c, s);
}

int verb_history(const struct cli_options *o)
{
    static struct config config;
    _cleanup_(snapshot_deinit) struct snapshot snapshot = {0};
    _cleanup_(table_freep) struct table *table = NULL;
    char text[FRESHNESS_TEXT_SIZE];
    int r = session_config(o, false, &config);

    if (r == CLI_OK)
        r = open_current(o, &config, &snapshot);
    if (r == CLI_OK)
        r = read_history(snapshot.db, config.name, o->since_ns ? o->since_ns : SINCE_DEFAULT_NS, &table);
    if (r != CLI_OK || !table)
        return r != CLI_OK ? r : CLI_FAILED;
    if ((o->json ? print_json(table) : print_table(table)) != 0)
        return CLI_FAILED;
    fflush(stdout);
    if (snapshot.freshness.stale_ms > 0)
        fprintf(stderr, "galera-lease: %s. Newer events appear when writes arrive again\n",
                freshness_describe(&snapshot.freshness, &snapshot.row, text, sizeof text));
    if (first_shown(table) > 0)
        fprintf(
            stderr,
            "galera-lease: these are the newest %d; give a shorter --since, or ask for older ones in SQL: "
            "galera-lease-sql(7)\n",
            SHOWN_MAX);
    return CLI_OK;
}
