/* Reports a write stall, a lagging node, and a mark that prevents a takeover. */
#include <inttypes.h>
#include <string.h>

#include "db/member_status.h"
#include "doctor/check.h"

static void check_mark(const struct doctor_facts *facts, struct findings *f)
{
    const struct doctor_database *d = &facts->database;
    const struct member_context member_context = {
        .row = &d->row, .ttl_ms = doctor_ttl_ms(facts), .freshness = d->freshness};

    if (member_status_blocked_by_mark(&member_context, d->members, d->member_count))
        findings_add(f, FINDING_FAIL, "stall", NULL, MEMBER_STATUS_MARK_ADVICE, MEMBER_STATUS_MARK_TEXT);
    if (d->row.marked && d->row.pulse == 0)
        findings_add(
            f, FINDING_FAIL, "stall", d->endpoint,
            "run galera-lease init with this configuration: it repairs the pulse table and the rights",
            "the pulse cannot be read, so this member cannot take over from a dead leader");
}

void doctor_check_current_stall(const struct doctor_facts *facts, struct findings *f)
{
    const struct lease_row *row = &facts->database.row;
    struct freshness freshness = facts->database.freshness;
    char text[FRESHNESS_TEXT_SIZE];

    check_mark(facts, f);
    if (freshness_leader_unknown(&freshness) && doctor_sidecar_leads(&facts->host) &&
        row->state == LEASE_ROW_HELD && strcmp(row->holder, facts->config->member) == 0)
        freshness.evidence = EVIDENCE_LOCAL;
    if (freshness.stale_ms > 0) {
        /* Without pulses the controller stops when the lease runs out. */
        findings_add(f, freshness.evidence == EVIDENCE_PULSE ? FINDING_WARN : FINDING_FAIL, "stall", NULL,
                     FRESHNESS_ADVICE, "%s (last write %" PRIu64 " s ago)",
                     freshness_describe(&freshness, row, text, sizeof text), freshness.stale_ms / 1000);
        return;
    }
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].freshness.stale_ms > 0)
            findings_add(f, FINDING_WARN, "stall", facts->nodes[i].endpoint, FRESHNESS_ADVICE,
                         "this node is behind: its last write of the lease is %" PRIu64 " s old",
                         facts->nodes[i].freshness.stale_ms / 1000);
}
