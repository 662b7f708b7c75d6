/* list: the members of the lease, and its report, from any host. */
#include <stdio.h>
#include <time.h>

#include "cli/cli.h"
#include "cli/lease_rows.h"
#include "cli/terminal.h"
#include "database/sql/verb_sql.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/wait.h"

/* Reads the database once and prints the list. */
static int print_list(const struct cli_options *o, const struct config *config)
{
    static struct lease_rows_report report;
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {};
    _cleanup_(table_freep) struct table *alarms = NULL;
    int r = lease_rows_read(o, config, &rows);

    if (r == CLI_OK)
        r = session_query(rows.db, "cannot read the alarms", &alarms, OPEN_ALARMS_SQL, config->name,
                          LISTING_ALARMS_MAX + 1);
    if (r == CLI_OK)
        r = lease_rows_make_report(&rows, config, &report);
    if (r != CLI_OK)
        return r;

    struct listing listing = lease_rows_listing(&rows, config);
    bool leader_unknown = listing_leader_unknown(&listing);
    int code = listing_has_leader(&listing) ? CLI_OK : leader_unknown ? CLI_UNREACHABLE : CLI_NO_LEADER;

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
static int watch_list(const struct cli_options *o, const struct config *config)
{
    uint64_t interval_ns = o->interval_ns ? o->interval_ns : LEASE_NS_PER_S;

    for (;;) {
        if (!o->json)
            print_header(config);
        print_list(o, config);
        if (!o->json && !terminal_is_stdout())
            putchar('\n');
        if (fflush(stdout) != 0)
            return CLI_FAILED;
        wait_pause(interval_ns);
    }
}

int verb_list(const struct cli_options *o)
{
    static struct config config;

    if (o->interval_ns && !o->watch)
        return output_verb_fail(CLI_USAGE, "list", "--interval is for --watch");
    int r = session_load_config(o, false, &config);

    if (r != CLI_OK)
        return r;
    return o->watch ? watch_list(o, &config) : print_list(o, &config);
}
