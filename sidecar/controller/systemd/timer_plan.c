#include "controller/systemd/timer_plan.h"

#include "util/macro.h"

/*
 * A block also refuses a start by hand, so it begins only so long before the trigger. PROMISE_TTL_MAX_MS in
 * database/sql/timer.c relies on it.
 */
#define LEAD_MS   60000
#define SETTLE_MS 1000 /* from a trigger until the job's conditions are tested */

uint64_t timer_plan_interval_end(const struct timer_plan *p, const struct timer_settings *s)
{
    if (p->started_ms == 0)
        return TIMER_NEVER;
    return min_u64(s->active_ms ? p->started_ms + s->active_ms : TIMER_NEVER,
                   s->inactive_ms ? max_u64(p->started_ms, p->ended_ms) + s->inactive_ms : TIMER_NEVER);
}

void timer_plan_note_start(struct timer_plan *p, uint64_t *covered_ms, uint64_t now_ms)
{
    *covered_ms = max_u64(*covered_ms, now_ms);
    p->is_owed = false;
    if (p->started_ms != 0) /* a condition of the job may still refuse it */
        p->started_ms = p->ended_ms = now_ms;
}

/* False: the fate of a new trigger is still open. */
static bool take_trigger(struct timer_plan *p, uint64_t *covered_ms, const struct timer_facts *f)
{
    bool may_be_dropped = p->blocked_ms >= f->trigger_ms && f->started_ms < f->trigger_ms;

    if (f->trigger_ms <= p->trigger_ms) {
        /* systemd sets it back with the clock. */
    } else if (may_be_dropped && f->refused_ms >= f->trigger_ms) {
        p->is_owed = p->is_owed || p->wanted_ms <= f->trigger_ms + TIMER_TOLERANCE_MS;
    } else if (may_be_dropped && (f->job_waits || (!f->job_runs && f->now_ms < f->trigger_ms + SETTLE_MS))) {
        return false;
    } else {
        timer_plan_note_start(p, covered_ms, f->trigger_ms);
    }
    if (f->trigger_ms != p->trigger_ms)
        p->refused_ms = f->refused_ms;
    p->trigger_ms = f->trigger_ms;
    return true;
}

/* A refusal during the read may belong to a trigger that the read has not seen. */
static bool take_refusal(struct timer_plan *p, const struct timer_facts *f)
{
    if (f->refused_ms <= p->refused_ms || f->refused_ms >= f->asked_ms)
        return false;
    p->refused_ms = f->refused_ms;
    return p->blocked_ms >= f->refused_ms;
}

static void take_job(struct timer_plan *p, uint64_t *covered_ms, const struct timer_facts *f)
{
    if (f->started_ms == 0 || f->started_ms < p->began_ms)
        return;
    p->started_ms = p->ended_ms = 0;
    if (p->is_owed && f->started_ms >= max_u64(p->promise_ms, p->trigger_ms)) /* our start had no answer */
        timer_plan_note_start(p, covered_ms, f->started_ms);
}

/* The delay is drawn once for each interval. */
static uint64_t plan_interval(struct timer_plan *p, const struct timer_facts *f)
{
    uint64_t end_ms = timer_plan_interval_end(p, &f->settings), delay_ms = f->settings.delay_ms;

    if (end_ms == TIMER_NEVER)
        p->interval_ms = 0;
    else if (p->interval_ms < end_ms || p->interval_ms > end_ms + delay_ms)
        p->interval_ms = end_ms + (delay_ms ? f->random % delay_ms : 0);
    return p->interval_ms ?: TIMER_NEVER;
}

/* Only a new schedule or a step of the clock lowers it: no draw of the delay could then give the promise. */
static void plan_promise(struct timer_plan *p, const struct timer_facts *f, uint64_t next_ms)
{
    if (next_ms == TIMER_NEVER || p->is_owed)
        return;
    if (next_ms > p->promise_ms + TIMER_TOLERANCE_MS ||
        p->promise_ms > max_u64(next_ms, f->now_ms) + f->settings.delay_ms + TIMER_TOLERANCE_MS)
        p->promise_ms = next_ms;
}

