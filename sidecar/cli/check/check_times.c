/* Compares Galera's current timeouts with the times of the lease, and suggests values for either side. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "cli/check/provider.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"

#define TOPIC          "times"
#define TTL_MAX_S      3600
#define SUSPECT_MIN_NS (LEASE_NS_PER_S / 2) /* below that, a busy network evicts healthy nodes */

static const char *const timeout_options[] = {"evs.suspect_timeout",       "evs.inactive_timeout",
                                              "evs.inactive_check_period", "evs.keepalive_period",
                                              "evs.install_timeout",       "evs.join_retrans_period",
                                              "gmcast.peer_timeout",       "repl.causal_read_timeout"};
enum { SUSPECT, INACTIVE, INACTIVE_CHECK, KEEPALIVE, INSTALL, RETRANS, PEER, CAUSAL, TIMEOUT_COUNT };

struct galera_timeouts {
    uint64_t ns[TIMEOUT_COUNT];
};

static bool parse_timeouts(const char *provider, struct galera_timeouts *ret)
{
    for (size_t i = 0; i < TIMEOUT_COUNT; i++)
        if (!provider_get_duration_ns(provider, timeout_options[i], &ret->ns[i]))
            return false;
    return true;
}

static uint64_t node_death_stall_ns(const struct galera_timeouts *e)
{
    return e->ns[SUSPECT] + e->ns[INACTIVE_CHECK] + e->ns[RETRANS];
}

bool check_node_death_stall_ns(const char *provider, uint64_t *ret_ns)
{
    struct galera_timeouts e;

    if (!parse_timeouts(provider, &e))
        return false;
    *ret_ns = node_death_stall_ns(&e);
    return true;
}

/* Adds 10 %, because a renewal must still succeed after the stall. */
uint64_t check_ttl_needed_s(const struct config *c, uint64_t stall_ns)
{
    struct lease_timing t;

    for (uint64_t s = 1; s <= TTL_MAX_S; s++) {
        config_timing_with_ttl(c, s * LEASE_NS_PER_S, &t);
        if (lease_timing_check(&t) == LEASE_TIMING_OK &&
            lease_timing_silence_ns(&t) >= stall_ns + stall_ns / 10)
            return s;
    }
    return 0;
}

/* Scales measured values: with 1s, 0.25s, 0.25s, 3s, 3s and 0.3s, a ttl of 6s survives a node's death. */
char *check_suggest_evs(uint64_t silent_ns)
{
    const uint64_t tenth = LEASE_NS_PER_S / 10;
    uint64_t suspect = (silent_ns / 3 + tenth / 2) / tenth * tenth; /* writes stop for half of the silence */
    const uint64_t ns[] = {suspect, suspect / 4, suspect / 4, 3 * suspect, 3 * suspect, suspect / 10 * 3};
    static const char *const names[] = {"evs.suspect_timeout",       "evs.keepalive_period",
                                        "evs.inactive_check_period", "evs.inactive_timeout",
                                        "evs.install_timeout",       "evs.join_retrans_period"};
    char value[32], *options = NULL;

    if (suspect < SUSPECT_MIN_NS)
        return NULL;
    for (size_t i = 0; i < ARRAY_SIZE(ns); i++) {
        provider_format_duration(ns[i], value, sizeof value);
        heap_append(&options, "%s%s=%s", i > 0 ? ";" : "", names[i], value);
    }
    return options;
}

/* ---- problems that no ttl can fix ---- */

