#pragma once
/* What this sidecar knows about a write stall, for its status, HTTP and the log. It decides nothing. */
#include "daemon/context.h"
#include "database/facts/freshness.h"

struct client_answer;

#define STALL_LOG_REPEAT_NS (600 * LEASE_NS_PER_S)

struct stall_status {
    struct context *ctx;

    uint64_t written_fast_ns;          /* when one of our writes last ended with no sign of a stall */
    uint64_t holder_heartbeat_slow_ns; /* the holder's last heartbeat as leader; 0: none */
    uint64_t began_fast_ns;            /* when the last stall began in which we held the lease */
    uint64_t logged_fast_ns;           /* when the current stall was last logged; 0: not yet */
    bool holder_pulsing;               /* the holder leads by pulses (R15), as last reported in the status */
};

/* Records when our writes last got through. Call after the core has handled @answer. */
void stall_status_track_writes(struct stall_status *stall_status, const struct client_answer *answer);
void stall_status_track_holder(struct stall_status *stall_status);
void stall_status_update(struct stall_status *stall_status);

struct freshness stall_status_freshness(const struct stall_status *stall_status);

/* When we last saw a renewal, a pulse or a heartbeat of the holder. Compare it with lease.now.slow_ns. */
uint64_t stall_status_holder_seen_ns(const struct stall_status *stall_status);

/* Could a write stall have caused this database error? */
bool stall_status_is_stall_error(unsigned error);

/* ---------------------------------------------------------------- accessors for other files */

static inline uint64_t stall_status_began_fast_ns(const struct stall_status *status)
{
    return status->began_fast_ns;
}

static inline uint64_t stall_status_written_fast_ns(const struct stall_status *status)
{
    return status->written_fast_ns;
}
