#pragma once
/*
 * A *session* is what one verb has for one lease: the configuration, the connection with its time limit, and
 * the failure that is not reported yet.
 *
 * A failed read of the database or of a file is kept until the verb reports it, with session_fail() or
 * session_require_*(). One that the verb forgets is reported at its end. A failure of the database also bars
 * writes (database/blocking/blocking.h), and then makes the verb fail.
 *
 * An int is CLI_OK, or an exit code after a message on stderr.
 */
#include "cli/cli.h"
#include "database/blocking/blocking.h"
#include "util/cleanup.h"

enum session_use {
    SESSION_READS,   /* the first endpoint that answers */
    SESSION_CURRENT, /* if it can, a node that takes writes, and has caught up */
    SESSION_WRITES,  /* the same, and the history gets the user's name */
    SESSION_ADMIN,   /* see setup/admin.h. This connection is never replaced */
};

struct session {
    const struct cli_options *options;
    struct config *config; /* zeros until it is loaded */
    struct blocking *db;   /* stays the same object. Statements fail while it is not connected */
    uint64_t limit_ns;     /* the time that each connection gets: at first, --timeout */
    bool bulk;             /* connect for file sync: see struct blocking_config */
    bool is_loaded;        /* the configuration is given, so session_load() leaves it alone */
    /* The configurations of all leases that share the connection (site/site.h), or none. */
    const struct config **batch;
    size_t batch_count;
    bool has_tried_others; /* for lease_rows_read() */

    /* The rest is set by the functions. */
    enum session_use use;
    bool has_lost_database; /* session_fail() has reported that it does not answer, or has no quorum */
    size_t first_endpoint;
    char password[ENDPOINT_PASSWORD_MAX + 1];
    struct session *parent;
};

struct session session_new(const struct cli_options *options);

/* Runs @verb in a new session. Returns its exit code. */
int session_run(int (*verb)(struct session *), const struct cli_options *options);

/* The same with a copy of @config. */
int session_run_with(int (*verb)(struct session *), const struct cli_options *options,
                     const struct config *config);

/* A session for a second connection. It borrows the configuration, and leaves its failure to @parent. */
struct session session_beside(struct session *parent);
void session_end(struct session *session);

/* ---------------------------------------------------------------- the configuration */

/* These print every error. With the second, @errors shows what is still usable. */
[[nodiscard]] int session_load(struct session *session, bool verify_hooks);
[[nodiscard]] int session_load_with_errors(struct session *session, bool verify_hooks,
                                           struct config_errors *errors);

/* Reads password_file. *@ret is NULL if there is no such option, and lasts as long as the session. */
[[nodiscard]] int session_read_password(struct session *session, const char **ret);

/* How long a planned stop may take, with the last push of the files. */
uint64_t session_stop_time_ns(const struct session *session);

/* ---------------------------------------------------------------- the connection */

/* Connects as the sidecar would, in place of an earlier connection. The time limit begins. */
[[nodiscard]] int session_connect(struct session *session, enum session_use use);

/* Connects to @endpoint only, for reading. Prints nothing. False: a failure is kept. */
[[nodiscard]] bool session_connect_to(struct session *session, const char *endpoint);

/* Gives up the connection. Its endpoint is tried last from now on, in case it is silent. */
void session_abandon(struct session *session);

/*
 * Gives the next statements @limit_ns. Without a connection, it first connects as before, within @connect_ns.
 * Prints nothing. False: a failure is kept.
 */
bool session_resume(struct session *session, uint64_t connect_ns, uint64_t limit_ns);

/* Loads the local sidecar's record of heartbeats again. Each new connection has it. */
void session_load_sightings(struct session *session);

/* ---------------------------------------------------------------- failures */

/* After a function of database/blocking/ has failed: prints its error after @what. */
int session_fail(struct session *session, const char *what);

[[nodiscard]] int session_require_current_schema(const struct session *session);

/* Call before you use what you have read. If a failure is kept, this is session_fail(). */
int session_require_reads(struct session *session, const char *what);

/*
 * The same for the files that could not be read so far (util/unreadable.h). It names them, and fails with
 * @consequence. What only root may read gets a warning, so that other users can make a dry run.
 */
[[nodiscard]] int session_require_readable_files(const char *consequence);

/* ---------------------------------------------------------------- reads that report their failure */

/* Not causal. @what begins the message. */
[[gnu::format(printf, 4, 5)]] int session_query(struct session *session, const char *what, struct table **ret,
                                                const char *format, ...);

/* @causal as in blocking_query(). CLI_NO_LEADER: there is no such lease. */
[[nodiscard]] int session_read_lease(struct session *session, bool causal, struct lease_row *ret);
[[nodiscard]] int session_read_members(struct session *session, bool causal, struct member_rows *members);

/* For verbs that act on a member's silence. In a write stall it fails with @consequence. */
[[nodiscard]] int session_require_fresh(struct session *session, const char *consequence);

/* The same inside a wait: it reports only the stall, and keeps the failure of a read. */
[[nodiscard]] int session_refuse_stall(struct session *session, const char *consequence);
