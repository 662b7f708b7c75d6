#include "daemon/pollers.h"

#include <string.h>

#include "util/log.h"

void pollers_start(struct context *ctx, const char *what, poller_check_fn check, loop_fn on_result,
                   void *userdata, struct poller **ret)
{
    int r = poller_new(check, userdata, ctx->config->timing.check_interval_ns, ret);

    if (r == 0)
        r = loop_watch(ctx->loop, poller_fd(*ret), on_result, userdata);
    if (r < 0)
        log_error("watch", "Cannot start this monitor. Its check does not run",
                  "Check the limit on processes, then restart the sidecar", "lease=%s what=%s error=\"%s\"",
                  ctx->config->name, what, strerror(-r));
}
