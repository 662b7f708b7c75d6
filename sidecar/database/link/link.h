#pragma once
/*
 * One connection, with the connector's blocking calls: open, run a statement, close. Only link.c sends
 * statements through the connector. It knows nothing about leases and never retries. Only workers own
 * links.
 *
 * Never reset a session, and never change its user. After COM_RESET_CONNECTION or COM_CHANGE_USER, MariaDB
 * ignores wsrep_sync_wait on that connection, so a causal read would not wait (R30.7).
 *
 * Thread: the worker's. Any thread may call link_cancel() and link_clear_cancel(), and read login_step_ns.
 */
#include <mysql.h>
#include <pthread.h>

#include "database/link/answer.h"
#include "database/link/worker.h"
#include "database/sql/table.h"

struct link {
    const struct worker_config *config; /* the owner's; outlives the link */
    MYSQL *mysql;                       /* NULL: not connected */
    struct worker_facts facts;          /* from the start of the session */
    uint64_t session_raw_ns;            /* when those facts were read */
    bool causal;                        /* the session is set so that reads wait for all earlier commits */
    bool replication_proven;            /* the test that writes replicate has passed, or was not possible */
    char last_gtid[64];                 /* the GTID of its last write; empty: not read since that write */
    uint64_t admitted_until_ns;         /* until then, writes skip the search for a hanging statement */
    bool admission_refused;             /* the last such search gave up: a statement still hung */
    uint64_t schema_age_read_ns;        /* when facts.schema_age was read */
    _Atomic uint64_t login_step_ns;     /* when the session's set-up last got an answer; 0: none runs */

    pthread_mutex_t lock; /* protects the fields below */
    int cancel_fd;        /* duplicate of the connection's socket; -1: none */
    bool cancelled;       /* connecting is no longer wanted */
};

static inline const struct dialect *link_dialect(const struct link *link)
{
    return dialect_of(link->facts.server);
}

void link_init(struct link *link, const struct worker_config *config);
void link_deinit(struct link *link);

/* Connects, sets up the session and reads the facts. False: the link is closed; @result says why. */
bool link_open(struct link *link, struct worker_result *result);
void link_close(struct link *link);

/* Sends one statement; the first result set goes to @ret_table, others are read and dropped. */
bool link_run_submitted(struct link *link, enum answer_stage stage, const char *sql,
                        struct worker_result *result, struct table **ret_table);
/*
 * The same for the worker's own statements around an operation. Their errors always have the outcome REFUSED:
 * the caller's statement counts as not applied.
 */
bool link_run_auxiliary(struct link *link, const char *sql, struct worker_result *result,
                        struct table **ret_table);

/* Swaps two new connections to one server. A cancel of @link stays in effect. No other thread uses @other. */
void link_exchange(struct link *link, struct link *other);

/* Aborts the running call, and refuses to connect until link_clear_cancel(). */
void link_cancel(struct link *link);
void link_clear_cancel(struct link *link);

/* Writes the connector's last error into @result. Returns false. */
bool link_set_error(struct link *link, enum answer_stage stage, struct worker_result *result);
/* Writes an error that certainly changed nothing into @result, as REFUSED. Returns false. */
[[gnu::format(printf, 3, 4)]] bool link_set_refused(struct worker_result *result, unsigned error,
                                                    const char *format, ...);

/* Resets @result after an optional statement has failed. Returns true. */
bool link_ignore_error(struct worker_result *result);
