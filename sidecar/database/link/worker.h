#pragma once
/*
 * One database connection in its own thread, where the connector's calls may block.
 *
 * A worker runs one operation at a time and decides nothing. The owner submits an operation, waits for the
 * eventfd, and takes the result. The worker connects when needed, but never reconnects during an operation,
 * so no statement is sent twice. It reads no option file (a ~/.my.cnf must not redirect a lease). It never
 * sets CLIENT_FOUND_ROWS (a no-op UPDATE would report a row: measured). It sets wsrep_retry_autocommit to 0.
 *
 * Time: the owner's loop enforces all deadlines. worker_cancel() ends a blocked call at once (measured).
 * The connector's timeouts are only a fallback. Name resolution cannot be cancelled, so use
 * worker_abandon(): the thread then frees everything when the call returns.
 *
 * Cancelling: we call shutdown() on a close-on-exec duplicate of the socket. We make the duplicate after
 * connecting, and a lock protects it against close(). mariadb_cancel() is unsafe, even with a lock around
 * mysql_close(). A failing call frees the connector's socket object (end_server, connector 3.3) outside our
 * locks, and mariadb_cancel() would use the freed object.
 *
 * Descriptors: the connector does not set close-on-exec (measured, unix and TCP), so the worker does.
 * Signals: the connector's initialisation ignores SIGPIPE for the whole process. It sends with MSG_NOSIGNAL,
 * so we can restore the old disposition at once (measured).
 *
 * Thread: the owner's. Only worker_free() blocks (it joins; cancel first).
 */
#include <stdint.h>

#include "database/link/answer.h"
#include "database/link/endpoint.h"
#include "database/sql/table.h"
#include "database/sql/version.h"

#define WORKER_SQL_MAX           16384
#define WORKER_BULK_SQL_MAX      ((size_t)600 * 1024)
#define WORKER_TEXT_MAX          255
#define WORKER_CLUSTER_UUID_SIZE 37 /* a cluster's uuid, with the NUL */
#define WORKER_CONDITION_MAX     256
#define WORKER_TAG_SIZE          24
#define WORKER_TIMEOUT_TEXT      "no answer in time"
#define WORKER_SCHEMA_NONE       0 /* the schema's version could not be read: no schema, or no privilege */
#define WORKER_NO_PASSWORD_LIMIT UINT32_MAX /* the default of max_password_errors */

struct worker_config {
    struct endpoint endpoint;
    struct endpoint local_socket; /* first unix endpoint, if any; may replace TCP to the same server */
    char user[ENDPOINT_USER_MAX + 1];
    char password[ENDPOINT_PASSWORD_MAX + 1];
    char password_file[ENDPOINT_PATH_MAX]; /* overrides password; read at each connect, to allow rotation */
    struct endpoint_tls tls;
    uint32_t connect_timeout_s; /* only a fallback; at least 1 */
    uint32_t io_timeout_s;
    bool require_lease_support; /* demand a Galera node and a usable schema; false for init, for example */
    bool standalone;            /* ... but accept a single server without Galera */
    bool experimental_pxc;      /* accept Percona XtraDB Cluster */
    bool dirty_reads;           /* read also where there is no quorum; the rows may be old */
    bool for_background_queue;  /* for heartbeats, events and the like; never writes the lease */
    bool bulk;                  /* for file sync: long statements, and large cells in answers */
    char extra_condition[WORKER_CONDITION_MAX]; /* SQL, evaluated after each lease write; empty: none */
    /*
     * An SQL comment that marks our statements. Before a write, or a read that waits for earlier commits, we
     * poll the process list until it shows no statement with this tag. Empty: every statement is sent at
     * once.
     */
    char tag[WORKER_TAG_SIZE];
    uint64_t admission_wait_ns;          /* refuse the statement after polling this long; 0: never */
    uint64_t admission_poll_ns;          /* the longest pause between two polls, if above 0.1 s */
    uint64_t admission_valid_ns;         /* writes skip the polling this long after a successful one */
    char backoff_dir[ENDPOINT_PATH_MAX]; /* where pauses after failed logins are stored; empty: no pauses */
    bool for_command;                    /* the connection belongs to a command, not to the sidecar */
    /* the connection only tests whether a takeover would work (R36); its failed logins pause no others */
    bool for_rehearsal;
    /* such tests stop after so many refused passwords in a row; WORKER_NO_PASSWORD_LIMIT: never */
    uint32_t password_tries;
};

