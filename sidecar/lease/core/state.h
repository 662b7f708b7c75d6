#pragma once
/* The state of the core. The shell may read it, and only the core changes it. lease.h is the contract. */
#include "lease/core/message.h"
#include "lease/core/timing.h"

struct lease_config {
    char member[LEASE_NAME_MAX + 1];
    struct lease_nonce incarnation; /* id of this sidecar start; zero: skip the duplicate name check (R10) */
    struct lease_timing timing;
    struct lease_settings settings;
    bool prechecked;         /* this member leads only after the shell has reported it fit */
    bool asks_host;          /* the shell can find out whether this host shuts down (R9.12) */
    bool takes_turns;        /* it runs one command, and waits in a queue for that (R38.8) */
    uint32_t endpoint_count; /* how many endpoints can be probed; at most LEASE_ENDPOINTS_MAX */
};

struct lease_peer {
    struct lease_member member;
    uint64_t heartbeat_slow_ns; /* when its heartbeat last changed; 0: no change was seen */
    bool had_turn;              /* it has held the lease since our last failed start (R11.10) */
};

/* A statement under way; one at a time. */
struct lease_op {
    uint32_t id; /* 0: none */
    bool is_write;
    bool causal;
    bool controller_endpoint;
    enum lease_write kind;
    uint64_t sent_fast_ns;
    uint64_t sent_slow_ns; /* set only for a read */
    uint64_t epoch_seen;   /* the highest epoch known when this causal read was sent; else 0 */
    /* This write was sent after we last listed the nodes. Once it is confirmed, pulses may use that list. */
    bool confirms_node_list;
    struct lease_row wanted;
};

/* The node list: one endpoint for each node in a view of the cluster. Pulses go to these endpoints (R15). */
struct lease_node_list {
    uint32_t endpoints; /* one bit for each index; 0: no node list */
    uint64_t view;
    uint64_t instance[LEASE_ENDPOINTS_MAX];
};

/* The probe under way; one at a time. A survey finds the cluster's nodes, and a round pulses on each node. */
struct lease_probe {
    uint32_t id; /* 0: none */
    bool pulse;
    uint32_t waiting; /* endpoints that have not answered */
    uint64_t sent_fast_ns;
};

struct lease_survey {
    struct lease_node_list partial; /* the nodes that the running survey has found so far */
    struct lease_node_list result;  /* the node list of the last survey; empty if it was incomplete */
    uint64_t sent_fast_ns;          /* when the last survey was sent; 0: the next survey is due */
};

/* The holder's side of a write stall. */
struct lease_stall {
    uint64_t confirmed_fast_ns;   /* when the last confirmed write was sent */
    uint64_t next_round_fast_ns;  /* send no round of pulses before this time */
    uint64_t deadline_ns;         /* fast clock; the deadline from the last round that pulsed on all nodes */
    uint64_t grace_until_fast_ns; /* until then, failed checks are blamed on the stall and ignored */
    uint64_t since_fast_ns;       /* 0: no stall is reported */
    uint64_t start_pause_ns;      /* time lost in stalls, which is added to start_timeout */
    bool timeout_noted;
};

/* What a follower has seen of the holder's pulse counter. It is reset when the row's version changes. */
struct lease_pulse_watch {
    uint64_t since_slow_ns; /* no pulse since then; 0: the row is not marked for pulses */
    uint64_t sent_slow_ns;  /* when the last answered read was sent */
    uint64_t seen_slow_ns;  /* when a pulse was last seen; 0: never */
};

/* The holder's side of the quick ttl (R15.18). */
struct lease_bond {
    /*
     * The nodes that an offer in the row may name. The lease then needs a majority of them. All zero: the
     * holder is not bound.
     */
    uint64_t instance[LEASE_ENDPOINTS_MAX];
    uint64_t quick_deadline_ns; /* fast clock; the deadline is the earlier one of these two */
    uint64_t ttl_deadline_ns;
    /* The nodes that have pulsed since round_id was sent, one bit for each place in `instance`. */
    uint32_t round_id, pulsed; /* round_id 0: none */
    uint64_t round_sent_fast_ns;
};

