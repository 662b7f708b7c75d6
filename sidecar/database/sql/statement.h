#pragma once
/*
 * The sidecar's statements on the lease, the members, the requests and the history, built into bounded
 * buffers. We send plain text, because prepared statements had a server bug before MariaDB 10.11.11. Values
 * are numbers, hex, checked names, or quoted.
 *
 * All builders return the length, or -E2BIG / -EINVAL. Pure. Thread: any.
 *
 * An *incarnation* is the random id of one run of a sidecar.
 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "lease/core/lease.h"
#include "util/strbuf.h"

/* Ends the call of a procedure that answers whether it has changed a row, and leaves the commit to us. */
#define STATEMENT_COMMIT "; COMMIT"

#define STATEMENT_NOTHING_SQL "DO 0"

/* Deletes the members of commands that have ended. Takes the lease. */
#define STATEMENT_PRUNE_MEMBERS_SQL "CALL galera_lease.prune_members('%s')"

#define STATEMENT_HANDOVERS_MAX 5
#define STATEMENT_HISTORY_MAX   40
#define STATEMENT_ALARMS_MAX    20

struct statement_heartbeat {
    uint64_t heartbeat; /* +1 each time */
    uint64_t epoch_seen;
    uint32_t priority;
    uint16_t port;
    uint16_t http_port;
    bool take_over;       /* true: overwrite the row even if another incarnation wrote it (R10) */
    bool ended;           /* the last heartbeat: marks the sidecar as ended */
    bool reads_pulse;     /* this sidecar can read the pulse */
    uint64_t shared_ms;   /* now, on the members' shared clock; 0: unknown */
    uint64_t takeover_ns; /* how soon this member could take over; LEASE_NEVER: it could not */
    const char *address;  /* NULL is written as "", also for the texts below */
    const char *role;
    const char *why_not;
    const char *reason_code;
    const char *version;
    const char *sidecar;
    const char *digest;
};

struct statement_event {
    uint64_t number;         /* 1, 2, ... in this run of the sidecar; prevents duplicates on a retry */
    uint64_t at_ms;          /* wall time of the event; after an outage it is written much later */
    int64_t clock_offset_ms; /* the members' shared clock minus our wall clock */
    uint64_t epoch;
    const char *member; /* NULL: the event is about this member */
    const char *what;   /* short word: "acquired", "released", "fenced" ... */
    const char *reason;
    bool alarm; /* stays open until an operator acknowledges it */
    /*
     * For the event "files-old": the age of the oldest file change that the started controller lacks. 0:
     * none.
     */
    uint64_t files_age_ms;
    /*
     * request_origin says who filed the request behind this event: one of action_origin_names. last_push says
     * whether the synced files were stored before a release: "stored", "failed" or "unknown". Both may be
     * NULL.
     */
    const char *request_origin, *last_push;
};

/* A sync report: a row of the table file_member. */
struct statement_sync_report {
    unsigned preference;
    uint64_t epoch, number;
    bool unstored;
    uint64_t unstored_ms;
    const char *problem, *remedy;
};

/*
 * Adds @text quoted and escaped, cut to @max bytes at a character boundary. Unprintable bytes become '?';
 * NULL becomes ''. The session needs an ASCII-transparent character set, and NO_BACKSLASH_ESCAPES off. We set
 * both when we connect.
 */
void statement_add_quoted(struct strbuf *statement, const char *text, size_t max);
void statement_add_nonce(struct strbuf *statement, const struct lease_nonce *nonce);
int statement_end(const struct strbuf *statement);

/* These add a further argument of a CALL, with its comma. NULL, and the time 0, become NULL. Times are UTC.
 */
void statement_add_text(struct strbuf *call, const char *text, size_t max);
void statement_add_time(struct strbuf *call, uint64_t ms);
/* Ends the arguments, and adds STATEMENT_COMMIT. */
int statement_end_with_commit(struct strbuf *statement);

/* Like vsnprintf() and snprintf(), but they return -E2BIG if the statement does not fit. */
[[gnu::format(printf, 3, 0)]] int statement_vformat(char *buffer, size_t size, const char *format,
                                                    va_list args);
[[gnu::format(printf, 3, 4)]] int statement_format(char *buffer, size_t size, const char *format, ...);

/* Selects the lease row, for rows_lease_decode(). */
int statement_read_lease(char *buffer, size_t size, const char *lease, bool reads_offer);

enum statement_flag {
    STATEMENT_UNMARK = 1,    /* clear the mark for pulses (R15) */
    STATEMENT_UNBLOCKED = 2, /* change nothing if stopped_at or reviving is set in the row (R16) */
    STATEMENT_CALL = 4,      /* call write_lease in place of renew_lease */
    STATEMENT_NO_ROW = 8,    /* only test that the account may renew */
};

/*
 * One conditional write that commits by itself (R2). Returns -EINVAL if @wanted may not follow @expected: the
 * counter must rise by one, the epoch must not fall (for LEASE_WRITE_BUMP it must rise), and the nonce must
 * fit @kind. Only a renewal or a release may change the row without STATEMENT_CALL. @hold_reason: the reason
 * shown for a hold; NULL: keep the stored reason.
 */
int statement_write_lease(char *buffer, size_t size, const char *lease, enum lease_write kind,
                          const struct lease_version *expected, const struct lease_row *wanted,
                          const char *hold_reason, unsigned flags);

/* The statements of a rehearsal (R36). None commits a change. */
enum statement_rehearsal {
    REHEARSE_UPDATE, /* tests that the account may renew */
    REHEARSE_CALL,   /* claims a scratch lease */
};

int statement_rehearse(char *buffer, size_t size, enum statement_rehearsal step, const char *lease,
                       const char *member, bool marks);

/* Unless we know that we @can_read_pulse, the query also finds that out. */
int statement_read_members(char *buffer, size_t size, const char *lease, unsigned limit, bool can_read_pulse);
/*
 * Selects the requests that @member has claimed, and that have no outcome yet. If @member is "", selects the
 * unclaimed requests.
 */
int statement_read_requests(char *buffer, size_t size, const char *lease, const char *member, unsigned limit);
/* A condition for a SELECT: is there a request that no member has claimed? */
int statement_has_requests(char *buffer, size_t size, const char *lease);
int statement_claim_request(char *buffer, size_t size, const char *lease, uint64_t request,
                            const char *member);
int statement_finish_request(char *buffer, size_t size, const char *lease, uint64_t request,
                             const char *member, const char *outcome);
/* Sets @outcome for all @requests that have none yet. */
int statement_abandon_requests(char *buffer, size_t size, const char *lease, const uint64_t *requests,
                               size_t count, const char *member, const char *outcome);
int statement_write_heartbeat(char *buffer, size_t size, const char *lease, const char *member,
                              const struct lease_nonce *incarnation,
                              const struct statement_heartbeat *heartbeat);
int statement_insert_event(char *buffer, size_t size, const char *lease, const char *member,
                           const struct lease_nonce *incarnation, const struct statement_event *event);
/* Deletes a limited number of events that are older than @days. */
int statement_prune_events(char *buffer, size_t size, const char *lease, uint32_t days);
/*
 * Selects the history for display, unordered. Columns: kind, at, member, epoch, what, reason, who, alarm,
 * number, origin. The kinds are:
 * - lease: one row with the time acquired, holder, epoch, state, hold reason, and the hold's end in "who"
 * - alarm: the newest open alarms
 * - event: the newest history entries
 */
int statement_read_history(char *buffer, size_t size, const char *lease);

int statement_report_sync(char *buffer, size_t size, const char *lease, const char *member,
                          const struct statement_sync_report *report);
