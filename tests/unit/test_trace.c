/*
 * Every event, command and state survives printing and parsing. They are random: the seed is printed and
 * may be given as the first argument.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "lease/trace/fields.h"
#include "lease/trace/trace.h"

#define ROUNDS 20000

static uint64_t seed, random_state;
static char text[TRACE_EVENT_MAX], reprinted[TRACE_EVENT_MAX];

[[noreturn]] void lease_assert_failed(const char *expression, const char *file, int line)
{
    fprintf(stderr, "%s:%d: %s\n", file, line, expression);
    abort();
}

static uint64_t random_u64(void) /* xorshift */
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    random_state ^= random_state << 17;
    return random_state;
}

/* Zero, small, round, or anything. */
static uint64_t random_number(void)
{
    switch (random_u64() % 4) {
    case 0: return 0;
    case 1: return random_u64() % 100;
    case 2: return random_u64() % 100000 * 1000000;
    default: return random_u64();
    }
}

static unsigned random_below(unsigned n)
{
    return (unsigned)(random_u64() % n);
}

static void random_name(char *to)
{
    size_t length = random_below(LEASE_NAME_MAX + 1);

    for (size_t i = 0; i < length; i++)
        to[i] = (char)(1 + random_below(255));
}

static void random_nonce(uint8_t *to)
{
    size_t length = random_below(LEASE_NONCE_SIZE + 1);

    for (size_t i = 0; i < length; i++)
        to[i] = (uint8_t)random_u64();
}

static void random_version(struct lease_version *v)
{
    v->epoch = random_number();
    v->counter = random_number();
    random_nonce(v->nonce.bytes);
}

static void random_row(struct lease_row *r)
{
    random_version(&r->version);
    r->ttl_ms = (uint32_t)random_number();
    r->state = random_below(3);
    random_name(r->holder);
    random_name(r->target);
    r->epoch_table = random_number();
    r->hold_ms = (uint32_t)random_number();
    r->hold_request = random_number();
    r->marked = random_below(2);
    r->pulse_ttl_ms = (uint32_t)random_number();
    r->pulse = random_number();
}

static void random_start(struct lease_event *e)
{
    e->start = (struct lease_saved_state){.epoch_seen = random_number(),
                                          .epoch_started = random_number(),
                                          .epoch = random_number(),
                                          .remaining_ns = random_number(),
                                          .mid_promote = random_below(2),
                                          .fencing = random_below(2),
                                          .rebooted = random_below(2)};
    random_nonce(e->start.nonce.bytes);
    random_nonce(e->start.next.bytes);
    random_nonce(e->start.incarnation.bytes);
    e->start.unrecorded = random_below(2);
    e->start.adopt = random_below(2);
    e->start.adopt_graceful = random_below(2);
    e->start.adopt_restart = random_below(2);
}

static void random_probe(struct lease_event *e)
{
    e->probe.id = (uint32_t)random_number();
    e->probe.endpoint = (uint32_t)random_number();
    e->probe.ok = random_below(2);
    e->probe.instance = random_number();
    e->probe.view = random_number();
    e->probe.size = (uint32_t)random_number();
    e->probe.remembered = random_below(2);
}

static void random_members(struct trace_event *t, struct lease_event *e)
{
    e->members.list = t->members;
    e->members.count = random_below(4);
    for (size_t i = 0; i < e->members.count; i++) {
        struct lease_member *m = &t->members[i];

        m->name[0] = 'm'; /* a member needs a name */
        random_name(m->name + 1 - (m->name[1] != 0));
        random_nonce(m->incarnation.bytes);
        m->heartbeat = random_number();
        m->epoch_seen = random_number();
        m->priority = (uint32_t)random_number();
        m->drifted = random_below(2);
        m->cannot_claim = random_below(2);
        m->differs = random_below(2);
        m->reads_pulse = random_below(2);
        m->name[0] = 'm';
        m->name[LEASE_NAME_MAX] = '\0';
    }
}

static void random_settings(struct lease_event *e)
{
    e->settings.priority = (uint32_t)random_number();
    e->settings.max_restarts = (uint32_t)random_number();
    e->settings.max_check_failures = (uint32_t)random_number();
    e->settings.restart_window_ns = random_number();
    e->settings.start_timeout_ns = random_number();
    e->settings.stop_timeout_ns = random_number();
    e->settings.stall_timeout_ns = random_number();
    e->settings.has_health_url = random_below(2);
    e->settings.address_only = random_below(2);
    e->settings.require_match = random_below(2);
}

