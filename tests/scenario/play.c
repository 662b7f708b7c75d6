#include "play.h"

#include <errno.h>
#include <string.h>

struct role_coverage play_coverage;

void play_init(struct play *p, FILE *out)
{
    memset(p, 0, sizeof *p);
    p->out = out;
    p->config = (struct lease_config){.member = "m1",
                                      .settings = {.priority = 100,
                                                   .max_restarts = 1,
                                                   .max_check_failures = 2,
                                                   .restart_window_ns = 600 * LEASE_NS_PER_S}};
    lease_timing_defaults(20 * LEASE_NS_PER_S, &p->config.timing);
    p->now = (struct lease_now){.fast_ns = LEASE_NS_PER_S, .slow_ns = LEASE_NS_PER_S};
    p->row_exists = true;
    p->row.ttl_ms = 20000;
    p->instance = 7;
    p->instance_up_ns = 1000 * LEASE_NS_PER_S;
    for (uint32_t i = 0; i < LEASE_ENDPOINTS_MAX; i++)
        p->nodes[i] = (struct lease_event){
            .type = LEASE_EVENT_PROBE,
            .probe = {.endpoint = i, .ok = true, .instance = 7 + i, .view = 1, .size = 3, .pulse = 1}};
}

static bool is_notable(const struct lease_command *c)
{
    switch (c->type) {
    case LEASE_COMMAND_READ:
    case LEASE_COMMAND_PROBE:
    case LEASE_COMMAND_EXTEND: return false;
    case LEASE_COMMAND_WRITE: return c->write.kind != LEASE_WRITE_RENEW;
    case LEASE_COMMAND_HOOK: return c->hook.hook != LEASE_HOOK_CHECK;
    case LEASE_COMMAND_SAVE: return c->save.durable;
    case LEASE_COMMAND_CANCEL:
    case LEASE_COMMAND_HOOK_KILL:
    case LEASE_COMMAND_ARM:
    case LEASE_COMMAND_FENCE:
    case LEASE_COMMAND_DISARM:
    case LEASE_COMMAND_NOTE:
    case LEASE_COMMAND_EXIT: return true;
    }
    return true;
}

void play_print_commands(struct play *p, const struct lease_commands *commands)
{
    char text[TRACE_LINE_MAX];

    for (size_t i = 0; i < commands->count; i++) {
        const struct lease_command *c = &commands->list[i];

        if (c->type == LEASE_COMMAND_WRITE)
            p->expected = c->write.expected;
        if (c->type == LEASE_COMMAND_PROBE) {
            p->repeat_id = c->probe.id;
            p->repeat_waiting = c->probe.id != p->lease.probe.id ? c->probe.endpoints : 0;
        }
        role_coverage_count(&play_coverage, c);
        if (p->terse && !is_notable(c))
            continue;
        trace_command_print(c, text, sizeof text);
        if (p->terse)
            fprintf(p->out, "  +%.3fs %s\n", (double)(p->now.fast_ns - p->run_began_ns) / 1e9, text);
        else
            fprintf(p->out, "  %s\n", text);
    }
}

void play_print_summary(struct play *p)
{
    char text[TRACE_LINE_MAX];

    trace_summary_print(&p->lease, text, sizeof text);
    if (strcmp(text, p->last_summary) == 0)
        return;
    strcpy(p->last_summary, text);
    fprintf(p->out, "  = %s\n", text);
}

void play_feed(struct play *p, struct lease_event *e)
{
    struct lease_commands commands;

    e->now = p->now;
    memset(e->entropy, 0, sizeof e->entropy);
    p->draws++;
    e->entropy[0] = (uint8_t)(p->draws >> 8 | 0x80);
    e->entropy[1] = (uint8_t)p->draws;
    lease_step(&p->lease, e, &commands);
    play_print_commands(p, &commands);
}

void play_apply(struct play *p)
{
    const struct lease_row *wanted = &p->lease.op.wanted;
    const struct lease_row before = p->row;

    p->row = *wanted;
    p->row.epoch_table = wanted->version.epoch;
    p->row.stopped = before.stopped;
    p->row.retired = before.retired && !before.reviving;
    memcpy(p->row.retired_by, before.retired_by, sizeof before.retired_by);
}

/* As the database does (R16). */
static bool write_blocked(const struct play *p)
{
    const struct lease_row *row = &p->row;
    bool revives = row->reviving && strcmp(row->retired_by, p->config.member) == 0;

    return (row->stopped || (row->retired && !revives)) &&
           p->lease.op.wanted.version.epoch > row->version.epoch;
}

/* Does the row still have the version that the write compares? */
static bool write_matches(const struct play *p)
{
    const struct lease_version *expected = &p->expected;

    return p->row_exists && expected->epoch == p->row.version.epoch &&
           expected->counter == p->row.version.counter &&
           memcmp(&expected->nonce, &p->row.version.nonce, LEASE_NONCE_SIZE) == 0;
}

