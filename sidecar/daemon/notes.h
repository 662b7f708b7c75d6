#pragma once
/* Passes the core's notes on: to the log, the history, the metrics and the notifications. */
#include "daemon/wiring.h"

void notes_apply(struct sidecar *sidecar, const struct lease_command *command);

/* Raises the alarm for a rogue controller that the core has not seen (daemon/controller/escapes.h). */
void notes_raise_rogue_if_due(struct sidecar *sidecar);
void notes_log_exit(const struct sidecar *sidecar);
