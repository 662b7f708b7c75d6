/* Prints a configuration as the first line of a scenario (tests/scenario). Omits default times. */
#include <errno.h>
#include <inttypes.h>

#include "lease/trace/fields.h"
#include "util/clocks.h"
#include "util/macro.h"

static void add_times(struct strbuf *line, const struct lease_timing *t)
{
    struct lease_timing defaults;

    lease_timing_defaults(t->ttl_ns, &defaults);
    const struct {
        const char *name;
        uint64_t value, defaults;
    } times[] = {
        {"renew", t->renew_ns, defaults.renew_ns},
        {"demote_budget", t->demote_budget_ns, defaults.demote_budget_ns},
        {"kill_budget", t->kill_budget_ns, defaults.kill_budget_ns},
        {"margin", t->margin_ns, defaults.margin_ns},
        {"promote_budget", t->promote_budget_ns, defaults.promote_budget_ns},
        {"poll", t->poll_ns, defaults.poll_ns},
        {"check_interval", t->check_interval_ns, defaults.check_interval_ns},
        {"check_budget", t->check_budget_ns, defaults.check_budget_ns},
    };

    for (size_t i = 0; i < ARRAY_SIZE(times); i++)
        if (times[i].value != times[i].defaults)
            strbuf_add(line, " %s=%" PRIu64 "ms", times[i].name, times[i].value / NS_PER_MS);
}

int trace_config_print(const struct lease_config *c, char *buf, size_t size)
{
    struct strbuf line;

    strbuf_init(&line, buf, size);
    strbuf_add(&line,
               "config member=%s ttl=%" PRIu64
               "ms priority=%u restarts=%u check_failures=%u restart_window=%" PRIu64 "ms incarnation=",
               c->member, c->timing.ttl_ns / NS_PER_MS, c->settings.priority, c->settings.max_restarts,
               c->settings.max_check_failures, c->settings.restart_window_ns / NS_PER_MS);
    strbuf_add_hex(&line, c->incarnation.bytes, LEASE_NONCE_SIZE);
    strbuf_add(&line, "%s%s%s", c->prechecked ? " prechecked" : "",
               c->settings.require_match ? " require_match" : "",
               c->settings.has_health_url ? " has_health_url" : "");
    if (c->settings.address_only)
        strbuf_add(&line, " address_only");
    if (c->settings.syncs)
        strbuf_add(&line, " syncs");
    if (c->settings.start_timeout_ns != 0)
        strbuf_add(&line, " start_timeout=%" PRIu64 "ms", c->settings.start_timeout_ns / NS_PER_MS);
    if (c->settings.stop_timeout_ns != 0)
        strbuf_add(&line, " stop_timeout=%" PRIu64 "ms", c->settings.stop_timeout_ns / NS_PER_MS);
    if (c->endpoint_count != 0)
        strbuf_add(&line, " endpoints=%u", c->endpoint_count);
    if (c->settings.stall_timeout_ns != 0)
        strbuf_add(&line, " stall_timeout=%" PRIu64 "ms", c->settings.stall_timeout_ns / NS_PER_MS);
    add_times(&line, &c->timing);
    return strbuf_length_or_error(&line);
}
