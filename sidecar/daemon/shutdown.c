#include "daemon/shutdown.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/eventfd.h>

#include "controller/systemd/manager.h"
#include "daemon/event_queue.h"
#include "daemon/sidecar.h"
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

static void begin(struct sidecar *sc)
{
    if (!sc->exiting)
        notify_stopping(sc->config);
    sc->exiting = true;
    sc->restarts = false;
    event_queue_push(&sc->events, &(struct lease_event){.type = LEASE_EVENT_SHUTDOWN});
}

static void on_signal(void *userdata, int signal)
{
    struct sidecar *sc = userdata;

    log_info("signal",
             sc->exiting ? "The sidecar is already shutting down"
                         : "Shutting down: the controller is stopped, then the lease is released",
             NULL, "lease=%s signal=%d", sc->config->name, signal);
    begin(sc);
}

void shutdown_follow_systemd(struct sidecar *sc)
{
    if (!sc->exiting)
        log_info("shutdown", "systemd is stopping this host or this sidecar, so the lease is handed over",
                 NULL, "lease=%s", sc->config->name);
    begin(sc);
}

static void *ask_thread(void *userdata)
{
    const struct sidecar *sc = userdata;
    struct manager manager = {.deadline_ns = sc->shutdown.deadline_ns};
    bool ends = manager_ends_sidecar(&manager, sc->config->name);

    manager_close(&manager);
    eventfd_write(sc->shutdown.fd, ends ? ANSWER_ENDS : ANSWER_STAYS);
    return NULL;
}

static void on_answer(void *userdata)
{
    struct sidecar *sc = userdata;
    eventfd_t answer;

    if (eventfd_read(sc->shutdown.fd, &answer) < 0)
        return;
    sc->shutdown.asking = false;
    if (answer == ANSWER_ENDS)
        shutdown_follow_systemd(sc);
    else
        event_queue_push(&sc->events, &(struct lease_event){.type = LEASE_EVENT_HOST_STAYS});
}

void shutdown_update(struct sidecar *sc)
{
    struct shutdown *s = &sc->shutdown;

    if (s->asking || !lease_awaits_host(&sc->lease))
        return;
    s->deadline_ns = clocks_boot_ns() + sc->config->timing.ttl_ns;
    s->asking = thread_start_detached(ask_thread, sc, STACK_SIZE) == 0;
    if (!s->asking) /* a controller that has used up the host's processes must be stopped now */
        event_queue_push(&sc->events, &(struct lease_event){.type = LEASE_EVENT_HOST_STAYS});
}

int shutdown_init(struct sidecar *sc)
{
    sc->shutdown.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = sc->shutdown.fd < 0 ? -errno : loop_watch(sc->loop, sc->shutdown.fd, on_answer, sc);

    if (r >= 0)
        r = loop_watch_signal(sc->loop, SIGTERM, on_signal, sc);
    return r < 0 ? r : loop_watch_signal(sc->loop, SIGINT, on_signal, sc);
}
