/* The core: its entry point lease_step(), legal role changes, timers, and shared helpers. */
#include "lease/core/internal.h"

#define EDGE(to) (1u << (to))

/* The legal role changes. DEMOTING never returns to LEADER: a restart needs a new epoch. */
static const uint8_t legal_edges[LEASE_ROLES] = {
    [LEASE_BOOT] = EDGE(LEASE_FOLLOWER) | EDGE(LEASE_ACQUIRING),
    [LEASE_FOLLOWER] = EDGE(LEASE_ACQUIRING) | EDGE(LEASE_DEMOTING),
    [LEASE_ACQUIRING] = EDGE(LEASE_FOLLOWER) | EDGE(LEASE_PROMOTING) | EDGE(LEASE_LEADER) |
                        EDGE(LEASE_DEMOTING) | EDGE(LEASE_FENCED),
    [LEASE_PROMOTING] = EDGE(LEASE_LEADER) | EDGE(LEASE_DEMOTING) | EDGE(LEASE_FENCED),
    [LEASE_LEADER] = EDGE(LEASE_DEMOTING) | EDGE(LEASE_FENCED),
    [LEASE_DEMOTING] = EDGE(LEASE_FOLLOWER) | EDGE(LEASE_ACQUIRING) | EDGE(LEASE_FENCED),
    [LEASE_FENCED] = EDGE(LEASE_FOLLOWER),
};

bool lease_role_change_legal(enum lease_role from, enum lease_role to)
{
    return (unsigned)from < LEASE_ROLES && (unsigned)to < LEASE_ROLES && (legal_edges[from] & EDGE(to)) != 0;
}

void lease_init(struct lease *l, const struct lease_config *config)
{
    memset(l, 0, sizeof *l);
    l->config = *config;
    l->role = LEASE_BOOT;
    l->reason = LEASE_REASON_START;
    l->election.fit = !config->prechecked;
    l->election.drifted = config->settings.require_match; /* until our files are known to match */
    l->name.state = nonce_is_zero(&config->incarnation) ? LEASE_NAME_OURS : LEASE_NAME_UNKNOWN;
}

struct lease_command *lease_emit(struct lease_commands *out, enum lease_command_type type)
{
    lease_assert(out->count < LEASE_COMMANDS_MAX);
    struct lease_command *c = &out->list[out->count++];

    memset(c, 0, sizeof *c);
    c->type = type;
    return c;
}

void lease_emit_note(struct lease *l, struct lease_commands *out, enum lease_note note,
                     enum lease_reason reason)
{
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_NOTE);

    c->note.note = note;
    c->note.from = l->role;
    c->note.role = l->role;
    c->note.reason = reason;
    c->note.epoch = l->own.epoch;
}

uint32_t lease_next_id(struct lease *l)
{
    if (++l->last_id == 0)
        l->last_id = 1;
    return l->last_id;
}

/* The only place where the role changes. */
void lease_set_role(struct lease *l, struct lease_commands *out, enum lease_role role,
                    enum lease_reason reason)
{
    lease_assert(lease_role_change_legal(l->role, role));
    enum lease_role from = l->role;

    l->role = role;
    l->reason = reason;
    l->role_since_fast_ns = l->now.fast_ns;
    l->restart.requested = l->restart.forced = false;
    l->sync.task = LEASE_SYNC_NONE;
    l->host = (struct lease_host_question){};
    lease_emit_note(l, out, LEASE_NOTE_ROLE, reason);
    out->list[out->count - 1].note.from = from;
}

/* Forgets all state of our own lease, after we have released, lost or left it. */
void lease_clear_holding(struct lease *l)
{
    l->holding = false;
    l->writes.unresolved = l->writes.lapsed = false;
    l->deadline_ns = 0;
    memset(&l->own, 0, sizeof l->own);
    l->resume.next_nonce = NO_NONCE;
    l->writes.counter_max = 0;
    l->writes.epoch_max = 0;
    l->handover.active = false;
    l->handover.announced = false;
    l->handover.forced = false;
    l->sync.used = false;
    memset(l->handover.target, 0, sizeof l->handover.target);
    memset(&l->hold, 0, sizeof l->hold);
    l->stall = (struct lease_stall){};
    l->bond = (struct lease_bond){};
    node_list_drop(l);
}

/* ------------------------------------------------------------------ hooks */

void lease_start_hook(struct lease *l, struct lease_commands *out, enum lease_hook hook, uint64_t budget_ns)
{
    lease_assert(l->hook.id == 0);
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_HOOK);

    l->hook.id = lease_next_id(l);
    l->hook.kind = hook;
    l->hook.ended = false;
    l->hook.until_fast_ns = from_now(l, budget_ns);
    c->hook.id = l->hook.id;
    c->hook.hook = hook;
    c->hook.budget_ns = budget_ns;
    c->hook.epoch = l->own.epoch != 0 ? l->own.epoch : l->guardian.epoch;
    c->hook.nonce = l->own.nonce;
    c->hook.reason = l->reason;
    memcpy(c->hook.previous, l->claim.previous, sizeof c->hook.previous);
}

