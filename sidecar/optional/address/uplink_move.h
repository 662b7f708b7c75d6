#pragma once
/* When a leader hands over because its neighbours do not answer (R27). Pure. */
#include <stdint.h>

/* One comparison of the leader with the follower that would take over. */
struct uplink_comparison {
    uint64_t now_ns;
    uint32_t round;     /* see uplink_report.silent_rounds */
    uint64_t follower;  /* identifies the follower; 0: no follower is better than the leader */
    uint64_t heartbeat; /* of that follower */
    bool blocked;       /* a hold or a write stall forbids a handover now */
};

/* Begins as zero. */
struct uplink_move {
    struct uplink_comparison first; /* the first of the comparisons in a row that found this follower */
    uint64_t moved_ns;
    unsigned moves;
};

/*
 * Does the follower get answers in a network where the leader gets none? It must also have no silent network
 * that is not silent for the leader.
 */
bool uplink_is_better(uint64_t leader_silent, uint64_t follower_answered, uint64_t follower_silent);

/* True: hand over now. */
bool uplink_move_decide(struct uplink_move *move, const struct uplink_comparison *comparison);
