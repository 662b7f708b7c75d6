#pragma once
/* What enable checks about the tracked units (R26). */
#include "cli/setup/units.h"

/*
 * Refuses what could never work, and warns of a unit that is down. CLI_OK, or an
 * exit code after a message on stderr.
 */
int enable_tracking_verify(const struct cli_options *options, const struct config *config,
                           bool is_first_host);
