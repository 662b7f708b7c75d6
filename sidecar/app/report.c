/* What people see: the log, the member row, the history, and the status file. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "app/node.h"
#include "db/advice.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/parse.h"
#include "util/service.h"

static enum log_level level_of(enum lease_note note)
{
    switch (note) {
    case LEASE_NOTE_ROGUE:
    case LEASE_NOTE_REGRESSION:
    case LEASE_NOTE_NO_ROW:
    case LEASE_NOTE_DOUBLE:
    case LEASE_NOTE_UNSTOPPED: return LOG_LEVEL_ERROR;
    case LEASE_NOTE_START_TIMEOUT:
    case LEASE_NOTE_LOST: return LOG_LEVEL_WARNING;
    case LEASE_NOTE_STARTING:
    case LEASE_NOTE_STARTED:
    case LEASE_NOTE_ROLE:
    case LEASE_NOTE_ACQUIRED:
    case LEASE_NOTE_RELEASED:
    case LEASE_NOTE_HOLD:
    case LEASE_NOTE_UNHOLD:
    case LEASE_NOTE_STOPPED: return LOG_LEVEL_INFO;
    }
    return LOG_LEVEL_INFO;
}

struct meaning {
    const char *msg, *hint;
};

static struct meaning meaning_of(enum lease_note note)
{
    switch (note) {
    case LEASE_NOTE_ROGUE:
        return (struct meaning){
            "A controller runs here although this member does not lead. It is being stopped",
            "Find what starts it: an enabled unit, cron, a person"};
    case LEASE_NOTE_REGRESSION:
        return (struct meaning){
            "The database went back to an older epoch. The next start takes an epoch above all known ones",
            "Find the restore or crash, then run galera-lease alarm ack --lease NAME --reason TEXT"};
    case LEASE_NOTE_NO_ROW:
        return (struct meaning){"The row of this lease is gone. No member can lead",
                                "Find the cause, then run galera-lease init --lease NAME"};
    case LEASE_NOTE_UNSTOPPED:
        return (struct meaning){
            "The stop is not confirmed. The guardian fences the controller before the lease is released",
            "See the line event=hook-end of the check hook. Expected is " CHECK_EXPECTED};
    case LEASE_NOTE_LOST:
        return (struct meaning){
            "The lease is lost, and another member may lead. The controller is stopped by force",
            "galera-lease history shows who took it"};
    case LEASE_NOTE_STARTING:
        return (struct meaning){
            "The controller runs, but check or health_url does not pass yet. It has start_timeout for that",
            NULL};
    case LEASE_NOTE_START_TIMEOUT:
        return (struct meaning){"check or health_url did not pass within start_timeout. The controller is "
                                "stopped, and another member may lead",
                                "See event=controller-output and event=health. If it only needs more time, "
                                "raise start_timeout and reload"};
    case LEASE_NOTE_STARTED: return (struct meaning){"The controller is healthy", NULL};
    case LEASE_NOTE_ACQUIRED: return (struct meaning){"This member has acquired the lease", NULL};
    case LEASE_NOTE_RELEASED: return (struct meaning){"This member has released the lease", NULL};
    case LEASE_NOTE_HOLD: return (struct meaning){"The hold is in effect", NULL};
    case LEASE_NOTE_UNHOLD: return (struct meaning){"The hold has ended", NULL};
    case LEASE_NOTE_STOPPED: return (struct meaning){"The controller has stopped", NULL};
    case LEASE_NOTE_DOUBLE:
    case LEASE_NOTE_ROLE: break; /* they have their own lines */
    }
    return (struct meaning){"", NULL};
}

