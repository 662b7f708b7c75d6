#pragma once
/*
 * Sends the two kinds of probe (R15), on one connection for each endpoint. A *survey* asks which node is
 * behind each endpoint. A *round* raises the pulse on each node.
 *
 * Connections stay open between surveys. In a stall we might get no new ones, because waiting applications
 * may fill max_connections. A round uses one endpoint for each node, and closes the other connections.
 * Thread: the loop's.
 */
#include "database/client/client.h"
#include "database/client/route.h"

struct pulse_sender {
    struct route *route;
    client_callback callback;
    void *userdata;
    struct route_connection connections[CLIENT_ENDPOINTS_MAX];
    uint32_t id;
    uint32_t unsent; /* endpoints whose connection is still busy with an earlier probe */
    char sql[4096];
    uint32_t survey_id;
    struct cluster_view views[CLIENT_ENDPOINTS_MAX]; /* each endpoint's last answer to a survey */
};

void pulse_sender_deinit(struct pulse_sender *sender);

/*
 * Moves each connection to its endpoint's new index after a reload. @indexes maps old indexes to new ones.
 * Cancels the last probe.
 */
void pulse_sender_renumber(struct pulse_sender *sender, const size_t indexes[CLIENT_ENDPOINTS_MAX]);

/* Sends a round to @endpoints (one bit each), or a survey if @nonce is NULL. Returns 0 or -errno. */
int pulse_sender_send(struct pulse_sender *sender, uint32_t id, uint32_t endpoints,
                      const struct lease_nonce *nonce);

/* Passes the answers that have arrived to the callback. */
void pulse_sender_dispatch(struct pulse_sender *sender);

/* Closes connections that are silent or unused. */
void pulse_sender_tick(struct pulse_sender *sender);
