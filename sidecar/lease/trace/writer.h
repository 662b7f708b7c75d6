#pragma once
/*
 * The trace writer writes to disk in its own thread, so a slow disk never blocks the loop.
 *
 * There are two files. At half of the size limit, PATH is renamed to PATH.1. A restarted sidecar appends a
 * new segment to PATH. If the queue or the disk is full, steps are dropped, and the next segment says how
 * many. An existing file must be a trace of this user, so a wrong path destroys no file.
 */
#include "lease/trace/format.h"

#define TRACE_WRITER_QUEUE_SIZE 131072      /* queue size in bytes */
#define TRACE_WRITER_MAX_SIZE   (32u << 20) /* bytes on disk, of both files together */

struct trace_writer;

struct trace_writer_counts {
    uint64_t recorded, dropped; /* steps handed over, and those among them that were lost */
    int error;                  /* negative errno of the last write; 0: it succeeded */
};

/*
 * Opens the file and writes @state, the state before the first step. Copies @path. Returns 0 or negative
 * errno. -EINVAL: not a regular file of this user, or not a trace. -EEXIST: the same for @path.1.
 */
int trace_writer_new(const char *path, uint64_t max_size, const char *lease, const struct lease *state,
                     struct trace_writer **ret);

/*
 * Queues a step's text, and never waits for the disk. @after is the state after that step. Pass NULL for
 * @text if the step was too long to print.
 */
void trace_writer_put(struct trace_writer *trace_writer, const char *text, size_t length,
                      const struct lease *after);

void trace_writer_counts(struct trace_writer *trace_writer, struct trace_writer_counts *ret);

/*
 * Writes the queued text and the end line. Waits at most @timeout_ns. If the disk hangs, the thread stays
 * until the process exits.
 */
void trace_writer_flush_and_free(struct trace_writer *trace_writer, uint64_t timeout_ns);
