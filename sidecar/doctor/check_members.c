/* The members, as the database knows them: which are alive, which one leads, and which could lead. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "report/stop_text.h"
#include "report/lease_warning.h"
#include "doctor/check.h"
#include "util/format.h"
#include "util/macro.h"

static char member_state_char(const struct doctor_facts *facts, const struct rows_member *m)
{
    const struct member_context context = doctor_member_context(facts);

    return member_status_state_char(&context, m);
}

static bool is_alive(const struct doctor_facts *facts, const struct rows_member *m)
{
    return !rows_member_silent(m, doctor_ttl_ms(facts), &facts->database.row);
}

/* Two live sidecars with the same name share one row. A foreign address in the row shows the duplicate. */
static void check_own_name_is_unique(const struct doctor_facts *facts, const struct rows_member *m,
                                     struct findings *f)
{
    static const char fix[] = "give each host its own name: member = \"...\"";
    const struct config *c = facts->config;

    if (!is_alive(facts, m) || m->pace == ROWS_PACE_UNKNOWN)
        return;
    if (strcmp(m->address, c->address) != 0)
        findings_add(f, FINDING_FAIL, "members", m->member.name, fix,
                     "a live sidecar with another address uses this member's name (\"%s\", here \"%s\"): the "
                     "sidecar that starts later exits",
                     m->address, c->address);
    else if (!facts->host.sidecar_running)
        findings_add(f, FINDING_WARN, "members", m->member.name, fix,
                     "no sidecar runs here, but this member was seen %.1f s ago: its sidecar has just "
                     "exited, or another host uses its name",
                     (double)m->seen_ms / 1e3);
}

static bool may_be_gone_for_good(const struct doctor_facts *facts, const struct rows_member *m)
{
    DOCTOR_FOREACH_NODE (n, facts) {
        if (n->freshness.stale_ms > 0 || (n->server.galera && !n->server.synced))
            return false;
    }
    return m->seen_ms > DOCTOR_FORGET_AFTER_MS &&
           !(facts->host.sidecar_running && strcmp(m->member.name, facts->config->member) == 0);
}

/* doctor_check_sync() reports that with its remedy. */
static bool is_unfit_for_files(const struct doctor_facts *facts, const struct rows_member *m)
{
    const struct files_member *report = files_summary_find(&facts->database.files, m->member.name);

    return report && report->problem[0] &&
           strcmp(m->why_not, FORMAT(sizeof m->why_not, ROWS_CANNOT_START_PREFIX "%s.", report->problem)) ==
               0;
}

static void check_member(const struct doctor_facts *facts, const struct rows_member *m, struct findings *f)
{
    const struct doctor_database *d = &facts->database;
    char fix[FINDINGS_TEXT_MAX];

    if (strcmp(m->member.name, facts->config->member) == 0)
        check_own_name_is_unique(facts, m, f);
    snprintf(
        fix, sizeof fix,
        "start its sidecar, or check that host; if it will not come back: galera-lease forget --member %s",
        m->member.name);
    if (strcmp(m->role, "ended") != 0 && member_state_char(facts, m) == '-')
        findings_add(f, FINDING_WARN, "members", m->member.name,
                     may_be_gone_for_good(facts, m)
                         ? fix
                         : "start its sidecar, or check that host. If the sidecar runs, its database node "
                           "may be a donor or behind: galera-lease status there",
                     "not seen since %s (UTC)", m->seen_at);
    if (d->http_unreachable && d->http_unreachable[m - d->members] && is_alive(facts, m))
        findings_add(f, FINDING_WARN, "http", m->member.name,
                     "let this host reach that port, or check http_listen there (a loopback address works "
                     "only on that host)",
                     "its HTTP port %s:%u cannot be reached from here: /redirect and load balancers on this "
                     "host will not work correctly",
                     m->address, m->http_port);
    if (is_alive(facts, m) && rows_member_reason(m) == ROWS_REASON_CANNOT_START &&
        !is_unfit_for_files(facts, m))
        findings_add(f, FINDING_WARN, "members", m->member.name,
                     "run galera-lease status on that host: it prints the remedy", "it is not elected. %s",
                     m->why_not);
    if (m->member.drifted)
        findings_add(f, FINDING_WARN, "members", m->member.name,
                     "make the controller's files the same on every host",
                     "its controller's files differ from the leader's");
    for (size_t i = 0; i < d->member_count && &d->members[i] != m; i++)
        if (m->address[0] && strcmp(m->address, d->members[i].address) == 0 && is_alive(facts, m) &&
            is_alive(facts, &d->members[i]))
            findings_add(f, FINDING_WARN, "members", m->member.name,
                         "on each host, set address to the address of its own controller",
                         "it has the same address as %s: %s", d->members[i].member.name, m->address);
}

