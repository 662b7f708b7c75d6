#pragma once
/*
 * Events (from the shell to the core), commands (the other way), and the values in both. Their rules are in
 * lease.h.
 */
#include <stddef.h>
#include <stdint.h>

#include "lease/core/timing.h"

#define LEASE_NAME_MAX      63 /* bytes of a lease or member name, without the NUL */
#define LEASE_NONCE_SIZE    16
#define LEASE_MEMBERS_MAX   128 /* members beyond this are not ranked */
#define LEASE_ENDPOINTS_MAX 16

/*
 * While the database is overloaded, only this many of the best-ranked members keep polling the lease at the
 * full rate. The others pause, so that these can take over in time (R11).
 */
#define LEASE_FIRST_CANDIDATES 3
#define LEASE_INDEX_BITS       4 /* bits in an endpoint's index */
#define LEASE_COMMANDS_MAX     32
#define LEASE_HOLD_MAX_NS      (LEASE_NS_PER_S * 3600 * 24) /* the longest ttl of a row, as in the schema */
/* At most this many members rank first because they have the newest synced files (R18). */
#define LEASE_PREFERRED_MAX 3
/* After a planned stop, the release waits at most this long for the synced files to be stored. */
#define LEASE_FLUSH_NS (LEASE_NS_PER_S * 20)
#define LEASE_NEVER    UINT64_MAX
/*
 * Upper limits for the row's counter and epoch; sql/35_repair.sql has them, too. Only a manual edit gets near
 * them. A row is malformed if its counter exceeds LEASE_COUNTER_MAX, or if its epoch exceeds
 * LEASE_COUNTER_MAX plus its counter. The epoch has this extra room so that it can still rise with every
 * start (R8) after an edit to just below the limit.
 */
#define LEASE_COUNTER_MAX ((UINT64_C(1) << 62) - 1)
#define LEASE_EPOCH_MAX   (LEASE_COUNTER_MAX + (UINT64_C(1) << 48))

/* ------------------------------------------------------------------ values */

struct lease_nonce {
    uint8_t bytes[LEASE_NONCE_SIZE]; /* all zero: no holder */
};

struct lease_now {
    uint64_t fast_ns;
    uint64_t slow_ns;
};

/* What a compare-and-set compares (R2). Two rows with equal versions are the same row. */
struct lease_version {
    uint64_t epoch;
    uint64_t counter;
    struct lease_nonce nonce;
};

enum lease_row_state {
    LEASE_ROW_FREE,
    LEASE_ROW_HELD,
    LEASE_ROW_HANDOVER, /* held, and about to be released: followers poll quickly */
};

/*
 * R15.17: the holder's word that its lease ends after ttl_ms, unless it pulses on a majority of these nodes.
 */
struct lease_offer {
    struct lease_version version;           /* of the write that made it; it counts for no other */
    uint64_t ttl_ms;                        /* the quick ttl; 0: no offer */
    uint64_t instance[LEASE_ENDPOINTS_MAX]; /* the nodes, in any order; 0: an unused place */
};

struct lease_row {
    struct lease_version version;
    uint32_t ttl_ms;
    enum lease_row_state state;
    char holder[LEASE_NAME_MAX + 1]; /* of a free row: the last holder */
    char target[LEASE_NAME_MAX + 1]; /* the intended next holder; empty: any member */
    uint64_t epoch_table;            /* the lease's epoch in the table `epoch`; 0: it has no row there */
    uint32_t hold_ms;                /* in a write: time left of a hold (R12), for display */
    uint64_t hold_request;           /* in a write: the id of the hold's request; 0: keep the row's */
    bool marked;                     /* its holder may extend it by pulses (R15) */
    uint32_t pulse_ttl_ms;           /* how long a pulse lasts, if less than ttl_ms; else 0 */
    uint64_t pulse;                  /* in a read: the answering node's pulse counter; 0: unreadable */
    struct lease_offer offer;        /* in a read: as stored, so perhaps that of an earlier write */
    bool stopped;                    /* in a read: an operator has stopped the lease: no claims (R16) */
    bool retired;  /* in a read: an operator has barred claims, without stopping the controller */
    bool reviving; /* in a read: retired, but the member retired_by may claim */
    char retired_by[LEASE_NAME_MAX + 1];
    bool syncs; /* in a read: only members that sync files may claim (R18); in a write: we sync */
};

