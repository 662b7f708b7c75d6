/*
 * The canonical form of the core's state.
 *
 * Every field of struct lease that this file does not name is part of the state. So a new field adds states,
 * and never hides any. Rows, statements, probes and stalls are copied field by field: add their new fields.
 */
#include "canon.h"

/* Of an offer's version it matters only whether it is the row's. */
void canon_offer(struct lease_row *row)
{
    bool is_current = memcmp(&row->offer.version, &row->version, sizeof row->version) == 0;

    row->offer.version = (struct lease_version){.counter = row->offer.ttl_ms != 0 ? 1 + is_current : 0};
}

/* Clears the padding between the fields. */
static void clean_row(struct lease_row *row)
{
    struct lease_row r;

    memset(&r, 0, sizeof r);
    r.version = row->version;
    r.ttl_ms = row->ttl_ms;
    r.state = row->state;
    memcpy(r.holder, row->holder, sizeof r.holder);
    memcpy(r.target, row->target, sizeof r.target);
    r.epoch_table = row->epoch_table;
    r.hold_ms = row->hold_ms;
    r.hold_request = row->hold_request;
    r.marked = row->marked;
    r.pulse_ttl_ms = row->pulse_ttl_ms;
    r.pulse = row->pulse;
    r.offer = row->offer;
    r.stopped = row->stopped;
    canon_offer(&r);
    *row = r;
}

static void clean_op(struct lease_op *op)
{
    struct lease_op o;

    memset(&o, 0, sizeof o);
    if (op->id != 0) {
        o.id = 1;
        o.is_write = op->is_write;
        o.causal = op->causal;
        o.controller_endpoint = op->controller_endpoint;
        o.kind = op->kind;
        o.sent_fast_ns = op->sent_fast_ns; /* its age also gives that of sent_slow_ns */
        o.epoch_seen = op->epoch_seen;
        o.confirms_node_list = op->confirms_node_list;
        o.wanted = op->wanted;
        clean_row(&o.wanted);
    }
    memcpy(op, &o, sizeof o);
}

static void clean_node_list(struct lease_node_list *node_list)
{
    uint32_t endpoints = node_list->endpoints;

    memset(node_list, 0, offsetof(struct lease_node_list, view));
    node_list->endpoints = endpoints;
}

static void clean_probe(struct lease_probe *probe, const struct host *h)
{
    struct lease_probe p;

    memset(&p, 0, sizeof p);
    p.id = probe->id == 0 ? 0 : probe->id == h->probe.id ? 1 : 2; /* 2: the round was repeated */
    p.pulse = probe->pulse;
    p.waiting = probe->waiting;
    p.sent_fast_ns = probe->sent_fast_ns;
    memcpy(probe, &p, sizeof p);
}

/* The holder's side of R15. The fields that are dropped serve only reports and start_timeout. */
static void normalise_stall_times(struct lease *l, uint64_t fast)
{
    const uint64_t ttl = l->config.timing.ttl_ns;
    struct lease_stall s = l->stall;

    memset(&l->stall, 0, sizeof l->stall);
    if (l->config.settings.stall_timeout_ns == 0)
        return;
    bool unconfirmed = l->writes.renewal_sent_fast_ns > s.confirmed_fast_ns;

    canon_age(&s.confirmed_fast_ns, fast,
              ttl); /* stall_timeout never comes, so a stall may have any length */
    canon_due_time(&s.next_round_fast_ns, fast);
    canon_due_time(&s.deadline_ns, fast);
    l->stall.confirmed_fast_ns = s.confirmed_fast_ns << 1 | unconfirmed;
    l->stall.next_round_fast_ns = s.next_round_fast_ns;
    l->stall.deadline_ns = s.deadline_ns;
    canon_due_time(&s.grace_until_fast_ns, fast);
    if (l->role == LEASE_PROMOTING || spec->checks || spec->max_restarts != 0)
        l->stall.grace_until_fast_ns = s.grace_until_fast_ns;
    canon_age(&l->survey.sent_fast_ns, fast, ttl);
    canon_age(&l->probe.sent_fast_ns, fast, ttl);
}

/* The challenger's side. A read counts from its send time, so the end of a watch matters that much longer. */
static void normalise_pulse_times(struct lease *l, uint64_t slow)
{
    const struct lease_timing *t = &l->config.timing;
    const uint64_t watch = lease_timing_watch_ns(t->ttl_ns);

    l->pulse.seen_slow_ns = 0; /* only for reports */
    l->pulse.sent_slow_ns = l->pulse.sent_slow_ns >= l->pulse.since_slow_ns + watch;
    canon_age(&l->pulse.since_slow_ns, slow, watch + lease_timing_endpoint_timeout_ns(t));
}

