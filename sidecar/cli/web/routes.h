#pragma once
/*
 * The routes of the front (front.h).
 *
 *   /              the overview (overview.html), and /status.json, its data
 *   /metrics       those of all leases
 *   /NAME/...      the routes of one lease (optional/web/http/handler.h), which its relay answers
 */
#include "cli/web/front.h"
#include "optional/web/http/handler.h"

struct route {
    struct front_message lease;
    int fd;          /* to its relay; -1: none */
    bool owes_reply; /* the relay has not answered in time. It is not asked again until it has */
    /* Of a lease for commands, as last read. NULL: that has failed. */
    char *status, *metrics;
    uint64_t read_ns;
};

/* It begins as zero. */
struct routes {
    char url[REDIRECT_URL_MAX], host[LEASE_NAME_MAX + 1];
    struct route *list; /* in the order of their names */
    size_t count;
    uint64_t read_wanted_ns;
    bool wants_read;
};

/* Takes @fd. */
void routes_apply(struct routes *routes, const struct front_message *message, const char *text, int fd);

/* As http_handler_fn. It waits for a relay only if that has answered its last request. */
bool routes_respond(struct routes *routes, const char *path, struct handler_reply *reply);

/* True: the leases for commands should be read now. */
bool routes_claim_read(struct routes *routes);
