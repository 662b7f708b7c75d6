#include "controller/systemd/health.h"

#include <glob.h>
#include <inttypes.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "controller/controller.h"
#include "controller/proc/pidref.h"
#include "controller/proc/pids.h"
#include "controller/systemd/command_line.h"
#include "controller/systemd/drop_in.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define EXIT_PENDING_WAIT_NS UINT64_C(200000000)

/* ------------------------------------------------------------------ the main process */

/*
 * Finds the daemon of a unit whose main process systemd does not know, as with a SysV script. Without it, the
 * children of a dead daemon would pass for the daemon.
 */

#define LAUNCHER_AGE_MAX_S 30 /* a younger process may still be the daemon's launcher */

static bool may_be_launcher(uint64_t process)
{
    return pidref_start_ticks(process) / (uint64_t)sysconf(_SC_CLK_TCK) + LAUNCHER_AGE_MAX_S >
           clocks_boot_ns() / NS_PER_S;
}

static void add_root_processes(struct pids *roots, const char *cgroup)
{
    _cleanup_(pids_deinit) struct pids all = {};
    _cleanup_(pids_deinit) struct pids children = {};

    pids_add_cgroup(&all, cgroup);
    for (size_t i = 0; i < all.count; i++)
        pids_add_children(&children, all.list[i]);
    for (size_t i = 0; i < all.count; i++)
        if (!pids_contain(&children, all.list[i]))
            pids_add(roots, all.list[i]);
}

static void add_pids_from_files(struct pids *named, time_t written_since)
{
    _cleanup_(globfree) glob_t files = {};
    struct stat st;

    glob("/run/{,*/}*.pid", GLOB_BRACE | GLOB_NOSORT, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++)
        if (lstat(files.gl_pathv[i], &st) == 0 && S_ISREG(st.st_mode) && st.st_mtime >= written_since)
            pids_add_file(named, files.gl_pathv[i]);
}

/*
 * The oldest process that a pid file in /run names. Else the only process without a parent in @cgroup, once
 * it is too old to be the daemon's launcher. Returns its pidref, or 0.
 */
static uint64_t main_process_guess(const char *cgroup)
{
    _cleanup_(pids_deinit) struct pids roots = {};
    _cleanup_(pids_deinit) struct pids named = {};
    uint64_t oldest = 0;

    add_root_processes(&roots, cgroup);
    add_pids_from_files(&named, 0);
    for (size_t i = 0; i < roots.count; i++) {
        uint64_t process = pidref_from_pid(roots.list[i]);
        bool fits = pids_contain(&named, roots.list[i]) || (roots.count == 1 && !may_be_launcher(process));

        if (fits && process != 0 && (oldest == 0 || process < oldest))
            oldest = process;
    }
    return oldest;
}

/* After the daemon's end: does a pid file name a process that has just replaced it? */
static bool main_process_replaced(const char *cgroup, uint64_t ended)
{
    _cleanup_(pids_deinit) struct pids roots = {};
    _cleanup_(pids_deinit) struct pids named = {};

    add_pids_from_files(&named, 0);
    if (pids_contain(&named, pidref_pid(ended))) /* a crash leaves the file */
        return false;
    pids_deinit(&named);
    add_pids_from_files(&named, time(NULL) - LAUNCHER_AGE_MAX_S);
    add_root_processes(&roots, cgroup);
    for (size_t i = 0; i < roots.count; i++)
        if (pids_contain(&named, roots.list[i]))
            return true;
    return false;
}

/* ------------------------------------------------------------------ the health of a set */

/* An active service whose main process systemd does not know. */
static enum health_state assess_without_main(const struct unit_set *set, const struct unit_info *u,
                                             struct record_entry *e)
{
    bool launcher_done = e->main != 0 && u->exec_main_pid == (uint64_t)pidref_pid(e->main) &&
                         u->exec_main_code == CLD_EXITED && u->exec_main_status == 0;

