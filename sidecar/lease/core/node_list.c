/* The node list (R15). A survey of the endpoints builds it, and each round of pulses uses it. */
#include "lease/core/internal.h"

static bool node_list_equal(const struct lease_node_list *a, const struct lease_node_list *b)
{
    return a->endpoints == b->endpoints && a->view == b->view &&
           memcmp(a->instance, b->instance, sizeof a->instance) == 0;
}

static bool pulses_enabled(const struct lease *l)
{
    return l->config.settings.stall_timeout_ns != 0 && l->config.endpoint_count != 0 && l->all_read_pulse;
}

/* Does the next write mark the row as one that pulses may extend? */
bool node_list_should_mark(const struct lease *l)
{
    return pulses_enabled(l) && l->survey.result.endpoints != 0;
}

static void set_survey_result(struct lease *l, const struct lease_node_list *node_list)
{
    if (!node_list_equal(&l->survey.result, node_list))
        l->op.confirms_node_list = false; /* the write under way was sent before this survey ended */
    l->survey.result = *node_list;
}

static void use_node_list(struct lease *l, const struct lease_node_list *node_list)
{
    if (l->probe.pulse && !node_list_equal(&l->node_list, node_list))
        l->probe = (struct lease_probe){};
    l->node_list = *node_list;
}

/*
 * Starts to use the survey's node list once the database confirms a write that we sent after the survey. A
 * node that has left the cluster gets no pulses, so a follower that reads there may think that the lease has
 * expired. Our write has changed the row's version, so that follower's compare-and-set fails.
 */
void node_list_apply_confirmed_write(struct lease *l, const struct lease_op *op)
{
    if (!op->wanted.marked)
        node_list_drop(l);
    else if (op->confirms_node_list)
        use_node_list(l, &l->survey.result);
}

void node_list_drop(struct lease *l)
{
    use_node_list(l, &(struct lease_node_list){});
}

/*
 * Drops the node list and the survey's result. Call after the database has denied a write: pulses must not
 * extend a lease that we are not allowed to write. Without a survey result, the next write does not mark the
 * row for pulses. That helps if only the mark was denied.
 */
void node_list_drop_with_survey(struct lease *l)
{
    node_list_drop(l);
    set_survey_result(l, &(struct lease_node_list){});
}

/*
 * Translates @old to the new endpoint indexes. Returns an empty node list if one of its endpoints is gone,
 * because pulses must reach every node.
 */
static struct lease_node_list renumber(const struct lease_node_list *old, const struct lease_event *e)
{
    struct lease_node_list node_list = {.view = old->view};

    if ((old->endpoints & ~e->endpoints.kept) != 0)
        return (struct lease_node_list){};
    for (uint32_t i = 0; i < LEASE_ENDPOINTS_MAX; i++) {
        uint32_t index = (uint32_t)(e->endpoints.indexes >> i * LEASE_INDEX_BITS) % LEASE_ENDPOINTS_MAX;

        if (old->endpoints & 1u << i) {
            node_list.endpoints |= 1u << index;
            node_list.instance[index] = old->instance[i];
        }
    }
    return node_list;
}

/*
 * The list of endpoints has changed. Renumbers the node list instead of dropping it, so that pulses go on: a
 * new node list needs a confirmed write, and a write stall allows none.
 */
void node_list_apply_endpoints(struct lease *l, const struct lease_event *e)
{
    l->config.endpoint_count = (uint32_t)min_u64(e->endpoints.count, LEASE_ENDPOINTS_MAX);
    l->node_list = renumber(&l->node_list, e);
    l->survey = (struct lease_survey){.result = renumber(&l->survey.result, e)};
    l->probe = (struct lease_probe){};
}

/* Returns the probe's id. */
uint32_t node_list_emit_probe(struct lease *l, struct lease_commands *out, uint32_t endpoints, bool pulse)
{
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_PROBE);

    c->probe.id = lease_next_id(l);
    c->probe.endpoints = endpoints;
    c->probe.pulse = pulse;
    if (pulse)
        c->probe.nonce = l->own.nonce;
    quick_open_count(l, pulse ? c->probe.id : 0);
    return c->probe.id;
}

