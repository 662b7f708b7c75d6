/* What a quick ttl gives (R15.23). The members report why a running lease does not use it. */
#include "cli/check/check.h"
#include "report/takeover.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"

static double seconds(uint64_t ns)
{
    return (double)ns / 1e9;
}

/* 0: not known. */
static uint64_t longest_pause_ns(const struct check_facts *facts)
{
    uint64_t longest_ns = 0, ns;

    FACTS_FOREACH_NODE (n, facts)
        if (n->reached && n->server.galera && check_node_death_stall_ns(facts_provider_options(n), &ns))
            longest_ns = max_u64(longest_ns, ns);
    return longest_ns;
}

char *check_describe_quick_ttl(const struct check_facts *facts)
{
    const struct lease_timing t = lease_timing_shortest(&facts->config->timing);
    uint64_t failover_ns = lease_timing_watch_ns(t.ttl_ns) + t.poll_ns, pause_ns = longest_pause_ns(facts);

    return heap_format(
        "a failover takes about %.1f s. If the lost host has a database node, it takes %s. The leader "
        "rides out a pause of up to %.1f s, or a somewhat shorter cut of its network. A fence has %s",
        seconds(failover_ns),
        pause_ns == 0 ? "at least as long as Galera's pause"
                      : FORMAT(32, "about %.1f s", seconds(max_u64(failover_ns, pause_ns))),
        seconds(lease_timing_silence_ns(&t)), FORMAT_DURATION(t.kill_budget_ns));
}

const char *check_quick_ttl_obstacle(const struct check_facts *facts, bool can_pulse)
{
    const struct config *c = facts->config;
    uint64_t size = 0;

    if (c->standalone || c->stall_timeout_ns < c->timing.ttl_ns)
        return "stall_timeout is shorter than the ttl, or the server is standalone";
    FACTS_FOREACH_NODE (n, facts)
        size = max_u64(size, n->reached ? n->view.size : 0);
    if (size != 0 && size < 3)
        return "the cluster has fewer than three nodes";
    return can_pulse ? NULL : "this host cannot pulse on each node";
}

static bool has_quick_standby(const struct check_facts *facts)
{
    const struct database_facts *d = &facts->database;
    const struct member_context context = facts_member_context(facts);
    uint64_t limit_ms = lease_timing_quick_failover_ns(&facts->config->timing) / LEASE_NS_PER_MS;

    for (size_t i = 0; i < d->member_count; i++)
        if (takeover_judge_standby(&context, &d->members[i], limit_ms) == TAKEOVER_READY)
            return true;
    return false;
}

void check_quick_ttl(const struct check_facts *facts, struct findings *f)
{
    const struct lease_timing *t = &facts->config->timing;

    if (t->quick_ttl_ns == 0 || !facts->database.lease_found || facts->database.row.state != LEASE_ROW_HELD ||
        !facts_know(facts, FACTS_PART_MEMBERS))
        return;
    _cleanup_(freep) char *text = check_describe_quick_ttl(facts);

    if (has_quick_standby(facts))
        findings_add(f, FINDING_OK, "times", NULL, NULL, "with quick_ttl %s, %s",
                     FORMAT_DURATION(t->quick_ttl_ns), text);
    else
        findings_add(f, FINDING_NOTE, "times", NULL, NULL,
                     "no standby is ready to use quick_ttl %s now, so the ttl of %s holds",
                     FORMAT_DURATION(t->quick_ttl_ns), FORMAT_DURATION(t->ttl_ns));
}