/* A node's pulse, as a challenger's surveys have shown it. */
struct lease_reading {
    uint64_t instance, pulse;
    uint64_t since_slow_ns, answered_slow_ns; /* when a survey first and last gave this answer */
};

/* A challenger's side of the quick ttl (R15.20). */
struct lease_quick_watch {
    struct lease_reading readings[LEASE_ENDPOINTS_MAX]; /* in the order of the offer's nodes */
    uint64_t surveyed_slow_ns;                          /* when the last survey was sent */
    uint32_t quiet;          /* the nodes on which that survey has closed the watch, one bit each */
    bool outdated;           /* a read has shown a pulse or another offer since that survey */
    bool ended;              /* the lease of this row's holder has run out */
    uint64_t expiry_slow_ns; /* when a causal read has shown the row after that; 0: none has */
};

enum lease_stop_phase {
    LEASE_STOP_NONE,
    LEASE_STOP_LONG_DEMOTE, /* the demote hook runs, and may take longer than demote_budget (R5) */
    LEASE_STOP_DEMOTE,      /* the demote hook runs within demote_budget */
    LEASE_STOP_WAIT, /* the demote hook has returned; the controller may still use its budget (R5.11) */
    LEASE_STOP_CHECK,
    LEASE_STOP_FENCE,
    LEASE_STOP_CONFIRMED
};

/* Is the member name ours alone (R10)? */
enum lease_name_state {
    LEASE_NAME_UNKNOWN,   /* not known yet: send no heartbeats or claims */
    LEASE_NAME_OURS,      /* no other live sidecar uses the name */
    LEASE_NAME_DUPLICATE, /* an older sidecar uses the name: this member exits */
};

enum lease_start_phase {
    LEASE_START_CLAIM,  /* the claim is being written, or we read whether it was applied */
    LEASE_START_RENEW,  /* a read shows our nonce; a renewal must still confirm the lease */
    LEASE_START_CHECK,  /* in a resume: checking whether the controller still runs */
    LEASE_START_BUMP,   /* a new epoch is needed */
    LEASE_START_SAVE,   /* the epoch is being saved in the state file */
    LEASE_START_VERIFY, /* wait until the controller's database node shows the epoch */
    LEASE_START_READY,  /* that database node shows the epoch: run the promote hook */
};

/* Progress and outcome of an adoption: taking the lease for a controller that already runs (R14). */
enum lease_adoption_state {
    LEASE_ADOPTION_NONE,
    LEASE_ADOPTION_CHECKING, /* the check hook must show that the controller runs */
    LEASE_ADOPTION_WAITING,  /* the controller runs; we wait until we can claim the lease */
    LEASE_ADOPTION_CLAIMING, /* the claim is sent, and we do not lead yet */
    LEASE_ADOPTION_DONE,
    LEASE_ADOPTION_RESTARTED, /* the lease is claimed, and the requested restart has begun */
    /* The rest are reasons why the adoption has failed. lease_adoption_refusal() has their texts. */
    LEASE_ADOPTION_CONTESTED,
    LEASE_ADOPTION_ROW_UNREAD,
    LEASE_ADOPTION_UNCLAIMED,
    LEASE_ADOPTION_UNELECTABLE,
    LEASE_ADOPTION_NOT_RUNNING,
    LEASE_ADOPTION_INTERRUPTED,
    LEASE_ADOPTION_BLOCKED,
    LEASE_ADOPTION_OUTDATED,
    LEASE_ADOPTION_STATES
};

struct lease_adoption {
    enum lease_adoption_state state;
    uint64_t until_fast_ns; /* we give up unless the claim is sent by then; 0: no adoption waits for that */
    /*
     * The epoch that our claim reuses. The controller has run with it since an operator switched the lease
     * off (retired it, R16). 0: none.
     */
    uint64_t epoch;
    bool graceful, restart; /* adopt_graceful and adopt_restart of struct lease_saved_state */
};