/*
 * How a statement ended (R3). LEASE_RESULT_UNKNOWN is neither success nor failure: it does not extend the
 * lease, and it does not mean that the lease is lost.
 */
enum lease_result {
    LEASE_RESULT_OK,       /* read: the row; write: applied */
    LEASE_RESULT_MISMATCH, /* write: on this node, the row did not have the expected version */
    LEASE_RESULT_NO_ROW,   /* read: the lease row does not exist */
    LEASE_RESULT_REFUSED,  /* certainly not applied */
    LEASE_RESULT_UNKNOWN,  /* maybe applied, maybe later */
};

enum lease_write {
    LEASE_WRITE_ACQUIRE,
    LEASE_WRITE_RESUME, /* a restarted sidecar continues its lease, with a new nonce (R7) */
    LEASE_WRITE_RENEW,
    LEASE_WRITE_BUMP, /* raises the epoch: before a start (R9), or after we saw a higher epoch (R8) */
    LEASE_WRITE_RELEASE,
};

enum lease_hook { LEASE_HOOK_PROMOTE, LEASE_HOOK_DEMOTE, LEASE_HOOK_CHECK };

enum lease_hook_result {
    LEASE_HOOK_DONE,    /* exit 0; of a check: the controller runs */
    LEASE_HOOK_STOPPED, /* check, exit 3: nothing of the controller is left */
    LEASE_HOOK_FAILED,  /* other exit, killed, could not be started, out of time */
    LEASE_HOOK_NOT_RUN, /* demote only: the hook could not start, so the controller got no signal */
};

enum lease_guardian_event {
    LEASE_GUARDIAN_UP,
    LEASE_GUARDIAN_DOWN,
    LEASE_GUARDIAN_FENCING, /* the guardian has begun to fence, by itself or on our order */
    LEASE_GUARDIAN_STOPPED, /* the check hook has confirmed the stop of the event's epoch */
};

enum lease_role {
    LEASE_BOOT,
    LEASE_FOLLOWER,
    LEASE_ACQUIRING,
    LEASE_PROMOTING,
    LEASE_LEADER,
    LEASE_DEMOTING,
    LEASE_FENCED,
    LEASE_ROLES
};

enum lease_reason {
    LEASE_REASON_NONE,
    LEASE_REASON_START,          /* the sidecar started */
    LEASE_REASON_RESUME,         /* the sidecar restarted before its lease ended */
    LEASE_REASON_FREE,           /* the lease was free */
    LEASE_REASON_EXPIRED,        /* the holder did not renew for a whole ttl */
    LEASE_REASON_STEP_DOWN,      /* an operator asked */
    LEASE_REASON_SWITCHOVER,     /* an operator named another leader */
    LEASE_REASON_SHUTDOWN,       /* the sidecar was told to end */
    LEASE_REASON_DEADLINE,       /* the lease could not be renewed in time */
    LEASE_REASON_LOST,           /* the row names another holder, or no holder */
    LEASE_REASON_CLONE,          /* the row has our nonce with a counter that we never wrote */
    LEASE_REASON_ROW_MISSING,    /* the lease row is gone */
    LEASE_REASON_REGRESSION,     /* the row went back: the database lost commits */
    LEASE_REASON_HIGHER_EPOCH,   /* a member remembers an epoch above ours */
    LEASE_REASON_PROMOTE_FAILED, /* the promote hook failed or ran out of its budget */
    LEASE_REASON_UNVERIFIED,     /* the controller's database node did not show our epoch */
    LEASE_REASON_UNHEALTHY,      /* the controller died or its check failed */
    LEASE_REASON_GUARDIAN,       /* the guardian died again and again, or fenced */
    LEASE_REASON_ROGUE,          /* a controller ran although this member does not lead */
    LEASE_REASON_HOLD,           /* an operator asked for a hold, or for its end */
    LEASE_REASON_DUPLICATE,      /* another live sidecar uses this member's name */
    LEASE_REASON_ADOPT,          /* the lease is taken for a controller that already runs */
    LEASE_REASON_RESTART,        /* an operator or the host asked for a stop or restart of the controller */
    LEASE_REASON_SYNC,           /* the controller's files could not be applied or stored */
    LEASE_REASON_ADDRESS,        /* a floating IP could not be restored, or its network does not answer */
    LEASE_REASON_TRACKED_UNIT,   /* a tracked unit is down */
    LEASE_REASONS
};

