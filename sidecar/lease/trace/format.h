#pragma once
/*
 * A trace: all events and commands of one sidecar's core, as text.
 *
 *     segment format=1 core=4f0c… version=0.2.0 lease=cmon member=m1 why=start utc=2026-11-24T23:28:01Z
 *     state build=0.2.0 size=15632 bytes=…
 *     start at=12.5s entropy=80… epoch_seen=3
 *       READ op=1 causal
 *     read at=12.502s entropy=… op=1 answer=row …
 *     end
 *
 * A segment starts with the whole state and can be replayed alone. An event is not indented, and has both
 * clocks and its entropy. Its commands follow, indented by two spaces. `end` marks a clean shutdown.
 * `assert in_step file=… line=… expression=…` is the last line of a dump: the core reached an invalid state.
 * in_step means that this happened during the event above.
 *
 * Like the state file, a trace contains nonces. So only its owner may read it (mode 0600).
 */
#include <stddef.h>

#include "lease/trace/trace.h"

/* The buffer size for one step: its event, and an average of 1024 bytes for each command. */
#define TRACE_STEP_MAX         (TRACE_EVENT_MAX + LEASE_COMMANDS_MAX * 1024)
#define TRACE_HEADER_MAX       512
#define TRACE_SEGMENT_HEAD_MAX (TRACE_HEADER_MAX + 2 * sizeof(struct lease) + 256) /* header and state */

enum trace_segment_reason {
    TRACE_SEGMENT_START, /* a sidecar started */
    TRACE_SEGMENT_SIZE,  /* the segment before was full; nothing is missing */
    TRACE_SEGMENT_GAP,   /* steps are missing: the disk was too slow, or full */
};

/* The first line of a segment. */
struct trace_header {
    uint32_t format;
    struct lease_nonce core_digest; /* the digest of the core that produced the trace */
    char version[LEASE_NAME_MAX + 1], lease[LEASE_NAME_MAX + 1], member[LEASE_NAME_MAX + 1];
    enum trace_segment_reason reason;
    uint64_t dropped; /* steps that are missing before this segment */
    char utc[LEASE_NAME_MAX + 1];
};

/* Header and state, each with its newline. The length, or -ENOSPC. */
int trace_segment_print(const char *lease, enum trace_segment_reason reason, uint64_t dropped,
                        const struct lease *state, char *buf, size_t size);

/*
 * Prints one step: the event, then the commands, one per line. Returns the length or -ENOSPC. @commands is
 * NULL if the step produced none.
 */
int trace_step_print(const struct lease_event *event, const struct lease_commands *commands, char *buf,
                     size_t size);

/* Detect and parse the first line of a segment. The parser returns 0 or -EINVAL. */
bool trace_is_header(const char *line);
int trace_header_parse(const char *line, struct trace_header *ret, struct trace_error *ret_error);

/* The digest of this program's core. */
const char *trace_core_digest(void);
bool trace_same_core(const struct trace_header *header);

/* The steps that are missing when a part of the trace is lost. */
struct trace_loss {
    uint64_t steps;           /* steps that begin in the lost text */
    uint64_t dropped_earlier; /* steps that its headers reported as dropped */
};
void trace_count_loss(const char *text, size_t length, struct trace_loss *loss); /* adds to @loss */
