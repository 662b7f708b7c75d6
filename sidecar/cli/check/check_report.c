/* Makes the report of the lease, and turns its findings into those of `check`. */
#include <string.h>

#include "cli/check/check.h"
#include "cli/check/lease_facts.h"
#include "util/advice.h"

static bool all_nodes_current(const struct check_facts *facts)
{
    FACTS_FOREACH_NODE (n, facts)
        if (n->freshness.stale_ms > 0 || (n->server.galera && !n->server.synced) || n->unknown.text[0])
            return false;
    return true;
}

/* R13.5 */
static void add_unreported_copy(const struct check_facts *facts, struct lease_report *report)
{
    const struct condition_kind *kind = condition_kind(CONDITION_ROGUE);

    REPORT_FOREACH (finding, report)
        if (strcmp(finding_code(finding), kind->name) == 0 &&
            strcmp(finding->where, facts->config->member) == 0)
            return;
    if (facts->host.copies.count > 0)
        report_add(report, REPORT_ROGUE, facts->config->member, advise(COPIES_REMEDY), "%s%s", kind->before,
                   facts->host.copies.list[0].text);
}

void check_make_report(const struct check_facts *facts, struct lease_report *ret)
{
    const struct database_facts *d = &facts->database;
    const struct host_facts *h = &facts->host;
    bool responds = facts_sidecar_responds(h);
    char cause[2 * FACTS_TEXT_MAX];
    struct lease_facts lease = {.context = facts_member_context(facts),
                                .members = d->members,
                                .member_count = d->member_count,
                                .summary = &d->summary,
                                .files = &d->files,
                                .members_unknown = !facts_know(facts, FACTS_PART_MEMBERS),
                                .stall_cause = cause,
                                .all_nodes_current = all_nodes_current(facts)};

    ret->count = 0;
    if (!d->connected || !d->lease_found) /* check_schema() says why */
        return;
    check_describe_stall_cause(facts, cause, sizeof cause);
    lease_facts_add_host(&lease, facts->config,
                         (struct local_sidecar){h->sidecar_running || h->status_unknown,
                                                responds ? h->role : "", responds ? h->reason : "",
                                                responds ? h->remedy : ""});
    lease_report_make(&lease, ret);
    add_unreported_copy(facts, ret);
}

void check_add_report(const struct lease_report *report, struct findings *f)
{
    REPORT_FOREACH (finding, report) {
        const struct report_kind_info *info = report_info(finding);
        struct finding *added =
            findings_add(f, info->check_level, finding->topic, finding->where, finding->remedy, "%s",
                         info->check_text ? advise(info->check_text) : finding->text);

        if (added)
            added->kind = finding->kind;
    }
}
