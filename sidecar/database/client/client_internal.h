#pragma once
/* The state of a client, for client.c and client_background.c. */
#include <sys/eventfd.h>

#include "database/client/background_queue.h"
#include "database/client/controller_node.h"
#include "database/client/dashboard_reads.h"
#include "database/client/pulse_mark.h"
#include "database/client/pulse_sender.h"
#include "database/client/rehearsal.h"
#include "database/client/route.h"
#include "database/client/write_plan.h"

/* The lease statement under way. */
struct client_lease_op {
    bool active;
    bool sent;          /* false: waits for its connection */
    bool submit_failed; /* submitting failed: client_dispatch() reports it */
    bool is_write, causal;
    enum { HEDGE_NONE, HEDGE_ARMED, HEDGE_SENT } hedge;
    uint32_t id;
    enum client_connection_role role;
    struct write_plan write;
    char sql[WORKER_SQL_MAX + 1];
};

struct client {
    struct client_config config;
    client_callback callback;
    void *userdata;
    int epoll_fd, wake_fd, hedge_fd;
    struct route route;
    struct controller_node controller_node;
    struct client_lease_op op;
    bool outcome_unknown; /* the outcome of the last lease statement is unknown */
    struct background_queue background;
    struct dashboard_reads dashboard_reads;
    struct pulse_sender pulse_sender;
    struct pulse_mark pulse_mark;
    struct rehearsal rehearsal;
    enum schema_age schema_age; /* as the background connection has last read it */
    bool lacks_selftest;        /* `galera-lease selftest` must pass on this cluster, and has not (R21) */
    uint64_t selftest_read_ns;
};

static inline void client_wake(struct client *client)
{
    eventfd_write(client->wake_fd, 1);
}