void lease_start_check(struct lease *l, struct lease_commands *out)
{
    const struct lease_timing *t = &l->config.timing;
    /* R7.9: systemd answers late during a boot. */
    bool patient = l->role == LEASE_BOOT && l->resume.unrecorded && !l->stop.required;

    lease_start_hook(l, out, LEASE_HOOK_CHECK,
                     max_u64(t->check_budget_ns, patient ? t->promote_budget_ns : 0));
}

void lease_start_check_if_due(struct lease *l, struct lease_commands *out)
{
    if (l->hook.id == 0 && l->now.fast_ns >= l->controller.next_check_fast_ns) {
        l->controller.next_check_fast_ns = from_now(l, l->config.timing.check_interval_ns);
        lease_start_check(l, out);
    }
}

void lease_kill_hook(struct lease *l, struct lease_commands *out)
{
    l->hook.ended = false;
    if (l->hook.id == 0)
        return;
    lease_emit(out, LEASE_COMMAND_HOOK_KILL)->hook_kill.id = l->hook.id;
    l->hook.id = 0;
}

/* Returns true once per hook, when its result is in l->hook.result. A hook that times out has failed. */
bool lease_reap_hook(struct lease *l, struct lease_commands *out)
{
    bool ended = l->hook.ended;

    if (l->hook.id != 0 && l->now.fast_ns >= l->hook.until_fast_ns) {
        lease_kill_hook(l, out);
        l->hook.result = LEASE_HOOK_FAILED;
        ended = true;
    }
    l->hook.ended = false;
    return ended;
}

/* ------------------------------------------------------------------ the step */

/* Each role's function runs in every step, and must do nothing when nothing is due. */
static void decide(struct lease *l, struct lease_commands *out)
{
    enum lease_role before;
    unsigned passes = 0;

    if (leave_may_exit_unconfirmed(l)) {
        leave_exit(l, out);
        return;
    }
    /* After a role change, run the new role's function in the same step. The assert catches a cycle. */
    do {
        before = l->role;
        switch (l->role) {
        case LEASE_BOOT: resume_decide_boot(l, out); break;
        case LEASE_FOLLOWER: follow_decide(l, out); break;
        case LEASE_ACQUIRING: acquire_decide(l, out); break;
        case LEASE_PROMOTING: lead_decide_promoting(l, out); break;
        case LEASE_LEADER: lead_decide_leader(l, out); break;
        case LEASE_DEMOTING: leave_decide_demoting(l, out); break;
        case LEASE_FENCED: leave_decide_fenced(l, out); break;
        case LEASE_ROLES: lease_assert(false);
        }
        lease_assert(++passes <= LEASE_ROLES);
    } while (l->role != before && !l->exited);
    adoption_detect_failure(l, out);
    if (!l->exited)
        stall_drive_probes(l, out);
}

static bool is_guardian_command(enum lease_command_type type)
{
    return type == LEASE_COMMAND_ARM || type == LEASE_COMMAND_EXTEND || type == LEASE_COMMAND_FENCE ||
           type == LEASE_COMMAND_DISARM;
}

/*
 * Moves the commands for the guardian to the front, so that it can kill the controller at once (R2). Keeps
 * the order within both groups. Other commands may block: logging writes to a disk that can hang, and killing
 * a hook scans /proc.
 */
static void put_guardian_first(struct lease_commands *out)
{
    size_t front = 0;

    for (size_t i = 0; i < out->count; i++) {
        if (!is_guardian_command(out->list[i].type))
            continue;
        struct lease_command command;

        memcpy(&command, &out->list[i], sizeof command);
        memmove(&out->list[front + 1], &out->list[front], (i - front) * sizeof command);
        memcpy(&out->list[front++], &command, sizeof command);
    }
}

void lease_step(struct lease *l, const struct lease_event *event, struct lease_commands *out)
{
    out->count = 0;
    lease_assert(!l->exited);

    /* Update the clocks first. A clock that stands still is harmless. A clock that goes back is ignored. */
    l->now.fast_ns = max_u64(l->now.fast_ns, event->now.fast_ns);
    l->now.slow_ns = max_u64(l->now.slow_ns, event->now.slow_ns);
    memcpy(l->entropy, event->entropy, sizeof l->entropy);

    leave_note_lapse(l);
    resolve_expire_op(l, out);
    node_list_expire_probe(l);
    apply_event(l, event, out);
    if (l->started)
        decide(l, out);
    put_guardian_first(out);
    invariant_check(l, out);
}

