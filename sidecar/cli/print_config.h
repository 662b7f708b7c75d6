#pragma once
/*
 * Prints the effective configuration: every option with its value and origin, and the derived times. The text
 * is itself a valid configuration, with the defaults as comments.
 */
#include <stdio.h>

#include "config/config.h"
#include "config/options.h"

/* @valid false: prints only the times of a refused configuration. Returns 0, or -1 on a write error. */
int print_config_text(const struct config *config, bool valid, FILE *out);
int print_config_json(const struct config *config, bool valid, FILE *out);

/* Prints `name = value;` without a line break. Returns its width. */
int print_config_option(FILE *out, const struct config *config, const struct option_row *option);
