#pragma once
/*
 * Which configurations fit the sandbox of the sidecar's unit (cli/sandbox.h). Every child of the sidecar
 * inherits the sandbox, and we know the needs of the shipped programs only.
 */
#include <stdbool.h>

#include "config/config.h"

#define SANDBOX_VARIABLE "GALERA_LEASE_SANDBOX" /* the drop-in sets it for the sidecar */

/* The first option with a custom program that starts, stops or checks the controller. NULL: none. */
const char *sandbox_custom_driver_option(const struct config *config);

/* The same, but the precheck and notify hooks count, too. */
const char *sandbox_any_custom_option(const struct config *config);

/* Is run_dir or state_dir in /usr, /etc or /boot? Then the sandbox must leave those writable. */
bool sandbox_needs_system_write(const struct config *config);
