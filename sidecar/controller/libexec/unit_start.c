/* promote: opens the gate and starts the units. */
#include <inttypes.h>
#include <string.h>

#include "controller/controller.h"
#include "controller/libexec/unit_hook.h"
#include "controller/systemd/dependencies.h"
#include "controller/systemd/package.h"
#include "controller/systemd/package_stop.h"
#include "controller/systemd/startable.h"
#include "controller/systemd/stop_request.h"
#include "controller/systemd/timer_keeper.h"
#include "controller/unit.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define STALL_MAX_NS (86400 * NS_PER_S) /* the largest stall_timeout */

static bool may_start(struct unit_hook *h)
{
    struct problem problem = {};
    int r = startable_find_refusal(&h->manager, &h->set, h->run_dir, &problem);

    if (r > 0)
        printf("the controller cannot be started: %s. Do: %s\n", problem.text, problem.remedy);
    else if (r < 0)
        printf("%s is not started: %s\n", h->unit_names, h->manager.error);
    if (r != 0)
        return false;
    if (unit_probe_processes(h->run_dir) != CONTROLLER_STOPPED) {
        printf("%s runs already: it is not started again\n", h->unit_names);
        return false;
    }
    return true;
}

/*
 * Stops the units that still count as active. A fence can leave a unit active without a process, and systemd
 * would ignore a start of that unit.
 */
static int reset_units(struct unit_hook *h)
{
    bool any_active = false;

    UNIT_SET_FOREACH (u, &h->set)
        any_active = any_active || (!unit_info_inactive(u) && unit_set_role(&h->set, u) != UNIT_SLICE);
    if (any_active)
        unit_hook_stop_units(h);
    UNIT_SET_FOREACH (u, &h->set)
        /* This also resets the unit's start rate limit. It fails, harmlessly, if the unit is not loaded. */
        manager_reset_failed(&h->manager, u->id);
    return any_active ? unit_hook_refresh(h) : 0;
}

static int write_files_and_open_gate(struct unit_hook *h)
{
    int r = fsio_replace_printf(FSIO_PATH(h->run_dir, RUN_UNIT_ENV), 0600,
                                "GALERA_LEASE_NAME=%s\nGALERA_LEASE_MEMBER=%s\nGALERA_LEASE_EPOCH=%" PRIu64
                                "\nGALERA_LEASE_NONCE=%s\n",
                                getenv_or_empty("GALERA_LEASE_NAME"), getenv_or_empty("GALERA_LEASE_MEMBER"),
                                h->epoch, getenv_or_empty("GALERA_LEASE_NONCE"));

    if (r == 0)
        r = unit_gate_open(h->run_dir, h->epoch);
    if (r == 0)
        r = timer_keeper_prepare(h->run_dir, h->epoch, &h->timers);
    return r < 0 ? manager_set_error(&h->manager, r, "%s cannot be written: %s", h->run_dir, strerror(-r))
                 : 0;
}

static bool has_stopped_dependency(struct unit_hook *h, const char *names, enum dependencies_kind kind,
                                   char ret[UNIT_NAME_SIZE])
{
    return dependencies_find_stopped(&h->manager, &h->set, h->run_dir, names, kind, ret) > 0;
}

static const char *list_dependencies(const struct unit_info *u, char ret[UNIT_SET_NAMES_SIZE])
{
    snprintf(ret, UNIT_SET_NAMES_SIZE, "%s %s %s", u->requires_, u->binds_to, u->wants);
    return ret;
}

/*
 * Queues start jobs for @u and its dependencies one by one. Leaves out the dependencies that an administrator
 * has stopped: an ordinary start would start them again.
 */
static int queue_selectively(struct unit_hook *h, const struct unit_info *u)
{
    char list[UNIT_SET_NAMES_SIZE], stopped[UNIT_NAME_SIZE];

    WORDLIST_FOREACH (name, list_dependencies(u, list)) {
        const struct unit_info *unit = unit_set_find(&h->set, name.word);

        if (unit ? unit_set_role(&h->set, unit) != UNIT_JOB
                 : has_stopped_dependency(h, name.word, DEPENDENCIES_REQUIRED, stopped))
            continue;
        bool skip_dependencies = unit || has_stopped_dependency(h, name.word, DEPENDENCIES_ALL, stopped);

        manager_start_unit(&h->manager, name.word, skip_dependencies ? "ignore-requirements" : "fail");
    }
    return manager_start_unit(&h->manager, u->id, "ignore-requirements");
}

