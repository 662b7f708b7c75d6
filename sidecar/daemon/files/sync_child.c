/* The sidecar's side of file sync. */
#include "daemon/files/sync_child.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "daemon/files/pauses.h"
#include "daemon/history.h"
#include "daemon/status/errors.h"
#include "daemon/web/notifications.h"
#include "optional/files/local.h"
#include "optional/files/store.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"

#define SILENCE_NS       (6 * SYNC_REPORT_EVERY_NS)
#define RESTART_PAUSE_NS NS_PER_S
#define STEADY_NS        (10 * NS_PER_S) /* a worker that runs this long ends a crash loop */
#define PUBLISH_NS       (4 * NS_PER_S)  /* the worker itself reports unstored changes after 3 s */
#define DEATHS_MAX       3
#define REPORTS_MAX      8 /* reports read in one callback, so that the loop stays responsive */

static const struct problem silence = {"The worker for files does not answer",
                                       "Check whether a disk of this host hangs"};

static const char *const note_texts[SYNC_NOTES] = {
    [SYNC_NOTE_APPLIED] = "The stored files were written to this host",
    [SYNC_NOTE_SEEDED] = "This host's files were stored, and now move with the lease",
    [SYNC_NOTE_RESTORED] = "An older snapshot of the files was restored",
    [SYNC_NOTE_CORRECTED] =
        "Starts have failed, and the files on this host were edited. This start uses them",
    [SYNC_NOTE_KEPT] = "This host had changes that are in no snapshot. The leader lacks them",
    [SYNC_NOTE_UNSTORED] = "Files are not stored. A leader on another host would lack them",
    [SYNC_NOTE_REGRESSION] = "The stored files went back",
    [SYNC_NOTE_TORN] = "The controller starts on files that may not fit together",
    [SYNC_NOTE_FAILED] = "The files could not be applied or backed up on this host",
    [SYNC_NOTE_OLD] = "The controller starts on old files: the last leader had changes that it did not store",
};

static void report_note_with_age(struct sync_child *c, enum sync_note note, bool alarm,
                                 const struct problem *text, uint64_t files_age_ms)
{
    struct statement_event event = {.at_ms = clocks_wall_ms(),
                                    .epoch = c->ctx->lease->own.epoch != 0 ? c->ctx->lease->own.epoch
                                                                           : c->ctx->lease->epoch_seen,
                                    .what = sync_note_name(note),
                                    .reason = text->text,
                                    .alarm = alarm,
                                    .files_age_ms = files_age_ms};

    log_emit(alarm ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO, event.what, note_texts[note],
             alarm ? advise("See remedy. Then run {alarm ack} --reason TEXT") : NULL,
             "lease=%s member=%s epoch=%" PRIu64 " what=%s remedy=%s", c->ctx->config->name,
             c->ctx->config->member, event.epoch, LOG_QUOTE(text->text), LOG_QUOTE(text->remedy));
    history_add(c->uses.history, &event);
    if (alarm) {
        c->ctx->counters.sync_alarms[note]++;
        notifications_queue_alarm(c->uses.notifications, &event);
    }
}

static void report_sync_note(struct sync_child *c, enum sync_note note, bool alarm,
                             const struct problem *text)
{
    report_note_with_age(c, note, alarm, text, 0);
}

/* Tells the database that files are unstored, when the worker cannot. The worker corrects that later. */
static void publish_for_worker(struct sync_child *c, const struct problem *problem)
{
    struct sync_status status = c->report.status;

    /*
     * Report only if this host owns the stored files. While no worker has read the newest snapshot, the owner
     * is unknown: then report if the lease's row says that files are synced.
     */
    if (!status.owner && (status.snapshot != 0 || !c->ctx->lease->row.syncs))
        return;
    status.problem = *problem;
    status.preference = SYNC_PREFER_UNSTORED;
    if (status.unstored_since_ns == 0)
        status.unstored_since_ns = c->heard_ns;
    c->published_ns = clocks_boot_ns();
    const struct statement_sync_report report =
        store_make_sync_report(&status, (struct sync_position){0}, c->published_ns);
    const struct client_statement s = {.userdata = c, .if_queued = CLIENT_REFUSE};

    CLIENT_QUEUE(c->ctx->client, &s, statement_report_sync, c->ctx->config->name, c->ctx->config->member,
                 &report);
}

