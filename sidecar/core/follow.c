/* Watching the row, ranking the members, and competing for the lease (R4, R8, R11). */
#include "core/internal.h"

#define ROW_TTL_MIN_NS (1 * LEASE_NS_PER_S)
#define ROW_TTL_MAX_NS LEASE_HOLD_MAX_NS

static uint64_t row_ttl(const struct lease_row *row)
{
    uint64_t ttl = (uint64_t)row->ttl_ms * LEASE_NS_PER_MS;

    return max_u64(ROW_TTL_MIN_NS, min_u64(ttl, ROW_TTL_MAX_NS));
}

/*
 * How long to watch a row that may have lost commits (R4). A forgotten holder may rely on the configured ttl,
 * or on the longer ttl of a hold (R12) that we saw.
 */
uint64_t watch_distrust_ns(const struct lease *l)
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
 * R4: has the row changed since the last read? A manual edit can restore an earlier version, while our reads
 * hang in a stall. The epoch table only rises, so it still shows a takeover in between.
 */
static bool row_changed(const struct lease *l, const struct lease_row *row)
{
    if (!l->watch.row_known || !version_equal(&row->version, &l->row.version))
        return true;
    return row->epoch_table > max_u64(l->row.epoch_table, l->row.version.epoch);
}

/* True if this member backs off because an operator asked for another leader. */
static bool stepped_down(const struct lease *l)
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
    return row->holder[0] != '\0' && strcmp(row->holder, l->config.member) != 0 &&
           row->version.epoch >= l->epoch_seen;
}

/*
 * The lease was released, so its controller is stopped. The last holder no longer relies on a hold (R12). If
 * commits may be lost, watching for an ordinary ttl is now enough.
 */
void watch_forget_held_ttl(struct lease *l)
{
    l->watch.held_ttl_ns = 0;
    uint64_t watched = add_ns(l->now.slow_ns, watch_distrust_ns(l));

    l->watch.instance_ok_slow_ns = min_u64(l->watch.instance_ok_slow_ns, watched);
    l->watch.quorum_ok_slow_ns = min_u64(l->watch.quorum_ok_slow_ns, watched);
}

/* The lease of our "earlier boot" is still being renewed. So our state file is a copy: erase its lease. */
static void discard_copied_state(struct lease *l)
{
    l->abandoned.rebooted_nonce = l->abandoned.nonce = (struct lease_nonce){{0}};
    l->disk.erased = false;
}

void watch_row(struct lease *l, const struct lease_event *e, const struct lease_row *row)
{
    uint64_t now = l->now.slow_ns;

    if (e->read.instance != l->watch.instance) {
        /* A server that was just started may have lost commits that were acknowledged. */
        l->watch.instance = e->read.instance;
        l->watch.instance_ok_slow_ns = add_ns(now, sub_ns(watch_distrust_ns(l), e->read.instance_up_ns));
    }
    /* A handover is renewed while its stop is unconfirmed (R6). That does not restart quick polling. */
    if (!l->watch.row_known || !nonce_equal(&row->version.nonce, &l->row.version.nonce) ||
        row->state != l->row.state) {
        if (row->state != LEASE_ROW_HELD) {
            l->election.quick_until_fast_ns =
                add_ns(l->now.fast_ns,
                       add_ns(l->config.stop_timeout_ns, lease_timing_demote_lead_ns(&l->config.timing)));
            /* The handover may end before the next planned read. */
            l->election.poll_fast_ns =
                min_u64(l->election.poll_fast_ns, add_ns(l->now.fast_ns, QUICK_POLL_NS));
        }
    }
    if (stepped_down(l) && other_member_led(l, row))
        l->election.backoff_fast_ns = 0; /* we compete again if the new leader fails or releases */
    if (stepped_down(l) && row->version.epoch >= l->epoch_seen && strcmp(row->target, l->config.member) == 0)
        l->election.backoff_fast_ns =
            0; /* R11: we have named ourselves, because no other member could lead */
    if (l->watch.row_known && !nonce_is_zero(&l->abandoned.rebooted_nonce) &&
        nonce_equal(&row->version.nonce, &l->abandoned.rebooted_nonce) &&
        !version_equal(&row->version, &l->row.version))
        discard_copied_state(l);
    if (row_changed(l, row)) {
        if (row_recreated(l, row))
            l->watch.quorum_ok_slow_ns =
                max_u64(l->watch.quorum_ok_slow_ns, add_ns(now, watch_distrust_ns(l)));
        else if (l->watch.row_known && row->state == LEASE_ROW_FREE && row->version.epoch >= l->epoch_seen &&
                 row->version.counter > l->row.version.counter)
            watch_forget_held_ttl(l);
        l->watch.since_slow_ns = now;
        l->watch.ttl_ns = l->config.timing.ttl_ns; /* at least: a ttl edited by hand may be too short */
    }
    /* A member started above all known epochs. The next regression raises a new alarm (R8). */
    if (l->watch.row_known && row->version.epoch > l->row.version.epoch &&
        row->version.epoch >= l->epoch_seen && row->state == LEASE_ROW_HELD)
        l->regression = false;
    l->watch.ttl_ns = max_u64(l->watch.ttl_ns, row_ttl(row));
    if (row->version.epoch >= l->epoch_seen && row->state != LEASE_ROW_FREE)
        l->watch.held_ttl_ns = row_ttl(row);
    watch_bar(l, row);
    l->row = *row;
    l->row.retired_by[LEASE_NAME_MAX] = '\0';
    l->row.holder[LEASE_NAME_MAX] = '\0';
    l->row.target[LEASE_NAME_MAX] = '\0';
    l->watch.row_known = true;
    l->watch.row_missing = false;
    /* The row has another nonce now. Even if the row goes back, we must not release it. */
    if (!nonce_equal(&row->version.nonce, &l->abandoned.nonce))
        l->abandoned.nonce = (struct lease_nonce){{0}};
    l->abandoned.release_sent = false;
    l->watch.read_fast_ns = l->now.fast_ns;
    l->watch.suspect = row->state == LEASE_ROW_FREE && !never_held(l) &&
                       (row->version.epoch < l->epoch_seen || now < l->watch.instance_ok_slow_ns ||
                        now < l->watch.quorum_ok_slow_ns);
}

