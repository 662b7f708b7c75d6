#pragma once
/* Exit codes of every verb but `check`; part of the interface, so numbers are never reused. --help prints
 * them. */

enum cli_exit {
    CLI_OK = 0,
    CLI_FAILED = 1,         /* it was tried and did not work */
    CLI_USAGE = 2,          /* the command line or the configuration is wrong; nothing was tried */
    CLI_NO_LEADER = 3,      /* nobody leads, or there is no such lease, or no sidecar on this host */
    CLI_UNREACHABLE = 4,    /* no database node answered, or the one that did has no quorum or stale rows */
    CLI_TIMEOUT = 5,        /* the time limit passed; what was asked may still happen */
    CLI_DUPLICATE_NAME = 6, /* run, enable: another live sidecar has this member's name */
    CLI_SKIPPED = 100,      /* only from a child of --all to its parent: this lease needs nothing */
};

#define CLI_INCONCLUSIVE CLI_NO_LEADER /* of selftest */

/* Only for `check`: the exit codes of monitoring plug-ins. */
enum check_exit {
    CHECK_OK = 0,
    CHECK_WARN = 1,
    CHECK_FAIL = 2,
    CHECK_UNKNOWN = 3, /* wrong command line, or no right to read the configuration */
};

static inline const char *check_exit_name(int code)
{
    static const char *const names[] = {"OK", "WARN", "FAIL"};

    return code < CHECK_UNKNOWN ? names[code] : "UNKNOWN";
}
