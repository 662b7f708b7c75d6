#pragma once
/*
 * Creates the configuration on the first host, from the settings of the database server.
 *
 * One configuration serves all hosts. The file is put in place only after init has run, so it is never
 * incomplete. An interrupted setup starts again from the beginning, and keeps the existing password.
 */
#include "config/config.h"
#include "cli/cli.h"
#include "cli/units.h"

/* The program of a command: its first word, or a path after it, such as a script after its interpreter. */
void setup_program(const char *command, char *buf, size_t size);

/* The default lease name for --unit or --command: "cmon.service" and "/usr/sbin/cmon -d" give cmon. */
void setup_lease_name(const struct cli_options *options, char *buf, size_t size);

/* What a configuration is made of. */
struct setup {
    const char *name, *unit, *command; /* one of the last two is NULL */
    const char *excluded;              /* a list, like unit */
    bool accept_risk;
    char endpoints[CONFIG_ENDPOINTS_MAX][CONFIG_TEXT_MAX];
    size_t endpoint_count;
    bool clear;                    /* connect to other hosts without TLS */
    const char *tls_ca;            /* NULL: none */
    char network[CONFIG_TEXT_MAX]; /* of the members' addresses; empty: not known */
    uint64_t ttl_s;
};

/* The text of the file; false: it does not fit. */
bool setup_text(const struct setup *setup, char *buf, size_t size);

/* Makes @options->config_path and prepares the database. CLI_OK, or an exit code after a line on stderr. */
int setup_first_host(const struct cli_options *options, const struct units *units);

/* --dry-run: prints the steps of enable that follow the setup. */
int setup_rest(const struct cli_options *options, const struct units *units);
