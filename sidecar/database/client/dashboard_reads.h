#pragma once
/*
 * Reads the handovers and the history for the dashboard. These reads get slower as the history grows, so they
 * have their own connection. No heartbeat waits for them, and their errors and delays do not affect the
 * choice of endpoints.
 *
 * The connection exists only while the dashboard is open. It goes to a node that another connection has
 * reached, and it is the first to close on a stalled or full server. Thread: the loop's.
 */
#include <stdint.h>

#include "database/client/route.h"

struct dashboard_reads {
    struct route *route;
    client_callback callback;
    void *userdata;
    struct client_statement handovers, history;
    bool sent_handovers;       /* which read was sent last ... */
    uint64_t sent_ns;          /* ... and when, as clocks_boot_ns() */
    uint64_t handovers_due_ns; /* the earliest next read of the handovers; same clock */
};

/*
 * Starts to read the handovers, if due, and then the history. If the last reads still run, they go on
 * instead, unless the connection must leave their node.
 */
void dashboard_reads_start(struct dashboard_reads *reads);

void dashboard_reads_on_result(struct dashboard_reads *reads, struct worker_result *result);

/* Closes the connection if it is idle, or if a server is full. Call it once a second. */
void dashboard_reads_tick(struct dashboard_reads *reads);
