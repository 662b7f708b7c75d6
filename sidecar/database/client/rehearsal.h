#pragma once
/*
 * Rehearses a takeover on each endpoint (R36): a lookup of the host name, a new login, and the statements
 * that claim the lease. The procedure write_lease claims a scratch lease, and rolls that back.
 *
 * A login costs several times as much as a claim. So the leader and the members that are next in line for the
 * lease keep a connection for three rehearsals. Their failed logins delay no other login, and their errors
 * make no other connection change its endpoint.
 *
 * Thread: the loop's.
 */
#include "database/client/route.h"

enum rehearsal_verdict { REHEARSAL_UNKNOWN, REHEARSAL_PASSED, REHEARSAL_FAILED };

/* The times come from route->now_ns, which is updated once a second. */
struct rehearsal_endpoint {
    struct route_connection connection;
    enum statement_rehearsal step; /* the statement under way */
    uint64_t began_ns, login_ns;   /* when the last rehearsal began, and the last one with a login */
    uint64_t retry_ns;             /* the delay until the next rehearsal; 0: the usual interval */
    struct worker_facts facts;     /* from the last login that worked */

    enum rehearsal_verdict verdict;
    uint64_t judged_ns;
    unsigned misses;                 /* rehearsals in a row that have not passed */
    struct worker_result failure;    /* the last refusal, even if no second one has confirmed it yet */
    uint64_t lost_ns, lost_instance; /* the last login got no connection: when, and which server ran there */
};

struct rehearsal {
    struct route *route;
    struct client_rehearsal_plan plan;
    struct rehearsal_endpoint endpoints[CLIENT_ENDPOINTS_MAX];
};

/* Starts the rehearsals that are due, and ends those that have timed out. Call it once a second. */
void rehearsal_tick(struct rehearsal *rehearsal, const struct client_rehearsal_plan *plan);
void rehearsal_dispatch(struct rehearsal *rehearsal);
bool rehearsal_is_running(const struct rehearsal *rehearsal); /* on any endpoint */

/* The next rehearsal_tick() rehearses on all endpoints, with new logins. */
void rehearsal_repeat(struct rehearsal *rehearsal);

/*
 * A real lease write was refused at @endpoint: the next rehearsal_tick() rehearses there, unless the
 * rehearsal is already known to fail there.
 */
void rehearsal_suspect(struct rehearsal *rehearsal, size_t endpoint);

/* Has the rehearsal failed on @endpoint, and passed on another one? */
bool rehearsal_knows_better(const struct rehearsal *rehearsal, size_t endpoint);

/* Has the rehearsal failed on @endpoint, or has nothing answered there for two of them? */
bool rehearsal_rules_out(const struct rehearsal *rehearsal, size_t endpoint);

void rehearsal_get_result(const struct rehearsal *rehearsal, struct client_rehearsal_result *ret);

/*
 * Closes the connections, and moves each endpoint's verdict to its new index after a reload. @indexes maps
 * old indexes to new ones.
 */
void rehearsal_renumber(struct rehearsal *rehearsal, const size_t indexes[CLIENT_ENDPOINTS_MAX]);
void rehearsal_deinit(struct rehearsal *rehearsal);

/* Pure: does this error show that a claim would fail? An outage, a conflict and a time-out do not. */
bool rehearsal_is_refusal(const struct worker_result *result);