/* Lasts in the database until somebody acknowledges it. */
static bool is_alarm(const struct lease_command *c)
{
    switch (c->note.note) {
    case LEASE_NOTE_ROGUE:
    case LEASE_NOTE_REGRESSION:
    case LEASE_NOTE_NO_ROW:
    case LEASE_NOTE_DOUBLE: return true;
    case LEASE_NOTE_LOST:
        return c->note.reason == LEASE_REASON_TWIN || c->note.reason == LEASE_REASON_ROW_MISSING;
    case LEASE_NOTE_UNSTOPPED:
    case LEASE_NOTE_ROLE:
    case LEASE_NOTE_ACQUIRED:
    case LEASE_NOTE_RELEASED:
    case LEASE_NOTE_HOLD:
    case LEASE_NOTE_UNHOLD:
    case LEASE_NOTE_STARTING:
    case LEASE_NOTE_STARTED:
    case LEASE_NOTE_START_TIMEOUT:
    case LEASE_NOTE_STOPPED: return false;
    }
    return false;
}

/* What the history says of a change of role; NULL: nothing that another note does not say. */
static const char *role_event(enum lease_role role)
{
    switch (role) {
    case LEASE_PROMOTING: return "promoting";
    case LEASE_LEADER: return "leading";
    case LEASE_DEMOTING: return "demoting";
    case LEASE_FENCED: return "fenced";
    case LEASE_BOOT:
    case LEASE_FOLLOWER:
    case LEASE_ACQUIRING:
    case LEASE_ROLES: return NULL;
    }
    return NULL;
}

/* Both hosts of one name (R10). An address need not be configured; this host has a name all the same. */
static void name_hosts(const struct node *n, char *here, size_t size, const char **ret_there)
{
    if (n->config->address[0])
        snprintf(here, size, "%s", n->config->address);
    else if (gethostname(here, size) < 0)
        snprintf(here, size, "this host");
    *ret_there = n->namesake[0] ? n->namesake : "a host whose configuration has no address";
}

/* Why, and who asked for it. */
static void fill_reason(const struct node *n, const struct lease_command *c, char *buf, size_t size)
{
    enum lease_reason reason = c->note.reason;
    bool asked = n->request != 0 && (reason == LEASE_REASON_STEP_DOWN || reason == LEASE_REASON_SWITCHOVER ||
                                     reason == LEASE_REASON_HOLD);

    if (asked)
        snprintf(buf, size, "%s, asked by %s%s%s", lease_reason_name(reason), n->asked.who,
                 n->asked.why[0] ? ": " : "", n->asked.why);
    else if (c->note.note == LEASE_NOTE_DOUBLE) {
        char here[sizeof n->config->address];
        const char *there;

        name_hosts(n, here, sizeof here, &there);
        snprintf(buf, size, "%s: on %s and on %s", lease_reason_name(reason), here, there);
    } else {
        snprintf(buf, size, "%s", lease_reason_name(reason));
    }
    parse_sanitise(buf); /* a character may have been cut */
}

static void log_double(const struct node *n)
{
    char here[sizeof n->config->address], quoted_here[2 * sizeof here + 3],
        quoted_there[2 * sizeof n->namesake + 3];
    const char *there;

    name_hosts(n, here, sizeof here, &there);
    log_error("double",
              n->lease.name == LEASE_NAME_DOUBLE
                  ? "Another sidecar has this member's name. This one ends"
                  : "Another sidecar has this member's name. This one leads and keeps the name",
              "Give each member its own name", "lease=%s member=%s this_host=%s other_host=%s",
              n->config->name, n->config->member, log_quote(here, quoted_here, sizeof quoted_here),
              log_quote(there, quoted_there, sizeof quoted_there));
}

/* It had the lease, or its controller ran, and nobody asked for an end. */
static bool unasked_end(const struct lease_command *c)
{
    bool asked = c->note.reason == LEASE_REASON_STEP_DOWN || c->note.reason == LEASE_REASON_SWITCHOVER ||
                 c->note.reason == LEASE_REASON_SHUTDOWN || c->note.reason == LEASE_REASON_START;

    return (c->note.role == LEASE_DEMOTING || c->note.role == LEASE_FENCED) && !asked;
}

static void log_role(const struct node *n, const struct lease_command *c)
{
    bool unasked = unasked_end(c);

    log_emit(unasked ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, "role",
             unasked ? "This member must stop its controller" : "The role changed",
             unasked ? "Run galera-lease check. galera-lease-sql(7) explains the reasons" : NULL,
             "lease=%s member=%s from=%s to=%s reason=%s epoch=%" PRIu64, n->config->name, n->config->member,
             lease_role_name(c->note.from), lease_role_name(c->note.role), lease_reason_name(c->note.reason),
             c->note.epoch);
}