/* A *note* reports an event to operators, such as a role change. It changes no state. */
enum lease_note {
    LEASE_NOTE_ROLE,          /* the role has changed; note.reason says why */
    LEASE_NOTE_ACQUIRED,      /* the lease is ours, with the epoch note.epoch */
    LEASE_NOTE_RELEASED,      /* the lease was given back */
    LEASE_NOTE_LOST,          /* the lease was lost; note.reason says why */
    LEASE_NOTE_STOPPED,       /* the controller is confirmed stopped */
    LEASE_NOTE_ROGUE,         /* alarm: a controller ran although this member does not lead */
    LEASE_NOTE_REGRESSION,    /* lasting alarm: the epoch or counter went back (R8) */
    LEASE_NOTE_NO_ROW,        /* the lease row does not exist */
    LEASE_NOTE_UNSTOPPED,     /* the stop was not confirmed in time: the guardian now fences */
    LEASE_NOTE_HOLD,          /* the database has confirmed the hold */
    LEASE_NOTE_UNHOLD,        /* the hold is over; leases are as long as configured again */
    LEASE_NOTE_DUPLICATE,     /* alarm: another live sidecar uses our name (R10) */
    LEASE_NOTE_STARTING,      /* the controller is not healthy yet; it is given time */
    LEASE_NOTE_STARTED,       /* the starting controller has become healthy */
    LEASE_NOTE_START_TIMEOUT, /* start_timeout is over: the controller is stopped */
    LEASE_NOTE_NOT_ADOPTED,   /* we could not take over a running controller, and stop it (R14) */
    LEASE_NOTE_STALLED,       /* writes are stalled, and pulses extend the lease (R15) */
    LEASE_NOTE_STALL_ENDED,   /* renewals are confirmed again */
    LEASE_NOTE_STALL_TIMEOUT, /* stall_timeout is over: the lease runs out */
};
#define LEASE_NOTE_LAST LEASE_NOTE_STALL_TIMEOUT

/* ------------------------------------------------------------------ events */

enum lease_event_type {
    LEASE_EVENT_START,
    LEASE_EVENT_TICK,
    LEASE_EVENT_READ,
    LEASE_EVENT_WRITE,
    LEASE_EVENT_HOOK,
    LEASE_EVENT_GUARDIAN,
    LEASE_EVENT_SAVED,
    LEASE_EVENT_MEMBERS,
    LEASE_EVENT_REQUEST,
    LEASE_EVENT_FITNESS,    /* may this member be elected, as far as the shell knows? */
    LEASE_EVENT_SETTINGS,   /* an operator has changed settings at run time */
    LEASE_EVENT_HEALTH,     /* what the controller's health URL says */
    LEASE_EVENT_PART_ENDED, /* a process tree or unit of the controller has ended: check at once */
    LEASE_EVENT_PROBE,      /* one database endpoint has answered LEASE_COMMAND_PROBE */
    LEASE_EVENT_SHUTDOWN,
    LEASE_EVENT_SYNC,       /* a report of the worker that syncs files (R18) */
    LEASE_EVENT_ENDPOINTS,  /* an operator has changed the list of endpoints */
    LEASE_EVENT_HOST_STAYS, /* ends lease_awaits_host(): no shutdown was found */
    LEASE_EVENT_QUEUE,      /* with takes_turns: our place among the waiting members has changed */
};

