/* The state of the units: from systemd if it answers, else from the records. */
#include <string.h>
#include <unistd.h>

#include "controller/controller.h"
#include "controller/hook/hook.h"
#include "controller/libexec/unit_hook.h"
#include "controller/systemd/stop_request.h"
#include "controller/unit.h"
#include "util/advice.h"
#include "util/fsio.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define NAMES_FILE_SIZE (CGROUP_PATH_MAX + UNIT_SET_NAMES_SIZE + 16)

/*
 * `galera-lease check --hooks` must not change the records or the gate. It runs beside the sidecar, maybe
 * with another configuration.
 */
static bool is_read_only_check(const struct unit_hook *h)
{
    return strcmp(h->reason, "doctor") == 0;
}

/* The text of RUN_UNIT_NAMES. The first line is not read: 0.7.0 writes a cgroup there. */
static void format_names(const struct unit_hook *h, char ret[NAMES_FILE_SIZE])
{
    snprintf(ret, NAMES_FILE_SIZE, "\n%s%s\n", h->unit_names, strchr(h->unit_names, '.') ? "" : ".service");
}

static bool names_match(const struct unit_hook *h)
{
    char wanted[NAMES_FILE_SIZE], found[NAMES_FILE_SIZE];

    format_names(h, wanted);
    return fsio_read(FSIO_PATH(h->run_dir, RUN_UNIT_NAMES), found, sizeof found, NULL) == 0 &&
           strcmp(strchrnul(found, '\n'), wanted) == 0;
}

static int save_names(const struct unit_hook *h)
{
    char text[NAMES_FILE_SIZE];

    format_names(h, text);
    return names_match(h)
               ? 0
               : fsio_replace(FSIO_PATH(h->run_dir, RUN_UNIT_NAMES), text, strlen(text), 0644, false);
}

bool unit_hook_record_matches(const struct unit_hook *h)
{
    return names_match(h) && unit_has_record(h->run_dir);
}

int unit_hook_refresh(struct unit_hook *h)
{
    int r = health_read(&h->manager, h->unit_names, h->run_dir, &h->set, &h->health);

    if (r < 0 || is_read_only_check(h))
        return r;
    r = health_save(&h->health, h->run_dir);
    if (r == 0)
        r = save_names(h);
    return r < 0 ? manager_set_error(&h->manager, r, "%s cannot be written: %s", h->run_dir, strerror(-r))
                 : 0;
}

int unit_hook_report_unknown(const struct unit_hook *h)
{
    for (size_t i = 0; i < h->health.count; i++) {
        const struct record_entry *e = &h->health.entries[i];

        if (e->kind == RECORD_EXTERNAL) {
            printf("%s has no process, and its ExecStop= has not succeeded. If it has failed, stop the "
                   "unit's work by hand, and then type: systemctl reset-failed %s\n",
                   e->name, e->name);
            return 1;
        }
    }
    printf("cannot tell whether %s runs: no answer from systemd, or no record: %s\n", h->unit_names,
           h->manager.error);
    return 1;
}

static int report_probe(const struct unit_hook *h, enum controller_state state)
{
    if (state == CONTROLLER_UNKNOWN)
        return unit_hook_report_unknown(h);
    return state == CONTROLLER_STOPPED ? HOOK_EXIT_STOPPED : 0;
}

/* An active timer, socket or RECORD_EXTERNAL unit counts as running, although it has no process. */
static bool any_unit_runs(const struct unit_hook *h)
{
    for (size_t i = 0; i < h->set.count; i++) {
        const struct unit_info *u = &h->set.units[i];
        const struct record_entry *e = &h->health.entries[i];
        bool waits = unit_set_role(&h->set, u) == UNIT_TRIGGER || e->kind == RECORD_EXTERNAL;

        if ((waits && unit_info_active(u)) || (e->cgroup[0] && cgroup_populated(e->cgroup)))
            return true;
    }
    return false;
}

/* An urgent stop does not wait for systemd. Behind the closed gate, such a timer or socket starts nothing. */
static void stop_leftovers(struct unit_hook *h)
{
    const char *closed = FSIO_PATH(h->run_dir, RUN_CLOSED_GATE);

    if (!fsio_exists(closed) || unit_probe(h->run_dir) != CONTROLLER_STOPPED)
        return;
    if (any_unit_runs(h)) {
        unit_hook_stop_units(h);
        unit_hook_refresh(h);
    }
    if (!any_unit_runs(h))
        unlink(closed);
}

/*
 * If no unit runs, closes the gate, because the probe says "stopped" only behind a closed gate. That cannot
 * break a start: a sidecar never runs a check during its promote.
 */
static enum controller_state close_gate_and_probe(const struct unit_hook *h)
{
    if (any_unit_runs(h))
        return CONTROLLER_RUNNING;
    if (is_read_only_check(h))
        return unit_probe_processes(h->run_dir);
    unit_gate_close(h->run_dir);
    return unit_probe(h->run_dir);
}

int unit_hook_check(struct unit_hook *h)
{
    bool leads = wordlist_has("leader promoting", h->role);

    /* The confirmation of a stop must not wait for systemd. */
    if (wordlist_has("demoting fenced", h->role) && unit_hook_record_matches(h) &&
        unit_probe(h->run_dir) != CONTROLLER_UNKNOWN)
        return report_probe(h, unit_probe(h->run_dir));
    h->manager.deadline_ns = h->started_ns + h->budget_ns / 2;
    if (unit_hook_refresh(h) < 0)
        return report_probe(h, unit_hook_record_matches(h) ? unit_probe(h->run_dir) : CONTROLLER_UNKNOWN);
    if (strcmp(h->role, "follower") == 0 && !is_read_only_check(h))
        stop_leftovers(h);
    if (h->health.state == HEALTH_RUNNING && (leads || unit_info_active(&h->set.units[0])))
        return 0;
    /*
     * If the units were stopped on request, answer "unhealthy": the sidecar would take "stopped" for a crash.
     * Its own watch (controller/systemd/watch.h) is about to report the requested stop (R9).
     */
    if (strcmp(h->role, "leader") == 0 && !is_read_only_check(h) &&
        stop_request_read(&h->manager, &h->set, &h->health, 0) == STOP_REQUESTED) {
        printf(advise("%s. " HEALTH_RESTART_HINT "\n"), h->health.text);
        return 1;
    }
    enum controller_state state = close_gate_and_probe(h);

    if (!leads)
        return report_probe(h, state);
    printf("%s%s\n", h->health.text, h->health.stopped_cleanly ? advise(". " HEALTH_RESTART_HINT) : "");
    if (!is_read_only_check(h))
        controller_record_exit(h->run_dir, h->epoch, h->health.text);
    return state == CONTROLLER_STOPPED ? HOOK_EXIT_STOPPED : 1;
}
