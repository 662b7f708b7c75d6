#include "daemon/controller/crashes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "controller/controller.h"
#include "daemon/history.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/utf8.h"
#include "util/run_dir.h"

void crashes_read_exit_status(const char *run_dir, uint64_t epoch, char *ret, size_t size)
{
    const char *path = FSIO_PATH(run_dir, RUN_CONTROLLER_EXIT);
    char line[1024], prefix[32];
    size_t length, prefix_length = (size_t)snprintf(prefix, sizeof prefix, "%" PRIu64 " ", epoch);

    ret[0] = '\0';
    if (fsio_read(path, line, sizeof line, &length) < 0 || strncmp(line, prefix, prefix_length) != 0)
        return;
    line[strcspn(line, "\n")] = '\0';
    utf8_copy(ret, size, line + prefix_length);
}

static void report_crash(struct crashes *cr, uint64_t at_ms)
{
    const char *cause = lease_reason_name(cr->failed_reason);
    char status[ROWS_TEXT_MAX + 1], reason[ROWS_TEXT_MAX + 1];
    struct statement_event event = {
        .at_ms = at_ms, .epoch = cr->failed_epoch, .what = CRASH_LOOP_EVENT, .reason = reason};

    crashes_read_exit_status(cr->ctx->config->run_dir, event.epoch, status, sizeof status);
    snprintf(reason, sizeof reason, "%s%s%s", cause, status[0] ? ": " : "", status);
    utf8_sanitise(reason); /* a character may have been cut */
    log_warning("crashed", "The controller ended by itself, failed its checks or did not start",
                crash_loop_is_clean_exit(status) ? CRASH_LOOP_RECYCLES_HINT : "Read the controller's log",
                "lease=%s member=%s reason=%s epoch=%" PRIu64 " exit=%s", cr->ctx->config->name,
                cr->ctx->config->member, cause, event.epoch, LOG_QUOTE(status[0] ? status : "unknown"));
    history_add(cr->uses.history, &event);
}

/*
 * Does this role change mean that our controller has failed? The old role matters: a follower whose check
 * hook fails also runs the demote hook with the reason "unhealthy", but it has no controller.
 */
static bool is_crash(const struct lease_command *c)
{
    return c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_DEMOTING &&
           (c->note.from == LEASE_LEADER || c->note.from == LEASE_PROMOTING) &&
           (c->note.reason == LEASE_REASON_UNHEALTHY || c->note.reason == LEASE_REASON_PROMOTE_FAILED);
}

/* The report waits for the confirmed stop, because the exit status may not exist earlier. */
void crashes_detect_and_report(struct crashes *cr, const struct lease_command *c, uint64_t at_ms)
{
    if (is_crash(c)) {
        cr->failed_epoch = c->note.epoch;
        cr->failed_reason = c->note.reason;
    } else if (c->note.note == LEASE_NOTE_STOPPED && cr->failed_epoch != 0) {
        report_crash(cr, at_ms);
        cr->failed_epoch = 0;
    }
}
