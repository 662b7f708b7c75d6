/* The default times, and the checks that the times fit together and leave room for a watchdog. */
#include <stdio.h>
#include <string.h>

#include "config/reader.h"
#include "config/watchdog.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"

#define WATCHDOG_MIN_TIMEOUT_S 1 /* the shortest time-out of most devices */
#define QUICK_TTL_MIN_NS       LEASE_NS_PER_S
#define QUICK_TTL_STEP_NS      (100 * LEASE_NS_PER_MS)
/* With less, the pulses on a majority could come too late when another node is lost. */
#define QUICK_SILENCE_MIN_NS (500 * LEASE_NS_PER_MS)

/* Is it one of the times whose default derives from the ttl? */
static bool derives_from_ttl(const struct option_row *o)
{
    return (o->flags & OPTION_TIMING) && strcmp(o->name, "ttl") != 0 && strcmp(o->name, "quick_ttl") != 0;
}

static void compute_defaults(uint64_t ttl_ns, uint64_t quick_ttl_ns, bool watchdog, struct lease_timing *ret)
{
    uint64_t margin_ns = feed_margin_ns(WATCHDOG_MIN_TIMEOUT_S, 1);

    lease_timing_defaults(ttl_ns, ret);
    lease_timing_set_quick(quick_ttl_ns, ret);
    if (watchdog && ret->margin_ns < margin_ns)
        ret->margin_ns = margin_ns;
}

void config_get_default_timing(const struct config_reader *r, const struct lease_timing *given,
                               struct lease_timing *ret)
{
    const char *watchdog = "off";

    config_lookup_string(&r->file, "watchdog", &watchdog);
    compute_defaults(given->ttl_ns, given->quick_ttl_ns, strcmp(watchdog, "off") != 0, ret);
}

static void timing_with(const struct config *c, uint64_t ttl_ns, uint64_t quick_ttl_ns,
                        struct lease_timing *ret)
{
    compute_defaults(ttl_ns, quick_ttl_ns, config_enables_watchdog(c), ret);
    for (size_t i = 0; i < option_row_count; i++)
        if (derives_from_ttl(&option_rows[i]) && c->origins[i].line != 0)
            *option_timing_field(ret, &option_rows[i]) = *option_timing_field(&c->timing, &option_rows[i]);
}

void config_timing_with_ttl(const struct config *c, uint64_t ttl_ns, struct lease_timing *ret)
{
    timing_with(c, ttl_ns, c->timing.quick_ttl_ns, ret);
}

/* What cannot keep @quick_ttl_ns; NULL: nothing. The watchdog has that shortest time-out. */
static const char *find_quick_ttl_obstacle(const struct config *c, uint64_t quick_ttl_ns,
                                           uint32_t min_timeout_s, uint32_t expiries)
{
    struct lease_timing t;

    timing_with(c, c->timing.ttl_ns, quick_ttl_ns, &t);
    const struct lease_timing shortest = lease_timing_shortest(&t);
    const struct feed_lease lease = config_watchdog_lease_times(&t);
    bool has_watchdog = config_enables_watchdog(c);

    if (c->floating_ip.count > 0 && quick_ttl_ns < t.renew_ns + FLOATING_IP_MIN_LEASE_NS)
        return "a floating IP, whose lifetime the kernel counts in whole seconds";
    if (has_watchdog && feed_min_timeout_limit_s(&lease, expiries) < min_timeout_s)
        return "the watchdog";
    if (lease_timing_check(&t) != LEASE_TIMING_OK ||
        lease_timing_silence_ns(&shortest) < QUICK_SILENCE_MIN_NS)
        return has_watchdog ? "the watchdog's margin and the budgets"
                            : "the configured budgets, renew or poll";
    return NULL;
}

uint64_t config_shortest_quick_ttl_ns(const struct config *c, uint32_t min_timeout_s, uint32_t expiries)
{
    for (uint64_t ns = QUICK_TTL_MIN_NS; ns < c->timing.ttl_ns; ns += QUICK_TTL_STEP_NS)
        if (!find_quick_ttl_obstacle(c, ns, min_timeout_s, expiries))
            return ns;
    return 0;
}

/* False: it is refused. Times that are wrong without it, too, are left to the other checks. */
static bool check_quick_ttl(struct config_reader *r)
{
    const struct config *c = r->config;
    const char *given = FORMAT_DURATION(c->timing.quick_ttl_ns);
    struct lease_timing without;

    timing_with(c, c->timing.ttl_ns, 0, &without);
    if (c->timing.quick_ttl_ns == 0 || lease_timing_violates(&without, LEASE_TIMING_TTL_RANGE))
        return true;
    const char *obstacle = find_quick_ttl_obstacle(c, c->timing.quick_ttl_ns, WATCHDOG_MIN_TIMEOUT_S, 1);
    uint64_t shortest_ns = obstacle ? config_shortest_quick_ttl_ns(c, WATCHDOG_MIN_TIMEOUT_S, 1) : 0;

    if (!obstacle || (shortest_ns == 0 && lease_timing_check(&without) != LEASE_TIMING_OK))
        return true;
    if (c->timing.quick_ttl_ns >= c->timing.ttl_ns)
        config_reject_option(r, "quick_ttl", "%s is not shorter than the ttl of %s", given,
                             FORMAT_DURATION(c->timing.ttl_ns));
    else if (shortest_ns == 0)
        config_reject_option(r, "quick_ttl", "%s does not fit %s. No time below the ttl of %s does", given,
                             obstacle, FORMAT_DURATION(c->timing.ttl_ns));
    else if (c->timing.quick_ttl_ns < QUICK_TTL_MIN_NS)
        config_reject_option(r, "quick_ttl", "%s is too short. The shortest time that fits is %s", given,
                             FORMAT_DURATION(shortest_ns));
    else
        config_reject_option(r, "quick_ttl", "%s does not fit %s. The shortest time that fits is %s", given,
                             obstacle, FORMAT_DURATION(shortest_ns));
    return false;
}

