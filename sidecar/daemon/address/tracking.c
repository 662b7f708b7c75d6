#include "daemon/address/tracking.h"

#include "daemon/status/condition.h"
#include "util/format.h"
#include "util/log.h"

#define STACK_SIZE ((size_t)512 * 1024)
#define BACKLOG    16 /* a unit that was up in between gets a new track_grace */

static void report_change(void *work, const struct track_report *report)
{
    work_report(work, report);
}

/* No reload changes the option track_unit. */
static void run_tracking(struct work *work, void *units)
{
    track_units(units, -1, report_change, work);
}

static void log_change(const struct tracking *t)
{
    if (t->down)
        log_warning(
            "tracked-unit",
            "A tracked unit is down. This member is not eligible, and hands over if another one is ready",
            t->problem.remedy, "lease=%s why=%s", t->ctx->config->name, LOG_QUOTE(t->problem.text));
    else
        log_info("tracked-unit", "The tracked units run", NULL, "lease=%s", t->ctx->config->name);
}

static void assess_report(void *userdata)
{
    struct tracking *t = userdata;
    const struct track_report *r = &t->report;
    bool was_down = t->down;
    uint64_t grace_ns =
        r->state == TRACK_DOWN ? 0 : clocks_until_ns(t->since_ns + t->ctx->config->track_grace_ns);

    t->down = r->state != TRACK_UP && grace_ns == 0;
    if (r->state != TRACK_UP && !t->down)
        loop_set_timer(t->ctx->loop, TIMER_TRACKING, grace_ns, assess_report, t);
    t->problem = (struct problem){};
    if (t->down || r->state == TRACK_RESTARTING) /* a unit that reloads still serves */
        problem_set(&t->problem, "the tracked unit %s %s\n%s", r->unit, r->how,
                    r->leased
                        ? "to lead here, move the lease of that unit to this host"
                        : FORMAT(PROBLEM_TEXT_SIZE,
                                 "see systemctl status %s, and start it: galera-lease never does", r->unit));
    if (t->down != was_down)
        log_change(t);
    condition_set_each(t->ctx, CONDITION_TRACKED_UNIT, &t->problem, !r->leased);
    condition_set_each(t->ctx, CONDITION_OTHER_LEASE, &t->problem, r->leased);
}

static void on_report(void *userdata, const void *report)
{
    struct tracking *t = userdata;

    t->report = *(const struct track_report *)report;
    t->unchecked = false;
    if (t->report.state == TRACK_UP)
        t->since_ns = 0;
    else if (t->since_ns == 0)
        t->since_ns = clocks_boot_ns();
    assess_report(t);
}

int tracking_start(struct tracking *t)
{
    if (!t->ctx->config->track_unit[0])
        return 0;
    t->unchecked = true;
    return work_start(&t->work, t->ctx->loop,
                      &(struct work_spec){.run = run_tracking,
                                          .task = (char *)t->ctx->config->track_unit,
                                          .stack_size = STACK_SIZE,
                                          .on_report = on_report,
                                          .userdata = t,
                                          .report_size = sizeof t->report,
                                          .backlog = BACKLOG});
}