/*
 * Reports unstored files in the worker's place if it is late. The worker cannot write that report during a
 * push, or without its database connection.
 */
static void publish_if_worker_is_late(struct sync_child *c)
{
    uint64_t now_ns = clocks_boot_ns();
    bool waits = sync_unstored_ns(&c->report.status, now_ns) >= PUBLISH_NS;
    bool silent = now_ns - c->heard_ns >= 2 * SYNC_REPORT_EVERY_NS;

    if ((waits || silent) && !c->report.published && c->order.epoch != 0 && !c->order.stalled &&
        now_ns - c->published_ns >= PUBLISH_NS)
        publish_for_worker(c, silent ? &silence : &c->report.status.problem);
}

static void log_status(const struct sync_child *c, const struct sync_status *s)
{
    if (s->problem.remedy[0])
        log_warning("sync",
                    s->fit ? "Files cannot be stored. A leader on another host would lack them"
                           : "The files are not ready on this host. This member cannot be elected",
                    "See remedy", "lease=%s member=%s state=%s may_lead=%s why=%s remedy=%s",
                    c->ctx->config->name, c->ctx->config->member, sync_state_name(s->state),
                    s->fit ? "yes" : "no", LOG_QUOTE(s->problem.text), LOG_QUOTE(s->problem.remedy));
    else
        log_info("sync", "File sync has no problem on this host", NULL,
                 "lease=%s member=%s state=%s may_lead=%s", c->ctx->config->name, c->ctx->config->member,
                 sync_state_name(s->state), s->fit ? "yes" : "no");
}

static void accept_status(struct sync_child *c, const struct sync_status *s)
{
    const struct sync_status *old = &c->report.status;

    if ((s->problem.remedy[0] || old->problem.remedy[0]) && strcmp(s->problem.text, old->problem.text) != 0)
        log_status(c, s);
    if (s->edited.count > 0 && strcmp(s->edited.text, old->edited.text) != 0)
        log_warning("sync", "Synced files were changed on this follower. Its next start replaces them",
                    "To keep a change, make it on the leader, too", "lease=%s member=%s files=%s",
                    c->ctx->config->name, c->ctx->config->member, LOG_QUOTE(s->edited.text));
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c): padding is harmless */
    c->ctx->status_due = c->ctx->status_due || memcmp(s, old, sizeof *s) != 0;
    if (s->state != SYNC_STATE_UNKNOWN && s->pushes != old->pushes)
        c->missed_flush = false;
    c->report.status = *s;
}

static void accept_report(struct sync_child *c, const struct sync_report *r)
{
    struct lease_event e = {.type = LEASE_EVENT_SYNC, .sync = {.id = r->answered_id, .ok = r->answered_ok}};

    e.sync.corrected = r->corrected && !c->report.corrected;
    c->report.corrected = r->corrected;
    c->heard_ns = clocks_boot_ns();
    c->silent = false;
    c->report.unstored = r->unstored;
    c->report.usage = r->usage;
    c->report.published = r->published && c->deaths < DEATHS_MAX;
    /*
     * Keep the last status in two cases. A new worker knows nothing yet, and this member must stay electable
     * meanwhile. And a worker in a crash loop may report "stored", and then die in its first scan.
     */
    if (c->deaths < DEATHS_MAX &&
        (r->status.state != SYNC_STATE_UNKNOWN || c->report.status.state == SYNC_STATE_UNKNOWN))
        accept_status(c, &r->status);
    if (r->has_note && r->note < SYNC_NOTES)
        report_note_with_age(c, r->note, r->alarm, &r->text, r->files_age_ms);
    if (r->answered_id == c->report.answered_id && !e.sync.corrected &&
        memcmp(r->preferred, c->report.preferred, sizeof r->preferred) == 0)
        return;
    c->report.answered_id = r->answered_id;
    c->report.answered_ok = r->answered_ok;
    memcpy(c->report.preferred, r->preferred, sizeof r->preferred);
    memcpy(e.sync.preferred, r->preferred, sizeof r->preferred);
    event_queue_push(&c->ctx->events, &e);
}

