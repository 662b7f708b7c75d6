#pragma once
/* Notices a configuration that was edited after `enable` had sandboxed the sidecar's unit. */
#include <stdbool.h>

#include "config/config.h"

/* Logs what does not fit the sandbox. False: the sidecar must not start. True outside of a sandbox. */
bool confinement_allows_config(const struct config *config);
