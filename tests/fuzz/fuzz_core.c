/*
 * Fuzzes the core with expected, late and unrequested answers, rows with any numbers, and clock jumps. The
 * core's own invariants must hold, and also:
 *
 *   - it asks to be woken later than now, or never
 *   - the same state and the same event give the same commands and the same state
 *   - no more commands than there is room for
 *
 * An input is a configuration, then events of a few bytes each. One that breaks something is printed as a
 * scenario.
 */
#include <string.h>

#include "assert_trap.h"
#include "lease/core/lease.h"
#include "fuzz.h"
#include "scenario_export.h"

#define EVENTS_MAX 400

struct input {
    const uint8_t *data;
    size_t size, at;
};

struct world {
    struct lease lease;
    struct lease_config config;
    struct lease_now now;
    struct lease_row row; /* the row that a correct database would have */
    struct lease_command read, write, hook, save, probe;
    uint32_t probe_answers;
    struct lease_nonce nonces[8]; /* lately drawn by the core */
    unsigned draws;
    struct lease_member members[4];
};

static uint8_t take(struct input *in)
{
    return in->at < in->size ? in->data[in->at++] : 0;
}

static const char *const names[] = {"m1", "m2", "a", "", "m1x"};

static void take_name(struct input *in, char ret[LEASE_NAME_MAX + 1])
{
    uint8_t b = take(in);

    memset(ret, 0, LEASE_NAME_MAX + 1);
    if (b >= 250)
        memset(ret, 'n', LEASE_NAME_MAX);
    else
        strcpy(ret, names[b % (sizeof names / sizeof names[0])]);
}

/* Picks a number close to @near, or a boundary value. */
static uint64_t take_number(struct input *in, uint64_t near)
{
    static const uint64_t edges[] = {
        0,         1, UINT32_MAX, LEASE_EPOCH_MAX - 1, LEASE_EPOCH_MAX, LEASE_EPOCH_MAX + 1, UINT64_MAX - 1,
        UINT64_MAX};
    uint8_t b = take(in);

    if (b >= 0xf0)
        return edges[b & 7];
    return b < 0xc0 ? near : near + (uint64_t)(b & 0x1f) - 8;
}

/* Picks a version number that the row decoder would accept. */
static uint64_t take_version(struct input *in, uint64_t near)
{
    uint64_t n = take_number(in, near);

    return n <= LEASE_EPOCH_MAX ? n : LEASE_EPOCH_MAX;
}

static void take_nonce(struct world *w, struct input *in, struct lease_nonce *ret)
{
    uint8_t b = take(in);

    if (b < 0x80)
        return; /* as it is */
    *ret = b < 0xe0 ? w->nonces[b % 8] : (struct lease_nonce){{(uint8_t)(b & 1 ? b : 0)}};
}

static uint64_t take_duration(struct input *in, uint64_t ttl_ns)
{
    static const uint64_t extremes[] = {0, 1, LEASE_HOLD_MAX_NS, UINT64_MAX / 2, UINT64_MAX - 1, UINT64_MAX};
    uint8_t b = take(in);

    return b >= 0xf8 ? extremes[b % 6] : ttl_ns / 64 * b;
}

/* A host's clocks only go forward. The input decides how far each clock moves. */
static void pass_time(struct world *w, struct input *in)
{
    struct lease_now wake = lease_next_wakeup(&w->lease);
    uint8_t how = take(in);
    uint64_t fast = 0, ttl = w->config.timing.ttl_ns;

    if (how >= 0x40 && how < 0xc0 && wake.fast_ns != LEASE_NEVER && wake.fast_ns > w->now.fast_ns)
        fast = wake.fast_ns - w->now.fast_ns;
    else if (how >= 0xc0 && how < 0xfe)
        fast = ttl / 32 * (how & 0x3f);
    else if (how >= 0xfe)
        fast = 100 * ttl;
    w->now.fast_ns += fast;
    w->now.slow_ns += how & 1 ? fast : fast / 100 * 92;
}