static void on_reports(void *userdata)
{
    struct sync_child *c = userdata;
    struct sync_report report;

    for (unsigned i = 0; i < REPORTS_MAX && c->process.socket_fd >= 0; i++) {
        ssize_t size = recv(c->process.socket_fd, &report, sizeof report, MSG_DONTWAIT);

        if (size == sizeof report)
            accept_report(c, &report);
        else if (size >= 0 || errno != EAGAIN)
            child_process_close_socket(&c->process);
        else
            break;
    }
}

/* ------------------------------------------------------------------ the process */

static void send_order(struct sync_child *c)
{
    if (c->order_due && c->process.socket_fd >= 0)
        c->order_due =
            send(c->process.socket_fd, &c->order, sizeof c->order, MSG_DONTWAIT | MSG_NOSIGNAL) < 0;
}

static void log_end(struct sync_child *c, const char *how)
{
    if (!errors_throttle(c->uses.errors, FORMAT(ERRORS_TEXT_SIZE, "the worker for files: %s", how)))
        log_error(
            "sync",
            "The worker that syncs files has ended or cannot start, retrying. Nothing is stored until then",
            "If it repeats, check the limits on memory and processes", "lease=%s error=\"%s\"",
            c->ctx->config->name, how);
}

/* Reports a worker that is silent or keeps crashing: it cannot report that itself. */
static void report_outage(struct sync_child *c, const struct problem *problem)
{
    struct sync_status status = c->report.status;

    status.fit = false;
    status.push_fails = status.owner;
    status.state = status.owner ? SYNC_STATE_UNSTORED : SYNC_STATE_BLOCKED;
    status.unstored_since_ns =
        status.owner && status.unstored_since_ns == 0 ? c->heard_ns : status.unstored_since_ns;
    status.problem = *problem;
    accept_status(c, &status);
    if (c->ctx->lease->role == LEASE_LEADER)
        report_sync_note(c, SYNC_NOTE_UNSTORED, true, problem);
}

static void start_if_due(struct sync_child *c);

static void on_end(void *userdata)
{
    static const struct problem crash_loop = {"The worker for files keeps crashing",
                                              "Check the log, and the limit on the sidecar's memory"};
    struct sync_child *c = userdata;

    on_reports(c);
    int status = child_process_reap(&c->process);

    if (status != 0 && c->started_ns != 0) {
        log_end(c, WIFEXITED(status) ? "exit" : FORMAT(32, "signal %d", WTERMSIG(status)));
        if (++c->deaths == DEATHS_MAX)
            report_outage(c, &crash_loop);
    }
    start_if_due(c);
}

static int start_process(struct sync_child *c)
{
    _cleanup_(closep) int config_fd = memfd_create("config", MFD_CLOEXEC);
    int r = config_fd < 0 ? -errno
                          : fsio_write_all(config_fd, (const char *)c->ctx->config, sizeof *c->ctx->config);

    if (r < 0)
        return r;
    _cleanup_(closep) int pause_fd = pauses_connect(c->uses.pauses);

    if (pause_fd < 0)
        return pause_fd;
    const struct child_program program = {.name = SYNC_PROGRAM,
                                          .fds = {config_fd, pause_fd},
                                          .on_readable = on_reports,
                                          .on_end = on_end,
                                          .userdata = c};

    return child_process_start(&c->process, c->ctx->loop, &program);
}

