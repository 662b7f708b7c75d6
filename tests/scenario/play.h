#pragma once
/*
 * One member of one lease, played from a script: the pure core, a database row, and a controller that do what
 * the lines say. README.md lists the verbs.
 */
#include <stdbool.h>
#include <stdio.h>

#include "core/lease.h"
#include "role_coverage.h"
#include "trace/trace.h"

struct play {
    struct lease_config config;
    struct lease lease;
    struct lease_now now;
    bool started;
    uint32_t draws; /* a counter as entropy, so scripts can name nonces */

    struct lease_row row;          /* what the database has */
    struct lease_version expected; /* by the write under way */
    bool row_exists, silent, non_primary, hooks_hang, controller_runs;
    uint64_t instance, instance_up_ns;
    bool stalled; /* writes and causal reads hang */
    bool pulses;  /* another holder pulses before each read */
    struct lease_event
        nodes[LEASE_ENDPOINTS_MAX]; /* what each endpoint answers to a probe; size 0: nothing */
    struct lease_member members[LEASE_MEMBERS_MAX];
    size_t member_count;

    bool terse; /* during `run`, print only changes */
    uint64_t run_began_ns;
    FILE *out;                         /* the output of the played lines */
    char last_summary[TRACE_LINE_MAX]; /* the last summary */
};

/* The role changes of all scripts together. */
extern struct role_coverage play_coverage;

void play_init(struct play *play, FILE *out);

/* Plays one line and prints its output, indented by two spaces. Returns 0, or -EINVAL with *@ret_error. */
int play_line(struct play *play, const char *line, const char **ret_error);
