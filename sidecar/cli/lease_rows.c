#include "cli/lease_rows.h"

#include <stdlib.h>
#include <string.h>

#include "cli/inspect/lease_facts.h"
#include "cli/inspect/local_status.h"
#include "cli/service.h"
#include "database/blocking/report_read.h"
#include "database/sql/verb_sql.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/utf8.h"

/* Reads the freshness first. If a stall ends in between, the members are then newer than reported. */
static bool read_members(struct session *s, struct lease_rows *rows)
{
    const struct config *c = s->config;

    rows->freshness = freshness_read_watched(s->db, c->name, &rows->row, c->timing.ttl_ns / LEASE_NS_PER_MS,
                                             blocking_time_left_ns(s->db) / 4 * 3);
    return !blocking_has_failed(s->db) &&
           blocking_read_members(s->db, false, c->name, &rows->members) == BLOCKING_OK;
}

/* If @endpoint shows who leads, it replaces the session's connection, and @best. */
static void try_endpoint(struct session *s, const char *endpoint, uint64_t limit_ns, struct lease_rows *best)
{
    _cleanup_(session_end) struct session other = session_beside(s);
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {};
    bool found = false;

    other.limit_ns = limit_ns;
    if (session_connect_to(&other, endpoint) &&
        blocking_read_lease(other.db, false, s->config->name, &rows.row, &found) == BLOCKING_OK && found &&
        read_members(&other, &rows) && !freshness_leader_unknown(&rows.freshness)) {
        SWAP(s->db, other.db);
        SWAP(*best, rows);
    }
    blocking_take_error(other.db); /* @best says "unknown" already */
}

static void try_others(struct session *s, uint64_t limit_ns, struct lease_rows *best)
{
    const struct config *c = s->config;

    s->has_tried_others = s->batch != NULL;
    for (size_t i = 0; i < c->endpoint_count && freshness_leader_unknown(&best->freshness); i++)
        if (strcmp(c->endpoints[i], blocking_endpoint(s->db)) != 0)
            try_endpoint(s, c->endpoints[i], limit_ns / c->endpoint_count, best);
}

static bool leads_here(const struct config *c, const struct lease_row *row)
{
    char role[ROWS_WORD_MAX + 1];

    return strcmp(service_read_role(c, role), "leader") == 0 && row->state == LEASE_ROW_HELD &&
           strcmp(row->holder, c->member) == 0;
}

int lease_rows_read(struct session *s, struct lease_rows *rows)
{
    const struct config *c = s->config;
    uint64_t end_ns = clocks_boot_ns() + s->limit_ns;
    bool keeps_connection = s->batch && (blocking_is_connected(s->db) || s->use == SESSION_ADMIN);
    int r = (keeps_connection ? CLI_OK : session_connect(s, SESSION_READS))
                ?: session_read_lease(s, false, &rows->row);

    if (r != CLI_OK)
        return r;
    if (!read_members(s, rows))
        return session_fail(s, "cannot read the members");
    if (freshness_leader_unknown(&rows->freshness) && !s->has_tried_others && s->use != SESSION_ADMIN)
        try_others(s, clocks_until_ns(end_ns) / 2, rows);
    blocking_set_timeout(s->db, clocks_until_ns(end_ns));
    if (freshness_leader_unknown(&rows->freshness) && leads_here(c, &rows->row))
        rows->freshness.evidence = EVIDENCE_LOCAL;
    return CLI_OK;
}

void lease_rows_deinit(struct lease_rows *rows)
{
    member_rows_deinit(&rows->members);
}

struct listing lease_rows_listing(const struct lease_rows *rows, const struct config *c)
{
    return (struct listing){.lease = c->name,
                            .row = &rows->row,
                            .ttl_ms = c->timing.ttl_ns / LEASE_NS_PER_MS,
                            .members = rows->members.list,
                            .count = rows->members.count,
                            .prefer = &c->prefer,
                            .freshness = rows->freshness};
}

/*
 * Tests with a write whether this node replicates. If it does not, the members cannot tell us, because their
 * own rows are not replicated either.
 */
static void find_obstacle(struct blocking *db, struct lease_rows_report *r)
{
    if (blocking_check_replication(db, LEASE_NS_PER_S) == BLOCKING_OK)
        return;
    r->obstacle = blocking_take_error(db);
    if (r->obstacle.error == WORKER_ERROR_NOT_REPLICATED || r->obstacle.error == WORKER_ERROR_ENGINE) {
        r->facts.unusable_reason = r->obstacle.text;
        r->facts.endpoint = r->obstacle.endpoint;
    } else if (!answer_absent(r->obstacle.error) && r->obstacle.error != ER_LOCK_DEADLOCK) {
        /*
         * Two errors get no warning: a read-only account may not write, and a conflict shows that writes
         * arrive.
         */
        output_error("warning: cannot tell whether writes reach the cluster: %s", r->obstacle.text);
    }
}

int lease_rows_make_report(struct session *s, const struct lease_rows *rows, struct lease_rows_report *r)
{
    const struct config *c = s->config;
    const struct listing listing = lease_rows_listing(rows, c);

    r->facts = (struct lease_facts){
        .context = {.row = &rows->row, .ttl_ms = listing.ttl_ms, .freshness = rows->freshness},
        .members = rows->members.list,
        .member_count = rows->members.count,
        .summary = &r->summary,
        .files = &r->files};
    lease_facts_read(s->db, c, &rows->row, &r->summary, &r->files);
    int code =
        session_require_reads(s, "cannot read the alarms, the hold, the history or the state of the files");

    if (code != CLI_OK)
        return code;
    r->local = local_status_fresh(c);
    lease_facts_add_host(&r->facts, c, &r->local);
    if (s->use != SESSION_ADMIN && !r->summary.is_for_commands && !listing_has_leader(&listing) &&
        !listing_leader_unknown(&listing))
        find_obstacle(s->db, r);
    lease_report_make(&r->facts, &r->report);
    return CLI_OK;
}

static void drop_ended_commands(struct member_rows *members)
{
    size_t count = 0;

    for (const struct rows_member *m = members->list; m < members->list + members->count; m++)
        if (!rows_member_runs_command(m) || !rows_member_has_role(m, "ended"))
            memmove(&members->list[count++], m, sizeof *m);
    members->count = count;
}

int lease_rows_show(struct session *s, lease_rows_show_fn show, void *context)
{
    static struct lease_rows_report report;
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {};
    _cleanup_(table_freep) struct table *alarms = NULL;
    const char *lease = s->config->name;
    int r = lease_rows_read(s, &rows);

    if (r != CLI_OK)
        return r;
    drop_ended_commands(&rows.members);
    blocking_require_objects(s->db, true);
    alarms = blocking_query_lease(s->db, lease, OPEN_ALARMS_SQL, lease, LISTING_ALARMS_MAX + 1);
    blocking_require_objects(s->db, false);
    r = session_require_reads(s, "cannot read the alarms") ?: lease_rows_make_report(s, &rows, &report);
    if (r != CLI_OK)
        return r;

    struct listing listing = lease_rows_listing(&rows, s->config);
    bool leader_unknown = listing_leader_unknown(&listing);
    bool is_well = listing_has_leader(&listing) || report_has(&report.report, REPORT_COMMANDS);
    int code = is_well ? CLI_OK : leader_unknown ? CLI_UNREACHABLE : CLI_NO_LEADER;

    listing.facts = &report.facts;
    listing.report = &report.report;
    listing.alarms = alarms;
    return show(&listing, code, context) ? code : CLI_FAILED;
}
