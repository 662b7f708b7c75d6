#pragma once
/* Begins the sidecar's end: on a signal, or because systemd is found to be shutting down (R9.12). */
#include <stdint.h>

struct sidecar;

struct shutdown {
    int fd;               /* an eventfd with the answer of the thread */
    bool asking;          /* that thread runs */
    uint64_t deadline_ns; /* for its question */
};

/* Watches SIGTERM and SIGINT. Returns 0 or -errno. */
int shutdown_init(struct sidecar *sidecar);

/* systemd is about to stop this sidecar. Hands over now, without waiting for its signal. */
void shutdown_follow_systemd(struct sidecar *sidecar);

/* Asks systemd while the core waits for that. Call it after the core's steps. */
void shutdown_update(struct sidecar *sidecar);