    if (pidref_alive(e->main))
        return HEALTH_RUNNING;
    /*
     * Two kinds of service may stay active without a process: one whose recorded process was only a start
     * command that exited with 0, and a oneshot service with --accept-risk. Processes that we saw in the
     * latter may have been mere helpers.
     */
    if (launcher_done || (e->kind == RECORD_DAEMON && e->main == 0 && strcmp(u->type, "oneshot") == 0 &&
                          drop_in_accepts_risk(u)))
        e->kind = RECORD_PASSIVE;
    else if (e->main != 0 && strcmp(u->active_state, "active") == 0 &&
             !main_process_replaced(e->cgroup, e->main))
        return HEALTH_DEAD;
    e->main = 0;
    if (strcmp(u->active_state, "active") != 0)
        return HEALTH_RUNNING; /* a reload may replace the daemon */
    if (e->kind != RECORD_EXTERNAL && cgroup_populated(e->cgroup)) {
        e->kind = RECORD_DAEMON;
        e->main = main_process_guess(e->cgroup);
        return HEALTH_RUNNING;
    }
    if (e->kind == RECORD_DAEMON || !u->remain_after_exit)
        return HEALTH_DEAD;
    if (unit_set_has_role(set, UNIT_SLICE))
        return HEALTH_RUNNING; /* its work runs in that slice */
    e->kind = RECORD_EXTERNAL;
    return drop_in_accepts_risk(u) ? HEALTH_RUNNING : HEALTH_DEAD;
}

/*
 * Has systemd skipped the unit for one of its own Condition settings? Our gate was open at its last start,
 * and so is not the cause.
 */
static bool condition_failed(const struct unit_info *u)
{
    return u->condition_timestamp != 0 && !u->condition_result;
}

/* May this worker be without a process now? */
static bool worker_may_idle(const struct unit_set *set, const struct unit_info *u)
{
    if (unit_info_has_failed(u))
        return false;
    if (!unit_info_inactive(u) || u->job != 0)
        return true;
    if (unit_set_trigger_of(set, u, "socket"))
        return !condition_failed(u);
    UNIT_SET_FOREACH (other, set)
        if (unit_name_has_type(other->id, "service") && unit_set_role(set, other) != UNIT_GROUP &&
            !condition_failed(other))
            /*
             * Another service was not skipped, so a worker that its own condition skips counts as optional.
             */
            return condition_failed(u);
    return false;
}

/*
 * R9.4: has a daemon that recycles ended in another way than by an exit after its least time? We may look
 * only when systemd has started it again. The start of its @last main process then shows how long that ran.
 */
static bool ended_unlike_recycling(const struct unit_info *u, uint64_t last)
{
    uint64_t main = pidref_from_pid((pid_t)u->main_pid);

    if (u->main_pid == 0)
        return starts_with(u->sub_state, "auto-restart") &&
               (u->exec_main_code != CLD_EXITED ||
                u->exec_main_exit_us - u->exec_main_start_us < CONTROLLER_RECYCLE_MIN_S * NS_PER_S / 1000);
    return u->n_restarts > 0 && last != 0 && main != 0 && main != last && !pidref_alive(last) &&
           strcmp(u->type, "forking") != 0 &&
           pidref_start_ticks(main) - pidref_start_ticks(last) <
               CONTROLLER_RECYCLE_MIN_S * (uint64_t)sysconf(_SC_CLK_TCK);
}

static enum health_state assess_service(const struct unit_set *set, const struct unit_info *u,
                                        struct record_entry *e)
{
    if (unit_set_role(set, u) != unit_set_own_role(set, u) && ended_unlike_recycling(u, e->main))
        return HEALTH_DEAD;
    if (u->main_pid != 0) {
        uint64_t main = pidref_from_pid((pid_t)u->main_pid);

        if (!pidref_alive(main))
            return strcmp(u->active_state, "reloading") == 0 ? HEALTH_RUNNING : HEALTH_EXIT_PENDING;
        e->kind = RECORD_DAEMON;
        e->main = main;
        return HEALTH_RUNNING;
    }
    if (unit_info_active(u))
        return assess_without_main(set, u, e);
    if (unit_set_role(set, u) == UNIT_WORKER && worker_may_idle(set, u)) {
        e->kind = e->kind == RECORD_DAEMON ? RECORD_PASSIVE : e->kind;
        e->main = pidref_alive(e->main) ? e->main : 0;
        return HEALTH_RUNNING;
    }
    bool starting = strcmp(u->active_state, "activating") == 0 && !unit_info_has_failed(u);

