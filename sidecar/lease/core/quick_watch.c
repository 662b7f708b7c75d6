/*
 * A challenger's side of the quick ttl (R15.20 to R15.22).
 *
 * The holder of a row with an offer needs a write, or pulses on a majority of the offer's nodes, in each
 * quick ttl. So its lease has run out if, for that long, the row is unchanged and a node of each majority is
 * quiet. Surveys read the nodes' pulses. No pulse comes again, so two equal readings prove that the node was
 * quiet in between, however far apart they are.
 */
#include "lease/core/internal.h"

#define SURVEYS_PER_QUICK_TTL 6 /* while the row is overdue */

/* A sidecar that knows no offers leaves the last one in the row. */
bool quick_watch_is_offered(const struct lease *l)
{
    return l->config.timing.quick_ttl_ns != 0 && l->watch.row_known && l->row.offer.ttl_ms != 0 &&
           version_equal(&l->row.offer.version, &l->row.version);
}

/* Only the first candidates watch the nodes, so the load does not grow with the members. */
bool quick_watch_is_wanted(const struct lease *l)
{
    return follow_may_compete(l) && peers_among_first_candidates(l);
}

/* So many nodes include one of each majority: 2 of 3, 2 of 4, 3 of 5. */
static unsigned nodes_to_watch(const struct lease *l)
{
    return count_nodes(l->row.offer.instance) - majority_of(l->row.offer.instance) + 1;
}

/* Our own quick ttl is a lower bound: an offer that was edited by hand may be too short. */
static uint64_t watch_ns(const struct lease *l)
{
    uint64_t offered_ms = min_u64(l->row.offer.ttl_ms, LEASE_HOLD_MAX_NS / LEASE_NS_PER_MS);

    return lease_timing_watch_ns(max_u64(offered_ms * LEASE_NS_PER_MS, l->config.timing.quick_ttl_ns));
}

/* Have enough of the offer's nodes answered a survey lately? */
bool quick_watch_is_ready(const struct lease *l)
{
    unsigned read = 0;

    if (!quick_watch_is_offered(l))
        return false;
    for (unsigned i = 0; i < LEASE_ENDPOINTS_MAX; i++) {
        const struct lease_reading *r = &l->quick.readings[i];

        read += r->instance != 0 && r->instance == l->row.offer.instance[i] &&
                l->now.slow_ns - r->answered_slow_ns <= l->config.timing.ttl_ns * 3 / 2;
    }
    return read >= nodes_to_watch(l);
}

/* Call when the row has changed. The readings stay valid. */
void quick_watch_restart(struct lease *l)
{
    l->quick.quiet = 0;
    l->quick.ended = false;
    l->quick.expiry_slow_ns = 0;
}

/*
 * After pulses, the nodes are read anew. Otherwise the survey that should close the next watch would only
 * begin it. Call before the read's row replaces l->row.
 */
void quick_watch_track_read(struct lease *l, const struct lease_event *e)
{
    const struct lease_row *row = &e->read.row;

    if (l->config.timing.quick_ttl_ns != 0 &&
        (row->pulse != l->row.pulse ||
         memcmp(row->offer.instance, l->row.offer.instance, sizeof row->offer.instance) != 0))
        l->quick.outdated = true;
}

/* When a survey could close the watch on the nodes that have been read so far. */
static uint64_t closing_slow_ns(const struct lease *l)
{
    uint64_t began_ns = l->watch.since_slow_ns;

    for (unsigned i = 0; i < LEASE_ENDPOINTS_MAX; i++)
        if (l->quick.readings[i].instance == l->row.offer.instance[i])
            began_ns = max_u64(began_ns, l->quick.readings[i].since_slow_ns);
    return add_ns(began_ns, watch_ns(l));
}

/* For reports: when the watch will end if the nodes stay quiet; LEASE_NEVER: it is not in use. */
uint64_t quick_watch_expected_slow_ns(const struct lease *l)
{
    return quick_watch_is_ready(l) ? max_u64(closing_slow_ns(l), watch_trusted_slow_ns(l)) : LEASE_NEVER;
}

/* LEASE_NEVER: the quick watch needs no survey. */
uint64_t quick_watch_survey_due_slow_ns(const struct lease *l)
{
    if (!quick_watch_is_offered(l) || l->quick.ended || !quick_watch_is_wanted(l))
        return LEASE_NEVER;
    const struct lease_timing shortest = lease_timing_shortest(&l->config.timing);
    uint64_t last_ns = l->quick.surveyed_slow_ns, closing_ns = closing_slow_ns(l);
    uint64_t soon_ns = add_ns(last_ns, shortest.ttl_ns / SURVEYS_PER_QUICK_TTL);
    uint64_t overdue_ns = add_ns(l->watch.since_slow_ns, lease_timing_overdue_ns(&shortest));
    uint64_t due_ns = l->quick.outdated ? soon_ns : max_u64(soon_ns, overdue_ns);

    if (last_ns == 0)
        return 0;
    due_ns = min_u64(due_ns, add_ns(last_ns, l->config.timing.ttl_ns));
    return last_ns < closing_ns ? min_u64(due_ns, closing_ns) : due_ns;
}

/*
 * All nodes share one window: the quick ttl before this survey was sent. With a window for each node, the
 * holder could pulse on one majority first, and on another one later.
 */
void quick_watch_apply_survey(struct lease *l, const struct lease_event *e)
{
    struct lease_quick_watch *q = &l->quick;
    unsigned place = find_node(l->row.offer.instance, e->probe.instance);

    if (!quick_watch_is_offered(l) || !e->probe.ok || e->probe.pulse == 0 || place == LEASE_ENDPOINTS_MAX)
        return;
    struct lease_reading *r = &q->readings[place];

    if (r->instance != e->probe.instance || r->pulse != e->probe.pulse)
        *r = (struct lease_reading){e->probe.instance, e->probe.pulse, .since_slow_ns = l->now.slow_ns};
    r->answered_slow_ns = l->now.slow_ns;
    uint64_t began_ns = max_u64(r->since_slow_ns, l->watch.since_slow_ns);

    if (add_ns(began_ns, watch_ns(l)) > q->surveyed_slow_ns ||
        !version_equal(&e->probe.version, &l->row.version))
        return;
    q->quiet |= 1u << place;
    if (!q->ended && count_bits(q->quiet) >= nodes_to_watch(l)) {
        q->ended = true;
        l->election.next_poll_fast_ns = l->now.fast_ns;
    }
}

/*
 * If the holder's host had a node, Galera still pauses when the watch ends. A causal read waits for the end
 * of that pause. Claims would wait, too, but then commit in any order, whatever the ranks (R11).
 */
bool quick_watch_awaits_commits(const struct lease *l)
{
    return l->quick.ended && l->quick.expiry_slow_ns == 0;
}

void quick_watch_apply_causal_read(struct lease *l)
{
    if (quick_watch_awaits_commits(l))
        l->quick.expiry_slow_ns = l->now.slow_ns;
}

/* From when the quick watch allows a claim; LEASE_NEVER: not yet known. Waits for lost commits stay. */
uint64_t quick_watch_expiry_slow_ns(const struct lease *l)
{
    if (l->quick.expiry_slow_ns == 0)
        return LEASE_NEVER;
    return max_u64(l->quick.expiry_slow_ns, watch_trusted_slow_ns(l));
}
