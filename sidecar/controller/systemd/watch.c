#include "controller/systemd/watch.h"

#include <poll.h>
#include <string.h>
#include <sys/inotify.h>

#include "controller/proc/pidref.h"
#include "controller/systemd/dependencies.h"
#include "controller/systemd/job_watch.h"
#include "controller/systemd/package.h"
#include "controller/systemd/startable.h"
#include "controller/systemd/stop_request.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/wordlist.h"

#define TICK_MS             500
#define TIMEOUT_NS          UINT64_C(400000000) /* for systemd, and a tenth of it more for each unit */
#define REFRESH_TICKS       120
#define TRACK_ESCAPED_TICKS 20
/* For this many ticks we keep looking for a main process: a daemon may write its pid file late. */
#define GUESS_MAIN_TICKS   6
#define JOB_SIGNAL_NS      UINT64_C(100000000) /* the D-Bus daemon may be slower than we are */
#define SESSIONS_DIRECTORY "/run/systemd/sessions"

struct watch {
    const struct watch_spec *spec;
    const char *names, *run_dir;
    int cancel_fd, sessions_fd;
    struct manager manager;
    struct unit_set set;
    struct job_watch jobs;
    struct timer_keeper keeper;
    bool stopping;
    struct health *health;
    bool read_ok;                 /* set and health are from the last attempt to read them */
    bool is_daemon[UNIT_SET_MAX]; /* by the last answer of systemd */
    unsigned ticks_until_track;   /* until the next search for escaped processes */
    unsigned idle_ticks;          /* ticks since the record changed */
};

static void watch_deinit(struct watch *w)
{
    closep(&w->sessions_fd);
    job_watch_close(&w->jobs);
    timer_keeper_close(&w->keeper);
    manager_close(&w->manager);
    unit_set_deinit(&w->set);
}

static bool await_cancel(int cancel_fd, int wait_ms)
{
    return poll(&(struct pollfd){.fd = cancel_fd, .events = POLLIN}, 1, wait_ms) > 0;
}

static bool has_ended(const struct record_entry *e)
{
    return e->main != 0 ? !pidref_alive(e->main) : e->kind == RECORD_DAEMON && !cgroup_populated(e->cgroup);
}

/* A cheap test of whether the unit needs a full health_read(). */
static bool may_have_changed(struct watch *w, const struct unit_info *u, const struct record_entry *e)
{
    char state[MANAGER_STATE_SIZE];
    uint64_t trigger_us;

    if (has_ended(e))
        return true;
    if (e->main != 0)
        return false;
    if (e->kind == RECORD_DAEMON && strcmp(u->active_state, "active") == 0)
        return w->idle_ticks < GUESS_MAIN_TICKS;
    if (e->cgroup[0] && cgroup_populated(e->cgroup) && w->idle_ticks < GUESS_MAIN_TICKS)
        return true;
    if (unit_set_role(&w->set, u) == UNIT_JOB && !timer_job_runs(u))
        return unit_set_trigger_of(&w->set, u, "timer") && cgroup_populated(e->cgroup) &&
               unit_info_inactive(u);
    if (unit_name_has_type(u->id, "timer") &&
        (manager_get_last_trigger(&w->manager, u->id, &trigger_us) < 0 ||
         trigger_us != u->last_trigger_timestamp))
        return true;
    return u->job != 0 || manager_get_active_state(&w->manager, u->id, state) < 0 ||
           strcmp(state, u->active_state) != 0;
}

/* Used while systemd does not answer. If a daemon has ended, writes the reason to w->health. */
static bool detect_death_without_systemd(struct watch *w)
{
    struct health *h = w->health;

    for (size_t i = 0; i < h->count; i++)
        if (w->is_daemon[i] && has_ended(&h->entries[i])) {
            h->stopped_cleanly = false;
            snprintf(h->text, sizeof h->text, "%s: its main process has ended", h->entries[i].name);
            return true;
        }
    return false;
}

