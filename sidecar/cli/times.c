#include "cli/times.h"

#include <stdio.h>
#include <string.h>

#include "config/config.h"
#include "config/options.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define SUMMABLE_MAX_NS (LEASE_NS_PER_S * 3600 * 1000) /* sums of a few of these still fit */
#define ELECTION_NS     (300 * LEASE_NS_PER_MS)        /* the turns of two other members, plus a statement */

static uint64_t deadline_ns(const struct lease_timing *t)
{
    return lease_timing_valid_ns(t->ttl_ns);
}

static uint64_t fence_at_ns(const struct lease_timing *t)
{
    return sub_u64(deadline_ns(t), lease_timing_fence_lead_ns(t));
}

static uint64_t demote_at_ns(const struct lease_timing *t)
{
    return sub_u64(deadline_ns(t), lease_timing_demote_lead_ns(t));
}

static uint64_t watch_ns(const struct lease_timing *t)
{
    return lease_timing_watch_ns(t->ttl_ns);
}

static uint64_t takeover_ns(const struct lease_timing *t)
{
    return watch_ns(t) + t->poll_ns + ELECTION_NS;
}

const struct times_derived_row times_derived[] = {
    {"deadline", "ttl - ttl/100", deadline_ns,
     "how long a leader trusts a renewal, counted on its own clock from before it was sent"},
    {"demote_at", "deadline - (demote_budget + kill_budget + margin)", demote_at_ns,
     "the demote hook runs at this time if there is no new renewal"},
    {"fence_at", "deadline - (kill_budget + margin)", fence_at_ns,
     "the guardian runs the fence hook at this time, even if the sidecar is dead"},
    {"silence", "deadline - (demote_budget + kill_budget + margin) - renew", lease_timing_silence_ns,
     "how long the database may be silent before the controller is stopped"},
    {"endpoint_limit", "min(ttl*2/5, max(silence/2, silence - ttl*9/100))", lease_timing_endpoint_timeout_ns,
     "the longest wait for a silent endpoint before the next one is used"},
    {"watch", "ttl + ttl/100", watch_ns,
     "how long the lease must stay unchanged before another member takes it"},
    {"takeover", "watch + poll + 300ms", takeover_ns,
     "the longest time from a dead leader's last renewal until the controller starts elsewhere"},
};
const size_t times_derived_count = ARRAY_SIZE(times_derived);

const struct times_rule times_rules[] = {
    {LEASE_TIMING_TTL_RANGE, "1s <= ttl <= 1h"},
    {LEASE_TIMING_DURATION_RANGE, "0s < every duration <= 24h"},
    {LEASE_TIMING_RENEW_TOO_SLOW, "renew <= ttl/3"},
    {LEASE_TIMING_SILENCE_TOO_SHORT, "silence >= renew"},
    {LEASE_TIMING_POLL_TOO_SLOW, "poll <= ttl/4"},
    {LEASE_TIMING_MARGIN_TOO_SMALL, "margin >= ttl/50"},
    {LEASE_TIMING_CHECK_TOO_LONG, "check_budget <= max(kill_budget, ttl/5)"},
};
const size_t times_rule_count = ARRAY_SIZE(times_rules);

bool times_are_summable(const struct lease_timing *t)
{
    for (size_t i = 0; i < option_row_count; i++)
        if ((option_rows[i].flags & OPTION_TIMING) &&
            *option_timing_field(t, &option_rows[i]) > SUMMABLE_MAX_NS)
            return false;
    return true;
}

static bool find_value(const char *word, const struct lease_timing *t, uint64_t *ret_ns)
{
    const struct option_row *o = option_find(word);

    if (o && (o->flags & OPTION_TIMING)) {
        *ret_ns = *option_timing_field(t, o);
        return true;
    }
    for (size_t i = 0; i < times_derived_count; i++)
        if (strcmp(times_derived[i].name, word) == 0) {
            *ret_ns = times_derived[i].value_ns(t);
            return true;
        }
    return false;
}

void times_substitute_values(const char *formula, const struct lease_timing *t, char *buf, size_t size)
{
    char word[64], value[32];
    uint64_t ns;

    for (buf[0] = '\0'; *formula;) {
        size_t length = strspn(formula, "abcdefghijklmnopqrstuvwxyz_");

        snprintf(word, sizeof word, "%.*s", (int)(length ? length : 1), formula);
        formula += strlen(word);
        if (length > 0 && find_value(word, t, &ns))
            format_duration(ns, value, sizeof value);
        else
            strcpy(value, length < sizeof value ? word : "?");
        strbuf_append_or_cut(buf, size, "%s", value);
    }
}
