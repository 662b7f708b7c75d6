#pragma once
/*
 * Converts between database rows and C values. Rows are untrusted: if one column is out of bounds, the whole
 * row is malformed. Pure. Thread: any.
 */
#include <stdint.h>
#include <string.h>

#include "database/sql/action.h"
#include "database/sql/member_detail.h"
#include "database/sql/table.h"
#include "lease/core/lease.h"

#define ROWS_ADDRESS_MAX 255
#define ROWS_WORD_MAX    63
#define ROWS_TEXT_MAX    255
#define ROWS_DIGEST_MAX  1023

/* A leader publishes this if its new controller has failed a check, and has not been healthy yet. */
#define ROWS_STARTING_TEXT "Its controller is starting."

/* Names: 1..63 of [A-Za-z0-9._-], not starting with '-' or '.'. */
bool rows_name_ok(const char *name);

/* A nonce is zero in a free lease row, and in the row of a member that has ended. */
bool rows_nonce_is_zero(const struct lease_nonce *nonce);

/* What this host has seen of a member's heartbeat (database/facts/sightings.h). */
enum rows_pace {
    ROWS_PACE_BY_AGE,  /* seen_ms says how long ago the heartbeat changed */
    ROWS_PACE_UNKNOWN, /* we have not watched the heartbeat for long enough */
    ROWS_PACE_STOPPED, /* the member has missed two heartbeats while we watched */
};

/* The columns of statement_read_members() that follow those of the member's own row. */
enum {
    ROWS_MEMBER_COLUMNS = 17, /* the two columns for shared_time_update() come next */
    ROWS_COLUMN_HOLD = ROWS_MEMBER_COLUMNS + 2,
    ROWS_COLUMN_REASON_CODE = ROWS_COLUMN_HOLD + 2,
    ROWS_COLUMN_HELD_LAST,
    ROWS_COLUMN_DETAIL,
    ROWS_COLUMN_DRAIN = ROWS_COLUMN_DETAIL + MEMBER_DETAIL_COLUMNS,
};

/* Codes for those texts of rows_member.why_not that programs must recognise. "It" is the member. */
enum rows_reason {
    ROWS_REASON_OTHER,
    ROWS_REASON_LEADS,
    ROWS_REASON_UNPROVEN,        /* it leads, and its controller was not checked yet */
    ROWS_REASON_STARTING,        /* it leads, and its controller has given only bad answers */
    ROWS_REASON_UNSTOPPED,       /* the stop of its controller has failed, or is overdue */
    ROWS_REASON_HELD,            /* a normal follower */
    ROWS_REASON_WAITS,           /* it waits for the lease of a silent holder to expire */
    ROWS_REASON_BACKOFF,         /* it lets others claim first, as after a failed start (R9, R11) */
    ROWS_REASON_NEVER_LEADS,     /* its configured priority is 0 */
    ROWS_REASON_CANNOT_START,    /* R11: its controller cannot start */
    ROWS_REASON_SYNC_BLOCKED,    /* R18: it could not write the synced files to its disk */
    ROWS_REASON_NO_SYNC,         /* R18: it lacks the option sync */
    ROWS_REASON_UPGRADING,       /* R25: it holds the lease while apt upgrades the controller */
    ROWS_REASON_UPGRADE_OVERDUE, /* ... for longer than start_timeout */
    ROWS_REASON_TRACKED_DOWN,    /* R26: it leads, although a systemd unit that it needs is down */
    /*
     * R4.3: its database node may have lost commits, so it must see a free row unchanged for a ttl before a
     * claim. rows_member_reason() returns HELD instead.
     */
    ROWS_REASON_WATCHES,
    ROWS_REASON_CANNOT_CLAIM, /* R36: its rehearsal has failed on all its nodes */
    ROWS_REASON_OTHER_LEASE,  /* R26.7: it needs a unit that runs only on another lease's leader */
    ROWS_REASONS
};

struct rows_hold {
    char until[ROWS_WORD_MAX + 1], reason[ROWS_TEXT_MAX + 1]; /* empty: there is no hold */
};

/* Who has taken a member out of the elections, and why (R41). Texts are sanitised. */
struct rows_drain {
    char member[LEASE_NAME_MAX + 1]; /* empty: there is no drain */
    char at[ROWS_WORD_MAX + 1], by[ROWS_TEXT_MAX + 1], reason[ROWS_TEXT_MAX + 1];
};

