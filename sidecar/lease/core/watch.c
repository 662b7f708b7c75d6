/* Works out from our reads of the lease row when we may claim the lease (R4, R15, R16). */
#include "lease/core/internal.h"

/* ------------------------------------------------------------------ blocked leases */

static bool we_are_reviving(const struct lease *l, const struct lease_row *row)
{
    return row->reviving && is_our_name(l, row->retired_by);
}

/*
 * Would the database reject our claim? It does if an operator has stopped or retired the lease (R16), or if
 * the lease needs file sync that we lack. We then call the lease blocked, and send no claim.
 *
 * Only a read shows a stop or retirement. A leader does not read, so it learns of a stop through a request to
 * give up the lease.
 */
static bool row_blocks_us(const struct lease *l, const struct lease_row *row)
{
    if (row->syncs && !l->config.settings.syncs)
        return true;
    return row->stopped || (row->retired && !we_are_reviving(l, row));
}

/* R18.17: the lease syncs files and we do not, so the database would reject our claim. */
bool watch_demands_sync(const struct lease *l)
{
    return l->watch.row_known && l->row.syncs && !l->config.settings.syncs;
}

bool watch_blocked(const struct lease *l)
{
    return l->watch.row_known && row_blocks_us(l, &l->row);
}

bool watch_only_we_may_claim(const struct lease *l)
{
    return l->watch.row_known && l->row.retired && !watch_blocked(l);
}

/* Records when a free lease is no longer blocked. Call before @row replaces l->row. */
static void track_block(struct lease *l, const struct lease_row *row)
{
    if (row->state != LEASE_ROW_FREE)
        l->watch.unblocked_slow_ns = 0;
    else if (watch_blocked(l) && !row_blocks_us(l, row))
        l->watch.unblocked_slow_ns = l->now.slow_ns;
}

/* ------------------------------------------------------------------ the row */

#define ROW_TTL_MIN_NS (1 * LEASE_NS_PER_S)
#define ROW_TTL_MAX_NS LEASE_HOLD_MAX_NS

static uint64_t row_ttl_ns(const struct lease_row *row)
{
    uint64_t ttl = (uint64_t)row->ttl_ms * LEASE_NS_PER_MS;

    return max_u64(ROW_TTL_MIN_NS, min_u64(ttl, ROW_TTL_MAX_NS));
}

/*
 * How long to wait if the database may have lost commits (R4). A member whose claim or renewal was lost may
 * still lead: for the configured ttl, or for the longer ttl of a hold (R12) that we saw.
 */
uint64_t watch_lost_commit_wait_ns(const struct lease *l)
{
    return lease_timing_watch_ns(max_u64(l->config.timing.ttl_ns, l->watch.held_ttl_ns));
}

static bool never_held(const struct lease *l)
{
    return l->row.version.epoch == 0 && l->row.version.counter == 0 && l->epoch_seen == 0;
}

/*
 * Was the row deleted and created again between two reads? Such a row keeps its epoch, but its counter starts
 * again. The old holder may still rely on its lease, so we watch the row (R4).
 */
static bool row_recreated(const struct lease *l, const struct lease_row *row)
{
    if (row->version.epoch != 0 && row->version.counter == 0)
        return true;
    return l->watch.row_known && row->version.epoch == l->row.version.epoch &&
           row->version.counter < l->row.version.counter && row->state == LEASE_ROW_FREE;
}

/*
 * R4: has the row changed since the last read? An equal version is no proof: between two reads, another
 * member may have taken over, and a manual edit may have restored the old version. So we also compare the
 * lease's epoch in the table `epoch`, which only rises.
 */
static bool row_changed(const struct lease *l, const struct lease_row *row)
{
    if (!l->watch.row_known || !version_equal(&row->version, &l->row.version))
        return true;
    return row->epoch_table > max_u64(l->row.epoch_table, l->row.version.epoch);
}

/*
 * Is @row a later write than the last one that we saw? Normally its counter is higher. But a claim after lost
 * commits can have a lower counter, so a held row with a higher epoch is later, too.
 */
