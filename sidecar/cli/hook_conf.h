#pragma once
/* Lets hooks check their own configuration files. */
#include "config/config.h"

/* Runs each hook that supports this. Adds non-fatal errors, or warnings if a file does not exist yet. */
void hook_conf_verify(const struct config *config, struct config_errors *errors);
