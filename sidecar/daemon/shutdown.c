#include "daemon/shutdown.h"

#include <inttypes.h>
#include <signal.h>

#include "controller/systemd/manager.h"
#include "util/format.h"
#include "util/log.h"
#include "util/service.h"

#define STACK_SIZE    ((size_t)512 * 1024)
#define STOP_EXTRA_US UINT64_C(10000000) /* added to the time that we ask systemd for at a stop */

/*
 * Asks systemd for more time: the controller's stop may take longer than the sidecar's unit allows. After
 * STOPPING=1, a start that replaces the pending stop job also starts a new sidecar.
 */
static void notify_stopping(const struct config *c)
{
    uint64_t stop_ns = c->stop_timeout_ns + (c->sync.count > 0 ? LEASE_FLUSH_NS : 0) + 2 * c->timing.ttl_ns;

    service_notify(FORMAT(96, "STOPPING=1\nEXTEND_TIMEOUT_USEC=%" PRIu64, stop_ns / 1000 + STOP_EXTRA_US));
}

static void begin(struct shutdown *s)
{
    if (!s->ctx->exiting)
        notify_stopping(s->ctx->config);
    s->ctx->exiting = true;
    s->restarts = false;
    event_queue_push(&s->ctx->events, &(struct lease_event){.type = LEASE_EVENT_SHUTDOWN});
}

static void on_signal(void *userdata, int signal)
{
    struct shutdown *s = userdata;

    log_info("signal",
             s->ctx->exiting ? "The sidecar is already shutting down"
                             : "Shutting down: the controller is stopped, then the lease is released",
             NULL, "lease=%s signal=%d", s->ctx->config->name, signal);
    if (s->ctx->job && !s->ctx->exiting)
        s->ctx->job->outcome->signalled_ns = clocks_boot_ns();
    begin(s);
}

void shutdown_for_restart(struct shutdown *s)
{
    log_info("sandbox", "The sidecar ends, so that systemd starts it with its new sandbox or times", NULL,
             "lease=%s", s->ctx->config->name);
    s->restarts = s->ctx->exiting = true;
    event_queue_push(&s->ctx->events, &(struct lease_event){.type = LEASE_EVENT_SHUTDOWN});
}

void shutdown_follow_systemd(struct shutdown *s)
{
    if (!s->ctx->exiting)
        log_info("shutdown", "systemd is stopping this host or this sidecar, so the lease is handed over",
                 NULL, "lease=%s", s->ctx->config->name);
    begin(s);
}

struct question {
    const char *lease;
    uint64_t deadline_ns;
    bool sidecar_ends; /* the answer */
};

static void ask_systemd(struct work *, void *task)
{
    struct question *q = task;
    struct manager manager = {.deadline_ns = q->deadline_ns};

    q->sidecar_ends = manager_ends_sidecar(&manager, q->lease);
    manager_close(&manager);
}

static void on_answer(void *userdata, void *task)
{
    struct shutdown *s = userdata;
    const struct question *q = task;

    if (q->sidecar_ends)
        shutdown_follow_systemd(s);
    else
        event_queue_push(&s->ctx->events, &(struct lease_event){.type = LEASE_EVENT_HOST_STAYS});
}

void shutdown_update(struct shutdown *s)
{
    if (s->question || !lease_awaits_host(s->ctx->lease))
        return;
    struct question q = {s->ctx->config->name, clocks_boot_ns() + s->ctx->config->timing.ttl_ns};
    const struct work_spec spec = {.run = ask_systemd,
                                   .task = &q,
                                   .task_size = sizeof q,
                                   .stack_size = STACK_SIZE,
                                   .on_end = on_answer,
                                   .userdata = s};

    /* A controller that has used up the host's processes must be stopped now. */
    if (work_start(&s->question, s->ctx->loop, &spec) < 0)
        event_queue_push(&s->ctx->events, &(struct lease_event){.type = LEASE_EVENT_HOST_STAYS});
}

int shutdown_init(struct shutdown *s)
{
    int r = loop_watch_signal(s->ctx->loop, SIGTERM, on_signal, s);

    return r < 0 ? r : loop_watch_signal(s->ctx->loop, SIGINT, on_signal, s);
}