static bool row_advanced(const struct lease *l, const struct lease_row *row)
{
    return l->watch.row_known && row->version.epoch >= l->epoch_seen &&
           (row->version.counter > l->row.version.counter ||
            (row->version.epoch > l->row.version.epoch && row->state != LEASE_ROW_FREE));
}

/* True if this member follows because an operator asked it to give up the lease. */
bool watch_stepped_down(const struct lease *l)
{
    return l->role == LEASE_FOLLOWER &&
           (l->reason == LEASE_REASON_STEP_DOWN || l->reason == LEASE_REASON_SWITCHOVER);
}

/*
 * Has another member held the lease since we released it? A free row names its last holder, which may have
 * led between two of our reads. A lagging node may still show the leader before us, with an older epoch.
 */
static bool other_member_led(const struct lease *l, const struct lease_row *row)
{
    return row->holder[0] != '\0' && !is_our_name(l, row->holder) && row->version.epoch >= l->epoch_seen;
}

/*
 * Records the ttl of the row's newest write; 0 for a release. After that write no holder relies on an
 * earlier, longer ttl (R1, R6). So any wait for lost commits is cut to match. Otherwise a hold that has ended
 * would still delay a failover (R17).
 */
void watch_set_held_ttl(struct lease *l, uint64_t ttl_ns)
{
    l->watch.held_ttl_ns = ttl_ns;
    uint64_t watch_end_ns = add_ns(l->now.slow_ns, watch_lost_commit_wait_ns(l));

    l->watch.instance_ok_slow_ns = min_u64(l->watch.instance_ok_slow_ns, watch_end_ns);
    l->watch.quorum_ok_slow_ns = min_u64(l->watch.quorum_ok_slow_ns, watch_end_ns);
}

/*
 * R11: polls quickly if @row shows a new handover or release. Ends our back-off if @row shows that it is no
 * longer needed.
 */
static void update_election(struct lease *l, const struct lease_row *row)
{
    /* Ignore the counter: the leader renews during a handover (R6), which must not prolong quick polling. */
    bool changed = !l->watch.row_known || !nonce_equal(&row->version.nonce, &l->row.version.nonce) ||
                   row->state != l->row.state;

    if (changed && l->config.takes_turns) {
        l->election.changed_fast_ns = l->now.fast_ns;
        l->election.next_poll_fast_ns =
            min_u64(l->election.next_poll_fast_ns, from_now(l, follow_poll_ns(l)));
    }
    if (changed && row->state != LEASE_ROW_HELD) {
        l->election.quick_poll_until_fast_ns = from_now(
            l, add_ns(l->config.settings.stop_timeout_ns, lease_timing_demote_lead_ns(&l->config.timing)));
        /* The handover may end before the next planned read. */
        l->election.next_poll_fast_ns = min_u64(l->election.next_poll_fast_ns, from_now(l, QUICK_POLL_NS));
    }
    if (watch_stepped_down(l) && other_member_led(l, row))
        l->election.backoff_until_fast_ns = 0; /* we compete again if the new leader fails or releases */
    /*
     * End our back-off if the row names us as the next holder. An operator has chosen us, or we named
     * ourselves because no other member could lead.
     */
    if (l->role == LEASE_FOLLOWER && row->version.epoch >= l->epoch_seen && is_our_name(l, row->target))
        l->election.backoff_until_fast_ns = 0;
}

/*
 * The state file names a lease from an earlier boot, but that lease is still being renewed. So the file is a
 * copy from a live host. Forget that lease, and have it erased from the file.
 */
static void discard_copied_state(struct lease *l)
{
    l->abandoned.rebooted_nonce = l->abandoned.nonce = NO_NONCE;
    l->disk.deadline_erased = false;
}