/* What was loaded from the state file. */
struct lease_saved_state {
    uint64_t epoch_seen;            /* highest epoch ever remembered here (R8) */
    uint64_t epoch_started;         /* the epoch of this member's last start; 0: not known (R8) */
    struct lease_nonce nonce;       /* of the previous sidecar's lease; all zero: it had none */
    struct lease_nonce next;        /* nonce of an unanswered LEASE_WRITE_RESUME; zero: none */
    uint64_t epoch;                 /* the epoch that was held with `nonce` */
    uint64_t remaining_ns;          /* time until the stored deadline, in this boot; 0: passed or erased */
    struct lease_nonce incarnation; /* id of the previous sidecar on this host, in this boot; zero: unknown */
    bool mid_promote;    /* the previous sidecar ended during a promote: the start may be incomplete (R9) */
    bool fencing;        /* the previous guardian still fences; ours starts when it has ended (R7.7) */
    bool rebooted;       /* the nonce is from an earlier boot of this host: its controller is dead */
    bool unrecorded;     /* only systemd knows the controller's units, so a fence would find nothing (R7.9) */
    bool adopt;          /* an operator asks to keep the running controller (R14) */
    bool adopt_graceful; /* if we refuse `adopt` before a claim, the controller gets stop_timeout to stop */
    bool adopt_restart;  /* restart the controller once the lease is claimed */
};

/* What an operator asks of a leader. */
enum lease_request {
    LEASE_REQUEST_LEAVE,   /* give the lease away, to request.target if that is set */
    LEASE_REQUEST_HOLD,    /* make the lease last for hold_ns from now (R12) */
    LEASE_REQUEST_UNHOLD,  /* end the hold: the configured ttl applies again */
    LEASE_REQUEST_RESTART, /* stop the controller, and start it here with a new epoch (R9) */
};

/* What the core waits for from the worker that syncs files (R18). */
enum lease_sync_task {
    LEASE_SYNC_NONE,
    LEASE_SYNC_PREPARE, /* before the promote hook: make the files ready */
    LEASE_SYNC_FLUSH,   /* after a planned stop: store all files */
    /* After an unplanned stop, or in a restart: store the files if the controller was healthy. */
    LEASE_SYNC_CATCH_UP,
};

struct lease_sync_order {
    enum lease_sync_task task; /* set only while the controller is confirmed stopped */
    uint32_t id;               /* the task's id; the worker's answer repeats it */
    uint64_t epoch;            /* the epoch of the task, else of the running controller; 0: neither */
    bool healthy;              /* the running controller is healthy */
    bool stalled;              /* the cluster is in a write stall (R15) */
    bool stopped;              /* the controller on this host is confirmed stopped */
    bool crashed;              /* the last controller or its promote hook has failed */
    bool crashed_early;        /* the crash came so soon that the start counts as failed (R22.3) */
};

static inline bool lease_sync_order_equal(const struct lease_sync_order *a, const struct lease_sync_order *b)
{
    return a->task == b->task && a->id == b->id && a->epoch == b->epoch && a->healthy == b->healthy &&
           a->stalled == b->stalled && a->stopped == b->stopped && a->crashed == b->crashed &&
           a->crashed_early == b->crashed_early;
}

/* One row of the member table. */
struct lease_member {
    char name[LEASE_NAME_MAX + 1];
    struct lease_nonce incarnation;
    uint64_t heartbeat;
    uint64_t epoch_seen;
    uint32_t priority;
    bool drifted;
    /* Its settings differ from the last leader's (R22), or it cannot reach a floating IP's network (R27). */
    bool differs;
    bool cannot_claim; /* its trial claims have failed on all its database endpoints (R36) */
    bool reads_pulse;  /* its latest sidecar reads pulses, so it can replace a holder that uses them (R15) */
};

