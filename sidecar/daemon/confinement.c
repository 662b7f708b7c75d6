#include "daemon/confinement.h"

#include <stdlib.h>
#include <sys/statvfs.h>

#include "config/running.h"
#include "config/sandbox.h"
#include "daemon/status/condition.h"
#include "util/advice.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/run_dir.h"

#define HINT "Run {enable} again, and restart the sidecar"

static bool is_read_only(const char *directory)
{
    struct statvfs st;

    return statvfs(directory, &st) == 0 && (st.f_flag & ST_RDONLY);
}

/*
 * Refuses a user's own hooks or commands for the controller: in the sandbox they may fail to kill it, and
 * that would show only in an emergency.
 */
bool confinement_allows_config(const struct config *c)
{
    const char *option = sandbox_custom_driver_option(c);

    if (!getenv(SANDBOX_VARIABLE))
        return true;
    if (!option && sandbox_needs_system_write(c) && is_read_only("/etc"))
        option = "run_dir,state_dir";
    if (option) {
        log_error("sandbox",
                  "The sidecar cannot start: the sandbox of its unit does not fit this option. This member "
                  "does not lead",
                  advise(HINT), "lease=%s option=%s", c->name, option);
        return false;
    }
    if (sandbox_any_custom_option(c))
        log_warning("sandbox", "This hook runs in the sandbox of the sidecar's unit, and may fail there",
                    advise(HINT), "lease=%s option=%s", c->name, sandbox_any_custom_option(c));
    return true;
}

/*
 * Is a reload still running, or did it refuse the configuration file? The sidecar must not restart then,
 * because the next sidecar would start with that file.
 */
static bool reload_is_unfinished(const struct context *ctx)
{
    return condition_holds(ctx, CONDITION_CORRECTION) || condition_holds(ctx, CONDITION_ENABLE) ||
           fsio_is_locked(FSIO_PATH(ctx->config->run_dir, RUN_RELOAD_LOCK));
}

bool confinement_restart_is_due(const struct context *ctx, const struct sync_status *files, bool wanted)
{
    bool idle = ctx->lease->role == LEASE_FOLLOWER && !files->owner && files->state != SYNC_STATE_UNSTORED;

    return !ctx->exiting && (files->needs_new_sandbox || (wanted && idle && !reload_is_unfinished(ctx)));
}
