/* Logs each note, and adds it to the history. */
#include "daemon/notes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "database/facts/reason.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/log.h"
#include "util/utf8.h"

/* The log text for each note. A note without an entry needs more fields, so log_note() formats it. */
static const struct note_text {
    enum log_level level;
    const char *msg, *hint;
} note_texts[LEASE_NOTE_LAST + 1] = {
    [LEASE_NOTE_ACQUIRED] = {LOG_LEVEL_INFO, "This member has acquired the lease"},
    [LEASE_NOTE_RELEASED] = {LOG_LEVEL_INFO, "This member has released the lease"},
    [LEASE_NOTE_LOST] = {LOG_LEVEL_WARNING,
                         "The lease is lost, and another member may lead. The controller is stopped by force",
                         "{history} shows who took it"},
    [LEASE_NOTE_STOPPED] = {LOG_LEVEL_INFO, "The controller has stopped"},
    [LEASE_NOTE_ROGUE] = {LOG_LEVEL_ERROR,
                          "A controller runs here although this member does not lead. It is being stopped",
                          "Find what starts it: an enabled unit, cron, a person"},
    [LEASE_NOTE_REGRESSION] =
        {LOG_LEVEL_ERROR,
         "The database went back to an older epoch. The next start takes an epoch above all known ones",
         "Find the restore or crash, then run {alarm ack} --reason TEXT"},
    [LEASE_NOTE_NO_ROW] = {LOG_LEVEL_ERROR, "The row of this lease is gone. No member can lead",
                           "Find the cause, then run {init}; after a restore, with --restored"},
    [LEASE_NOTE_UNSTOPPED] =
        {LOG_LEVEL_ERROR,
         "The stop is not confirmed. The guardian fences the controller before the lease is released",
         "See the line event=hook-end of the check hook. Expected is " CHECK_EXIT_CODES_TEXT},
    [LEASE_NOTE_HOLD] = {LOG_LEVEL_INFO, "The hold is in effect"},
    [LEASE_NOTE_UNHOLD] = {LOG_LEVEL_INFO, "The hold has ended"},
    [LEASE_NOTE_STARTING] =
        {LOG_LEVEL_INFO,
         "The controller runs, but check or health_url does not pass yet. It has start_timeout for that"},
    [LEASE_NOTE_STARTED] = {LOG_LEVEL_INFO, "The controller is healthy"},
    [LEASE_NOTE_START_TIMEOUT] =
        {LOG_LEVEL_WARNING,
         "check or health_url did not pass within start_timeout. The controller is "
         "stopped, and another member may lead",
         "See the controller's output, and event=health. If it only needs more time, "
         "raise start_timeout and reload"},
    [LEASE_NOTE_STALLED] = {LOG_LEVEL_WARNING, "Writes are stalled; this member keeps leading",
                            "If no schema change or backup is planned, run SHOW PROCESSLIST on every node"},
    [LEASE_NOTE_STALL_ENDED] = {LOG_LEVEL_INFO, "Writes commit again"},
    [LEASE_NOTE_STALL_TIMEOUT] =
        {LOG_LEVEL_WARNING,
         "Writes have been stalled for stall_timeout. The controller is stopped when the lease runs out",
         "End the stall. For longer schema changes, raise stall_timeout and reload"},
};

/* The history event for a role change; NULL: other notes already cover it. */
static const char *const role_events[LEASE_ROLES] = {[LEASE_PROMOTING] = "promoting",
                                                     [LEASE_LEADER] = "leading",
                                                     [LEASE_DEMOTING] = "demoting",
                                                     [LEASE_FENCED] = "fenced"};

/* An alarm stays open in the database until an operator acknowledges it. */
static bool is_alarm(const struct lease_command *c)
{
    enum lease_note note = c->note.note;

    if (note == LEASE_NOTE_LOST)
        return c->note.reason == LEASE_REASON_CLONE || c->note.reason == LEASE_REASON_ROW_MISSING;
    return note == LEASE_NOTE_ROGUE || note == LEASE_NOTE_REGRESSION || note == LEASE_NOTE_NO_ROW ||
           note == LEASE_NOTE_DUPLICATE;
}

