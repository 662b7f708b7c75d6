/* list: the members of the lease, from any host, from the database alone. */
#include <poll.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/service.h"
#include "cli/snapshot.h"
#include "db/blocking/report_read.h"
#include "report/stop_text.h"
#include "db/sql/verb_sql.h"
#include "doctor/status_file.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/utf8.h"

/* Avoids the view of alarms: in an older schema it is slow with a long history. */
static int read_notices(const struct snapshot *s, const char *lease, struct table **ret_hold,
                        struct table **ret_alarms, struct table **ret_bar)
{
    int r = session_query(s->db, "cannot read the hold", ret_hold, HOLD_SQL, lease);

    if (r == CLI_OK)
        r = session_query(s->db, "cannot read the alarms", ret_alarms, OPEN_ALARMS_SQL, lease,
                          LISTING_ALARMS_MAX + 1);
    if (r == CLI_OK && rows_lease_is_barred(&s->row))
        r = session_query(s->db, "cannot read who stopped or retired the lease", ret_bar, STOP_SQL, lease);
    return r;
}

/* Reads the local status. This sidecar may be the only member, and unable to write to the database. */
static void read_local_reason(const struct config *config, struct listing *listing)
{
    static char reason[ROWS_TEXT_MAX + 1], action[2 * ROWS_TEXT_MAX];
    json_auto_t *status = service_read_fresh_status(config);

    if (!status)
        return;
    utf8_copy(reason, sizeof reason, status_file_text(status, "why_not_leader"));
    utf8_copy(action, sizeof action, status_file_text(status, "action"));
    listing->local_reason = reason[0] ? reason : NULL;
    listing->local_action = action;
}

static const struct files_summary *read_files(const struct snapshot *s, const struct config *config)
{
    static struct files_summary files;

    if (!s->row.syncs && config->sync.count == 0)
        return NULL;
    files_summary_read(s->db, config->name, &files);
    status_file_update_files(config, &files);
    return &files;
}

/* Reads the database once and prints the list. */
static int print_list(const struct cli_options *o, const struct config *config)
{
    _cleanup_(snapshot_deinit) struct snapshot snapshot = {0};
    _cleanup_(table_freep) struct table *hold = NULL, *alarms = NULL, *bar = NULL;
    struct blocking_error error = {0};
    int r = snapshot_read(o, config, &snapshot);
    struct blocking *db = snapshot.db;

    if (r == CLI_OK)
        r = read_notices(&snapshot, config->name, &hold, &alarms, &bar);
    if (r != CLI_OK)
        return r;

    struct listing listing = snapshot_listing(&snapshot, config);
    bool leader_unknown = listing_leader_unknown(&listing);
    int code = listing_has_leader(&listing) ? CLI_OK : leader_unknown ? CLI_UNREACHABLE : CLI_NO_LEADER;

    listing.hold = hold;
    listing.bar = bar;
    listing.alarms = alarms;
    r = blocking_read_crash_loop(db, config->name,
                                 crash_loop_window(&config->timing, config->restart_window_ns),
                                 &listing.crash_loop, &error);
    if (r != 0)
        return session_report_error("cannot read the history", r, &error);
    listing.files = read_files(&snapshot, config);
    /* If writes are not replicated, the members cannot report that: their rows also stay on their node. */
    if (code == CLI_NO_LEADER && blocking_check_replication(db, LEASE_NS_PER_S, &error) == BLOCKING_FAILED &&
        (error.error == WORKER_ERROR_NOT_REPLICATED || error.error == WORKER_ERROR_ENGINE)) {
        listing.unusable_reason = error.text;
        listing.endpoint = error.endpoint;
    }
    if (code == CLI_NO_LEADER)
        read_local_reason(config, &listing);
    r = o->json ? listing_print_json(&listing, stdout) : listing_print_table(&listing, o->long_list, stdout);
    if (r == 0 && !o->json)
        listing_print_notices(&listing, stdout);
    return r < 0 ? CLI_FAILED : code;
}

/* On a terminal each list replaces the previous list. Otherwise the lists are appended. */
static void print_header(const struct config *config)
{
    char text[FORMAT_TIME_SIZE];

    format_utc(time(NULL), "%F %T", text);
    printf("%s%s at %s (UTC)\n", isatty(STDOUT_FILENO) ? "\033[H\033[J" : "", config->name, text);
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
        if (!o->json && !isatty(STDOUT_FILENO))
            putchar('\n');
        if (fflush(stdout) != 0)
            return CLI_FAILED;
        poll(NULL, 0, (int)(interval_ns / LEASE_NS_PER_MS));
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
