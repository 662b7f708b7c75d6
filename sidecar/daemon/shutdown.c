#include "daemon/shutdown.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/eventfd.h>

#include "controller/systemd/manager.h"
#include "util/format.h"
#include "util/log.h"
#include "util/service.h"
#include "util/thread.h"

#define STACK_SIZE    ((size_t)512 * 1024)
#define STOP_EXTRA_US UINT64_C(10000000) /* added to the time that we ask systemd for at a stop */

enum { ANSWER_STAYS = 1, ANSWER_ENDS };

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

static void *ask_thread(void *userdata)
{
    const struct shutdown *s = userdata;
    struct manager manager = {.deadline_ns = s->deadline_ns};
    bool ends = manager_ends_sidecar(&manager, s->ctx->config->name);

    manager_close(&manager);
    eventfd_write(s->fd, ends ? ANSWER_ENDS : ANSWER_STAYS);
    return NULL;
}

static void on_answer(void *userdata)
{
    struct shutdown *s = userdata;
    eventfd_t answer;

    if (eventfd_read(s->fd, &answer) < 0)
        return;
    s->asking = false;
    if (answer == ANSWER_ENDS)
        shutdown_follow_systemd(s);
    else
        event_queue_push(&s->ctx->events, &(struct lease_event){.type = LEASE_EVENT_HOST_STAYS});
}

void shutdown_update(struct shutdown *s)
{
    if (s->asking || !lease_awaits_host(s->ctx->lease))
        return;
    s->deadline_ns = clocks_boot_ns() + s->ctx->config->timing.ttl_ns;
    s->asking = thread_start_detached(ask_thread, s, STACK_SIZE) == 0;
    if (!s->asking) /* a controller that has used up the host's processes must be stopped now */
        event_queue_push(&s->ctx->events, &(struct lease_event){.type = LEASE_EVENT_HOST_STAYS});
}

int shutdown_init(struct shutdown *s)
{
    s->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = s->fd < 0 ? -errno : loop_watch(s->ctx->loop, s->fd, on_answer, s);

    if (r >= 0)
        r = loop_watch_signal(s->ctx->loop, SIGTERM, on_signal, s);
    return r < 0 ? r : loop_watch_signal(s->ctx->loop, SIGINT, on_signal, s);
}
