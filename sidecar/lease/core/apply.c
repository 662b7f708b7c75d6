/* Records an event in the state of the core. Other files then decide what to do. */
#include "lease/core/internal.h"

/* Ignores an epoch above the limit: it comes from a row that was edited by hand. */
static void remember_epoch(struct lease *l, uint64_t epoch)
{
    if (epoch <= LEASE_EPOCH_MAX)
        l->epoch_seen = max_u64(l->epoch_seen, epoch);
}

/* R8: raises the epoch of our unconfirmed claim above @epoch, which another member may have used already. */
static void raise_claim_epoch(struct lease *l, uint64_t epoch)
{
    if (l->adoption.epoch != 0) /* R14: the controller already runs with this claim's epoch */
        return;
    if (l->claim.open && !l->claim.resume && epoch >= l->claim.epoch && epoch <= LEASE_EPOCH_MAX)
        l->claim.epoch = epoch + 1;
}

static void apply_start(struct lease *l, const struct lease_saved_state *m, struct lease_commands *out)
{
    lease_assert(!l->started);
    l->started = true;
    l->name.previous = m->incarnation;
    remember_epoch(l, m->epoch_seen);
    remember_epoch(l, m->epoch); /* in a file that we did not write, this may exceed epoch_seen */
    l->disk.epoch = l->epoch_seen;
    l->epoch_started = m->epoch_started;
    l->controller.next_check_fast_ns = from_now(l, l->config.timing.check_interval_ns);
    l->election.next_poll_fast_ns = l->now.fast_ns;
    l->guardian.died_fast_ns = l->now.fast_ns; /* no guardian runs yet */
    l->stop.required = !m->rebooted && !nonce_is_zero(&m->nonce);
    l->resume.fencing = m->fencing;
    l->resume.unrecorded = m->unrecorded;
    if (l->stop.required)
        l->resume.left_nonce = m->nonce;
    adoption_begin(l, m);
    /* A reboot leaves nothing to resume. Keep the old nonce, to release its lease if the row still has it. */
    if (m->rebooted)
        l->abandoned.rebooted_nonce = l->abandoned.nonce = m->nonce;
    if (m->rebooted || nonce_is_zero(&m->nonce) || m->remaining_ns == 0 || m->epoch == 0 ||
        m->epoch > LEASE_EPOCH_MAX) {
        l->disk.deadline_erased = true;
        return;
    }
    /*
     * R7: try to resume the lease. Give the stored deadline to the guardian now, so that it kills the
     * controller in time if the resume fails.
     */
    l->resume.pending = true;
    l->resume.mid_promote = m->mid_promote;
    l->own.epoch = m->epoch;
    l->own.nonce = m->nonce;
    l->resume.next_nonce = m->next;
    l->deadline_ns = from_now(l, min_u64(m->remaining_ns, LEASE_HOLD_MAX_NS));
    l->disk.deadline_ns = l->deadline_ns;
    deadline_arm(l, out, m->epoch, &m->nonce);
}

/*
 * R8: does the row show another holder with the epoch of our last start? Then the database has lost our
 * claim, and that member did not know of it.
 */
static bool epoch_used_twice(const struct lease *l, const struct lease_row *row)
{
    return l->epoch_started != 0 && row->version.epoch == l->epoch_started && row->holder[0] != '\0' &&
           !is_our_name(l, row->holder);
}

/* R8: remember the epochs of every answer, even if we no longer wait for that answer. */
static void remember_row_epochs(struct lease *l, const struct lease_row *row)
{
    if (!nonce_equal(&row->version.nonce, &l->claim.nonce))
        raise_claim_epoch(l, max_u64(row->version.epoch, row->epoch_table));
    remember_epoch(l, row->version.epoch);
    remember_epoch(l, row->epoch_table);
    /*
     * If two starts had the same epoch, pretend to have seen the next one. The leader reads that in our
     * member row, and restarts with a higher epoch.
     */
    if (epoch_used_twice(l, row))
        remember_epoch(l, row->version.epoch + 1);
}

static void apply_read(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    if (e->read.result == LEASE_RESULT_OK)
        remember_row_epochs(l, &e->read.row);
    if (l->op.id == 0 || l->op.is_write || e->read.op != l->op.id)
        return; /* we no longer wait for this answer */
    struct lease_op op = l->op;

    l->op.id = 0;
    if (e->read.non_primary)
        l->watch.quorum_ok_slow_ns = add_ns(l->now.slow_ns, watch_lost_commit_wait_ns(l));
    if (e->read.result == LEASE_RESULT_NO_ROW) {
        if (!l->watch.row_missing)
            lease_emit_note(l, out, LEASE_NOTE_NO_ROW, LEASE_REASON_ROW_MISSING);
        l->watch.row_missing = true;
        l->watch.row_known = false;
        /* If the row is created again, its old holder may still lead. So wait a ttl before a claim (R4). */
        l->watch.quorum_ok_slow_ns = add_ns(l->now.slow_ns, watch_lost_commit_wait_ns(l));
    }
    if (e->read.result == LEASE_RESULT_OK)
        watch_apply_read(l, e, &op);
    resolve_result(l, out, &op, e->read.result, &e->read.row);
}

