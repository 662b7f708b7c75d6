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
 * Background statements are queued, and client_tick() times them out. Events have the lowest priority and get
 * -ENOBUFS before they can fill the queue. After a temporary error, an event or a request's outcome is
 * retried about once a second. A permanent error is reported at once.
 *
 * Each accepted call gets exactly one callback, unless its id is cancelled. Callbacks come from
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
#include "database/sql/pulse.h"
#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "database/sql/timer.h"
#include "lease/core/lease.h"

/* An idle spare connection is pinged this often. If it died unnoticed, a move to it would cost a timeout. */
#define CLIENT_PING_INTERVAL_NS (10 * LEASE_NS_PER_S)

#define CLIENT_ENDPOINTS_MAX LEASE_ENDPOINTS_MAX
#define CLIENT_ANY_ENDPOINT  CLIENT_ENDPOINTS_MAX
#define CLIENT_QUEUE_MAX     64
#define CLIENT_REQUESTS_MAX  16
#define CLIENT_TEXT_MAX      255

struct client_config {
    char lease[LEASE_NAME_MAX + 1];
    char member[LEASE_NAME_MAX + 1];
    struct lease_nonce incarnation; /* identifies this start of the sidecar */
    struct endpoint endpoints[CLIENT_ENDPOINTS_MAX];
    size_t endpoint_count; /* at least 1 */
    bool standalone;       /* the one endpoint need not be a Galera node */
    bool experimental_pxc;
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

enum client_kind {
    CLIENT_READ,
    CLIENT_WRITE,
    CLIENT_HEARTBEAT,
    CLIENT_DETAIL,
    CLIENT_SYNC_REPORT,
    CLIENT_MEMBERS,
    CLIENT_REQUESTS,
    CLIENT_CLAIM_REQUEST,
    CLIENT_FINISH_REQUEST,
    CLIENT_UNFINISHED_REQUESTS,
    CLIENT_ABANDON_REQUESTS,
    CLIENT_EVENT,
    CLIENT_PRUNE,
    CLIENT_HISTORY,
    CLIENT_HANDOVERS,
    CLIENT_CRASH_LOOP,
    CLIENT_ALARMS,
    CLIENT_FAILBACK_FACTS,
    CLIENT_FAILBACK_REQUEST,
    CLIENT_TIMERS,
    CLIENT_WRITE_TIMER,
    CLIENT_PROBE,
};

struct client_answer {
    enum client_kind kind;
    uint32_t id; /* the caller's id of a read, write or probe; else 0 */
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
    struct lease_row row; /* for a read that answered OK */
    struct pulse_answer probe;
    uint32_t probe_endpoint;            /* index of the endpoint that answered the probe */
    bool denied;                        /* for a write: refused for a reason that all nodes share */
    bool requests_known;                /* for a write: requests_open is valid */
    bool requests_open;                 /* there are unclaimed requests */
    uint64_t request;                   /* the id of the claimed or finished request */
    const struct lease_member *members; /* during the callback only */
    size_t member_count;
    bool causal;              /* for members: the read waited for all earlier commits of the cluster */
    bool foreign_incarnation; /* for members: another sidecar process wrote the row of our name */
    const char
        *duplicate_address; /* address of another sidecar with our name, or NULL; during the callback only */
    const char *drift;      /* for members: how our files differ from the leader's; NULL: we have no row */
    const struct rows_request *requests; /* unclaimed or unfinished, oldest first; during the callback only */
    size_t request_count;
    /* The raw result of a read. To keep it after the callback, copy the pointer and set *table to NULL. */
    struct table **table;
};

typedef void (*client_callback)(const struct client_answer *answer, void *userdata);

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

/* These queue a statement. 0, -ENOBUFS (queue full), -EALREADY (that kind is queued), -EINVAL, -ENOMEM. */
int client_send_heartbeat(struct client *client, const struct statement_heartbeat *heartbeat);
int client_send_detail(struct client *client, const struct member_detail *detail);
int client_report_sync(struct client *client, const struct statement_sync_report *report);
int client_read_members(struct client *client, bool causal);
int client_read_requests(struct client *client, bool causal);
int client_claim_request(struct client *client, uint64_t request); /* before acting on it */
int client_finish_request(struct client *client, uint64_t request, const char *outcome);
/*
 * Reads the requests that this member has claimed, and that have no outcome yet. The read waits for all
 * earlier commits, because the claim may have gone through another node.
 */
int client_read_unfinished(struct client *client);
/* Sets @outcome for those @requests that still have none. No retry: check with client_read_unfinished(). */
int client_abandon_requests(struct client *client, const uint64_t *requests, size_t count,
                            const char *outcome);
int client_send_event(struct client *client, const struct statement_event *event);
int client_prune_events(struct client *client, uint32_t days); /* deletes some older events; leaders only */
int client_read_crash_loop(struct client *client, struct crash_loop_window window);
int client_read_alarms(struct client *client);         /* for open_alarms_decode() */
int client_read_failback_facts(struct client *client); /* may we ask the leader for the lease? (R20) */
int client_request_failback(struct client *client);
int client_read_timers(struct client *client); /* waits for all earlier commits */
/* These are stored after the events that are queued already. The answer's `request` is @tag. No retry. */
int client_write_timer(struct client *client, uint64_t tag, const struct timer_row *row);
int client_delete_timer(struct client *client, uint64_t tag, const char *name);

/* Starts the reads CLIENT_HANDOVERS and CLIENT_HISTORY. Either may be skipped, and then has no callback. */
void client_read_for_dashboard(struct client *client);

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
