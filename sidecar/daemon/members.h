#pragma once
/* The member table: writes this member's heartbeat, and reads those of the others. */
#include <stdbool.h>
#include <stdint.h>

#include "database/client/client.h"

struct sidecar;

struct members {
    uint64_t heartbeat;
    uint32_t priority;     /* in the last heartbeat */
    bool ready;            /* the last heartbeat said that this member could take over in time */
    bool awaits_package;   /* the last heartbeat said that this member waits for a package (R25) */
    bool watches;          /* the last heartbeat had ROWS_REASON_WATCHES */
    uint64_t exchanged_ns; /* the last routine heartbeat and read */
    char duplicate_address[ROWS_ADDRESS_MAX + 1]; /* the address of another sidecar with our name (R10) */
    bool read_causally; /* another sidecar may have our name: only a causal read can tell */
};

void members_exchange(struct sidecar *sidecar); /* each heartbeat interval */
void members_send_heartbeat(struct sidecar *sidecar);
void members_announce_priority(struct sidecar *sidecar); /* after the steps of the core */
void members_read(struct sidecar *sidecar);
/* Takes a member list. False: the core must not get it, and a causal read follows. */
bool members_accept_list(struct sidecar *sidecar, const struct client_answer *answer);

/*
 * Call it after the core has handled @answer. Tells the verbs and the dashboard when we saw the heartbeats
 * and the lease change.
 */
void members_record_sightings(struct sidecar *sidecar, const struct client_answer *answer);

/* ---------------------------------------------------------------- for the other parts */

static inline const char *members_duplicate_address(const struct members *members)
{
    return members->duplicate_address;
}