/* R40.3: the ordinary course of a command is in its run. It would fill the history. */
static bool is_routine_of_command(const struct sidecar *sc, const struct lease_command *c)
{
    enum lease_note note = c->note.note;
    enum lease_reason reason = c->note.reason;

    return sc->ctx.job &&
           (note == LEASE_NOTE_ROLE || note == LEASE_NOTE_ACQUIRED || note == LEASE_NOTE_STOPPED ||
            note == LEASE_NOTE_RELEASED) &&
           (reason == LEASE_REASON_START || reason == LEASE_REASON_FREE || reason == LEASE_REASON_SHUTDOWN);
}

/* Names the two hosts that use the same member name (R10). Without an address, uses this host's name. */
static void get_host_names(const struct sidecar *sc, char *own_host, size_t size, const char **ret_other_host)
{
    if (sc->ctx.config->address[0])
        snprintf(own_host, size, "%s", sc->ctx.config->address);
    else if (gethostname(own_host, size) < 0)
        snprintf(own_host, size, "this host");
    *ret_other_host = members_duplicate_address(&sc->members)[0]
                          ? members_duplicate_address(&sc->members)
                          : "a host whose configuration has no address";
}

static bool is_requested(const struct sidecar *sc, enum lease_reason reason)
{
    return requests_current_id(&sc->requests) != 0 &&
           (reason == LEASE_REASON_STEP_DOWN || reason == LEASE_REASON_SWITCHOVER ||
            reason == LEASE_REASON_HOLD ||
            (reason == LEASE_REASON_RESTART && requests_current(&sc->requests)->action == ACTION_RESTART));
}

/* Formats the note's reason. For a request, it adds who asked. */
static void format_reason(const struct sidecar *sc, const struct lease_command *c, char *buf, size_t size)
{
    enum lease_reason reason = c->note.reason;

    if (is_requested(sc, reason))
        snprintf(buf, size, "%s, asked by %s%s%s%s", lease_reason_name(reason),
                 requests_current(&sc->requests)->who,
                 reason_origin_label(requests_current(&sc->requests)->origin),
                 requests_current(&sc->requests)->reason[0] ? ": " : "",
                 requests_current(&sc->requests)->reason);
    else if (c->note.note == LEASE_NOTE_DUPLICATE) {
        char own_host[sizeof sc->ctx.config->address];
        const char *other_host;

        get_host_names(sc, own_host, sizeof own_host, &other_host);
        snprintf(buf, size, "%s: on %s and on %s", lease_reason_name(reason), own_host, other_host);
    } else if (c->note.note == LEASE_NOTE_ROGUE && escapes_describe_rogue(&sc->escapes)[0]) {
        snprintf(buf, size, "%s: %s", lease_reason_name(reason), escapes_describe_rogue(&sc->escapes));
    } else if (c->note.note == LEASE_NOTE_STALLED) {
        snprintf(buf, size, "writes are stalled; %s keeps %s", sc->ctx.config->member,
                 sc->lease.role == LEASE_DEMOTING ? "the lease while it stops" : "leading");
    } else if (c->note.note == LEASE_NOTE_STALL_ENDED || c->note.note == LEASE_NOTE_STALL_TIMEOUT) {
        snprintf(buf, size, "after %" PRIu64 " s",
                 (sc->lease.now.fast_ns - stall_status_began_fast_ns(&sc->stall_status)) / LEASE_NS_PER_S);
    } else {
        snprintf(buf, size, "%s", lease_reason_name(reason));
    }
}

