#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "world.h"

[[noreturn]] void lease_assert_failed(const char *expression, const char *file, int line)
{
    fprintf(stderr, "%s:%d: the core's own invariant does not hold: %s\n", file, line, expression);
    abort();
}

void feed(struct world *w, struct lease_event *e)
{
    struct lease copy = w->lease;
    struct lease_commands copy_commands;

    e->now = w->now;
    memset(e->entropy, ++w->seed, sizeof e->entropy);
    lease_step(&w->lease, e, &w->out);
    /* Same state and same event: same commands and same state. */
    lease_step(&copy, e, &copy_commands);
    assert_int_equal(w->out.count, copy_commands.count);
    assert_memory_equal(w->out.list, copy_commands.list, copy_commands.count * sizeof copy_commands.list[0]);
    assert_memory_equal(&w->lease, &copy, sizeof copy);
    for (size_t i = 0; i < w->out.count; i++) {
        struct lease_command *c = &w->out.list[i];

        switch (c->type) {
        case LEASE_COMMAND_WRITE:
            w->write = *c;
            w->writes++;
            w->releases += c->write.kind == LEASE_WRITE_RELEASE;
            break;
        case LEASE_COMMAND_READ: w->read = *c; break;
        case LEASE_COMMAND_HOOK:
            w->hook = *c;
            w->promotes += c->hook.hook == LEASE_HOOK_PROMOTE;
            break;
        case LEASE_COMMAND_SAVE: w->save = *c; break;
        case LEASE_COMMAND_ARM:
        case LEASE_COMMAND_EXTEND: w->guardian = *c; break;
        case LEASE_COMMAND_FENCE:
            w->guardian = *c;
            w->fences++;
            break;
        case LEASE_COMMAND_EXIT: w->exits++; break;
        case LEASE_COMMAND_PROBE:
        case LEASE_COMMAND_CANCEL:
        case LEASE_COMMAND_HOOK_KILL:
        case LEASE_COMMAND_DISARM:
        case LEASE_COMMAND_NOTE: break;
        }
    }
}

void tick(struct world *w, uint64_t ns)
{
    struct lease_event e = {.type = LEASE_EVENT_TICK};

    w->now.fast_ns += ns;
    w->now.slow_ns += ns;
    feed(w, &e);
}

void answer_read(struct world *w, enum lease_result answer)
{
    struct lease_event e = {.type = LEASE_EVENT_READ};

    assert_true(w->lease.op.id != 0 && !w->lease.op.is_write);
    e.read.op = w->lease.op.id;
    e.read.result = answer;
    e.read.instance = 7;
    e.read.instance_up_ns = 1000 * S;
    e.read.row = w->row;
    feed(w, &e);
}

void answer_read_of_new_server(struct world *w)
{
    struct lease_event e = {.type = LEASE_EVENT_READ};

    e.read.op = w->lease.op.id;
    e.read.result = LEASE_RESULT_OK;
    e.read.instance = 8;
    e.read.row = w->row;
    feed(w, &e);
}

void answer_write(struct world *w, enum lease_result answer)
{
    struct lease_event e = {.type = LEASE_EVENT_WRITE};

    assert_true(w->lease.op.id != 0 && w->lease.op.is_write);
    e.write.op = w->lease.op.id;
    e.write.result = answer;
    if (answer == LEASE_RESULT_OK) {
        w->row = w->lease.op.wanted;
        w->row.epoch_table = w->row.version.epoch;
    }
    feed(w, &e);
}

void end_hook(struct world *w, enum lease_hook_result result)
{
    struct lease_event e = {.type = LEASE_EVENT_HOOK};

    assert_true(w->lease.hook.id != 0);
    e.hook.id = w->lease.hook.id;
    e.hook.result = result;
    feed(w, &e);
}

void feed_guardian_event(struct world *w, enum lease_guardian_event kind)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN};

    e.guardian.kind = kind;
    e.guardian.epoch = w->lease.guardian.epoch;
    feed(w, &e);
}

void confirm_save(struct world *w)
{
    struct lease_event e = {.type = LEASE_EVENT_SAVED, .saved = {.id = w->lease.save.id, .ok = true}};

    assert_true(w->lease.save.id != 0);
    feed(w, &e);
}

void start_sidecar(struct world *w, const struct lease_saved_state *saved_state)
{
    struct lease_config config = {
        .member = "m1",
        .settings = {
            .priority = 100, .max_restarts = 1, .max_check_failures = 2, .restart_window_ns = 600 * S}};
    struct lease_event e = {.type = LEASE_EVENT_START};

    lease_timing_defaults(20 * S, &config.timing);
    memset(w, 0, sizeof *w);
    w->now = (struct lease_now){.fast_ns = 1 * S, .slow_ns = 1 * S};
    w->row.ttl_ms = 20000;
    lease_init(&w->lease, &config);
    if (saved_state)
        e.start = *saved_state;
    feed(w, &e);
}

void boot_with_row(struct world *w, const struct lease_row *row)
{
    struct lease_row own_row = *row;

    start_sidecar(w, NULL);
    w->row = own_row;
    feed_guardian_event(w, LEASE_GUARDIAN_UP);
    answer_read(w, LEASE_RESULT_OK);
    end_hook(w, LEASE_HOOK_DONE);
    end_hook(w, LEASE_HOOK_STOPPED);
}

void start_as_leader(struct world *w)
{
    boot_with_row(w, &(struct lease_row){.ttl_ms = 20000});
    assert_int_equal(w->lease.role, LEASE_ACQUIRING);
    answer_write(w, LEASE_RESULT_OK);
    confirm_save(w);
    answer_read(w, LEASE_RESULT_OK);
    assert_int_equal(w->lease.role, LEASE_PROMOTING);
    end_hook(w, LEASE_HOOK_DONE);
    assert_int_equal(w->lease.role, LEASE_LEADER);
}

void answer_follower(struct world *w)
{
    if (w->lease.op.id != 0 && !w->lease.op.is_write)
        answer_read(w, LEASE_RESULT_OK);
    if (w->lease.hook.id != 0)
        end_hook(w, LEASE_HOOK_STOPPED);
}

void run_follower(struct world *w, uint64_t ns)
{
    uint64_t until = w->now.fast_ns + ns;

    while (w->lease.role == LEASE_FOLLOWER && w->now.fast_ns < until) {
        tick(w, 100 * MS);
        answer_follower(w);
    }
}

struct lease_row held_row(uint64_t epoch, uint64_t counter)
{
    struct lease_row row = {.version = {.epoch = epoch, .counter = counter, .nonce = {{9}}},
                            .ttl_ms = 20000,
                            .state = LEASE_ROW_HELD,
                            .holder = "m2",
                            .epoch_table = epoch};

    return row;
}
