#pragma once
/* What the worker tells the sidecar about the synced files. Times are on CLOCK_BOOTTIME. Plain data. */

#include "optional/files/types.h"

enum sync_state {
    SYNC_STATE_NONE,     /* the option sync is not set */
    SYNC_STATE_UNKNOWN,  /* the worker has not read the database yet */
    SYNC_STATE_UNSEEDED, /* nothing is stored yet */
    SYNC_STATE_OFF,      /* syncing was turned off */
    SYNC_STATE_READY,    /* another host owns the files, and a controller could start here on them */
    SYNC_STATE_BLOCKED,  /* a start of the controller here would fail */
    SYNC_STATE_APPLYING, /* a start is applying the files */
    SYNC_STATE_STORED,   /* this host is the owner, and the last check found all files stored */
    SYNC_STATE_UNSTORED, /* this host has files that the database lacks */
};

/* Why a member is preferred in the next election (R18). The database stores these numbers. */
enum sync_preference {
    SYNC_PREFER_NONE = 0,
    SYNC_PREFER_UNSTORED = 1,
    SYNC_PREFER_AHEAD = 2, /* the member has stored a newer head, which the database has lost */
    SYNC_PREFER_SEED = 3,
};

/* Events for the log and the history. */
enum sync_note {
    SYNC_NOTE_APPLIED,
    SYNC_NOTE_SEEDED,
    SYNC_NOTE_RESTORED,
    SYNC_NOTE_CORRECTED,
    /*
     * Local files went into a backup. The worker's main loop raises this note; most others come from
     * protocol*.c. This note and all below it are alarms.
     */
    SYNC_NOTE_KEPT,
    SYNC_NOTE_UNSTORED,
    SYNC_NOTE_REGRESSION,
    SYNC_NOTE_FAILED,
    SYNC_NOTE_OLD,
    SYNC_NOTE_TORN,
    SYNC_NOTES
};

struct sync_status {
    enum sync_state state;
    bool fit; /* the files do not keep this member from being elected */
    bool owner, half_applied;
    bool push_fails;        /* pushes fail, and the push of a planned stop would, too */
    bool withheld;          /* pushes are suspended after a stop by the package manager (R18.14) */
    bool needs_new_sandbox; /* a start waits for the sidecar to restart in its new systemd sandbox */
    enum sync_preference preference;
    struct problem problem; /* empty: none */

    struct sync_names edited;      /* files edited here that the next start would replace */
    uint64_t edited_digest;        /* a hash of the edited files' contents */
    struct sync_suspects suspects; /* set while starts of the controller fail */

    char unseeded_path[SYNC_TEXT_SIZE]; /* on the owner: a configured path that the head lacks */
    struct sync_gap gap;

    /* the head */
    uint64_t snapshot, proven; /* 0: none */
    uint64_t stored_s;         /* wall time */
    uint64_t files, bytes;
    bool torn;

    uint64_t unstored_since_ns;       /* the oldest change that is not stored; 0: none is known */
    uint64_t unstored_before_ns;      /* if that change predates this boot: its age at the boot */
    uint64_t done_bytes, total_bytes; /* progress of a long push or apply; else 0 */
    uint64_t request_ns;              /* when the last finished `files push` was received */
    bool request_ok;

    /* since the worker started */
    uint64_t pushes, failures, sent_bytes;
};

static inline uint64_t sync_unstored_ns(const struct sync_status *s, uint64_t now_ns)
{
    bool waits = s->unstored_since_ns != 0 && now_ns > s->unstored_since_ns;

    return waits ? now_ns - s->unstored_since_ns + s->unstored_before_ns : 0;
}

static inline const char *sync_state_name(enum sync_state state)
{
    static const char *const names[] = {"none",    "unknown",  "unseeded", "off",     "ready",
                                        "blocked", "applying", "stored",   "unstored"};

    return (unsigned)state <= SYNC_STATE_UNSTORED ? names[state] : "?";
}

/* The word in the log and the history. */
static inline const char *sync_note_name(enum sync_note note)
{
    static const char *const names[SYNC_NOTES] = {
        "files-applied",  "files-seeded",     "files-restored", "files-corrected", "files-kept",
        "files-unstored", "files-regression", "files-failed",   "files-old",       "files-torn"};

    return names[note];
}
