#pragma once
/*
 * Blocking database access for the verbs and for file sync; the daemon's loop never uses it. A worker thread
 * runs each statement, and the caller waits for it until a time limit.
 *
 * An int is 0, enum blocking_result, or -errno. A function without @ret_error *keeps* its failure in the
 * connection, as ferror() does, until blocking_take_error(). Meanwhile such a function sends no write. So
 * nothing is changed on the strength of a read that has failed.
 */
#include <stdarg.h>
#include <stdint.h>

#include "database/facts/crash_loop.h"
#include "database/facts/sightings.h"
#include "database/link/endpoint.h"
#include "database/link/worker.h"

#include "database/sql/rows.h"
#include "database/sql/table.h"
#include "lease/core/lease.h"

struct blocking_error {
    int result; /* as it was returned */
    bool of_write;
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

/* ---------------------------------------------------------------- the connection */

/* Not connected yet: each statement fails. NULL: no memory. */
struct blocking *blocking_new(void);
struct blocking *blocking_close(struct blocking *db); /* takes NULL, returns NULL */
static inline void blocking_closep(struct blocking **db)
{
    *db = blocking_close(*db);
}

/*
 * Replaces the connection by one to the first suitable endpoint. If there is none, falls back to another
 * endpoint that answers. Only a kept failure survives this.
 */
[[nodiscard]] int blocking_connect(struct blocking *db, const struct blocking_config *config);
void blocking_disconnect(struct blocking *db);
bool blocking_is_connected(const struct blocking *db); /* a statement that times out disconnects */

/* blocking_new() and blocking_connect(). After a failure, *@ret_db is unchanged. */
int blocking_open(const struct blocking_config *config, struct blocking **ret_db,
                  struct blocking_error *ret_error);

/* Sets a new time limit, counted from now. It replaces that of the configuration. */
void blocking_set_timeout(struct blocking *db, uint64_t limit_ns);
uint64_t blocking_time_left_ns(const struct blocking *db);

/* From now on a read is also repeated after a lock timeout, within the time limit. */
void blocking_wait_for_locks(struct blocking *db);

const struct worker_facts *blocking_facts(const struct blocking *db);
const struct dialect *blocking_dialect(const struct blocking *db);
const char *blocking_endpoint(const struct blocking *db);

/* ---------------------------------------------------------------- the leases that a verb reads */

/*
 * Loads the local sidecar's record of when the lease row and each heartbeat changed (sightings.h). Later
 * reads of that lease and its members add to the loaded copy, until the next blocking_connect().
 *
 * Several leases make a batch (database/sql/batch.h). A read for one of them that is not causal then gets
 * its rows from the first answer to that query.
 */
void blocking_follow(struct blocking *db, const char *lease, const char *run_dir, uint64_t heartbeat_ns,
                     uint64_t renew_ns);
const char *blocking_followed_lease(const struct blocking *db, size_t index); /* NULL: past the last one */
void blocking_forget_answers(struct blocking *db);

/* See sightings_lease_age_ms(). */
uint64_t blocking_lease_age_ms(const struct blocking *db, const char *lease, uint64_t stamp_age_ms);

/* What takes time, and so is done once for all leases of a batch. */
struct blocking_batch {
    bool has_watched, has_sampled, is_blocked; /* report_read.c */
    bool has_tested;                           /* with blocking_check_replication() */
    struct blocking_error test;
};

struct blocking_batch *blocking_batch(struct blocking *db); /* NULL: there is none */

/* ---------------------------------------------------------------- for code that handles each error itself */

/* A statement with rows. @causal first waits until the node has applied all earlier commits. */
int blocking_query(struct blocking *db, bool causal, const char *sql, struct table **ret_table,
                   struct blocking_error *ret_error);

/* A statement without rows; @ret_changed may be NULL. */
int blocking_exec(struct blocking *db, const char *sql, uint64_t *ret_changed,
                  struct blocking_error *ret_error);

/* ---------------------------------------------------------------- the kept failure */

bool blocking_has_failed(const struct blocking *db);

/* The first kept failure. Without one, the result of the last function below, which may be 0. */
const struct blocking_error *blocking_error(const struct blocking *db);

/* Returns blocking_error(), and forgets it. The caller reports it, or knows why it does not matter. */
struct blocking_error blocking_take_error(struct blocking *db);

/* Keeps @error, unless a failure is kept already. */
void blocking_keep_error(struct blocking *db, const struct blocking_error *error);

/*
 * Some reads take a missing or denied table, column or procedure (answer_absent()) for an answer, and keep no
 * failure. While @required is true, they do. Set it around reads that every account may make.
 */
void blocking_require_objects(struct blocking *db, bool required);

/* ---------------------------------------------------------------- reads */

/* The caller frees the table. @causal as in blocking_query(). */
[[nodiscard, gnu::format(printf, 4, 5)]] int blocking_read(struct blocking *db, bool causal,
                                                           struct table **ret, const char *format, ...);
[[nodiscard, gnu::format(printf, 4, 0)]] int
blocking_vread(struct blocking *db, bool causal, struct table **ret, const char *format, va_list args);

/* Not causal. NULL: the schema lacks something that the query names, or blocking_has_failed(). */
[[gnu::format(printf, 2, 3)]] struct table *blocking_query_or_null(struct blocking *db, const char *format,
                                                                   ...);

/* The same for a query that batch_statement() takes. A batch may give more rows than its LIMIT. */
[[gnu::format(printf, 3, 4)]] struct table *blocking_query_lease(struct blocking *db, const char *lease,
                                                                 const char *format, ...);

/* For an answer that its reader cannot decode. Keeps and returns BLOCKING_MALFORMED. */
int blocking_refuse_answer(struct blocking *db);

struct member_rows {
    struct rows_member *list;
    size_t count;
};

void member_rows_deinit(struct member_rows *members);

/*
 * These take an absent table for an answer: they return its error, but keep no failure. So does the first for
 * a malformed row (*@ret_found is true then), and for one that the load of a dump has closed. The second
 * frees what @members had.
 */
int blocking_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret_row,
                        bool *ret_found);
int blocking_read_members(struct blocking *db, bool causal, const char *lease, struct member_rows *members);
int blocking_read_crash_loop(struct blocking *db, const char *lease, struct crash_loop_window window,
                             struct crash_loop *ret);

/* ---------------------------------------------------------------- writes */

/* Calls a procedure. @ret_number gets the first cell of its answer. Repeats it after a few conflicts. */
[[nodiscard, gnu::format(printf, 3, 4)]] int blocking_call(struct blocking *db, uint64_t *ret_number,
                                                           const char *format, ...);

/* The same for a procedure that writes the lease row, and so may conflict with each renewal. */
[[nodiscard, gnu::format(printf, 3, 4)]] int
blocking_call_until_done(struct blocking *db, uint64_t *ret_number, const char *format, ...);

/* A statement without an answer, which may be repeated. That happens after a few conflicts. */
[[nodiscard, gnu::format(printf, 2, 3)]] int blocking_write(struct blocking *db, const char *format, ...);

/*
 * Tests whether a lease write through this endpoint would reach the cluster (replication.h). Leaves no rows
 * behind. Needs require_lease_support. Waits at most @limit_ns, because commits may hang. If writes are not
 * replicated, returns BLOCKING_FAILED with WORKER_ERROR_NOT_REPLICATED or WORKER_ERROR_ENGINE.
 */
[[nodiscard]] int blocking_check_replication(struct blocking *db, uint64_t limit_ns);