static void apply_write(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    if (l->op.id == 0 || !l->op.is_write || e->write.op != l->op.id)
        return;
    struct lease_op op = l->op;

    l->op.id = 0;
    if (e->write.denied) {
        node_list_drop_with_survey(l);
        quick_apply_denied_write(l, &op);
    }
    if (e->write.denied && op.kind == LEASE_WRITE_BUMP && l->holding)
        l->writes.unresolved = true; /* R16: a read shows if an operator stopped or retired the lease */
    resolve_result(l, out, &op, e->write.result, NULL);
}

static void apply_guardian(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    switch (e->guardian.kind) {
    case LEASE_GUARDIAN_UP: l->guardian.up = true; break;
    case LEASE_GUARDIAN_DOWN:
        l->guardian.up = false;
        if (sub_ns(l->now.fast_ns, l->guardian.died_fast_ns) > 3 * l->config.timing.ttl_ns)
            l->guardian.deaths = 0;
        l->guardian.deaths++;
        l->guardian.died_fast_ns = l->now.fast_ns;
        break;
    case LEASE_GUARDIAN_FENCING: l->guardian.fencing = true; break;
    case LEASE_GUARDIAN_STOPPED:
        if (!l->guardian.fencing || e->guardian.epoch != l->guardian.epoch)
            return;
        l->guardian.fencing = false;
        l->guardian.armed = false;
        if (!l->controller.stopped)
            lease_emit_note(l, out, LEASE_NOTE_STOPPED, l->reason);
        stop_set_confirmed(l);
        if (l->stop.phase != LEASE_STOP_NONE)
            l->stop.phase = LEASE_STOP_CONFIRMED;
        lease_emit(out, LEASE_COMMAND_DISARM)->guardian.epoch = l->guardian.epoch;
        break;
    }
}

static void apply_saved(struct lease *l, const struct lease_event *e)
{
    if (l->save.id == 0 || e->saved.id != l->save.id)
        return;
    l->save.id = 0;
    if (!e->saved.ok) {
        l->next_send_fast_ns = from_now(l, l->config.timing.ttl_ns / 20);
        /* Without the save we cannot release. Read the row instead, to see whether the lease is gone. */
        if (l->role == LEASE_FENCED)
            l->writes.unresolved = true;
        return;
    }
    l->disk.epoch = max_u64(l->disk.epoch, l->save.epoch);
    l->disk.deadline_ns = l->save.deadline_ns;
    if (l->save.erases_deadline)
        l->disk.deadline_erased = true;
}

static void apply_members(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    for (size_t i = 0; i < e->members.count; i++) {
        const struct lease_member *m = &e->members.list[i];

        raise_claim_epoch(l, m->epoch_seen);
        remember_epoch(l, m->epoch_seen);
    }
    peers_update(l, e, out);
}

/*
 * R12: begins or ends a hold, and asks for a renewal at once to write the new ttl. A hold takes effect only
 * when the database confirms that renewal.
 */
static void apply_hold(struct lease *l, const struct lease_event *e)
{
    bool hold = e->request.kind == LEASE_REQUEST_HOLD;

    l->hold.for_start = e->request.reason == LEASE_REASON_START || in_start_hold(l);
    l->hold.until_fast_ns = hold ? from_now(l, min_u64(e->request.hold_ns, LEASE_HOLD_MAX_NS)) : 0;
    l->hold.request = hold ? e->request.id : 0;
    if (hold)
        l->hold.confirmed = false;
    l->writes.retry_now = true;
}

static void apply_request(struct lease *l, const struct lease_event *e)
{
    bool leading = l->role == LEASE_LEADER || l->role == LEASE_PROMOTING;

    if (lease_awaits_package(l) && e->request.kind == LEASE_REQUEST_LEAVE)
        l->reason = e->request.reason; /* R25: the restart becomes a handover */
    else if (!leading || l->handover.active)
        return;
    if (e->request.kind == LEASE_REQUEST_RESTART) {
        l->restart.requested = true;
        l->restart.forced = e->request.forced;
        return;
    }
    if (e->request.kind != LEASE_REQUEST_LEAVE) {
        apply_hold(l, e);
        return;
    }
    lead_begin_handover(l, e->request.reason);
    l->handover.forced = e->request.forced;
    memcpy(l->handover.target, e->request.target, sizeof l->handover.target);
    l->handover.target[LEASE_NAME_MAX] = '\0';
}

