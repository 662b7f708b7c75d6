#pragma once
/*
 * Blocking database access for the verbs and for file sync; the daemon's loop never uses it. A worker thread
 * runs each statement, and the caller waits for it until a time limit.
 */
#include <stdint.h>

#include "database/facts/crash_loop.h"
#include "database/facts/sightings.h"
#include "database/link/endpoint.h"
#include "database/link/worker.h"
#include "database/sql/request_outcome.h"
#include "database/sql/rows.h"
#include "database/sql/table.h"
#include "lease/core/lease.h"

struct blocking_error {
    unsigned error;
    enum answer_stage stage;
    enum lease_result outcome; /* REFUSED: nothing was changed; UNKNOWN: a write may be applied */
    bool non_primary;
    char endpoint[ENDPOINT_TEXT_MAX + 1];
    char text[WORKER_TEXT_MAX + 1]; /* sanitised */
};

struct blocking_config {
    struct endpoint endpoints[LEASE_ENDPOINTS_MAX];
    size_t endpoint_count;
    const char *user;
    /*
     * With these names, a write waits while an earlier statement of this member hangs on the server
     * (admission.h). NULL: it is sent at once.
     */
    const char *lease, *member;
    struct endpoint local_socket; /* first unix endpoint, if any; may replace TCP to the same server */
    const char *run_dir;          /* where pauses after failed logins are stored; NULL: no pauses */
    const char *password;         /* NULL: none (unix_socket authentication) */
    struct endpoint_tls tls;
    uint64_t limit_ns;             /* for everything together: connecting and all queries */
    bool require_lease_support;    /* demand a Galera node with a schema that this program can use */
    bool standalone;               /* ... but accept a server without Galera */
    bool experimental_pxc;         /* accept Percona XtraDB Cluster */
    bool dirty_reads;              /* read also where there is no quorum; what is read may be old */
    bool prefer_writable;          /* prefer an endpoint that is writable and has caught up */
    bool bulk;                     /* for file sync: large statements, which no heartbeat waits for */
    bool for_sidecar;              /* pause after a refused login; commands do not */
    struct blocking_error *errors; /* NULL, or one entry per endpoint: why it failed */
};

/* The statement lost a conflict. It changed nothing, unless its node has lost the cluster meanwhile. */
bool blocking_is_conflict(const struct blocking_error *error);

enum blocking_result {
    BLOCKING_OK = 0,
    BLOCKING_UNREACHABLE, /* no endpoint answered; @ret_error has the last error */
    BLOCKING_FAILED,      /* the statement failed */
    BLOCKING_TIMEOUT,     /* the time limit has passed; a write may or may not be applied */
    BLOCKING_MALFORMED,   /* the answer has an unexpected format */
};

struct blocking;

/*
 * Connects to the first suitable endpoint. If there is none, falls back to another endpoint that answers.
 * Returns 0, enum blocking_result, or -errno.
 */
int blocking_open(const struct blocking_config *config, struct blocking **ret_db,
                  struct blocking_error *ret_error);
struct blocking *blocking_close(struct blocking *db); /* takes NULL, returns NULL */
static inline void blocking_closep(struct blocking **db)
{
    *db = blocking_close(*db);
}

uint64_t blocking_time_left_ns(const struct blocking *db);

/*
 * Loads the local sidecar's record of when the lease row and each heartbeat changed (sightings.h). Later
 * reads of the lease and the members on @db add to the loaded copy.
 */
void blocking_keep_sightings(struct blocking *db, const char *run_dir, uint64_t heartbeat_ns,
                             uint64_t renew_ns);
const struct sightings *blocking_sightings(const struct blocking *db);

const struct worker_facts *blocking_facts(const struct blocking *db);
const struct dialect *blocking_dialect(const struct blocking *db);
const char *blocking_endpoint(const struct blocking *db);

/* A statement with rows. @causal first waits until the node has applied all earlier commits. */
int blocking_query(struct blocking *db, bool causal, const char *sql, struct table **ret_table,
                   struct blocking_error *ret_error);

/*
 * A read that does not wait for earlier commits, and is not repeated after a conflict. Waits at most
 * @limit_ns.
 */
int blocking_query_once(struct blocking *db, uint64_t limit_ns, const char *sql, struct table **ret_table,
                        struct blocking_error *ret_error);

/* From now on a read is also repeated after a lock timeout, within the time limit. */
void blocking_wait_for_locks(struct blocking *db);

/*
 * A failed read must not count as an empty answer. As with ferror(), the connection remembers the first
 * failure of blocking_query_or_null(), and of a read of the lease, the members or the recent crashes. A
 * missing or denied table, column or procedure (answer_absent()) is no failure. Call this before you use or
 * report what you have read.
 *
 * Returns the result of the failed read. If none has failed, returns BLOCKING_OK and leaves @ret_error alone.
 */
int blocking_failed_read(const struct blocking *db, struct blocking_error *ret_error);
/* Like blocking_failed_read(), and clears the failure. For a caller that reports it. */
int blocking_take_failed_read(struct blocking *db, struct blocking_error *ret_error);
/*
 * While @required is true, a missing or denied table, column or procedure is a failed read, too. Set it
 * around reads that every account may make.
 */
void blocking_require_objects(struct blocking *db, bool required);

