#pragma once
/*
 * The first host that is enabled takes over a controller that runs without a lease, and does not restart it.
 *
 * adopt() claims the lease for this member and writes the state file. The new sidecar then resumes the lease
 * as after a restart (R7), and leaves the controller running. The controller learns its epoch only at its
 * next start.
 *
 * The lease must be free, and no other member may be alive. Otherwise, or after any failure, the starting
 * sidecar stops the controller, and the elected member starts it again.
 */
#include <stdbool.h>

#include "config/config.h"
#include "cli/cli.h"

struct adoption {
    struct lease_version version; /* what the claim wrote */
    uint64_t epoch;
};

/* On failure, prints the reason on stdout and returns false. On success, start the sidecar at once. */
bool adopt(const struct cli_options *options, const struct config *config, struct adoption *ret);

/* Releases the claimed lease when the sidecar did not start. */
void adopt_give_back(const struct cli_options *options, const struct config *config,
                     const struct adoption *adoption);
