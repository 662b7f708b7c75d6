/* File sync (R18): would the next leader get the current files? */
#include <stdlib.h>

#include "cli/check/check.h"
#include "database/sql/version.h"
#include "report/sync_cost.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/strbuf.h"

#define TOPIC      "sync"
#define PACKET_MIN (1 << 20)

static void check_packet_size(const struct check_facts *facts, struct findings *f)
{
    FACTS_FOREACH_NODE (n, facts) {
        const char *size = facts_node_value(n, "max_allowed_packet");

        if (size[0] && strtoull(size, NULL, 10) < PACKET_MIN)
            findings_add(f, FINDING_FAIL, TOPIC, n->endpoint, "set max_allowed_packet to at least 1M",
                         "max_allowed_packet is %s bytes: files cannot be stored through this node", size);
    }
}

/*
 * Does the local sidecar publish that a configured path is not stored? Then the lease's report has that
 * finding. A sidecar that is stopped, or was not reloaded, does not know the path.
 */
static bool publishes_unstored_path(const struct check_facts *facts)
{
    const struct database_facts *d = &facts->database;

    for (size_t i = 0; facts->host.status.fresh && i < d->member_count; i++)
        if (strcmp(d->members[i].member.name, facts->config->member) == 0)
            return member_detail_has(&d->members[i].detail, CONDITION_SEED);
    return false;
}

static void check_this_host(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;
    const struct sync_facts *s = &facts->sync;

    if (d->files.mode == SYNC_MODE_UNKNOWN)
        findings_add(f, FINDING_SKIP, TOPIC, NULL, NULL, "the state of the stored files cannot be read");
    if (d->files.mode == SYNC_MODE_OFF)
        return;
    if (s->key_forbidden)
        findings_add(f, FINDING_SKIP, TOPIC, s->key_file, NULL,
                     "this user may not read it: run check as the sidecar's user");
    if (s->key_problem.text[0])
        findings_add(f, FINDING_FAIL, TOPIC, NULL, s->key_problem.remedy, "%s", s->key_problem.text);
    if (s->head == SYNC_HEAD_WRONG_KEY)
        findings_add(
            f, FINDING_FAIL, TOPIC, s->key_file,
            advise("copy the key file from the leader with scp -p. If that key is lost: {files seed}"),
            "the stored files were encrypted with another key, so this member is not eligible");
    if (s->head == SYNC_HEAD_DAMAGED)
        findings_add(f, FINDING_FAIL, TOPIC, NULL, advise("run {files seed} on the host that led last"),
                     "the head of the stored files is damaged or forged, so no other host can get them");
    if (s->unconfigured_paths)
        findings_add(f, FINDING_FAIL, TOPIC, NULL, advise(SYNC_SUMMARY_JOIN_REMEDY),
                     "the lease syncs %s, but the option sync of this host lacks it", s->unconfigured_paths);
    if (s->unstored_paths && !publishes_unstored_path(facts))
        findings_add(f, FINDING_WARN, TOPIC, NULL, advise("run {enable --sync PATH} on the leader"),
                     "the option sync has %s, but the stored files lack it: it does not move with the lease",
                     s->unstored_paths);
}

static void check_hazard(const struct config *c, const struct hazard_facts *h, struct findings *f)
{
    _cleanup_(freep) char *remedy = heap_format("on the leader, then on each other host: ");

    if (h->adds_path)
        heap_append(&remedy, "galera-lease enable --lease %s ", c->name);
    for (size_t i = 0; i < h->change_count; i++)
        heap_append(&remedy, "%s%s", i == 0 ? "" : h->adds_path ? " " : ", and ", h->changes[i]);
    if (!h->adds_path)
        heap_append(&remedy, advise(" in %s, and run {enable}"), c->file);
    findings_add(f, FINDING_FAIL, TOPIC, NULL, remedy, "%s", h->reason);
}

static void check_disk(const struct check_facts *facts, struct findings *f)
{
    const struct sync_facts *s = &facts->sync;

    if (s->seed_problem.text[0])
        findings_add(f, FINDING_FAIL, TOPIC, NULL, s->seed_problem.remedy, "%s", s->seed_problem.text);
    if (facts->database.files.mode == SYNC_MODE_OFF)
        return;
    HEAP_FOREACH (h, s->hazards, s->hazard_count)
        check_hazard(facts->config, h, f);
    if (s->search_problem.text[0])
        findings_add(f, s->key_forbidden ? FINDING_SKIP : FINDING_WARN, TOPIC, NULL,
                     s->key_forbidden ? NULL : s->search_problem.remedy,
                     "it is unknown whether the synced paths hold a database: %s", s->search_problem.text);
}

/* Skips REVIEW_NO_START, because the sidecar itself reports what keeps it from starting the controller. */
static void check_access(const struct review *review, struct findings *f)
{
    for (enum review_topic topic = 0; topic < REVIEW_TOPICS; topic++) {
        const struct problem *p = &review->topics[topic];

        if (!p->text[0] || topic == REVIEW_NO_START)
            continue;
        if (topic == REVIEW_UNKNOWN)
            findings_add(f, FINDING_SKIP, TOPIC, NULL, NULL, "the access to the synced files is unknown: %s",
                         p->text);
        else if (topic == REVIEW_PARENTS)
            findings_add(f, FINDING_NOTE, TOPIC, NULL, p->remedy, "%s", p->text);
        else
            findings_add(f, topic == REVIEW_USER_ATTRIBUTES ? FINDING_WARN_EXIT_0 : FINDING_WARN, TOPIC, NULL,
                         p->remedy, "%s", p->text);
    }
}

static void describe_head(const struct check_facts *facts, const struct lease_report *report,
                          struct findings *f)
{
    const struct database_facts *d = &facts->database;
    char text[SYNC_SUMMARY_TEXT_SIZE], cost[2 * SYNC_SUMMARY_TEXT_SIZE];

    if (d->files.mode != SYNC_MODE_ON)
        return;
    sync_summary_describe(&d->files, text);
    sync_cost_describe(&d->files, &d->row, facts_member_context(facts).freshness.stale_ms, cost);
    if (d->files.busiest[0])
        strbuf_append_or_cut(cost, sizeof cost, "; the busiest file is %s", d->files.busiest);
    bool healthy = !d->files.torn && !report_has(report, REPORT_SYNC_UNSTORED);

    if (healthy)
        findings_add(f, FINDING_OK, TOPIC, NULL, NULL, "%s; %s", text, cost);
    else if (d->files.usage.known) /* else it adds nothing to the warning */
        findings_add(f, FINDING_NOTE, TOPIC, NULL, NULL, "%s", cost);
}

void check_sync(const struct check_facts *facts, const struct lease_report *report, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    if (facts->config->sync.count > 0)
        check_this_host(facts, f);
    else if (d->row.syncs)
        findings_add(f, FINDING_FAIL, TOPIC, NULL, advise(SYNC_SUMMARY_JOIN_REMEDY),
                     "the lease syncs files, but this host lacks the option sync: it cannot take over");
    else
        return;
    check_disk(facts, f);
    check_packet_size(facts, f);
    check_access(&facts->sync.access, f);
    describe_head(facts, report, f);
}
