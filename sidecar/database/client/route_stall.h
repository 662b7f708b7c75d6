#pragma once
/*
 * Limits and moves our connections while writes are stalled, so that we do not use up a server's connections.
 * A member holds at most eight threads on a stalled server:
 *
 *   3  statements that wait for the cluster, even if we have closed their connections;
 *   2  connections, by the priority of their role: lease, background, controller, spare, failback, dashboard;
 *   1  connection for client_probe(), which identifies the node or carries the leader's signs of life;
 *   2  of a command: `galera-lease check` connects to each endpoint, and a node may be listed twice.
 *
 * File sync adds two: its worker's connection, and one statement that waits for the cluster.
 *
 * A sidecar learns of a stall by its first timeout on that server, or by finding that an earlier statement
 * still hangs there (WORKER_ERROR_STALLED). It then closes only the connections above the limit. A connection
 * moves only to an endpoint that has not failed lately. Neither happens while only old connections work.
 *
 * Thread: the loop's.
 */
#include <stddef.h>

#include "database/client/route.h"

/* Learns from each result which server an endpoint leads to, and whether it is stalled or full. */
void route_stall_record_result(struct route *route, size_t endpoint, const struct worker_result *result);

/* Marks the server as stalled after a timeout: the statement may still occupy a thread there. */
void route_stall_set_suspect(struct route *route, size_t endpoint);

bool route_stall_known(const struct route *route, size_t endpoint);

/* A server had no free connection lately. We may not get back a connection that we close. */
bool route_stall_any_full(const struct route *route);

/* Only old connections work to some server. Then, too, we may not get back a connection that we close. */
bool route_stall_any_refuses_logins(const struct route *route);

/* Has that server's stall outlasted the pause in which Galera waits for a lost node? */
bool route_stall_is_long(const struct route *route, size_t endpoint);

/* May this role have a connection to that endpoint? */
bool route_stall_has_room(const struct route *route, enum client_connection_role role, size_t endpoint);

/* Closes connections above the limit of a stalled server. @controller_in_use: keep CLIENT_CONTROLLER. */
void route_stall_close_excess(struct route *route, bool controller_in_use);

/* Moves this connection from a stalled server to one that may work: closes it, and sets its next endpoint. */
void route_stall_move_away(struct route *route, enum client_connection_role role);
