#include "daemon/controller/unit_watch.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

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

#define STACK_SIZE       ((size_t)512 * 1024)
#define REPORT_REPEAT_NS NS_PER_S
#define BACKLOG          (2 * UNIT_SET_MAX) /* each timer has its own report */
/*
 * systemd may unload a stopped unit that no client refers to. So the thread keeps its D-Bus connection this
 * long after it stops watching, until the thread in packages.c refers to the units.
 */
#define KEEP_LOADED_MS 5000

struct watch_task {
    uint64_t epoch;
    const struct config *config; /* the thread reads no option that a reload changes */
    const _Atomic uint64_t *pause_ms;
};

struct watch_report {
    enum watch_result result; /* WATCH_CANCELLED: the units still run */
    bool stopping, stopped_cleanly;
    char text[HEALTH_TEXT_SIZE];
    struct timer_run timer; /* if it has a name or a job, the report says nothing else */
};

static void report_timer(void *work, const struct timer_run *run)
{
    struct watch_report m = {.result = WATCH_CANCELLED, .timer = *run};

    work_report(work, &m);
}

static void report_stopping(const struct watch_spec *spec, bool stopping)
{
    struct watch_report m = {.result = WATCH_CANCELLED, .stopping = stopping};

    work_report(spec->userdata, &m);
}

/* Runs until this member stops leading, unless there is nothing to watch. */
static void run_watch(struct work *work, void *task)
{
    const struct watch_task *t = task;
    const struct config *c = t->config;
    _cleanup_(job_watch_close) struct job_watch references = {};
    const struct timer_keeper_spec timers = {c->run_dir,  t->epoch,     work_cancel_fd(work),
                                             t->pause_ms, report_timer, work};
    const struct watch_spec spec = {.names = c->controller_unit,
                                    .run_dir = c->run_dir,
                                    .lease = c->name,
                                    .cancel_fd = work_cancel_fd(work),
                                    .on_stopping = report_stopping,
                                    .ret_references = &references,
                                    .timers = &timers,
                                    .userdata = work};
    _cleanup_(freep) struct health *health = calloc(1, sizeof *health); /* large, and mostly unused */
    enum watch_result result;

    while (health && (result = watch_units(&spec, health)) != WATCH_CANCELLED && !work_is_cancelled(work)) {
        struct watch_report m = {.result = result, .stopped_cleanly = health->stopped_cleanly};

        strcpy(m.text, health->text);
        if (result == WATCH_DEAD)
            controller_record_exit(c->run_dir, t->epoch, m.text);
        work_report(work, &m);
        work_sleep(work, REPORT_REPEAT_NS);
    }
    if (references.bus)
        poll(NULL, 0, KEEP_LOADED_MS);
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

static void on_watch_report(void *userdata, const void *report)
{
    struct unit_watch *w = userdata;
    const struct watch_report *m = report;

    if (m->timer.name[0] || m->timer.job[0]) {
        timers_observe(w->uses.timers, &m->timer);
        return;
    }
    w->stopping = m->stopping;
    if (m->result == WATCH_CANCELLED)
        return;
    if (m->result != WATCH_DEAD) {
        apply_requested_stop(w, m->result, m->text);
        return;
    }
    if (!w->death_logged)
        log_warning("controller", "The controller has ended. What is left of it is stopped",
                    m->stopped_cleanly ? advise(HEALTH_RESTART_HINT)
                                       : "journalctl -u with the unit's name says why",
                    "lease=%s epoch=%" PRIu64 " why=%s", w->ctx->config->name, w->epoch, LOG_QUOTE(m->text));
    w->death_logged = true;
    event_queue_push(&w->ctx->events, &(struct lease_event){.type = LEASE_EVENT_PART_ENDED,
                                                            .ended = {.parts_left = true, .dead = true}});
}

/*
 * If the thread cannot start, the next call tries again. Meanwhile the periodic check still notices a dead
 * controller.
 */
void unit_watch_update(struct unit_watch *w)
{
    struct watch_task t = {.epoch = w->ctx->lease->role == LEASE_LEADER && w->ctx->config->controller_unit[0]
                                        ? w->ctx->lease->own.epoch
                                        : 0,
                           .config = w->ctx->config,
                           .pause_ms = timers_pause_ms(w->uses.timers)};
    const struct work_spec spec = {.run = run_watch,
                                   .task = &t,
                                   .task_size = sizeof t,
                                   .stack_size = STACK_SIZE,
                                   .has_cancel_fd = true,
                                   .on_report = on_watch_report,
                                   .userdata = w,
                                   .report_size = sizeof(struct watch_report),
                                   .backlog = BACKLOG};

    if (t.epoch == w->epoch)
        return;
    work_cancel(&w->work);
    w->death_logged = w->stopping = false;
    w->epoch = t.epoch != 0 && work_start(&w->work, w->ctx->loop, &spec) == 0 ? t.epoch : 0;
}