static void set_deadline(struct watch *w)
{
    w->manager.deadline_ns = clocks_boot_ns() + TIMEOUT_NS + wordlist_count(w->names) * TIMEOUT_NS / 10;
}

/*
 * Keeps in had_job only the units that have a stop job now. The units still run, so a job that has ended must
 * not make a later crash look like a requested stop.
 */
static void forget_ended_jobs(struct watch *w)
{
    w->stopping = false;
    for (size_t i = 0; i < w->set.count; i++) {
        const struct unit_info *u = &w->set.units[i];

        w->stopping = w->stopping || (unit_info_has_stop_job(u) && unit_set_role(&w->set, u) != UNIT_JOB);
        w->jobs.had_job = (w->jobs.had_job & ~(UINT64_C(1) << i)) | (uint64_t)unit_info_has_stop_job(u) << i;
    }
}

/* Behind a closed gate a trigger starts no job. The hook that stops the units records the last runs then. */
static void keep_timers(struct watch *w)
{
    if (w->spec->timers && unit_gate_is_open(w->run_dir))
        timer_keeper_step(&w->keeper, &w->manager, &w->set);
}

static void on_run_ended(void *userdata, const struct unit_info *job)
{
    struct watch *w = userdata;

    if (unit_gate_is_open(w->run_dir))
        timer_keeper_take_result(&w->keeper, job);
}

static bool detect_death(struct watch *w)
{
    bool stale = !w->read_ok || ++w->idle_ticks % REFRESH_TICKS == 0 || w->jobs.had_job != 0;

    stale = timer_keeper_is_due(&w->keeper) || stale;
    if (w->set.count > 1 && !unit_gate_is_open(w->run_dir)) { /* jobs and workers could not start */
        w->health->stopped_cleanly = false;
        w->health->dead_units = 0;
        snprintf(w->health->text, sizeof w->health->text, "%s: its gate was removed", w->set.units[0].id);
        return true;
    }
    set_deadline(w);
    for (size_t i = 0; !stale && i < w->set.count; i++)
        stale = may_have_changed(w, &w->set.units[i], &w->health->entries[i]);
    if (!stale)
        return false;
    w->read_ok = health_read(&w->manager, w->names, w->run_dir, &w->set, w->health) == 0;
    if (!w->read_ok)
        return detect_death_without_systemd(w);
    keep_timers(w);
    if (w->health->state != HEALTH_RUNNING)
        return true;
    job_watch_open(&w->jobs, &w->set);
    forget_ended_jobs(w);
    for (size_t i = 0; i < w->set.count; i++)
        w->is_daemon[i] = unit_set_role(&w->set, &w->set.units[i]) == UNIT_DAEMON;
    if (w->health->record_outdated && !await_cancel(w->cancel_fd, 0) &&
        health_save(w->health, w->run_dir) == 0)
        w->idle_ticks = 0;
    return false;
}

static bool was_stop_requested(struct watch *w)
{
    uint64_t end_ns = clocks_boot_ns() + JOB_SIGNAL_NS;

    for (;;) {
        job_watch_process(&w->jobs);
        enum stop_request request = stop_request_read(&w->manager, &w->set, w->health, w->jobs.had_job);
        struct pollfd signal = job_watch_pollfd(&w->jobs);

        if (request != STOP_REQUESTED_IF_JOB || signal.fd < 0 || clocks_boot_ns() >= end_ns ||
            poll(&signal, 1, (int)(clocks_until_ns(end_ns) / 1000000)) <= 0)
            return request == STOP_REQUESTED;
    }
}

static bool is_restart(const struct watch *w)
{
    for (size_t i = 0; i < w->set.count; i++)
        if ((w->health->dead_units >> i & 1) && package_start_was_requested(&w->set.units[i]))
            return true;
    return false;
}