static void log_note(const struct node *n, const struct lease_command *c)
{
    const struct meaning m = meaning_of(c->note.note);

    if (c->note.note == LEASE_NOTE_ROLE)
        log_role(n, c);
    else if (c->note.note == LEASE_NOTE_DOUBLE)
        log_double(n);
    else
        log_emit(level_of(c->note.note), lease_note_name(c->note.note), m.msg, m.hint,
                 "lease=%s member=%s reason=%s epoch=%" PRIu64, n->config->name, n->config->member,
                 lease_reason_name(c->note.reason), c->note.epoch);
}

static uint64_t wall_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

void report_note(struct node *n, const struct lease_command *c)
{
    bool role = c->note.note == LEASE_NOTE_ROLE;
    char reason[ROWS_TEXT_MAX + 1];
    struct client_event event = {.at_ms = wall_ms(),
                                 .epoch = c->note.epoch != 0 ? c->note.epoch : n->lease.epoch_seen,
                                 .what = role ? role_event(c->note.role) : lease_note_name(c->note.note),
                                 .reason = reason,
                                 .alarm = is_alarm(c)};

    log_note(n, c);
    counters_note(&n->counters, c->note.note, c->note.role, event.alarm);
    fill_reason(n, c, reason, sizeof reason);
    event.number = ++n->events;
    if (event.what && n->client && client_event(n->client, &event) == -ENOBUFS)
        log_warning("history", "The queue to the database is full. This history entry is only in the log",
                    NULL, "lease=%s what=\"%s\"", n->config->name, event.what);
    if (event.what)
        dashboard_event(n, &event);
    announce_note(n, c, &event);
    bool starts = c->note.note == LEASE_NOTE_STARTING || c->note.note == LEASE_NOTE_STARTED;

    if (role || starts)
        report_beat(n);
    if (role || starts || c->note.note == LEASE_NOTE_HOLD || c->note.note == LEASE_NOTE_UNHOLD)
        report_status(n); /* before a request is answered: who waits for that looks here next */
    requests_noted(n, c);
    if (c->note.note == LEASE_NOTE_STOPPED)
        guardian_nothing_left(n);
}

/*
 * The core knows that this member is not fit to lead; we know why. And of a holder that is silent people want
 * to know for how long yet. Where no endpoint will do although it answers, nothing else matters.
 */
static bool hook_is_odd(const struct node *n)
{
    return n->check_code != 0 && n->lease.stop == LEASE_STOP_FENCE;
}

static const char *why_not(const struct node *n, char *buf, size_t size)
{
    const char *why = lease_why_not(&n->lease), *kept = n->client ? client_kept(n->client) : NULL;
    uint64_t stood_ns, left_ns;

    if (kept && n->lease.role != LEASE_LEADER && strcmp(why, LEASE_WHY_HELD) != 0)
        return kept;

    if (strcmp(why, LEASE_WHY_HELD) == 0 && lease_waiting(&n->lease, &stood_ns, &left_ns)) {
        snprintf(buf, size, "%.*s, silent for %.1f s; it may be taken in %.1f s.", (int)strlen(why) - 1, why,
                 (double)stood_ns / LEASE_NS_PER_S, (double)left_ns / LEASE_NS_PER_S);
        return buf;
    }
    bool unread = strcmp(why, LEASE_WHY_UNREAD) == 0 || strcmp(why, LEASE_WHY_SILENT) == 0;

    if (unread && n->last_error[0]) {
        snprintf(buf, size, "%.*s: %s", (int)strlen(why) - 1, why, n->last_error);
        return buf;
    }
    const struct watcher_answer *health = &n->watches.healthy;

    if (n->lease.now.fast_ns < n->lease.backoff_fast_ns && health->tag != 0 && !health->good) {
        snprintf(buf, size, "%s health_url said last: %s", why, health->text);
        return buf;
    }
    if (hook_is_odd(n)) {
        snprintf(buf, size,
                 "%s The check hook does not confirm it: exit code %d. Expected is " CHECK_EXPECTED ".", why,
                 n->check_code);
        return buf;
    }
    if (strcmp(why, LEASE_WHY_UNFIT) != 0)
        return why;
    watches_why_unfit(n, buf, size);
    parse_sanitise(buf);
    return buf;
}

