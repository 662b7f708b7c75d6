/* list: the members of the lease, and its report, from any host. For a site: one row for each lease. */
#include <libsmartcols/libsmartcols.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cli/lease_rows.h"
#include "cli/site/site.h"
#include "cli/site/site_findings.h"
#include "cli/terminal.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/wait.h"

static bool print_lease(const struct listing *listing, int, void *context)
{
    const struct cli_options *o = ((struct session *)context)->options;

    if (o->json)
        return listing_print_json(listing, stdout) == 0;
    if (terminal_is_stdout())
        listing_print_heading(listing, stdout);
    if (listing_print_table(listing, o->long_list, stdout) < 0)
        return false;
    listing_print_notices(listing, o->long_list, stdout);
    return true;
}

static int list_lease(struct session *s)
{
    int r = lease_rows_show(s, print_lease, s);

    if (s->options->watch)
        blocking_disconnect(s->db);
    return r;
}

/* ---------------------------------------------------------------- the site */

enum { STATE, LEASE, LEADER, STANDBYS, SERVICE, COLUMNS };

struct overview {
    const struct cli_options *options;
    const struct site_lease *lease; /* the one that is being read */
    json_t *results;                /* by name: the JSON of each lease that was read, or its cells */
    struct site_findings findings;
};

/* A missing leader alone gives WARN, not FAIL, because the lease may be stopped on purpose. */
static const char *describe_state(const struct lease_report *report, int code)
{
    enum finding_level worst = code == CLI_OK          ? FINDING_OK
                               : code == CLI_NO_LEADER ? FINDING_WARN
                                                       : FINDING_FAIL;

    REPORT_FOREACH (finding, report)
        if (report_is_warning(finding) && finding->level > worst)
            worst = finding->level;
    return finding_level_name(worst);
}

static bool add_to_overview(const struct listing *l, int code, void *context)
{
    struct overview *v = context;
    char service[4 * ROWS_TEXT_MAX], line[REPORT_LINE_SIZE];
    bool is_unknown = code == CLI_UNREACHABLE, has_leader = code == CLI_OK && l->row->state != LEASE_ROW_FREE;
    const char *standbys = l->facts->summary->is_for_commands || rows_lease_is_blocked(l->row) ? "-"
                           : l->freshness.stale_ms > 0 ? "?"
                                                       : FORMAT(24, "%zu", listing_count_standbys(l));

    if (v->options->json)
        return json_object_set_new(v->results, v->lease->name, listing_json(l)) == 0;
    REPORT_FOREACH (finding, l->report)
        if (report_is_warning(finding))
            site_findings_add_line(&v->findings, v->lease->name, finding->level, finding_code(finding),
                                   report_line(finding, line), finding->remedy);
    listing_describe_service(l, service, sizeof service);
    return json_object_set_new(v->results, v->lease->name,
                               json_pack("[sssss]", describe_state(l->report, code), v->lease->name,
                                         has_leader   ? l->row->holder
                                         : is_unknown ? "?"
                                                      : "-",
                                         standbys, service)) == 0;
}

static int read_for_overview(struct session *s, struct site_lease *lease, void *context)
{
    struct overview *v = context;

    v->lease = lease;
    return lease_rows_show(s, add_to_overview, v);
}

static int print_overview(const struct site *site, const struct overview *v)
{
    static const char *const titles[COLUMNS] = {"STATE", "LEASE", "LEADER", "STANDBYS", "SERVICE"};
    struct libscols_table *table = listing_new_table_of(titles, COLUMNS, stdout);
    bool ok = true;

    SITE_FOREACH (lease, site) {
        const json_t *row = json_object_get(v->results, lease->name);
        const char *cells[COLUMNS] = {"FAIL", lease->name, "?", "?", "?"};

        for (size_t c = 0; row && c < COLUMNS; c++)
            cells[c] = json_string_value(json_array_get(row, c));
        ok = ok && listing_add_row(table, cells, COLUMNS);
    }
    ok = ok && scols_print_table(table) == 0;
    scols_unref_table(table);
    site_findings_print(&v->findings, FINDING_STATE, stdout);
    return ok ? CLI_OK : CLI_FAILED;
}

static int print_in_full(struct session *s, struct site_lease *lease, void *count)
{
    if ((*(size_t *)count)++ > 0)
        putchar('\n');
    if (!terminal_is_stdout() && !s->options->config_path[0])
        printf("Lease: %s\n", lease->name);
    return lease_rows_show(s, print_lease, s);
}

static int list_site(struct session *s)
{
    const struct cli_options *o = s->options;
    _cleanup_(site_deinit) struct site site = {};
    int code = site_load(s, &site);

    if (code != CLI_OK)
        return code;
    if (o->config_path[0] || (o->long_list && !o->json))
        return site_read(&site, print_in_full, &(size_t){0});
    struct overview v = {.options = o, .results = json_object(), .findings.lease_count = site.count};

    int read_code = site_read(&site, read_for_overview, &v);

    code = (o->json ? site_print_json(&site, v.results) : print_overview(&site, &v)) ?: read_code;
    json_decref(v.results);
    site_findings_deinit(&v.findings);
    return code;
}

/* ---------------------------------------------------------------- the verb */

/* On a terminal each list replaces the previous list. Otherwise the lists are appended. */
static void print_header(const char *subject)
{
    char text[FORMAT_TIME_SIZE];

    format_utc(time(NULL), "%F %T", text);
    printf("%s%s at %s (UTC)\n", terminal_is_stdout() ? "\033[H\033[J" : "", subject, text);
    fflush(stdout);
}

/* --watch reconnects for each update. So it moves on from a lost endpoint, and retries after a failure. */
static int repeat(struct session *s, int (*list)(struct session *), const char *subject)
{
    const struct cli_options *o = s->options;

    if (o->interval_ns && !o->watch)
        return output_verb_fail(CLI_USAGE, "list", "--interval is for --watch");
    while (o->watch) {
        if (!o->json)
            print_header(subject);
        list(s);
        if (!o->json && !terminal_is_stdout())
            putchar('\n');
        if (fflush(stdout) != 0)
            return CLI_FAILED;
        wait_pause(o->interval_ns ?: LEASE_NS_PER_S);
    }
    return list(s);
}

int verb_list(struct session *s)
{
    return session_load(s, false) ?: repeat(s, list_lease, s->config->name);
}

int verb_list_site(struct session *s)
{
    return repeat(s, list_site, "Leases");
}
