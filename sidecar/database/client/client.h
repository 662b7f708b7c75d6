#pragma once
/*
 * The database client of the sidecar's loop. Calls never block; results arrive by callback.
 *
 * There is one connection for the lease row, a connected spare on the next endpoint, one connection for the
 * background queue (members, requests, events), and one to the node that the controller uses. Further
 * connections serve client_probe(), client_rehearse() and the dashboard.
 *
 * Endpoints are in order of preference. After an endpoint error, a write with an unknown outcome, or a
 * cancel, the next lease statement goes to another endpoint at once. Two endpoints are tried, including the
 * spare's, and the first to answer is used. The client never repeats a lease write. When idle, it returns to
 * the first endpoint if that node is Primary, Synced and writable. It waits longer each time that the node
 * fails again.
 *
 * The client decides nothing about the lease and never logs. The caller runs one lease statement at a time
 * (otherwise client_read_lease and client_write_lease return -EBUSY), and calls client_cancel() on a timeout.
 *
 * Background statements are queued, and client_tick() times them out. After a temporary error, one that must
 * be stored is retried about once a second. A permanent error is reported at once.
 *
 * Each accepted call gets exactly one callback, unless it is cancelled or replaced. Callbacks come from
 * client_dispatch(), client_tick() or client_set_endpoints(), never from the call itself. A callback may call
 * any function here except client_free().
 *
 * Thread: the loop's. Texts are bounded and sanitised.
 */
#include <stddef.h>
#include <stdint.h>

#include "database/facts/lease_summary.h"
#include "database/facts/sightings.h"
#include "database/link/answer.h"
#include "database/link/endpoint.h"
#include "database/link/worker.h"
#include "database/sql/pulse.h"
#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "lease/core/lease.h"

/* An idle spare connection is pinged this often. If it died unnoticed, a move to it would cost a timeout. */
#define CLIENT_PING_INTERVAL_NS (10 * LEASE_NS_PER_S)

#define CLIENT_ENDPOINTS_MAX LEASE_ENDPOINTS_MAX
#define CLIENT_ANY_ENDPOINT  CLIENT_ENDPOINTS_MAX
#define CLIENT_QUEUE_MAX     64
#define CLIENT_TEXT_MAX      255

struct client_config {
    char lease[LEASE_NAME_MAX + 1];
    char member[LEASE_NAME_MAX + 1];
    struct lease_nonce incarnation; /* identifies this start of the sidecar */
    struct endpoint endpoints[CLIENT_ENDPOINTS_MAX];
    size_t endpoint_count; /* at least 1 */
    bool standalone;       /* the one endpoint need not be a Galera node */
    bool experimental_pxc;
    bool defers_spare;  /* until the first client_tick() */
    bool has_quick_ttl; /* reads and surveys then fetch what R15.20 needs */
    size_t controller;  /* index of the endpoint that the controller uses, or CLIENT_ANY_ENDPOINT */
    char user[ENDPOINT_USER_MAX + 1];
    char password_file[ENDPOINT_PATH_MAX]; /* read at each connect; empty: none */
    struct endpoint_tls tls;
    char run_dir[ENDPOINT_PATH_MAX]; /* stores the pauses after failed logins; empty: no pauses */
    /* For how long an endpoint may be silent in a connect or a background statement. */
    uint64_t silence_ns;
    /*
     * A read of the lease over TCP is also sent to the spare if it has no answer after this time. While the
     * nodes are overloaded, the client waits longer. 0: never, except in an overload.
     */
    uint64_t hedge_ns;
    uint64_t probe_idle_ns; /* an unused connection of client_probe() is closed after this time */
};

struct client_answer;
typedef void (*client_callback)(const struct client_answer *answer, void *userdata);

/* How a background statement is sent, and who gets its answer. */
struct client_statement {
    client_callback on_answer; /* may be NULL */
    void *userdata;
    uint64_t tag; /* for the callback, such as the id of a row */

    bool reads;
    bool causal; /* a read that waits for what was committed before it on any node */
    /*
     * What to do if a statement with the same callback and userdata is queued or running. A read is always
     * refused then. One that already runs is not replaced, but followed.
     */
    enum { CLIENT_ADD, CLIENT_REFUSE, CLIENT_REPLACE } if_queued;
    bool low_priority;      /* it waits for all others, and may not use the last slots of the queue */
    bool precedes_outcomes; /* ... but not while client_defer_background() holds the queue back */
    bool must_be_stored;    /* it is safe to send twice, and is retried, also after a lost answer */
    bool is_heartbeat;      /* if a lock blocks it, the connection moves to another node */
};

/* The answers to the first four are events for the core. */
enum client_kind { CLIENT_READ, CLIENT_WRITE, CLIENT_PROBE, CLIENT_MEMBERS, CLIENT_OTHER };

