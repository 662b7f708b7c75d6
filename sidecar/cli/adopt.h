#pragma once
/*
 * A controller that runs without a lease is taken over as it is: on the first host that is enabled.
 *
 * The lease is claimed for this member, and the state file says so. The sidecar that is started then goes on
 * with it as after a restart (R7), and leaves the controller alone. The process itself knows of its epoch
 * only from its next start on.
 *
 * Only a free lease is claimed, and only while no other member lives. Else, and whenever something fails, the
 * sidecar stops the controller as it starts, and one of the members starts it.
 */
#include <stdbool.h>

#include "config/config.h"
#include "cli/cli.h"

struct adoption {
    struct lease_version version; /* what the claim wrote */
    uint64_t epoch;
};

/* False, after a line on stdout that says why not. The sidecar must start at once after it. */
bool adopt(const struct cli_options *options, const struct config *config, struct adoption *ret);

/* The sidecar did not start: nobody renews what was claimed. */
void adopt_give_back(const struct cli_options *options, const struct config *config,
                     const struct adoption *adoption);
