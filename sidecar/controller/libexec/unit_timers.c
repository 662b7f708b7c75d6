/* The timers of the set at a start and at a stop (R37). */
#include <string.h>

#include "controller/libexec/unit_hook.h"
#include "controller/systemd/drop_in.h"
#include "controller/systemd/timer_gap.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define TIMER_UNITS_FOREACH(u, h)                                                                            \
    UNIT_SET_FOREACH (u, &(h)->set)                                                                          \
        if (unit_name_has_type((u)->id, "timer"))

/* Without an order, all past times are skipped. */
static void plan_start(const struct unit_info *timer, const struct timer_run *order, struct timer_run *ret)
{
    uint64_t now_ms = clocks_wall_ms();

    *ret = order ? *order : (struct timer_run){.covered_ms = now_ms};
    snprintf(ret->name, sizeof ret->name, "%s", timer->id);
    snprintf(ret->job, sizeof ret->job, "%s", timer->triggers);
    ret->persistent = timer_is_persistent(timer);
    if (ret->is_estimate) /* systemd may have put off a run that was due by then */
        ret->covered_ms =
            sub_u64(ret->covered_ms, timer->accuracy_us / 1000 + timer->randomized_delay_us / 1000);
    if (timer->timers_calendar[0])
        timer_gap_close(ret, now_ms, timer_gap_ask_systemd, timer->timers_calendar);
}

int unit_hook_stamp_timers(struct unit_hook *h)
{
    static struct timer_runs orders, starts;

    timer_runs_load(h->run_dir, RUN_TIMERS_ORDER, h->epoch, &orders);
    TIMER_UNITS_FOREACH (u, h) {
        struct timer_run *start = &starts.list[starts.count++];

        plan_start(u, timer_runs_find(&orders, u->id), start);
        int r = u->persistent ? drop_in_stamp_timer(u, start->covered_ms) : 0;

        if (r < 0)
            return manager_set_error(&h->manager, r, TIMER_STAMP_DIRECTORY " cannot be written: %s",
                                     strerror(-r));
    }
    /* If this fails, this epoch leaves no record, and the next leader reports its runs as unknown. */
    if (starts.count > 0)
        timer_runs_save(h->run_dir, RUN_TIMERS_START, h->epoch, &starts);
    return 0;
}

/*
 * systemd forgets the last trigger of a timer that it has stopped, but the stamp has it. A fence does not
 * read the stamp, because the disk may hang.
 */
void unit_hook_note_triggers(struct unit_hook *h, bool may_read_disk)
{
    h->timers.count = 0;
    TIMER_UNITS_FOREACH (u, h) {
        struct timer_run *run = &h->timers.list[h->timers.count];

        timer_run_observe(&h->set, u, run);
        if (unit_info_inactive(u) && may_read_disk)
            run->covered_ms = max_u64(run->covered_ms, drop_in_read_stamp_ms(u));
        h->timers.count += !unit_info_inactive(u) || may_read_disk;
    }
}

/*
 * A later trigger has started no job, so its time is still open. But we do not rely on that: a job that did
 * start covers all times before it. The first hook of a stop knows most, so a later one leaves its file
 * alone.
 */
void unit_hook_record_runs(struct unit_hook *h)
{
    static struct timer_runs recorded;

    TIMER_RUNS_FOREACH(run, &h->timers)
    {
        const struct unit_info *timer = unit_set_find(&h->set, run->name);
        uint64_t trigger_ms = run->covered_ms;

        if (!timer)
            return;
        timer_run_observe(&h->set, timer, run);
        run->covered_ms = max_u64(trigger_ms, run->started_ms);
        run->skipped = !run->running && run->ended_ms < trigger_ms;
    }
    if (h->timers.count > 0 && !timer_runs_load(h->run_dir, RUN_TIMERS_STOP, h->epoch, &recorded))
        timer_runs_save(h->run_dir, RUN_TIMERS_STOP, h->epoch, &h->timers);
}
