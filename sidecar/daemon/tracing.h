#pragma once
/*
 * Traces the events and commands of the core. The last steps are always kept in memory; with --trace all
 * steps also go to a file. If the core reaches an invalid state, the steps in memory show why.
 */
#include "daemon/context.h"
#include "lease/trace/ring.h"
#include "lease/trace/writer.h"

struct tracing {
    struct context *ctx;
    struct {
        struct guardian_link *guardian;
    } uses;

    struct ring ring;
    struct trace_writer *trace_writer;       /* NULL: no trace file */
    const struct lease_event *current_event; /* the event of the running step; NULL: none */
    uint64_t logged_dropped;
    int logged_error;
};

/*
 * Starts tracing. Call before the first step. @path NULL: trace in memory only. Returns 0, or logs and
 * returns -errno. From now on, a failed assertion in the core has the controller killed, and saves the trace.
 */
int tracing_start(struct tracing *tracing, const char *path);

/* Traces a step. Call before its commands are performed. */
void tracing_record_step(struct tracing *tracing, const struct lease *after, const struct lease_event *event,
                         const struct lease_commands *commands);

/* Logs dropped steps and write errors. */
void tracing_log_problems(struct tracing *tracing, const char *lease);

void tracing_end(struct tracing *tracing);

/* Remembers @event for the log, in case an assertion fails in its step. */
static inline void tracing_begin_step(struct tracing *tracing, const struct lease_event *event)
{
    tracing->current_event = event;
}