static void wake_at(struct timer_step *s, const struct timer_facts *f, uint64_t at_ms)
{
    if (at_ms > f->now_ms)
        s->wake_ms = min_u64(s->wake_ms, at_ms);
}

static struct timer_step plan_next(struct timer_plan *p, uint64_t covered_ms, const struct timer_facts *f)
{
    /* Another host has run this time of the calendar, or has begun this interval. */
    bool skips_calendar = f->calendar_ms <= covered_ms;
    uint64_t interval_ms = plan_interval(p, f);
    uint64_t calendar_ms = skips_calendar ? TIMER_NEVER : f->next_calendar_ms;
    uint64_t monotonic_ms = interval_ms != TIMER_NEVER ? TIMER_NEVER : f->next_monotonic_ms;
    uint64_t trigger_ms = min_u64(calendar_ms, monotonic_ms);
    uint64_t undelayed_ms = sub_u64(f->next_monotonic_ms, f->settings.delay_ms);
    uint64_t soonest_ms = min_u64(f->calendar_ms, undelayed_ms); /* of any draw of the delay */
    uint64_t early_ms = min_u64(skips_calendar ? f->next_calendar_ms : TIMER_NEVER,
                                interval_ms != TIMER_NEVER ? f->next_monotonic_ms : TIMER_NEVER);

    plan_promise(p, f, min_u64(trigger_ms, interval_ms));
    p->wanted_ms = min_u64(skips_calendar ? TIMER_NEVER : f->calendar_ms,
                           interval_ms != TIMER_NEVER ? TIMER_NEVER : undelayed_ms);
    struct timer_step s = {.next_ms = max_u64(p->promise_ms, f->pause_ms), .wake_ms = TIMER_NEVER};
    bool waits = f->now_ms < s.next_ms;

    if (waits && trigger_ms < sub_u64(s.next_ms, TIMER_TOLERANCE_MS))
        early_ms = min_u64(early_ms, trigger_ms);
    s.starts = !waits && (p->is_owed || interval_ms <= f->now_ms);
    s.blocks = early_ms <= f->now_ms + LEAD_MS || f->now_ms < f->pause_ms;
    s.fears_reload = f->settings.delay_ms != 0 && waits && soonest_ms <= f->now_ms + LEAD_MS;
    s.is_idle = !p->is_owed && interval_ms == TIMER_NEVER && f->next_calendar_ms == TIMER_NEVER &&
                f->next_monotonic_ms == TIMER_NEVER;
    wake_at(&s, f, s.next_ms);
    wake_at(&s, f, interval_ms);
    wake_at(&s, f, sub_u64(soonest_ms, LEAD_MS));
    wake_at(&s, f, sub_u64(early_ms, LEAD_MS));
    return s;
}

struct timer_step timer_plan_step(struct timer_plan *p, uint64_t *covered_ms, const struct timer_facts *f)
{
    struct timer_step s = {
        .blocks = true, .next_ms = max_u64(p->promise_ms, f->pause_ms), .wake_ms = TIMER_NEVER};

    if (*covered_ms > f->now_ms + TIMER_SKEW_MAX_MS)
        *covered_ms = f->now_ms;
    bool is_settled = take_trigger(p, covered_ms, f), was_asked = is_settled && take_refusal(p, f);

    take_job(p, covered_ms, f);
    if (is_settled && !p->is_late && f->job_runs) /* the timer has no next trigger now */
        s.blocks = f->now_ms < f->pause_ms;
    else if (is_settled && !p->is_late)
        s = plan_next(p, *covered_ms, f);
    if (f->job_runs && f->now_ms < f->pause_ms) /* a job that outlasts its period is triggered at its end */
        p->wanted_ms = min_u64(p->wanted_ms, f->now_ms);
    s.was_asked = was_asked;
    s.reads_again = s.blocks || s.starts || f->refused_ms > p->refused_ms;
    return s;
}
