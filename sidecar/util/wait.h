#pragma once
/*
 * How a verb waits for something on this host. It blocks, so the sidecar's loop must not use it.
 *
 *     struct wait wait = wait_for(limit_ns, POLL_NS);
 *
 *     while (!is_done())
 *         if (!wait_again(&wait))
 *             return CLI_TIMEOUT;
 *
 * A handled signal shortens one pause, but does not end the wait.
 */

#include "util/clocks.h"

struct wait {
    uint64_t until_ns; /* the deadline, on clocks_boot_ns(). The caller may move it */
    uint64_t step_ns;  /* the pause between two tries */
};

/* The last pause ends at the deadline, and a try follows it. */
struct wait wait_for(uint64_t limit_ns, uint64_t step_ns);
struct wait wait_until(uint64_t until_ns, uint64_t step_ns);

/* Pauses before the next try. False: the time is over, so do not try again. */
bool wait_again(const struct wait *wait);

bool wait_is_over(const struct wait *wait);

/* A pause without a deadline, such as the time between two readings. */
void wait_pause(uint64_t ns);