static void log_duplicate(const struct sidecar *sc)
{
    char own_host[sizeof sc->ctx.config->address];
    const char *other_host;

    get_host_names(sc, own_host, sizeof own_host, &other_host);
    log_error("double",
              sc->lease.name.state == LEASE_NAME_DUPLICATE
                  ? "Another sidecar has this member's name. This one ends"
                  : "Another sidecar has this member's name. This one leads and keeps the name",
              "Give each member its own name", "lease=%s member=%s this_host=%s other_host=%s",
              sc->ctx.config->name, sc->ctx.config->member, LOG_QUOTE(own_host), LOG_QUOTE(other_host));
}

/* Is this member stopping its controller without a request to do so? */
static bool is_unplanned_stop(const struct lease_command *c)
{
    bool requested = c->note.reason == LEASE_REASON_STEP_DOWN || c->note.reason == LEASE_REASON_SWITCHOVER ||
                     c->note.reason == LEASE_REASON_SHUTDOWN || c->note.reason == LEASE_REASON_START ||
                     c->note.reason == LEASE_REASON_RESTART;

    return (c->note.role == LEASE_DEMOTING || c->note.role == LEASE_FENCED) && !requested;
}

static void log_role(const struct sidecar *sc, const struct lease_command *c)
{
    bool unplanned = is_unplanned_stop(c);

    log_emit(unplanned ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, "role",
             unplanned ? "This member must stop its controller" : "The role changed",
             unplanned ? advise("Run {check}. galera-lease-sql(7) explains the reasons") : NULL,
             "lease=%s member=%s from=%s to=%s reason=%s epoch=%" PRIu64, sc->ctx.config->name,
             sc->ctx.config->member, lease_role_name(c->note.from), lease_role_name(c->note.role),
             lease_reason_name(c->note.reason), c->note.epoch);
}

static void log_note(const struct sidecar *sc, const struct lease_command *c)
{
    struct note_text text = note_texts[c->note.note];

    if (c->note.note == LEASE_NOTE_STALLED && c->note.role == LEASE_DEMOTING)
        text.msg = "Writes are stalled; this member keeps the lease while it stops";
    if (c->note.note == LEASE_NOTE_ROGUE && sc->lease.holding)
        text.msg = "A controller runs here that this member has not started. It is being stopped";
    if (c->note.note == LEASE_NOTE_ROLE)
        log_role(sc, c);
    else if (c->note.note == LEASE_NOTE_DUPLICATE)
        log_duplicate(sc);
    else if (c->note.note == LEASE_NOTE_ROGUE && escapes_copy_keeps_running(&sc->escapes))
        log_error("rogue", "A copy of the controller runs here outside the lease. Two may act until it ends",
                  "Stop it, and find what has started it: logrotate, cron, a person",
                  "lease=%s member=%s reason=rogue epoch=%" PRIu64 " copy=%s", sc->ctx.config->name,
                  sc->ctx.config->member, c->note.epoch, LOG_QUOTE(escapes_describe_rogue(&sc->escapes)));
    else if (c->note.note == LEASE_NOTE_NOT_ADOPTED)
        log_warning("not-adopted",
                    "The running controller is not taken over. It is stopped, and the leader starts it",
                    advise("{list} shows who leads"),
                    "lease=%s member=%s reason=%s epoch=%" PRIu64 " why=\"%s\"", sc->ctx.config->name,
                    sc->ctx.config->member, lease_reason_name(c->note.reason), c->note.epoch,
                    lease_adoption_refusal(&sc->lease));
    else
        log_emit(text.level, lease_note_name(c->note.note), text.msg ? text.msg : "",
                 text.hint ? advise(text.hint) : NULL, "lease=%s member=%s reason=%s epoch=%" PRIu64,
                 sc->ctx.config->name, sc->ctx.config->member, lease_reason_name(c->note.reason),
                 c->note.epoch);
}