    return starting || (!unit_info_inactive(u) && pidref_alive(e->main)) ? HEALTH_RUNNING : HEALTH_DEAD;
}

/*
 * A slice may be empty at first, because a container engine needs a while. Once it has had a process, an
 * empty slice means that the controller is dead.
 */
static enum health_state assess_slice(const struct unit_set *set, struct record_entry *e)
{
    bool serves_daemon = false;

    UNIT_SET_FOREACH (u, set)
        serves_daemon = serves_daemon || (u->remain_after_exit && unit_info_active(u));
    /*
     * Without RemainAfterExit=, a client such as `docker run` exits with its container, so its service shows
     * the end.
     */
    if (!serves_daemon)
        e->kind = RECORD_PASSIVE;
    else if (cgroup_populated(e->cgroup))
        e->kind = RECORD_DAEMON;
    else if (e->kind == RECORD_DAEMON)
        return HEALTH_DEAD;
    return HEALTH_RUNNING;
}

/*
 * Does this unit without a process count as stopped only after a successful ExecStop=? Yes if it may work
 * outside its cgroup, because nothing else proves that the work has ended. Most other such units have only
 * lost their daemon at the start.
 */
static bool needs_successful_stop(const struct unit_info *u)
{
    return drop_in_accepts_risk(u) || command_line_find_delegator(u->exec_start) ||
           command_line_opens_session(u->exec_start, true);
}

/* @e holds the recorded entry, and is updated. */
static enum health_state assess_unit(const struct unit_set *set, const struct unit_info *u,
                                     struct record_entry *e)
{
    enum unit_role role = unit_set_role(set, u);
    bool stop_unproven = e->kind == RECORD_EXTERNAL && unit_info_has_failed(u) && needs_successful_stop(u);

    if (role == UNIT_SLICE)
        return assess_slice(set, e);
    if (unit_info_inactive(u) && !stop_unproven) {
        e->kind = RECORD_PASSIVE;
        e->main = pidref_alive(e->main) ? e->main : 0;
    }
    if (role == UNIT_JOB) {
        e->main = pidref_from_pid((pid_t)u->main_pid);
        return HEALTH_RUNNING;
    }
    if (role == UNIT_DAEMON || role == UNIT_WORKER)
        return assess_service(set, u, e);
    return unit_info_inactive(u) && u->job == 0 ? HEALTH_DEAD : HEALTH_RUNNING;
}

static void describe_end(const struct unit_info *u, const struct record_entry *e, struct health *h)
{
    char how[128] = "ended, or was stopped by hand";
    bool main_failed = u->exec_main_code == CLD_EXITED && u->exec_main_status != 0;

    h->stopped_cleanly = false;
    if (strcmp(u->result, "exit-code") == 0 && u->failed_command[0] && !main_failed)
        snprintf(how, sizeof how, "%s", u->failed_command);
    else if (unit_info_has_failed(u) && u->exec_main_status != 0)
        snprintf(how, sizeof how, "%s %" PRIu64,
                 u->exec_main_code == CLD_EXITED ? "exit status" : "killed by signal", u->exec_main_status);
    else if (unit_info_has_failed(u))
        snprintf(how, sizeof how, "failed with result %s", u->result);
    else if (wordlist_has(u->environment, UNIT_RECYCLES_VARIABLE) && ended_unlike_recycling(u, e->main))
        snprintf(how, sizeof how, "ended by a signal, or within %d s", CONTROLLER_RECYCLE_MIN_S);
    else if (unit_info_active(u))
        strcpy(how, e->kind == RECORD_EXTERNAL ? "active without a process" : "its main process has ended");
    else
        h->stopped_cleanly = true;
    if (h->stopped_cleanly && u->exec_main_code == CLD_EXITED)
        snprintf(how, sizeof how, "exit status %" PRIu64, u->exec_main_status);
    snprintf(h->text, sizeof h->text, "%s: %s", u->id, how);
}

