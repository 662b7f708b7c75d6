#pragma once
/*
 * All decisions of file sync (R18), as a pure state machine. It reads no clock and performs no I/O.
 *
 * Its caller repeats: take a step from protocol_next(), perform it, and pass the outcome to protocol_done().
 * A wait has no outcome. Between two steps it passes on new orders, seeds, requests and changes. The
 * sidecar's sync process performs the steps on the disk and the database. The tests' simulator uses models of
 * both.
 *
 * An *order* comes from the core. It gives the controller's state, and may carry a *task*: prepare the files
 * for a start of the controller, or *flush* them, that is, store all changes now. In a field's comment, READ
 * stands for the step SYNC_READ, and so on.
 *
 * The caller must:
 *  - Begin with the record on the disk, or with an empty one that has a new random id.
 *  - Make each COMMIT and PRUNE fail if the lease's epoch is not the step's, or if anyone else has written
 *    the head since the last READ.
 *  - Let one protocol run at a time on a host.
 *
 * A scan or a snapshot is *torn* if the files changed while they were read, and otherwise *whole*.
 */

#include "lease/core/message.h"
#include "optional/files/head.h"
#include "optional/files/pace.h"
#include "optional/files/pause.h"
#include "optional/files/status.h"

enum sync_step_kind {
    SYNC_WAIT,         /* wait until until_ns, or until the caller has new input */
    SYNC_READ,         /* read the epoch and the head, in one statement */
    SYNC_SAVE,         /* save the protocol's record durably */
    SYNC_DROP_SEED,    /* remove the seed from the disk */
    SYNC_CHECK_OWN,    /* check that this host's synced directories still exist */
    SYNC_CHECK_HEAD,   /* check that the head's snapshot could be applied here */
    SYNC_STAGE,        /* fetch the snapshot `root`, and back up what it would replace */
    SYNC_APPLY,        /* write what was staged */
    SYNC_SET_ASIDE,    /* back up the local files that are in no snapshot */
    SYNC_SCAN,         /* read the synced paths */
    SYNC_COMMIT,       /* store `head`; if `snapshot` is set, first store the last scan's data */
    SYNC_PRUNE,        /* delete old snapshots, and the data that no other snapshot needs */
    SYNC_FIND_EDITS,   /* find the local changes made after the controller of `epoch` ended */
    SYNC_RECORD_START, /* store `starts`, unless a later epoch is recorded already */
};

enum sync_paths {
    SYNC_PATHS_OF_HEAD,    /* the configured paths that the head has */
    SYNC_PATHS_OF_STAGED,  /* ... that the staged snapshot has */
    SYNC_PATHS_CONFIGURED, /* all configured paths */
};

struct sync_step {
    enum sync_step_kind kind;
    uint64_t until_ns; /* WAIT */
    /* COMMIT, PRUNE: the write fails in any other epoch. STAGE, SET_ASIDE: part of the backup's name. */
    uint64_t epoch;
    bool causal;           /* READ */
    bool backup_all;       /* STAGE, SET_ASIDE: also back up stored files; the database may have lost them */
    struct sync_id root;   /* STAGE */
    enum sync_paths paths; /* STAGE, SCAN */
    bool final;            /* SCAN: miss no change, even through mmap() */
    bool instant;          /* SCAN: find out whether all files were read as of one instant (R23) */
    bool pause;            /* SCAN: ask the sidecar to freeze the controller meanwhile */
    bool verify;           /* SCAN: first find damaged data in the database, to store it again */
    /* This step is for a seed. SCAN: a vanished directory is no fault. COMMIT: may turn syncing on again. */
    bool seeds;
    bool snapshot;         /* COMMIT */
    bool ends_restore;     /* COMMIT: removes the restore request */
    struct sync_head head; /* COMMIT: the caller sets stored_s of a snapshot */
    uint64_t keep;         /* COMMIT, PRUNE: a prune keeps this snapshot, too */

    struct sync_selection only; /* STAGE: take only these paths from `root`. SCAN: allow them to be gone */
    struct sync_starts starts;  /* RECORD_START */
    uint64_t suspects_since;    /* FIND_EDITS: also compare this snapshot with the head; 0: do not */
};

struct sync_outcome {
    enum sync_result result;
    /*
     * Set unless the result is SYNC_OK. A successful STAGE of a torn snapshot puts the text of its alarm
     * here.
     */
    struct problem problem;
    bool emptied;              /* the step has not run: sync_record.emptied must be set first */
    struct sync_stored stored; /* READ */
    bool changes;              /* STAGE: the disk differs from the snapshot, so an APPLY must follow */
    struct sync_id root;       /* SCAN */
    bool unsteady;             /* SCAN: a file changed during the scan */
    struct sync_pause pause;   /* SCAN */
    bool watched;              /* SCAN, FIND_EDITS: inotify will report later changes */
    uint64_t new_bytes;        /* SCAN: what a commit would send */
    bool wants_prune;          /* COMMIT */