void notes_apply(struct sidecar *sc, const struct lease_command *c)
{
    bool role = c->note.note == LEASE_NOTE_ROLE;
    char reason[ROWS_TEXT_MAX + 1], whole_reason[2 * sizeof reason];
    struct statement_event event = {.at_ms = clocks_wall_ms(),
                                    .epoch = c->note.epoch != 0 ? c->note.epoch : sc->lease.epoch_seen,
                                    .what = role ? role_events[c->note.role] : lease_note_name(c->note.note),
                                    .reason = reason,
                                    .alarm = is_alarm(c)};

    history_defer_in_handover(&sc->history, c);
    crashes_detect_and_report(&sc->crashes, c, event.at_ms);
    stops_apply_note(&sc->stops, c, hooks_bad_check_code(&sc->hooks));
    starts_apply_note(&sc->starts, c, hooks_overdue_run(&sc->hooks), requests_current(&sc->requests)->origin);
    timers_apply_note(&sc->timers, c);
    once_apply_note(&sc->once, c);
    announcements_apply_note(&sc->announcements, c);
    log_note(sc, c);
    if (c->note.note == LEASE_NOTE_ROGUE)
        escapes_note_alarm(&sc->escapes);
    counters_count_note(&sc->ctx.counters, c->note.note, c->note.role, event.alarm);
    format_reason(sc, c, whole_reason, sizeof whole_reason);
    utf8_copy_or_mark(reason, sizeof reason, whole_reason);
    if (is_requested(sc, c->note.reason))
        event.request_origin = action_origin_names[requests_current(&sc->requests)->origin];
    if (c->note.note == LEASE_NOTE_RELEASED && sc->lease.config.settings.syncs)
        event.last_push = sync_child_last_push(&sc->sync) ?: "unknown";
    /* Use the role change, not the note "acquired": that note is missing if the claim's answer was lost. */
    if (role && c->note.role == LEASE_PROMOTING)
        history_add_lost_leader(&sc->history, c->note.reason);
    if (role && c->note.role == LEASE_ACQUIRING && c->note.reason == LEASE_REASON_EXPIRED)
        late_fence_note_takeover(&sc->late_fence);
    if (!is_routine_of_command(sc, c))
        history_add(&sc->history, &event);
    notifications_queue_note(&sc->notifications, c, &event);
    bool startup = c->note.note == LEASE_NOTE_STARTING || c->note.note == LEASE_NOTE_STARTED;

    if (role || startup)
        heartbeats_send(&sc->heartbeats);
    if (role || startup || c->note.note == LEASE_NOTE_HOLD || c->note.note == LEASE_NOTE_UNHOLD)
        status_write(&sc->status); /* before the request is answered: its sender reads the status next */
    requests_apply_note(&sc->requests, c);
    if (c->note.note == LEASE_NOTE_STOPPED)
        guardian_set_stop_confirmed(&sc->guardian);
}

void notes_raise_rogue_if_due(struct sidecar *sc)
{
    if (!escapes_alarm_is_due(&sc->escapes))
        return;
    notes_apply(sc, &(struct lease_command){.type = LEASE_COMMAND_NOTE,
                                            .note = {.note = LEASE_NOTE_ROGUE,
                                                     .reason = LEASE_REASON_ROGUE,
                                                     .from = sc->lease.role,
                                                     .role = sc->lease.role}});
    escapes_clear_alarm(&sc->escapes);
}

/*
 * Logs an error if the sidecar ends although the check hook has not confirmed a stop. That happens only if
 * this sidecar has started no controller.
 */
void notes_log_exit(const struct sidecar *sc)
{
    if (!sc->lease.controller.stopped)
        log_error("unstopped",
                  "The sidecar ends as requested. It has started no controller, but its check hook never "
                  "confirmed that none runs",
                  "Fix the check hook", "lease=%s check=%s code=%d expected=\"" CHECK_EXIT_CODES_TEXT "\"",
                  sc->ctx.config->name, sc->ctx.config->check, hooks_bad_check_code(&sc->hooks));
}
