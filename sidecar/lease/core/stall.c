/*
 * Keeps the lease while Galera stalls all writes, so that renewals hang (R15). The holder then pulses. A
 * round sends a pulse to each node of the cluster. If all succeed, it extends the deadline as a renewal
 * would.
 */
#include "lease/core/internal.h"

static uint64_t renewal_overdue_fast_ns(const struct lease *l)
{
    return add_ns(l->stall.confirmed_fast_ns, lease_timing_overdue_ns(&l->config.timing));
}

/* Rounds begin when the renewal is overdue for the ttl that binds us now. */
static uint64_t first_round_fast_ns(const struct lease *l)
{
    const struct lease_timing shortest = lease_timing_shortest(&l->config.timing);

    return quick_is_bound(l) ? add_ns(l->stall.confirmed_fast_ns, lease_timing_overdue_ns(&shortest))
                             : renewal_overdue_fast_ns(l);
}

static bool stall_timed_out(const struct lease *l)
{
    return l->now.fast_ns >= add_ns(l->stall.confirmed_fast_ns, l->config.settings.stall_timeout_ns);
}

/*
 * Is the lease still worth extending by pulses? Yes while the controller may run, and in two cases after its
 * stop. R18.12: its synced files are still being stored in the database, and after the stall another member
 * could take the lease before they commit. R25: we wait for a package upgrade, whose schema migration may be
 * the cause of the stall.
 */
static bool needs_lease(const struct lease *l)
{
    return !l->controller.stopped || sync_flush_pending(l) || lease_awaits_package(l);
}

/*
 * Pulses end once it is time to stop the controller. After that, another member may send the write that takes
 * the lease, and a pulse cannot make that write fail.
 */
bool stall_may_pulse(const struct lease *l)
{
    return l->node_list.endpoints != 0 && needs_lease(l) && !stall_timed_out(l) && !deadline_demote_due(l);
}

/* When the next round of pulses is due; LEASE_NEVER: none is planned. */
uint64_t stall_next_round_fast_ns(const struct lease *l)
{
    return stall_may_pulse(l) ? max_u64(first_round_fast_ns(l), l->stall.next_round_fast_ns) : LEASE_NEVER;
}

/*
 * Extends the time limits for the controller's start and for storing its synced files, because the stall may
 * block those, too. They stay paused from now for as long as the stall has lasted so far, but at most a ttl.
 */
static void pause_budgets(struct lease *l)
{
    uint64_t length_ns = l->now.fast_ns - l->stall.confirmed_fast_ns;
    uint64_t until_ns = min_u64(from_now(l, length_ns), l->stall.deadline_ns);
    uint64_t pause_ns = sub_ns(until_ns, max_u64(l->stall.grace_until_fast_ns, l->now.fast_ns));

    l->stall.grace_until_fast_ns = max_u64(l->stall.grace_until_fast_ns, until_ns);
    if (l->role == LEASE_PROMOTING)
        l->hook.until_fast_ns = add_ns(l->hook.until_fast_ns, pause_ns);
    if (l->role == LEASE_LEADER && l->startup.active)
        l->stall.start_pause_ns += pause_ns;
    sync_pause_flush(l, pause_ns);
}

/*
 * Extends the deadline after all nodes have pulsed. The deadline uses the configured ttl, not the row's: the
 * ttl of a hold may have been shortened meanwhile.
 */
static void apply_good_round(struct lease *l, struct lease_commands *out)
{
    uint64_t ttl_ns = l->config.timing.ttl_ns / LEASE_NS_PER_MS * LEASE_NS_PER_MS;
    uint64_t until_ns = add_ns(l->probe.sent_fast_ns, lease_timing_valid_ns(ttl_ns));

    l->stall.deadline_ns = until_ns;
    pause_budgets(l);
    if (until_ns > (quick_is_bound(l) ? l->bond.ttl_deadline_ns : l->deadline_ns)) {
        l->deadline_ns = until_ns;
        quick_limit_deadline(l);
        deadline_publish(l, out, false);
    }
    if (l->stall.since_fast_ns == 0 && l->now.fast_ns >= renewal_overdue_fast_ns(l)) {
        l->stall.since_fast_ns = l->stall.confirmed_fast_ns;
        lease_emit_note(l, out, LEASE_NOTE_STALLED, LEASE_REASON_NONE);
    }
}

