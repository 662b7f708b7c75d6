#pragma once
/* The end of enable's output: this host's role, and the next step. Each command names its lease. */
#include "cli/membership.h"

struct enable_result {
    const struct config *config;
    const struct membership *lease; /* as it was before the plan */
    const char *key_file;           /* set if this run has added synced paths */
    const char *added;              /* the options that this run has added to the configuration */
    bool is_first_host, started_sidecar;
};

void enable_result_print(const struct enable_result *result);
void enable_result_print_unchanged(const struct config *config);
