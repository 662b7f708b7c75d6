#pragma once
/*
 * A poller repeats one check in its own thread, so the check may take any time. A descriptor tells the loop
 * about new answers. Only the newest answer counts.
 */
#include <stdint.h>

#include "util/problem.h"

#define POLLER_TEXT_MAX 1023

struct poller_result {
    bool ok;
    uint64_t tag;                   /* set by the check: what it checked */
    char text[POLLER_TEXT_MAX + 1]; /* the reason for a failure, or the result */
    struct problem problem;         /* instead of @text, for a failure with a remedy */
    uint64_t took_ns;               /* filled in by the poller */
};

/* Runs in the poller's thread. @ret_result is zeroed. */
typedef void (*poller_check_fn)(void *userdata, struct poller_result *ret_result);

struct poller;

/* Runs @check at once and then every @interval_ns, counted from the end of the last run. */
int poller_new(poller_check_fn check, void *userdata, uint64_t interval_ns, struct poller **ret);

/* Readable when there is an answer. */
int poller_fd(const struct poller *poller);

/* The newest answer that was not taken yet; false: none. Never waits. */
bool poller_take_result(struct poller *poller, struct poller_result *ret_result);

/* True: ended and freed. False: the thread hangs in a check, and stays until the process exits. */
bool poller_stop_and_free(struct poller *poller, uint64_t timeout_ns);
