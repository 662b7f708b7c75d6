#pragma once
/*
 * What the core was told and what it answered: the last steps always in memory, and all of them on disk where
 * an operator asked for it. When the core finds itself in a state that should not exist, the memory is what
 * tells why.
 */
#include "trace/writer.h"
#include "trace/ring.h"

struct node;

struct tracing {
    struct ring ring;
    struct trace_writer *trace_writer; /* NULL: nobody asked */
    const struct lease_event *told;    /* the step that the core is in; NULL: none */
    uint64_t dropped_said;
    int error_said;
};

/* Before the first step. @path NULL: in memory only. 0, or negative errno after a line in the log. From now
 * on a failed assertion of the core orders the fence and saves the trail. */
int tracing_begin(struct node *node, const char *path);

/* A step that was taken. Before its commands are performed. */
void tracing_step(struct tracing *tracing, const struct lease *after, const struct lease_event *event,
                  const struct lease_commands *commands);

/* Says what could not be recorded. */
void tracing_tick(struct tracing *tracing, const char *lease);

void tracing_end(struct tracing *tracing);