struct client_answer {
    enum client_kind kind;
    struct client_statement statement; /* of a background statement; else zero */
    uint32_t id;                       /* the caller's id of a read, write or probe; else 0 */
    /*
     * OK, or REFUSED: the statement failed and changed nothing. A read of the lease may give NO_ROW. A write
     * may give UNKNOWN: it may be applied, even later. It gives MISMATCH if it changed no row: the lease row
     * has changed, another sidecar has our name (heartbeat), or the request was already claimed.
     */
    enum lease_result outcome;
    bool non_primary;
    enum answer_stage stage;
    unsigned error;   /* server, connector or WORKER_ERROR_*; 0: none */
    const char *text; /* the error's text, or "" */
    const char *endpoint;
    uint64_t instance; /* identifies the server process; 0: none answered */
    uint64_t instance_up_ns;
    uint64_t view;        /* of the cluster, when this connection logged in */
    struct lease_row row; /* for a read that answered OK */
    struct pulse_answer probe;
    uint32_t probe_endpoint;            /* index of the endpoint that answered the probe */
    bool denied;                        /* for a write: refused for a reason that all nodes share */
    bool requests_known;                /* for a write: requests_open is valid */
    bool requests_open;                 /* there are unclaimed requests */
    const struct lease_member *members; /* during the callback only */
    size_t member_count;
    bool foreign_incarnation; /* for members: another sidecar process wrote the row of our name */
    const char
        *duplicate_address; /* address of another sidecar with our name, or NULL; during the callback only */
    const char *drift;      /* for members: how our files differ from the leader's; NULL: we have no row */
    /* The raw result of a read. To keep it after the callback, copy the pointer and set *table to NULL. */
    struct table **table;
};

/* The rows of a background read; NULL: it has failed. */
static inline const struct table *client_rows(const struct client_answer *answer)
{
    return answer->outcome == LEASE_RESULT_OK ? *answer->table : NULL;
}

/* Passes @answer on to the callback of its statement. The client's own callback decides when. */
static inline void client_deliver(const struct client_answer *answer)
{
    if (answer->statement.on_answer)
        answer->statement.on_answer(answer, answer->statement.userdata);
}

enum client_connection_role {
    CLIENT_LEASE,
    CLIENT_SPARE,
    CLIENT_BACKGROUND,
    CLIENT_CONTROLLER,
    CLIENT_FAILBACK, /* tests the first endpoint before the lease connection returns to it */
    CLIENT_DASHBOARD,
    CLIENT_CONNECTIONS
};

/* For status and metrics. */
struct client_status {
    struct {
        bool open; /* there is such a connection, or one is being made */
        bool connected;
        bool busy;
        size_t endpoint; /* index into `endpoints` */
        char version[64];
    } connections[CLIENT_CONNECTIONS];
    size_t endpoint_count;
    struct {
        char text[ENDPOINT_TEXT_MAX + 1];
        uint64_t failures; /* since the start */
        unsigned error;    /* the last error; 0: the last statement succeeded */
        char error_text[CLIENT_TEXT_MAX + 1];
        char unusable[CLIENT_TEXT_MAX + 1]; /* recent reason why we cannot lead through it, or empty */
    } endpoints[CLIENT_ENDPOINTS_MAX];
    uint64_t statements; /* sent since the start, including background statements */
    uint64_t switches;   /* times the lease connection moved */
    uint64_t dropped;    /* background statements dropped: queue full, or timeout */
    size_t queued;
};

/* Decides when and how this member rehearses (R36). */
struct client_rehearsal_plan {
    bool paused, holds;
    bool often; /* rehearse often, because this member leads or is among the next in line for the lease */
    size_t members;
    uint32_t others_alive;
    bool marks; /* set by the client: also test the columns mark and pulse_ttl_ms (R15) */
};

struct client_rehearsal_result {
    bool all_failed;
    size_t count;
    struct problem failures[CLIENT_ENDPOINTS_MAX]; /* one for each error, with its endpoints */
    struct problem lookup; /* the host names whose lookup fails, so that old addresses are used */
};

struct client;

/* 0 or -errno. Starts connecting in the background. */
int client_new(const struct client_config *config, client_callback callback, void *userdata,
               struct client **ret_client);

#define CLIENT_ENDPOINT_GONE SIZE_MAX

/* The index in @config of the current endpoint @index. CLIENT_ENDPOINT_GONE: removed, or TLS has changed. */
size_t client_find_endpoint(const struct client *client, size_t index, const struct client_config *config);

/*
 * Changes to the endpoints and TLS files of @config. Connections to endpoints that stay are kept. A statement
 * on any other one ends like a lost connection, and its callback comes from this call.
 */
void client_set_endpoints(struct client *client, const struct client_config *config);

/* Never blocks: threads that are stuck are left to end by themselves. Returns NULL. */
struct client *client_free(struct client *client);

/* One descriptor for poll (readable); then call client_dispatch(). */
int client_fd(const struct client *client);
int client_dispatch(struct client *client);

/*
 * Call about once a second, with any monotonic clock. Handles background timeouts, reconnects, and the return
 * to the preferred endpoint.
 */
int client_tick(struct client *client, uint64_t now_ns);

/* Read and write the lease row. They return 0, -EBUSY or -EINVAL. */
int client_read_lease(struct client *client, uint32_t id, bool causal, bool controller_endpoint);
int client_write_lease(struct client *client, uint32_t id, enum lease_write kind,
                       const struct lease_version *expected, const struct lease_row *wanted,
                       const char *hold_reason);