/* Shows the calculation for times that were refused. */
static char *format_calculation(const struct lease_timing *t)
{
    return heap_format(
        "ttl %s - ttl/100 - (demote_budget %s + kill_budget %s + margin %s) - renew %s leaves %s",
        FORMAT_DURATION(t->ttl_ns), FORMAT_DURATION(t->demote_budget_ns), FORMAT_DURATION(t->kill_budget_ns),
        FORMAT_DURATION(t->margin_ns), FORMAT_DURATION(t->renew_ns),
        FORMAT_DURATION(lease_timing_silence_ns(t)));
}

/*
 * Finds the configured time that causes @problem, and resets it to its default. A time is the cause if it
 * gives the problem alone, or if the problem goes away without it. NULL: the ttl itself is too short or long.
 */
static const struct option_row *reset_offending_option(struct config_reader *r,
                                                       enum lease_timing_problem problem)
{
    struct lease_timing *t = &r->config->timing, defaults;

    config_get_default_timing(r, t, &defaults);
    for (size_t i = 0; i < option_row_count && problem != LEASE_TIMING_TTL_RANGE; i++) {
        const struct option_row *o = &option_rows[i];
        struct lease_timing alone = defaults, without = *t;

        if (!derives_from_ttl(o) || !config_find_setting(r, o->name))
            continue;
        *option_timing_field(&alone, o) = *option_timing_field(t, o);
        *option_timing_field(&without, o) = *option_timing_field(&defaults, o);
        if (lease_timing_check(&alone) == problem || lease_timing_check(&without) != problem) {
            *t = without;
            return o;
        }
    }
    return NULL;
}

/* Reports all timing errors. This needs a loop: the validator names one broken rule at a time. */
static void check_rules(struct config_reader *r)
{
    const struct lease_timing configured = r->config->timing;
    enum lease_timing_problem problem;

    while ((problem = lease_timing_check(&r->config->timing)) != LEASE_TIMING_OK) {
        const struct lease_timing shortest = lease_timing_shortest(&r->config->timing);
        _cleanup_(freep) char *calculation = format_calculation(&shortest);
        const struct option_row *o = reset_offending_option(r, problem);
        const char *name = o ? o->name : "ttl";

        config_reject_option(r, name, "%s (%s)", lease_timing_problem_text(problem), calculation);
        if (!o)
            break;
    }
    r->config->timing = configured;
}

static void check_watchdog_ttl(struct config_reader *r)
{
    const struct lease_timing *t = &r->config->timing;
    uint64_t valid_ns = lease_timing_valid_ns(t->ttl_ns);
    const struct feed_lease lease = config_watchdog_lease_times(t);

    /* Skip a renew that is longer than the lease: check_rules() has reported it. */
    if (valid_ns <= t->renew_ns || feed_min_timeout_limit_s(&lease, 1) > 0)
        return;
    config_reject_option(
        r, "ttl",
        "too short for a watchdog: ttl - ttl/100 - renew is %s, and it needs twice its shortest "
        "timeout (%ds) and %s",
        FORMAT_DURATION(valid_ns - t->renew_ns), WATCHDOG_MIN_TIMEOUT_S, FORMAT_DURATION(FEED_RESET_LEAD_NS));
}

/* The watchdog must reset the host after the fence has had its time, but before the deadline. */
static void check_watchdog_times(struct config_reader *r)
{
    const struct config *c = r->config;
    uint64_t needed_ns = feed_margin_ns(WATCHDOG_MIN_TIMEOUT_S, 1);

    if (c->timing.margin_ns >= needed_ns) {
        check_watchdog_ttl(r);
        return;
    }
    config_reject_option(
        r, "margin",
        "%s is too short for a watchdog: its shortest timeout (%ds) and %s before the deadline add up to %s",
        FORMAT_DURATION(c->timing.margin_ns), WATCHDOG_MIN_TIMEOUT_S, FORMAT_DURATION(FEED_RESET_LEAD_NS),
        FORMAT_DURATION(needed_ns));
}

void config_check_timing(struct config_reader *r)
{
    if (!check_quick_ttl(r))
        return;
    check_rules(r);
    if (config_enables_watchdog(r->config))
        check_watchdog_times(r);
}
