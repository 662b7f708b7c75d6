#pragma once
/* Begins the sidecar's end: on a signal, or because systemd is found to be shutting down (R9.12). */
#include "util/work.h"

#include "daemon/context.h"

struct shutdown {
    struct context *ctx;

    bool restarts;         /* the sidecar is ending, so that systemd restarts it */
    struct work *question; /* to systemd */
};

/* Watches SIGTERM and SIGINT. Returns 0 or -errno. */
int shutdown_init(struct shutdown *shutdown);

/* systemd is about to stop this sidecar. Hands over now, without waiting for its signal. */
void shutdown_follow_systemd(struct shutdown *shutdown);

/* Ends the sidecar with a failure, so that systemd starts it again. */
void shutdown_for_restart(struct shutdown *shutdown);

/* Asks systemd while the core waits for that. Call it after the core's steps. */
void shutdown_update(struct shutdown *shutdown);

static inline bool shutdown_restarts(const struct shutdown *shutdown)
{
    return shutdown->restarts;
}