static void random_endpoints(struct lease_event *e)
{
    e->endpoints.count = (uint32_t)random_number();
    e->endpoints.kept = (uint32_t)random_number();
    e->endpoints.indexes = random_number();
}

static void random_read(struct lease_event *e)
{
    e->read.op = (uint32_t)random_number();
    e->read.result = random_below(5);
    e->read.non_primary = random_below(2);
    e->read.instance = random_number();
    e->read.instance_up_ns = random_number();
    random_row(&e->read.row);
}

static void random_event(struct trace_event *t)
{
    struct lease_event *e = &t->event;

    memset(t, 0, sizeof *t);
    e->type = random_below(LEASE_EVENT_QUEUE + 1);
    e->now.fast_ns = random_number();
    e->now.slow_ns = random_below(2) ? e->now.fast_ns : random_number() + 1;
    random_nonce(e->entropy);
    switch (e->type) {
    case LEASE_EVENT_START: random_start(e); break;
    case LEASE_EVENT_READ: random_read(e); break;
    case LEASE_EVENT_WRITE:
        e->write.op = (uint32_t)random_number();
        e->write.result = random_below(5);
        e->write.denied = random_below(2);
        break;
    case LEASE_EVENT_PROBE: random_probe(e); break;
    case LEASE_EVENT_HOOK:
        e->hook.id = (uint32_t)random_number();
        e->hook.result = random_below(4);
        break;
    case LEASE_EVENT_GUARDIAN:
        e->guardian.kind = random_below(4);
        e->guardian.epoch = random_number();
        break;
    case LEASE_EVENT_SAVED:
        e->saved.id = (uint32_t)random_number();
        e->saved.ok = random_below(2);
        break;
    case LEASE_EVENT_MEMBERS: random_members(t, e); break;
    case LEASE_EVENT_REQUEST:
        e->request.kind = random_below(4);
        e->request.id = random_number();
        e->request.reason = random_below(LEASE_REASONS);
        e->request.hold_ns = random_number();
        random_name(e->request.target);
        break;
    case LEASE_EVENT_FITNESS:
        e->fitness.fit = random_below(2);
        e->fitness.cannot_start = random_below(2);
        e->fitness.cannot_claim = random_below(2);
        e->fitness.address_lost = random_below(2);
        e->fitness.tracked_down = random_below(2);
        e->fitness.upgrading = random_below(2);
        break;
    case LEASE_EVENT_SYNC:
        e->sync.id = (uint32_t)random_number();
        e->sync.ok = random_below(2);
        random_name(e->sync.preferred[random_below(LEASE_PREFERRED_MAX)]);
        break;
    case LEASE_EVENT_SETTINGS: random_settings(e); break;
    case LEASE_EVENT_ENDPOINTS: random_endpoints(e); break;
    case LEASE_EVENT_HEALTH:
        e->health.epoch = random_below(100);
        e->health.healthy = random_below(2);
        break;
    case LEASE_EVENT_PART_ENDED:
        e->ended.parts_left = random_below(2);
        e->ended.dead = random_below(2);
        e->ended.requested = random_below(2);
        e->ended.upgrading = random_below(2);
        e->ended.finished = random_below(2);
        break;
    case LEASE_EVENT_QUEUE: e->queue.ahead = (uint32_t)random_number(); break;
    case LEASE_EVENT_TICK:
    case LEASE_EVENT_HOST_STAYS:
    case LEASE_EVENT_SHUTDOWN: break;
    }
    if (e->now.fast_ns == 0)
        e->now.slow_ns = 0; /* at time zero both are */
}

static void test_events_round_trip(void **state)
{
    static struct trace_event t, parsed;
    struct trace_error error;

    (void)state;
    for (unsigned i = 0; i < ROUNDS; i++) {
        random_event(&t);
        assert_true(trace_event_print(&t.event, text, sizeof text) > 0);
        if (trace_event_parse(text, &parsed, &error) < 0)
            fail_msg("column %zu: %s: %s", error.column, error.what, text);
        if (t.event.type == LEASE_EVENT_MEMBERS)
            parsed.event.members.list = t.event.members.list; /* the same list elsewhere */
        assert_memory_equal(&parsed, &t, sizeof t);
        parsed.event.members.list =
            t.event.type == LEASE_EVENT_MEMBERS ? parsed.members : parsed.event.members.list;
        assert_true(trace_event_print(&parsed.event, reprinted, sizeof reprinted) > 0);
        assert_string_equal(text, reprinted);
    }
}

