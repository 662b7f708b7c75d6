/* Sends statements on the lease row, and saves the state file. */
#include "lease/core/internal.h"

static void begin_op(struct lease *l)
{
    memset(&l->op, 0, sizeof l->op); /* also the padding, because states are compared and hashed as bytes */
    l->op.id = lease_next_id(l);
    l->op.sent_fast_ns = l->now.fast_ns;
}

bool send_allowed(const struct lease *l)
{
    return l->op.id == 0 && l->now.fast_ns >= l->next_send_fast_ns;
}

void send_read(struct lease *l, struct lease_commands *out, enum read_kind kind)
{
    bool causal = kind != READ_PLAIN, controller_endpoint = kind == READ_ON_CONTROLLER_NODE;
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_READ);

    begin_op(l);
    l->op.causal = causal;
    l->op.controller_endpoint = controller_endpoint;
    l->op.sent_slow_ns = l->now.slow_ns;
    l->op.epoch_seen = causal ? l->epoch_seen : 0;
    c->read.op = l->op.id;
    c->read.causal = causal;
    c->read.controller_endpoint = controller_endpoint;
}

/* An epoch above all epochs that any member remembers (R8). */
static uint64_t fresh_epoch(const struct lease *l)
{
    uint64_t highest = max_u64(l->epoch_seen, max_u64(l->row.version.epoch, l->row.epoch_table));

    return max_u64(highest, max_u64(l->own.epoch, l->writes.epoch_max)) + 1;
}

uint64_t lease_hold_left_ns(const struct lease *l)
{
    return sub_ns(l->hold.until_fast_ns, l->now.fast_ns);
}

/* R12: an operator's hold is just a longer lease. Each renewal asks for the time that is left of the hold. */
static uint64_t wanted_ttl_ns(const struct lease *l)
{
    return max_u64(l->config.timing.ttl_ns, lease_hold_left_ns(l));
}

/*
 * The ttl for the next write. It lasts at least until the deadline on disk, because a restarted sidecar
 * assumes that the lease lasts until then (R7).
 */
static uint32_t ttl_to_write_ms(const struct lease *l)
{
    uint64_t saved_ttl_ns =
        l->disk.deadline_erased ? 0 : lease_timing_ttl_for_ns(sub_ns(l->disk.deadline_ns, l->now.fast_ns));

    return (uint32_t)(max_u64(wanted_ttl_ns(l), saved_ttl_ns) / LEASE_NS_PER_MS);
}

static void fill_wanted_row(struct lease *l, enum lease_write kind, const struct lease_version *expected,
                            struct lease_row *w)
{
    w->version = *expected;
    w->version.counter++;
    w->ttl_ms = ttl_to_write_ms(l);
    w->hold_ms = (uint32_t)(lease_hold_left_ns(l) / LEASE_NS_PER_MS);
    w->hold_request = w->hold_ms != 0 ? l->hold.request : 0;
    w->state = l->handover.active ? LEASE_ROW_HANDOVER : LEASE_ROW_HELD;
    memcpy(w->holder, l->config.member, sizeof w->holder);
    if (l->handover.active || kind == LEASE_WRITE_RELEASE)
        memcpy(w->target, l->handover.target, sizeof w->target);
    switch (kind) {
    case LEASE_WRITE_ACQUIRE:
        w->version.epoch = l->claim.epoch;
        w->version.nonce = l->claim.nonce;
        w->state = LEASE_ROW_HELD;
        break;
    case LEASE_WRITE_RESUME: w->version.nonce = l->claim.nonce; break;
    case LEASE_WRITE_RENEW: break;
    case LEASE_WRITE_BUMP: w->version.epoch = fresh_epoch(l); break;
    case LEASE_WRITE_RELEASE:
        w->version.nonce = NO_NONCE;
        w->state = LEASE_ROW_FREE;
        w->ttl_ms = (uint32_t)(l->config.timing.ttl_ns / LEASE_NS_PER_MS);
        w->hold_ms = 0;
        w->hold_request = 0;
        break;
    }
    w->syncs = l->config.settings.syncs;
    w->marked = kind != LEASE_WRITE_RELEASE && node_list_should_mark(l);
    if (w->marked && w->ttl_ms > l->config.timing.ttl_ns / LEASE_NS_PER_MS)
        w->pulse_ttl_ms = (uint32_t)(l->config.timing.ttl_ns / LEASE_NS_PER_MS);
    quick_fill_offer(l, w);
}

/* R1: brings our deadline forward before we send a shorter ttl, because the write may commit unanswered. */
static void shorten_deadline(struct lease *l, struct lease_commands *out, uint64_t new_ttl_ns)
{
    if (new_ttl_ns < l->writes.ttl_ns)
        deadline_lower(l, out, from_now(l, lease_timing_valid_ns(new_ttl_ns)));
}