/*
 * From when on no holder that the database may have forgotten can act, on the slow clock.
 *
 * A server restart or a loss of quorum can lose acknowledged commits. A row that looks unchanged may then
 * have changed in between, so the watch starts again. This includes a held row: its holder may rely on a
 * renewal that the database lost (R4).
 */
uint64_t watch_trusted_slow_ns(const struct lease *l)
{
    uint64_t trusted =
        max_u64(l->watch.since_slow_ns, max_u64(l->watch.instance_ok_slow_ns, l->watch.quorum_ok_slow_ns));
    uint64_t distrusted = add_ns(l->watch.since_slow_ns, watch_distrust_ns(l));

    return l->row.version.epoch < l->epoch_seen ? max_u64(trusted, distrusted) : trusted;
}

/* When the current row may be taken, on the slow clock. */
uint64_t watch_takeable_slow_ns(const struct lease *l)
{
    uint64_t trusted = watch_trusted_slow_ns(l);
    uint64_t watched = add_ns(l->watch.since_slow_ns, lease_timing_watch_ns(l->watch.ttl_ns));

    if (l->row.version.epoch < l->epoch_seen)
        return max_u64(trusted, watched);
    if (l->row.state != LEASE_ROW_FREE)
        return max_u64(trusted, watched);
    return never_held(l) ? l->watch.since_slow_ns : trusted;
}

bool lease_waiting(const struct lease *l, uint64_t *ret_stood_ns, uint64_t *ret_left_ns)
{
    uint64_t now = l->now.slow_ns;

    *ret_stood_ns = sub_ns(now, l->watch.since_slow_ns);
    *ret_left_ns = sub_ns(max_u64(watch_takeable_slow_ns(l), watch_pulse_expiry_slow_ns(l)), now);
    return l->role == LEASE_FOLLOWER && l->watch.row_known && l->row.state != LEASE_ROW_FREE &&
           *ret_stood_ns > 2 * l->config.timing.renew_ns && !watch_pulse_seen(l) && !watch_barred(l);
}

bool lease_peer_alive(const struct lease *l, const struct lease_peer *p)
{
    return p->heartbeat_slow_ns != 0 &&
           sub_ns(l->now.slow_ns, p->heartbeat_slow_ns) <= lease_timing_peer_timeout_ns(&l->config.timing);
}

static bool ranks_before_us(const struct lease *l, const struct lease_member *m)
{
    if (m->drifted != l->election.drifted)
        return l->election.drifted;
    if (m->priority != l->config.priority)
        return m->priority > l->config.priority;
    return strcmp(m->name, l->config.member) < 0;
}

