/* The role FOLLOWER: polling the row, and competing for the lease (R4, R8, R11). */
#include "lease/core/internal.h"

#define RELEASE_POLL_NS (2 * LEASE_NS_PER_MS)   /* while a release is expected at any moment */
#define TURN_POLL_NS    (3 * LEASE_NS_PER_MS)   /* behind a command that has just begun */
#define RANK_STEP_NS    (100 * LEASE_NS_PER_MS) /* R11: rank r waits r * 0.1 s */
#define SPACED_RANKS    2
#define LAST_RANK       5
#define ALIGN_STEPS     10  /* follow_align_polls() shifts reads by 1/10 of a poll interval */
#define ALIGN_EVERY     128 /* align again after this many renewals: the hosts' timers drift apart */

/*
 * R11: the earliest time for our claim after an operator has allowed claims on a stopped or retired lease
 * again; 0: no delay. The first candidate may read that change a whole poll after us, so all later ranks wait
 * for an extra poll.
 */
static uint64_t rank_delay_after_block_slow_ns(const struct lease *l, unsigned rank)
{
    if (l->watch.unblocked_slow_ns == 0 || rank == 0 || watch_only_we_may_claim(l))
        return 0;
    return add_ns(l->watch.unblocked_slow_ns, l->config.timing.poll_ns + rank * RANK_STEP_NS);
}

/*
 * R11: how long we let better candidates go first after the lease has expired. Each member times the expiry
 * from its own read of the last renewal, and these reads are up to a poll apart. So the first three ranks
 * claim a poll apart, too. The wait is capped, to keep the promised failover time (R17).
 */
static uint64_t rank_delay_after_expiry_ns(const struct lease *l, unsigned rank)
{
    rank += peers_other_is_target(l);
    return min_u64(rank, SPACED_RANKS) * l->config.timing.poll_ns + min_u64(rank, LAST_RANK) * RANK_STEP_NS;
}

/* When our claim is due: the time from which the row may be taken, plus the wait for better candidates. */
uint64_t follow_claim_due_slow_ns(const struct lease *l)
{
    unsigned rank = lease_rank(l);
    uint64_t at = add_ns(watch_expiry_slow_ns(l), peers_overload_delay_ns(l, rank));

    if (l->row.state != LEASE_ROW_FREE)
        return add_ns(at, rank_delay_after_expiry_ns(l, rank));
    /* R38.8: the end of a command is not announced, so those before us may see it a poll later. */
    at = add_ns(at, rank * (RANK_STEP_NS + (l->config.takes_turns ? l->config.timing.poll_ns : 0)));
    if (peers_other_is_target(l) || peers_other_awaits_turn(l))
        at = add_ns(at, l->config.timing.ttl_ns / 4);
    return max_u64(at, rank_delay_after_block_slow_ns(l, rank));
}

/*
 * May we drop a claim whose outcome is unknown, and make a new one? Yes, if for a whole ttl the row has not
 * had the version that the claim's compare-and-set expects. The database has then lost the expected version,
 * and the old claim would keep us from competing for ever.
 */
static bool claim_obsolete(const struct lease *l)
{
    return !version_equal(&l->row.version, &l->claim.expected) &&
           l->now.slow_ns >= add_ns(l->watch.since_slow_ns, watch_lost_commit_wait_ns(l));
}

uint64_t lease_backoff_left_ns(const struct lease *l)
{
    return sub_ns(l->election.backoff_until_fast_ns, l->now.fast_ns);
}

/* May this member be elected? A leader keeps leading in any case, and may restart its controller. */
bool follow_electable(const struct lease *l)
{
    return l->config.settings.priority != 0 && l->election.fit &&
           !(l->election.drifted && l->config.settings.require_match);
}

/*
 * R17: during a back-off we claim neither a free row nor one that names us as its holder, so that the other
 * members try first. We may still take another member's expired lease. An expiry takes a ttl, so failing
 * starts cannot repeat quickly.
 */
static bool backoff_prevents_claim(const struct lease *l)
{
    return lease_backoff_left_ns(l) != 0 && (l->row.state == LEASE_ROW_FREE || is_our_name(l, l->row.holder));
}

