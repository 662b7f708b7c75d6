#pragma once
/* Performs the commands that lease_step() has returned. That function makes all decisions. */
#include "daemon/wiring.h"

void execute_commands(struct sidecar *sidecar, const struct lease_commands *commands);