unsigned lease_rank(const struct lease *l)
{
    unsigned rank = 0;

    if (l->row.target[0] != '\0' && strcmp(l->row.target, l->config.member) == 0)
        return 0;
    for (uint32_t i = 0; i < l->peer_count; i++) {
        const struct lease_peer *p = &l->peers[i];
        /* The last holder has failed or wants to leave, unless a stop ended its reign. */
        bool left = strcmp(p->member.name, l->row.holder) == 0 && l->watch.unbarred_slow_ns == 0;
        bool other = strcmp(p->member.name, l->config.member) != 0 && !left;

        if (other && p->member.priority != 0 && lease_peer_alive(l, p) && ranks_before_us(l, &p->member))
            rank++;
    }
    return rank;
}

static bool peers_target_pending(const struct lease *l)
{
    if (l->row.target[0] == '\0' || strcmp(l->row.target, l->config.member) == 0)
        return false;
    for (uint32_t i = 0; i < l->peer_count; i++)
        if (strcmp(l->peers[i].member.name, l->row.target) == 0)
            /* We may have just started, and not have seen the target's heartbeat change yet. */
            return l->peers[i].heartbeat_slow_ns == 0 || lease_peer_alive(l, &l->peers[i]);
    return false;
}

/* When the row may be taken, plus the wait for our turn. */
uint64_t follow_attempt_slow_ns(const struct lease *l)
{
    unsigned rank = lease_rank(l);
    uint64_t at =
        add_ns(max_u64(watch_takeable_slow_ns(l), watch_pulse_expiry_slow_ns(l)), rank * RANK_STEP_NS);

    if (l->row.state == LEASE_ROW_FREE && peers_target_pending(l))
        at = add_ns(at, l->config.timing.ttl_ns / 4);
    return max_u64(at, turn_after_bar_slow_ns(l, rank));
}

/*
 * The row differs from the version that our unsettled claim expects, and was unchanged for a whole watch. So
 * the row went back to before the claim. Such a claim must not keep us from competing for ever.
 */
static bool claim_obsolete(const struct lease *l)
{
    return !version_equal(&l->row.version, &l->claim.expected) &&
           l->now.slow_ns >= add_ns(l->watch.since_slow_ns, watch_distrust_ns(l));
}

/* For elections only. An unfit leader keeps leading, and a restart on this host is not an election. */
bool follow_electable(const struct lease *l)
{
    return l->config.priority != 0 && l->election.fit && !(l->election.drifted && l->config.require_match);
}

bool follow_may_compete(const struct lease *l)
{
    return l->role == LEASE_FOLLOWER && l->watch.row_known && !l->watch.row_missing && follow_electable(l) &&
           l->guardian.up && !l->guardian.fencing && l->controller.stopped && !l->shutting_down &&
           l->now.fast_ns >= l->election.backoff_fast_ns && l->disk.erased &&
           l->name.state == LEASE_NAME_OURS && !watch_barred(l) &&
           (!l->claim.open || version_equal(&l->row.version, &l->claim.expected) || claim_obsolete(l));
}

uint32_t lease_effective_priority(const struct lease *l)
{
    bool able = follow_electable(l) && l->guardian.up && !l->shutting_down &&
                l->now.fast_ns >= l->election.backoff_fast_ns && l->name.state == LEASE_NAME_OURS;

    return able ? l->config.priority : 0;
}

/* Kills a running check. Its result is unknown, so the next check is due at once. */
static void cancel_check(struct lease *l, struct lease_commands *out)
{
    if (l->hook.id != 0)
        l->controller.check_fast_ns = l->now.fast_ns;
    lease_kill_hook(l, out);
}

/* Chooses the nonce and the epoch of a claim on the row as last read. */
void acquire_open_claim(struct lease *l, struct lease_commands *out)
{
    uint64_t new_epoch = max_u64(l->epoch_seen, max_u64(l->row.version.epoch, l->row.epoch_table)) + 1;

    if (l->row.version.epoch < l->epoch_seen && !l->regression) {
        l->regression = true;
        lease_emit_note(l, out, LEASE_NOTE_REGRESSION, LEASE_REASON_REGRESSION);
    }
    if (!l->claim.open || claim_obsolete(l)) { /* R3: an unsettled nonce is tried again, not replaced */
        l->claim.open = true;
        l->claim.resume = false;
        l->writes.retry_limit_ns = 0;
        l->claim.expected = l->row.version;
        memcpy(l->claim.nonce.bytes, l->entropy, sizeof l->claim.nonce.bytes);
        l->claim.epoch = new_epoch;
    } else if (l->claim.resume) { /* too late to resume: acquire with a new epoch */
        l->claim.resume = false;
        l->claim.epoch = new_epoch;
    }
    l->start_phase = LEASE_START_CLAIM;
    l->writes.unsettled = false;
    memcpy(l->claim.previous, l->row.holder, sizeof l->claim.previous);
}