/* One entry for each unit, as the record has it. */
static void load_entries(const struct unit_set *set, const char *run_dir, struct health *h)
{
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry e;

    h->count = set->count;
    for (size_t i = 0; i < set->count; i++)
        h->entries[i] = (struct record_entry){.kind = RECORD_PASSIVE};
    int r = record_open(run_dir, RUN_UNIT_RECORD, &record);

    h->record_outdated = false;
    while (r >= 0 && (r = record_next(record, &e)) > 0) {
        const struct unit_info *u = unit_set_find(set, e.name);

        if (u)
            h->entries[u - set->units] = e;
        else
            h->record_outdated = true;
    }
    h->record_outdated = h->record_outdated || r < 0;
}

int health_assess(const struct unit_set *set, const char *run_dir, struct health *h)
{
    load_entries(set, run_dir, h);
    h->state = HEALTH_RUNNING;
    h->dead_units = 0;
    for (size_t i = 0; i < set->count; i++) {
        const struct unit_info *u = &set->units[i];
        struct record_entry *e = &h->entries[i], before = *e;
        /* Keep the recorded cgroup while it has processes: an edit of Slice= does not move them. */
        int r = e->cgroup[0] && cgroup_populated(e->cgroup) ? 0 : unit_info_cgroup(u, e->cgroup);

        if (r < 0)
            return r;
        snprintf(e->name, sizeof e->name, "%s", u->id);
        enum health_state state = assess_unit(set, u, e);

        h->dead_units |= (uint64_t)(state != HEALTH_RUNNING) << i;
        /* Prefer to describe a failed unit: units that stopped cleanly may only have followed it. */
        if (state > h->state || (state == HEALTH_DEAD && h->stopped_cleanly && unit_info_has_failed(u))) {
            h->state = state;
            describe_end(u, e, h);
        }
        h->record_outdated = h->record_outdated || e->kind != before.kind || e->main != before.main ||
                             strcmp(e->name, before.name) != 0 || strcmp(e->cgroup, before.cgroup) != 0;
    }
    return 0;
}

static int read_and_assess(struct manager *m, const char *names, const char *run_dir, struct unit_set *set,
                           struct health *h)
{
    uint64_t end = clocks_boot_ns() + EXIT_PENDING_WAIT_NS;
    unsigned reads = 0;

    do {
        int r = unit_set_read(set, m, names);

        if (r < 0)
            return r;
        r = health_assess(set, run_dir, h);
        if (r < 0)
            return manager_set_error(m, r, "systemd does not use cgroup v2 here");
    } while (h->state == HEALTH_EXIT_PENDING && (++reads < 3 || clocks_boot_ns() < end) &&
             manager_await_change(m));
    return 0;
}

int health_read(struct manager *m, const char *names, const char *run_dir, struct unit_set *set,
                struct health *h)
{
    int r = read_and_assess(m, names, run_dir, set, h);

    /*
     * Read again if a unit is active but has lost its process. We look at the processes after systemd has
     * answered, and it may have stopped the unit in between.
     */
    for (size_t i = 0; r == 0 && h->state == HEALTH_DEAD && i < set->count; i++)
        if ((h->dead_units >> i & 1) && unit_info_active(&set->units[i]))
            return read_and_assess(m, names, run_dir, set, h);
    return r;
}

int health_save(const struct health *h, const char *run_dir)
{
    return h->record_outdated ? record_write(run_dir, RUN_UNIT_RECORD, h->entries, h->count) : 0;
}