static bool wants_stopped_service(struct unit_hook *h)
{
    char list[UNIT_SET_NAMES_SIZE], stopped[UNIT_NAME_SIZE];

    UNIT_SET_FOREACH (u, &h->set)
        if (has_stopped_dependency(h, list_dependencies(u, list), DEPENDENCIES_ALL, stopped)) {
            printf("%s wants %s, which was stopped on this host and stays stopped\n", u->id, stopped);
            return true;
        }
    return false;
}

/*
 * Notes that a unit's start job was cancelled, as by a stop. This uses systemd's D-Bus signal, because
 * polling would miss a stop that begins and ends between two queries.
 */
static void on_job_cancelled(void *userdata, const char *name)
{
    struct unit_hook *h = userdata;
    const struct unit_info *u = unit_set_find(&h->set, name);

    if (u)
        h->cancelled_starts |= UINT64_C(1) << (u - h->set.units);
}

static void record_cancelled_start(struct unit_hook *h, const struct unit_info *u)
{
    uint64_t bit = UINT64_C(1) << (u - h->set.units);

    manager_process_signals(&h->manager);
    if ((h->cancelled_starts & bit) && stop_request_cancelled_start(&h->manager, u)) {
        unit_record_start_cancelled(h->run_dir, h->epoch);
        if (package_manager_runs())
            package_stop_set(h->run_dir, PACKAGE_STOPPED);
    }
    h->cancelled_starts &= ~bit;
}

/*
 * Waits for the start job of @u, and meanwhile records the processes that leave the cgroup, as through su.
 * systemd announces the new scope of such a process, which wakes this loop.
 */
static int await_start(struct unit_hook *h, const struct unit_info *u)
{
    while (manager_has_job(&h->manager, u->id) > 0 && manager_await_change(&h->manager)) {
        unit_track_escaped(h->run_dir);
        record_cancelled_start(h, u);
    }
    record_cancelled_start(h, u);
    return manager_await_job(&h->manager, u->id);
}

/* The mode "fail" never replaces a queued job, such as an administrator's stop. */
static int start_units(struct unit_hook *h)
{
    bool selective = wants_stopped_service(h);
    int r = 0;

    unit_set_sort_by_start_order(&h->set);
    manager_process_signals(&h->manager); /* discard the signals about earlier jobs */
    h->manager.on_job_cancelled = on_job_cancelled;
    h->manager.userdata = h;
    UNIT_SET_FOREACH (u, &h->set)
        if (r == 0 && unit_set_role(&h->set, u) != UNIT_JOB)
            r = selective ? queue_selectively(h, u) : manager_start_unit(&h->manager, u->id, "fail");
    UNIT_SET_FOREACH (u, &h->set)
        if (r == 0 && unit_set_role(&h->set, u) != UNIT_JOB)
            r = await_start(h, u);
    return r;
}

/* Keeps systemd from starting the daemons again, because each start needs a new epoch (R9). */
static void forbid_restarts(const struct unit_hook *h)
{
    UNIT_SET_FOREACH (u, &h->set)
        if (unit_set_role(&h->set, u) == UNIT_DAEMON && unit_gate_record_started(h->run_dir, u->id) < 0)
            printf("%s cannot be written: a restart of %s by hand keeps its epoch\n", h->run_dir, u->id);
}

int unit_hook_promote(struct unit_hook *h)
{
    h->manager.deadline_ns = h->started_ns + h->budget_ns / 4;
    int r = unit_hook_refresh(h);

    if (r == 0 && !may_start(h))
        return 1;
    /*
     * Wait far beyond the budget, and leave it to the sidecar to kill this hook. The budget pauses while the
     * database commits nothing (R15), and only the sidecar knows for how long.
     */
    h->manager.deadline_ns = h->started_ns + h->budget_ns + STALL_MAX_NS;
    if (r == 0)
        r = reset_units(h);
    if (r == 0)
        r = unit_hook_plan_timers(h);
    if (r == 0)
        r = write_files_and_open_gate(h);
    if (r == 0)
        r = start_units(h);
    if (r == 0)
        r = unit_hook_refresh(h);
    if (r == 0 && h->health.state == HEALTH_RUNNING) {
        forbid_restarts(h);
        return 0;
    }
    unit_kill(h->run_dir);
    if (r < 0) {
        printf("%s is not started: %s\n", h->unit_names, h->manager.error);
        return 1;
    }
    controller_record_exit(h->run_dir, h->epoch, h->health.text);
    printf("the controller did not start: %s. systemctl status and journalctl -u say why\n", h->health.text);
    return 1;
}
