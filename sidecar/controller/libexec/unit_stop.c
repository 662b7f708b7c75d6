/* demote and fence. Both work while systemd hangs, except for a unit without a process. */
#include <poll.h>
#include <signal.h>
#include <string.h>

#include "controller/controller.h"
#include "controller/libexec/unit_hook.h"
#include "controller/proc/pidref.h"
#include "controller/systemd/drop_in.h"
#include "controller/unit.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

#define KILL_PHASE_NS UINT64_C(2000000000) /* the end of a long budget is for SIGKILL ... */
#define TERM_PHASE_NS UINT64_C(5000000000) /* ... and the time before it for SIGTERM to unfinished jobs */
#define POLL_MAX_MS   16
/* How long a stop waits for a queued start job, which soon ends at the closed gate. */
#define YIELD_NS UINT64_C(500000000)

/* Calls @action, if given, at each poll. True: no process is left. */
static bool await_empty(const struct unit_hook *h, uint64_t deadline_ns, void (*action)(const char *run_dir))
{
    for (int ms = 1; unit_probe(h->run_dir) == CONTROLLER_RUNNING; ms += ms < POLL_MAX_MS) {
        if (action)
            action(h->run_dir);
        if (clocks_boot_ns() >= deadline_ns)
            return false;
        poll(NULL, 0, ms);
    }
    return true;
}

/*
 * Queues a stop of @u, but until @until_ns does not replace a queued start job (R25). A package's script may
 * start the unit at any moment after it has stopped it. If we cancelled that job, the script would fail, and
 * we would wait for its start in vain. Close the gate first. False: no stop was queued.
 */
static bool stop_beside_starts(struct unit_hook *h, const struct unit_info *u, uint64_t until_ns)
{
    char state[MANAGER_STATE_SIZE];

    if (drop_in_is_loaded(u) && manager_get_active_state(&h->manager, u->id, state) == 0 &&
        wordlist_has("inactive failed", state))
        return false;
    /* The mode "fail" also spares the jobs of dependent units, to which a stop spreads. */
    while (manager_stop_unit(&h->manager, u->id, "fail") < 0)
        if (clocks_boot_ns() >= until_ns || !manager_await_change(&h->manager))
            return manager_stop_unit(&h->manager, u->id, "replace") == 0;
    return true;
}

/*
 * Stops the units in reverse start order. Slices come last, so that the services can first stop the
 * containers in them gracefully.
 */
static void stop_units(struct unit_hook *h, bool spare_starts)
{
    uint64_t until_ns = clocks_boot_ns() + min_u64(YIELD_NS, h->budget_ns / 10);

    unit_set_sort_by_start_order(&h->set);
    for (int slices = 0; slices <= 1; slices++) {
        bool stops[UNIT_SET_MAX] = {};

        for (size_t i = h->set.count; i-- > 0;) {
            const struct unit_info *u = &h->set.units[i];

            stops[i] = unit_name_has_type(u->id, "slice") == slices;
            if (stops[i] && spare_starts)
                stops[i] = stop_beside_starts(h, u, until_ns);
            else if (stops[i])
                manager_stop_unit(&h->manager, u->id, "replace");
        }
        for (size_t i = 0; i < h->set.count; i++)
            if (stops[i])
                manager_await_job(&h->manager, h->set.units[i].id);
    }
}

void unit_hook_stop_units(struct unit_hook *h)
{
    stop_units(h, false);
}

static bool job_runs(struct unit_hook *h, const struct unit_info *job)
{
    char state[MANAGER_STATE_SIZE];

    return manager_get_active_state(&h->manager, job->id, state) == 0 &&
           !wordlist_has("inactive failed", state) &&
           !(job->remain_after_exit && strcmp(state, "active") == 0);
}

/*
 * Lets running jobs (UNIT_JOB) finish, and forbids new runs. The gate must stay open meanwhile, because each
 * further command of a job reads it. Adds to @unfinished those that have not ended in time.
 */
static void await_jobs(struct unit_hook *h, char unfinished[UNIT_SET_NAMES_SIZE])
{
    UNIT_SET_FOREACH (u, &h->set)
        if (unit_set_role(&h->set, u) == UNIT_JOB)
            unit_gate_record_started(h->run_dir, u->id);
    if (unit_set_has_timer(&h->set) && unit_hook_refresh(h) == 0)
        unit_hook_note_triggers(h, true);
    for (size_t i = 0; i < h->set.count; i++) {
        const struct unit_info *u = &h->set.units[i];

        if (unit_set_role(&h->set, u) != UNIT_JOB || !unit_name_has_type(u->id, "service"))
            continue;
        if (job_runs(h, u))
            printf("waiting for the job %s\n", u->id);
        while (job_runs(h, u) && manager_await_change(&h->manager))
            unit_track_escaped(h->run_dir);
        if (clocks_boot_ns() >= h->manager.deadline_ns && cgroup_populated(h->health.entries[i].cgroup))
            strbuf_append_item(unfinished, UNIT_SET_NAMES_SIZE, u->id);
    }
}

/*
 * Waits for an administrator's `systemctl restart`, which would fail if our stop cancelled it. It cannot
 * start a daemon again: the drop-in allows only one start in an epoch.
 */
