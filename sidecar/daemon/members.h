#pragma once
/* The member table: writes this member's heartbeat, and reads those of the others. */
#include <stdint.h>

#include "database/client/client.h"

struct sidecar;

struct members {
    uint64_t heartbeat;
    uint32_t priority; /* in the last heartbeat */
    bool ready;        /* the last heartbeat said that we could take over within the failover limit */
    /* The last heartbeat said that this member waits for an upgrade of the controller's package (R25). */
    bool awaits_package;
    /* The last heartbeat said that this member must wait before it may take a free lease (R4.3). */
    bool watches;
    uint64_t exchanged_ns;                        /* the last routine heartbeat and read */
    char duplicate_address[ROWS_ADDRESS_MAX + 1]; /* the address of another sidecar with our name (R10) */
    bool read_causally; /* another sidecar may have our name: only a causal read can tell */
    bool read_failed;   /* the last read of the member table */
};

static inline bool members_read_has_failed(const struct members *members)
{
    return members->read_failed;
}

/* Sends our heartbeat, and reads the member table. Call once in each heartbeat interval. */
void members_exchange(struct sidecar *sidecar);
void members_send_heartbeat(struct sidecar *sidecar);
/* Asks for a heartbeat now if our priority or readiness has changed. Call after lease_step(). */
void members_announce_priority(struct sidecar *sidecar);
void members_read(struct sidecar *sidecar);
/*
 * Handles a read of the member table. Returns false if the list shows another sidecar with our name, but may
 * be stale. Do not pass it to lease_step() then: this function has started a causal read.
 */
bool members_accept_list(struct sidecar *sidecar, const struct client_answer *answer);

/*
 * Call it after lease_step() has handled @answer. Records when we last saw a change of each heartbeat, and of
 * the lease row. The command-line tool and the dashboard read these times.
 */
void members_record_sightings(struct sidecar *sidecar, const struct client_answer *answer);

/* ---------------------------------------------------------------- accessors for other files */

static inline const char *members_duplicate_address(const struct members *members)
{
    return members->duplicate_address;
}