/* What the shell knows about this host. */
struct lease_fitness {
    bool fit;
    bool cannot_start; /* not fit to be elected, and even a restart on this host would fail (R9) */
    bool cannot_claim; /* a trial claim has failed on all database endpoints (R36) */
    bool address_lost; /* a floating IP is gone, and cannot be restored (R19) */
    bool tracked_down; /* a systemd unit that the lease tracks counts as down (R26) */
    bool upgrading;    /* a package upgrade has stopped the controller, and not yet started it (R25) */
};

/* The part of struct lease_config that a reload replaces. */
struct lease_settings {
    uint32_t priority;     /* 0: this member is not eligible; a leader keeps leading */
    uint32_t max_restarts; /* restarts of a failed controller here, before we release the lease */
    uint32_t max_check_failures;
    bool require_match;  /* this member is not eligible while its files differ from the last leader's */
    bool has_health_url; /* both the check hook and the URL must report healthy */
    bool address_only;   /* the lease moves only floating IPs, and has no controller (R26) */
    bool syncs;          /* the controller's files move with the lease (R18) */
    uint64_t restart_window_ns; /* a controller that ran this long resets the restart count */
    /* How long a new controller may take to become healthy. 0: failed checks count against it at once. */
    uint64_t start_timeout_ns;
    uint64_t stop_timeout_ns;  /* time limit of a planned stop's demote hook, while renewals succeed (R5) */
    uint64_t stall_timeout_ns; /* how long pulses may replace renewals (R15); 0: never */
};

struct lease_event {
    enum lease_event_type type;
    struct lease_now now;
    uint8_t entropy[LEASE_NONCE_SIZE]; /* source of nonces: must differ for each event and host */
    union {
        struct lease_saved_state start;
        struct {
            uint32_t op;
            enum lease_result result;
            bool non_primary;        /* refused because the node has no quorum (1047) */
            uint64_t instance;       /* identifies the answering server until it restarts; 0: no answer */
            uint64_t instance_up_ns; /* a lower bound of the server's uptime */
            struct lease_row row;
        } read;
        struct {
            uint32_t op;
            enum lease_result result;
            bool denied; /* refused permanently: a retry does not help */
        } write;
        struct {
            uint32_t id;
            uint32_t endpoint; /* index */
            /* The node has a quorum, and has pulsed. If no pulse was requested: it would accept one. */
            bool ok;
            uint64_t instance;
            uint64_t view; /* wsrep_cluster_conf_id */
            uint32_t size; /* wsrep_cluster_size */
            /* With a quick ttl, a survey adds the node's pulse and row. 0: unreadable, or no offers. */
            uint64_t pulse;
            struct lease_version version;
            bool remembered; /* an earlier sidecar got this answer to a survey; it has no id (R38.9) */
        } probe;
        struct {
            uint32_t id;
            enum lease_hook_result result;
        } hook;
        struct {
            enum lease_guardian_event kind;
            uint64_t epoch;
        } guardian;
        struct {
            uint32_t id;
            bool ok;
        } saved;
        struct {
            const struct lease_member *list; /* must stay valid only until lease_step() returns */
            size_t count;
        } members;
        struct {
            enum lease_request kind;
            uint64_t id; /* the request's id in the database; a hold stores it in the row */
            /*
             * For LEASE_REQUEST_LEAVE: why to stop. For a hold: LEASE_REASON_START if the SQL procedure
             * start_with_hold has asked for it (R12.3).
             */
            enum lease_reason reason;
            uint64_t hold_ns; /* the length of a hold, capped at LEASE_HOLD_MAX_NS */
            char target[LEASE_NAME_MAX + 1];
            bool forced; /* leave even with unstored files (R18), or restart by fencing (R33) */
        } request;
        struct lease_fitness fitness;
        struct lease_settings settings;
        struct {
            uint32_t count;   /* the new endpoint_count of struct lease_config */
            uint32_t kept;    /* one bit for each old index that is still in the list */
            uint64_t indexes; /* the new index for each old index, LEASE_INDEX_BITS each */
        } endpoints;
        struct {
            uint64_t epoch; /* the leader's epoch when the URL was requested */
            bool healthy;
        } health;
        struct {
            bool parts_left; /* other parts of the controller still run */
            bool dead;       /* the controller has failed, whatever the check hook would say */
            bool requested;  /* an operator or the host is known to have asked for this stop */
            /*
             * A package upgrade may have asked for the stop. The restart then waits until a fitness event
             * clears `upgrading` (R25).
             */
            bool upgrading;
            bool finished; /* it has done its work, so this member ends (R38.3) */
        } ended;
        struct {
            uint32_t ahead; /* so many members have waited for longer */
        } queue;
        struct {
            uint32_t id; /* of the last task that the worker has answered; 0: none */
            bool ok;
            bool corrected; /* starts have failed, and the files on this host were edited just now */
            /* The members that rank first, because they have newer files than the database. */
            char preferred[LEASE_PREFERRED_MAX][LEASE_NAME_MAX + 1];
        } sync;
    };
};

