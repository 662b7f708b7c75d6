#pragma once
/*
 * Assigns the client's connections to endpoints. Moves them after a failure, and back later. It sends
 * statements, but interprets neither them nor their answers for the lease. Thread: the loop's.
 *
 * The *lease connection* reads and writes the lease row. The *spare* stays connected, if possible to another
 * node, to replace it. In a *race*, the first of the two to answer becomes the lease connection. The first
 * endpoint is the preferred one. A *tick* is a call of route_tick(), once a second.
 */
#include <stddef.h>
#include <stdint.h>

#include "database/client/client.h"
#include "database/link/worker.h"

struct route_connection {
    struct worker *worker;
    size_t endpoint;
    uint64_t since_ns; /* last submit or answer, as of the last tick */
};

/*
 * Why an endpoint that answers is unusable for leading: it does not replicate writes, is in another cluster,
 * or rejects this account.
 */
struct route_unusable {
    unsigned error;       /* 0: no such problem */
    bool on_write;        /* a write failed; a successful read does not clear this */
    bool on_lease;        /* the lease table may be the cause: only a successful lease write clears this */
    uint64_t at_ns;       /* as of the last tick */
    size_t prefix_length; /* length of the "ENDPOINT: " with which text begins; 0: none */
    char text[ENDPOINT_TEXT_MAX + 2 + WORKER_TEXT_MAX + 1];
};

/* The node to which an endpoint led at the last login of any of our connections. */
struct route_node {
    uint64_t instance;
    bool on_this_host, proxied;
};

/*
 * When an endpoint's writes last hung, and when it last failed or answered. Times are as of the last tick; 0:
 * never.
 */
struct route_server {
    uint64_t instance; /* equal for endpoints that lead to one server */
    uint64_t stalled_ns, stall_began_ns;
    uint64_t failed_ns, answered_ns;
    bool refuses_logins; /* a rehearsal has found that only old connections work */
    struct route_node node;
};

/* How long statements have taken lately. */
struct route_latency {
    uint64_t read_ns;
    uint64_t write_ns, earlier_write_ns; /* durations of the last two background writes */
    bool write_hangs;                    /* the last write hung, and nothing has been seen to commit since */
};

struct route {
    const struct client_config *config;         /* the client's; outlives the route */
    int epoll_fd;                               /* the client's: workers are added to it */
    char extra_condition[WORKER_CONDITION_MAX]; /* SQL condition, evaluated after each lease write */
    struct route_connection connections[CLIENT_CONNECTIONS];
    bool racing_with_spare;      /* lease connection and spare compete: the first to answer wins */
    uint64_t now_ns;             /* as of the last tick; 0: none yet */
    uint64_t lease_moved_ns;     /* when the lease connection last moved, or tested the first endpoint */
    uint64_t failback_ns;        /* when the lease connection last returned to the first endpoint; 0: never */
    uint64_t background_back_ns; /* the same for the background connection */
    unsigned failback_doublings; /* how often the pause before a return was doubled */
    bool first_was_down;         /* is_down of the last route_track_recovery() */
    unsigned early_failbacks;    /* how many more tries to return need no pause (R17.8) */
    struct client_status status; /* counters and endpoints' errors */
    struct route_unusable unusable[CLIENT_ENDPOINTS_MAX];
    struct route_server servers[CLIENT_ENDPOINTS_MAX];
    uint64_t server_full_ns; /* when a server last had no free connection */
    struct route_latency latency;
};

/* Starts to connect the spare. @extra_condition is SQL, evaluated after each lease write. */
void route_init(struct route *route, const struct client_config *config, int epoll_fd,
                const char *extra_condition);
void route_deinit(struct route *route);

/*
 * Moves each endpoint's state to its new index after a reload, and closes the connections to removed
 * endpoints. @indexes maps each old index to the new one, or to CLIENT_ENDPOINT_GONE.
 */
void route_renumber(struct route *route, const size_t indexes[CLIENT_ENDPOINTS_MAX]);

size_t route_next_endpoint(const struct route *route, size_t endpoint);

