#pragma once
/* The sidecar as a service, and the controller's own systemd unit in its hands. */
#include "config/config.h"
#include "cli/cli.h"

#define SERVICE_FOLDER "/etc/galera-lease/"

/* The configuration that the service reads, and the service's name. CLI_OK, or an exit code after a line on
 * stderr. */
int service_config(const struct cli_options *options, bool verify_hooks, struct config *ret, char *service,
                   size_t size);

/* Says it, then does it, unless --dry-run. @more: an option, or NULL. CLI_OK or CLI_FAILED. */
int service_manage(const struct cli_options *options, const char *verb, const char *more, const char *unit);

bool service_is_active(const char *unit);

/* Has it a file of its own? A drop-in alone makes no unit. */
bool service_is_installed(const char *unit);

/* Links the sidecar's unit if it is in a prefix that systemd does not search. CLI_OK or CLI_FAILED. */
int service_link(const struct cli_options *options, const char *service);

/* After an upgrade of a library needrestart restarts what uses it: here that would move the controller.
 * @unit: the controller's, or NULL. */
void service_spare(const struct config *config, const char *unit);
void service_spare_no_more(const struct config *config);

/* "cmon" is cmon.service. False: it is no unit's name. */
bool service_unit(const char *given, char *buf, size_t size);

/*
 * The drop-in is what keeps the unit stopped where this member does not lead (proc/unit.h). So it comes first
 * when the lease takes over, and goes last. CLI_OK or CLI_FAILED.
 */
int service_take(const struct cli_options *options, const struct config *config, const char *unit);
int service_give_back(const struct cli_options *options, const char *unit);