/* What a member publishes about itself. Texts are sanitised when decoded and cut when written. */
struct rows_member {
    struct lease_member member; /* member.drifted: `drift` is not empty */
    char address[ROWS_ADDRESS_MAX + 1];
    uint16_t port;                   /* the controller's port */
    uint16_t http_port;              /* 0: none */
    char role[ROWS_WORD_MAX + 1];    /* lease_role_name(), or "ended" once the sidecar has exited */
    char why_not[ROWS_TEXT_MAX + 1]; /* why it is not the leader; a leader: empty, or ROWS_STARTING_TEXT */
    char version[ROWS_WORD_MAX + 1]; /* the controller's version */
    char sidecar[ROWS_WORD_MAX + 1]; /* the sidecar's version */
    char drift[ROWS_TEXT_MAX + 1];   /* which of its files differ from the last leader's; empty: none known */
    char seen_at[ROWS_WORD_MAX + 1]; /* the last heartbeat, by its node's wall clock; display only */
    uint64_t seen_ms; /* age of seen_at, corrected for wrong clocks (sightings.h); display only */
    enum rows_pace pace;
    bool can_read_pulse;  /* we, the reader of this row, can; otherwise member.reads_pulse is false */
    bool has_takeover;    /* false: it could not take over */
    uint64_t takeover_ms; /* how soon the member could take over */

    enum rows_reason reason; /* read it with rows_member_reason() */
    struct member_detail detail;
    struct rows_drain drain; /* with one, the priority is 0, whatever the member has published */
    bool cut_off;     /* hosts on a floating IP's network answer another member, but not this one (R27) */
    bool held_last;   /* it is the current or last holder */
    unsigned differs; /* settings that differ from that holder's: a bit for each enum setting */
    char difference[2 * ROWS_WORD_MAX]; /* `differs` as a sentence; empty: none */
};

/* What the member of `run -- COMMAND` publishes as its controller's version (R38.2). */
#define ROWS_COMMAND_VERSION "run --"

static inline bool rows_member_runs_command(const struct rows_member *member)
{
    return strcmp(member->version, ROWS_COMMAND_VERSION) == 0;
}

static inline bool rows_member_is_drained(const struct rows_member *member)
{
    return member->drain.member[0] != '\0';
}

static inline bool rows_member_has_role(const struct rows_member *member, const char *role)
{
    return strcmp(member->role, role) == 0;
}

/* The controller that stopped, and the next one that served. */
struct rows_outage {
    const char *from, *to; /* the names of their members */
    uint64_t from_epoch, to_epoch;
};

struct rows_request {
    uint64_t id;
    enum action action;
    enum action_origin origin;       /* an origin that a later version adds counts as ORIGIN_OPERATOR */
    char target[LEASE_NAME_MAX + 1]; /* for a switchover */
    uint64_t epoch;                  /* the epoch that the request applies to */
    char who[ROWS_WORD_MAX + 1];
    char reason[ROWS_TEXT_MAX + 1];
    uint32_t hold_ms; /* duration of a hold, counted from when the leader takes the request */
    uint64_t age_ms;  /* by the answering node's wall clock */
};

/* Returns the member's reason code, but HELD for WATCHES: only a switchover must tell those apart. */
enum rows_reason rows_member_reason(const struct rows_member *member);

/* Why the member's claim would fail, as a sentence (R36). NULL unless its rehearsal fails on all nodes. */
const char *rows_member_claim_failure(const struct rows_member *member, char *buf, size_t size);

/*
 * Returns the description of the controller's process that the last holder has published, or else that of any
 * member, or else "". See member_setting_identity().
 */
const char *rows_controller_identity(const struct rows_member *members, size_t count);
const char *rows_reason_code(enum rows_reason reason); /* as in member.reason_code */

/*
 * True if the member has ended or missed a few heartbeats. Use it for display and to refuse commands, never
 * for the lease's expiry. @ttl_ms: the configured ttl; 0: unknown. The row's ttl is used if shorter (a hold
 * makes it longer).
 */
bool rows_member_silent(const struct rows_member *member, uint64_t ttl_ms, const struct lease_row *row);
/* Heartbeat age after which a member counts as not seen. */
uint64_t rows_silence_ms(uint64_t ttl_ms, const struct lease_row *row);

/* Decoders. On false the output is unchanged. The column order is as in statement.h. */
bool rows_lease_decode(const struct table *table, size_t row, struct lease_row *ret_row);

/* The state that the view lease_and_epoch gives to a row from a dump. Such a row cannot be decoded. */
#define ROWS_STATE_RESTORED "restored"
bool rows_lease_is_restored(const struct table *table);
bool rows_member_decode(const struct table *table, size_t row, struct rows_member *ret_member);
bool rows_request_decode(const struct table *table, size_t row, struct rows_request *ret_request);

/* Decodes up to @max members, and compares them with the last holder. Skips a malformed row. */
size_t rows_members_decode(const struct table *table, struct rows_member *ret_members, size_t max);

/* Copies the end of the hold from @column of the first row, and its reason from the next column. */
void rows_hold_decode(const struct table *table, size_t column, struct rows_hold *ret);

/* @first: the column where DRAIN_COLUMNS_SQL begins. */
void rows_drain_decode(const struct table *table, size_t row, size_t first, struct rows_drain *ret);

#define ROWS_MALFORMED_TEXT "the row is malformed: edited by hand, or written by another program"

const char *rows_state_name(enum lease_row_state state); /* as in the schema */

/* Is the lease closed to claims? *Stopped*: no controller may run. *Retired*: it runs without the lease. */
static inline bool rows_lease_is_blocked(const struct lease_row *row)
{
    return row->stopped || row->retired;
}
