/* The deadline, at which our lease ends (R1), and the guardian that enforces it (R5). */
#include "lease/core/internal.h"

uint64_t deadline_demote_fast_ns(const struct lease *l)
{
    return sub_ns(l->deadline_ns, lease_timing_demote_lead_ns(&l->config.timing));
}

bool deadline_demote_due(const struct lease *l)
{
    return l->deadline_ns == 0 || l->now.fast_ns >= deadline_demote_fast_ns(l);
}

/* Is the deadline more than a ttl away? That happens only in a hold (R12). */
bool deadline_outlasts_ttl(const struct lease *l)
{
    return l->deadline_ns > from_now(l, l->config.timing.ttl_ns);
}

/*
 * R5: when we stop waiting for a dead guardian to be restarted: kill_budget + margin after its death. Without
 * a guardian, nothing would enforce the deadline if the sidecar failed, so a leader must then stop its
 * controller.
 */
uint64_t deadline_unenforced_fast_ns(const struct lease *l)
{
    return add_ns(l->guardian.died_fast_ns, lease_timing_fence_lead_ns(&l->config.timing));
}

bool deadline_unenforced(const struct lease *l)
{
    return l->guardian.deaths >= GUARDIAN_DEATHS_MAX ||
           (!l->guardian.up && l->now.fast_ns >= deadline_unenforced_fast_ns(l));
}

void deadline_arm(struct lease *l, struct lease_commands *out, uint64_t epoch,
                  const struct lease_nonce *nonce)
{
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_ARM);

    c->guardian.epoch = epoch;
    c->guardian.deadline_ns = l->deadline_ns;
    c->guardian.nonce = *nonce;
    l->guardian.armed = true;
    l->guardian.epoch = epoch;
}

void deadline_disarm(struct lease *l, struct lease_commands *out)
{
    if (l->guardian.armed) {
        l->guardian.armed = false;
        lease_emit(out, LEASE_COMMAND_DISARM)->guardian.epoch = l->guardian.epoch;
    }
}

static void emit_extend(struct lease *l, struct lease_commands *out)
{
    struct lease_command *c = lease_emit(out, LEASE_COMMAND_EXTEND);

    c->guardian.epoch = l->guardian.epoch;
    c->guardian.deadline_ns = l->deadline_ns;
}

void deadline_lower(struct lease *l, struct lease_commands *out, uint64_t until_ns)
{
    l->bond.ttl_deadline_ns = min_u64(l->bond.ttl_deadline_ns, until_ns);
    if (l->deadline_ns == 0 || until_ns >= l->deadline_ns)
        return;
    l->deadline_ns = until_ns;
    if (l->guardian.armed)
        emit_extend(l, out);
}

/*
 * Is the deadline on disk at least a heartbeat interval earlier than ours? Only then do we save a renewal's
 * deadline. An early one is safe: a restarted sidecar only has less time to continue the lease (R7).
 */
static bool disk_lags(const struct lease *l)
{
    const struct lease_timing shortest = lease_timing_shortest(&l->config.timing);

    return sub_ns(l->deadline_ns, l->disk.deadline_ns) >= lease_timing_heartbeat_ns(&shortest);
}

/* Gives a new deadline to the guardian, and saves it in the state file. */
void deadline_publish(struct lease *l, struct lease_commands *out, bool must_save)
{
    if (l->guardian.armed && !l->guardian.fencing)
        emit_extend(l, out);
    /* Do not save a deadline once we have erased it from the file: we may have sent the release already. */
    if (!l->disk.deadline_erased && l->save.id == 0 && (must_save || disk_lags(l)))
        send_save(l, out, SAVE_LAZY);
}