/* ------------------------------------------------------------------ commands */

enum lease_command_type {
    LEASE_COMMAND_READ,
    LEASE_COMMAND_WRITE,
    LEASE_COMMAND_CANCEL, /* stop waiting for this statement; use another connection next */
    LEASE_COMMAND_HOOK,
    LEASE_COMMAND_HOOK_KILL,
    LEASE_COMMAND_ARM,    /* guardian: from now on this epoch may act until this deadline */
    LEASE_COMMAND_EXTEND, /* guardian: a new deadline; if too late, LEASE_GUARDIAN_FENCING follows */
    LEASE_COMMAND_FENCE,  /* guardian: stop the controller by force, until the stop is confirmed */
    LEASE_COMMAND_DISARM, /* guardian: the controller is confirmed stopped */
    LEASE_COMMAND_SAVE,
    LEASE_COMMAND_NOTE,
    /*
     * Send pulses, or a survey that finds the cluster's nodes (R15). This cancels the previous probe. Each
     * endpoint answers at most once.
     */
    LEASE_COMMAND_PROBE,
    /*
     * End the sidecar. The controller's stop is confirmed, or we started none and the check hook cannot tell
     * whether one runs. We hold no lease, unless the next sidecar can continue it from the state file.
     */
    LEASE_COMMAND_EXIT,
};

struct lease_command {
    enum lease_command_type type;
    union {
        struct {
            uint32_t op;
            bool causal;              /* wait until the node has applied all that came before */
            bool controller_endpoint; /* on the node that the controller itself uses (R9) */
        } read;
        struct {
            uint32_t op;
            enum lease_write kind;
            struct lease_version expected;
            struct lease_row wanted;
        } write;
        struct {
            uint32_t op;
        } cancel;
        struct {
            uint32_t id;
            uint32_t endpoints;       /* one bit for each index */
            bool pulse;               /* true: a round of pulses; false: a survey, which changes nothing */
            struct lease_nonce nonce; /* pulse only on nodes where the row is marked with this nonce */
        } probe;
        struct {
            uint32_t id;
            enum lease_hook hook;
            uint64_t budget_ns;
            uint64_t epoch;
            struct lease_nonce nonce;
            enum lease_reason reason;
            char previous[LEASE_NAME_MAX + 1];
        } hook;
        struct {
            uint32_t id;
        } hook_kill;
        struct {
            uint64_t epoch;
            uint64_t deadline_ns; /* on the clock of lease_now.fast_ns */
            struct lease_nonce nonce;
        } guardian;
        struct {
            uint32_t id;
            bool durable;
            uint64_t epoch_seen;
            struct lease_nonce nonce;
            struct lease_nonce next; /* nonce of a LEASE_WRITE_RESUME under way; zero: none */
            uint64_t epoch;
            uint64_t deadline_ns; /* on the clock of lease_now.fast_ns; 0: erase it */
        } save;
        struct {
            enum lease_note note;
            enum lease_role from; /* for LEASE_NOTE_ROLE: the previous role */
            enum lease_role role;
            enum lease_reason reason;
            uint64_t epoch;
        } note;
    };
};

struct lease_commands {
    size_t count;
    struct lease_command list[LEASE_COMMANDS_MAX];
};
