/* Names and texts of the lease's enums. Logs, the database and traces store them: do not change them. */
#include "lease/core/lease.h"

#define NAME_OF(names, value) ((size_t)(value) < sizeof(names) / sizeof(names)[0] - 1 ? (names)[value] : "?")

const char *const lease_role_names[LEASE_ROLES + 1] = {"boot",   "follower", "acquiring", "promoting",
                                                       "leader", "demoting", "fenced"};

const char *const lease_reason_names[LEASE_REASONS + 1] = {
    "none",           "start",      "resume",    "free",     "expired",      "step-down",  "switchover",
    "shutdown",       "deadline",   "lost",      "twin",     "row-missing",  "regression", "higher-epoch",
    "promote-failed", "unverified", "unhealthy", "guardian", "rogue",        "hold",       "double",
    "adopt",          "restart",    "files",     "address",  "tracked-unit",
};

const char *const lease_note_names[LEASE_NOTE_LAST + 2] = {
    [LEASE_NOTE_ROLE] = "role",
    [LEASE_NOTE_ACQUIRED] = "acquired",
    [LEASE_NOTE_RELEASED] = "released",
    [LEASE_NOTE_LOST] = "lost",
    [LEASE_NOTE_STOPPED] = "stopped",
    [LEASE_NOTE_ROGUE] = "rogue",
    [LEASE_NOTE_REGRESSION] = "regression",
    [LEASE_NOTE_NO_ROW] = "no-row",
    [LEASE_NOTE_UNSTOPPED] = "unstopped",
    [LEASE_NOTE_HOLD] = "hold",
    [LEASE_NOTE_UNHOLD] = "unhold",
    [LEASE_NOTE_DUPLICATE] = "double",
    [LEASE_NOTE_STARTING] = "starting",
    [LEASE_NOTE_STARTED] = "started",
    [LEASE_NOTE_START_TIMEOUT] = "start-timeout",
    [LEASE_NOTE_NOT_ADOPTED] = "not-adopted",
    [LEASE_NOTE_STALLED] = "stalled",
    [LEASE_NOTE_STALL_ENDED] = "stall-ended",
    [LEASE_NOTE_STALL_TIMEOUT] = "stall-timeout",
};

const char *const lease_write_names[] = {"acquire", "resume", "renew", "bump", "release", NULL};
const char *const lease_result_names[] = {"row", "mismatch", "no-row", "refused", "unknown", NULL};

static const char *const status_texts[LEASE_STATUSES + 1] = {
    [LEASE_STATUS_LEADER] = "",
    [LEASE_STATUS_ADOPTING] = "It waits to take the lease for its running controller.",
    [LEASE_STATUS_BOOTING] = "It is making sure that its controller is stopped.",
    [LEASE_STATUS_ACQUIRING] = "It is taking the lease.",
    [LEASE_STATUS_PROMOTING] = "Its promote hook is running.",
    [LEASE_STATUS_DEMOTING] = "It is stopping its controller.",
    [LEASE_STATUS_FENCED] = "The guardian had to stop its controller; the lease must be seen gone first.",
    [LEASE_STATUS_DUPLICATE] = "Another live sidecar bears this member's name.",
    [LEASE_STATUS_SHUTTING_DOWN] = "It is shutting down.",
    [LEASE_STATUS_PRIORITY_ZERO] = "Its priority is 0: it never leads.",
    [LEASE_STATUS_DRIFTED] = "Its files are not known to match the leader's: it does not lead.",
    [LEASE_STATUS_NO_GUARDIAN] = "Its guardian is not running.",
    [LEASE_STATUS_NO_ROW] = "The lease row does not exist.",
    [LEASE_STATUS_ROW_UNREAD] = "It has not been able to read the lease from the database.",
    [LEASE_STATUS_DATABASE_SILENT] = "The database has not answered for longer than a ttl.",
    [LEASE_STATUS_NO_SYNC] = "The lease syncs files, and this member lacks the option sync.",
    [LEASE_STATUS_STOPPED] = "The lease is stopped.",
    [LEASE_STATUS_RETIRED] = "The lease is retired.",
    [LEASE_STATUS_UNFIT] = "It is not fit to lead.",
    [LEASE_STATUS_NAME_UNKNOWN] = "It is making sure that no other live sidecar bears its name.",
    [LEASE_STATUS_BACKOFF] = "It backs off after a failed start or a step-down.",
    [LEASE_STATUS_MAY_LACK_COMMITS] =
        ("The lease is free, but commits may have been lost (a server has just started, "
         "was without a quorum, or was restored)."),
    [LEASE_STATUS_CANNOT_CLAIM] = "Its rehearsal of a takeover has failed.",
    [LEASE_STATUS_FREE] = "The lease is free and about to be taken.",
    [LEASE_STATUS_PULSE_UNREADABLE] = "It cannot read the leader's pulse, so it cannot take over.",
    [LEASE_STATUS_HELD] = "Another member holds the lease.",
};

const char *lease_role_name(enum lease_role role)
{
    return NAME_OF(lease_role_names, role);
}

const char *lease_reason_name(enum lease_reason reason)
{
    return NAME_OF(lease_reason_names, reason);
}

const char *lease_note_name(enum lease_note note)
{
    return NAME_OF(lease_note_names, note);
}

const char *lease_write_name(enum lease_write kind)
{
    return NAME_OF(lease_write_names, kind);
}

const char *lease_result_name(enum lease_result result)
{
    return NAME_OF(lease_result_names, result);
}

const char *lease_status_text(enum lease_status status)
{
    return NAME_OF(status_texts, status);
}