static void claim(struct lease *l, struct lease_commands *out)
{
    bool free = l->row.state == LEASE_ROW_FREE;

    acquire_open_claim(l, out);
    cancel_check(l, out);
    lease_set_role(l, out, LEASE_ACQUIRING, free ? LEASE_REASON_FREE : LEASE_REASON_EXPIRED);
    send_write(l, out, LEASE_WRITE_ACQUIRE);
}

/*
 * A check may take longer than its interval, so the next check may already be due. The answer still stays
 * valid for half an interval. Otherwise a release, which needs a valid answer (R6), would wait for ever.
 */
static void extend_confirmation(struct lease *l)
{
    l->controller.check_failures = 0;
    l->controller.check_fast_ns =
        max_u64(l->controller.check_fast_ns, add_ns(l->now.fast_ns, l->config.timing.check_interval_ns / 2));
}

/*
 * R13: only the leader's sidecar starts the controller. True if the controller must be stopped: it runs, or
 * the check keeps failing.
 */
bool stop_recheck_fails(struct lease *l, struct lease_commands *out, bool *ret_runs)
{
    *ret_runs = false;
    if (l->hook.id != 0 && l->now.fast_ns >= l->hook.until_fast_ns) {
        lease_kill_hook(l, out);
        l->hook.ended = true;
        l->hook.result = LEASE_HOOK_FAILED;
    }
    if (l->hook.ended) {
        l->hook.ended = false;
        if (l->hook.result == LEASE_HOOK_STOPPED)
            extend_confirmation(l);
        else
            *ret_runs = l->hook.result == LEASE_HOOK_DONE;
        if (*ret_runs || (l->hook.result == LEASE_HOOK_FAILED &&
                          ++l->controller.check_failures >= l->config.check_failures))
            return true;
    }
    if (l->hook.id == 0 && l->now.fast_ns >= l->controller.check_fast_ns) {
        l->controller.check_fast_ns = add_ns(l->now.fast_ns, l->config.timing.check_interval_ns);
        lease_start_hook(l, out, LEASE_HOOK_CHECK, l->config.timing.check_budget_ns);
    }
    return false;
}

/* R11: a stop may take a minute. Only the next leader needs to poll quickly during that time. */
static bool is_next(const struct lease *l)
{
    return lease_rank(l) == 0 && !peers_target_pending(l);
}

/*
 * R11: the stop begins one poll after the announcement, and most controllers stop at once. During that short
 * time we read even more often, because half of the interval adds to the handover.
 */
static uint64_t quick_poll_ns(const struct lease *l)
{
    uint64_t window = add_ns(l->config.stop_timeout_ns, lease_timing_demote_lead_ns(&l->config.timing));
    uint64_t elapsed = sub_ns(add_ns(l->now.fast_ns, window), l->election.quick_until_fast_ns);
    bool release_due = elapsed < l->config.timing.poll_ns + 2 * ANNOUNCE_SLACK_NS;

    return l->row.state == LEASE_ROW_HANDOVER && release_due ? RELEASE_POLL_NS : QUICK_POLL_NS;
}

static void poll_row(struct lease *l, struct lease_commands *out)
{
    if (!send_allowed(l) || l->now.fast_ns < l->election.poll_fast_ns)
        return;
    /* Poll quickly only if we could take over: the row needs no watch, and we may compete. */
    bool quick = l->watch.row_known && l->row.state != LEASE_ROW_HELD && !l->watch.suspect &&
                 follow_may_compete(l) && l->now.fast_ns < l->election.quick_until_fast_ns && is_next(l);

    l->election.poll_fast_ns = add_ns(l->now.fast_ns, quick ? quick_poll_ns(l) : l->config.timing.poll_ns);
    /* A plain read can show the release before its commit is complete. Galera would then refuse our claim. */
    bool release_due = quick && quick_poll_ns(l) == RELEASE_POLL_NS;
    /* R8: only a causal read tells a row that went back from a node that lags. */
    bool behind = l->watch.row_known && l->row.version.epoch < l->epoch_seen &&
                  l->now.slow_ns >= follow_attempt_slow_ns(l);

    send_read(l, out, release_due || behind, false);
}

