#include "daemon/controller/stops.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "daemon/controller/controller_watch.h"
#include "daemon/controller/hooks.h"
#include "daemon/controller/starts.h"
#include "daemon/history.h"
#include "daemon/sidecar.h"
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

void stops_begin_demote(struct sidecar *sc)
{
    if (sc->stops.current.graceful || !lease_stop_is_graceful(&sc->lease))
        return;
    unlink(FSIO_PATH(sc->config->run_dir, RUN_CONTROLLER_FORCED));
    sc->stops.current = (struct current_stop){.epoch = sc->lease.own.epoch,
                                              .graceful = true,
                                              .untracked = !controller_watch_any_left(sc),
                                              .began_ns = clocks_boot_ns()};
}

/*
 * R5.12: does the controller still run? A failed check cannot tell, because many checks fail while a daemon
 * stops. The tracked processes then decide.
 */
static bool still_runs(struct sidecar *sc, enum hook_outcome outcome)
{
    struct current_stop *s = &sc->stops.current;
    const struct controller_ref ref = controller_watch_ref(sc);

    if (outcome == HOOK_OK)
        return true;
    bool tracked = controller_probe(&ref) == CONTROLLER_RUNNING;

    if (outcome != HOOK_STOPPED)
        return tracked || s->untracked;
    if (s->leftovers_since_ns == 0)
        s->leftovers_since_ns = clocks_boot_ns();
    return tracked && clocks_boot_ns() - s->leftovers_since_ns < LEFTOVERS_NS;
}

bool stops_keeps_waiting(struct sidecar *sc, enum hook_outcome outcome)
{
    struct current_stop *s = &sc->stops.current;

    if (sc->lease.stop.phase != LEASE_STOP_WAIT || !still_runs(sc, outcome))
        return false;
    s->waits = true;
    if (!s->wait_logged && clocks_boot_ns() - s->began_ns >= LOG_WAIT_NS) {
        s->wait_logged = true;
        log_info("stopping", "The demote hook has returned. The stop waits until the controller has ended",
                 NULL, "lease=%s check=%s", sc->config->name, hook_outcome_name(outcome));
    }
    return true;
}

/* Records why a planned stop ended in a kill. Keeps only the first cause, which explains the later ones. */
static void record_force(struct sidecar *sc, const char *why)
{
    struct current_stop *s = &sc->stops.current;

    if (s->graceful && !s->force[0])
        utf8_copy(s->force, sizeof s->force, why);
}

void stops_record_killed_leftovers(struct sidecar *sc)
{
    record_force(sc, "processes were left after the check had reported the stop");
}

static void record_fence(struct sidecar *sc)
{
    double seconds = (double)(clocks_boot_ns() - sc->stops.current.began_ns) / NS_PER_S;

    if (starts_stop_failure(&sc->starts)[0])
        record_force(sc, starts_stop_failure(&sc->starts));
    else if (hooks_bad_check_code(&sc->hooks) != 0)
        record_force(
            sc, FORMAT(64, "the check hook failed with exit status %d", hooks_bad_check_code(&sc->hooks)));
    else
        record_force(sc, FORMAT(64, "it had not stopped after %.1f s", seconds));
}

static void report_force(struct sidecar *sc, enum lease_reason reason)
{
    const struct current_stop *s = &sc->stops.current;
    struct statement_event event = {
        .at_ms = clocks_wall_ms(), .epoch = s->epoch, .what = "forced-stop", .reason = s->force};
    char why[DETAIL_TEXT_SIZE];

    if (fsio_read(FSIO_PATH(sc->config->run_dir, RUN_CONTROLLER_FORCED), why, sizeof why, NULL) == 0)
        record_force(sc, why);
    if (!s->force[0])
        return;
    log_warning("forced-stop", "The controller was stopped by force, although the stop was planned",
                "Check that the demote hook ends all of it. If it only needs more time, raise stop_timeout",
                "lease=%s member=%s reason=%s epoch=%" PRIu64 " why=%s", sc->config->name, sc->config->member,
                lease_reason_name(reason), s->epoch, LOG_QUOTE(s->force));
    history_add(sc, &event);
}

void stops_apply_note(struct sidecar *sc, const struct lease_command *c)
{
    struct stops *s = &sc->stops;

    if (c->note.note == LEASE_NOTE_UNSTOPPED ||
        (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_FENCED))
        record_fence(sc);
    if (c->note.note != LEASE_NOTE_STOPPED)
        return;
    if (s->current.graceful)
        report_force(sc, c->note.reason);
    strcpy(s->last_force, s->current.force);
    s->current = (struct current_stop){};
    s->any_confirmed = sc->status_due = true;
}