static void take_row(struct world *w, struct input *in, struct lease_row *row)
{
    uint8_t what = take(in);

    *row = w->row;
    if (what < 0x80)
        return;
    if (what & 1)
        row->version.epoch = take_version(in, row->version.epoch);
    if (what & 2)
        row->version.counter = take_version(in, row->version.counter);
    if (what & 4)
        take_nonce(w, in, &row->version.nonce);
    if (what & 8)
        row->epoch_table = take_version(in, row->version.epoch);
    if (what & 16) {
        row->state = (enum lease_row_state)(take(in) % 3);
        take_name(in, row->holder);
    }
    if (what & 32)
        take_name(in, row->target);
    if (what & 64) {
        row->ttl_ms = (uint32_t)take_number(in, w->config.timing.ttl_ns / LEASE_NS_PER_MS);
        if (row->ttl_ms == 0) /* the decoder refuses it */
            row->ttl_ms = 1;
    }
    if (take(in) & 1)
        w->row = *row; /* it stays */
}

static void take_pulse(struct world *w, struct input *in, struct lease_row *row)
{
    uint8_t what = take(in);

    if (what & 1)
        w->row.marked = what & 2;
    if (what & 4)
        w->row.pulse = take_number(in, w->row.pulse + 1);
    if (what & 8)
        row->pulse_ttl_ms = (uint32_t)take_number(in, row->ttl_ms / 2);
    row->marked = w->row.marked;
    row->pulse = w->row.pulse;
    if (w->config.timing.quick_ttl_ns != 0 && what & 0x10)
        row->offer = (struct lease_offer){row->version, take_number(in, 1000), {1, 2, take_number(in, 3)}};
    if (what & 0x80) { /* a block (R16) */
        row->stopped = what & 0x10;
        row->retired = what & 0x20;
        row->reviving = what & 0x40;
        row->syncs = (what & 0x70) == 0; /* ... or that of R18 */
        strcpy(row->retired_by, w->config.member);
    }
}

/* By default the next endpoint gives a good answer. */
static void answer_probe(struct world *w, struct input *in, struct lease_event *e)
{
    uint8_t how = take(in);
    uint32_t count = w->config.endpoint_count, next = w->probe_answers++ % count;

    e->type = LEASE_EVENT_PROBE;
    e->probe.id = w->probe.probe.id - (how == 0xff);
    e->probe.ok = how != 0xfe;
    e->probe.remembered = w->config.takes_turns && (how & 0xe0) == 0xc0;
    e->probe.endpoint = how & 1 ? (uint32_t)take_number(in, next) : next;
    e->probe.instance = how & 2 ? take_number(in, 1) : next + 1;
    e->probe.view = how & 4 ? take_number(in, 1) : 1;
    e->probe.size = how & 8 ? (uint32_t)take_number(in, count) : count;
    if (w->config.timing.quick_ttl_ns != 0) {
        e->probe.pulse = how & 16 ? take_number(in, 2) : 1;
        e->probe.version = w->row.version;
    }
}

static void take_settings(const struct world *w, struct input *in, struct lease_event *e)
{
    e->type = LEASE_EVENT_SETTINGS;
    e->settings.priority = w->config.settings.priority;
    e->settings.syncs = w->config.settings.syncs;
    e->settings.has_health_url = w->config.settings.has_health_url;
    e->settings.require_match = w->config.settings.require_match;
    e->settings.max_check_failures = w->config.settings.max_check_failures;
    e->settings.start_timeout_ns = w->config.settings.start_timeout_ns;
    e->settings.stall_timeout_ns = take_duration(in, w->config.timing.ttl_ns);
}

static void answer_write(struct world *w, struct input *in, struct lease_event *e)
{
    uint8_t how = take(in);

    e->type = LEASE_EVENT_WRITE;
    e->write.op = how & 0x40 ? (uint32_t)(w->write.write.op - 1 + (how & 3)) : w->write.write.op;
    e->write.result = (enum lease_result)(how % (LEASE_RESULT_UNKNOWN + 1));
    e->write.denied = e->write.result == LEASE_RESULT_REFUSED && how & 0x20;
    if (e->write.result == LEASE_RESULT_OK || how & 0x80)
        w->row = w->write.write.wanted;
}