static void check_retransmission(const struct node_facts *n, const struct galera_timeouts *e,
                                 struct findings *f)
{
    if (e->ns[INSTALL] < 3 * e->ns[RETRANS])
        findings_add(f, FINDING_FAIL, TOPIC, n->endpoint,
                     "set evs.join_retrans_period to at most a third of evs.install_timeout, better a tenth, "
                     "on every node",
                     "evs.install_timeout %s leaves no time to retry after evs.join_retrans_period %s: when "
                     "one node dies the whole cluster can lose its quorum",
                     FORMAT_DURATION(e->ns[INSTALL]), FORMAT_DURATION(e->ns[RETRANS]));
    else if (2 * e->ns[RETRANS] > e->ns[SUSPECT])
        findings_add(f, FINDING_WARN, TOPIC, n->endpoint,
                     "set evs.join_retrans_period to at most half of evs.suspect_timeout, on every node",
                     "evs.join_retrans_period %s is too long for evs.suspect_timeout %s: a message that is "
                     "lost during a membership change is resent late",
                     FORMAT_DURATION(e->ns[RETRANS]), FORMAT_DURATION(e->ns[SUSPECT]));
}

static void check_timeout_ratios(const struct node_facts *n, const struct galera_timeouts *e,
                                 struct findings *f)
{
    static const struct {
        int smaller, larger;
        uint64_t factor;
        const char *effect;
    } rules[] = {
        {KEEPALIVE, SUSPECT, 3, "a node is suspected after a single lost message"},
        {INACTIVE_CHECK, SUSPECT, 1, "a silent node is noticed late"},
        {SUSPECT, INACTIVE, 1, "a silent node is evicted before it is suspected"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        if (e->ns[rules[i].smaller] * rules[i].factor <= e->ns[rules[i].larger])
            continue;
        findings_add(f, FINDING_WARN, TOPIC, n->endpoint,
                     "keep the evs.* times in the same proportions as Galera's defaults",
                     "%s %s does not fit %s %s: %s", timeout_options[rules[i].smaller],
                     FORMAT_DURATION(e->ns[rules[i].smaller]), timeout_options[rules[i].larger],
                     FORMAT_DURATION(e->ns[rules[i].larger]), rules[i].effect);
    }
}

/* ---- against the ttl ---- */

static char *format_ttl_remedy(const struct config *c, uint64_t stall_ns, uint64_t silent_ns)
{
    uint64_t ttl_s = check_ttl_needed_s(c, stall_ns);
    _cleanup_(freep) char *galera_timeouts = check_suggest_evs(silent_ns);
    char *remedy = ttl_s > 0 ? heap_format("set ttl = \"%" PRIu64 "s\" or more on every host", ttl_s)
                             : heap_format("shorten the budgets: no ttl is long enough for them");

    if (galera_timeouts)
        heap_append(
            &remedy,
            "; or, for ttl %s, set wsrep_provider_options=\"%s\" in every node's configuration and "
            "restart the nodes one by one (evs.inactive_check_period changes only when a node starts)",
            FORMAT_DURATION(c->timing.ttl_ns), galera_timeouts);
    else
        heap_append(&remedy, "; no evs.* times are safe for ttl %s", FORMAT_DURATION(c->timing.ttl_ns));
    return remedy;
}

static void check_ttl_survives_stall(const struct config *c, const char *endpoint,
                                     const struct galera_timeouts *e, struct findings *f)
{
    const struct lease_timing *t = &c->timing;
    uint64_t stall_ns = node_death_stall_ns(e), silent_ns = lease_timing_silence_ns(t);
    _cleanup_(freep) char *stall_text = heap_format(
        "a node that dies stops all writes for up to %s (evs.suspect_timeout %s + inactive_check_period %s + "
        "join_retrans_period %s)",
        FORMAT_DURATION(stall_ns), FORMAT_DURATION(e->ns[SUSPECT]), FORMAT_DURATION(e->ns[INACTIVE_CHECK]),
        FORMAT_DURATION(e->ns[RETRANS]));

    if (silent_ns < stall_ns) {
        _cleanup_(freep) char *remedy = format_ttl_remedy(c, stall_ns, silent_ns);

        findings_add(f, FINDING_FAIL, TOPIC, endpoint, remedy,
                     "%s, but ttl %s tolerates a silence of only %s: the controller is stopped each time",
                     stall_text, FORMAT_DURATION(t->ttl_ns), FORMAT_DURATION(silent_ns));
        return;
    }
    uint64_t ttl_s = check_ttl_needed_s(c, stall_ns);

    findings_add(f, FINDING_OK, TOPIC, endpoint, NULL,
                 "%s, and ttl %s tolerates a silence of %s; these values allow a ttl of %" PRIu64 "s",
                 stall_text, FORMAT_DURATION(t->ttl_ns), FORMAT_DURATION(silent_ns), ttl_s);
}

static void check_peer_and_causal_timeouts(const struct config *c, const char *endpoint,
                                           const struct galera_timeouts *e, struct findings *f)
{
    uint64_t silent_ns = lease_timing_silence_ns(&c->timing);

    /* Galera's default of 3s must pass with a ttl of 6s, so the allowance for clock error is added back. */
    if (e->ns[PEER] > silent_ns + c->timing.ttl_ns / LEASE_EPSILON_DIVISOR) {
        findings_add(f, FINDING_WARN, TOPIC, endpoint,
                     "lower gmcast.peer_timeout on every node, or raise ttl",
                     "gmcast.peer_timeout %s is longer than the %s that the database may be silent: two "
                     "nodes that lose contact with each other stop writes for longer",
                     FORMAT_DURATION(e->ns[PEER]), FORMAT_DURATION(silent_ns));
    }
    if (e->ns[CAUSAL] < LEASE_NS_PER_S) {
        findings_add(
            f, FINDING_WARN, TOPIC, endpoint, "set repl.causal_read_timeout=PT30S, Galera's default",
            "repl.causal_read_timeout %s: a read that must be up to date fails on a node that lags a little",
            FORMAT_DURATION(e->ns[CAUSAL]));
    }
}

static void check_timeouts_agree(const struct node_facts *a, const struct galera_timeouts *ea,
                                 const struct node_facts *b, const struct galera_timeouts *eb,
                                 struct findings *f)
{
    _cleanup_(freep) char *text = NULL;

