/* The order of the parts of `check`, and those about the lease: its report, members and unknown facts. */
#include "cli/check/check.h"

#include <string.h>

#include "cli/inspect/lease_facts.h"
#include "database/link/remedy.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"

static bool all_nodes_current(const struct check_facts *facts)
{
    FACTS_FOREACH_NODE (n, facts)
        if (n->freshness.stale_ms > 0 || (n->server.galera && !n->server.synced) || n->unknown.text[0])
            return false;
    return true;
}

/*
 * R13.5: adds a rogue copy of the controller that `check` has found here, unless the report has it already.
 */
static void add_unreported_copy(const struct check_facts *facts, struct lease_report *report)
{
    const struct condition_kind *kind = condition_kind(CONDITION_ROGUE);
    const struct copies *copies = &facts->host.copies;

    REPORT_FOREACH (finding, report)
        if (strcmp(finding_code(finding), kind->name) == 0 &&
            strcmp(finding->where, facts->config->member) == 0)
            return;
    for (const struct copy *c = copies->list; c < copies->list + copies->count; c++)
        if (!c->is_acknowledged) {
            report_add(report, REPORT_ROGUE, facts->config->member, advise(COPIES_REMEDY), "%s%s",
                       kind->before, c->text);
            return;
        }
}

void check_make_report(const struct check_facts *facts, struct lease_report *ret)
{
    const struct database_facts *d = &facts->database;
    const struct host_facts *h = &facts->host;
    _cleanup_(freep) char *cause = check_describe_stall_cause(facts);
    struct lease_facts lease = {.context = facts_member_context(facts),
                                .members = d->members,
                                .member_count = d->member_count,
                                .summary = &d->summary,
                                .files = &d->files,
                                .members_unknown = !facts_know(facts, FACTS_PART_MEMBERS),
                                .stall_cause = cause ?: "",
                                .all_nodes_current = all_nodes_current(facts)};

    ret->count = 0;
    if (answer_closed_by_load(d->lease_failure.code)) {
        lease.load.reason = d->lease_failure.text;
        lease.load.remedy = remedy_for(d->lease_failure.code);
    } else if (!d->connected || !d->lease_found) { /* check_schema() says why */
        return;
    }
    lease_facts_add_host(&lease, facts->config, &h->status);
    lease_report_make(&lease, ret);
    add_unreported_copy(facts, ret);
}

void check_add_report(const struct lease_report *report, struct findings *f)
{
    REPORT_FOREACH (finding, report) {
        const struct report_kind_info *info = report_info(finding);
        struct check_finding *added =
            findings_add(f, info->check_level, finding->topic, finding->where, finding->remedy, "%s",
                         info->check_text ? advise(info->check_text) : finding->text);

        added->kind = finding->kind;
        added->code = info->code;
    }
}

/* ---------------------------------------------------------------- the members */

/* The members: what only this host's configuration and network show. */

static bool is_alive(const struct check_facts *facts, const struct rows_member *m)
{
    return !rows_member_silent(m, facts_ttl_ms(facts), &facts->database.row);
}

/* The sidecar here may still publish an earlier address. */
static bool own_address_is_unknown(const struct check_facts *facts)
{
    const struct host_facts *h = &facts->host;

    return h->status.exists &&
           (!h->running_member[0] || strcmp(h->running_member, facts->config->member) == 0) &&
           (facts->config->address_network[0] || h->changes.address_needs_reload);
}

/* Two live sidecars with the same name share one row. A foreign address in the row shows the duplicate. */
static void check_own_name_is_unique(const struct check_facts *facts, const struct rows_member *m,
                                     struct findings *f)
{
    static const char remedy[] = "give each host its own name: member = \"...\"";
    const struct config *c = facts->config;

    if (!is_alive(facts, m) || m->pace == ROWS_PACE_UNKNOWN)
        return;
    if (strcmp(m->address, c->address) != 0 && !own_address_is_unknown(facts))
        findings_add(f, FINDING_FAIL, "members", m->member.name, remedy,
                     "a live sidecar with another address uses this member's name (\"%s\", here \"%s\"): the "
                     "sidecar that starts later exits",
                     m->address, c->address);
    else if (!facts->host.status.exists && !facts->host.status.unreadable)
        findings_add(f, FINDING_WARN, "members", m->member.name, remedy,
                     "no sidecar runs here, but this member was seen %.1f s ago: its sidecar has just "
                     "exited, or another host uses its name",
                     (double)m->seen_ms / 1e3);
}

static void check_member(const struct check_facts *facts, const struct rows_member *m, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    if (strcmp(m->member.name, facts->config->member) == 0)
        check_own_name_is_unique(facts, m, f);
    if (d->http_unreachable && d->http_unreachable[m - d->members] && is_alive(facts, m))
        findings_add(f, FINDING_WARN, "http", m->member.name,
                     "let this host reach that port, or check http_listen there (a loopback address works "
                     "only on that host)",
                     "its HTTP port %s:%u cannot be reached from here: /redirect and load balancers on this "
                     "host will not work correctly",
                     m->address, m->http_port);
}