/*
 * Has a package manager stopped the units to upgrade them? Not if they only stopped with a required service,
 * such as the database: that service's package would not start them again.
 */
static bool is_upgrade(struct watch *w)
{
    char required[UNIT_NAME_SIZE];

    return !is_restart(w) && package_manager_runs() &&
           dependencies_find_stopped_required(&w->manager, &w->set, w->run_dir, required) <= 0;
}

static enum watch_result explain_death(struct watch *w)
{
    struct problem problem = {};

    if (!w->read_ok)
        return WATCH_DEAD;
    set_deadline(w);
    if (manager_ends_sidecar(&w->manager, w->spec->lease))
        return WATCH_SHUTDOWN;
    if (!was_stop_requested(w))
        return WATCH_DEAD;
    if (is_upgrade(w))
        return WATCH_UPGRADING;
    return startable_find_problem(&w->manager, &w->set, w->run_dir, &problem) > 0 ? WATCH_STOPPED_FOR_GOOD
                                                                                  : WATCH_STOPPED;
}

static void await_event(const struct watch *w)
{
    struct pollfd fds[UNIT_SET_MAX + 4] = {{.fd = w->cancel_fd, .events = POLLIN},
                                           {.fd = w->sessions_fd, .events = POLLIN},
                                           {.fd = reload_watch_fd(&w->keeper.reloads), .events = POLLIN},
                                           job_watch_pollfd(&w->jobs)};
    nfds_t count = 4;

    for (size_t i = 0; i < w->health->count; i++)
        if (pidref_alive(w->health->entries[i].main))
            fds[count++] = (struct pollfd){.fd = pidref_open_pid(pidref_pid(w->health->entries[i].main)),
                                           .events = POLLIN};
    poll(fds, count, timer_keeper_sleep_ms(&w->keeper, TICK_MS));
    while (count > 4)
        closep(&fds[--count].fd);
}

/*
 * Records escaped processes now and then, and at once when logind writes to SESSIONS_DIRECTORY, as when su
 * opens a session. That is urgent: once su exits, the daemon that it has started cannot be found any more.
 */
static void track_escaped_if_due(struct watch *w)
{
    char events[4096];
    bool new_session = read(w->sessions_fd, events, sizeof events) > 0;

    if (!new_session && w->ticks_until_track-- > 0)
        return;
    inotify_add_watch(w->sessions_fd, SESSIONS_DIRECTORY, IN_MOVED_TO);
    unit_track_escaped(w->run_dir);
    w->ticks_until_track = new_session ? 0 : TRACK_ESCAPED_TICKS;
}

enum watch_result watch_units(const struct watch_spec *spec, struct health *ret)
{
    if (!unit_has_record(spec->run_dir)) /* the user's own hooks have started the controller */
        return WATCH_CANCELLED;
    _cleanup_(watch_deinit) struct watch w = {.spec = spec,
                                              .names = spec->names,
                                              .run_dir = spec->run_dir,
                                              .cancel_fd = spec->cancel_fd,
                                              .sessions_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC),
                                              .keeper.spec = spec->timers,
                                              .health = ret};

    w.jobs = (struct job_watch){.on_run_ended = on_run_ended, .userdata = &w};
    ret->count = 0;
    while (!await_cancel(w.cancel_fd, 0)) {
        bool was_stopping = w.stopping;

        track_escaped_if_due(&w);
        if (detect_death(&w)) {
            enum watch_result result = explain_death(&w);

            if (result == WATCH_UPGRADING && !spec->ret_references->bus) {
                spec->ret_references->bus = w.jobs.bus;
                w.jobs.bus = NULL;
            }
            return result;
        }
        manager_close(&w.manager);
        w.stopping = w.stopping && w.read_ok;
        if (w.stopping != was_stopping)
            spec->on_stopping(spec, w.stopping);
        await_event(&w);
        job_watch_process(&w.jobs);
    }
    return WATCH_CANCELLED;
}
