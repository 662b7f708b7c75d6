#pragma once
/* Manages the sidecar's service, and puts the controller's systemd unit under the sidecar's control. */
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

/* Does the unit file exist? A drop-in alone is not a unit. */
bool service_is_installed(const char *unit);

/* Links the sidecar's unit if it is in a prefix that systemd does not search. CLI_OK or CLI_FAILED. */
int service_link(const struct cli_options *options, const char *service);

/*
 * Keeps needrestart from restarting the services after a library upgrade: that would move the controller.
 * @unit: the controller's unit, or NULL.
 */
void service_spare(const struct config *config, const char *unit);
void service_spare_no_more(const struct config *config);

/* Turns "cmon" into cmon.service. False: not a valid unit name. */
bool service_unit(const char *given, char *buf, size_t size);

/*
 * The drop-in keeps the unit stopped while this member does not lead (controller/unit.h). So it is installed first
 * and removed last. Both return CLI_OK or CLI_FAILED.
 */
int service_take(const struct cli_options *options, const struct config *config, const char *unit);
int service_give_back(const struct cli_options *options, const char *unit);
