#include "daemon/tracing.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/controller/guardian.h"
#include "lease/trace/replay.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/run_dir.h"

#define LOGGED_LINES_MAX 12
#define LOGGED_LINE_SIZE 512
#define END_TIMEOUT_NS   LEASE_NS_PER_S

static struct tracing *traced; /* for the assertion handler */

static const char *error_text(int error)
{
    switch (error) {
    case -EINVAL: return "this is no trace, or not a file of this user: give another name";
    case -EEXIST:
        return "with .1 after this name there is no trace, or a file of another user: give another name";
    case -EWOULDBLOCK: return "another sidecar records in this file";
    default: return strerror(-error);
    }
}

/*
 * Is the path on the command line wrong? The operator must fix that. Other errors may be temporary, and must
 * not keep this member from leading.
 */
static bool is_path_error(int error)
{
    switch (error) {
    case -EINVAL:
    case -EEXIST:
    case -EWOULDBLOCK:
    case -ENOENT:
    case -ENOTDIR:
    case -EISDIR:
    case -ELOOP:
    case -ENAMETOOLONG:
    case -EACCES:
    case -EPERM: return true;
    default: return false;
    }
}

int tracing_start(struct tracing *t, const char *path)
{
    const char *lease = t->ctx->config->name;

    ring_init(&t->ring, lease, t->ctx->lease);
    traced = t;
    if (!path)
        return 0;
    int r = trace_writer_new(path, TRACE_WRITER_MAX_SIZE, lease, t->ctx->lease, &t->trace_writer);

    if (r == 0)
        log_info("trace", "The trace is written to a file", NULL, "lease=%s path=%s", lease, path);
    else if (is_path_error(r))
        log_error("trace", "The sidecar cannot start", "Give --trace another file",
                  "lease=%s path=%s error=\"%s\"", lease, path, error_text(r));
    else
        log_error("trace", "Cannot write the trace. The lease is not affected",
                  "Fix the disk, then restart the sidecar", "lease=%s path=%s error=\"%s\"", lease, path,
                  strerror(-r));
    return is_path_error(r) ? r : 0;
}

void tracing_record_step(struct tracing *t, const struct lease *after, const struct lease_event *event,
                         const struct lease_commands *commands)
{
    static char text[TRACE_STEP_MAX];
    int length = trace_step_print(event, commands, text, sizeof text);

    t->current_event = NULL;
    if (length < 0)
        ring_put_gap(&t->ring, after);
    else
        ring_put(&t->ring, text, (size_t)length, after);
    if (t->trace_writer)
        trace_writer_put(t->trace_writer, length < 0 ? NULL : text, length < 0 ? 0 : (size_t)length, after);
}

void tracing_log_problems(struct tracing *t, const char *lease)
{
    struct trace_writer_counts counts;

    if (!t->trace_writer)
        return;
    trace_writer_counts(t->trace_writer, &counts);
    if (counts.error != t->logged_error && counts.error < 0)
        log_warning("trace", "Cannot write the trace. The lease is not affected", "Check the disk",
                    "lease=%s error=\"%s\"", lease, error_text(counts.error));
    else if (counts.error != t->logged_error)
        log_info("trace", "The trace continues", NULL, "lease=%s dropped=%" PRIu64, lease, counts.dropped);
    else if (counts.error == 0 && counts.dropped != t->logged_dropped)
        log_warning("trace", "The trace has a gap", NULL,
                    "lease=%s dropped=%" PRIu64 " why=\"the disk is too slow\"", lease,
                    counts.dropped - t->logged_dropped);
    t->logged_error = counts.error;
    t->logged_dropped = counts.dropped;
}

void tracing_end(struct tracing *t)
{
    trace_writer_flush_and_free(t->trace_writer, END_TIMEOUT_NS);
    t->trace_writer = NULL;
}

/* ---------------------------------------------------------------- failed assertions */

/*
 * Tells the guardian to kill the controller, if one may run. The guardian would do so anyway once the sidecar
 * has aborted; this call only makes the kill begin sooner.
 */
static void order_fence_if_armed(struct tracing *t)
{
    struct page_clock clock = {};

    if (page_read(guardian_page(t->uses.guardian), &clock).state != PAGE_STATE_ARMED)
        return;
    page_order_fence(guardian_page(t->uses.guardian), guardian_epoch(t->uses.guardian));
    guardian_wake(t->uses.guardian);
}

static void log_last_steps(const struct tracing *t)
{
    struct ring_line lines[LOGGED_LINES_MAX];
    char text[LOGGED_LINE_SIZE];
    unsigned count = ring_last_lines(&t->ring, LOGGED_LINES_MAX, lines);

    for (unsigned i = 0; i < count; i++) {
        snprintf(text, sizeof text, "%.*s", (int)lines[i].length, lines[i].text);
        log_error("assert-trace", "A step before the failed assertion", NULL, "lease=%s line=%s",
                  t->ctx->config->name, LOG_QUOTE(text));
    }
    if (t->current_event && trace_event_print(t->current_event, text, sizeof text) > 0)
        log_error("assert-trace", "The assertion failed in this step", NULL, "lease=%s line=%s",
                  t->ctx->config->name, LOG_QUOTE(text));
}

static void save_ring(const struct tracing *t, const char *expression, const char *file, int line)
{
    struct ring_assertion a = {
        .event = t->current_event, .expression = expression, .file = file, .line = line};
    const char *path = FSIO_PATH(t->ctx->config->run_dir, RUN_ASSERT_TRACE);
    int r = ring_save(&t->ring, &a, path);

    if (r < 0)
        log_error("assert-trace", "Cannot save the trace", NULL, "lease=%s path=%s error=\"%s\"",
                  t->ctx->config->name, path, strerror(-r));
    else
        log_error("assert-trace", "The trace was saved", "Run galera-lease replay on it, and report the bug",
                  "lease=%s path=%s", t->ctx->config->name, path);
}

[[noreturn]] void lease_assert_failed(const char *expression, const char *file, int line)
{
    struct tracing *t = traced;

    replay_on_assertion(expression, file, line); /* in `galera-lease replay`: does not return */
    traced = NULL;                               /* prevents recursion */
    if (t)
        order_fence_if_armed(t);
    log_error("assert", "An assertion failed. The sidecar aborts, and the guardian stops the controller",
              NULL, "expression=\"%s\" file=%s line=%d", expression, file, line);
    if (t) {
        log_last_steps(t);
        save_ring(t, expression, file, line);
    }
    abort();
}
