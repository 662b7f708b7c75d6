#pragma once
/* Lets hooks check their own configuration files. */
#include "config/config.h"

/*
 * Runs each hook of @config that supports this. Adds problems to @errors as flaws, or as warnings if a file
 * does not exist yet.
 */
void hook_conf_check(const struct config *config, struct config_errors *errors);
