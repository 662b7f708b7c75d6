#pragma once
/*
 * The first host: a configuration where there is none yet, made from what the database server tells.
 *
 * One configuration serves all hosts. It is complete or not there: init has run before it is put in place. So
 * a setup that was interrupted is begun anew, and keeps the password that it finds.
 */
#include "config/config.h"
#include "cli/cli.h"

/* What a command runs: its first word, or a path behind it, as of a script behind its interpreter. */
void setup_program(const char *command, char *buf, size_t size);

/* Lease of --unit or --command, unless --lease names it: "cmon.service" and "/usr/sbin/cmon -d" are cmon. */
void setup_lease_name(const struct cli_options *options, char *buf, size_t size);

/* What a configuration is made of. */
struct setup {
    const char *name, *unit, *command; /* one of the last two is NULL */
    char endpoints[CONFIG_ENDPOINTS_MAX][CONFIG_TEXT_MAX];
    size_t endpoint_count;
    bool clear;                    /* other hosts are spoken to without TLS */
    const char *tls_ca;            /* NULL: none */
    char network[CONFIG_TEXT_MAX]; /* of the members' addresses; empty: not known */
    uint64_t ttl_s;
};

/* The text of the file; false: it does not fit. */
bool setup_text(const struct setup *setup, char *buf, size_t size);

/* Makes @options->config_path and prepares the database. CLI_OK, or an exit code after a line on stderr. */
int setup_first_host(const struct cli_options *options);

/* --dry-run: what enable does after it. */
int setup_rest(const struct cli_options *options);
