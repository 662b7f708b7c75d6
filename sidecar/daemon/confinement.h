#pragma once
/* Notices a configuration that was edited after `enable` had sandboxed the sidecar's unit. */
#include <stdbool.h>

#include "config/config.h"

/* Logs what does not fit the sandbox. False: the sidecar must not start. True outside of a sandbox. */
bool confinement_allows_config(const struct config *config);

struct sidecar;

/*
 * Once a second. Only a new start of the unit gets its new sandbox. A follower can end at no cost. A holder
 * ends only if its start cannot write the synced files.
 */
void confinement_restart_if_due(struct sidecar *sidecar);