static void start_if_due(struct sync_child *c)
{
    uint64_t now_ns = clocks_boot_ns();

    if (c->ctx->config->sync.count == 0 || c->process.pid != 0 ||
        (c->started_ns != 0 && now_ns - c->started_ns < RESTART_PAUSE_NS))
        return;
    if (c->report.status.state == SYNC_STATE_NONE) {
        c->report.status = (struct sync_status){.state = SYNC_STATE_UNKNOWN,
                                                .problem = {"The stored files have not been checked yet"}};
        c->heard_ns = now_ns;
    }
    c->started_ns = now_ns;
    int r = start_process(c);

    c->order_due = true;
    if (r >= 0) {
        send_order(c);
        return;
    }
    log_end(c, strerror(-r));
}

void sync_child_init(struct sync_child *c)
{
    c->process = CHILD_PROCESS_NONE;
    pauses_init(c->uses.pauses);
    start_if_due(c);
}

/* ------------------------------------------------------------------ orders for the worker */

/* Raises an alarm if the core stopped waiting before the worker stored or prepared the files. */
static void report_missed_task(struct sync_child *c)
{
    static const struct problem late = {"The worker for files did not finish in time",
                                        "Check this host's disk, and run {check}"};
    const struct problem *problem =
        c->report.status.problem.remedy[0] ? &c->report.status.problem : ADVISED_PROBLEM(late);

    if (c->order.task == LEASE_SYNC_FLUSH) {
        c->missed_flush = c->ctx->status_due = true;
        publish_for_worker(c, problem);
        report_sync_note(c, SYNC_NOTE_UNSTORED, true, problem);
    } else if (c->order.task == LEASE_SYNC_PREPARE && c->report.answered_id != c->order.id &&
               c->ctx->lease->reason == LEASE_REASON_SYNC) {
        report_sync_note(c, SYNC_NOTE_FAILED, true, problem);
    }
}

/*
 * R18.13: remembers whether the final push of a stop stored the files. The history's event "released" shows
 * that. Call before @next replaces c->order.
 */
static void track_last_push(struct sync_child *c, const struct lease_sync_order *next)
{
    if (c->order.task == LEASE_SYNC_FLUSH)
        c->last_push = c->report.answered_id == c->order.id && c->report.answered_ok ? "stored" : "failed";
    if (next->epoch != 0)
        c->last_push = NULL;
}

void sync_child_update(struct sync_child *c)
{
    struct lease_sync_order order = lease_sync_order(c->ctx->lease);

    if (!c->ctx->lease->config.settings.syncs || lease_sync_order_equal(&order, &c->order))
        return;
    if (c->order.task != LEASE_SYNC_NONE && c->report.answered_id == c->order.id && c->report.answered_ok)
        c->missed_flush =
            c->missed_flush && c->order.task == LEASE_SYNC_PREPARE && c->report.status.problem.text[0];
    else if (order.id != c->order.id)
        report_missed_task(c);
    track_last_push(c, &order);
    c->order = order;
    c->order_due = true;
    send_order(c);
}

void sync_child_supervise(struct sync_child *c)
{
    if (c->ctx->config->sync.count == 0)
        return;
    start_if_due(c);
    send_order(c);
    if (c->process.pid != 0 && clocks_boot_ns() - c->started_ns >= STEADY_NS)
        c->deaths = 0;
    if (!c->silent && clocks_boot_ns() - c->heard_ns >= SILENCE_NS) {
        c->silent = true;
        report_outage(c, &silence);
    }
    publish_if_worker_is_late(c);
}

void sync_child_reload(struct sync_child *c)
{
    if (c->ctx->config->sync.count == 0) {
        child_process_close_socket(&c->process); /* the worker's last reports no longer count */
        accept_report(c, &(struct sync_report){});
    }
    c->started_ns = 0; /* restart at once, and do not log the kill as an error */
    child_process_kill(&c->process);
    start_if_due(c);
}

/* Gives an idle worker time to close its database connection. Otherwise the server logs a warning. */
void sync_child_end(struct sync_child *c)
{
    pauses_disconnect(c->uses.pauses);
    if (c->process.pid == 0)
        return;
    child_process_close_socket(&c->process);
    child_process_await_end(&c->process);
    child_process_kill(&c->process);
    child_process_reap(&c->process);
}
