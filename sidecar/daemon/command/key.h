#pragma once
/*
 * The key of `run --once` and `--once-per` (R38.6). It is read before the first claim, and whenever the lease
 * changes hands. Once the lease is ours, it is taken, and the start waits until a causal read shows that.
 *
 * All functions do nothing for a sidecar without a key.
 */
#include "daemon/context.h"
#include "database/sql/run_key.h"

struct key {
    struct context *ctx;

    struct once_outcome verdict; /* its `end`, or its cause, says why the command must not start */
    bool is_ours;
    bool may_be_ours; /* we have tried to take it */
    bool is_reading, read_again;
    unsigned writes;      /* that have no answer yet */
    uint64_t pause_ns;    /* before the next read */
    uint64_t ended_epoch; /* all epochs up to this one had ended when the last read was sent */
    uint64_t taken_epoch;
    uint64_t abandoned_ns; /* since then reads show a key without a result, whose epoch has ended */
};

/* Call at the start, and when a read has shown another holder, or none. */
void key_read(struct key *key);

/* Call when the lease is ours. */
void key_take(struct key *key);

/* Must the start still wait? */
bool key_delays_start(const struct key *key);

/* Why the command must not start; NULL: it may, or that is not known yet. */
const struct once_outcome *key_verdict(const struct key *key);

/* Stores what has become of our run. RUN_KEY_FREE only with a proof that the command has not started. */
void key_store(struct key *key, enum run_key_state state, unsigned status);

static inline bool key_is_stored(const struct key *key)
{
    return key->writes == 0;
}