bool follow_may_compete(const struct lease *l)
{
    return l->role == LEASE_FOLLOWER && l->watch.row_known && !l->watch.row_missing && follow_electable(l) &&
           l->guardian.up && !l->guardian.fencing && l->controller.stopped && !l->shutting_down &&
           !backoff_prevents_claim(l) && l->disk.deadline_erased && l->name.state == LEASE_NAME_OURS &&
           !watch_blocked(l) &&
           (!l->claim.open || version_equal(&l->row.version, &l->claim.expected) || claim_obsolete(l));
}

uint32_t lease_effective_priority(const struct lease *l)
{
    bool eligible = follow_electable(l) && !watch_demands_sync(l) && l->guardian.up && !l->shutting_down &&
                    lease_backoff_left_ns(l) == 0 && l->name.state == LEASE_NAME_OURS;

    return eligible ? l->config.settings.priority : 0;
}

/* Kills a running check. Its result is unknown, so the next check is due at once. */
static void cancel_check(struct lease *l, struct lease_commands *out)
{
    if (l->hook.id != 0)
        l->controller.next_check_fast_ns = l->now.fast_ns;
    lease_kill_hook(l, out);
}

/* Chooses the nonce and the epoch of a claim on the row as last read. */
void follow_open_claim(struct lease *l, struct lease_commands *out)
{
    uint64_t new_epoch = max_u64(l->epoch_seen, max_u64(l->row.version.epoch, l->row.epoch_table)) + 1;

    if (l->row.version.epoch < l->epoch_seen && !l->regression) {
        l->regression = true;
        lease_emit_note(l, out, LEASE_NOTE_REGRESSION, LEASE_REASON_REGRESSION);
    }
    if (!l->claim.open || claim_obsolete(l)) { /* R3: a retried claim keeps its nonce */
        l->claim.open = true;
        l->claim.resume = false;
        l->writes.retry_limit_ns = 0;
        l->claim.expected = l->row.version;
        memcpy(l->claim.nonce.bytes, l->entropy, sizeof l->claim.nonce.bytes);
        l->claim.epoch = new_epoch;
    } else if (l->claim.resume) { /* too late to continue the previous sidecar's lease: use a new epoch */
        l->claim.resume = false;
        l->claim.epoch = new_epoch;
    }
    l->start_phase = LEASE_START_CLAIM;
    l->writes.unresolved = false;
    memcpy(l->claim.previous, l->row.holder, sizeof l->claim.previous);
}

static void begin_claim(struct lease *l, struct lease_commands *out)
{
    bool was_free = l->row.state == LEASE_ROW_FREE;

    follow_open_claim(l, out);
    cancel_check(l, out);
    lease_set_role(l, out, LEASE_ACQUIRING, was_free ? LEASE_REASON_FREE : LEASE_REASON_EXPIRED);
    send_write(l, out, LEASE_WRITE_ACQUIRE);
}

/* R11: are we the first candidate? Only that member polls quickly in a handover, which may take a minute. */
static bool is_next_leader(const struct lease *l)
{
    return lease_rank(l) == 0 && !peers_other_is_target(l);
}

/*
 * R11: the poll interval during a handover. The leader stops its controller one poll after it has announced
 * the handover, and most controllers stop at once. Until just after that, we use the shortest interval,
 * because on average we see the release half an interval late.
 */
static uint64_t quick_poll_ns(const struct lease *l)
{
    uint64_t window =
        add_ns(l->config.settings.stop_timeout_ns, lease_timing_demote_lead_ns(&l->config.timing));
    uint64_t elapsed = sub_ns(from_now(l, window), l->election.quick_poll_until_fast_ns);
    bool release_due = elapsed < l->config.timing.poll_ns + 2 * ANNOUNCE_SLACK_NS;

    return l->row.state == LEASE_ROW_HANDOVER && release_due ? RELEASE_POLL_NS : QUICK_POLL_NS;
}

/*
 * R17.7: shifts the first candidate's reads to just after the holder's renewals. The wait for an expiry
 * counts from our read of the last renewal, so a late read delays the failover. If the poll and renewal
 * intervals are equal, each read is late by the same time. So we read a step earlier each time, until a read
 * comes before the renewal. We repeat that read soon, and poll at the normal interval from there.
 *
 * Call before @row replaces l->row.
 */
