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

/* systemd ignores a stamp in the future. */
int unit_hook_plan_timers(struct unit_hook *h)
{
    static struct timer_runs orders;

    timer_runs_load(h->run_dir, RUN_TIMERS_ORDER, h->epoch, &orders);
    TIMER_UNITS_FOREACH (u, h) {
        struct timer_run *start = &h->timers.list[h->timers.count++];

        timer_gap_plan_start(u, timer_runs_find(&orders, u->id), start);
        start->plan.began_ms = start->plan.refused_ms = clocks_wall_ms();
        start->plan.trigger_ms = min_u64(start->covered_ms, start->plan.began_ms);
        int r = u->persistent ? drop_in_stamp_timer(u, start->plan.trigger_ms) : 0;

        if (r < 0)
            return manager_set_error(&h->manager, r, TIMER_STAMP_DIRECTORY " cannot be written: %s",
                                     strerror(-r));
    }
    /* If this fails, this epoch leaves no record, and the next leader reports its runs as unknown. */
    if (h->timers.count > 0)
        timer_runs_save(h->run_dir, RUN_TIMERS_START, h->epoch, &h->timers);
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
 * A later trigger has started no job, so its time is still open. The first hook of a stop knows most, so a
 * later one leaves its file alone.
 */
void unit_hook_record_runs(struct unit_hook *h)
{
    static struct timer_runs recorded;

    TIMER_RUNS_FOREACH (run, &h->timers) {
        const struct unit_info *timer = unit_set_find(&h->set, run->name);
        uint64_t trigger_ms = run->covered_ms;

        if (!timer)
            return;
        timer_run_observe(&h->set, timer, run);
        run->covered_ms = trigger_ms;
        run->skipped = !run->running && run->ended_ms < trigger_ms;
    }
    if (h->timers.count > 0 && !timer_runs_load(h->run_dir, RUN_TIMERS_STOP, h->epoch, &recorded))
        timer_runs_save(h->run_dir, RUN_TIMERS_STOP, h->epoch, &h->timers);
}
