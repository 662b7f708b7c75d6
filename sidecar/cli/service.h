#pragma once
/* Manages the sidecar's service. */
#include "config/config.h"
#include "cli/cli.h"

#define SERVICE_FOLDER "/etc/galera-lease/"

/* The configuration that the service reads, and the service's name. CLI_OK, or an exit code after a line on
 * stderr. */
int service_config(const struct cli_options *options, bool verify_hooks, struct config *ret, char *service,
                   size_t size);

/*
 * Prints a systemctl command and runs it, unless --dry-run. @more: an option, or NULL. CLI_OK or CLI_FAILED.
 */
int service_manage(const struct cli_options *options, const char *verb, const char *more, const char *unit);

bool service_is_active(const char *unit);

/* Also makes its directory. False after a line on stderr. */
bool service_write_file(const char *path, const char *text);

/* Links the sidecar's unit if it is in a prefix that systemd does not search. CLI_OK or CLI_FAILED. */
int service_link(const struct cli_options *options, const char *service);

/*
 * Keeps needrestart from restarting the services after a library upgrade: that would move the controller.
 * @units: the list of the controller's units.
 */
void service_spare(const struct config *config, const char *units);
void service_spare_no_more(const struct config *config);