static void apply_row(struct lease *l, const struct lease_event *e, const struct lease_row *row)
{
    uint64_t now = l->now.slow_ns;

    if (e->read.instance != l->watch.instance) {
        /* A server that was just started may have lost commits that were acknowledged. */
        l->watch.instance = e->read.instance;
        l->watch.instance_ok_slow_ns =
            add_ns(now, sub_ns(watch_lost_commit_wait_ns(l), e->read.instance_up_ns));
    }
    update_election(l, row);
    peers_record_turn(l, row);
    if (l->watch.row_known && !nonce_is_zero(&l->abandoned.rebooted_nonce) &&
        nonce_equal(&row->version.nonce, &l->abandoned.rebooted_nonce) &&
        !version_equal(&row->version, &l->row.version))
        discard_copied_state(l);
    if (row_changed(l, row)) {
        if (row_recreated(l, row))
            l->watch.quorum_ok_slow_ns =
                max_u64(l->watch.quorum_ok_slow_ns, add_ns(now, watch_lost_commit_wait_ns(l)));
        else if (row_advanced(l, row))
            watch_set_held_ttl(l, row->state == LEASE_ROW_FREE ? 0 : row_ttl_ns(row));
        quick_watch_restart(l);
        l->watch.since_slow_ns = now;
        l->watch.ttl_ns = l->config.timing.ttl_ns; /* a lower bound: a ttl edited by hand may be too short */
    }
    /*
     * A member has started with an epoch above all known ones, so the row is no longer behind. Clear the
     * flag, so that we raise a new alarm if the row goes back again (R8).
     */
    if (l->watch.row_known && row->version.epoch > l->row.version.epoch &&
        row->version.epoch >= l->epoch_seen && row->state == LEASE_ROW_HELD)
        l->regression = false;
    l->watch.ttl_ns = max_u64(l->watch.ttl_ns, row_ttl_ns(row));
    if (row->version.epoch >= l->epoch_seen && row->state != LEASE_ROW_FREE)
        l->watch.held_ttl_ns = row_ttl_ns(row);
    track_block(l, row);
    l->row = *row;
    l->row.retired_by[LEASE_NAME_MAX] = '\0';
    l->row.holder[LEASE_NAME_MAX] = '\0';
    l->row.target[LEASE_NAME_MAX] = '\0';
    l->watch.row_known = true;
    l->watch.row_missing = false;
    /*
     * Forget the lease that we gave up without a release, once the row has another nonce. We must not release
     * that lease if it reappears.
     */
    if (!nonce_equal(&row->version.nonce, &l->abandoned.nonce))
        l->abandoned.nonce = NO_NONCE;
    l->abandoned.release_sent = false;
    l->watch.read_fast_ns = l->now.fast_ns;
    l->watch.may_lack_commits = row->state == LEASE_ROW_FREE && !never_held(l) &&
                                (row->version.epoch < l->epoch_seen || now < l->watch.instance_ok_slow_ns ||
                                 now < l->watch.quorum_ok_slow_ns);
}

/*
 * From when we can trust the row, on the slow clock: by then, any lease whose commit the database has lost is
 * over.
 *
 * A server restart or a loss of quorum can lose acknowledged commits. A row that looks unchanged may then
 * have changed in between, so the watch starts again. This includes a held row: its holder may rely on a
 * renewal that the database lost (R4).
 */
uint64_t watch_trusted_slow_ns(const struct lease *l)
{
    uint64_t trusted =
        max_u64(l->watch.since_slow_ns, max_u64(l->watch.instance_ok_slow_ns, l->watch.quorum_ok_slow_ns));
    uint64_t distrusted = add_ns(l->watch.since_slow_ns, watch_lost_commit_wait_ns(l));

    return l->row.version.epoch < l->epoch_seen ? max_u64(trusted, distrusted) : trusted;
}

/* When the current row may be taken, on the slow clock. */
uint64_t watch_takeable_slow_ns(const struct lease *l)
{
    uint64_t trusted = watch_trusted_slow_ns(l);
    uint64_t watch_end_ns = add_ns(l->watch.since_slow_ns, lease_timing_watch_ns(l->watch.ttl_ns));

    if (l->row.version.epoch < l->epoch_seen)
        return max_u64(trusted, watch_end_ns);
    if (l->row.state != LEASE_ROW_FREE)
        return max_u64(trusted, watch_end_ns);
    return never_held(l) ? l->watch.since_slow_ns : trusted;
}

/* ------------------------------------------------------------------ the pulse */