static void await_restarts(struct unit_hook *h)
{
    UNIT_SET_FOREACH (u, &h->set) {
        enum unit_role role = unit_set_role(&h->set, u);

        if (role == UNIT_DAEMON ? u->job != 0 : role != UNIT_JOB && strcmp(u->job_type, "restart") == 0)
            manager_await_job(&h->manager, u->id);
    }
}

/*
 * Waits for the processes that outlive their unit's stop. cron and atd use KillMode=process so that their
 * jobs can finish. A main process that is left gets SIGTERM first. False: the time was too short.
 */
static bool await_leftover_children(const struct unit_hook *h, uint64_t deadline_ns)
{
    bool keeps_children = false;

    UNIT_SET_FOREACH (u, &h->set)
        keeps_children = keeps_children || wordlist_has("process none", u->kill_mode);
    if (!keeps_children || unit_probe(h->run_dir) != CONTROLLER_RUNNING)
        return true;
    for (size_t i = 0; i < h->health.count; i++)
        pidref_kill(h->health.entries[i].main, SIGTERM);
    printf("waiting for the jobs that %s has left running\n", h->unit_names);
    return await_empty(h, deadline_ns, unit_track_escaped);
}

static int kill_rest(struct unit_hook *h)
{
    h->manager.deadline_ns = h->started_ns + h->budget_ns / 10 * 9;
    if (h->budget_ns > 5 * KILL_PHASE_NS)
        h->manager.deadline_ns = h->started_ns + h->budget_ns - KILL_PHASE_NS / 2;
    if (!await_empty(h, h->manager.deadline_ns, unit_kill))
        return 1;
    if (unit_probe(h->run_dir) == CONTROLLER_UNKNOWN)
        unit_hook_refresh(h);
    return unit_hook_record_matches(h) && unit_probe(h->run_dir) != CONTROLLER_UNKNOWN
               ? 0
               : unit_hook_report_unknown(h);
}

/*
 * Reports a forced stop if systemd has killed a unit, because its TimeoutStopSec= is shorter than our budget.
 */
static void record_timeouts(struct unit_hook *h)
{
    UNIT_SET_FOREACH (u, &h->set)
        if (unit_name_has_type(u->id, "service") && strcmp(u->active_state, "failed") != 0 &&
            manager_has_timed_out(&h->manager, u->id) > 0)
            controller_record_force(h->run_dir, FORMAT(512, "%s exceeded its TimeoutStopSec=", u->id));
}

/* Ends what is left after the units' stop: first by SIGTERM, and from @kill_ns on by SIGKILL. */
static int end_processes(struct unit_hook *h, bool planned, uint64_t kill_ns)
{
    unit_terminate(h->run_dir);
    if (await_empty(h, kill_ns, NULL)) {
        if (planned)
            record_timeouts(h);
        return kill_rest(h);
    }
    printf("%s did not end by itself: killing what is left\n", h->unit_names);
    int code = kill_rest(h);

    controller_record_force(h->run_dir, FORMAT(64, "its units still had processes after %.1f s",
                                               (double)(kill_ns - h->started_ns) / NS_PER_S));
    return code;
}

int unit_hook_demote(struct unit_hook *h)
{
    uint64_t kill_ns = h->started_ns + h->budget_ns - min_u64(h->budget_ns / 10 * 3, KILL_PHASE_NS);
    uint64_t term_ns = kill_ns - min_u64(h->budget_ns / 10, TERM_PHASE_NS);
    bool planned = wordlist_has("shutdown step-down switchover restart address tracked-unit", h->reason);
    char unfinished[UNIT_SET_NAMES_SIZE] = "";

    if (!planned)
        unit_gate_close(h->run_dir);
    h->manager.deadline_ns = term_ns;
    if (unit_hook_refresh(h) == 0 && !planned)
        unit_hook_note_triggers(h, false);
    if (strcmp(h->reason, "restart") == 0)
        await_restarts(h);
    if (planned)
        await_jobs(h, unfinished);
    unit_gate_close(h->run_dir);
    unit_track_escaped(h->run_dir);
    h->manager.deadline_ns = kill_ns;
    if (!planned || (h->timers.count > 0 && unit_hook_refresh(h) == 0))
        unit_hook_record_runs(h);
    stop_units(h, strcmp(h->reason, "restart") == 0);
    if (planned && clocks_boot_ns() < term_ns && !await_leftover_children(h, term_ns))
        strbuf_append_item(unfinished, sizeof unfinished, "what its daemon had left running");
    int code = end_processes(h, planned, kill_ns);

    if (unfinished[0])
        controller_record_force(h->run_dir, FORMAT(256, "a job was killed after %.1f s: %s",
                                                   (double)(term_ns - h->started_ns) / NS_PER_S, unfinished));
    return code;
}

/* After the kill, systemd gets a moment to close sockets and to run the units' own stop commands. */
int unit_hook_fence(struct unit_hook *h)
{
    unit_kill(h->run_dir);
    h->manager.deadline_ns = h->started_ns + h->budget_ns / 2;
    if (unit_hook_refresh(h) == 0)
        unit_hook_note_triggers(h, false);
    unit_hook_record_runs(h);
    unit_hook_stop_units(h);
    return kill_rest(h);
}
