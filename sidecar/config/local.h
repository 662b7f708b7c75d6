#pragma once
/* This host's address, if the option `address` is a network. */
#include "config/config.h"

/*
 * Keeps @address while this host has it. Otherwise replaces it by this host's first address in @network that
 * is not a floating IP, or by "". If the interfaces cannot be read, @address stays. May block
 * (optional/address/interfaces.h).
 */
void config_find_address(const char *network, const struct floating_ip_list *floating, const char *run_dir,
                         char address[CONFIG_TEXT_MAX]);
