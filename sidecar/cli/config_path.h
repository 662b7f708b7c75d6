#pragma once
/* Where this host's leases have their configurations. */
#include <glob.h>

#include "cli/cli.h"
#include "util/cleanup.h"

/* The configuration without --config and --lease: the only one in /etc/galera-lease. Otherwise empty. */
void config_path_find_default(char ret[CONFIG_PATH_MAX]);

/* Says why there is no default configuration, and what to do. @verb may be NULL. */
void config_path_print_missing(const char *verb, bool takes_all);

/* If --lease names no file, replaces @path by that of this host's sidecar of that lease, if there is one. */
void config_path_follow_sidecar(char path[CONFIG_PATH_MAX]);

/* Has /etc/galera-lease more than one configuration? */
bool config_path_has_several(void);

/* True if the options name a lease that has no configuration yet. */
bool config_path_is_of_new_lease(const struct cli_options *options, char ret_name[CONFIG_PATH_MAX]);

/* ---------------------------------------------------------------- the other leases */

struct other_lease {
    const char *path;
    /* Of a faulty file: what could be read. It still reserves its units and addresses. */
    struct config config;
    bool is_valid;

    const char *own_path;
    glob_t found;
    size_t next;
};

bool other_lease_next(struct other_lease *other);
void other_lease_deinit(struct other_lease *other);

/* Loads each configuration of this host but the one at @except. */
// NOLINTBEGIN(bugprone-macro-parentheses): it declares @other
#define OTHER_LEASE_FOREACH(other, except)                                                                   \
    for (_cleanup_(other_lease_deinit) struct other_lease other = {.own_path = (except)};                    \
         other_lease_next(&other);)
// NOLINTEND(bugprone-macro-parentheses)
