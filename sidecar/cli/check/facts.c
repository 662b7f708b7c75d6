#include "cli/check/facts.h"

#include <string.h>
#include <strings.h>

#include "database/link/remedy.h"
#include "database/schema/schema.h"
#include "util/heap.h"

#define REPEAT_REMEDY "run check again. If this stays, look for a lock or an overload: SHOW PROCESSLIST"

static void node_deinit(struct node_facts *n)
{
    HEAP_FOREACH (value, n->values, n->value_count) {
        free(value->name);
        free(value->text);
    }
    free(n->values);
    heap_free_texts(n->catalog.grants, n->catalog.grant_count);
}

static void database_deinit(struct database_facts *d)
{
    HEAP_FOREACH (table, d->tables, d->table_count) {
        free(table->name);
        free(table->engine);
    }
    free(d->tables);
    free(d->members);
    free(d->http_unreachable);
    free(d->unproven_fences);
}

static void host_deinit(struct host_facts *h)
{
    shape_problems_deinit(&h->shape);
    rival_units_deinit(&h->rivals);
    free(h->last_output);
    free(h->units);
    free(h->tracked);
}

static void sync_deinit(struct sync_facts *s)
{
    HEAP_FOREACH (hazard, s->hazards, s->hazard_count) {
        free(hazard->reason);
        heap_free_texts(hazard->changes, hazard->change_count);
    }
    free(s->hazards);
    free(s->unstored_paths);
    free(s->unconfigured_paths);
}

void facts_deinit(struct check_facts *facts)
{
    for (size_t i = 0; i < facts->node_count; i++)
        node_deinit(&facts->nodes[i]);
    database_deinit(&facts->database);
    host_deinit(&facts->host);
    sync_deinit(&facts->sync);
    free(facts->certificates);
    memset(facts, 0, sizeof *facts);
}

void facts_copy_readings(struct node_facts *to, const struct node_facts *from)
{
    HEAP_FOREACH (value, from->values, from->value_count)
        *HEAP_ADD(to->values, to->value_count) =
            (struct node_value){heap_printable(value->name), heap_printable(value->text)};
    to->sample_count = from->sample_count;
    memcpy(to->samples, from->samples, sizeof to->samples);
    to->view = from->view;
}

void facts_copy_node(struct node_facts *to, const struct node_facts *from)
{
    const char *endpoint = to->endpoint;

    *to = *from;
    to->endpoint = endpoint;
    to->values = NULL;
    to->catalog.grants = NULL;
    to->value_count = to->catalog.grant_count = 0;
    facts_copy_readings(to, from);
    for (size_t i = 0; i < from->catalog.grant_count; i++)
        *HEAP_ADD(to->catalog.grants, to->catalog.grant_count) = heap_printable(from->catalog.grants[i]);
}

void facts_set_read_failure(struct problem *ret, unsigned error, enum answer_stage stage, const char *text)
{
    bool timed_out = error == 0 || error == ER_LOCK_WAIT_TIMEOUT || error == ER_STATEMENT_TIMEOUT ||
                     (error == CR_SERVER_LOST && stage != ANSWER_STAGE_CONNECT);

    const char *remedy = timed_out ? REPEAT_REMEDY : remedy_at(stage, error);

    problem_set(ret, "%s\n%s", text, remedy ?: "run check again");
    ret->code = error;
}

const char *facts_node_value(const struct node_facts *n, const char *name)
{
    for (size_t i = 0; i < n->value_count; i++)
        if (strcasecmp(n->values[i].name, name) == 0) /* the case of some status names varies */
            return n->values[i].text;
    return "";
}

const char *facts_provider_options(const struct node_facts *n)
{
    return facts_node_value(n, "wsrep_provider_options");
}

bool facts_node_value_is(const struct node_facts *n, const char *name, const char *text)
{
    return strcmp(facts_node_value(n, name), text) == 0;
}

bool facts_node_usable(const struct check_facts *facts, const struct node_facts *n)
{
    if (!n->reached || n->server.schema != SCHEMA_VERSION || schema_age_is_unusable(n->server.schema_age) ||
        !n->server.writable || n->unusable.code == WORKER_ERROR_OTHER_CLUSTER)
        return false;
    if (!n->server.galera)
        return facts->config->standalone;
    return n->server.primary && n->server.synced && !facts_node_value_is(n, "wsrep_ready", "OFF") &&
           (facts_node_value_is(n, "wsrep_reject_queries", "NONE") ||
            facts_node_value_is(n, "wsrep_reject_queries", ""));
}

bool facts_any_node_usable(const struct check_facts *facts)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts_node_usable(facts, &facts->nodes[i]))
            return true;
    return false;
}

bool facts_nodes_are_comparable(const struct node_facts *a, const struct node_facts *b)
{
    return a->catalog.read && b->catalog.read && a->server.server == b->server.server &&
           strcmp(a->server.cluster, b->server.cluster) == 0 &&
           a->catalog.schema.revision == b->catalog.schema.revision;
}

bool facts_failure_stops_routines(const struct problem *failure)
{
    return answer_system_table_broken(failure->code) || failure->code == ER_NO_SUCH_USER;
}

bool facts_know(const struct check_facts *facts, enum facts_part part)
{
    return facts->database.connected && !facts->database.unknown[part].text[0] &&
           (part != FACTS_PART_SCHEMA || facts->database.schema);
}

bool facts_know_all_nodes(const struct check_facts *facts)
{
    FACTS_FOREACH_NODE (n, facts)
        if (n->unknown.text[0])
            return false;
    return true;
}

uint64_t facts_ttl_ms(const struct check_facts *facts)
{
    return facts->config->timing.ttl_ns / LEASE_NS_PER_MS;
}

struct member_context facts_member_context(const struct check_facts *facts)
{
    return (struct member_context){
        .row = &facts->database.row, .ttl_ms = facts_ttl_ms(facts), .freshness = facts->database.freshness};
}

bool facts_sidecar_leads(const struct host_facts *h)
{
    return h->status.fresh && strcmp(h->status.role, "leader") == 0;
}

bool facts_role_is_unknown(const struct host_facts *h)
{
    return (h->status.exists || h->status.unreadable) && !h->status.fresh;
}