/* The first thing to do about why_not(); "": nothing, or that text says it. */
static const char *what_to_do(const struct node *n)
{
    const char *advice = n->client ? client_advice(n->client) : NULL, *why = lease_why_not(&n->lease);

    if (!advice && (strcmp(why, LEASE_WHY_UNREAD) == 0 || strcmp(why, LEASE_WHY_SILENT) == 0 ||
                    (strcmp(why, LEASE_WHY_UNFIT) == 0 && n->client && client_unreachable(n->client))))
        advice = advice_for(n->database_error);

    if (n->lease.role == LEASE_LEADER || strcmp(why, LEASE_WHY_HELD) == 0)
        return "";
    if (advice)
        return advice;
    return hook_is_odd(n) ? "run the check hook by hand (galera-lease check --hooks), and mend what it says"
                          : "";
}

/* Nothing was started here, so nobody waits longer for a check hook that cannot tell. */
void report_exit(const struct node *n)
{
    if (!n->lease.controller_stopped)
        log_error("unstopped",
                  "The sidecar ends as requested. It has started no controller, but its check hook never "
                  "confirmed that none runs",
                  "Fix the check hook", "lease=%s check=%s code=%d expected=\"" CHECK_EXPECTED "\"",
                  n->config->name, n->config->check, n->check_code);
}

void report_beat(struct node *n)
{
    char why[ROWS_TEXT_MAX + 1];
    enum lease_name_right right = lease_name_right(&n->lease);
    bool ended = n->lease.exited;
    struct client_heartbeat beat = {.heartbeat = ++n->heartbeat,
                                    .epoch_seen = n->lease.epoch_seen,
                                    .priority = lease_priority_now(&n->lease),
                                    .port = (uint16_t)n->config->controller_port,
                                    .http_port = publish_port(n),
                                    .take_over = right == LEASE_NAME_TAKE && !ended,
                                    .ended = ended,
                                    .address = n->config->address,
                                    .role = ended ? "ended" : lease_role_name(n->lease.role),
                                    .why_not = lease_starting(&n->lease) ? ROWS_LEADER_STARTS
                                                                         : why_not(n, why, sizeof why),
                                    .version = n->config->controller_version,
                                    .digest = n->watches.digest,
                                    .sidecar = GALERA_LEASE_VERSION};

    if (n->client && right != LEASE_NAME_WAIT)
        client_heartbeat(n->client, &beat);
}

static json_t *endpoints(const struct node *n)
{
    struct client_status *s = calloc(1, sizeof *s);
    json_t *list = json_array();

    if (!s)
        return list;
    client_status(n->client, s);
    for (size_t i = 0; i < s->endpoint_count; i++) {
        bool in_use = s->connections[CLIENT_LEASE].connected && s->connections[CLIENT_LEASE].endpoint == i;

        json_array_append_new(
            list,
            json_pack("{s:s, s:b, s:I, s:s}", "endpoint", s->endpoints[i].text, "in_use", in_use, "failures",
                      (json_int_t)s->endpoints[i].failures, "error",
                      s->endpoints[i].error_text[0] ? s->endpoints[i].error_text : s->endpoints[i].kept));
    }
    free(s);
    return list;
}

/* An old file makes `status` and `check` suspect this process, while it does what it should. */
static void say_unwritten(struct node *n, const char *path, int error)
{
    bool full = error == -ENOSPC || error == -EDQUOT;
    char text[sizeof n->errors[0].text];

    snprintf(text, sizeof text, "status.json: %s", strerror(-error));
    if (node_said_lately(n, text))
        return;
    node_remember_error(n, "%s", text);
    log_warning("status",
                "Cannot write the status file. The lease is not affected. On this host, status and check "
                "show old data and cannot tell whether the sidecar runs",
                full ? "Free some space in run_dir. If controller.log grows there, set LOG of the process "
                       "hook to another file"
                     : "Fix run_dir",
                "lease=%s path=%s error=\"%s\"", n->config->name, path, strerror(-error));
}