/* What the reads of the row have shown, and since when (R4). */
struct lease_watch {
    bool row_known, row_missing;
    bool may_lag;           /* the row's epoch is below epoch_seen, but perhaps its node only lags */
    bool may_lack_commits;  /* the row is free, but acknowledged commits may be missing */
    uint64_t ttl_ns;        /* the largest ttl seen with this version of the row; at least ours */
    uint64_t held_ttl_ns;   /* ttl of the last held row seen: its holder may act that long */
    uint64_t read_fast_ns;  /* when the last read was answered */
    uint64_t since_slow_ns; /* when a read first showed this version */
    uint64_t instance;      /* the server that we read from */
    /* When the server's uptime exceeds any lease that it may have forgotten in its restart. */
    uint64_t instance_ok_slow_ns;
    /* No claim before this time, because a node had no quorum, or the row was deleted. */
    uint64_t quorum_ok_slow_ns;
    uint64_t unblocked_slow_ns; /* when a read showed that the free row allows claims again (R16); 0: none */
};

/* Our writes to the lease row (R1, R3). */
struct lease_writes {
    uint64_t counter_max, epoch_max; /* the highest values that we may have written */
    uint64_t ttl_ns;                 /* the ttl of the last write sent */
    uint64_t renewal_sent_fast_ns;   /* when the last renewal was sent */
    /*
     * Fast clock. A retry of a write with an unknown result gives no later deadline than this. 0: no limit.
     */
    uint64_t retry_limit_ns;
    bool retry_now;      /* send the next renewal at once, e.g. after an unconfirmed write */
    bool start_has_turn; /* a slow write just ended: go on with the controller's start before renewing */
    bool lapsed;         /* the lease ran out: later renewals allow no start (R4) */
    bool unresolved;     /* a causal read must show whether our writes were applied */
};

/* Our claim, for a new lease or a resume. No new nonce is drawn while it is open (R3). */
struct lease_claim {
    bool open; /* the claim's outcome is not known yet */
    bool resume;
    struct lease_version expected;
    struct lease_nonce nonce;
    uint64_t epoch;
    char previous[LEASE_NAME_MAX + 1]; /* the last holder, for the hooks */
};

/* A lease that we gave up without a release. We release it after the stop, if the row still shows it. */
struct lease_abandoned {
    struct lease_nonce nonce;          /* zero: none */
    struct lease_nonce rebooted_nonce; /* left by an earlier boot of this host; zero: none */
    bool release_sent;                 /* repeat the release only if a read still shows the nonce */
};

/* A hold (R12). */
struct lease_hold {
    uint64_t until_fast_ns; /* until then renewals request more than the configured ttl; 0: none */
    uint64_t request;
    bool confirmed;
    bool for_start; /* by the SQL procedure start_with_hold: the start has no time limit meanwhile (R12.3) */
};

/* The row of our name in the member table (R10). */
struct lease_name {
    enum lease_name_state state;
    bool overwrite;                       /* our next heartbeat may overwrite another sidecar's row */
    struct lease_nonce previous;          /* the id of the previous sidecar on this host */
    struct lease_nonce other_incarnation; /* the id of another sidecar, found in our row */
    uint64_t other_heartbeat;             /* the heartbeat of the other sidecar */
    uint64_t other_since_slow_ns;         /* when we first saw this heartbeat; 0: no other sidecar */
};

/* The durable save of the state file that is under way. */
struct lease_save {
    uint32_t id; /* 0: none */
    bool erases_deadline;
    uint64_t epoch;
    uint64_t deadline_ns;
};

/* What the state file has (R7, R8). */
struct lease_disk {
    uint64_t epoch;
    uint64_t deadline_ns; /* fast clock; an upper bound of the stored deadline; 0: none */
    bool deadline_erased; /* the file has no deadline: a release may be sent */
};

