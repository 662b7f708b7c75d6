#pragma once
/*
 * The wait of a command for its lease (R38.8): its place in the queue, and the reasons to give up.
 *
 * A member that gets listed takes a *ticket*, and publishes it as its priority: one less than that of the
 * last member that waits. So the first to come has the highest.
 *
 * All functions do nothing for a sidecar that has a controller.
 */
#include "daemon/context.h"
#include "database/sql/rows.h"

struct turn {
    struct context *ctx;
    struct {
        const struct errors *errors;
        struct key *key;
        struct members *members;
        struct once *once;
        const struct why_not_sources *why_not;
    } uses;

    uint32_t ticket; /* 0: none yet */
    uint32_t ahead;
    uint64_t began_ns;
    uint64_t first_read_ns;    /* of the lease row; 0: none has come */
    struct lease_version seen; /* in the last read */
    bool holder_lives;         /* we have seen a claim, a renewal or a pulse */
    bool has_told_user, node_was_silent;
    uint64_t unable_since_ns; /* since then this host is the obstacle; 0: it is not */
};

void turn_init(struct turn *turn);

/* Call before the core gets the members. False: the lease has a controller, so it must not get them (R38.2).
 */
bool turn_take_members(struct turn *turn);

/* Call when the member gets listed, before its first heartbeat. */
void turn_take_ticket(struct turn *turn);

/* Call for each answer of the database, and after each callback of the loop. */
void turn_take_answer(struct turn *turn, const struct client_answer *answer);
void turn_update(struct turn *turn);

/* Call when the state file could not be written. */
void turn_take_save_error(struct turn *turn, int error);

/* The priority to publish, if the core has @own. */
static inline uint32_t turn_priority(const struct turn *turn, uint32_t own)
{
    return own != 0 && turn->ticket != 0 ? turn->ticket : own;
}