/*
 * Restarts the wait for the lease's expiry if the holder has pulsed, as a renewal would. Also restarts it if
 * the pulse counter cannot be compared with that of the last read.
 */
static void track_pulse(struct lease *l, const struct lease_event *e, const struct lease_op *op)
{
    const struct lease_row *row = &e->read.row;
    struct lease_pulse_watch *watch = &l->pulse;
    bool same_row = l->watch.row_known && version_equal(&row->version, &l->row.version);
    bool same_server = e->read.instance == l->watch.instance;
    bool comparable = same_row && same_server && row->pulse != 0 && l->row.pulse != 0;

    if (!same_row)
        *watch = (struct lease_pulse_watch){};
    /*
     * A row whose mark for pulses was removed by hand still counts as marked: its holder may rely on a pulse.
     */
    if (!row->marked && watch->since_slow_ns == 0)
        return;
    if (comparable && row->pulse != l->row.pulse)
        watch->seen_slow_ns = l->now.slow_ns;
    if (!comparable || row->pulse != l->row.pulse || watch->since_slow_ns == 0)
        watch->since_slow_ns = l->now.slow_ns;
    watch->sent_slow_ns = op->sent_slow_ns;
}

/* When the extension by the holder's last possible pulse ends, on the slow clock. 0: the row has no mark. */
static uint64_t pulse_expiry_slow_ns(const struct lease *l)
{
    uint64_t ttl_ns = l->row.pulse_ttl_ms != 0 ? l->row.pulse_ttl_ms * LEASE_NS_PER_MS : l->watch.ttl_ns;

    if (l->pulse.since_slow_ns == 0)
        return 0;
    ttl_ns = max_u64(min_u64(ttl_ns, l->watch.ttl_ns), l->config.timing.ttl_ns);
    return add_ns(l->pulse.since_slow_ns, lease_timing_watch_ns(ttl_ns));
}

/* When neither a renewal nor a pulse can extend the holder's lease any more, on the slow clock. */
uint64_t watch_expiry_slow_ns(const struct lease *l)
{
    uint64_t by_ttl_ns = max_u64(watch_takeable_slow_ns(l), pulse_expiry_slow_ns(l));

    return min_u64(by_ttl_ns, quick_watch_expiry_slow_ns(l));
}

uint64_t lease_vacant_ns(const struct lease *l)
{
    return sub_ns(l->now.slow_ns, watch_expiry_slow_ns(l));
}

/*
 * Does the last read prove that no pulse has extended the lease beyond @ended_slow_ns? Our compare-and-set
 * would not notice a new pulse. So the read must have been sent after both the lease and the last pulse had
 * expired.
 */
bool watch_pulse_expired(const struct lease *l, uint64_t ended_slow_ns)
{
    return l->pulse.since_slow_ns == 0 ||
           l->pulse.sent_slow_ns >= max_u64(pulse_expiry_slow_ns(l), ended_slow_ns);
}

/* For display: the holder has pulsed lately. */
bool watch_pulse_seen_recently(const struct lease *l)
{
    const struct lease_timing *t = &l->config.timing;

    return l->watch.row_known && l->pulse.seen_slow_ns != 0 &&
           l->now.slow_ns - l->pulse.seen_slow_ns <= t->renew_ns + t->poll_ns + t->ttl_ns / 5;
}

/* Updates all that we know about the lease row from the successful read @op. */
void watch_apply_read(struct lease *l, const struct lease_event *e, const struct lease_op *op)
{
    follow_align_polls(l, &e->read.row);
    track_pulse(l, e, op); /* before apply_row(), which replaces the last row and its server */
    quick_watch_track_read(l, e);
    apply_row(l, e, &e->read.row);
    if (op->causal)
        quick_watch_apply_causal_read(l);
    /*
     * R8: a row below the highest known epoch means lost commits, or only a lagging node. A causal read rules
     * out the lag, but only for the epochs that we knew when we sent it.
     */
    l->watch.may_lag = l->row.version.epoch < l->epoch_seen && l->row.version.epoch >= op->epoch_seen;
}
