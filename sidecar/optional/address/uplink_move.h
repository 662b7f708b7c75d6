#pragma once
/* When a leader hands over because its neighbours do not answer (R27). Pure. */
#include <stdbool.h>
#include <stdint.h>

/* One comparison of the leader with the follower that would take over. */
struct uplink_comparison {
    uint64_t now_ns;
    uint32_t round;     /* see uplink_report.silent_rounds */
    uint64_t follower;  /* identifies it; 0: none is better */
    uint64_t heartbeat; /* of that follower */
    bool blocked;       /* by a hold or a write stall */
};

/* Begins as zero. */
struct uplink_move {
    struct uplink_comparison first; /* since then, each comparison has found that follower */
    uint64_t moved_ns;
    unsigned moves;
};

/* Is the follower answered in a network that is silent for the leader, and silent in no other one? */
bool uplink_is_better(uint64_t leader_silent, uint64_t follower_answered, uint64_t follower_silent);

/* True: hand over now. */
bool uplink_move_decide(struct uplink_move *move, const struct uplink_comparison *comparison);
