#include "daemon/controller/unit_watch.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "controller/controller.h"
#include "controller/systemd/package_stop.h"
#include "controller/systemd/watch.h"
#include "controller/unit.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/timers.h"
#include "daemon/shutdown.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/log.h"
#include "util/thread.h"

#define STACK_SIZE       ((size_t)512 * 1024)
#define REPORT_REPEAT_MS 1000
/*
 * systemd may unload a stopped unit that no client refers to. So the thread keeps its D-Bus connection this
 * long after it stops watching, until the thread in packages.c refers to the units.
 */
#define KEEP_LOADED_MS 5000

/* Owned by the thread. */
struct watch_task {
    int fd;
    uint64_t epoch;
    char unit_names[CONFIG_UNITS_SIZE], run_dir[CONFIG_PATH_MAX], lease[LEASE_NAME_MAX + 1];
    struct health health;
};

struct watch_report {
    enum watch_result result; /* WATCH_CANCELLED: the units still run */
    bool stopping, stopped_cleanly;
    char text[HEALTH_TEXT_SIZE];
    struct timer_run timer; /* if it has a name, the report says nothing else */
};

static void report_timer(const struct watch_spec *spec, const struct timer_run *run)
{
    struct watch_report m = {.result = WATCH_CANCELLED, .timer = *run};

    send(spec->cancel_fd, &m, sizeof m, MSG_NOSIGNAL);
}

static void report_stopping(const struct watch_spec *spec, bool stopping)
{
    struct watch_report m = {.result = WATCH_CANCELLED, .stopping = stopping};

    send(spec->cancel_fd, &m, sizeof m, MSG_NOSIGNAL);
}

static void *watch_thread(void *userdata)
{
    _cleanup_(freep) struct watch_task *t = userdata;
    _cleanup_(closep) int fd = t->fd;
    struct pollfd closed = {.fd = fd, .events = POLLIN};
    _cleanup_(job_watch_close) struct job_watch references = {};
    const struct watch_spec spec = {t->unit_names,   t->run_dir,  t->lease,    fd,
                                    report_stopping, &references, report_timer};
    enum watch_result result;

    /* The loop closes the socket when this member stops leading. */
    while ((result = watch_units(&spec, &t->health)) != WATCH_CANCELLED && poll(&closed, 1, 0) == 0) {
        struct watch_report m = {.result = result, .stopped_cleanly = t->health.stopped_cleanly};

        strcpy(m.text, t->health.text);
        if (result == WATCH_DEAD)
            controller_record_exit(t->run_dir, t->epoch, m.text);
        send(fd, &m, sizeof m, MSG_NOSIGNAL);
        poll(&closed, 1, REPORT_REPEAT_MS);
    }
    if (references.bus)
        poll(NULL, 0, KEEP_LOADED_MS);
    return NULL;
}

static const char *describe_stop(enum watch_result result)
{
    if (result == WATCH_UPGRADING)
        return "The controller was stopped while a package manager runs. It stays stopped until the package "
               "starts it, or that manager ends";
    return result != WATCH_STOPPED_FOR_GOOD
               ? "systemd has stopped the controller on request"
               : "systemd has stopped the controller, and it cannot start here now. The lease is handed over";
}

static void apply_requested_stop(struct unit_watch *w, enum watch_result result, const char *text)
{
    bool stays = result == WATCH_STOPPED || result == WATCH_UPGRADING;
    struct lease_event leave = {.type = LEASE_EVENT_REQUEST,
                                .request = {.kind = LEASE_REQUEST_LEAVE, .reason = LEASE_REASON_STEP_DOWN}};

    log_info("controller", describe_stop(result), stays ? advise(HEALTH_RESTART_HINT) : NULL,
             "lease=%s epoch=%" PRIu64 " why=%s", w->ctx->config->name, w->ctx->lease->own.epoch,
             LOG_QUOTE(text));
    if (result == WATCH_UPGRADING) {
        /* Record in run_dir that an upgrade has stopped the unit. Its ExecStopPost= may not have done so. */
        package_stop_set(w->ctx->config->run_dir, PACKAGE_STOPPED);
        packages_begin_wait(w->uses.packages);
    }
    if (result == WATCH_SHUTDOWN)
        shutdown_follow_systemd(w->uses.shutdown);
    else if (!stays)
        event_queue_push(&w->ctx->events, &leave);
    event_queue_push(&w->ctx->events,
                     &(struct lease_event){.type = LEASE_EVENT_PART_ENDED,
                                           .ended = {.parts_left = true,
                                                     .dead = true,
                                                     .requested = true,
                                                     .upgrading = packages_is_waiting(w->uses.packages)}});
}

