#include "controller/systemd/track.h"

#include <string.h>

#include "controller/proc/pidref.h"
#include "controller/systemd/drop_in.h"
#include "controller/systemd/job_watch.h"
#include "controller/systemd/stop_request.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/wordlist.h"

#define TIMEOUT_NS NS_PER_S
/* After the end of a process, systemd gets this long to show a new main process or a job. */
#define EXIT_PENDING_NS (200 * NS_PER_MS)
#define TICK_MS         500
#define BUSY_TICK_MS    100   /* while a unit has a job */
#define IDLE_TICK_MS    10000 /* while pidfds and signals would show each change */

struct track {
    const char *names;
    struct unit_set set;
    struct job_watch jobs;
    enum track_state states[UNIT_SET_MAX];
    uint64_t mains[UNIT_SET_MAX];   /* pidrefs of the units that are up; 0: none */
    bool has_process[UNIT_SET_MAX]; /* as of the last read of the units */
    int tick_ms;
    struct track_report report;
};

enum track_state track_assess(const struct unit_info *u, enum track_state before, bool has_process)
{
    bool restarts = strcmp(u->job_type, "restart") == 0;

    if (strcmp(u->job_type, "stop") == 0)
        return TRACK_DOWN;
    if (strcmp(u->active_state, "reloading") == 0)
        return TRACK_RELOADING;
    if (unit_info_active(u) && !restarts)
        return has_process ? TRACK_UP : TRACK_DOWN;
    /*
     * An automatic restart after a crash (Restart=) has the same jobs as a requested one, so rule it out
     * first.
     */
    if (before == TRACK_DOWN || strstr(u->sub_state, "auto-restart"))
        return TRACK_DOWN;
    if (restarts)
        return unit_info_active(u) || stop_request_of(u) != STOP_UNREQUESTED ? TRACK_RESTARTING : TRACK_DOWN;
    return strcmp(u->job_type, "start") == 0 ? TRACK_RESTARTING : TRACK_DOWN;
}

/*
 * False if @u lacks a process that it should have. For a forking service this looks into the cgroup, because
 * the unit of a SysV script stays active when its daemon dies.
 */
static bool has_process(const struct unit_info *u)
{
    char cgroup[CGROUP_PATH_MAX];

    if (u->main_pid != 0)
        return pidref_alive(pidref_from_pid((pid_t)u->main_pid));
    return strcmp(u->type, "forking") != 0 || unit_info_cgroup(u, cgroup) < 0 || cgroup_populated(cgroup);
}

static const char *describe(const struct unit_info *u, enum track_state state)
{
    if (state != TRACK_DOWN)
        return state == TRACK_UP ? "runs" : state == TRACK_RELOADING ? "is reloading" : "is restarting";
    if (!unit_info_loaded(u))
        return "is not installed, or is masked";
    return unit_info_has_failed(u) ? "has failed" : "does not run";
}

static void set_report(struct track *t, enum track_state state, const char *unit, const char *how)
{
    t->report = (struct track_report){.state = state, .how = how};
    snprintf(t->report.unit, sizeof t->report.unit, "%s", unit);
}

/* True: a process is gone, and systemd's answer does not show that yet. */
static bool look_for_processes(struct track *t)
{
    bool pending = false;

    for (size_t i = 0; i < t->set.count; i++) {
        const struct unit_info *u = &t->set.units[i];

        t->has_process[i] = has_process(u);
        if (!t->has_process[i] && (u->main_pid != 0 || (unit_info_active(u) && t->states[i] != TRACK_DOWN)))
            pending = true;
    }
    return pending;
}

/*
 * Reads the units from systemd, and repeats that for a moment while a process is missing. A restart may have
 * begun just after systemd answered, and would look like a crash. False: systemd does not answer.
 */
static bool read_units(struct track *t)
{
    _cleanup_(manager_close) struct manager m = {};

    for (uint64_t end_ns = UINT64_MAX;; manager_await_change(&m)) {
        bool is_last = clocks_boot_ns() >= end_ns;

        m.deadline_ns = clocks_boot_ns() + TIMEOUT_NS;
        if (unit_set_read(&t->set, &m, t->names) < 0)
            return false;
        if (!look_for_processes(t) || is_last)
            return true;
        end_ns = min_u64(end_ns, clocks_boot_ns() + EXIT_PENDING_NS);
    }
}

static void assess_units(struct track *t)
{
    bool leased = true;

    job_watch_open(&t->jobs, &t->set);
    t->tick_ms = t->jobs.bus ? IDLE_TICK_MS : TICK_MS;
    for (size_t i = 0; i < t->set.count; i++) {
        const struct unit_info *u = &t->set.units[i];
        enum track_state state = track_assess(u, t->states[i], t->has_process[i]);
        bool has_gate = unit_info_loaded(u) && drop_in_is_loaded(u);

        t->states[i] = state;
        t->mains[i] = state == TRACK_UP ? pidref_from_pid((pid_t)u->main_pid) : 0;
        if (i == 0 || state > t->report.state || (state == t->report.state && leased && !has_gate))
            set_report(t, state, u->id, describe(u, state));
        leased = leased && (state == TRACK_UP || has_gate);
        if (u->job != 0)
            t->tick_ms = BUSY_TICK_MS;
        else if (t->mains[i] == 0 && t->tick_ms > TICK_MS)
            t->tick_ms = TICK_MS;
    }
    t->report.leased = leased;
}

/* While systemd does not answer, only the end of a main process changes the last state. */
static void assess_without_systemd(struct track *t)
{
    size_t i = 0;

    t->tick_ms = TICK_MS;
    WORDLIST_FOREACH (name, t->names) {
        if (!t->report.how)
            set_report(t, TRACK_DOWN, name.word, "cannot be seen, because systemd does not answer");
        if (t->mains[i] != 0 && !pidref_alive(t->mains[i])) {
            set_report(t, TRACK_DOWN, name.word, "has lost its main process");
            t->states[i] = TRACK_DOWN;
            t->mains[i] = 0;
        }
        i++;
    }
}

/* False: @fd is readable. */
static bool await_event(struct track *t, int fd)
{
    struct pollfd fds[UNIT_SET_MAX + 2] = {{.fd = fd, .events = POLLIN}, job_watch_pollfd(&t->jobs)};
    nfds_t count = 2;

    for (size_t i = 0; i < UNIT_SET_MAX; i++) {
        if (t->mains[i] == 0)
            continue;
        fds[count] = (struct pollfd){.fd = pidref_open(t->mains[i]), .events = POLLIN};
        if (fds[count++].fd < 0)
            t->tick_ms = BUSY_TICK_MS;
    }
    poll(fds, count, t->tick_ms);
    while (count > 2)
        closep(&fds[--count].fd);
    job_watch_process(&t->jobs);
    return fds[0].revents == 0;
}

void track_units(const char *names, int cancel_fd, track_fn on_change, void *userdata)
{
    struct track t = {.names = names};

    for (size_t i = 0; i < UNIT_SET_MAX; i++)
        t.states[i] = TRACK_DOWN;
    do {
        const struct track_report before = t.report;

        if (read_units(&t))
            assess_units(&t);
        else
            assess_without_systemd(&t);
        if (t.report.how != before.how || t.report.leased != before.leased ||
            strcmp(t.report.unit, before.unit) != 0)
            on_change(userdata, &t.report);
    } while (await_event(&t, cancel_fd));
    job_watch_close(&t.jobs);
    unit_set_deinit(&t.set);
}