/* New settings apply from the next decision. Failure and restart counts are kept. */
static void apply_settings(struct lease *l, const struct lease_event *e)
{
    if (l->config.settings.has_health_url && !e->settings.has_health_url)
        l->controller.health_failures = 0;
    l->config.settings = e->settings;
    l->sync.used = l->sync.used || (l->config.settings.syncs && l->holding && !l->controller.stopped);
}

/*
 * R9: counts an answer of the health URL, unless it is about an earlier start. Answers count only while we
 * lead: a controller need not answer while its promote or demote hook runs.
 */
static void apply_health(struct lease *l, const struct lease_event *e)
{
    if (l->role != LEASE_LEADER || e->health.epoch != l->own.epoch)
        return;
    l->controller.health_failures =
        e->health.healthy ? 0 : l->controller.health_failures + !stall_in_grace(l);
    l->startup.health_good = l->startup.active && e->health.healthy;
    l->sync.health_good = l->sync.health_good || (e->health.healthy && l->config.settings.syncs);
}

/*
 * A process tree or systemd unit of the controller has ended. Schedules a new check at once, because a check
 * that is already running may have seen that part alive.
 */
static void apply_part_ended(struct lease *l, const struct lease_event *e)
{
    if (e->ended.finished)
        l->controller.finished = l->shutting_down = true;
    l->restart.upgrading = l->restart.upgrading || e->ended.upgrading;
    if (e->ended.requested && (l->role == LEASE_LEADER || l->role == LEASE_PROMOTING))
        l->restart.requested = true;
    if (l->stop.phase == LEASE_STOP_WAIT)
        l->controller.next_check_fast_ns = l->now.fast_ns;
    if (l->role != LEASE_LEADER)
        return;
    l->controller.next_check_fast_ns = l->now.fast_ns;
    /*
     * All processes of a starting controller have ended, so it gets no more time to become healthy. Failed
     * checks count from now on, beginning at zero.
     */
    if (l->startup.active && !e->ended.parts_left) {
        l->startup.ended = true;
        l->controller.check_failures = l->controller.health_failures = 0;
    }
    if (e->ended.dead) /* R9: skip the check, because leftover processes might pass it */
        l->controller.dead = true;
}

void apply_event(struct lease *l, const struct lease_event *e, struct lease_commands *out)
{
    switch (e->type) {
    case LEASE_EVENT_START: apply_start(l, &e->start, out); break;
    case LEASE_EVENT_TICK: break;
    case LEASE_EVENT_READ: apply_read(l, e, out); break;
    case LEASE_EVENT_WRITE: apply_write(l, e, out); break;
    case LEASE_EVENT_HOOK:
        if (l->hook.id != 0 && e->hook.id == l->hook.id) {
            l->hook.id = 0;
            l->hook.ended = true;
            l->hook.result = e->hook.result;
        }
        break;
    case LEASE_EVENT_GUARDIAN: apply_guardian(l, e, out); break;
    case LEASE_EVENT_SAVED: apply_saved(l, e); break;
    case LEASE_EVENT_MEMBERS: apply_members(l, e, out); break;
    case LEASE_EVENT_REQUEST: apply_request(l, e); break;
    case LEASE_EVENT_FITNESS:
        l->election.fit = e->fitness.fit;
        l->election.cannot_claim = e->fitness.cannot_claim;
        l->restart.impossible = e->fitness.cannot_start;
        l->address_lost = e->fitness.address_lost;
        l->tracked_down = e->fitness.tracked_down;
        l->restart.upgrading = e->fitness.upgrading;
        break;
    case LEASE_EVENT_SETTINGS: apply_settings(l, e); break;
    case LEASE_EVENT_HEALTH: apply_health(l, e); break;
    case LEASE_EVENT_PART_ENDED: apply_part_ended(l, e); break;
    case LEASE_EVENT_PROBE: node_list_apply_probe(l, e, out); break;
    case LEASE_EVENT_SHUTDOWN: l->shutting_down = true; break;
    case LEASE_EVENT_HOST_STAYS: l->host.answered = l->host.until_fast_ns != 0; break;
    case LEASE_EVENT_QUEUE: l->election.ahead = e->queue.ahead; break;
    case LEASE_EVENT_SYNC: sync_apply_event(l, e); break;
    case LEASE_EVENT_ENDPOINTS: node_list_apply_endpoints(l, e); break;
    }
}