    struct sync_found_edits edits; /* FIND_EDITS */
    struct sync_suspects suspects; /* FIND_EDITS */
};

/* What a start on this host does with the files. */
enum sync_plan {
    SYNC_PLAN_OFF,      /* nothing: syncing is turned off */
    SYNC_PLAN_UNSEEDED, /* nothing: no files are stored yet, so this member cannot be elected */
    SYNC_PLAN_REFUSE,   /* the start fails */
    SYNC_PLAN_KEEP,     /* keep our files: we are the owner */
    SYNC_PLAN_APPLY,
    SYNC_PLAN_SEED,   /* an operator has chosen our files */
    SYNC_PLAN_RESEED, /* store our files again: the database has lost them */
};

enum sync_plan protocol_plan(const struct sync_record *record, const struct sync_seed *seed,
                             const struct sync_stored *stored);

/*
 * Corrects @saved, the state that a sidecar loads when it starts: raises epoch_seen to the record's epoch,
 * and sets mid_promote if an apply was interrupted.
 */
void protocol_amend_saved_state(const struct sync_record *record, struct lease_saved_state *saved);

/* The progress of the task LEASE_SYNC_PREPARE, which gets the files ready before the controller starts. */
struct sync_start {
    enum { SYNC_START_PLAN, SYNC_START_STAGED, SYNC_START_READY, SYNC_START_SCANNED } phase;
    enum sync_plan plan;
    bool searched; /* the step SYNC_FIND_EDITS is done */
    bool restoring, restore_failed, head_damaged;
    struct problem torn;            /* the alarm to raise if the staged snapshot is torn; else empty */
    bool storing_rest, rest_stored; /* a restore of only some paths first stores this host's files */
};

/* Counts the scans with which one push has tried to read all files as of one instant (R23). */
struct sync_tries {
    unsigned all, unsteady; /* unsteady: scans in a row during which a file changed */
    unsigned missed_pauses, held_pauses;
    enum sync_pause_result last_pause;
};

struct sync_scan {
    uint64_t due_ns, began_ns, rested_ns; /* rested_ns: the earliest scan that a change may trigger */
    uint64_t change_ns;                   /* time of the first change since the last scan; 0: none */
    uint64_t first_ns; /* when the first scan of this push began; 0: no push is under way */
    struct sync_id root;
    uint64_t new_bytes;
    bool has_all_paths;
    bool fresh;  /* the last scan has not been acted on */
    bool whole;  /* the last scan read all files as of one instant */
    bool stable; /* the last two scans found the same files */
    struct sync_tries tries;
    uint64_t pause_allowed_ns;
};

/* The periodic test of whether a start on this host would work. */
struct sync_preflight {
    bool done;
    enum sync_plan plan;
    struct sync_id root;
    uint64_t at_ns;
    struct problem problem;
};

/* The search for edits (R24). */
struct sync_edits {
    uint64_t due_ns, rested_ns; /* rested_ns: the earliest search that a change may trigger */
    bool changed;               /* a change was reported since the last search */
    struct sync_id root;        /* the head's root at the last search */
    /* The last search followed a failure of our controller, so it took any edit for an operator's fix. */
    bool failing;
    uint64_t digest, named_digest;
    struct sync_names names;
    struct problem problem; /* why the search has failed after a reported change */
    struct sync_suspects suspects;

    bool corrected;                /* files were corrected or seeded here: retry the start now */
    uint64_t correct_ns, tried_ns; /* when `corrected` becomes true (0: never); when a start last used it */
    uint64_t touched;              /* a bit for each file that changed during our failed starts */
    unsigned extra_tries;          /* the starts that were retried because of `touched` (R24.6) */
};

/* What we know of our last start. If it went well, the table file_start gets its epoch and snapshot. */
struct sync_verdict {
    uint64_t epoch, number; /* number: the start's snapshot; 0: unknown */
    uint64_t good_ns;       /* when the controller was first healthy; 0: not yet */
    uint64_t retry_ns;
    bool awaits_snapshot;
    bool has_correction; /* the start uses an operator's fix that is in no snapshot yet */
    bool crashed, crashed_early;
};

/*
 * Has the package manager stopped the controller since its last start, as in an upgrade (R25)? The unit's
 * ExecStopPost= command can *hold* (delay) that stop until we have pushed the files.
 */