/* ------------------------------------------------------------------ timers */

/*
 * Returns the earlier of @wake and @at, but ignores @at if it is already due. The last step has handled that
 * timer, and any remaining work waits for an answer. Waking at once would be a busy loop.
 */
static uint64_t earlier_wakeup(const struct lease *l, uint64_t wake, uint64_t at)
{
    return at > l->now.fast_ns && at < wake ? at : wake;
}

/*
 * The next timer for the probes, the statements that keep the lease while Galera stalls writes (R15). The
 * probe that finds the cluster's nodes needs no timer to start: polls and renewals wake us often enough.
 */
static uint64_t probe_wakeup_ns(const struct lease *l)
{
    uint64_t wake = earlier_wakeup(l, LEASE_NEVER, stall_next_round_fast_ns(l));

    if (l->probe.id != 0)
        wake = earlier_wakeup(l, wake, node_list_probe_timeout_fast_ns(l));
    return l->role == LEASE_ACQUIRING ? earlier_wakeup(l, wake, node_list_wait_until_fast_ns(l)) : wake;
}

/* The earliest of the timers that are compared with now.fast_ns. */
static uint64_t fast_wakeup_ns(const struct lease *l)
{
    uint64_t wake = probe_wakeup_ns(l);
    bool is_follower = l->role == LEASE_FOLLOWER, is_leader = l->role == LEASE_LEADER;

    wake = earlier_wakeup(l, wake, l->op.id != 0 ? resolve_op_timeout_fast_ns(l) : l->next_send_fast_ns);
    if (l->hook.id != 0)
        wake = earlier_wakeup(l, wake, l->hook.until_fast_ns);
    else if (is_follower || is_leader || l->stop.phase == LEASE_STOP_CONFIRMED ||
             l->stop.phase == LEASE_STOP_WAIT)
        wake = earlier_wakeup(l, wake, l->controller.next_check_fast_ns);
    if (l->holding && l->op.id == 0)
        wake = earlier_wakeup(l, wake, add_ns(l->writes.renewal_sent_fast_ns, l->config.timing.renew_ns));
    if (l->deadline_ns != 0) { /* also set while we try to continue the previous sidecar's lease */
        wake = earlier_wakeup(l, wake, deadline_demote_fast_ns(l));
        wake = earlier_wakeup(l, wake, l->deadline_ns);
    }
    if (l->shutting_down && l->stop.phase == LEASE_STOP_FENCE)
        wake = earlier_wakeup(l, wake, stop_fence_end_fast_ns(l));
    if (!l->guardian.up && (is_leader || l->role == LEASE_PROMOTING || stop_is_long(l) ||
                            l->adoption.state == LEASE_ADOPTION_CLAIMING))
        wake = earlier_wakeup(l, wake, deadline_unenforced_fast_ns(l));
    if (l->handover.active && is_leader)
        wake = earlier_wakeup(l, wake, l->handover.due_fast_ns);
    if (l->sync.task != LEASE_SYNC_NONE)
        wake = earlier_wakeup(l, wake, l->sync.until_fast_ns);
    if (lease_awaits_host(l))
        wake = earlier_wakeup(l, wake, l->host.until_fast_ns);
    if (l->restart.wanted)
        wake = earlier_wakeup(l, wake, l->restart.due_fast_ns);
    if (l->op.id == 0 && (is_follower || l->role == LEASE_BOOT))
        wake = earlier_wakeup(l, wake, l->election.next_poll_fast_ns);
    if (is_follower)
        wake = earlier_wakeup(l, wake, l->election.backoff_until_fast_ns);
    if (l->role == LEASE_ACQUIRING || (l->shutting_down && deadline_outlasts_ttl(l)))
        wake = earlier_wakeup(l, wake, give_up_fast_ns(l));
    return earlier_wakeup(l, wake, l->adoption.until_fast_ns);
}

struct lease_now lease_next_wakeup(const struct lease *l)
{
    struct lease_now wake = {.fast_ns = LEASE_NEVER, .slow_ns = LEASE_NEVER};

    if (!l->started || l->exited)
        return wake;
    wake.fast_ns = fast_wakeup_ns(l);
    if (l->role == LEASE_FOLLOWER && l->op.id == 0 && follow_may_compete(l)) {
        uint64_t at = follow_claim_due_slow_ns(l);

        /* If it is already time to take the lease, the next poll does that. Do not spin until then. */
        if (at > l->now.slow_ns)
            wake.slow_ns = at;
    }
    if (quick_watch_survey_due_slow_ns(l) > l->now.slow_ns)
        wake.slow_ns = min_u64(wake.slow_ns, quick_watch_survey_due_slow_ns(l));
    return wake;
}
