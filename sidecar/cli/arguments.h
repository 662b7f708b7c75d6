#pragma once
/* Reads the arguments of a verb, and prints its help. One table describes all flags. */
#include "cli/cli.h"

enum cli_flag {
    FLAG_CONFIG = 1ULL << 0,
    FLAG_LEASE = 1ULL << 1,
    FLAG_TIMEOUT = 1ULL << 2,
    FLAG_JSON = 1ULL << 3,
    FLAG_SINCE = 1ULL << 4,
    FLAG_I_STOPPED_IT = 1ULL << 5,
    FLAG_TO = 1ULL << 6,
    FLAG_MEMBER = 1ULL << 7,
    FLAG_FOR = 1ULL << 8,
    FLAG_REASON = 1ULL << 9,
    FLAG_SOCKET = 1ULL << 10,
    FLAG_USER = 1ULL << 11,
    FLAG_PASSWORD_FILE = 1ULL << 12,
    FLAG_ACCOUNT_HOST = 1ULL << 13,
    FLAG_UNIT = 1ULL << 14,
    FLAG_COMMAND = 1ULL << 15,
    FLAG_EXCLUDE_UNIT = 1ULL << 16,
    FLAG_ACCEPT_RISK = 1ULL << 17,
    FLAG_ENDPOINT = 1ULL << 18,
    FLAG_TLS_CA = 1ULL << 19,
    FLAG_NO_TLS = 1ULL << 20,
    FLAG_CHANGE_PASSWORD = 1ULL << 21,
    FLAG_ACCEPT_CLUSTER = 1ULL << 22,
    FLAG_LONG = 1ULL << 23,
    FLAG_WATCH = 1ULL << 24,
    FLAG_INTERVAL = 1ULL << 25,
    FLAG_HOOKS = 1ULL << 26,
    FLAG_PRINT_SQL = 1ULL << 27,
    FLAG_CHECK_CONFIG = 1ULL << 28,
    FLAG_PRINT_CONFIG = 1ULL << 29,
    FLAG_TRACE = 1ULL << 30,
    FLAG_DRY_RUN = 1ULL << 31,
    FLAG_SCENARIO = 1ULL << 32,
    FLAG_WAIT = 1ULL << 33,
    FLAG_NO_WAIT = 1ULL << 34,
    FLAG_RESTORED = 1ULL << 35,
    FLAG_SYNC = 1ULL << 36,
    FLAG_SYNC_EXCLUDE = 1ULL << 37,
    FLAG_FORCE = 1ULL << 38,
    FLAG_EXTRA_HOOKS = 1ULL << 39,
    FLAG_FLOATING_IP = 1ULL << 40,
    FLAG_ALL = 1ULL << 41,
    FLAG_EXPERIMENTAL_PXC = 1ULL << 42,
    FLAG_TLS_FINGERPRINT = 1ULL << 43,
    FLAG_NO_SELFTEST = 1ULL << 44,
    FLAG_DIALECT = 1ULL << 45,
    FLAG_YES = 1ULL << 46,
    FLAG_PATH = 1ULL << 47,
    FLAG_TRACK_UNIT = 1ULL << 48,
    FLAG_NEIGHBOUR = 1ULL << 49,
    FLAG_RELOAD = 1ULL << 50,
    FLAG_HANDOVERS = 1ULL << 51,
    FLAG_LEASE_TABLE = 1ULL << 52,
    FLAG_FORCE_STOP = 1ULL << 53,
    FLAG_IS_LEADER = 1ULL << 54,
    FLAG_SCRIPTS = 1ULL << 55, /* --promote, and those that go with it */
    FLAG_IGNORE_REHEARSAL = 1ULL << 56,
    FLAG_START_AS_BEFORE = 1ULL << 57,
    FLAG_HOLD = 1ULL << 58,
    FLAG_AFTER_JOB = 1ULL << 59,
    FLAG_QUICK_TTL = 1ULL << 60,
};

struct cli_verb {
    const char *name;
    uint64_t flags;     /* enum cli_flag */
    unsigned timeout_s; /* unless --timeout says otherwise; 0: it has none */
    int (*run)(const struct cli_options *options);
    const char *help;
    const char *argument;        /* NULL: it takes none */
    const char *exit_codes_help; /* its own exit codes; NULL: those of exit_codes.h */
    int usage_exit_code;         /* exit code for a wrong command line; 0: CLI_USAGE */
    bool stops_controller;       /* stops the controller: stop_timeout is added to timeout_s */
    bool takes_command;          /* after "--" */
    const char *actions_help;    /* its arguments name an action; NULL: it has none */
    const char *timeout_help;    /* NULL: --timeout limits the whole verb */
    const char *group;           /* the heading that begins with this verb in the help; mostly NULL */
    const char *example;         /* of its arguments */
    enum action action;          /* for verb_request() */
};

#define ARGUMENTS_HELP_REQUESTED (-1)

/* @argv[0] is the verb. Returns CLI_OK, ARGUMENTS_HELP_REQUESTED for --help, or CLI_USAGE after a line on
 * stderr. */
int arguments_parse(const struct cli_verb *verb, int argc, char *argv[], struct cli_options *options);

/* The usage line and the flags. */
void arguments_print_help(const struct cli_verb *verb);

/* Appends " --name value" to @buf, quoted for a shell. @value may be NULL. */
void arguments_append_flag(char *buf, size_t size, const char *name, const char *value);
