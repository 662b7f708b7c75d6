#pragma once
/*
 * Prints and parses the events and commands of the core, one per line. Failing test runs, scenario files
 * and traces all use this format.
 *
 *     read at=12.5s op=5 answer=row instance=7 epoch=3 counter=30 nonce=09 state=held holder=m2
 *
 * No data is lost: printing what was parsed gives the same bytes, and parsing what was printed the
 * same value. Fields that are zero are left out. Times are exact: seconds with as many decimals as they need.
 * `slow` is given where it differs from `at`. Nonces are hex, without the zeros at the end.
 *
 * Pure string formatting: opens nothing, allocates nothing. Thread: any.
 */
#include <stddef.h>

#include "lease/core/lease.h"

#define TRACE_LINE_MAX  4096   /* buffer size for any command or event, except a long list of members */
#define TRACE_EVENT_MAX 65536  /* buffer size for any event */
#define TRACE_STATE_MAX 131072 /* buffer size for any state */

struct trace_error {
    size_t column;    /* of the line, from 1 */
    const char *what; /* a short message: "unknown field" */
};

/* An event with room for what it points to. */
struct trace_event {
    struct lease_event event;
    struct lease_member members[LEASE_MEMBERS_MAX];
};

/* Printers: the length without NUL, or -ENOSPC. No newline. */
int trace_event_print(const struct lease_event *event, char *buf, size_t size);
int trace_command_print(const struct lease_command *command, char *buf, size_t size);

/* Parsers: 0, or -EINVAL with @ret_error filled and the result undefined. */
int trace_event_parse(const char *line, struct trace_event *ret, struct trace_error *ret_error);
int trace_command_parse(const char *line, struct lease_command *ret, struct trace_error *ret_error);

/*
 * A whole state as hex, with runs of zeros compressed ("~120~"). The line names its build, and the parser
 * refuses any other layout. So the fields need no versions.
 */
int trace_state_print(const struct lease *lease, char *buf, size_t size);
int trace_state_parse(const char *line, struct lease *ret, struct trace_error *ret_error);

/* Prints a configuration in scenario syntax ("config member=m1 ttl=20000ms …"). Omits default times. */
int trace_config_print(const struct lease_config *config, char *buf, size_t size);

/* A short summary of a member's state: "leader epoch=4 left=12.3s". */
int trace_summary_print(const struct lease *lease, char *buf, size_t size);
