#include "daemon/command/once.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "daemon/command/key.h"
#include "daemon/controller/guardian.h"
#include "daemon/history.h"
#include "daemon/runs.h"
#include "util/advice.h"

#define PRUNE_EVERY 8 /* epochs; a short command sees no tick */

static struct once_outcome *outcome_of(const struct once *o)
{
    return o->ctx->job->outcome;
}

static void finish(struct once *o)
{
    o->is_finished = o->ctx->exiting = true;
    event_queue_push(&o->ctx->events,
                     &(struct lease_event){.type = LEASE_EVENT_PART_ENDED, .ended.finished = true});
}

/* ---------------------------------------------------------------- the result */

static unsigned exit_code(int status)
{
    return (unsigned)(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

static void store_result(struct once *o, enum once_end end, int status, bool has_run)
{
    bool is_own = end == ONCE_END_OWN;

    o->phase = ONCE_IS_OVER;
    o->over_ns = clocks_boot_ns();
    outcome_of(o)->status = status;
    outcome_of(o)->end = end;
    o->run.outcome = !is_own ? RUN_KILLED : status == 0 ? RUN_GOOD : RUN_FAILED;
    o->run.has_duration = true;
    o->run.duration_ms = (o->over_ns - o->began_ns) / NS_PER_MS;
    o->run.has_status = end != ONCE_END_KILLED;
    o->run.status = exit_code(status);
    key_store(o->uses.key, !has_run ? RUN_KEY_FREE : is_own ? RUN_KEY_ENDED : RUN_KEY_KILLED, o->run.status);
    runs_store(o->uses.runs, &o->run);
}

/* R38.5: the runner may outlive the command by a moment of a fence. */
static void take_end(struct once *o, const struct once_report *report)
{
    bool is_fenced = guardian_is_fencing(o->uses.guardian) && report->status == SIGKILL;

    o->has_leftovers = report->has_leftovers;
    store_result(o,
                 is_fenced        ? ONCE_END_KILLED
                 : o->is_stopping ? ONCE_END_STOPPED
                                  : ONCE_END_OWN,
                 report->status, true);
}

static void take_report(struct once *o, const struct once_report *report)
{
    switch (report->kind) {
    case ONCE_BEGINS:
        o->began_ns = clocks_boot_ns();
        o->run.started_ms = clocks_wall_ms();
        outcome_of(o)->end = ONCE_END_KILLED; /* if we die */
        break;
    case ONCE_RUNS:
        key_store(o->uses.key, RUN_KEY_RUNNING, 0);
        if (!o->ctx->is_unlisted)
            once_store_start(o);
        break;
    case ONCE_ENDS: take_end(o, report); break;
    case ONCE_CANNOT_RUN:
        o->has_leftovers = false;
        store_result(o, ONCE_END_OWN, report->status, false);
        break;
    }
}

/* R38.6: nothing can start any more. So the command has not started, unless the runner has announced that. */
static void take_silence(struct once *o)
{
    if (o->began_ns != 0) {
        store_result(o, ONCE_END_KILLED, SIGKILL, true);
        return;
    }
    if (o->phase == ONCE_WAITS && !o->ctx->exiting)
        problem_set(&outcome_of(o)->cause,
                    advise("the launcher has ended early\n{run --check-config} examines libexec_dir"));
    o->phase = ONCE_IS_OVER;
    o->over_ns = clocks_boot_ns();
    key_store(o->uses.key, RUN_KEY_FREE, 0);
}

static void read_reports(void *userdata)
{
    struct once *o = userdata;
    int socket = o->ctx->job->launcher.socket;
    struct once_report report;

    while (o->phase != ONCE_IS_OVER) {
        ssize_t length = recv(socket, &report, sizeof report, MSG_DONTWAIT);

        if (length == sizeof report)
            take_report(o, &report);
        else if (length < 0 && errno == EAGAIN)
            return;
        else
            take_silence(o);
    }
    loop_unwatch(o->ctx->loop, socket);
}

void once_store_start(struct once *o)
{
    if (o->phase == ONCE_IS_ORDERED && o->began_ns != 0)
        runs_store(o->uses.runs, &o->run);
}

/* ---------------------------------------------------------------- the calls */

int once_init(struct once *o)
{
    if (!o->ctx->job)
        return 0;
    strcpy(o->run.job, o->ctx->job->name);
    return loop_watch(o->ctx->loop, o->ctx->job->launcher.socket, read_reports, o);
}

static void begin(struct once *o, uint64_t epoch)
{
    o->run.epoch = epoch;
    if (o->phase == ONCE_WAITS)
        o->phase = ONCE_IS_ORDERED;
    o->has_leftovers = true;
    key_take(o->uses.key);
    if (epoch % PRUNE_EVERY == 0)
        history_prune(o->uses.history);
}

/* R38.3: whatever ends the start, none follows. */
static void begin_stop(struct once *o)
{
    read_reports(o); /* what has happened until now is the command's own doing */
    o->is_stopping = true;
    o->has_leftovers = o->has_leftovers && o->ctx->job->launcher.pid == 0;
    shutdown(o->ctx->job->launcher.socket, SHUT_WR);
    if (!o->is_finished)
        finish(o);
}

void once_apply_note(struct once *o, const struct lease_command *c)
{
    if (!o->ctx->job || c->note.note != LEASE_NOTE_ROLE)
        return;
    if (c->note.role == LEASE_ACQUIRING && o->ctx->is_unlisted)
        runs_prepare(o->uses.runs);
    else if (c->note.role == LEASE_PROMOTING)
        begin(o, c->note.epoch);
    else if (c->note.role != LEASE_LEADER &&
             (c->note.from == LEASE_PROMOTING || c->note.from == LEASE_LEADER))
        begin_stop(o);
}

/*
 * Callers with our key take a released lease for a run without a result. So the release waits for that
 * result, for a ttl at most. It also waits for the end of the promote hook, which a stop would kill with all
 * below it.
 */
void once_update(struct once *o)
{
    const struct lease *l = o->ctx->lease;

    if (!o->ctx->job || o->is_finished)
        return;
    if (key_verdict(o->uses.key))
        once_refuse(o, key_verdict(o->uses.key));
    if (o->phase != ONCE_IS_OVER || (l->role == LEASE_PROMOTING && o->began_ns != 0))
        return;
    if (key_is_stored(o->uses.key) || clocks_boot_ns() - o->over_ns >= l->config.timing.ttl_ns)
        finish(o);
}

void once_refuse(struct once *o, const struct once_outcome *outcome)
{
    if (o->ctx->exiting || o->phase == ONCE_IS_OVER || o->ctx->job->launcher.pid == 0)
        return;
    outcome_of(o)->status = outcome->status;
    outcome_of(o)->cause = outcome->cause;
    outcome_of(o)->end = outcome->end;
    finish(o);
}

void once_end(struct once *o)
{
    if (!o->ctx->job)
        return;
    /* A launcher that is still on its way can then announce no start, and so makes none. */
    shutdown(o->ctx->job->launcher.socket, SHUT_RDWR);
    read_reports(o);
}