void follow_align_polls(struct lease *l, const struct lease_row *row)
{
    struct lease_election *e = &l->election;
    enum lease_poll_phase phase = e->poll_phase;
    uint64_t step_ns = l->config.timing.poll_ns / ALIGN_STEPS;

    e->poll_phase = LEASE_POLL_UNALIGNED;
    if (l->config.timing.poll_ns != l->config.timing.renew_ns || row->state != LEASE_ROW_HELD ||
        l->config.takes_turns || !nonce_equal(&row->version.nonce, &l->row.version.nonce) ||
        !follow_may_compete(l) || peers_reads_are_slow(l) || !is_next_leader(l))
        return;
    bool renewed_once = row->version.counter == l->row.version.counter + 1;

    if (phase == LEASE_POLL_EARLY && row->version.counter == l->row.version.counter) {
        /* The extra half step is for renewals that come a little late. */
        e->next_poll_fast_ns = min_u64(e->next_poll_fast_ns, from_now(l, step_ns * 3 / 2));
        e->poll_phase = LEASE_POLL_ALIGNED;
    } else if (renewed_once && phase == LEASE_POLL_ALIGNED && row->version.counter % ALIGN_EVERY != 0) {
        e->poll_phase = LEASE_POLL_ALIGNED;
    } else if (renewed_once) {
        e->next_poll_fast_ns = sub_ns(e->next_poll_fast_ns, step_ns);
        e->poll_phase = LEASE_POLL_EARLY;
    }
}

/*
 * R38.8: the longer a command has run, the longer it will probably run. So the time between two reads is a
 * quarter of that, until it is that of any follower. Later ranks begin more slowly.
 */
uint64_t follow_poll_ns(const struct lease *l)
{
    uint64_t unchanged_ns = l->now.fast_ns - l->election.changed_fast_ns;

    if (!l->config.takes_turns || watch_blocked(l))
        return l->config.timing.poll_ns;
    return min_u64(max_u64(unchanged_ns / 4, (1 + 4 * (uint64_t)lease_rank(l)) * TURN_POLL_NS),
                   l->config.timing.poll_ns);
}

static void poll_row(struct lease *l, struct lease_commands *out)
{
    if (!send_allowed(l) || l->now.fast_ns < l->election.next_poll_fast_ns)
        return;
    /* Poll quickly only if we could take over: we need not wait for lost commits, and may compete. */
    bool quick = l->watch.row_known && l->row.state != LEASE_ROW_HELD && !l->watch.may_lack_commits &&
                 follow_may_compete(l) && l->now.fast_ns < l->election.quick_poll_until_fast_ns &&
                 is_next_leader(l);

    l->election.next_poll_fast_ns = from_now(l, quick ? quick_poll_ns(l) : follow_poll_ns(l));
    /*
     * Read causally if the release is about to come. A plain read can show the release before its commit is
     * complete, and Galera would then refuse our claim.
     */
    bool release_due = quick && quick_poll_ns(l) == RELEASE_POLL_NS;
    /* R8: if the row has an old epoch, only a causal read tells lost commits from a node that lags. */
    bool behind = l->watch.row_known && l->row.version.epoch < l->epoch_seen &&
                  l->now.slow_ns >= follow_claim_due_slow_ns(l);

    send_read(l, out, release_due || behind || quick_watch_awaits_commits(l) ? READ_CAUSAL : READ_PLAIN);
}

/*
 * True if our claim was applied after we had given up on it. R4: if the database may have lost commits,
 * another member may have taken over in one of them. So this stays false until that member's lease would have
 * expired.
 */
static bool late_claim_landed(const struct lease *l)
{
    return send_allowed(l) && l->watch.row_known && l->row.state != LEASE_ROW_FREE && !l->guardian.fencing &&
           l->claim.open && nonce_equal(&l->row.version.nonce, &l->claim.nonce) &&
           l->now.slow_ns >= watch_trusted_slow_ns(l);
}

/*
 * R4: only a fresh read proves that the row is still unchanged. In a network partition, a write based on an
 * old read could be applied whenever that version returns (lost commits, manual edit).
 */
static bool read_proves_expiry(const struct lease *l)
{
    return l->watch.read_fast_ns == l->now.fast_ns && !l->watch.may_lag &&
           (watch_pulse_expired(l, watch_takeable_slow_ns(l)) || l->quick.expiry_slow_ns != 0);
}