void play_answer(struct play *p, enum lease_result answer, bool non_primary)
{
    struct lease_event e = {};

    if (p->lease.op.is_write) {
        e.type = LEASE_EVENT_WRITE;
        e.write.op = p->lease.op.id;
        e.write.result = answer;
        e.write.denied = answer == LEASE_RESULT_REFUSED && write_blocked(p);
        if (answer == LEASE_RESULT_OK)
            play_apply(p);
    } else {
        e.type = LEASE_EVENT_READ;
        e.read.op = p->lease.op.id;
        e.read.result = answer;
        e.read.non_primary = non_primary;
        e.read.instance = p->instance;
        e.read.instance_up_ns = p->instance_up_ns;
        p->row.pulse += p->pulses;
        if (answer == LEASE_RESULT_OK)
            e.read.row = p->row;
    }
    play_feed(p, &e);
}

void play_end_hook(struct play *p, enum lease_hook_result result)
{
    struct lease_event e = {.type = LEASE_EVENT_HOOK, .hook = {.id = p->lease.hook.id, .result = result}};

    play_feed(p, &e);
}

static bool answer_probe(struct play *p)
{
    for (uint32_t i = 0; i < LEASE_ENDPOINTS_MAX && !p->silent; i++) {
        struct lease_event e = p->nodes[i];

        if (!((p->repeat_waiting ?: p->lease.probe.waiting) >> i & 1) || e.probe.size == 0)
            continue;
        e.probe.id = p->repeat_waiting != 0 ? p->repeat_id : p->lease.probe.id;
        p->repeat_waiting &= ~(1u << i);
        if (p->config.timing.quick_ttl_ns == 0 || p->lease.probe.pulse)
            e.probe.pulse = 0;
        else if (e.probe.version.counter == 0)
            e.probe.version = p->row.version;
        e.probe.ok = !p->non_primary && (p->row.marked || !p->lease.probe.pulse);
        play_feed(p, &e);
        return true;
    }
    return false;
}

/* During `run`, the world answers automatically and at once. Returns true if it answered. */
static bool auto_answer(struct play *p)
{
    struct lease *l = &p->lease;

    if (l->save.id != 0) {
        struct lease_event e = {.type = LEASE_EVENT_SAVED, .saved = {.id = l->save.id, .ok = true}};

        play_feed(p, &e);
        return true;
    }
    if (answer_probe(p))
        return true;
    if (l->op.id != 0 && !p->silent && !(p->stalled && (l->op.is_write || l->op.causal))) {
        if (p->non_primary)
            play_answer(p, LEASE_RESULT_REFUSED, true);
        else if (!l->op.is_write)
            play_answer(p, p->row_exists ? LEASE_RESULT_OK : LEASE_RESULT_NO_ROW, false);
        else if (write_matches(p) && write_blocked(p))
            play_answer(p, LEASE_RESULT_REFUSED, false);
        else
            play_answer(p, write_matches(p) ? LEASE_RESULT_OK : LEASE_RESULT_MISMATCH, false);
        return true;
    }
    if (l->hook.id != 0 && !p->hooks_hang) {
        if (l->hook.kind != LEASE_HOOK_CHECK)
            p->controller_runs = l->hook.kind == LEASE_HOOK_PROMOTE;
        play_end_hook(p, l->hook.kind != LEASE_HOOK_CHECK || p->controller_runs ? LEASE_HOOK_DONE
                                                                                : LEASE_HOOK_STOPPED);
        return true;
    }
    return false;
}

int play_run(struct play *p, uint64_t length_ns, uint64_t slow_ns)
{
    struct lease_now end = {.fast_ns = p->now.fast_ns + length_ns, .slow_ns = p->now.slow_ns + slow_ns};
    unsigned steps = 0;

    p->terse = true;
    p->run_began_ns = p->now.fast_ns;
    while (!p->lease.exited) {
        if (++steps > 100000)
            return -ELOOP;
        if (auto_answer(p))
            continue;
        if (p->now.fast_ns >= end.fast_ns && p->now.slow_ns >= end.slow_ns)
            break;
        struct lease_now wake = lease_next_wakeup(&p->lease);
        uint64_t fast_left = end.fast_ns - p->now.fast_ns, slow_left = end.slow_ns - p->now.slow_ns;
        uint64_t to_fast = wake.fast_ns > p->now.fast_ns ? wake.fast_ns - p->now.fast_ns : 0;
        uint64_t to_slow = wake.slow_ns > p->now.slow_ns ? wake.slow_ns - p->now.slow_ns : 0;
        /* both clocks move in proportion to what is left of each */
        uint64_t step_ns = to_fast < fast_left ? to_fast : fast_left;

        if (to_slow < slow_left && fast_left > 0) {
            uint64_t as_fast = (uint64_t)((double)to_slow / (double)slow_left * (double)fast_left) + 1;

            step_ns = as_fast < step_ns ? as_fast : step_ns;
        }
        bool last = step_ns >= fast_left;

        p->now.slow_ns =
            last ? end.slow_ns
                 : p->now.slow_ns + (uint64_t)((double)step_ns / (double)fast_left * (double)slow_left);
        p->now.fast_ns = last ? end.fast_ns : p->now.fast_ns + step_ns;
        struct lease_event e = {.type = LEASE_EVENT_TICK};

        play_feed(p, &e);
    }
    p->terse = false;
    return 0;
}