/* What the previous sidecar on this host has left (R7). */
struct lease_resume {
    bool pending;                  /* a resume is possible, and not yet decided */
    bool mid_promote;              /* the previous sidecar ended during a promote */
    struct lease_nonce next_nonce; /* the nonce of that sidecar's unanswered resume; zero: none */
    bool fencing;                  /* its guardian was still killing the controller when we started */
    bool unrecorded;               /* as in struct lease_saved_state */
    struct lease_nonce left_nonce; /* the nonce of its lease, even if we cannot resume; zero: none */
};

struct lease_controller {
    bool stopped;                /* the stop is confirmed, and nothing was started since */
    bool dead;                   /* it has ended or failed; processes may be left */
    bool finished;               /* it has done its work; processes may be left */
    uint64_t next_check_fast_ns; /* when the check hook is due next */
    uint32_t check_failures, health_failures, promote_failures; /* consecutive */
};

/* From the end of the promote hook until the controller's first good result (R9). */
struct lease_startup {
    bool active;
    bool failure_noted;           /* we have tolerated a failed check, and reported that */
    bool ended;                   /* the controller's processes ended: tolerate no more failures */
    bool check_good, health_good; /* the last result of the check hook, and of the health URL */
};

/* Was the controller's last start on this member good? The core judges this only here (R22.3). */
struct lease_verdict {
    bool started;          /* our promote hook started it. A resume or an adoption is never a failed start */
    bool failed;           /* the controller failed before it was healthy, or soon after */
    uint64_t good_fast_ns; /* when the controller first counted as healthy; 0: not yet */
};

/* Has a shutdown of the host ended the controller (R9.12)? */
struct lease_host_question {
    uint64_t until_fast_ns; /* we wait this long for the answer; 0: we have not asked */
    bool answered;
};

/* The controller's stop (R5, R6). */
struct lease_stop {
    enum lease_stop_phase phase;
    bool required; /* this or the previous sidecar started a controller; stop not confirmed */
    uint64_t fence_ordered_fast_ns; /* when we told the guardian to kill the controller */
    uint64_t wait_since_fast_ns;    /* when the demote hook returned */
    uint64_t wait_until_fast_ns;    /* until then the controller may stop by itself; 0: we do not wait */
};

/* A restart of the controller on this host. */
struct lease_restart {
    bool requested;  /* an operator or the host asked for a restart in this step */
    bool forced;     /* the requested restart kills the controller, without the demote hook (R33) */
    bool wanted;     /* start the controller again after this stop */
    bool impossible; /* the shell has reported that a start would fail */
    bool upgrading;  /* the start must wait for a package upgrade, as the shell has reported (R25) */
    uint32_t used;
    uint64_t due_fast_ns;
};

struct lease_handover {
    bool active;    /* the row announces a release, or soon will */
    bool announced; /* the write with the announcement is confirmed */
    bool forced;    /* hand over even if the files are not stored (R18) */
    enum lease_reason reason;
    uint64_t due_fast_ns; /* when to demote: followers poll quickly by then */
    char target[LEASE_NAME_MAX + 1];
};

/* The hook under way; one at a time. */
struct lease_hook_run {
    uint32_t id; /* 0: none */
    enum lease_hook kind;
    uint64_t until_fast_ns;
    bool ended; /* its result has not been used yet */
    enum lease_hook_result result;
};

/* Our wait for the worker that syncs the controller's files (R18). A change of the role ends it. */
struct lease_sync {
    enum lease_sync_task task;
    uint32_t id;
    uint64_t epoch, until_fast_ns;
    bool answered, ok;
    bool used;                    /* a controller has run here since we took the lease */
    bool check_good, health_good; /* check hook and health URL: each has passed since we began to lead */
    bool corrected; /* files were edited after a failed start; cleared by a start or by ending the back-off */
    char preferred[LEASE_PREFERRED_MAX][LEASE_NAME_MAX + 1];
};