enum sync_package {
    SYNC_PACKAGE_NONE,
    SYNC_PACKAGE_STOPPED,
    SYNC_PACKAGE_HELD_EARLY, /* the stop is held, but other units of the controller may still run */
    SYNC_PACKAGE_HELD,       /* the stop is held, and all processes of the controller have ended */
};

struct sync_protocol {
    /* The caller may read the fields down to capture_ns, and clears `notes`. */
    struct sync_record record;
    struct sync_stored stored;
    uint32_t answered_id; /* the last finished order; answered_ok is its result */
    bool answered_ok;
    uint32_t notes;              /* one bit for each enum sync_note */
    struct problem note_problem; /* the text of the last alarm */
    uint64_t capture_ns;         /* when the package manager began to wait for our push; 0: no wait */

    uint64_t now_ns, proof_ns, pause_until_ns, read_due_ns;
    struct lease_sync_order order;
    struct sync_seed seed;
    enum sync_package package;
    bool record_dirty, seed_spent, stored_known, needs_causal_read, prune_due;
    bool has_saved_commit; /* saved_commit is sent once the record is saved */
    struct sync_step saved_commit;
    uint64_t set_aside_due_ns;
    struct problem set_aside_problem;
    struct sync_start start;
    struct sync_scan scan;
    struct sync_preflight preflight;
    struct sync_edits edits;
    struct sync_verdict verdict;

    uint64_t flush_ns; /* an order or request waits until changes up to this time are stored */
    uint64_t request_ns, request_done_ns; /* an operator's push; 0: none */
    bool request_ok, verify;
    uint64_t unstored_since_ns, blocked_since_ns;
    uint64_t step_began_ns; /* when the last step began; 0: it was a wait */
    bool unstored_noted, regression_noted;
    /* The snapshot that becomes sync_head.proven if the controller stays healthy for proof_ns. */
    uint64_t candidate, candidate_since_ns;
    uint64_t restored;     /* the snapshot that our last restore has stored */
    struct sync_pace pace; /* the limit on the rate */
    bool rate_limited;     /* `problem` only delays pushes: a planned stop would store the files */
    bool rate_noted;       /* that delay has raised its alarm; reset when the writes slow down */

    struct problem problem;          /* why the last push failed or waits */
    struct problem save_problem;     /* state_dir cannot be written */
    struct problem store_problem;    /* the database does not answer, or keeps refusing our commits */
    unsigned failed_commits;         /* counted since all changes were last stored */
    struct problem start_problem;    /* why the last start failed */
    uint64_t start_problem_until_ns; /* until then, start_problem bars this member from elections */
    uint64_t pushes, failures;
};

/* @proof_ns: how long the controller must stay healthy after a snapshot to make it sync_head.proven. */
void protocol_init(struct sync_protocol *protocol, const struct sync_record *record, uint64_t proof_ns);

void protocol_set_order(struct sync_protocol *protocol, const struct lease_sync_order *order,
                        uint64_t now_ns);
void protocol_set_seed(struct sync_protocol *protocol, const struct sync_seed *seed);
void protocol_request_push(struct sync_protocol *protocol, uint64_t now_ns);
void protocol_note_change(struct sync_protocol *protocol, uint64_t now_ns);

/*
 * Tells the protocol whether the package manager has stopped the controller. Call right before each
 * protocol_next(). @package must be fresh: determine it after the last step has ended, and after the last
 * order has arrived.
 */
void protocol_set_package(struct sync_protocol *protocol, enum sync_package package, uint64_t now_ns);

/*
 * Tells the protocol that this host may have unstored changes, the oldest from @since_ns. The next scan
 * confirms or clears that.
 */
void protocol_note_unstored(struct sync_protocol *protocol, uint64_t since_ns);

/*
 * Call if the database connection was closed between two steps. The next read is then causal, because the
 * next connection may lead to a node that lags.
 */
void protocol_note_disconnect(struct sync_protocol *protocol);

struct sync_step protocol_next(struct sync_protocol *protocol, uint64_t now_ns);
void protocol_done(struct sync_protocol *protocol, const struct sync_step *step,
                   const struct sync_outcome *outcome, uint64_t now_ns);

/*
 * Fills @ret from the protocol's state. The fields files, bytes, done_bytes, total_bytes and sent_bytes stay
 * zero, because the protocol does not know them.
 */
void protocol_status(const struct sync_protocol *protocol, struct sync_status *ret);

/*
 * Might the next start on this host use the local files? False: it surely replaces them with the head's
 * snapshot (R18, R24).
 */
bool protocol_may_keep(const struct sync_record *record, const struct sync_seed *seed,
                       const struct sync_stored *stored);
