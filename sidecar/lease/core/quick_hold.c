/*
 * The holder's side of the quick ttl (R15.17 to R15.19).
 *
 * A renewal may carry an offer, which lets a challenger claim after the quick ttl. So the holder is bound
 * from before its first offer until no row can have one any more. While it is bound, it has two deadlines,
 * and obeys the earlier one:
 *
 *   the ttl         after the last confirmed write, or pulses on all nodes, as always (stall.c)
 *   the quick ttl   after the last confirmed write, or pulses on a majority of the offer's nodes
 *
 * When another node is lost, Galera commits nothing for some seconds. The first deadline outlasts that pause,
 * and the majority raises the second one. A holder that is cut off reaches no majority.
 */
#include "lease/core/internal.h"

#define NODES_MIN        3 /* of two nodes, the loss of either one would end the lease */
#define DENIED_WAIT_TTLS 6

bool quick_is_bound(const struct lease *l)
{
    return l->bond.quick_deadline_ns != 0;
}

static uint64_t quick_ttl_ms(const struct lease *l)
{
    return l->config.timing.quick_ttl_ns / LEASE_NS_PER_MS;
}

static uint64_t quick_end_ns(const struct lease *l, uint64_t sent_fast_ns)
{
    return add_ns(sent_fast_ns, lease_timing_valid_ns(quick_ttl_ms(l) * LEASE_NS_PER_MS));
}

/* ------------------------------------------------------------------ the offer */

/* Pulses must be able to last as long as the ttl, or they would not outlast Galera's pause. */
enum lease_quick_cause quick_pulse_obstacle(const struct lease *l)
{
    if (l->config.settings.stall_timeout_ns < l->config.timing.ttl_ns || l->config.endpoint_count == 0)
        return LEASE_QUICK_NO_PULSES;
    return l->all_read_pulse ? LEASE_QUICK_USED : LEASE_QUICK_OLD_MEMBER;
}

enum lease_quick_cause quick_offer_obstacle(const struct lease *l)
{
    if (quick_pulse_obstacle(l) != LEASE_QUICK_USED)
        return quick_pulse_obstacle(l);
    if (l->now.fast_ns < l->offer_denied_until_fast_ns)
        return LEASE_QUICK_NOT_SERVED;
    if (l->node_list.endpoints == 0 || !node_list_should_mark(l))
        return LEASE_QUICK_NO_NODE_LIST;
    if (count_nodes(l->node_list.instance) < NODES_MIN)
        return LEASE_QUICK_FEW_NODES;
    return (l->node_list.endpoints & ~l->offer_endpoints) == 0 ? LEASE_QUICK_USED : LEASE_QUICK_NOT_SERVED;
}

/*
 * Only a renewal for a running controller offers. A claim may wait in Galera for longer than the quick ttl,
 * and a hold must outlast the cluster.
 */
static bool wants_to_offer(const struct lease *l)
{
    return quick_ttl_ms(l) != 0 && (l->role == LEASE_PROMOTING || l->role == LEASE_LEADER) &&
           lease_hold_left_ns(l) == 0 && quick_offer_obstacle(l) == LEASE_QUICK_USED;
}

/* Other nodes need a write without an offer first. Otherwise two rows could be current, with two lists. */
bool quick_may_offer(const struct lease *l)
{
    return wants_to_offer(l) && memcmp(l->bond.instance, l->node_list.instance, sizeof l->bond.instance) == 0;
}

/* R1.4: an offer may commit unanswered, so the deadline is lowered before one is sent. */
void quick_bind_if_possible(struct lease *l, struct lease_commands *out)
{
    uint64_t ttl_deadline_ns = l->deadline_ns;

    if (quick_is_bound(l) || !wants_to_offer(l))
        return;
    memcpy(l->bond.instance, l->node_list.instance, sizeof l->bond.instance);
    l->bond.quick_deadline_ns = quick_end_ns(l, l->now.fast_ns);
    deadline_lower(l, out, l->bond.quick_deadline_ns);
    l->bond.ttl_deadline_ns = ttl_deadline_ns;
    l->writes.retry_now = true;
}

/* A restarted sidecar trusts the deadline on disk (R7), so that must be lowered first, too. */
void quick_fill_offer(const struct lease *l, struct lease_row *wanted)
{
    if (!quick_may_offer(l) || l->disk.deadline_ns > quick_end_ns(l, l->now.fast_ns))
        return;
    wanted->offer.version = wanted->version;
    wanted->offer.ttl_ms = quick_ttl_ms(l);
    memcpy(wanted->offer.instance, l->bond.instance, sizeof wanted->offer.instance);
}

/* ------------------------------------------------------------------ the two deadlines */

/* Call after l->deadline_ns has been set by the ttl. */
void quick_limit_deadline(struct lease *l)
{
    if (!quick_is_bound(l))
        return;
    l->bond.ttl_deadline_ns = l->deadline_ns;
    l->deadline_ns = min_u64(l->deadline_ns, l->bond.quick_deadline_ns);
}

/*
 * A retry neither extends nor ends the bond. A node may show its first try, which has the same version, was
 * sent earlier, and may have had an offer (R1.3).
 */
void quick_apply_confirmed_write(struct lease *l, const struct lease_op *op, bool is_retry)
{
    if (quick_is_bound(l) && !is_retry) {
        l->bond.quick_deadline_ns = max_u64(l->bond.quick_deadline_ns, quick_end_ns(l, op->sent_fast_ns));
        if (op->wanted.offer.ttl_ms == 0 && !quick_may_offer(l))
            l->bond = (struct lease_bond){};
    }
    quick_limit_deadline(l);
}

/* Perhaps only the offer was denied. Each try would cost a renewal and the node list. */
void quick_apply_denied_write(struct lease *l, const struct lease_op *op)
{
    if (op->wanted.offer.ttl_ms != 0)
        l->offer_denied_until_fast_ns = from_now(l, DENIED_WAIT_TTLS * l->config.timing.ttl_ns);
}

/* ------------------------------------------------------------------ pulses on a majority */

/*
 * Call for each probe that is sent, with 0 for a survey: its answers are no pulses. A count lasts over as
 * many rounds as the majority needs.
 */
void quick_open_count(struct lease *l, uint32_t round_id)
{
    if (!quick_is_bound(l) || (round_id != 0 && l->bond.round_id != 0))
        return;
    l->bond.round_id = round_id;
    l->bond.round_sent_fast_ns = l->now.fast_ns;
    l->bond.pulsed = 0;
}

/* The view does not matter: a challenger counts the same instances. */
void quick_count_pulse(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    struct lease_bond *b = &l->bond;
    unsigned place = find_node(b->instance, e->probe.instance);

    if (!e->probe.ok || !id_is_since(e->probe.id, b->round_id) || place == LEASE_ENDPOINTS_MAX)
        return;
    b->pulsed |= 1u << place;
    if (count_bits(b->pulsed) < majority_of(b->instance) || !stall_may_pulse(l))
        return;
    b->quick_deadline_ns = max_u64(b->quick_deadline_ns, quick_end_ns(l, b->round_sent_fast_ns));
    b->round_id = 0;
    l->deadline_ns = min_u64(b->ttl_deadline_ns, b->quick_deadline_ns);
    deadline_publish(l, out, false);
}
