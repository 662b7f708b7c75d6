#pragma once
/*
 * Lengthens timeouts and pauses while the nodes are overloaded. A login loads a node more than ten statements
 * do. So a member that replaces slow connections makes the nodes slower, and then no login ends in time.
 *
 * A plain read waits for no lock and no other node. If it is answered late, the node is alive but overloaded.
 * The same holds if two writes in a row commit late. A dead node, a cut network and a write stall give no
 * such answers, so their time-outs stay short.
 *
 * Thread: the loop's.
 */
#include "database/client/route.h"

/* Learns from each result how long statements take. */
void route_slow_record_result(struct route *route, const struct worker_result *result);

/*
 * How much longer time-outs and the pauses between tests are, because the nodes answer slowly. It is 0 while
 * a round trip takes at most 1/16 of the normal time-out (silence_ns), and never exceeds three such
 * time-outs.
 */
uint64_t route_slow_extra_ns(const struct route *route);

/* The time after which a silent connection is given up. */
uint64_t route_slow_timeout_ns(const struct route *route);

/*
 * For how long a busy connection has had no answer, as of the last tick. During a login, each answered step
 * restarts this time.
 */
uint64_t route_slow_silence_ns(const struct route *route, const struct route_connection *c);

/*
 * What is added to the pause between two heartbeats. The pause is also long while our writes hang, because
 * then either the nodes are overloaded and only commits are slow, or writes are stalled and a heartbeat would
 * not arrive anyway.
 */
uint64_t route_slow_pause_ns(const struct route *route);

/* @hangs true: a background write has timed out. False: the lease row has changed, so writes commit. */
void route_slow_set_write_hangs(struct route *route, bool hangs);