/* Facts about the server, read at the login. Only up_ns, the schema's age and the selftest's fields change.
 */
struct worker_facts {
    uint64_t instance; /* identity of this start of the server: hash of its wsrep_gcomm_uuid; 0: not Galera */
    uint64_t view;     /* wsrep_cluster_conf_id at the login */
    /*
     * A lower bound of the server's uptime that does not depend on its wall clock. It is the smaller of
     * Uptime and the InnoDB master thread's loops (active + idle), minus 2 s, minus 10 % for a slewed clock.
     * Measured when idle, under load and under DDL: the loops exceed the true age by up to 0.8 s, never 1 s,
     * because the first loop counts at once. A frozen process does not catch up on missed loops. We add the
     * age of the connection, on CLOCK_MONOTONIC_RAW. Otherwise an idle connection that connected to a newly
     * started server would always report it as newly started (R4).
     */
    uint64_t up_ns;
    enum server server;
    bool lacks_selftest; /* PXC has not passed `galera-lease selftest`, so no member is eligible (R21) */
    uint64_t selftest_read_ns; /* clocks_boot_ns() when lacks_selftest was read; 0: no selftest is needed */
    bool galera;
    bool wsrep_off;    /* a provider is set but wsrep_on is OFF: counts as no cluster */
    bool on_this_host; /* the server runs here */
    bool proxied; /* a proxy or a tunnel is seen in between, so the next login may reach another server */
    bool primary;
    bool writable;
    bool synced;       /* the node has caught up with the cluster */
    uint32_t schema;   /* the schema's version, or WORKER_SCHEMA_NONE */
    uint32_t revision; /* the schema's revision; 0: unknown */
    enum schema_age schema_age;
    bool limits_connections;      /* this account has a max_user_connections */
    uint32_t max_password_errors; /* 0: the server has no such setting */
    bool auth_restricted;         /* only safe login plugins are allowed, so TCP needs no TLS (link.c) */
    bool proof_unexpired;         /* the proof account can read its hash (proof_account.h); commands only */
    char version[64];             /* sanitised */
    char cluster_status[32];      /* wsrep_cluster_status, sanitised */
    char node_name[64];           /* wsrep_node_name, sanitised */
    char cluster[WORKER_CLUSTER_UUID_SIZE]; /* wsrep_cluster_state_uuid, sanitised */
};

enum worker_kind {
    WORKER_CONNECT, /* only connect */
    WORKER_READ,
    WORKER_WRITE,
    WORKER_LEASE_WRITE, /* a write that counts only if it was replicated (R3) */
    WORKER_EMPTY_WRITE, /* a write that matches no row, so an error never leaves its outcome unknown */
    WORKER_CALL,        /* answers with rows; as for a write, an error may leave its outcome unknown */
    WORKER_CLOSE,       /* close the connection; the thread stays */
};

struct worker_result {
    uint32_t id;
    enum worker_kind kind;
    enum lease_result outcome; /* OK: done (a read: see @table; a write: changed rows > 0) */
    enum answer_stage stage;   /* of the operation; ANSWER_STAGE_CONNECT if its login has failed */
    bool non_primary;
    bool connected;                 /* the connection is open after the operation */
    unsigned error;                 /* 0: none */
    char text[WORKER_TEXT_MAX + 1]; /* the error's text, sanitised */
    uint64_t changed_rows;
    uint64_t took_ns; /* duration of a successful statement; 0 after an error or a causal read */
    bool extra_condition_known;
    bool extra_condition; /* for a lease write: the value of config.extra_condition */
    struct worker_facts facts;
    struct table *table; /* the rows of a read; the caller of worker_take_result() owns them */
};