void node_list_send_probe(struct lease *l, struct lease_commands *out, uint32_t endpoints, bool pulse)
{
    uint32_t id = node_list_emit_probe(l, out, endpoints, pulse);

    l->probe =
        (struct lease_probe){.id = id, .pulse = pulse, .waiting = endpoints, .sent_fast_ns = l->now.fast_ns};
    l->survey.partial = (struct lease_node_list){};
}

/* Gives up the running survey, and makes the next one due. */
void node_list_survey_anew(struct lease *l)
{
    l->probe = (struct lease_probe){};
    l->survey.sent_fast_ns = 0;
}

static void end_survey(struct lease *l, bool complete)
{
    if (!complete && l->survey.result.endpoints != 0)
        l->survey.sent_fast_ns = 0; /* the survey asked only the known nodes: ask all endpoints now */
    set_survey_result(l, complete ? &l->survey.partial : &(struct lease_node_list){});
    l->survey.partial = (struct lease_node_list){};
    l->probe = (struct lease_probe){};
}

/* Returns the number of different nodes. Two endpoints may lead to one node, as behind a proxy. */
static uint32_t add_node(struct lease_node_list *node_list, uint32_t endpoint, uint64_t instance)
{
    uint32_t nodes = 0;
    bool listed = false;

    for (uint32_t i = 0; i < LEASE_ENDPOINTS_MAX; i++) {
        nodes += node_list->instance[i] != 0;
        listed = listed || node_list->instance[i] == instance;
    }
    if (listed)
        return nodes;
    node_list->endpoints |= 1u << endpoint;
    node_list->instance[endpoint] = instance;
    return nodes + 1;
}

static void apply_survey_result(struct lease *l, const struct lease_event *e)
{
    struct lease_node_list *partial = &l->survey.partial;
    bool ok = e->probe.ok && e->probe.instance != 0;
    uint32_t bit = 1u << e->probe.endpoint;

    if (ok)
        l->offer_endpoints = e->probe.pulse != 0 ? l->offer_endpoints | bit : l->offer_endpoints & ~bit;
    quick_watch_apply_survey(l, e);
    if (ok && e->probe.view > partial->view)
        *partial = (struct lease_node_list){.view = e->probe.view};
    /*
     * The survey is complete once it has found as many nodes as the cluster size. That size includes
     * arbitrators (garbd), but we do not subtract them. If one had left, we would expect too few nodes, and
     * miss a data node.
     */
    bool complete = ok && e->probe.view == partial->view &&
                    add_node(partial, e->probe.endpoint, e->probe.instance) == e->probe.size;

    if (complete || l->probe.waiting == 0)
        end_survey(l, complete);
}

/*
 * R38.9: takes the result of an earlier sidecar's survey. It counts as any other: only once a later write is
 * confirmed, and only for rounds that find the same instances and view.
 */
static void apply_remembered(struct lease *l, const struct lease_event *e)
{
    if (l->survey.sent_fast_ns != 0 || l->probe.id != 0 || e->probe.endpoint >= l->config.endpoint_count)
        return;
    l->survey.partial.view = e->probe.view;
    if (add_node(&l->survey.partial, e->probe.endpoint, e->probe.instance) != e->probe.size)
        return;
    end_survey(l, true);
    l->survey.sent_fast_ns = l->now.fast_ns;
}

