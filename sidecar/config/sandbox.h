#pragma once
/*
 * Which configurations fit the sandbox of the sidecar's unit (cli/sandbox.h). Every child of the sidecar
 * inherits the sandbox, and we know the needs of the shipped programs only.
 */
#include <limits.h>

#include "config/config.h"

#define SANDBOX_VARIABLE "GALERA_LEASE_SANDBOX" /* the drop-in sets it for the sidecar */

/* A drop-in for the sidecar's unit. `enable` writes it for each lease with synced paths. %s: the lease. */
#define SANDBOX_MOUNTS_PATH "/etc/systemd/system/galera-lease@%s.service.d/mounts.conf"

/* The first option with a custom program that starts, stops or checks the controller. NULL: none. */
const char *sandbox_custom_driver_option(const struct config *config);

/* The same, but the precheck and notify hooks count, too. */
const char *sandbox_any_custom_option(const struct config *config);

/* Is run_dir or state_dir in /usr, /etc or /boot? Then the sandbox must leave those writable. */
bool sandbox_needs_system_write(const struct config *config);

/* What ProtectSystem=full makes read-only. */
#define SANDBOX_SYSTEM_DIRECTORIES "/usr", "/etc", "/boot", "/efi"

/* Resolves the links in as much of @path as exists, and keeps the rest. Returns @ret. */
const char *sandbox_resolve(const char *path, char ret[PATH_MAX]);

/* The system directories that must stay writable, because file sync creates and renames entries in them. */
struct sandbox_directories {
    size_t count;
    char path[2 * CONFIG_LIST_MAX][PATH_MAX];
};

void sandbox_list_sync_directories(const struct config *config, struct sandbox_directories *ret);
