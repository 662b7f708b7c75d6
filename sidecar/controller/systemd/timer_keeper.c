#include "controller/systemd/timer_keeper.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "controller/reload_sign.h"
#include "controller/systemd/timer_gap.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define AGAIN_MS     400
#define SLEEP_MIN_MS 20   /* also if each read fails at once */
#define IDLE_MS      2000 /* a timer has no next trigger for a moment when its job begins or ends */

/* ---------------------------------------------------------------- the blocks */

enum block { BLOCK_NONE, BLOCK_IN_RELOAD, BLOCK_NOW };

/* A thread of an earlier epoch may still run, so the name has the epoch. */
static const char *block_path(const char *run_dir, uint64_t epoch, const char *job, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, "%s/" RUN_TIMERS_BLOCKS "/%" PRIu64 "-%016" PRIx64, run_dir, epoch,
             hash_bytes(HASH_INIT, job, strlen(job)));
    return ret;
}

static int set_block(const char *run_dir, uint64_t epoch, const char *job, enum block block)
{
    const char *target = block == BLOCK_NOW ? "." : RELOAD_SIGN_NAME(epoch);
    char path[PATH_MAX], found[64] = "";

    block_path(run_dir, epoch, job, path);
    if (block == BLOCK_NONE)
        return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
    if (readlink(path, found, sizeof found - 1) > 0 && strcmp(found, target) == 0)
        return 0;
    const char *started = FSIO_PATH(run_dir, RUN_STARTED_DIR), *next = FORMAT(PATH_MAX + 8, "%s.new", path);

    mkdir(started, 0755);
    mkdir(FSIO_PATH(run_dir, RUN_TIMERS_BLOCKS), 0755);
    unlink(next);
    if (symlink(target, next) < 0 || rename(next, path) < 0)
        return -errno;
    return symlink(path, FSIO_PATH(started, job)) < 0 && errno != EEXIST ? -errno : 0;
}

int timer_keeper_prepare(const char *run_dir, uint64_t epoch, struct timer_runs *starts)
{
    int r = 0;

    fsio_empty_dir(FSIO_PATH(run_dir, RUN_TIMERS_BLOCKS));
    TIMER_RUNS_FOREACH (run, starts)
        if (r == 0 && run->is_kept &&
            (run->plan.is_late || run->plan.started_ms != 0 || run->covered_ms > run->plan.began_ms))
            r = set_block(run_dir, epoch, run->job, BLOCK_NOW);
    return r;
}

/* ---------------------------------------------------------------- what systemd says */

static uint64_t ms_or_never(uint64_t us)
{
    return us == 0 || us == UINT64_MAX ? TIMER_NEVER : us / 1000;
}