void node_list_apply_probe(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    uint32_t bit = e->probe.endpoint < LEASE_ENDPOINTS_MAX ? 1u << e->probe.endpoint : 0;
    /* R15.19: the pulse of a repeat is later than the round that still waits for that node, so it counts. */
    bool is_repeat = l->probe.pulse && quick_is_bound(l) && id_is_since(e->probe.id, l->probe.id);

    if (e->probe.remembered) {
        apply_remembered(l, e);
        return;
    }
    quick_count_pulse(l, e, out);
    if ((e->probe.id != l->probe.id && !is_repeat) || (l->probe.waiting & bit) == 0)
        return;
    l->probe.waiting &= ~bit;
    if (l->probe.pulse)
        stall_apply_round_result(l, e, out);
    else
        apply_survey_result(l, e);
}

uint64_t node_list_probe_timeout_fast_ns(const struct lease *l)
{
    return add_ns(l->probe.sent_fast_ns, lease_timing_endpoint_timeout_ns(&l->config.timing));
}

void node_list_expire_probe(struct lease *l)
{
    if (l->probe.id == 0 || l->now.fast_ns < node_list_probe_timeout_fast_ns(l))
        return;
    if (!l->probe.pulse)
        end_survey(l, false);
    l->probe = (struct lease_probe){};
}

/* Will we probably take the lease soon? We then survey early, so that the survey's logins cause no delay. */
static bool claim_is_near(const struct lease *l)
{
    if (peers_reads_are_slow(l))
        return false;
    if (l->role == LEASE_ACQUIRING)
        return true;
    if (l->role == LEASE_BOOT)
        return l->watch.row_known && l->row.state == LEASE_ROW_FREE && l->config.settings.priority != 0;
    return follow_may_compete(l) && peers_among_first_candidates(l) &&
           (l->row.state == LEASE_ROW_HANDOVER ||
            add_ns(l->now.slow_ns, l->config.timing.ttl_ns / 5) >= follow_claim_due_slow_ns(l));
}

/*
 * A member surveys even before it takes the lease: its controller may stall the cluster's writes as soon as
 * it starts, and pulses then need the node list.
 */
static bool survey_is_due(const struct lease *l)
{
    const struct lease_timing *t = &l->config.timing;
    uint64_t interval_ns = l->holding ? lease_timing_shortest(t).ttl_ns : t->ttl_ns / 5;

    if (l->probe.id != 0 || !(l->holding || claim_is_near(l)))
        return false;
    return l->survey.sent_fast_ns == 0 || l->now.fast_ns >= add_ns(l->survey.sent_fast_ns, interval_ns);
}

/* Sends a survey if one is due. One for the quick watch replaces a survey that waits for a silent node. */
void node_list_drive_survey(struct lease *l, struct lease_commands *out)
{
    bool is_for_watch = l->now.slow_ns >= quick_watch_survey_due_slow_ns(l);
    uint32_t known = is_for_watch && !quick_watch_is_ready(l) ? 0 : l->survey.result.endpoints;

    if (!pulses_enabled(l) || !(survey_is_due(l) || is_for_watch))
        return;
    l->survey.sent_fast_ns = l->now.fast_ns;
    l->quick.surveyed_slow_ns = l->now.slow_ns;
    l->quick.quiet = 0;
    l->quick.outdated = false;
    node_list_send_probe(l, out, known != 0 ? known : (1u << l->config.endpoint_count) - 1, false);
}

/* Until when the controller's start waits for a running survey. */
uint64_t node_list_wait_until_fast_ns(const struct lease *l)
{
    return l->probe.id != 0 ? add_ns(l->probe.sent_fast_ns, l->config.timing.ttl_ns / 20) : 0;
}

/*
 * Returns true if the controller's start must wait until a write has confirmed the node list. The list can be
 * missing if the last holder released the lease without notice: we then took it at once, with no time for a
 * survey.
 */
bool node_list_wait_before_start(struct lease *l, struct lease_commands *out)
{
    node_list_drive_survey(l, out);
    if (l->now.fast_ns < node_list_wait_until_fast_ns(l))
        return true;
    if (!node_list_should_mark(l) || node_list_equal(&l->node_list, &l->survey.result))
        return false;
    if (send_allowed(l))
        send_write(l, out, LEASE_WRITE_RENEW);
    return true;
}
