#pragma once
/* Waits for the outcome of a request and prints it. Moves to another endpoint if one stops answering. */
#include <stdbool.h>
#include <stdint.h>

#include "cli/cli.h"

struct outcome_wait {
    const struct cli_options *options;
    struct config *config; /* its endpoints change their order */
    struct blocking **db;
    uint64_t request_id;
    uint64_t requested_ns, until_ns;  /* CLOCK_BOOTTIME */
    const struct action_spec *action; /* if it stops the controller, also wait for the next one */
};

/* The exit code. */
int outcome_await(const struct outcome_wait *wait);

/* For --no-wait: only reports that the request is written. */
int outcome_print_pending(const struct cli_options *options, uint64_t request);
