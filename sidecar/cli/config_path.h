#pragma once
/* Where this host's leases have their configurations. */
#include "cli/cli.h"

/* The configuration without --config and --lease: the only one in /etc/galera-lease. Otherwise empty. */
void config_path_find_default(char ret[CONFIG_PATH_MAX]);

/* Says why there is no default configuration, and what to do. @verb may be NULL. */
void config_path_print_missing(const char *verb);

/* True if the options name a lease that has no configuration yet. */
bool config_path_is_of_new_lease(const struct cli_options *options, char ret_name[CONFIG_PATH_MAX]);
