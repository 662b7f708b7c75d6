#pragma once
/* Reads the member table, which has each member's heartbeat. */
#include <stdint.h>

#include "daemon/context.h"
#include "database/client/client.h"

struct members {
    struct context *ctx;
    struct {
        const struct http_child *http_child;
        struct monitors *monitors;
    } uses;

    char duplicate_address[ROWS_ADDRESS_MAX + 1]; /* the address of another sidecar with our name (R10) */
    bool read_causally; /* another sidecar may have our name: only a causal read can tell */
    bool read_failed;   /* the last read of the member table */
};

static inline bool members_read_has_failed(const struct members *members)
{
    return members->read_failed;
}

void members_read(struct members *members);
/*
 * Handles a read of the member table. Returns false if the list shows another sidecar with our name, but may
 * be stale. Do not pass it to lease_step() then: this function has started a causal read.
 */
bool members_accept_list(struct members *members, const struct client_answer *answer);

/*
 * Call it after lease_step() has handled @answer. Records when we last saw a change of each heartbeat, and of
 * the lease row. The command-line tool and the dashboard read these times.
 */
void members_record_sightings(struct members *members, const struct client_answer *answer);

/* ---------------------------------------------------------------- accessors for other files */

static inline const char *members_duplicate_address(const struct members *members)
{
    return members->duplicate_address;
}
