/* Judges the routines and grants of each node, and compares the nodes. */
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "database/link/remedy.h"
#include "database/schema/schema.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/heap.h"
#include "util/macro.h"

static const char *node_name(const struct node_facts *n)
{
    return n->server.node_name[0] ? n->server.node_name : n->endpoint;
}

/*
 * Advises init on the node's own host. init repairs only the node that it logs in to, and an administrator
 * can seldom log in from another host.
 */
static char *format_init_remedy(const struct node_facts *n)
{
    const char *socket = facts_node_value(n, "socket");

    if (starts_with(n->endpoint, "unix:"))
        return heap_format(advise("run {init} --socket %s"), n->endpoint + strlen("unix:"));
    return heap_format(advise("on the host of %s, run {init} --socket %s"), node_name(n),
                       socket[0] ? socket : "PATH");
}

/* ---- one node ---- */

/*
 * An outdated part is a warning, as the lease still works. A missing one is a failure: a takeover may need
 * it.
 */
static void check_objects(const struct schema_inventory *r, struct findings *f)
{
    if (r->lacks_list)
        check_add_for_init(f, FINDING_FAIL, "schema",
                           "routines or their grants are missing, even list_objects, which would name them");
    else if (!r->known)
        check_add_for_init(
            f, FINDING_WARN_EXIT_0, "schema",
            "the schema records no revision, or the account may not read that: its parts are not checked");
    if (r->missing_count > 0)
        check_add_for_init(f, FINDING_FAIL, "schema", "%u part(s) are missing: %s", r->missing_count,
                           r->missing);
    if (r->outdated_count > 0)
        check_add_for_init(f, FINDING_WARN, "schema",
                           "%u part(s) are from an earlier version of galera-lease: %s", r->outdated_count,
                           r->outdated);
}

/* check_unknown() reports the other failures. */
static void check_routines_run(const struct problem *failure, struct findings *f)
{
    const char *remedy = remedy_for_server_fault(failure->code);

    if (!facts_failure_stops_routines(failure))
        return;
    struct check_finding *added =
        findings_add(f, FINDING_FAIL, "schema", NULL, remedy ?: advise(CHECK_INIT_REMEDY),
                     "our routines cannot run, and a takeover and guard() need them: %s (error %u)",
                     failure->text, failure->code);

    added->needs_init = !remedy;
}

static void check_catalog(const struct check_facts *facts, const struct node_facts *n, struct findings *f)
{
    const struct catalog_facts *c = &n->catalog;

    if (n->server.schema == WORKER_SCHEMA_NONE) {
        check_add_for_init(f, FINDING_FAIL, "schema",
                           "there is no schema galera_lease, or the account may not see it");
        return;
    }
    if (c->schema_failure.text[0])
        check_routines_run(&c->schema_failure, f);
    else
        check_objects(&c->schema, f);
    if (!c->grants_failure.text[0])
        check_grants(facts, n, f);
}

/* ---- all nodes ---- */

/* Reports schema parts that differ between two nodes. Either may be wrong, so the remedy names both. */
static void compare_texts(const struct node_facts *first, const struct node_facts *n, struct findings *f)
{
    const struct schema_part *parts = schema_texts[n->server.server].parts;
    const uint32_t *ours = n->catalog.schema.checksums, *theirs = first->catalog.schema.checksums;
    _cleanup_(freep) char *names = NULL;

    for (size_t i = 0; parts[i].sql; i++)
        if (ours[i] && theirs[i] && ours[i] != theirs[i])
            heap_append(&names, "%s%s%s", names ? ", " : "",
                        parts[i].kind == SCHEMA_PART_ACCOUNT ? "the grants of " : "", parts[i].name);
    if (!names)
        return;
    _cleanup_(freep) char *remedy = format_init_remedy(n);
    _cleanup_(freep) char *second_remedy = format_init_remedy(first);

    heap_append(&remedy, " (if that changes nothing: %s)", second_remedy);
    findings_add(f, FINDING_FAIL, "schema", n->endpoint, remedy,
                 "it differs from %s, so a takeover or guard() may fail on one of them: %s", node_name(first),
                 names);
}

static void compare_with_first(const struct check_facts *facts, const struct node_facts *n,
                               struct findings *f)
{
    for (const struct node_facts *first = facts->nodes; first < n; first++)
        if (facts_nodes_are_comparable(first, n) && first->catalog.schema.known) {
            compare_texts(first, n, f);
            return;
        }
}

static bool has_finding(const struct findings *f, const struct check_finding *wanted)
{
    for (size_t i = 0; i < f->count; i++)
        if (strcmp(f->list[i].text, wanted->text) == 0)
            return true;
    return false;
}

static bool all_nodes_have(const struct check_facts *facts, const struct findings *by_node,
                           const struct check_finding *wanted)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].catalog.read && !has_finding(&by_node[i], wanted))
            return false;
    return true;
}

/* Does @n lack a table that another node has? Then init is no remedy: it would create the table empty. */
static bool has_lost_table(const struct check_facts *facts, const struct node_facts *n)
{
    FACTS_FOREACH_NODE (other, facts)
        if (facts_nodes_are_comparable(n, other) && !other->catalog.schema_failure.text[0] &&
            other->catalog.schema.missing_tables < n->catalog.schema.missing_tables)
            return true;
    return false;
}

static void add_for_node(const struct check_facts *facts, const struct node_facts *n,
                         const struct check_finding *one, struct findings *f)
{
    _cleanup_(freep) char *init_there = one->needs_init ? format_init_remedy(n) : NULL;
    const char *remedy = init_there ?: one->remedy;

    if (one->level == FINDING_FAIL && has_lost_table(facts, n))
        remedy = "if this stays, that node has lost data, and needs a full state transfer: stop it, "
                 "remove its grastate.dat and start it again";
    findings_add(f, one->level, one->topic, n->endpoint, remedy, "%s", one->text);
}

void check_catalogs(const struct check_facts *facts, bool merge, struct findings *f)
{
    struct findings by_node[CONFIG_ENDPOINTS_MAX] = {};

    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].catalog.read)
            check_catalog(facts, &facts->nodes[i], &by_node[i]);
    for (size_t i = 0; i < facts->node_count; i++) {
        FINDINGS_FOREACH (one, &by_node[i])
            if (!merge || !all_nodes_have(facts, by_node, one))
                add_for_node(facts, &facts->nodes[i], one, f);
            else if (!has_finding(f, one))
                findings_add(f, one->level, one->topic, NULL, one->remedy, "%s", one->text);
        compare_with_first(facts, &facts->nodes[i], f);
    }
    for (size_t i = 0; i < facts->node_count; i++)
        findings_deinit(&by_node[i]);
}
