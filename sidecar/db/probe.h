#pragma once
/*
 * Sends the core's surveys and rounds (R15), on one connection for each endpoint that they name.
 *
 * A connection stays open while surveys use it, because waiting applications may fill max_connections in a
 * stall. Rounds name one endpoint for each node, and close the other connections. Thread: the loop's.
 */
#include "db/client.h"
#include "db/route.h"

struct probe {
    struct route *route;
    client_callback callback;
    void *userdata;
    struct route_connection connections[CLIENT_ENDPOINTS_MAX];
    uint32_t id;
    uint32_t unsent; /* endpoints whose connection is still busy with an earlier probe */
    char sql[2048];
};

void probe_deinit(struct probe *probe);

/* See route_renumber(). It ends the last probe. */
void probe_renumber(struct probe *probe, const size_t indexes[CLIENT_ENDPOINTS_MAX]);

/* See client_probe(). */
int probe_send(struct probe *probe, uint32_t id, uint32_t endpoints, const struct lease_nonce *nonce);

/* Passes the answers that have arrived to the callback. */
void probe_dispatch(struct probe *probe);

/* Closes connections that are silent or unused. */
void probe_tick(struct probe *probe);
