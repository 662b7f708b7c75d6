#pragma once
/*
 * Feeds the events of a trace to the core, and compares its commands with the trace, byte by byte.
 *
 * Opens no file: the caller passes the lines. Segments from another core are counted and skipped, because
 * that core may correctly decide otherwise. Only one replay at a time per process, in any one thread.
 */
#include "lease/trace/format.h"

enum replay_result {
    REPLAY_OK = 0,
    REPLAY_DIFFERS, /* from here on nothing can be compared */
    REPLAY_DAMAGED, /* not a valid trace line */
};

struct replay_error {
    const char *what;
    size_t column;                                           /* where the line is damaged; 0: all of it */
    char recorded[TRACE_LINE_MAX], replayed[TRACE_LINE_MAX]; /* the two lines that differ; empty: none */
};

struct replay {
    struct lease lease;
    struct trace_event event;
    struct lease_commands commands;
    struct trace_header header; /* of the segment that is played */
    enum { REPLAY_HEADER, REPLAY_STATE, REPLAY_STEPS, REPLAY_OTHER_CORE, REPLAY_ENDED } expects;
    bool in_step;             /* the step has commands left to compare */
    size_t commands_compared; /* commands compared so far */
    char assertion[256];      /* the core's assertion that failed in this step; empty: none */
    uint64_t steps, segments, gaps, dropped, starts, runs_cut_short, other_core_segments;
    uint64_t role_changes[LEASE_ROLES][LEASE_ROLES], reasons[LEASE_REASONS];
};

void replay_init(struct replay *replay);

/* The next line, without its newline. */
enum replay_result replay_line(struct replay *replay, const char *line, struct replay_error *ret_error);

/* There are no more lines. */
enum replay_result replay_end(struct replay *replay, struct replay_error *ret_error);

/*
 * Called by lease_assert_failed(). During a replayed step it does not return: the replay then compares the
 * assertion with the trace.
 */
void replay_on_assertion(const char *expression, const char *file, int line);
