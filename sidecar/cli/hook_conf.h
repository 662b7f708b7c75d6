#pragma once
/* Hooks that have a configuration of their own look at it themselves. */
#include "config/config.h"

/* Asks each hook of @config that says it can. Adds what is wrong to @errors: flaws, or warnings where a file
 * is not there yet. */
void hook_conf_look(const struct config *config, struct config_errors *errors);