/* One line in `systemctl status`. */
static void tell_service(struct node *n, const char *why)
{
    const struct lease *l = &n->lease;
    char text[sizeof n->service_status];

    if (l->role == LEASE_LEADER)
        snprintf(text, sizeof text, "STATUS=leader, epoch %" PRIu64, l->own.epoch);
    else
        snprintf(text, sizeof text, "STATUS=%s%s%s", lease_role_name(l->role), why[0] ? ": " : "", why);
    if (strcmp(text, n->service_status) == 0)
        return;
    strcpy(n->service_status, text);
    service_tell(text);
}

static json_t *watchdog_status(const struct node *n)
{
    const char *fault = guardian_watchdog_fault(n);

    return json_pack("{s:s, s:b, s:s}", "device", n->config->watchdog_device, "armed",
                     guardian_watchdog_armed(n), "fault", fault ? fault : "");
}

/* For `galera-lease status` on this host. In run_dir, which is memory: writing it is no disk access. */
void report_status(struct node *n)
{
    const struct lease *l = &n->lease;
    char path[CONFIG_PATH_MAX + 16];
    uint64_t now = n->clocks.fast_ns;
    char why[ROWS_TEXT_MAX + 1];
    json_int_t left = l->deadline_ns > now ? (json_int_t)((l->deadline_ns - now) / LEASE_NS_PER_MS) : 0;

    node_measure(n);
    tell_service(n, why_not(n, why, sizeof why));
    json_t *status =
        json_pack("{s:s, s:s, s:i, s:I, s:s, s:s, s:s, s:I, s:I, s:I, s:s, s:b, s:b, s:s, s:i, s:I, s:o, "
                  "s:I, s:s, s:o, s:o}",
                  "lease", n->config->name, "member", n->config->member, "pid", (int)getpid(), "written",
                  (json_int_t)time(NULL), "role", lease_role_name(l->role), "reason",
                  lease_reason_name(l->reason), "why_not_leader", why_not(n, why, sizeof why), "epoch",
                  (json_int_t)(l->own.epoch != 0 ? l->own.epoch : l->epoch_seen), "time_left_ms", left,
                  "hold_left_ms", (json_int_t)(lease_hold_left_ns(l) / LEASE_NS_PER_MS), "holder",
                  l->row_known && l->row.state != LEASE_ROW_FREE ? l->row.holder : "", "guardian",
                  l->guardian_up, "regression", l->regression, "last_error", n->last_error, "guardian_pid",
                  (int)n->keeper.pid, "loop_stall_max_us", (json_int_t)(n->stall_max_ns / 1000), "endpoints",
                  endpoints(n), "loop_stall_own_max_us", (json_int_t)(n->stall_own_max_ns / 1000),
                  "containment", n->cgroup_base[0] ? "cgroup" : "session", "receivers",
                  announce_status(&n->announce), "reload", reload_status(n->reload));
    json_t *health = watches_health_status(n);

    if (!status)
        return;
    json_object_set_new(status, "action", json_string(what_to_do(n)));
    json_object_set_new(status, "starting", json_boolean(lease_starting(l)));
    json_object_set_new(status, "rank", json_integer(lease_rank(l)));
    json_object_set_new(status, "last_error_at", json_integer(n->last_error_at));
    json_object_set_new(status, "drift", json_string(n->watches.drifted));
    if (health)
        json_object_set_new(status, "health_url", health);
    if (config_wants_watchdog(n->config))
        json_object_set_new(status, "watchdog", watchdog_status(n));
    char *text = json_dumps(status, JSON_INDENT(2));

    snprintf(path, sizeof path, "%s/status.json", n->config->run_dir);
    if (text)
        publish_status(n, text);
    int r = text ? fsio_replace(path, text, strlen(text), 0644, false) : 0;

    if (r < 0)
        say_unwritten(n, path, r);
    free(text);
    json_decref(status);
}
