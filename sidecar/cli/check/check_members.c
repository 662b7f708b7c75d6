/* The members: what only this host's configuration and network show. */
#include <string.h>

#include "cli/check/check.h"
#include "util/advice.h"
#include "util/format.h"

static bool is_alive(const struct check_facts *facts, const struct rows_member *m)
{
    return !rows_member_silent(m, facts_ttl_ms(facts), &facts->database.row);
}

/* The sidecar here may still publish an earlier address. */
static bool own_address_is_unknown(const struct check_facts *facts)
{
    const struct host_facts *h = &facts->host;

    return h->sidecar_running &&
           (!h->running_member[0] || strcmp(h->running_member, facts->config->member) == 0) &&
           (facts->config->address_network[0] || strstr(h->changes.need_reload, "address"));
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
    else if (!facts->host.sidecar_running && !facts->host.status_unknown)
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

/* It may have secrets, so it stays on this host. */
static void show_last_output(const struct host_facts *h, struct findings *f)
{
    if (facts_sidecar_responds(h) && h->reason[0] && h->last_output[0])
        findings_add(
            f, FINDING_WARN, "members", NULL,
            FORMAT(sizeof h->log_path + 64, "read %s if the controller should run here", h->log_path),
            "the last output of this host's controller: %s", h->last_output);
}

/* A name with a typo ranks no host, and nothing else would show that. */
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
