/* A challenger counts a pulse as a renewal (R15). stall.c is the holder's side. */
#include "core/internal.h"

/* Call before watch_row() replaces the last row and its server. */
void watch_pulse(struct lease *l, const struct lease_event *e, const struct lease_op *op)
{
    const struct lease_row *row = &e->read.row;
    struct lease_pulse_watch *watch = &l->pulse;
    bool same_row = l->watch.row_known && version_equal(&row->version, &l->row.version);
    bool same_server = e->read.instance == l->watch.instance;
    bool comparable = same_row && same_server && row->pulse != 0 && l->row.pulse != 0;

    if (!same_row)
        *watch = (struct lease_pulse_watch){0};
    /* A mark that was removed by hand still counts: its holder may rely on a pulse. */
    if (!row->marked && watch->since_slow_ns == 0)
        return;
    if (comparable && row->pulse != l->row.pulse)
        watch->seen_slow_ns = l->now.slow_ns;
    if (!comparable || row->pulse != l->row.pulse || watch->since_slow_ns == 0)
        watch->since_slow_ns = l->now.slow_ns;
    watch->sent_slow_ns = op->sent_slow_ns;
}

/* When the last possible pulse has run out, on the slow clock. 0: the row is not marked. */
uint64_t watch_pulse_expiry_slow_ns(const struct lease *l)
{
    uint64_t ttl_ns = l->row.pulse_ttl_ms != 0 ? l->row.pulse_ttl_ms * LEASE_NS_PER_MS : l->watch.ttl_ns;

    if (l->pulse.since_slow_ns == 0)
        return 0;
    ttl_ns = max_u64(min_u64(ttl_ns, l->watch.ttl_ns), l->config.timing.ttl_ns);
    return add_ns(l->pulse.since_slow_ns, lease_timing_watch_ns(ttl_ns));
}

/*
 * Does the last read prove that no pulse has extended a lease which ended by @ended_slow_ns? A write does not
 * compare the pulse, so that read must have been sent after the whole watch.
 */
bool watch_pulse_expired(const struct lease *l, uint64_t ended_slow_ns)
{
    return l->pulse.since_slow_ns == 0 ||
           l->pulse.sent_slow_ns >= max_u64(watch_pulse_expiry_slow_ns(l), ended_slow_ns);
}

/* For display: the holder has pulsed lately. */
bool watch_pulse_seen(const struct lease *l)
{
    const struct lease_timing *t = &l->config.timing;

    return l->watch.row_known && l->pulse.seen_slow_ns != 0 &&
           l->now.slow_ns - l->pulse.seen_slow_ns <= t->renew_ns + t->poll_ns + t->ttl_ns / 5;
}