    for (size_t i = 0; i < TIMEOUT_COUNT; i++) {
        if (ea->ns[i] == eb->ns[i])
            continue;
        heap_append(&text, "%s%s %s, there %s", text ? "; " : "", timeout_options[i],
                    FORMAT_DURATION(eb->ns[i]), FORMAT_DURATION(ea->ns[i]));
    }
    if (text)
        findings_add(
            f, FINDING_WARN, TOPIC, b->endpoint,
            "set the same wsrep_provider_options on every node (evs.inactive_check_period needs a restart)",
            "its times differ from those of %s: %s", a->endpoint, text);
}

void check_times(const struct check_facts *facts, struct findings *f)
{
    const struct node_facts *first = NULL, *slowest = NULL;
    struct galera_timeouts e, first_timeouts, slowest_timeouts;

    FACTS_FOREACH_NODE (n, facts) {
        if (!n->reached || !n->server.galera)
            continue;
        if (!parse_timeouts(facts_provider_options(n), &e)) {
            findings_add(f, FINDING_SKIP, TOPIC, n->endpoint, NULL,
                         "wsrep_provider_options could not be read: its times are not checked");
            continue;
        }
        check_retransmission(n, &e, f);
        check_timeout_ratios(n, &e, f);
        if (first)
            check_timeouts_agree(first, &first_timeouts, n, &e, f);
        else
            first = n, first_timeouts = e;
        if (!slowest || node_death_stall_ns(&e) > node_death_stall_ns(&slowest_timeouts))
            slowest = n, slowest_timeouts = e;
    }
    if (!slowest)
        return;
    /* Use the values of the slowest node: the other nodes wait for it. */
    check_ttl_survives_stall(facts->config, slowest->endpoint, &slowest_timeouts, f);
    check_peer_and_causal_timeouts(facts->config, slowest->endpoint, &slowest_timeouts, f);
}
