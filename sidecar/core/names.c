#include "core/internal.h"

const char *lease_role_name(enum lease_role role)
{
    static const char *const names[LEASE_ROLES] = {"boot",   "follower", "acquiring", "promoting",
                                                   "leader", "demoting", "fenced"};

    return (unsigned)role < LEASE_ROLES ? names[role] : "?";
}

const char *lease_reason_name(enum lease_reason reason)
{
    static const char *const names[LEASE_REASONS] = {
        "none",       "start",        "resume",         "free",       "expired",   "step-down",
        "switchover", "shutdown",     "deadline",       "lost",       "twin",      "row-missing",
        "regression", "higher-epoch", "promote-failed", "unverified", "unhealthy", "guardian",
        "rogue",      "hold",         "double",         "adopt",
    };

    return (unsigned)reason < LEASE_REASONS ? names[reason] : "?";
}

const char *lease_note_name(enum lease_note note)
{
    switch (note) {
    case LEASE_NOTE_ROLE: return "role";
    case LEASE_NOTE_ACQUIRED: return "acquired";
    case LEASE_NOTE_RELEASED: return "released";
    case LEASE_NOTE_LOST: return "lost";
    case LEASE_NOTE_STOPPED: return "stopped";
    case LEASE_NOTE_ROGUE: return "rogue";
    case LEASE_NOTE_REGRESSION: return "regression";
    case LEASE_NOTE_NO_ROW: return "no-row";
    case LEASE_NOTE_UNSTOPPED: return "unstopped";
    case LEASE_NOTE_HOLD: return "hold";
    case LEASE_NOTE_UNHOLD: return "unhold";
    case LEASE_NOTE_DUPLICATE: return "double";
    case LEASE_NOTE_STARTING: return "starting";
    case LEASE_NOTE_STARTED: return "started";
    case LEASE_NOTE_START_TIMEOUT: return "start-timeout";
    case LEASE_NOTE_NOT_ADOPTED: return "not-adopted";
    case LEASE_NOTE_STALLED: return "stalled";
    case LEASE_NOTE_STALL_ENDED: return "stall-ended";
    case LEASE_NOTE_STALL_TIMEOUT: return "stall-timeout";
    }
    return "?";
}

const char *lease_write_name(enum lease_write kind)
{
    switch (kind) {
    case LEASE_WRITE_ACQUIRE: return "acquire";
    case LEASE_WRITE_RESUME: return "resume";
    case LEASE_WRITE_RENEW: return "renew";
    case LEASE_WRITE_BUMP: return "bump";
    case LEASE_WRITE_RELEASE: return "release";
    }
    return "?";
}

const char *lease_result_name(enum lease_result answer)
{
    switch (answer) {
    case LEASE_RESULT_OK: return "row";
    case LEASE_RESULT_MISMATCH: return "mismatch";
    case LEASE_RESULT_NO_ROW: return "no-row";
    case LEASE_RESULT_REFUSED: return "refused";
    case LEASE_RESULT_UNKNOWN: return "unknown";
    }
    return "?";
}

/* A leader writes and does not read. If it has left no lease behind, its release was the last answer. */
static uint64_t last_response_fast_ns(const struct lease *l)
{
    bool released = nonce_is_zero(&l->abandoned.nonce) && l->reason != LEASE_REASON_ROGUE;

    return released ? max_u64(l->watch.read_fast_ns, l->role_since_fast_ns) : l->watch.read_fast_ns;
}

const char *lease_why_not(const struct lease *l)
{
    switch (l->role) {
    case LEASE_LEADER: return "";
    case LEASE_BOOT:
        return l->adoption.until_fast_ns != 0 ? "It waits to take the lease for its running controller."
                                              : "It is making sure that its controller is stopped.";
    case LEASE_ACQUIRING: return "It is taking the lease.";
    case LEASE_PROMOTING: return "Its promote hook is running.";
    case LEASE_DEMOTING: return "It is stopping its controller.";
    case LEASE_FENCED: return "The guardian had to stop its controller; the lease must be seen gone first.";
    case LEASE_FOLLOWER:
    case LEASE_ROLES: break;
    }
    if (l->name.state == LEASE_NAME_DUPLICATE)
        return "Another live sidecar bears this member's name.";
    if (l->shutting_down)
        return "It is shutting down.";
    if (l->config.priority == 0)
        return "Its priority is 0: it never leads.";
    if (l->election.drifted && l->config.require_match)
        return "Its files are not known to match the leader's: it does not lead.";
    if (!l->guardian.up)
        return "Its guardian is not running.";
    if (l->watch.row_missing)
        return "The lease row does not exist: run 'galera-lease init'.";
    if (!l->watch.row_known)
        return LEASE_WHY_UNREAD;
    if (sub_ns(l->now.fast_ns, last_response_fast_ns(l)) > l->config.timing.ttl_ns)
        return LEASE_WHY_SILENT;
    if (watch_barred(l))
        return l->row.stopped ? LEASE_WHY_STOPPED : LEASE_WHY_RETIRED;
    if (!l->election.fit)
        return LEASE_WHY_UNFIT;
    if (l->name.state == LEASE_NAME_UNKNOWN)
        return "It is making sure that no other live sidecar bears its name.";
    if (l->now.fast_ns < l->election.backoff_fast_ns)
        return "It backs off after a failed start or a step-down.";
    if (l->row.state == LEASE_ROW_FREE)
        return l->watch.suspect
                   ? "The lease is free, but commits may have been lost (a server has just started, or was "
                     "without a quorum): it is watched for a whole ttl."
                   : "The lease is free and about to be taken.";
    if (l->row.marked && l->row.pulse == 0)
        return "It cannot read the leader's pulse, so it cannot take over: run 'galera-lease init'.";
    return LEASE_WHY_HELD;
}
