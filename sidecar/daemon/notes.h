#pragma once
/* Passes the core's notes on: to the log, the history, the metrics and the notifications. */
#include <stdbool.h>
#include <stdint.h>

#include "lease/core/lease.h"

struct sidecar;

void report_note(struct sidecar *sidecar, const struct lease_command *command);

/* Raises the alarm for a rogue controller that the core has not seen (daemon/controller/escapes.h). */
void report_rogue_if_due(struct sidecar *sidecar);
void report_exit(const struct sidecar *sidecar);
