#pragma once
/*
 * One scripted member: the core, a database row and a controller. README.md lists the verbs.
 */
#include <stdio.h>

#include "lease/core/lease.h"
#include "role_coverage.h"
#include "lease/trace/trace.h"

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
    uint32_t repeat_id,
        repeat_waiting; /* a repeat of the core's round, and the endpoints that owe an answer */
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

/* Gives the core an event at the current time, with a counter as entropy. */
void play_feed(struct play *play, struct lease_event *event);
void play_print_commands(struct play *play, const struct lease_commands *commands);
/* Prints the summary line about the role, if it has changed. */
void play_print_summary(struct play *play);

/* Applies the pending write, without answering it. */
void play_apply(struct play *play);
/* Answers the read or write that is pending, from the row. */
void play_answer(struct play *play, enum lease_result answer, bool non_primary);
/* Ends the running hook. */
void play_end_hook(struct play *play, enum lease_hook_result result);
/*
 * Advances the time, wakes the core when due, and answers automatically. Returns -ELOOP if the core keeps
 * asking for wake-ups while no time passes.
 */
int play_run(struct play *play, uint64_t length_ns, uint64_t slow_ns);
