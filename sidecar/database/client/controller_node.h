#pragma once
/*
 * Checks whether this member could start its controller now. The *controller's endpoint* is the database node
 * that the controller uses. Before each start, a causal read must see the new epoch there (R9). So such a
 * read is tried there every few seconds. If it fails, an elected member would keep the lease for a whole ttl
 * and start nothing.
 *
 * No extra read is needed while heartbeats use that endpoint. Galera commits in one order, so a node that has
 * committed a heartbeat has applied all earlier writes. A causal read waits for the same thing.
 *
 * The test also reads read_only: a controller cannot work on such a node (R11). A recent commit there counts
 * as proof that the node is writable.
 *
 * If no new connection can be opened there, it is enough that the lease connection gets answers from that
 * endpoint: the start's read would use that connection (R36.9). A controller that needs no particular node
 * needs no test, because the node that commits the claim has its epoch.
 *
 * Thread: the loop's.
 */
#include <stdint.h>

#include "database/client/route.h"

struct controller_node {
    bool tested;    /* a read was answered or timed out */
    bool reachable; /* the endpoint answers causal reads */
    bool read_only; /* as of the last test or commit there */
    unsigned error; /* with @stage and @reason: why not */
    enum answer_stage stage;
    char reason[WORKER_TEXT_MAX + 1];
    uint64_t committed_ns; /* route->now_ns at our last commit there; 0: none, or an error since */
};

/*
 * Sends the test read when it is due, and notices its timeout. Call it once a second. @in_use: the connection
 * is needed for a statement of the lease.
 */
void controller_node_tick(struct controller_node *node, struct route *route, bool in_use);

/* Handles a result from the connection to the controller's endpoint. */
void controller_node_record_read(struct controller_node *node, const struct route *route,
                                 const struct worker_result *result);

/* Handles a result from the background connection. */
void controller_node_record_background_result(struct controller_node *node, const struct route *route,
                                              const struct worker_result *result);

/* Before the first tick, a read on the lease connection stands for the test (R38.7). */
void controller_node_record_first_read(struct controller_node *node, const struct route *route,
                                       size_t endpoint, const struct worker_result *result);
