/*
 * A dead sidecar can leave two things behind: an unfinished promote hook (R9), and an unreported fence.
 *
 * When the sidecar dies, the supervisors of the promote hook kill it. Anything that still runs may be half
 * started, so the next sidecar must not take it over as a working controller. Therefore a file in run_dir
 * records a running promote hook, and the next sidecar makes sure that none of its processes is left.
 */
#include "daemon/controller/crash_cleanup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "controller/controller.h"
#include "daemon/history.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/run_dir.h"

#define KILL_WAIT_NS LEASE_NS_PER_S /* far longer than the kill needs */

#define FENCE_REASON_MAX 31

void crash_cleanup_begin_promote(const struct context *ctx)
{
    const char *path = FSIO_PATH(ctx->config->run_dir, RUN_PROMOTING);
    char boot[CLOCKS_BOOT_ID_SIZE];
    int r = clocks_boot_id(boot);

    if (r == 0)
        r = fsio_replace(path, boot, strlen(boot), 0600, false);
    if (r < 0)
        log_warning("hook-record",
                    "Cannot record the running promote hook. If the sidecar is killed now, the next one does "
                    "not know that the hook was unfinished",
                    "Check run_dir", "lease=%s path=%s error=\"%s\"", ctx->config->name, path, strerror(-r));
}

void crash_cleanup_end_promote(const struct context *ctx)
{
    unlink(FSIO_PATH(ctx->config->run_dir, RUN_PROMOTING));
}

bool crash_cleanup_kill_promote(const struct context *ctx)
{
    char boot[CLOCKS_BOOT_ID_SIZE], this_boot[CLOCKS_BOOT_ID_SIZE];
    int r = fsio_read(FSIO_PATH(ctx->config->run_dir, RUN_PROMOTING), boot, sizeof boot, NULL);

    if (r == -ENOENT)
        return false;
    if (r < 0 || clocks_boot_id(this_boot) < 0 || strcmp(boot, this_boot) != 0) {
        crash_cleanup_end_promote(ctx); /* from another boot, or never written: no process can be left */
        return false;
    }
    log_warning("hook-kill",
                "Sidecar and guardian ended during the promote hook. Its remaining processes are killed",
                NULL, "lease=%s hook=promote", ctx->config->name);
    const struct controller_ref ref = {.run_dir = ctx->config->run_dir,
                                       .lease = ctx->config->name,
                                       .cgroup = ctx->cgroups.controller,
                                       .promote_begun = true};

    controller_kill_wait(&ref, KILL_WAIT_NS); /* the check hook confirms the stop later */
    crash_cleanup_end_promote(ctx);
    return true;
}

/* The event gets the time of the fence, because the history is sorted by time. */
void crash_cleanup_report_fence(const struct context *ctx, struct history *history)
{
    const char *path = FSIO_PATH(ctx->config->run_dir, RUN_FENCED);
    char text[128], reason[FENCE_REASON_MAX + 1];
    struct statement_event event = {.what = "fenced", .reason = reason};
    uint64_t at_s;

    if (fsio_read(path, text, sizeof text, NULL) < 0)
        return;
    unlink(path);
    if (sscanf(text, "%" SCNu64 " %" SCNu64 " %31[a-z-]", &event.epoch, &at_s, reason) != 3)
        return;
    event.at_ms = at_s * 1000;
    log_warning("fenced", "The guardian fenced the controller after the previous sidecar had ended",
                "See the log of that sidecar for the cause", "lease=%s member=%s reason=%s epoch=%" PRIu64,
                ctx->config->name, ctx->config->member, reason, event.epoch);
    history_add(history, &event);
}
