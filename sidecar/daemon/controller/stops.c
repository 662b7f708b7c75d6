#include "daemon/controller/stops.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "daemon/controller/controller_watch.h"
#include "daemon/controller/starts.h"
#include "daemon/history.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/utf8.h"
#include "util/run_dir.h"

/*
 * How long the tracked processes may remain after the check hook says "stopped". Workers may outlive their
 * daemon for a moment, but a helper that never ends must not use up all of stop_timeout.
 */
#define LEFTOVERS_NS (5 * NS_PER_S)
#define LOG_WAIT_NS  (1 * NS_PER_S)

void stops_begin_demote(struct stops *st)
{
    if (st->current.graceful || !lease_stop_is_graceful(st->ctx->lease))
        return;
    unlink(FSIO_PATH(st->ctx->config->run_dir, RUN_CONTROLLER_FORCED));
    st->current = (struct current_stop){.epoch = st->ctx->lease->own.epoch,
                                        .graceful = true,
                                        .untracked = !controller_watch_any_left(st->uses.controller),
                                        .began_ns = clocks_boot_ns()};
}

/*
 * R5.12: does the controller still run? A failed check cannot tell, because many checks fail while a daemon
 * stops. The tracked processes then decide.
 */
static bool still_runs(struct stops *st, enum hook_outcome outcome)
{
    struct current_stop *s = &st->current;
    const struct controller_ref ref = controller_watch_ref(st->uses.controller);

    if (outcome == HOOK_OK)
        return true;
    bool tracked = controller_probe(&ref) == CONTROLLER_RUNNING;

    if (outcome != HOOK_STOPPED)
        return tracked || s->untracked;
    if (s->leftovers_since_ns == 0)
        s->leftovers_since_ns = clocks_boot_ns();
    return tracked && clocks_boot_ns() - s->leftovers_since_ns < LEFTOVERS_NS;
}

bool stops_keeps_waiting(struct stops *st, enum hook_outcome outcome)
{
    struct current_stop *s = &st->current;

    if (st->ctx->lease->stop.phase != LEASE_STOP_WAIT || !still_runs(st, outcome))
        return false;
    s->waits = true;
    if (!s->wait_logged && clocks_boot_ns() - s->began_ns >= LOG_WAIT_NS) {
        s->wait_logged = true;
        log_info("stopping", "The demote hook has returned. The stop waits until the controller has ended",
                 NULL, "lease=%s check=%s", st->ctx->config->name, hook_outcome_name(outcome));
    }
    return true;
}

/* Records why a planned stop ended in a kill. Keeps only the first cause, which explains the later ones. */
static void record_force(struct stops *st, const char *why)
{
    struct current_stop *s = &st->current;

    if (s->graceful && !s->force[0])
        utf8_copy(s->force, sizeof s->force, why);
}

void stops_record_killed_leftovers(struct stops *st)
{
    record_force(st, "processes were left after the check had reported the stop");
}

static void record_fence(struct stops *st, int bad_check_code)
{
    double seconds = (double)(clocks_boot_ns() - st->current.began_ns) / NS_PER_S;

    if (starts_stop_failure(st->uses.starts)[0])
        record_force(st, starts_stop_failure(st->uses.starts));
    else if (bad_check_code != 0)
        record_force(st, FORMAT(64, "the check hook failed with exit status %d", bad_check_code));
    else
        record_force(st, FORMAT(64, "it had not stopped after %.1f s", seconds));
}

static void report_force(struct stops *st, enum lease_reason reason)
{
    const struct current_stop *s = &st->current;
    struct statement_event event = {
        .at_ms = clocks_wall_ms(), .epoch = s->epoch, .what = "forced-stop", .reason = s->force};
    char why[DETAIL_TEXT_SIZE];

    if (fsio_read(FSIO_PATH(st->ctx->config->run_dir, RUN_CONTROLLER_FORCED), why, sizeof why, NULL) == 0)
        record_force(st, why);
    if (!s->force[0])
        return;
    log_warning("forced-stop", "The controller was stopped by force, although the stop was planned",
                "Check that the demote hook ends all of it. If it only needs more time, raise stop_timeout",
                "lease=%s member=%s reason=%s epoch=%" PRIu64 " why=%s", st->ctx->config->name,
                st->ctx->config->member, lease_reason_name(reason), s->epoch, LOG_QUOTE(s->force));
    history_add(st->uses.history, &event);
}

void stops_apply_note(struct stops *st, const struct lease_command *c, int bad_check_code)
{
    if (c->note.note == LEASE_NOTE_UNSTOPPED ||
        (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FENCED))
        record_fence(st, bad_check_code);
    if (c->note.note != LEASE_NOTE_STOPPED)
        return;
    if (st->current.graceful)
        report_force(st, c->note.reason);
    strcpy(st->last_force, st->current.force);
    st->current = (struct current_stop){};
    st->any_confirmed = st->ctx->status_due = true;
}