/* A takeover takes a ttl, and another one where commits may have been lost. */
#define TAKEOVER_TTLS 3

/* Will the lease stay without a leader until an operator acts? */
static bool needs_operator(const struct doctor_facts *facts, size_t alive_count)
{
    uint64_t ttl_s = facts->config->timing.ttl_ns / LEASE_NS_PER_S;

    return alive_count == 0 || facts->host.action[0] ||
           facts->database.unrenewed_s > TAKEOVER_TTLS * (ttl_s + 1);
}

/* Reports each member's reason. The local sidecar comes first: it may be unable to write its row. */
static void report_no_leader(const struct doctor_facts *facts, size_t alive_count, struct findings *f)
{
    const struct doctor_database *d = &facts->database;
    const struct doctor_host *h = &facts->host;
    bool has_local_reason = doctor_sidecar_responds(h) && h->reason[0];
    char fix[sizeof h->log_path + 64];
    /* A holder that is not seen may still run its controller. So may one that the database has lost (R4). */
    const char *verdict = d->row.state == LEASE_ROW_FREE
                              ? "no member holds the lease"
                              : FORMAT(128, "%s holds the lease, but is not seen leading", d->row.holder);

    findings_add(f, needs_operator(facts, alive_count) ? FINDING_FAIL : FINDING_WARN, "members", NULL,
                 has_local_reason && h->action[0] ? h->action
                 : has_local_reason || alive_count > 0
                     ? "galera-lease list says why each member does not lead"
                     : "start the sidecars",
                 "%s; %zu member(s) alive%s%s", verdict, alive_count,
                 has_local_reason ? "; this one says: " : "", has_local_reason ? h->reason : "");
    snprintf(fix, sizeof fix, "read %s if the controller should run here", h->log_path);
    if (has_local_reason && h->last_output[0])
        findings_add(f, FINDING_WARN, "members", NULL, fix, "the last output of this host's controller: %s",
                     h->last_output);
    for (size_t i = 0; i < d->member_count; i++) {
        const struct rows_member *m = &d->members[i];
        bool boot_or_fenced = strcmp(m->role, "boot") == 0 || strcmp(m->role, "fenced") == 0,
             reported = has_local_reason && strcmp(m->member.name, facts->config->member) == 0;

        if (!reported && rows_member_reason(m) != ROWS_REASON_CANNOT_START && is_alive(facts, m) &&
            (m->member.priority == 0 || boot_or_fenced) && m->why_not[0])
            findings_add(f, FINDING_WARN, "members", m->member.name,
                         "run galera-lease status on that host for details", "it cannot lead now: %s",
                         m->why_not);
    }
}

/* A stop should be temporary, so it gets a warning. So does a retirement, because no member takes over. */
static void check_bar(const struct lease_row *row, struct findings *f)
{
    char text[STOP_TEXT_SIZE], advice[STOP_TEXT_SIZE];

    if (row->stopped)
        findings_add(
            f, FINDING_WARN, "members", NULL, STOP_TEXT_START_ADVICE,
            "the lease is stopped, so no member takes it; galera-lease list shows who stopped it, and why");
    if (row->stopped && row->state != LEASE_ROW_FREE)
        findings_add(f, FINDING_WARN, "members", row->holder, STOP_TEXT_UNCONFIRMED_ADVICE,
                     "it has not confirmed the stop: its controller may still run");
    if (row->retired)
        findings_add(f, FINDING_WARN, "members", NULL, stop_text_retired_advice(row, advice, sizeof advice),
                     "%s", stop_text_retired(row, text, sizeof text));
}