/*
 * This host has left a lease without releasing it. Is the sidecar that held it surely gone? That is in doubt
 * only if the state file says that an earlier boot of this host held the lease: the file may be a copy from a
 * live host. So the row must stay unchanged for the configured ttl. That is enough even in a hold of hours
 * (R12), because a live holder that reaches the database keeps renewing.
 */
static bool abandoned_holder_gone(const struct lease *l)
{
    uint64_t watch_end_ns = add_ns(l->watch.since_slow_ns, lease_timing_watch_ns(l->config.timing.ttl_ns));

    return !nonce_equal(&l->abandoned.nonce, &l->abandoned.rebooted_nonce) ||
           (l->now.slow_ns >= watch_end_ns && watch_pulse_expired(l, watch_end_ns));
}

/*
 * The row still shows the lease that we left, and the stop is confirmed. We then release it, so that the
 * other members need not wait for its expiry.
 */
static bool abandoned_lease_in_row(const struct lease *l)
{
    return l->watch.row_known && l->row.state != LEASE_ROW_FREE && l->disk.deadline_erased &&
           !l->abandoned.release_sent && !nonce_is_zero(&l->abandoned.nonce) &&
           nonce_equal(&l->row.version.nonce, &l->abandoned.nonce) && abandoned_holder_gone(l);
}

/*
 * R16: must we release a stopped lease that a dead sidecar with our name still holds? Only a release confirms
 * the operator's stop, and no member may claim a stopped lease. We might not know the dead sidecar's nonce,
 * so we release only once its lease has expired.
 */
static bool stop_awaits_our_release(const struct lease *l)
{
    return l->watch.row_known && l->row.stopped && l->row.state != LEASE_ROW_FREE &&
           is_our_name(l, l->row.holder) && l->name.state == LEASE_NAME_OURS && l->disk.deadline_erased &&
           l->now.slow_ns >= watch_expiry_slow_ns(l) && read_proves_expiry(l);
}

void follow_decide(struct lease *l, struct lease_commands *out)
{
    sync_end_backoff_if_corrected(l);
    if (l->guardian.deaths >= GUARDIAN_DEATHS_MAX) { /* our guardian keeps dying: back off */
        l->guardian.deaths = 0;
        l->election.backoff_until_fast_ns =
            max_u64(l->election.backoff_until_fast_ns, from_now(l, l->config.timing.ttl_ns));
    }
    if (l->shutting_down && !write_under_way(l) && l->save.id == 0 && !l->guardian.fencing &&
        !abandoned_lease_in_row(l)) {
        leave_exit(l, out);
        return;
    }
    if (!l->disk.deadline_erased && l->save.id == 0 && l->now.fast_ns >= l->next_send_fast_ns &&
        !leave_keeps_saved_state(l))
        send_save(l, out, SAVE_ERASE);
    enum lease_reason stop_reason = stop_recheck(l, out);

    if (stop_reason != LEASE_REASON_NONE) {
        leave_demote(l, out, stop_reason);
        return;
    }
    if (late_claim_landed(l) && !follow_electable(l)) { /* R11: we must not lead, so release the lease */
        l->claim.open = false;
        l->abandoned.nonce = l->claim.nonce;
    }
    if (late_claim_landed(l)) { /* the lease is ours: renew or release it */
        l->start_phase = LEASE_START_CLAIM;
        l->writes.unresolved = true;
        cancel_check(l, out);
        lease_set_role(l, out, LEASE_ACQUIRING, LEASE_REASON_FREE);
        send_read(l, out, READ_CAUSAL);
        return;
    }
    if (send_allowed(l) && (abandoned_lease_in_row(l) || stop_awaits_our_release(l)) &&
        stop_confirmed_recently(l)) {
        l->own = l->row.version;
        send_write(l, out, LEASE_WRITE_RELEASE);
        /* Keep the nonce for a retry: the release's answer may be lost, and a hold lasts for hours. */
        l->abandoned.release_sent = true;
        lease_clear_holding(l);
        return;
    }
    if (send_allowed(l) && follow_may_compete(l) && l->now.slow_ns >= follow_claim_due_slow_ns(l)) {
        if (read_proves_expiry(l)) {
            begin_claim(l, out);
            return;
        }
        l->election.next_poll_fast_ns = l->now.fast_ns;
    }
    poll_row(l, out);
}