/*
 * Cancels a lease statement. It gets no callback, and the next statement uses another connection, unless this
 * one is perhaps only slow. Unknown ids are ignored. Returns the silent endpoint, or NULL.
 */
const char *client_cancel(struct client *client, uint32_t id, enum answer_stage *ret_stage);

/*
 * Sends a *probe* (R15) to @endpoints (one bit each). With the @nonce that the leader wrote into the lease
 * row, it raises each node's pulse. With NULL, it only asks each node for its view of the cluster. It
 * replaces the last probe. Each endpoint gives at most one callback. Returns 0 or -errno.
 */
int client_probe(struct client *client, uint32_t id, uint32_t endpoints, const struct lease_nonce *nonce);

/*
 * These test on each endpoint that a login and a claim would work (R36). Call client_rehearse() after each
 * client_tick().
 */
void client_rehearse(struct client *client, struct client_rehearsal_plan *plan);
void client_repeat_rehearsal(struct client *client);
bool client_rehearses(const struct client *client);
void client_get_rehearsal_result(const struct client *client, struct client_rehearsal_result *ret);

/* Queues a background statement. 0, -ENOBUFS (queue full), -EALREADY (see if_queued) or -ENOMEM. */
int client_queue(struct client *client, const struct client_statement *statement, const char *sql);

/* The same for the text that @build writes: a builder like those of database/sql/statement.h. */
#define CLIENT_QUEUE(client, statement, build, ...)                                                          \
    ({                                                                                                       \
        char sql_[WORKER_SQL_MAX];                                                                           \
        int length_ = (build)(sql_, sizeof sql_, __VA_ARGS__);                                               \
        length_ < 0 ? length_ : client_queue(client, statement, sql_);                                       \
    })

/* Queues a read of the member table. The client keeps the rows, and learns the two facts below from them. */
int client_read_members(struct client *client, bool causal);

/* The time on the clock that all members agree on, even if their wall clocks differ. 0: unknown. */
uint64_t client_shared_now_ms(const struct client *client);
bool client_can_read_pulse(const struct client *client);

/* Reads the handovers and then the history. Either may be skipped, and then has no callback. */
void client_read_for_dashboard(struct client *client, client_callback on_handovers,
                               client_callback on_history, void *userdata);

/* True if no background statement is queued or running. Used for a clean shutdown. */
bool client_queue_is_empty(const struct client *client);

/* Does a connection wait for the server? */
bool client_awaits_answer(const struct client *client);

/* While @defer is true, new entries of the background queue wait. client_retry_now() ends that, too. */
void client_defer_background(struct client *client, bool defer);

/* Runs pending retries at once. A sidecar that is exiting calls this, because it has no next tick. */
void client_retry_now(struct client *client);

/* How much longer to wait between routine statements, because the nodes are overloaded; mostly 0. */
uint64_t client_overload_pause_ns(const struct client *client);

/* The lease connection is open and idle, so the database seems to be available. */
bool client_connected(const struct client *client);

/*
 * Why causal reads fail on the database node that the controller uses; no controller can start here then
 * (R9). Returns "" if not tested yet, NULL if they work.
 */
const char *client_unreachable_reason(const struct client *client);
const char *client_unreachable_remedy(const struct client *client); /* may be NULL */

/* The nodes on which this member depends. The weights come from the last survey. */
void client_describe_nodes(const struct client *client, struct member_nodes *ret);

/* cluster_view_find_unlisted() for the last survey. 0 with a proxy, which cannot stand for a node. */
size_t client_find_unlisted_nodes(const struct client *client, char *buf, size_t size);

/* The age of the last usable schema. client_unusable_reason() tells of an unusable one. */
enum schema_age client_schema_age(const struct client *client);

/* True on a Percona XtraDB Cluster where `galera-lease selftest` has not passed (R21). */
bool client_lacks_selftest(const struct client *client);

/* The controller's endpoint answers, but has read_only on. */
bool client_controller_node_read_only(const struct client *client);

/*
 * Why this member cannot lead although endpoints answer: they do not replicate writes, are in another
 * cluster, have an unusable schema, or reject this account. NULL: at least one endpoint may be usable.
 */
const char *client_unusable_reason(const struct client *client);
/* Advice for that problem; NULL if the text of client_unusable_reason() includes it. */
const char *client_unusable_remedy(const struct client *client);

/* The number of events, and of outcomes of requests, that still wait to be written to the database. */
size_t client_unstored_count(const struct client *client);

void client_get_status(const struct client *client, struct client_status *ret_status);

/* A member's row as last read; NULL: there is none. Valid until the next answer to client_read_members(). */
const struct rows_member *client_member_info(const struct client *client, const char *member);
const struct rows_member *client_members(const struct client *client, size_t *ret_count); /* all members */

/*
 * Returns the record of when each heartbeat changed. Each read of the members updates it, once the caller has
 * called sightings_set_timing().
 */
struct sightings *client_sightings(struct client *client);
