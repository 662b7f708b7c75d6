/* list: the members of the lease, and its report, from any host. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cli/lease_rows.h"
#include "cli/session.h"
#include "cli/terminal.h"
#include "database/sql/verb_sql.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/wait.h"

static void drop_ended_commands(struct member_rows *members)
{
    size_t count = 0;

    for (const struct rows_member *m = members->list; m < members->list + members->count; m++)
        if (!rows_member_runs_command(m) || !rows_member_has_role(m, "ended"))
            memmove(&members->list[count++], m, sizeof *m);
    members->count = count;
}

/* Reads the database once and prints the list. */
static int print_list(struct session *s)
{
    const struct cli_options *o = s->options;
    static struct lease_rows_report report;
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {};
    _cleanup_(table_freep) struct table *alarms = NULL;
    int r = lease_rows_read(s, &rows);

    drop_ended_commands(&rows.members);
    if (r == CLI_OK)
        r = session_query(s, "cannot read the alarms", &alarms, OPEN_ALARMS_SQL, s->config->name,
                          LISTING_ALARMS_MAX + 1);
    if (r == CLI_OK)
        r = lease_rows_make_report(s, &rows, &report);
    if (r != CLI_OK)
        return r;

    struct listing listing = lease_rows_listing(&rows, s->config);
    bool leader_unknown = listing_leader_unknown(&listing);
    bool is_well = listing_has_leader(&listing) || report_has(&report.report, REPORT_COMMANDS);
    int code = is_well ? CLI_OK : leader_unknown ? CLI_UNREACHABLE : CLI_NO_LEADER;

    listing.facts = &report.facts;
    listing.report = &report.report;
    listing.alarms = alarms;
    if (!o->json && terminal_is_stdout())
        listing_print_heading(&listing, stdout);
    r = o->json ? listing_print_json(&listing, stdout) : listing_print_table(&listing, o->long_list, stdout);
    if (r == 0 && !o->json)
        listing_print_notices(&listing, o->long_list, stdout);
    return r < 0 ? CLI_FAILED : code;
}

/* On a terminal each list replaces the previous list. Otherwise the lists are appended. */
static void print_header(const struct config *config)
{
    char text[FORMAT_TIME_SIZE];

    format_utc(time(NULL), "%F %T", text);
    printf("%s%s at %s (UTC)\n", terminal_is_stdout() ? "\033[H\033[J" : "", config->name, text);
    fflush(stdout);
}

/* Reconnects for each update. So it moves on from a lost endpoint, and retries after a failure. */
static int watch_list(struct session *s)
{
    const struct cli_options *o = s->options;
    uint64_t interval_ns = o->interval_ns ? o->interval_ns : LEASE_NS_PER_S;

    for (;;) {
        if (!o->json)
            print_header(s->config);
        print_list(s);
        blocking_disconnect(s->db);
        if (!o->json && !terminal_is_stdout())
            putchar('\n');
        if (fflush(stdout) != 0)
            return CLI_FAILED;
        wait_pause(interval_ns);
    }
}

int verb_list(struct session *s)
{
    if (s->options->interval_ns && !s->options->watch)
        return output_verb_fail(CLI_USAGE, "list", "--interval is for --watch");
    return session_load(s, false) ?: s->options->watch ? watch_list(s) : print_list(s);
}
