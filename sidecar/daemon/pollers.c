#include "daemon/pollers.h"

#include <string.h>

#include "util/log.h"

#define END_TIMEOUT_NS (100 * LEASE_NS_PER_MS)

void pollers_start(struct poller *p, struct context *ctx, const char *name, const struct work_spec *spec)
{
    if (!p->name) {
        p->next = ctx->pollers;
        ctx->pollers = p;
    }
    p->name = name;
    p->spec = *spec;
    int r = work_start(&p->work, ctx->loop, spec);

    p->awaits_thread = r < 0;
    if (r < 0)
        log_error("watch", "Cannot start this monitor. Its check does not run. Trying again each second",
                  "Check the limit on processes", "lease=%s what=%s error=\"%s\"", ctx->config->name, name,
                  strerror(-r));
}

void pollers_retry(struct context *ctx)
{
    for (struct poller *p = ctx->pollers; p; p = p->next) {
        if (!p->awaits_thread || work_start(&p->work, ctx->loop, &p->spec) < 0)
            continue;
        p->awaits_thread = false;
        log_info("watch", "This monitor runs now", NULL, "lease=%s what=%s", ctx->config->name, p->name);
    }
}

void pollers_cancel(struct poller *p)
{
    p->awaits_thread = false;
    work_cancel(&p->work);
}

void pollers_end(struct poller *p)
{
    work_finish(&p->work, END_TIMEOUT_NS);
}