static void random_command(struct lease_command *c)
{
    memset(c, 0, sizeof *c);
    c->type = random_below(LEASE_COMMAND_EXIT + 1);
    switch (c->type) {
    case LEASE_COMMAND_READ:
        c->read.op = (uint32_t)random_number();
        c->read.causal = random_below(2);
        c->read.controller_endpoint = random_below(2);
        break;
    case LEASE_COMMAND_WRITE:
        c->write.op = (uint32_t)random_number();
        c->write.kind = random_below(5);
        random_version(&c->write.expected);
        random_row(&c->write.wanted);
        break;
    case LEASE_COMMAND_CANCEL: c->cancel.op = (uint32_t)random_number(); break;
    case LEASE_COMMAND_HOOK:
        c->hook.id = (uint32_t)random_number();
        c->hook.hook = random_below(3);
        c->hook.budget_ns = random_number();
        c->hook.epoch = random_number();
        random_nonce(c->hook.nonce.bytes);
        c->hook.reason = random_below(LEASE_REASONS);
        random_name(c->hook.previous);
        break;
    case LEASE_COMMAND_HOOK_KILL: c->hook_kill.id = (uint32_t)random_number(); break;
    case LEASE_COMMAND_ARM:
    case LEASE_COMMAND_EXTEND:
    case LEASE_COMMAND_FENCE:
    case LEASE_COMMAND_DISARM:
        c->guardian.epoch = random_number();
        c->guardian.deadline_ns = random_number();
        random_nonce(c->guardian.nonce.bytes);
        break;
    case LEASE_COMMAND_SAVE:
        c->save.id = (uint32_t)random_number();
        c->save.durable = random_below(2);
        c->save.epoch_seen = random_number();
        random_nonce(c->save.nonce.bytes);
        random_nonce(c->save.next.bytes);
        c->save.epoch = random_number();
        c->save.deadline_ns = random_number();
        break;
    case LEASE_COMMAND_NOTE:
        c->note.note = random_below(LEASE_NOTE_LAST + 1);
        c->note.from = random_below(LEASE_ROLES);
        c->note.role = random_below(LEASE_ROLES);
        c->note.reason = random_below(LEASE_REASONS);
        c->note.epoch = random_number();
        break;
    case LEASE_COMMAND_PROBE:
        c->probe.id = (uint32_t)random_number();
        c->probe.endpoints = (uint32_t)random_number();
        c->probe.pulse = random_below(2);
        random_nonce(c->probe.nonce.bytes);
        break;
    case LEASE_COMMAND_EXIT: break;
    }
}

static void test_commands_round_trip(void **state)
{
    struct lease_command c, parsed;
    struct trace_error error;

    (void)state;
    for (unsigned i = 0; i < ROUNDS; i++) {
        random_command(&c);
        assert_true(trace_command_print(&c, text, sizeof text) > 0);
        if (trace_command_parse(text, &parsed, &error) < 0)
            fail_msg("column %zu: %s: %s", error.column, error.what, text);
        assert_memory_equal(&parsed, &c, sizeof c);
    }
}

static void test_states_round_trip(void **state)
{
    static struct lease lease, parsed;
    static char line[TRACE_STATE_MAX];
    struct lease_config config = {.member = "m1", .settings = {.priority = 100}};
    struct trace_error error;

    (void)state;
    lease_timing_defaults(20 * LEASE_NS_PER_S, &config.timing);
    lease_init(&lease, &config);
    for (unsigned i = 0; i < 200; i++) {
        ((uint8_t *)&lease)[random_u64() % sizeof lease] = (uint8_t)random_u64();
        assert_true(trace_state_print(&lease, line, sizeof line) > 0);
        assert_int_equal(trace_state_parse(line, &parsed, &error), 0);
        assert_memory_equal(&parsed, &lease, sizeof lease);
    }
    strcat(line, "00");
    assert_int_equal(trace_state_parse(line, &parsed, &error), -EINVAL);
    assert_int_equal(trace_state_parse("state build=0 size=1 bytes=00", &parsed, &error), -EINVAL);
    assert_string_equal(error.what, "this state is of another build");
    memset(&lease, 0xa5, sizeof lease); /* the longest that there is */
    assert_true(trace_state_print(&lease, line, sizeof line) > 0);
}