struct worker;

/* Prepares the connector, once; worker_new() does that itself. False: it has failed. */
bool worker_init_library(void);

/* The same in a thread, beside the caller's other work: it takes 2 ms. The process must end with _exit(). */
void worker_begin_init_library(void);

/* Starts the thread, without connecting. 0 or -errno; -EAGAIN: too many abandoned workers are stuck. */
int worker_new(const struct worker_config *config, struct worker **ret_worker);

/* Cancels, joins, frees. Returns NULL. */
struct worker *worker_free(struct worker *worker);

/* Cancels the worker without waiting. It frees itself when its call returns. Returns NULL. */
struct worker *worker_abandon(struct worker *worker);

/*
 * Waits at most @limit_ns for all abandoned workers to end. False: some are still in a call. Then use
 * _exit(), because OpenSSL's exit handlers free memory that a closing connection uses.
 */
bool worker_wait_abandoned(uint64_t limit_ns);

/* Readable when a result is ready. */
int worker_fd(const struct worker *worker);

/*
 * Starts an operation. A @causal read first waits until the node has applied all earlier commits. -EBUSY: the
 * last result was not taken yet. -E2BIG: @sql exceeds WORKER_SQL_MAX, or the bulk limit.
 */
int worker_submit(struct worker *worker, uint32_t id, enum worker_kind kind, bool causal, const char *sql);

/* 1: filled @ret_result; 0: nothing there. */
int worker_take_result(struct worker *worker, struct worker_result *ret_result);

/*
 * Aborts the running call. The result follows soon: UNKNOWN for a write that may have been applied, else
 * REFUSED.
 */
void worker_cancel(struct worker *worker);

/* What an error applies to. After WORKER_SCOPE_ENDPOINT, another endpoint may work. */
enum worker_scope {
    WORKER_SCOPE_NONE,     /* no error, or a lost conflict */
    WORKER_SCOPE_DATABASE, /* schema, privileges, or the statement: the same everywhere, unless this endpoint
                              belongs to another database than the others */
    WORKER_SCOPE_ENDPOINT,
};
enum worker_scope worker_error_scope(unsigned error);

/*
 * For how long the statements that set up a new session have had no answer. UINT64_MAX: they are not running,
 * which includes the time of the handshake.
 */
uint64_t worker_login_silence_ns(const struct worker *worker);

/* How far the running or last operation has come. ANSWER_STAGE_CONNECT also for NULL. */
enum answer_stage worker_stage(const struct worker *worker);

bool worker_busy(const struct worker *worker);
bool worker_awaits_answer(struct worker *worker);   /* busy, and there is no result yet */
bool worker_connected(const struct worker *worker); /* as of the last result taken */
const struct worker_facts *worker_facts(const struct worker *worker);
const struct worker_config *worker_config(const struct worker *worker);

/* The result of an operation that the owner gave up on. */
static inline struct worker_result worker_timeout_result(const struct worker *worker, bool writes)
{
    return (struct worker_result){.outcome = writes ? LEASE_RESULT_UNKNOWN : LEASE_RESULT_REFUSED,
                                  .stage = worker_stage(worker),
                                  .error = CR_SERVER_LOST,
                                  .text = WORKER_TIMEOUT_TEXT};
}

/*
 * True if the write may still hang on its node, so that the next write should use another node. A write that
 * has lost a conflict also has an unknown outcome, but it no longer hangs.
 */
static inline bool worker_result_suspects_node(const struct worker_result *result)
{
    return result->outcome == LEASE_RESULT_UNKNOWN &&
           (result->error != ER_LOCK_DEADLOCK || result->changed_rows > 0);
}

void worker_result_deinit(struct worker_result *result);

/* For a statement whose connection we have closed ourselves. No endpoint is at fault, so it has no error. */
static inline struct worker_result worker_cut_off_result(bool may_be_applied)
{
    return (struct worker_result){.outcome = may_be_applied ? LEASE_RESULT_UNKNOWN : LEASE_RESULT_REFUSED};
}