static void answer_read(struct world *w, struct input *in, struct lease_event *e)
{
    uint8_t how = take(in);

    e->type = LEASE_EVENT_READ;
    e->read.op = how & 0x40 ? (uint32_t)(w->read.read.op - 1 + (how & 3)) : w->read.read.op;
    e->read.result = how & 0x20 ? (enum lease_result)(how % (LEASE_RESULT_UNKNOWN + 1)) : LEASE_RESULT_OK;
    e->read.non_primary = e->read.result == LEASE_RESULT_REFUSED && how & 0x80;
    e->read.instance = 1 + (how >> 3 & 1);
    e->read.instance_up_ns = how & 0x10 ? take_duration(in, w->config.timing.ttl_ns) : UINT64_MAX / 4;
    take_row(w, in, &e->read.row);
    if (w->config.endpoint_count != 0)
        take_pulse(w, in, &e->read.row);
}

static void take_members(struct world *w, struct input *in, struct lease_event *e)
{
    size_t count = take(in) % 5;

    e->type = LEASE_EVENT_MEMBERS;
    for (size_t i = 0; i < count; i++) {
        struct lease_member *m = &w->members[i];
        uint8_t what = take(in);

        take_name(in, m->name);
        m->heartbeat += what & 3;
        m->priority = what >> 2 & 3;
        m->reads_pulse = (what & 3) != 3;
        m->drifted = what & 16;
        if (what & 32)
            m->epoch_seen = take_number(in, w->lease.epoch_seen);
        if (what & 64)
            m->incarnation = what & 128 ? w->config.incarnation : (struct lease_nonce){{what}};
    }
    e->members.list = w->members;
    e->members.count = count;
}

static void take_request(struct world *w, struct input *in, struct lease_event *e)
{
    uint8_t what = take(in);

    e->type = LEASE_EVENT_REQUEST;
    e->request.kind = what >= 0xe0 ? LEASE_REQUEST_RESTART : (enum lease_request)(what % 3);
    e->request.id = what;
    e->request.forced = what & 16;
    e->request.reason = what & 64 ? LEASE_REASON_SWITCHOVER : LEASE_REASON_STEP_DOWN;
    e->request.hold_ns = take_duration(in, w->config.timing.ttl_ns);
    take_name(in, e->request.target);
}

/* These events matter in a write stall (R15). They replace some of the ticks. */
static void stall_event(struct world *w, struct input *in, uint8_t what, struct lease_event *e)
{
    if (what >= 0xd0) {
        take_settings(w, in, e);
    } else if (what >= 0xc0) {
        e->type = LEASE_EVENT_HEALTH;
        e->health.epoch = w->lease.own.epoch;
        e->health.healthy = what & 1;
    } else if (what >= 0x40) {
        answer_probe(w, in, e);
    }
}

static void answer_files(const struct world *w, struct input *in, struct lease_event *e)
{
    uint8_t how = take(in);

    *e = (struct lease_event){.type = LEASE_EVENT_SYNC};
    e->sync.id = w->lease.sync.id - (how >> 6 & 1);
    e->sync.ok = how & 1;
    for (unsigned i = 0; i < (how >> 1 & 3u); i++)
        take_name(in, e->sync.preferred[i]);
}

