#pragma once
/* The answer of a probe. Only CONTROLLER_STOPPED allows another host to start. */

/* In rising order: the state of several parts is their maximum. */
enum controller_state {
    CONTROLLER_STOPPED, /* nothing is left, and nothing can start */
    CONTROLLER_UNKNOWN,
    CONTROLLER_RUNNING, /* something is left; the controller need not be healthy */
};

static inline enum controller_state controller_state_max(enum controller_state a, enum controller_state b)
{
    return a > b ? a : b;
}
