#include "optional/address/uplink_move.h"

#include "util/clocks.h"
#include "util/macro.h"

#define MORE_ROUNDS    2
#define FIRST_PAUSE_NS (30 * NS_PER_S)
#define DOUBLINGS_MAX  6
#define FORGET_NS      (3600 * NS_PER_S)

bool uplink_is_better(uint64_t leader_silent, uint64_t follower_answered, uint64_t follower_silent)
{
    return (follower_answered & leader_silent) != 0 && (follower_silent & ~leader_silent) == 0;
}

static uint64_t pause_ns(const struct uplink_move *m)
{
    return m->moves == 0 ? 0 : FIRST_PAUSE_NS << min_u64(m->moves - 1, DOUBLINGS_MAX);
}

/*
 * Hands over only after a new heartbeat of the follower. If a shared gateway fails, the follower may look
 * better just because its row is older than the fault. A follower publishes a miss before its next heartbeat,
 * so a new heartbeat rules that out.
 */
bool uplink_move_decide(struct uplink_move *m, const struct uplink_comparison *c)
{
    if (c->follower != m->first.follower || c->round < m->first.round || c->blocked)
        m->first = *c;
    if (c->now_ns - m->moved_ns >= FORGET_NS)
        m->moves = 0;
    if (c->follower == 0 || c->round < m->first.round + MORE_ROUNDS || c->heartbeat <= m->first.heartbeat)
        return false;
    if (c->now_ns - m->moved_ns < pause_ns(m))
        return false;
    *m = (struct uplink_move){.moved_ns = c->now_ns, .moves = m->moves + 1};
    return true;
}