static void test_parsed_line_prints_the_same(void **state)
{
    static struct trace_event t;
    struct trace_error error;
    static const char *const lines[] = {
        "tick at=12.5s",
        "tick at=0.000000001s slow=0.000000002s",
        "read at=3s op=5 answer=row instance=7 instance_up=1000s epoch=3 counter=30 nonce=09 ttl_ms=20000 "
        "state=held "
        "holder=m2 epoch_table=3",
        "members at=1s name=m2 heartbeat=4 priority=100 drifted name=m%20 incarnation=0100ff priority=1",
        "request at=1s entropy=01 kind=hold id=3 reason=none hold=600s",
    };

    (void)state;
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        if (trace_event_parse(lines[i], &t, &error) < 0)
            fail_msg("column %zu: %s: %s", error.column, error.what, lines[i]);
        assert_true(trace_event_print(&t.event, text, sizeof text) > 0);
        assert_string_equal(text, lines[i]);
    }
    assert_int_equal(trace_event_print(&t.event, text, 10), -ENOSPC);
}

static void test_bad_line_reports_column_and_error(void **state)
{
    static struct trace_event t;
    struct lease_command c;
    struct trace_error error;
    static const struct {
        const char *line;
        size_t column;
        const char *what;
    } bad[] = {
        {"", 1, "there is no such event"},
        {"elect at=1s", 1, "there is no such event"},
        {"tick at=1", 9, "this is no value for the field"},
        {"tick at=1s op=3", 12, "there is no such field here"},
        {"read at=1s op=4294967296", 15, "this is no value for the field"},
        {"read at=1s answer=maybe", 19, "this is no value for the field"},
        {"read at=1s op", 12, "this field needs a value"},
        {"read at=1s non_primary=1", 23, "this field stands alone, without a value"},
        {"read at=1s nonce=0", 18, "this is no value for the field"},
        {"read at=1s holder=", 19, "this is no value for the field"},
        {"read at=1s holder=a%0", 19, "this is no value for the field"},
        {"read at=1s holder=a%00", 19, "this is no value for the field"},
        {"start at=1s remaining=18446744074s", 23, "this is no value for the field"},
        {"start at=1s remaining=1.0000000001s", 23, "this is no value for the field"},
        {"members at=1s heartbeat=3", 15, "a member begins with its name"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(trace_event_parse(bad[i].line, &t, &error), -EINVAL);
        assert_string_equal(error.what, bad[i].what);
        assert_int_equal(error.column, bad[i].column);
    }
    assert_int_equal(trace_command_parse("WRITE op=1 kind=renew", &c, &error), -EINVAL);
    assert_int_equal(trace_command_parse("WRITE op=1 kind=renew if epoch=1", &c, &error), -EINVAL);
    assert_string_equal(error.what, "a write says \"then\" what it sets");
}

static void assert_name_count(const char *const *names, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        assert_non_null(names[i]);
    assert_null(names[count]);
}

static void test_every_enum_value_has_a_name(void **state)
{
    (void)state;
    assert_name_count(lease_reason_names, LEASE_REASONS);
    assert_name_count(lease_role_names, LEASE_ROLES);
    assert_name_count(lease_result_names, LEASE_RESULT_UNKNOWN + 1);
    assert_name_count(lease_write_names, LEASE_WRITE_RELEASE + 1);
    assert_name_count(lease_note_names, LEASE_NOTE_LAST + 1);
    for (unsigned i = 0; i < LEASE_STATUSES; i++)
        assert_non_null(lease_status_text(i));
    for (unsigned i = 0; i <= LEASE_NOTE_LAST; i++) {
        struct lease_command c = {.type = LEASE_COMMAND_NOTE, .note = {.note = i}};
        char expected[64];

        snprintf(expected, sizeof expected, "NOTE note=%s ", lease_note_name(i));
        assert_true(trace_command_print(&c, text, sizeof text) > 0);
        assert_memory_equal(text, expected, strlen(expected));
    }
}

int main(int argc, char *argv[])
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_events_round_trip),
        cmocka_unit_test(test_commands_round_trip),
        cmocka_unit_test(test_states_round_trip),
        cmocka_unit_test(test_parsed_line_prints_the_same),
        cmocka_unit_test(test_bad_line_reports_column_and_error),
        cmocka_unit_test(test_every_enum_value_has_a_name),
    };

    seed = argc > 1 ? strtoull(argv[1], NULL, 10) : (uint64_t)time(NULL);
    random_state = seed | 1;
    printf("seed %llu\n", (unsigned long long)seed);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