static void next_event(struct world *w, struct input *in, struct lease_event *e)
{
    uint8_t what = take(in), how;

    memset(e, 0, sizeof *e);
    switch (what % 16) {
    case 0:
    case 1:
    case 2:
    case 3: answer_read(w, in, e); break;
    case 4:
    case 5:
    case 6: answer_write(w, in, e); break;
    case 7:
    case 8:
        how = take(in);
        e->type = LEASE_EVENT_HOOK;
        e->hook.id = w->hook.hook.id - (how >> 6 & 1);
        e->hook.result = (enum lease_hook_result)(how % 3);
        if (w->hook.hook.hook == LEASE_HOOK_DEMOTE && e->hook.result == LEASE_HOOK_STOPPED)
            e->hook.result = LEASE_HOOK_NOT_RUN;
        break;
    case 9:
        how = take(in);
        e->type = LEASE_EVENT_SAVED;
        e->saved.id = w->save.save.id - (how >> 6 & 1);
        e->saved.ok = how & 1;
        break;
    case 10:
        how = take(in);
        e->type = LEASE_EVENT_GUARDIAN;
        e->guardian.kind = (enum lease_guardian_event)(how % 4);
        e->guardian.epoch = how & 0x80 ? take_number(in, w->lease.guardian.epoch) : w->lease.guardian.epoch;
        break;
    case 11: take_members(w, in, e); break;
    case 12: take_request(w, in, e); break;
    case 13:
        e->type = LEASE_EVENT_FITNESS;
        e->fitness.fit = what & 16;
        e->fitness.cannot_start = !e->fitness.fit && (what & 32);
        e->fitness.address_lost = e->fitness.cannot_start && (what & 64);
        e->fitness.tracked_down = !e->fitness.fit && (what & 128);
        e->fitness.upgrading = what & 64;
        break;
    case 14:
        e->type = what >= 0xe0   ? LEASE_EVENT_SHUTDOWN
                  : what >= 0xc0 ? LEASE_EVENT_HOST_STAYS
                                 : LEASE_EVENT_TICK;
        break;
    case 15:
        e->type = what >= 0xd0 ? LEASE_EVENT_PART_ENDED : LEASE_EVENT_TICK;
        e->ended.dead = what >= 0xf0;
        e->ended.requested = what == 0xdf;
        e->ended.finished = w->config.takes_turns && what == 0xef;
        if (w->config.takes_turns && what < 0x40)
            *e = (struct lease_event){.type = LEASE_EVENT_QUEUE, .now = e->now, .queue.ahead = what >> 4};
        break;
    default: e->type = LEASE_EVENT_TICK; break;
    }
    if (w->config.settings.syncs && what % 16 == 14 && what < 0x80)
        answer_files(w, in, e);
    if (e->type == LEASE_EVENT_TICK && w->config.endpoint_count != 0)
        stall_event(w, in, what, e);
}

static void record_commands(struct world *w, const struct lease_commands *out)
{
    for (size_t i = 0; i < out->count; i++) {
        const struct lease_command *c = &out->list[i];

        if (c->type == LEASE_COMMAND_READ)
            w->read = *c;
        if (c->type == LEASE_COMMAND_PROBE)
            w->probe = *c;
        if (c->type == LEASE_COMMAND_HOOK)
            w->hook = *c;
        if (c->type == LEASE_COMMAND_SAVE && c->save.durable)
            w->save = *c;
        if (c->type == LEASE_COMMAND_WRITE) {
            w->write = *c;
            w->nonces[w->draws++ % 8] = c->write.wanted.version.nonce;
        }
    }
}

static void step(struct world *w, struct lease_event *e)
{
    static struct lease copy;
    static struct lease_commands commands, copy_commands;

    e->now = w->now;
    w->draws++;
    e->entropy[0] = 0x80;
    e->entropy[1] = (uint8_t)w->draws;
    e->entropy[2] = (uint8_t)(w->draws >> 8);
    scenario_export_record(0, &w->config, e);
    copy = w->lease;
    lease_step(&w->lease, e, &commands);
    lease_step(&copy, e, &copy_commands);
    FUZZ_ASSERT(memcmp(&copy, &w->lease, sizeof copy) == 0);
    FUZZ_ASSERT(commands.count == copy_commands.count && commands.count <= LEASE_COMMANDS_MAX);
    FUZZ_ASSERT(memcmp(commands.list, copy_commands.list, commands.count * sizeof commands.list[0]) == 0);
    struct lease_now wake = lease_next_wakeup(&w->lease);

    FUZZ_ASSERT(wake.fast_ns > w->now.fast_ns && wake.slow_ns > w->now.slow_ns);
    FUZZ_ASSERT(lease_rank(&w->lease) <= LEASE_MEMBERS_MAX &&
                lease_status_text(lease_status(&w->lease)) != NULL);
    FUZZ_ASSERT(lease_stall_ns(&w->lease) <= w->now.fast_ns);
    FUZZ_ASSERT(lease_stall_cover(&w->lease) != LEASE_COVER_READY || w->lease.holding);
    record_commands(w, &commands);
}