struct lease_guardian {
    bool up, armed, fencing;
    uint32_t deaths;
    uint64_t epoch; /* the epoch of the controller that the guardian guards, or kills */
    uint64_t died_fast_ns;
};

/* Where our reads lie between the holder's renewals (R17.7). */
enum lease_poll_phase {
    LEASE_POLL_UNALIGNED,
    LEASE_POLL_EARLY,   /* the next read comes a tenth of a poll interval early */
    LEASE_POLL_ALIGNED, /* each read comes just after a renewal */
};

/* Whether and when this member competes (R11). */
struct lease_election {
    bool fit;          /* as the shell last reported */
    bool drifted;      /* our own row says that our files differ from the last leader's */
    bool differs;      /* our settings differ from the last leader's: we rank lower, but still compete */
    bool cannot_claim; /* our trial claim has failed: we rank last, but still compete (R36) */
    uint64_t next_poll_fast_ns, quick_poll_until_fast_ns;
    uint64_t changed_fast_ns; /* when a read showed another holder or state */
    uint32_t ahead;           /* with takes_turns: our rank */
    enum lease_poll_phase poll_phase;
    bool heartbeat_was_late;        /* the last heartbeat of our own that we saw came late */
    uint64_t slow_read_pause_ns;    /* extra wait after a slow read of the row; 0: it was quick */
    uint64_t backoff_until_fast_ns; /* until then, we leave a free lease to the other members */
    uint64_t yield_until_fast_ns;   /* our start has failed: until then, other candidates go first (R11.10) */
};

struct lease {
    struct lease_config config;
    struct lease_now now;
    uint8_t entropy[LEASE_NONCE_SIZE];
    bool started, shutting_down, exited;
    uint32_t last_id; /* the last id given to a statement, probe, hook, save or sync task */

    enum lease_role role;
    enum lease_reason reason;
    uint64_t role_since_fast_ns;

    /* the database */
    struct lease_op op;
    uint64_t next_send_fast_ns; /* send no statement before this time */
    struct lease_row row;       /* as last read or written */
    struct lease_watch watch;
    uint64_t epoch_seen;    /* the highest epoch that we or any other member have seen (R8) */
    uint64_t epoch_started; /* the epoch of our last start; 0: not known */
    bool regression;        /* we reported that epoch or counter fell; a new highest epoch clears this */

    /* our own lease */
    bool holding; /* our nonce is, or may be, in the row */
    struct lease_version own;
    uint64_t deadline_ns; /* the end of our lease, on the fast clock; 0: none is confirmed */
    struct lease_writes writes;
    struct lease_claim claim;
    struct lease_hold hold;
    struct lease_handover handover;
    struct lease_abandoned abandoned;

    /* this host */
    struct lease_save save;
    struct lease_disk disk;
    struct lease_resume resume;
    struct lease_adoption adoption;
    struct lease_guardian guardian;
    struct lease_hook_run hook;

    /* the controller */
    struct lease_controller controller;
    enum lease_start_phase start_phase;
    struct lease_startup startup;
    struct lease_verdict verdict;
    struct lease_host_question host;
    struct lease_stop stop;
    struct lease_restart restart;
    struct lease_sync sync;
    bool address_lost, tracked_down; /* as the shell last reported (R19, R26) */

    /* write stalls (R15) */
    bool all_read_pulse; /* all other members read pulses */
    struct lease_survey survey;
    struct lease_node_list node_list; /* the node list for pulses; a write has confirmed it */
    struct lease_probe probe;
    struct lease_stall stall;
    struct lease_pulse_watch pulse;
    uint32_t offer_endpoints; /* their nodes can serve an offer, as surveys have shown; one bit each */
    uint64_t offer_denied_until_fast_ns; /* the database has denied an offer: make none until then */
    struct lease_bond bond;
    struct lease_quick_watch quick;

    /* the members */
    struct lease_name name;
    struct lease_election election;
    struct lease_peer peers[LEASE_MEMBERS_MAX];
    uint32_t peer_count;
};