/* Drops the connection. Its thread ends by itself, even if it is stuck now. */
void route_close_role(struct route *route, enum client_connection_role role);

/*
 * These open a connection that stays on @endpoint. The first is for probes, which identify the node or carry
 * the leader's signs of life while writes hang. The second tests whether a takeover would work. 0 or -errno.
 */
int route_open_probe(struct route *route, struct route_connection *c, size_t endpoint);
int route_open_rehearsal(struct route *route, struct route_connection *c, size_t endpoint,
                         uint32_t password_tries);
void route_close(struct route *route, struct route_connection *c);

/*
 * Sends @sql on the connection of @role, and connects first if needed. Returns 0, -EBUSY (still connecting,
 * or another answer is awaited), or -errno.
 */
int route_submit(struct route *route, enum client_connection_role role, uint32_t id, enum worker_kind kind,
                 bool causal, const char *sql);

bool route_connected(const struct route *route, enum client_connection_role role);

/*
 * Is another endpoint worth trying after an error that all nodes probably share? Only if the spare is
 * connected, which proves a valid schema there, and the lease connection has not moved recently. This avoids
 * constant switching.
 */
bool route_worth_switching(const struct route *route);

/*
 * Replaces a lease connection that has failed or timed out. Pings the spare and opens another connection. The
 * first to answer becomes the lease connection. If servers are full and there is no spare, the old connection
 * stays.
 */
void route_replace_suspect(struct route *route);

/* Swaps the lease connection and the spare, because writes hang on the former's node. Both stay open. */
void route_swap_with_spare(struct route *route);

/*
 * Closes a lease connection that failed while no statement was waiting. The next statement reopens it on the
 * next endpoint. This avoids a reconnect loop when all endpoints refuse.
 */
void route_defer_reconnect(struct route *route);

/*
 * The spare answered a read first, and becomes the lease connection. The old lease connection becomes the
 * spare, and is closed later if it stays silent.
 */
void route_replace_with_spare(struct route *route);

/* Can a ping of the spare show whether only the lease connection's endpoint is silent? Not during a race. */
bool route_spare_can_decide(const struct route *route);

/* Starts a race: pings the spare, and leaves the slow lease connection open. */
void route_race_with_spare(struct route *route);

/* Remembers what an endpoint answered. */
void route_record_result(struct route *route, size_t endpoint, const struct worker_result *result);

/* Remembers only where the endpoint leads. That is all that a rehearsal or a probe may tell the route. */
void route_record_node(struct route *route, size_t endpoint, const struct worker_result *result);

/* Why this member cannot lead; NULL: at least one endpoint may be usable. */
const struct route_unusable *route_why_unusable(const struct route *route);

/* Fills the fields that all answers share, for the callback. @answer points into @result. */
void route_fill_answer(const struct route *route, size_t endpoint, const struct worker_result *result,
                       struct client_answer *answer);

/* Handles a result from the spare. True: the spare is now the lease connection. */
bool route_on_spare_result(struct route *route, const struct worker_result *result);

/* Handles the test of the first endpoint. If it passed, its connection stays open for route_fail_back(). */
void route_on_failback_result(struct route *route, const struct worker_result *result);

/*
 * Moves the lease statements to the tested connection to the first endpoint. Returns false if no such
 * connection waits. Call it only while no lease statement runs.
 */
bool route_fail_back(struct route *route);

/* Moves the background statements to the first endpoint, if that is due. Call it while none is queued. */
void route_fail_back_background(struct route *route);

/*
 * Call once a second. Keeps a spare connected. With @can_move it also tests the first endpoint, for
 * route_fail_back().
 */
void route_tick(struct route *route, uint64_t now_ns, bool can_move);

/*
 * Lets a follower return to the first endpoint without a pause once that has recovered. Call it before each
 * tick. It acts only if the controller uses the first endpoint. @is_down: the controller's endpoint does not
 * answer reads that wait for earlier commits. @follows: another member holds the lease.
 */
void route_track_recovery(struct route *route, bool is_down, bool follows);

void route_get_status(const struct route *route, struct client_status *ret_status);