static void check_failover(const struct doctor_facts *facts, struct findings *f)
{
    const struct doctor_database *d = &facts->database;
    const struct lease_warning_facts warning_facts = {
        .context = doctor_member_context(facts),
        .members = d->members,
        .member_count = d->member_count,
        .failover_ms = lease_timing_failover_ns(&facts->config->timing) / LEASE_NS_PER_MS,
        .hold_until = d->on_hold ? "" : NULL};
    struct lease_warnings warnings = {0};

    lease_warnings_add_failover(&warning_facts, &warnings);
    if (warnings.count > 0)
        findings_add(f, FINDING_WARN, "members", NULL, warnings.list[0].advice, "%s", warnings.list[0].text);
}

/* This host's sidecar leads, whether or not it may write its row. */
static bool leads_here(const struct doctor_facts *facts, const struct rows_member *m)
{
    const struct doctor_host *h = &facts->host;

    return doctor_sidecar_leads(h) && strcmp(m->member.name, facts->config->member) == 0;
}

static bool holder_is_unwatched(const struct doctor_facts *facts)
{
    const struct doctor_database *d = &facts->database;
    const struct member_context context = doctor_member_context(facts);

    return member_status_leader_unknown(&context, d->members, d->member_count);
}

/* A name with a typo ranks no host, and nothing else would show that. */
static void check_prefer(const struct doctor_facts *facts, struct findings *f)
{
    const struct doctor_database *d = &facts->database;
    const struct config_list *prefer = &facts->config->prefer;

    for (size_t i = 0; i < prefer->count; i++) {
        const struct rows_member *m = d->members;

        while (m < d->members + d->member_count && strcmp(m->member.name, prefer->text[i]) != 0)
            m++;
        if (m == d->members + d->member_count)
            findings_add(f, FINDING_WARN, "members", prefer->text[i],
                         "write the name as galera-lease list shows it, or enable that host",
                         "prefer names it, but there is no such member");
        else if (m->member.priority != 0 &&
                 m->member.priority != config_listed_priority(prefer, prefer->text[i]))
            findings_add(f, FINDING_WARN, "members", prefer->text[i],
                         "set the same prefer on all hosts, and reload",
                         "it does not have the rank that prefer gives it here");
    }
}

void doctor_check_members(const struct doctor_facts *facts, struct findings *f)
{
    const struct doctor_database *d = &facts->database;
    const struct rows_member *leader = NULL;
    size_t alive_count = 0, unwatched_count = 0;

    if (!d->connected || !d->lease_found)
        return;
    for (size_t i = 0; i < d->member_count; i++) {
        const struct rows_member *m = &d->members[i];

        check_member(facts, m, f);
        unwatched_count += is_alive(facts, m) && m->pace == ROWS_PACE_UNKNOWN && !leads_here(facts, m);
        alive_count += is_alive(facts, m);
        if ((member_state_char(facts, m) == 'l' || leads_here(facts, m)) && d->row.state != LEASE_ROW_FREE &&
            strcmp(d->row.holder, m->member.name) == 0)
            leader = m;
    }
    check_prefer(facts, f);
    if (rows_lease_is_barred(&d->row)) {
        check_bar(&d->row, f);
        return;
    }
    if (d->freshness.stale_ms > 0)
        return; /* stale rows do not show who is alive: doctor_check_current_stall() reports that */
    if (unwatched_count > 0)
        findings_add(f, FINDING_SKIP, "members", NULL, NULL,
                     "it is unknown whether %zu member(s) are alive: check again with a longer --timeout",
                     unwatched_count);
    if (leader)
        findings_add(f, FINDING_OK, "members", NULL, NULL,
                     "%s leads with epoch %" PRIu64 "; %zu member(s) alive", leader->member.name,
                     d->row.version.epoch, alive_count - unwatched_count);
    else if (holder_is_unwatched(facts))
        findings_add(f, FINDING_WARN, "members", NULL, "check again with a longer --timeout",
                     "it is unknown whether %s still leads: no heartbeat came within the time limit",
                     d->row.holder);
    else
        report_no_leader(facts, alive_count, f);
    check_failover(facts, f);
}