static void normalise_quick(struct lease *l, const struct host *h)
{
    const struct lease_timing *t = &l->config.timing;
    const uint64_t watch = lease_timing_watch_ns(t->quick_ttl_ns);
    /* Only the survey of a paused sidecar is answered in a later tick. */
    const uint64_t late = spec->budget[FAULT_PAUSE] != 0 ? lease_timing_endpoint_timeout_ns(t) : 0;

    l->bond.round_id = l->bond.round_id != 0;
    if (l->bond.round_id == 0)
        l->bond.round_sent_fast_ns = l->bond.pulsed = 0;
    canon_age(&l->bond.round_sent_fast_ns, h->fast_ns, t->quick_ttl_ns);
    canon_deadline(&l->bond.quick_deadline_ns, h->fast_ns);
    canon_deadline(&l->bond.ttl_deadline_ns, h->fast_ns);
    canon_age(&l->quick.surveyed_slow_ns, h->slow_ns, t->ttl_ns);
    l->quick.expiry_slow_ns = l->quick.expiry_slow_ns != 0;
    for (struct lease_reading *r = l->quick.readings; r < l->quick.readings + NODES_MAX; r++) {
        r->answered_slow_ns = 0; /* only for reports, and to ask more endpoints */
        canon_age(&r->since_slow_ns, h->slow_ns, watch + late);
        canon_add_pulse(&r->pulse);
    }
}

static void normalise_lease_times(struct lease *l, const struct host *h)
{
    const struct lease_timing *t = &l->config.timing;
    const uint64_t fast = h->fast_ns, slow = h->slow_ns, slack = TICK_NS / 10;
    uint64_t *fast_due[] = {&l->next_send_fast_ns,
                            &l->handover.due_fast_ns,
                            &l->controller.next_check_fast_ns,
                            &l->hook.until_fast_ns,
                            &l->election.next_poll_fast_ns,
                            &l->election.backoff_until_fast_ns,
                            &l->election.quick_poll_until_fast_ns,
                            &l->restart.due_fast_ns};

    for (size_t i = 0; i < sizeof fast_due / sizeof fast_due[0]; i++)
        canon_due_time(fast_due[i], fast);
    canon_due_time(&l->watch.instance_ok_slow_ns, slow);
    canon_due_time(&l->watch.quorum_ok_slow_ns, slow);
    l->watch.unblocked_slow_ns = l->election.yield_until_fast_ns = 0; /* only for ranks */
    canon_deadline(&l->deadline_ns, fast);
    canon_deadline(&l->writes.retry_limit_ns, fast);
    canon_deadline(&l->adoption.until_fast_ns, fast);
    canon_deadline(&l->stop.wait_until_fast_ns, fast);
    l->stop.wait_since_fast_ns = 0; /* only for the pause between checks */
    canon_deadline(&l->hold.until_fast_ns, fast);
    canon_deadline(&l->save.deadline_ns, fast);
    canon_deadline(&l->disk.deadline_ns, fast);
    canon_age(&l->watch.since_slow_ns, slow, lease_timing_watch_ns(t->ttl_ns) + slack);
    canon_age(&l->writes.renewal_sent_fast_ns, fast, t->renew_ns + t->poll_ns);
    canon_age(&l->op.sent_fast_ns, fast, t->ttl_ns);
    canon_age(&l->role_since_fast_ns, fast, t->ttl_ns + slack);
    canon_age(&l->guardian.died_fast_ns, fast, 3 * t->ttl_ns + slack);
    canon_age(&l->stop.fence_ordered_fast_ns, fast, lease_timing_fence_lead_ns(t) + slack);
    l->watch.read_fast_ns = 0; /* the next step is later */
}

