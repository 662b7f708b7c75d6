#pragma once
/* Reads the arguments of a verb, and prints its help. A flag has a row here, or in config/options.c. */
#include "cli/cli.h"

struct cli_verb {
    const char *name;
    const char *flags;  /* their names: util/wordlist.h */
    unsigned timeout_s; /* unless --timeout says otherwise; 0: it has none */
    int (*run)(struct session *session);
    const char *help;
    const char *argument;        /* NULL: it takes none */
    const char *exit_codes_help; /* its own exit codes; NULL: those of exit_codes.h */
    int usage_exit_code;         /* exit code for a wrong command line; 0: CLI_USAGE */
    bool stops_controller;       /* stops the controller: stop_timeout is added to timeout_s */
    bool takes_options;          /* also has the flags of config/options.c */
    bool takes_command;          /* after "--" */
    const char *actions_help;    /* its arguments name an action; NULL: it has none */
    const char *timeout_help;    /* NULL: --timeout limits the whole verb */
    const char *group;           /* the heading that begins with this verb in the help; mostly NULL */
    const char *example;         /* of its arguments */
    enum action action;          /* for verb_request() */
    /* Shows all leases, also without --all. NULL: --all runs the verb for each lease. */
    int (*show_site)(struct session *session);
};

#define ARGUMENTS_HELP_REQUESTED (-1)

/* @argv[0] is the verb. Returns CLI_OK, ARGUMENTS_HELP_REQUESTED for --help, or CLI_USAGE after a line on
 * stderr. */
int arguments_parse(const struct cli_verb *verb, int argc, char *argv[], struct cli_options *options);

/* The usage line and the flags. */
void arguments_print_help(const struct cli_verb *verb);

/* Appends " --name value" to @buf, quoted for a shell. @value may be NULL. */
void arguments_append_flag(char *buf, size_t size, const char *name, const char *value);