/*
 * True if a claim was applied after we had given up on it. R4: another member may have taken over since, in a
 * commit that was lost.
 */
static bool late_claim_landed(const struct lease *l)
{
    return send_allowed(l) && l->watch.row_known && l->row.state != LEASE_ROW_FREE && !l->guardian.fencing &&
           l->claim.open && nonce_equal(&l->row.version.nonce, &l->claim.nonce) &&
           l->now.slow_ns >= watch_trusted_slow_ns(l);
}

/*
 * The holder from an earlier boot of this host is dead, even if a hold (R12) makes its lease last for hours.
 * But our state file may be a copy. So we watch for an ordinary ttl: a live holder that reaches the database
 * renews within that time.
 */
static bool rebooted_holder_expired(const struct lease *l)
{
    uint64_t watched = add_ns(l->watch.since_slow_ns, lease_timing_watch_ns(l->config.timing.ttl_ns));

    return !nonce_equal(&l->abandoned.nonce, &l->abandoned.rebooted_nonce) ||
           (l->now.slow_ns >= watched && watch_pulse_expired(l, watched));
}

/*
 * The row still shows the lease that we left, and the stop is confirmed. A release saves the other members
 * the wait.
 */
static bool abandoned_lease_in_row(const struct lease *l)
{
    return l->watch.row_known && l->row.state != LEASE_ROW_FREE && l->disk.erased &&
           !l->abandoned.release_sent && !nonce_is_zero(&l->abandoned.nonce) &&
           nonce_equal(&l->row.version.nonce, &l->abandoned.nonce) && rebooted_holder_expired(l);
}

void follow_decide(struct lease *l, struct lease_commands *out)
{
    bool writing = l->op.id != 0 && l->op.is_write;
    bool runs;

    if (l->guardian.failures >= GUARDIAN_DEATHS_MAX) { /* do not lead for a while */
        l->guardian.failures = 0;
        l->election.backoff_fast_ns =
            max_u64(l->election.backoff_fast_ns, add_ns(l->now.fast_ns, l->config.timing.ttl_ns));
    }
    if (l->shutting_down && !writing && l->save.id == 0 && !l->guardian.fencing &&
        !abandoned_lease_in_row(l)) {
        leave_exit(l, out);
        return;
    }
    if (!l->disk.erased && l->save.id == 0 && l->now.fast_ns >= l->next_send_fast_ns &&
        !leave_keeps_saved_state(l))
        send_save(l, out, true, true);
    if (!l->guardian.fencing && stop_recheck_fails(l, out, &runs)) {
        if (runs)
            lease_emit_note(l, out, LEASE_NOTE_ROGUE, LEASE_REASON_ROGUE);
        l->controller.stopped = false;
        leave_demote(l, out, runs ? LEASE_REASON_ROGUE : LEASE_REASON_UNHEALTHY);
        return;
    }
    if (late_claim_landed(l) && !follow_electable(l)) { /* R11: we may not lead, so release the lease */
        l->claim.open = false;
        l->abandoned.nonce = l->claim.nonce;
    }
    if (late_claim_landed(l)) { /* the lease is ours: renew or release it */
        l->start_phase = LEASE_START_CLAIM;
        l->writes.unsettled = true;
        cancel_check(l, out);
        lease_set_role(l, out, LEASE_ACQUIRING, LEASE_REASON_FREE);
        send_read(l, out, true, false);
        return;
    }
    if (send_allowed(l) && abandoned_lease_in_row(l) && stop_is_fresh(l)) {
        l->own = l->row.version;
        send_write(l, out, LEASE_WRITE_RELEASE);
        l->abandoned.release_sent = true; /* its answer may be lost, and a hold lasts for hours */
        lease_forget(l);
        return;
    }
    if (send_allowed(l) && follow_may_compete(l) && l->now.slow_ns >= follow_attempt_slow_ns(l)) {
        /*
         * R4: only a fresh read proves that the row is still unchanged. In a network partition, a claim based
         * on an old read could land whenever that version returns (lost commits, manual edit).
         */
        if (l->watch.read_fast_ns == l->now.fast_ns && !l->watch.may_lag &&
            watch_pulse_expired(l, watch_takeable_slow_ns(l))) {
            claim(l, out);
            return;
        }
        l->election.poll_fast_ns = l->now.fast_ns;
    }
    poll_row(l, out);
}