/* Shows the controller's last line of output. It may have secrets, so only `check` on this host shows it. */
static void show_last_output(const struct host_facts *h, struct findings *f)
{
    if (h->status.fresh && h->status.why_not.text[0] && h->last_output)
        findings_add(
            f, FINDING_WARN, "members", NULL,
            FORMAT(sizeof h->log_path + 64, "read %s if the controller should run here", h->log_path),
            "the last output of this host's controller: %s", h->last_output);
}

/* Compares the option `prefer` with the members. A misspelt name would otherwise go unnoticed. */
static void check_prefer(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;
    const struct config_list *prefer = &facts->config->prefer;

    for (size_t i = 0; i < prefer->count; i++) {
        const struct rows_member *m = d->members;

        while (m < d->members + d->member_count && strcmp(m->member.name, prefer->text[i]) != 0)
            m++;
        if (m == d->members + d->member_count)
            findings_add(f, FINDING_WARN, "members", prefer->text[i],
                         advise("write the name as {list} shows it, or enable that host"),
                         "prefer names it, but there is no such member");
        else if (m->member.priority != 0 &&
                 m->member.priority != config_listed_priority(prefer, prefer->text[i]))
            findings_add(f, FINDING_WARN, "members", prefer->text[i],
                         "set the same prefer on all hosts, and reload",
                         "it does not have the rank that prefer gives it here");
    }
}

void check_members(const struct check_facts *facts, const struct lease_report *report, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    if (!d->connected || !d->lease_found || !facts_know(facts, FACTS_PART_MEMBERS))
        return;
    if (report_has(report, REPORT_NO_LEADER) || report_has(report, REPORT_NO_LEADER_FOR_GOOD))
        show_last_output(&facts->host, f);
    for (size_t i = 0; i < d->member_count; i++)
        check_member(facts, &d->members[i], f);
    check_prefer(facts, f);
}

/* ---------------------------------------------------------------- unknown facts */

/* Names the facts that could not be read. The other checks leave them out. */

static const char *const part_names[FACTS_PARTS] = {
    [FACTS_PART_CONNECTION] = "the schema, the lease and its members",
    [FACTS_PART_SELFTEST] = "the result of the selftest",
    [FACTS_PART_SCHEMA] = "the tables of the schema",
    [FACTS_PART_CLUSTER] = "which cluster the lease belongs to",
    [FACTS_PART_PULSE] = "the pulse table",
    [FACTS_PART_LEASE] = "the lease",
    [FACTS_PART_MEMBERS] = "the members, or how current their rows are",
    [FACTS_PART_SUMMARY] = "the alarms, the hold, the history or the state of the files",
    [FACTS_PART_HEAD] = "the newest snapshot of the files",
};

/*
 * Reports unreadable files. A file that only root may read is a SKIP, not a warning: monitoring often runs
 * without root, and the sidecar reports problems with such files itself.
 */
static void check_local_files(const struct check_facts *facts, struct findings *f)
{
    for (size_t i = 0; i < facts->unreadable.count; i++) {
        const struct unreadable *file = &facts->unreadable.list[i];

        findings_add(f, file->forbidden ? FINDING_SKIP : FINDING_WARN, "unknown", file->path,
                     file->forbidden ? NULL : unreadable_remedy(file),
                     "cannot read it, so what depends on it is not checked: %s", unreadable_reason(file));
    }
    if (facts->host.status.unreadable)
        findings_add(f, FINDING_WARN, "unknown", facts->config->run_dir,
                     "make that file readable for this user",
                     "without status.json, it is unknown whether a sidecar runs on this host");
}

static void check_read(const char *endpoint, const char *what, const struct problem *failure,
                       struct findings *f)
{
    if (failure->text[0])
        findings_add(f, FINDING_WARN, "unknown", endpoint, failure->remedy, "cannot read %s: %s", what,
                     failure->text);
}

void check_unknown(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    FACTS_FOREACH_NODE (n, facts) {
        if (n->unknown.text[0])
            findings_add(f, FINDING_WARN, "unknown", n->endpoint, n->unknown.remedy,
                         "a query failed, so this node's settings and state are not fully checked: %s",
                         n->unknown.text);
        check_read(n->endpoint, "the rights of the account", &n->catalog.grants_failure, f);
        if (!facts_failure_stops_routines(&n->catalog.schema_failure))
            check_read(n->endpoint, "the parts of the schema", &n->catalog.schema_failure, f);
    }
    for (enum facts_part part = 0; part < FACTS_PARTS; part++)
        check_read(d->endpoint, part_names[part], &d->unknown[part], f);
    check_local_files(facts, f);
}

/* ---------------------------------------------------------------- all parts, in the order of the output */

void check_all(const struct check_facts *facts, struct findings *f)
{
    struct lease_report report;

    check_make_report(facts, &report);
    check_add_report(&report, f);
    check_current_stall(facts, f);
    check_unknown(facts, f);
    check_endpoints(facts, f);
    check_replication(facts, f);
    check_cluster(facts, f);
    check_settings(facts, f);
    check_connections(facts, f);
    check_times(facts, f);
    check_clocks(facts, f);
    check_certificates(facts, f);
    check_schema(facts, f);
    check_selftest(facts, f);
    if (config_driver(facts->config)->starts_once) /* it has no daemon, and no standby */
        return;
    check_sync(facts, &report, f);
    check_members(facts, &report, f);
    check_host(facts, f);
    check_stall_protection(facts, f);
    check_quick_ttl(facts, f);
}