static void configure(struct world *w, struct input *in)
{
    static const uint64_t ttls_s[] = {1, 6, 20, 3600};
    static const uint32_t endpoints[] = {0, 1, 3, LEASE_ENDPOINTS_MAX};
    uint8_t b = take(in), c = take(in);

    lease_timing_defaults(ttls_s[b & 3] * LEASE_NS_PER_S, &w->config.timing);
    strcpy(w->config.member, "m1");
    w->config.settings.priority = b & 4 ? 0 : 100;
    w->config.settings.max_restarts = b >> 3 & 3;
    w->config.settings.max_check_failures = 1 + (b >> 5 & 1);
    w->config.prechecked = w->config.asks_host = b & 64;
    w->config.takes_turns = (b & 67) == 3;
    w->config.settings.require_match = b & 128;
    w->config.settings.restart_window_ns = LEASE_NS_PER_S * 30;
    w->config.settings.start_timeout_ns = c & 2 ? LEASE_NS_PER_S * 20 : 0;
    w->config.settings.has_health_url = c & 4;
    w->config.settings.stop_timeout_ns = c & 8 ? LEASE_NS_PER_S * 60 : 0;
    w->config.endpoint_count = endpoints[c >> 4 & 3];
    w->config.settings.stall_timeout_ns = w->config.timing.ttl_ns * (c & 64 ? 1 : 360);
    w->config.settings.syncs = c & 128;
    if ((b & 3) == 2 && (b & 8) != 0)
        lease_timing_set_quick(3 * LEASE_NS_PER_S, &w->config.timing);
    if (c & 1)
        w->config.incarnation.bytes[0] = 1;
    w->row.ttl_ms = (uint32_t)(w->config.timing.ttl_ns / LEASE_NS_PER_MS);
    w->now = (struct lease_now){.fast_ns = LEASE_NS_PER_S, .slow_ns = LEASE_NS_PER_S};
}

static void start_core(struct world *w, struct input *in)
{
    struct lease_event start = {.type = LEASE_EVENT_START};
    uint8_t b = take(in);

    if (b & 1)
        start.start.epoch_seen = take_number(in, 5);
    if (b & 2) {
        start.start.nonce.bytes[0] = 9;
        start.start.epoch = take_number(in, 5);
        start.start.remaining_ns = take_duration(in, w->config.timing.ttl_ns);
        w->row.version = (struct lease_version){.epoch = 5, .counter = 50, .nonce = {{9}}};
        w->row.state = LEASE_ROW_HELD;
        w->nonces[0] = start.start.nonce;
    }
    start.start.mid_promote = b & 4;
    start.start.fencing = (b & 36) == 36;
    start.start.rebooted = b & 8;
    start.start.adopt = b & 16;
    start.start.adopt_graceful = b & 64;
    start.start.adopt_restart = b & 128;
    start.start.epoch_started = b & 32 ? start.start.epoch_seen : 0;
    lease_init(&w->lease, &w->config);
    step(w, &start);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct input in;
    static struct world w;

    in = (struct input){.data = data, .size = size};
    memset(&w, 0, sizeof w);
    scenario_export_reset();
    if (setjmp(assert_trap_escape) != 0) {
        fprintf(stderr, "the core's own invariant does not hold: %s\n", assert_trap_text);
        printf("# found by a fuzzer: %s\n", assert_trap_text);
        scenario_export_print(0);
        fflush(stdout);
        abort();
    }
    configure(&w, &in);
    start_core(&w, &in);
    for (unsigned i = 0; i < EVENTS_MAX && in.at < in.size && !w.lease.exited; i++) {
        struct lease_event e;

        pass_time(&w, &in);
        next_event(&w, &in, &e);
        step(&w, &e);
    }
    return 0;
}