void unit_watch_explain_failed_start(struct unit_watch *w)
{
    if (w->ctx->lease->role != LEASE_PROMOTING || !w->ctx->config->controller_unit[0] ||
        !unit_start_was_cancelled(w->ctx->config->run_dir, w->ctx->lease->own.epoch))
        return;
    packages_begin_wait(w->uses.packages); /* without a package manager, the wait ends at once */
    apply_requested_stop(w, WATCH_STOPPED, "it was stopped during its start");
}

static void on_watch_report(void *userdata)
{
    struct unit_watch *w = userdata;
    struct watch_report m;
    ssize_t size = read(w->fd, &m, sizeof m);

    if (size == 0) /* there is nothing to watch */
        loop_unwatch(w->ctx->loop, w->fd);
    if (size != (ssize_t)sizeof m)
        return;
    if (m.timer.name[0]) {
        timers_observe(w->uses.timers, &m.timer);
        return;
    }
    w->stopping = m.stopping;
    if (m.result == WATCH_CANCELLED)
        return;
    if (m.result != WATCH_DEAD) {
        apply_requested_stop(w, m.result, m.text);
        return;
    }
    if (!w->death_logged)
        log_warning("controller", "The controller has ended. What is left of it is stopped",
                    m.stopped_cleanly ? advise(HEALTH_RESTART_HINT)
                                      : "journalctl -u with the unit's name says why",
                    "lease=%s epoch=%" PRIu64 " why=%s", w->ctx->config->name, w->epoch, LOG_QUOTE(m.text));
    w->death_logged = true;
    event_queue_push(&w->ctx->events, &(struct lease_event){.type = LEASE_EVENT_PART_ENDED,
                                                            .ended = {.parts_left = true, .dead = true}});
}

static void stop_thread(struct unit_watch *w)
{
    loop_unwatch(w->ctx->loop, w->fd);
    close(w->fd);
    w->epoch = 0;
    w->death_logged = w->stopping = false;
}

/*
 * Starts the thread that watches the units. If this fails, the next unit_watch_update() tries again.
 * Meanwhile the periodic check still notices a dead controller.
 */
static void start_thread(struct unit_watch *w, uint64_t epoch)
{
    struct watch_task *t = calloc(1, sizeof *t);
    int fds[2];

    if (!t || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) < 0) {
        free(t);
        return;
    }
    w->epoch = epoch;
    w->fd = fds[0];
    t->fd = fds[1];
    t->epoch = epoch;
    strcpy(t->unit_names, w->ctx->config->controller_unit);
    strcpy(t->run_dir, w->ctx->config->run_dir);
    strcpy(t->lease, w->ctx->config->name);
    if (loop_watch(w->ctx->loop, fds[0], on_watch_report, w) < 0 ||
        thread_start_detached(watch_thread, t, STACK_SIZE) < 0) {
        stop_thread(w);
        close(fds[1]);
        free(t);
    }
}

void unit_watch_update(struct unit_watch *w)
{
    uint64_t epoch = w->ctx->lease->role == LEASE_LEADER && w->ctx->config->controller_unit[0]
                         ? w->ctx->lease->own.epoch
                         : 0;

    if (epoch == w->epoch)
        return;
    if (w->epoch != 0)
        stop_thread(w);
    if (epoch != 0)
        start_thread(w, epoch);
}
