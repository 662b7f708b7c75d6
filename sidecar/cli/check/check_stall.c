/* The cause of a write stall, a lagging node, and a pulse that cannot be read. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "util/advice.h"
#include "util/macro.h"
#include "util/parse.h"

static void check_pulse(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;

    if (d->row.marked && d->row.pulse == 0)
        findings_add(f, FINDING_FAIL, "stall", d->endpoint,
                     advise("run {init}: it repairs the pulse table and the rights"),
                     "the pulse cannot be read, so this member cannot take over from a dead leader");
}

/* A node that is not synced asks for no flow control, so it holds nobody up. */
static bool read_position(const struct node_facts *n, uint64_t *ret)
{
    return n->reached && n->server.primary && n->server.synced &&
           parse_u64(facts_node_value(n, "wsrep_last_committed"), ret) == 0;
}

static bool asks_for_pause(const struct node_facts *n)
{
    return facts_node_value_is(n, "wsrep_flow_control_requested", "true");
}

/*
 * The cluster waits for the node that has committed least. A schema change blocks all nodes at one position,
 * and each of them may ask for a pause.
 */
void check_describe_stall_cause(const struct check_facts *facts, char *buf, size_t size)
{
    const struct node_facts *slowest = NULL;
    uint64_t position, lowest = UINT64_MAX, highest = 0;
    bool paused_by_other = false, all_ask = true;

    buf[0] = '\0';
    FACTS_FOREACH_NODE (n, facts) {
        if (!read_position(n, &position))
            continue;
        if (!slowest || position < lowest ||
            (position == lowest && asks_for_pause(n) && !asks_for_pause(slowest)))
            slowest = n;
        lowest = min_u64(lowest, position);
        highest = max_u64(highest, position);
        all_ask = all_ask && asks_for_pause(n);
        paused_by_other = paused_by_other || facts_node_value_is(n, "wsrep_flow_control_active", "true");
    }
    if (!slowest)
        return;
    if (asks_for_pause(slowest) && facts->node_count == 1)
        snprintf(buf, size,
                 "; the node %s (%s) asks for a pause. In a schema change all nodes may: run check on the "
                 "other hosts",
                 slowest->server.node_name, slowest->endpoint);
    else if (asks_for_pause(slowest) && (lowest < highest || !all_ask))
        snprintf(buf, size, "; the node %s (%s) has paused the cluster with flow control",
                 slowest->server.node_name, slowest->endpoint);
    else if (lowest < highest)
        snprintf(buf, size, "; the node %s (%s) is %" PRIu64 " write set(s) behind",
                 slowest->server.node_name, slowest->endpoint, highest - lowest);
    else if (paused_by_other && !all_ask)
        snprintf(buf, size,
                 "; a node that this host does not reach has paused the cluster with flow control");
    else if (facts->node_count > 1)
        snprintf(buf, size, "; no node that answers is behind the others, as in a schema change");
}

void check_current_stall(const struct check_facts *facts, struct findings *f)
{
    check_pulse(facts, f);
    if (facts->database.freshness.stale_ms > 0)
        return;
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].freshness.stale_ms > 0)
            findings_add(f, FINDING_WARN, "stall", facts->nodes[i].endpoint, FRESHNESS_REMEDY,
                         "this node is behind: its last write of the lease is %" PRIu64 " s old",
                         facts->nodes[i].freshness.stale_ms / 1000);
}
