#pragma once
/*
 * Prints the effective configuration: every option with its value and origin, and the derived times. The text
 * is itself a valid configuration, with the defaults as comments.
 */
#include <stdio.h>

#include "config/config.h"

/* @whole false: the configuration was refused; its times only. 0, or -1: the output cannot be written. */
int print_config_text(const struct config *config, bool valid, FILE *out);
int print_config_json(const struct config *config, bool valid, FILE *out);
