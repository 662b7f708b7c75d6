#pragma once
/*
 * Freezes the controller briefly when the sync worker asks for it, so that the worker can read the files
 * while they do not change. Ends each such pause within its time limit (R23).
 */
#include "daemon/context.h"
#include "optional/files/pause.h"

struct pauses {
    struct context *ctx;
    struct {
        struct errors *errors;
        struct guardian_link *guardian;
    } uses;

    int socket_fd;          /* to the worker */
    uint64_t began_ns;      /* 0: the controller is not paused */
    uint64_t allowed_ns;    /* when the next pause may begin */
    struct sync_pause last; /* the answer to the worker */
};

/* Returns the worker's end of a new socket, or a negative errno. */
int pauses_connect(struct pauses *pauses);
void pauses_disconnect(struct pauses *pauses);

/*
 * Thaws the controller if a stop or handover has begun, or if the guardian, which thaws it when the sidecar
 * hangs, is gone. Call after each step of the core.
 */
void pauses_update(struct pauses *pauses);

static inline void pauses_init(struct pauses *pauses)
{
    pauses->socket_fd = -1;
}