/*
 * Handles one node's answer to a round of pulses. The cluster view must be the one in which we listed the
 * nodes: in another, a node may have joined. The server instance must match too, because view ids repeat
 * after a restart.
 */
void stall_apply_round_result(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    bool good = e->probe.ok && e->probe.view == l->node_list.view &&
                e->probe.instance == l->node_list.instance[e->probe.endpoint];

    if (good && l->probe.waiting != 0)
        return; /* wait for all nodes: a follower may read from the one that has not answered */
    if (good && stall_may_pulse(l))
        apply_good_round(l, out);
    l->probe = (struct lease_probe){};
}

void stall_apply_confirmed_write(struct lease *l, struct lease_commands *out, const struct lease_op *op)
{
    node_list_apply_confirmed_write(l, op);
    l->stall.confirmed_fast_ns = op->sent_fast_ns;
    l->stall.timeout_noted = false;
    if (l->stall.since_fast_ns != 0 && l->now.fast_ns < renewal_overdue_fast_ns(l)) {
        l->stall.since_fast_ns = 0;
        lease_emit_note(l, out, LEASE_NOTE_STALL_ENDED, LEASE_REASON_NONE);
    }
}

/*
 * Sends a round of pulses if the renewal is overdue. Otherwise, if it is time, asks the endpoints which nodes
 * the cluster has. A round cancels that survey.
 */
void stall_drive_probes(struct lease *l, struct lease_commands *out)
{
    if (l->stall.since_fast_ns != 0 && stall_timed_out(l) && !l->stall.timeout_noted &&
        !l->controller.stopped) {
        l->stall.timeout_noted = true;
        lease_emit_note(l, out, LEASE_NOTE_STALL_TIMEOUT, LEASE_REASON_NONE);
    }
    if (!stall_may_pulse(l) || l->now.fast_ns < first_round_fast_ns(l)) {
        node_list_drive_survey(l, out);
    } else if ((!l->probe.pulse || quick_is_bound(l)) && l->now.fast_ns >= stall_next_round_fast_ns(l)) {
        l->stall.next_round_fast_ns = from_now(l, l->config.timing.renew_ns);
        if (l->probe.pulse) /* R15.19: the round waits for a silent node, and the majority cannot */
            node_list_emit_probe(l, out, l->node_list.endpoints, true);
        else
            node_list_send_probe(l, out, l->node_list.endpoints, true);
    }
}

/*
 * True during a write stall and shortly after it. The controller's failed checks are not counted then. The
 * count is not reset either, or repeated short stalls could hide a controller that hangs.
 */
bool stall_in_grace(const struct lease *l)
{
    return l->now.fast_ns < l->stall.grace_until_fast_ns;
}

/*
 * True while a renewal is unconfirmed, and the first round of pulses has not had time to show a write stall.
 * The callers do not yet treat the controller as failed, because a stall may be the cause.
 */
bool stall_suspected(const struct lease *l)
{
    const struct lease_timing *t = &l->config.timing;

    return stall_may_pulse(l) && l->writes.renewal_sent_fast_ns > l->stall.confirmed_fast_ns &&
           l->now.fast_ns < add_ns(renewal_overdue_fast_ns(l), t->renew_ns);
}

bool lease_stalled(const struct lease *l)
{
    const struct lease_timing *t = &l->config.timing;
    uint64_t last_good_ns = sub_ns(l->stall.deadline_ns, lease_timing_valid_ns(t->ttl_ns));

    if (!l->holding) /* with an offer, pulses begin before the renewal is overdue for the ttl */
        return watch_pulse_seen_recently(l) &&
               (!quick_watch_is_offered(l) ||
                l->now.slow_ns - l->watch.since_slow_ns >= lease_timing_overdue_ns(t));
    return l->stall.since_fast_ns != 0 && stall_may_pulse(l) &&
           l->now.fast_ns <= add_ns(last_good_ns, t->renew_ns + t->ttl_ns / 5);
}

uint64_t lease_stall_ns(const struct lease *l)
{
    if (!lease_stalled(l))
        return 0;
    return l->holding ? l->now.fast_ns - l->stall.since_fast_ns : l->now.slow_ns - l->watch.since_slow_ns;
}