static uint64_t read_monotonic_ms(const struct unit_info *timer, uint64_t now_ms)
{
    uint64_t next_ms = ms_or_never(timer->next_monotonic_us);
    struct timespec now;

    clock_gettime(timer->wake_system ? CLOCK_BOOTTIME : CLOCK_MONOTONIC, &now);
    if (next_ms == TIMER_NEVER)
        return TIMER_NEVER;
    return sub_u64(now_ms + next_ms, (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / NS_PER_MS);
}

static struct timer_facts read_facts(const struct timer_keeper *k, const struct unit_info *timer,
                                     const struct unit_info *job)
{
    struct timer_facts f = {.settings = timer_gap_settings(timer),
                            .now_ms = clocks_wall_ms(),
                            .asked_ms = k->asked_ms,
                            .calendar_ms = TIMER_NEVER,
                            .next_calendar_ms = ms_or_never(timer->next_realtime_timestamp),
                            .trigger_ms = timer->last_trigger_timestamp / 1000,
                            .started_ms = job->inactive_exit_timestamp / 1000,
                            .refused_ms = job->condition_result ? 0 : job->condition_timestamp / 1000,
                            .job_runs = timer_job_runs(job),
                            .job_waits = timer_job_runs(job) && unit_info_inactive(job),
                            .pause_ms = k->pause_ms};

    f.next_monotonic_ms = read_monotonic_ms(timer, f.now_ms);
    /* A calendar that has ended keeps its last time. The next one is then at most the delay away. */
    if (f.next_calendar_ms != TIMER_NEVER)
        f.calendar_ms = timer->calendar_timestamp > timer->last_trigger_timestamp
                            ? timer->calendar_timestamp / 1000
                            : max_u64(sub_u64(f.next_calendar_ms, f.settings.delay_ms), f.trigger_ms + 1);
    if (getrandom(&f.random, sizeof f.random, GRND_NONBLOCK) < 0)
        f.random = f.now_ms;
    return f;
}

/* ---------------------------------------------------------------- the plans */

/* A timer that the promote hook has not started has the schedule that systemd gives it. */
static struct timer_run *find_or_adopt(struct timer_keeper *k, const struct unit_info *timer,
                                       const struct timer_facts *f)
{
    struct timer_run *run = timer_runs_find(k->runs, timer->id);

    if (!run) {
        run = &k->runs->list[k->runs->count++];
        *run = (struct timer_run){.covered_ms = f->trigger_ms ?: min_u64(f->now_ms, f->calendar_ms - 1)};
        snprintf(run->name, sizeof run->name, "%s", timer->id);
    }
    snprintf(run->job, sizeof run->job, "%s", timer->triggers);
    return run;
}

/* R37.2: the row has come after the start. The stamp is too late for a past time, so that run is owed. */
static void take_late_order(const struct timer_keeper *k, const struct unit_info *timer,
                            struct timer_run *run)
{
    _cleanup_(freep) struct timer_runs *orders = malloc(sizeof *orders);
    const struct timer_plan before = run->plan;

    if (!orders || !timer_runs_load(k->spec->run_dir, RUN_TIMERS_ORDER, k->spec->epoch, orders))
        return;
    const struct timer_run *order = timer_runs_find(orders, timer->id);

    if (!order || order->plan.is_late)
        return;
    timer_gap_plan_start(timer, order, run);
    run->plan.is_owed = run->plan.wanted_ms <= max_u64(before.began_ms, before.trigger_ms) ||
                        (before.is_owed && run->plan.started_ms == 0 && !timer->timers_calendar[0]);
    if (run->plan.is_owed && run->plan.wanted_ms <= order->plan.promise_ms)
        run->plan.promise_ms = order->plan.promise_ms;
    run->plan.began_ms = before.began_ms;
    run->plan.trigger_ms = before.trigger_ms;
    run->plan.refused_ms = before.refused_ms;
    run->plan.blocked_ms = before.blocked_ms;
}

static struct timer_step step_timer(struct timer_keeper *k, const struct unit_info *timer,
                                    const struct unit_info *job, bool is_blocked)
{
    const struct timer_facts f = read_facts(k, timer, job);
    struct timer_run *run = find_or_adopt(k, timer, &f);
    uint64_t *idle_since_ms = &k->idle_since_ms[run - k->runs->list];

    if (is_blocked)
        run->plan.blocked_ms = f.now_ms + TIMER_TOLERANCE_MS;
    if (run->plan.is_late)
        take_late_order(k, timer, run);
    const struct timer_step s = timer_plan_step(&run->plan, &run->covered_ms, &f);

    run->next_ms = s.next_ms;
    if (f.settings.delay_ms != 0 && !reload_watch_open(&k->reloads, k->spec->run_dir, k->spec->epoch))
        run->next_ms = 0;
    *idle_since_ms = !s.is_idle || !timer_repeats(timer) ? 0 : *idle_since_ms ?: f.now_ms;
    run->is_idle = *idle_since_ms != 0 && f.now_ms >= *idle_since_ms + IDLE_MS;
    if (s.reads_again || (*idle_since_ms != 0 && !run->is_idle))
        k->wake_ms = min_u64(k->wake_ms, f.now_ms + AGAIN_MS);
    k->wake_ms = min_u64(k->wake_ms, s.wake_ms);
    return s;
}

// NOLINTNEXTLINE(bugprone-macro-parentheses): it declares @timer
#define JOB_TIMERS_FOREACH(timer, set, job)                                                                  \
    UNIT_SET_FOREACH (timer, set)                                                                            \
        if (unit_name_has_type((timer)->id, "timer") && unit_set_find(set, (timer)->triggers) == (job))

static bool start_job(struct timer_keeper *k, struct manager *m, const struct unit_info *job)
{
    if (poll(&(struct pollfd){.fd = k->spec->cancel_fd, .events = POLLIN}, 1, 0) != 0 ||
        manager_start_unit(m, job->id, "fail") < 0)
        return false;
    k->wake_ms = 0;
    return true;
}

/* @starters: one bit for each timer whose run that is. */
static void note_start(struct timer_keeper *k, const struct unit_set *set, const struct unit_info *job,
                       uint64_t starters, uint64_t at_ms)
{
    JOB_TIMERS_FOREACH (timer, set, job) {
        struct timer_run *run = timer_runs_find(k->runs, timer->id);

        if (starters >> (timer - set->units) & 1)
            timer_plan_note_start(&run->plan, &run->covered_ms, at_ms);
        /* A later refusal is by a condition of the job's own. */
        run->plan.blocked_ms = min_u64(run->plan.blocked_ms, at_ms - 1);
    }
}

static void withdraw_promises(struct timer_keeper *k, const struct unit_set *set, const struct unit_info *job)
{
    JOB_TIMERS_FOREACH (timer, set, job)
        timer_runs_find(k->runs, timer->id)->next_ms = 0;
}

/* A start that is queued meets the block as it is. False: we have started the job, so the set is outdated. */
static bool step_job(struct timer_keeper *k, struct manager *m, const struct unit_set *set,
                     const struct unit_info *job)
{
    const struct timer_keeper_spec *spec = k->spec;
    bool is_blocked = fsio_exists(block_path(spec->run_dir, spec->epoch, job->id, (char[PATH_MAX]){}));
    bool has_timer = false, was_asked = true;
    enum block block = BLOCK_NONE;
    uint64_t starters = 0;

    JOB_TIMERS_FOREACH (timer, set, job) {
        const struct timer_step s = step_timer(k, timer, job, is_blocked);

        has_timer = true;
        block = s.blocks ? BLOCK_NOW : s.fears_reload && block == BLOCK_NONE ? BLOCK_IN_RELOAD : block;
        starters |= (uint64_t)s.starts << (timer - set->units);
        was_asked = was_asked && s.was_asked;
    }
    bool starts = starters != 0 || was_asked;

    if (!has_timer || (timer_job_runs(job) && unit_info_inactive(job)))
        return true;
    if (set_block(spec->run_dir, spec->epoch, job->id, starts ? BLOCK_NONE : block) < 0) {
        withdraw_promises(k, set, job);
        return true;
    }
    uint64_t now_ms = clocks_wall_ms();

    if (!starts || !start_job(k, m, job))
        return true;
    note_start(k, set, job, starters, now_ms);
    return false;
}

/* ---------------------------------------------------------------- the calls */

static void report(const struct timer_keeper *k, const struct unit_set *set, const struct unit_info *timer)
{
    const struct timer_run *kept = timer_runs_find(k->runs, timer->id);
    struct timer_run run;

    timer_run_observe(set, timer, &run);
    run.persistent = timer_is_persistent(timer);
    if (kept) {
        run.covered_ms = kept->covered_ms;
        run.next_ms = kept->next_ms;
        run.is_idle = kept->is_idle;
        run.plan = kept->plan;
    }
    if (run.result.started_ms < run.plan.began_ms)
        run.result = (struct timer_result){};
    k->spec->on_timer(k->spec->userdata, &run);
}

bool timer_keeper_is_due(struct timer_keeper *k)
{
    if (!k->runs) {
        k->asked_ms = clocks_wall_ms();
        return false;
    }
    unsigned count = reload_watch_count(&k->reloads);
    uint64_t pause_ms = *k->spec->pause_ms;

    k->asked_ms = clocks_wall_ms();
    if (count != k->reload_count || pause_ms != k->pause_ms)
        k->wake_ms = 0;
    k->reload_count = count;
    k->pause_ms = pause_ms;
    return k->asked_ms >= k->wake_ms;
}

void timer_keeper_step(struct timer_keeper *k, struct manager *m, const struct unit_set *set)
{
    bool is_current = true;

    if (!k->runs && unit_set_has_timer(set) && (k->runs = malloc(sizeof *k->runs)))
        timer_runs_load(k->spec->run_dir, RUN_TIMERS_START, k->spec->epoch, k->runs);
    if (!k->runs)
        return;
    k->wake_ms = TIMER_NEVER;
    UNIT_SET_FOREACH (job, set)
        is_current = step_job(k, m, set, job) && is_current;
    if (k->reloads.is_open)
        reload_watch_clear(&k->reloads, k->reload_count);
    timer_runs_save(k->spec->run_dir, RUN_TIMERS_START, k->spec->epoch, k->runs);
    UNIT_SET_FOREACH (timer, set)
        if (is_current && unit_name_has_type(timer->id, "timer"))
            report(k, set, timer);
}

void timer_keeper_take_result(struct timer_keeper *k, const struct unit_info *job)
{
    struct timer_run run = {.result = timer_result_of(job)};

    if (!k->runs)
        return;
    k->wake_ms = 0;
    snprintf(run.job, sizeof run.job, "%s", job->id);
    TIMER_RUNS_FOREACH (kept, k->runs)
        if (strcmp(kept->job, job->id) == 0 && run.result.started_ms >= kept->plan.began_ms) {
            k->spec->on_timer(k->spec->userdata, &run);
            return;
        }
}

int timer_keeper_sleep_ms(const struct timer_keeper *k, int limit_ms)
{
    return k->runs ? (int)min_u64(max_u64(sub_u64(k->wake_ms, clocks_wall_ms()), SLEEP_MIN_MS),
                                  (uint64_t)limit_ms)
                   : limit_ms;
}

/* Leaves the sign of a reload. The next keeper of this epoch makes up a trigger that is dropped meanwhile. */
void timer_keeper_close(struct timer_keeper *k)
{
    if (k->reloads.is_open)
        reload_watch_clear(&k->reloads, k->reloads.count - 1);
    reload_watch_close(&k->reloads);
    free(k->runs);
}