/*
 * A read that does not wait for earlier commits. The caller frees the table. Returns NULL if the schema lacks
 * something that the query names, or if the read has failed. blocking_failed_read() tells the two apart.
 */
[[gnu::format(printf, 2, 3)]] struct table *blocking_query_or_null(struct blocking *db, const char *format,
                                                                   ...);

/* Calls a procedure that writes. @ret_number gets the first cell of its answer. */
int blocking_call(struct blocking *db, const char *sql, uint64_t *ret_number,
                  struct blocking_error *ret_error);

/*
 * Like blocking_call(), but retries conflicts until the time limit. Use it for a procedure that writes the
 * lease row, where it can conflict with each renewal.
 */
int blocking_call_until_done(struct blocking *db, const char *sql, uint64_t *ret_number,
                             struct blocking_error *ret_error);

/* A statement without rows; @ret_changed may be NULL. */
int blocking_exec(struct blocking *db, const char *sql, uint64_t *ret_changed,
                  struct blocking_error *ret_error);

/*
 * Tests whether a lease write through this endpoint would reach the cluster (replication.h). Leaves no rows
 * behind. Needs require_lease_support. Waits at most @limit_ns, because commits may hang. If writes are not
 * replicated, returns BLOCKING_FAILED with WORKER_ERROR_NOT_REPLICATED or WORKER_ERROR_ENGINE.
 */
int blocking_check_replication(struct blocking *db, uint64_t limit_ns, struct blocking_error *ret_error);

/* These read and decode the lease row, the members and the recent crashes. The caller frees *ret_members. */
int blocking_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret_row,
                        bool *ret_found, struct blocking_error *ret_error);
int blocking_read_members(struct blocking *db, bool causal, const char *lease,
                          struct rows_member **ret_members, size_t *ret_count,
                          struct blocking_error *ret_error);
int blocking_read_crash_loop(struct blocking *db, const char *lease, struct crash_loop_window window,
                             struct crash_loop *ret, struct blocking_error *ret_error);
/* Writes a request (CALL step_down, switchover, hold…). The leader or the database acts on it. */
struct blocking_request_args {
    enum action action;
    const char *lease;
    const char *target; /* for a switchover */
    uint64_t hold_s;    /* for a hold */
    uint64_t epoch;     /* for a release: the epoch of the stopped controller */
    const char *reason; /* for all actions except unhold */
    bool starts;        /* for a hold: also undo `galera-lease stop` */
};
int blocking_submit_request(struct blocking *db, const struct blocking_request_args *args,
                            uint64_t *ret_request, struct blocking_error *ret_error);
/* Did the database refuse a submitted request because the lease is free? */
bool blocking_request_found_no_holder(int result, const struct blocking_error *error);
/* Calls @procedure, which is "stop", "start" or "files_off". @reason may be NULL. */
int blocking_call_on_lease(struct blocking *db, const char *procedure, const char *lease, const char *reason,
                           uint64_t *ret_changed, struct blocking_error *ret_error);
/* Removes a dead member from the list. The database first checks for some seconds that it is dead. */
int blocking_forget_member(struct blocking *db, const char *lease, const char *member, const char *reason,
                           struct blocking_error *ret_error);
/* Sets a new time limit, counted from now. It replaces the limit of blocking_open(). */
void blocking_set_timeout(struct blocking *db, uint64_t limit_ns);
/*
 * Reads the state of a request. @ret_claimed_by is "" until a member takes the request, and @ret_outcome
 * until it is finished. They need ROWS_WORD_MAX + 1 and ROWS_TEXT_MAX + 1 bytes. Returns BLOCKING_TIMEOUT
 * after @limit_ns. Returns BLOCKING_MALFORMED also if this node has not applied the request yet.
 */
int blocking_read_outcome(struct blocking *db, uint64_t request, uint64_t limit_ns, char *ret_claimed_by,
                          struct request_outcome *ret_outcome, struct blocking_error *ret_error);

/* Who leads after a step-down or switchover. */
struct blocking_successor {
    char member[LEASE_NAME_MAX + 1]; /* "": there is no leader yet */
    uint64_t from_epoch, epoch;
    bool from_epoch_known; /* also without a leader */
    bool in_history;       /* the history has the old controller's stop and the new one's start */
    bool gap_known;        /* ... and gap_ms is valid */
    uint64_t gap_ms;       /* from stop to start; each host uses its own wall clock */
    uint64_t downtime_ms;  /* the caller may store the result of blocking_read_downtime() here */
};
/*
 * Reads who leads after @request. The query waits at most @limit_ns. A member counts as the leader as soon as
 * its start script (the promote hook) has ended.
 */
int blocking_read_successor(struct blocking *db, uint64_t request, uint64_t limit_ns,
                            struct blocking_successor *ret, struct blocking_error *ret_error);

/*
 * Reads for how long no controller served during @outage; 0: unknown. It measures as the SQL view `handovers`
 * does, but also works for a restart, and across failed starts.
 */
int blocking_read_downtime(struct blocking *db, const char *lease, const struct rows_outage *outage,
                           uint64_t limit_ns, uint64_t *ret_ms, struct blocking_error *ret_error);

/* For the rest of this connection, our procedures record the name @login beside the database account. */
int blocking_set_login(struct blocking *db, const char *login, struct blocking_error *ret_error);
