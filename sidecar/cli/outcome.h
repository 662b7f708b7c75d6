#pragma once
/* What came of a request: waits for it, through another endpoint where one falls silent, and prints it. */
#include <stdbool.h>
#include <stdint.h>

#include "cli/cli.h"

struct outcome_wait {
    const struct cli_options *options;
    struct config *config; /* its endpoints change their order */
    struct blocking **db;
    uint64_t request;
    uint64_t asked_ns, until_ns; /* CLOCK_BOOTTIME */
    bool successor;              /* of a step-down or switchover: wait until somebody leads, too */
};

/* The exit code. */
int outcome_await(const struct outcome_wait *wait);

/* For --no-wait: only that the request is written. */
int outcome_leave(const struct cli_options *options, uint64_t request);