/* Clears the fields that are not read before their next write. */
static void clear_dead_fields(struct lease *l)
{
    bool is_follower = l->role == LEASE_FOLLOWER, is_leader = l->role == LEASE_LEADER;

    memset(&l->now, 0, sizeof l->now);
    memset(l->entropy, 0, sizeof l->entropy);
    memset(l->claim.previous, 0, sizeof l->claim.previous); /* for the hooks */
    l->last_id = 0;
    memset(&l->verdict, 0, sizeof l->verdict); /* no world has what depends on it */
    l->hook.id = l->hook.id != 0;
    l->save.id = l->save.id != 0;
    if (l->hook.id == 0) {
        l->hook.kind = 0;
        l->hook.until_fast_ns = 0;
    }
    if (!l->hook.ended)
        l->hook.result = 0;
    if (!l->handover.active) {
        l->handover.due_fast_ns = 0;
        l->handover.reason = 0;
    }
    if (l->save.id == 0) {
        l->save.epoch = 0;
        l->save.deadline_ns = 0;
        l->save.erases_deadline = false;
    }
    if (!l->claim.open) {
        memset(&l->claim.expected, 0, sizeof l->claim.expected);
        memset(&l->claim.nonce, 0, sizeof l->claim.nonce);
        if (l->role != LEASE_ACQUIRING) {
            l->claim.epoch = 0;
            l->claim.resume = false;
        }
    }
    if (!l->guardian.armed && !l->guardian.fencing)
        l->guardian.epoch = 0;
    if (l->adoption.state >= LEASE_ADOPTION_DONE)
        l->adoption.state = LEASE_ADOPTION_NONE; /* only for reports */
    if (l->role != LEASE_BOOT)
        memset(&l->resume.left_nonce, 0, sizeof l->resume.left_nonce);
    if (!l->restart.wanted)
        l->restart.due_fast_ns = 0;
    if (memcmp(&l->abandoned.nonce, &(struct lease_nonce){{0}}, sizeof l->abandoned.nonce) == 0)
        l->abandoned.release_sent = false;
    if (l->stop.phase == LEASE_STOP_NONE || l->stop.phase > LEASE_STOP_WAIT)
        l->stop.wait_until_fast_ns = 0;
    if (l->stop.phase != LEASE_STOP_FENCE)
        l->stop.fence_ordered_fast_ns = 0;
    if (l->disk.deadline_erased)
        l->disk.deadline_ns = 0;
    if (l->guardian.deaths == 0 && l->guardian.up)
        l->guardian.died_fast_ns = 0;
    if (is_follower && !l->claim.open)
        l->disk.epoch = 0; /* below whatever it will hold */
    if (!is_follower && l->role != LEASE_BOOT)
        l->election.next_poll_fast_ns = 0;
    if (!is_follower && !is_leader && l->stop.phase != LEASE_STOP_CONFIRMED &&
        l->stop.phase != LEASE_STOP_WAIT && !(l->role == LEASE_ACQUIRING && l->controller.stopped))
        l->controller.next_check_fast_ns = 0;
    if (l->role != LEASE_DEMOTING && l->role != LEASE_FENCED)
        l->reason = LEASE_REASON_NONE; /* only for reports */
    if (l->role != LEASE_ACQUIRING && !(is_leader && l->restart.used + l->controller.promote_failures > 0))
        l->role_since_fast_ns = 0;
    if (l->row.state == LEASE_ROW_HELD)
        l->election.quick_poll_until_fast_ns = 0;
}

void canon_add_lease(struct lease *l, const struct host *h)
{
    normalise_stall_times(l, h->fast_ns);
    normalise_pulse_times(l, h->slow_ns);
    if (spec->quick)
        normalise_quick(l, h);
    normalise_lease_times(l, h);
    clear_dead_fields(l);
    clean_op(&l->op);
    clean_probe(&l->probe, h);
    clean_node_list(&l->node_list);
    clean_node_list(&l->survey.partial);
    clean_node_list(&l->survey.result);
    clean_row(&l->row);
    canon_add_pulse(&l->row.pulse);
    canon_add_version(&l->row.version);
    canon_add_epoch(&l->row.epoch_table);
    canon_add_version(&l->own);
    canon_add_counter(&l->writes.counter_max);
    canon_add_epoch(&l->writes.epoch_max);
    canon_add_nonce(&l->abandoned.nonce);
    canon_add_nonce(&l->abandoned.rebooted_nonce);
    canon_add_version(&l->claim.expected);
    canon_add_nonce(&l->claim.nonce);
    canon_add_nonce(&l->resume.next_nonce);
    canon_add_nonce(&l->resume.left_nonce);
    canon_add_epoch(&l->claim.epoch);
    if (l->epoch_started < l->epoch_seen)
        l->epoch_started = 0; /* a second use of it would raise nothing */
    canon_add_epoch(&l->epoch_started);
    canon_add_epoch(&l->epoch_seen);
    canon_add_epoch(&l->disk.epoch);
    canon_add_epoch(&l->save.epoch);
    canon_add_epoch(&l->guardian.epoch);
    canon_add_version(&l->op.wanted.version);
    canon_add_epoch(&l->op.wanted.epoch_table);
}
