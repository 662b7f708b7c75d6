/* The verbs that set up the world. They may come before `start`. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "util/parse.h"
#include "verb.h"

static const struct {
    const char *name;
    size_t offset;
} config_times[] = {
    {"restart_window=", offsetof(struct lease_config, settings.restart_window_ns)},
    {"start_timeout=", offsetof(struct lease_config, settings.start_timeout_ns)},
    {"stop_timeout=", offsetof(struct lease_config, settings.stop_timeout_ns)},
    {"stall_timeout=", offsetof(struct lease_config, settings.stall_timeout_ns)},
    {"renew=", offsetof(struct lease_config, timing.renew_ns)},
    {"demote_budget=", offsetof(struct lease_config, timing.demote_budget_ns)},
    {"kill_budget=", offsetof(struct lease_config, timing.kill_budget_ns)},
    {"margin=", offsetof(struct lease_config, timing.margin_ns)},
    {"promote_budget=", offsetof(struct lease_config, timing.promote_budget_ns)},
    {"poll=", offsetof(struct lease_config, timing.poll_ns)},
    {"check_interval=", offsetof(struct lease_config, timing.check_interval_ns)},
    {"check_budget=", offsetof(struct lease_config, timing.check_budget_ns)},
};

static int config_time(struct play *p, const char *word)
{
    for (size_t i = 0; i < sizeof config_times / sizeof config_times[0]; i++) {
        size_t length = strlen(config_times[i].name);

        if (strncmp(word, config_times[i].name, length) == 0)
            return parse_duration_ns(word + length,
                                     (uint64_t *)((char *)&p->config + config_times[i].offset));
    }
    return -EINVAL;
}

static int config_word(struct play *p, const char *word)
{
    uint64_t value;

    if (sscanf(word, "member=%63s", p->config.member) == 1)
        return 0;
    if (strncmp(word, "ttl=", 4) == 0 && parse_duration_ns(word + 4, &value) == 0)
        lease_timing_defaults(value, &p->config.timing);
    else if (strncmp(word, "quick_ttl=", 10) == 0 && parse_duration_ns(word + 10, &value) == 0)
        lease_timing_set_quick(value, &p->config.timing);
    else if (strncmp(word, "priority=", 9) == 0 && parse_u64(word + 9, &value) == 0)
        p->config.settings.priority = (uint32_t)value;
    else if (strncmp(word, "restarts=", 9) == 0 && parse_u64(word + 9, &value) == 0)
        p->config.settings.max_restarts = (uint32_t)value;
    else if (strncmp(word, "check_failures=", 15) == 0 && parse_u64(word + 15, &value) == 0)
        p->config.settings.max_check_failures = (uint32_t)value;
    else if (strncmp(word, "endpoints=", 10) == 0 && parse_u64(word + 10, &value) == 0)
        p->config.endpoint_count = (uint32_t)value;
    else if (strcmp(word, "prechecked") == 0)
        p->config.prechecked = true;
    else if (strcmp(word, "takes_turns") == 0)
        p->config.takes_turns = true;
    else if (strcmp(word, "asks_host") == 0)
        p->config.asks_host = true;
    else if (strcmp(word, "address_only") == 0)
        p->config.settings.address_only = true;
    else if (strcmp(word, "syncs") == 0)
        p->config.settings.syncs = true;
    else if (strcmp(word, "require_match") == 0)
        p->config.settings.require_match = true;
    else if (strcmp(word, "has_health_url") == 0)
        p->config.settings.has_health_url = true;
    else if (strncmp(word, "incarnation=", 12) == 0)
        return parse_hex(word + 12, p->config.incarnation.bytes, strlen(word + 12) / 2);
    else
        return config_time(p, word);
    return 0;
}

int verb_config(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    if (p->started)
        return verb_error("config comes before start", ret_error);
    for (unsigned i = 0; i < count; i++)
        if (config_word(p, words[i]) < 0)
            return verb_error(
                "member= ttl= priority= restarts= check_failures= incarnation= prechecked require_match "
                "has_health_url or a time",
                ret_error);
    return 0;
}

int verb_start(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static struct trace_event t;
    int r = verb_parse("start", words, count, &t, ret_error);

    if (r < 0)
        return r;
    lease_init(&p->lease, &p->config);
    p->started = true;
    play_feed(p, &t.event);
    return 0;
}

int verb_row(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static struct trace_event t;

    p->row_exists = !(count == 1 && strcmp(words[0], "gone") == 0);
    if (!p->row_exists)
        return 0;
    if (count == 1 && strcmp(words[0], "started") == 0) {
        p->row.stopped = false;
        return 0;
    }
    t.event = (struct lease_event){.type = LEASE_EVENT_READ};
    t.event.read.row = p->row;
    int r = verb_parse_over(&t, "read", words, count, ret_error);

    if (r == 0)
        p->row = t.event.read.row;
    return r;
}

int verb_server(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    for (unsigned i = 0; i < count; i++) {
        uint64_t up;

        if (strcmp(words[i], "silent") == 0 || strcmp(words[i], "answers") == 0) {
            p->silent = words[i][0] == 's';
        } else if (strcmp(words[i], "non-primary") == 0 || strcmp(words[i], "primary") == 0) {
            p->non_primary = words[i][0] == 'n';
        } else if (strcmp(words[i], "stalled") == 0 || strcmp(words[i], "commits") == 0) {
            p->stalled = words[i][0] == 's';
        } else if (strcmp(words[i], "pulses") == 0 || strcmp(words[i], "no-pulses") == 0) {
            p->pulses = words[i][0] == 'p';
        } else if (strncmp(words[i], "restarted=", 10) == 0 && parse_duration_ns(words[i] + 10, &up) == 0) {
            p->instance++;
            p->instance_up_ns = up;
        } else {
            return verb_error("silent, answers, non-primary, primary, stalled, commits, pulses, no-pulses or "
                              "restarted=TIME",
                              ret_error);
        }
    }
    return 0;
}

int verb_node(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static struct trace_event t;
    uint64_t i;

    if (count == 0 || parse_u64(words[0], &i) < 0 || i >= LEASE_ENDPOINTS_MAX)
        return verb_error("node ENDPOINT FIELD=VALUE...", ret_error);
    t.event = p->nodes[i];
    int r = verb_parse_over(&t, "probe", words + 1, count - 1, ret_error);

    if (r == 0)
        p->nodes[i] = t.event;
    return r;
}

int verb_controller(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const states[] = {"stopped", "runs", NULL};
    int state = count == 1 ? verb_choose(words[0], states) : -1;

    if (state < 0)
        return verb_error("runs or stopped", ret_error);
    p->controller_runs = state == 1;
    return 0;
}

int verb_hooks(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const states[] = {"end", "hang", NULL};
    int state = count == 1 ? verb_choose(words[0], states) : -1;

    if (state < 0)
        return verb_error("end or hang", ret_error);
    p->hooks_hang = state == 1;
    return 0;
}

int verb_wait(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    uint64_t fast, slow;

    if (verb_times(words, count, &fast, &slow) < 0)
        return verb_error("wait TIME [slow=TIME]", ret_error);
    p->now.fast_ns += fast;
    p->now.slow_ns += slow;
    return 0;
}
