#include "cli/check/facts.h"

#include <string.h>
#include <strings.h>

#include "database/schema/schema.h"

const char *doctor_node_value(const struct doctor_node *n, const char *name)
{
    for (size_t i = 0; i < n->value_count; i++)
        if (strcasecmp(n->values[i].name, name) == 0) /* the case of some status names varies */
            return n->values[i].text;
    return "";
}

bool doctor_node_value_is(const struct doctor_node *n, const char *name, const char *text)
{
    return strcmp(doctor_node_value(n, name), text) == 0;
}

bool doctor_node_usable(const struct doctor_facts *facts, const struct doctor_node *n)
{
    if (!n->reached || n->server.schema != SCHEMA_VERSION || !n->server.writable ||
        n->unusable_error == WORKER_ERROR_OTHER_CLUSTER)
        return false;
    if (!n->server.galera)
        return facts->config->standalone;
    return n->server.primary && n->server.synced && !doctor_node_value_is(n, "wsrep_ready", "OFF") &&
           (doctor_node_value_is(n, "wsrep_reject_queries", "NONE") ||
            doctor_node_value_is(n, "wsrep_reject_queries", ""));
}

bool doctor_any_node_usable(const struct doctor_facts *facts)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (doctor_node_usable(facts, &facts->nodes[i]))
            return true;
    return false;
}

bool doctor_nodes_are_comparable(const struct doctor_node *a, const struct doctor_node *b)
{
    return a->catalog.read && b->catalog.read && a->server.server == b->server.server &&
           strcmp(a->server.cluster, b->server.cluster) == 0 &&
           a->catalog.schema.revision == b->catalog.schema.revision;
}

bool doctor_failure_stops_routines(const struct doctor_failure *failure)
{
    return answer_system_table_broken(failure->error) || failure->error == ER_NO_SUCH_USER;
}

bool doctor_knows(const struct doctor_facts *facts, enum doctor_part part)
{
    return facts->database.connected && !facts->database.unknown[part].text[0] &&
           (part != DOCTOR_PART_SCHEMA || facts->database.schema);
}

uint64_t doctor_ttl_ms(const struct doctor_facts *facts)
{
    return facts->config->timing.ttl_ns / LEASE_NS_PER_MS;
}

struct member_context doctor_member_context(const struct doctor_facts *facts)
{
    return (struct member_context){
        .row = &facts->database.row, .ttl_ms = doctor_ttl_ms(facts), .freshness = facts->database.freshness};
}

bool doctor_sidecar_responds(const struct doctor_host *h)
{
    return h->sidecar_running && h->status_fresh;
}

bool doctor_sidecar_leads(const struct doctor_host *h)
{
    return doctor_sidecar_responds(h) && strcmp(h->role, "leader") == 0;
}

bool doctor_role_is_unknown(const struct doctor_host *h)
{
    return (h->sidecar_running || h->status_unknown) && !h->status_fresh;
}