/*
 * R1: the deadline on disk must not be later than the end of the lease. If the next renewal would end before
 * it, saves the earlier deadline first. Until that save is done, renewals continue as before, and this
 * returns true. The ttl is in ms, so smaller differences are ignored.
 */
static bool shorten_saved_deadline(struct lease *l, struct lease_commands *out)
{
    uint64_t ttl_ns = quick_may_offer(l) ? l->config.timing.quick_ttl_ns : wanted_ttl_ns(l);
    uint64_t until_ns = from_now(l, lease_timing_valid_ns(ttl_ns));

    if (l->disk.deadline_erased || l->deadline_ns == 0 ||
        l->disk.deadline_ns <= add_ns(until_ns, LEASE_NS_PER_MS))
        return false;
    if (l->save.id == 0) {
        if (!quick_may_offer(l)) /* else the deadline is that early already */
            deadline_lower(l, out, until_ns);
        send_save(l, out, SAVE_DURABLE);
    }
    return true;
}

void send_write(struct lease *l, struct lease_commands *out, enum lease_write kind)
{
    bool claim = is_claim(kind);
    struct lease_version expected = claim ? l->claim.expected : l->own;
    struct lease_row wanted = {};

    fill_wanted_row(l, kind, &expected, &wanted);
    uint64_t ttl_ns = (uint64_t)wanted.ttl_ms * LEASE_NS_PER_MS;

    if (kind != LEASE_WRITE_ACQUIRE && kind != LEASE_WRITE_RELEASE)
        shorten_deadline(l, out, ttl_ns);
    if (kind != LEASE_WRITE_RELEASE)
        l->writes.ttl_ns = ttl_ns;

    struct lease_command *c = lease_emit(out, LEASE_COMMAND_WRITE);

    begin_op(l);
    l->op.is_write = true;
    l->op.kind = kind;
    l->op.wanted = wanted;
    /*
     * R15.6: a new list of the cluster's nodes may be used only after a write has changed the row's version.
     * A retry does not count, because it repeats an earlier version.
     */
    l->op.confirms_node_list = wanted.marked && l->writes.retry_limit_ns == 0;
    c->write.op = l->op.id;
    c->write.kind = kind;
    c->write.expected = expected;
    c->write.wanted = wanted;
    if (!claim)
        l->writes.renewal_sent_fast_ns = l->now.fast_ns;
}

/*
 * Keeps the lease alive: reads the row if a write's outcome is unclear, and renews when due. True if a
 * statement was sent.
 */
bool send_renewal_if_due(struct lease *l, struct lease_commands *out)
{
    if (!l->holding || !send_allowed(l))
        return false;
    if (l->writes.unresolved) {
        send_read(l, out, READ_CAUSAL);
        return true;
    }
    bool due = l->now.fast_ns >= add_ns(l->writes.renewal_sent_fast_ns, l->config.timing.renew_ns);

    quick_bind_if_possible(l, out);
    if (shorten_saved_deadline(l, out) && !due)
        return false;
    if (!due && !l->writes.retry_now && l->deadline_ns != 0 && (!l->handover.active || l->handover.announced))
        return false;
    send_write(l, out, LEASE_WRITE_RENEW);
    return true;
}

/* Saves what the next sidecar needs to keep our lease. SAVE_ERASE saves only the highest epoch (R7, R8). */
void send_save(struct lease *l, struct lease_commands *out, enum save_kind kind)
{
    bool durable = kind != SAVE_LAZY, erase = kind == SAVE_ERASE;
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_SAVE);

    c->save.id = lease_next_id(l);
    c->save.durable = durable;
    c->save.epoch_seen = l->epoch_seen;
    if (!erase) {
        c->save.nonce = l->own.nonce;
        if (l->claim.open && l->claim.resume)
            c->save.next = l->claim.nonce;
        c->save.epoch = l->own.epoch;
        /*
         * R4: save no deadline once the lease has run out. Otherwise the next sidecar could continue that
         * lease, and restart the controller under it.
         */
        c->save.deadline_ns = l->writes.lapsed ? 0 : l->deadline_ns;
        l->disk.deadline_erased = false;
        l->disk.deadline_ns = max_u64(l->disk.deadline_ns, l->deadline_ns);
    }
    if (durable) {
        l->save.deadline_ns = erase ? 0 : l->deadline_ns;
        l->save.id = c->save.id;
        l->save.erases_deadline = erase;
        l->save.epoch = l->epoch_seen;
    }
}
