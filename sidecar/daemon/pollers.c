#include "daemon/pollers.h"

#include <string.h>

#include "util/log.h"

void pollers_start(struct work **handle, struct context *ctx, const char *what, const struct work_spec *spec)
{
    int r = work_start(handle, ctx->loop, spec);

    if (r < 0)
        log_error("watch", "Cannot start this monitor. Its check does not run",
                  "Check the limit on processes, then restart the sidecar", "lease=%s what=%s error=\"%s\"",
                  ctx->config->name, what, strerror(-r));
}
