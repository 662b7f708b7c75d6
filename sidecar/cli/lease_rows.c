#include "cli/lease_rows.h"

#include <stdlib.h>
#include <string.h>

#include "cli/inspect/lease_facts.h"
#include "cli/inspect/local_status.h"
#include "cli/service.h"
#include "database/blocking/report_read.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/utf8.h"

/* Reads the freshness first. If a stall ends in between, the members are then newer than reported. */
static int read_members(const struct config *c, struct lease_rows *s, struct blocking_error *ret_error)
{
    s->freshness = freshness_read_watched(s->db, c->name, &s->row, c->timing.ttl_ns / LEASE_NS_PER_MS,
                                          blocking_time_left_ns(s->db) / 4 * 3);
    int r = blocking_take_failed_read(s->db, ret_error);

    return r != BLOCKING_OK ? r
                            : blocking_read_members(s->db, false, c->name, &s->members, &s->count, ret_error);
}

/* Replaces @best if that endpoint shows who leads. */
static void try_endpoint(const struct cli_options *o, const struct config *c, size_t index,
                         struct lease_rows *best)
{
    _cleanup_(lease_rows_deinit) struct lease_rows s = {};
    struct blocking_error error;
    bool found = false;

    if (session_open_endpoint(o, c, index, &s.db) != CLI_OK ||
        blocking_read_lease(s.db, false, c->name, &s.row, &found, &error) != BLOCKING_OK || !found ||
        read_members(c, &s, &error) != BLOCKING_OK || freshness_leader_unknown(&s.freshness))
        return;
    const struct lease_rows replaced = *best;

    *best = s;
    s = replaced; /* the cleanup frees it */
}

static bool leads_here(const struct config *c, const struct lease_row *row)
{
    char role[ROWS_WORD_MAX + 1];

    return strcmp(service_read_role(c, role), "leader") == 0 && row->state == LEASE_ROW_HELD &&
           strcmp(row->holder, c->member) == 0;
}

int lease_rows_read(const struct cli_options *o, const struct config *c, struct lease_rows *s)
{
    uint64_t end_ns = clocks_boot_ns() + o->timeout_ns;
    struct cli_options opts = *o;
    struct blocking_error error = {};
    int r = session_open_and_read_lease(o, c, false, false, &s->db, &s->row);

    if (r != CLI_OK)
        return r;
    r = read_members(c, s, &error);
    if (r != BLOCKING_OK)
        return session_print_error("cannot read the members", r, &error);

    opts.timeout_ns = sub_u64(end_ns, clocks_boot_ns()) / 2 / c->endpoint_count;
    for (size_t i = 0; i < c->endpoint_count && freshness_leader_unknown(&s->freshness); i++)
        if (strcmp(c->endpoints[i], blocking_endpoint(s->db)) != 0)
            try_endpoint(&opts, c, i, s);
    blocking_set_timeout(s->db, sub_u64(end_ns, clocks_boot_ns()));
    if (freshness_leader_unknown(&s->freshness) && leads_here(c, &s->row))
        s->freshness.evidence = EVIDENCE_LOCAL;
    return CLI_OK;
}

void lease_rows_deinit(struct lease_rows *s)
{
    blocking_close(s->db);
    free(s->members);
    *s = (struct lease_rows){};
}

struct listing lease_rows_listing(const struct lease_rows *s, const struct config *c)
{
    return (struct listing){.lease = c->name,
                            .row = &s->row,
                            .ttl_ms = c->timing.ttl_ns / LEASE_NS_PER_MS,
                            .members = s->members,
                            .count = s->count,
                            .prefer = &c->prefer,
                            .freshness = s->freshness};
}

/*
 * Tests with a write whether this node replicates. If it does not, the members cannot tell us, because their
 * own rows are not replicated either.
 */
static void find_obstacle(struct blocking *db, struct lease_rows_report *r)
{
    if (blocking_check_replication(db, LEASE_NS_PER_S, &r->obstacle) == BLOCKING_OK)
        return;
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

int lease_rows_make_report(const struct lease_rows *s, const struct config *c, struct lease_rows_report *r)
{
    const struct listing listing = lease_rows_listing(s, c);

    r->facts =
        (struct lease_facts){.context = {.row = &s->row, .ttl_ms = listing.ttl_ms, .freshness = s->freshness},
                             .members = s->members,
                             .member_count = s->count,
                             .summary = &r->summary,
                             .files = &r->files};
    lease_facts_read(s->db, c, &s->row, &r->summary, &r->files);
    int code = session_require_reads(
        s->db, "cannot read the alarms, the hold, the history or the state of the files");

    if (code != CLI_OK)
        return code;
    r->local = local_status_fresh(c);
    utf8_copy(r->why_not, sizeof r->why_not, r->local.why_not);
    lease_facts_add_host(&r->facts, c,
                         (struct local_sidecar){r->local.exists, r->local.role, r->why_not, r->local.remedy});
    if (!listing_has_leader(&listing) && !listing_leader_unknown(&listing))
        find_obstacle(s->db, r);
    lease_report_make(&r->facts, &r->report);
    return CLI_OK;
}
