/*
 * Exports a failing run as a scenario of one member: the events that its core got since the sidecar last
 * started.
 *
 * Polls, ticks and renewals are dropped if the important commands (roles, hooks, claims, notes) stay the same
 * without them. Statements and hooks are then renumbered, so the scenario runs without edits.
 */
#include "scenario_export.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "assert_trap.h"
#include "lease/trace/trace.h"

#define STEPS_MAX UINT64_C(40000000) /* limit for shrinking the scenario */

struct recorded_event {
    struct lease_event event;
    struct lease_member members[SCENARIO_EXPORT_HOSTS_MAX];
    bool dropped;
};

static struct {
    struct recorded_event *list;
    size_t count, size;
    struct lease_config config;
} recordings[SCENARIO_EXPORT_HOSTS_MAX];
static uint64_t steps;

void scenario_export_reset(void)
{
    for (unsigned i = 0; i < SCENARIO_EXPORT_HOSTS_MAX; i++) {
        free(recordings[i].list);
        recordings[i].list = NULL;
        recordings[i].count = recordings[i].size = 0;
    }
}

void scenario_export_record(unsigned host, const struct lease_config *config, const struct lease_event *e)
{
    if (e->type == LEASE_EVENT_START) {
        recordings[host].count = 0;
        recordings[host].config = *config;
    }
    if (recordings[host].count == recordings[host].size) {
        recordings[host].size = recordings[host].size ? 2 * recordings[host].size : 256;
        recordings[host].list =
            realloc(recordings[host].list, recordings[host].size * sizeof *recordings[host].list);
        if (!recordings[host].list)
            abort();
    }
    struct recorded_event *t = &recordings[host].list[recordings[host].count++];

    t->event = *e;
    t->dropped = false;
    if (e->type == LEASE_EVENT_MEMBERS)
        memcpy(t->members, e->members.list, e->members.count * sizeof *t->members);
}

void scenario_export_clone(unsigned from, unsigned to)
{
    size_t size = recordings[from].size * sizeof *recordings[from].list;

    free(recordings[to].list);
    recordings[to] = recordings[from];
    recordings[to].list = malloc(size);
    if (!recordings[to].list)
        abort();
    memcpy(recordings[to].list, recordings[from].list, size);
}

/* ------------------------------------------------------------------ playing */

static void mix(uint64_t *digest, uint64_t value)
{
    *digest = (*digest ^ value) * UINT64_C(0x100000001b3);
    *digest ^= *digest >> 29;
}

/* Adds the command to the digest if it is important. */
static void digest_command(uint64_t *digest, const struct lease_command *c)
{
    bool renewal = c->type == LEASE_COMMAND_WRITE && c->write.kind == LEASE_WRITE_RENEW;
    bool check = c->type == LEASE_COMMAND_HOOK && c->hook.hook == LEASE_HOOK_CHECK;

    if (c->type == LEASE_COMMAND_READ || c->type == LEASE_COMMAND_EXTEND || c->type == LEASE_COMMAND_CANCEL ||
        (c->type == LEASE_COMMAND_SAVE && !c->save.durable) || renewal || check)
        return;
    mix(digest, (uint64_t)c->type + 1);
    if (c->type == LEASE_COMMAND_WRITE) {
        mix(digest, c->write.kind);
        mix(digest, c->write.wanted.version.epoch);
    } else if (c->type == LEASE_COMMAND_HOOK) {
        mix(digest, c->hook.hook);
        mix(digest, c->hook.epoch);
    } else if (c->type == LEASE_COMMAND_NOTE) {
        mix(digest, (uint64_t)c->note.note << 16 | (uint64_t)c->note.from << 8 | c->note.role);
        mix(digest, (uint64_t)c->note.reason << 48 | c->note.epoch);
    }
}

/* Corrects the event's ids after earlier events were dropped. */
static void renumber(const struct lease *l, struct lease_event *e)
{
    switch (e->type) {
    case LEASE_EVENT_READ: e->read.op = l->op.is_write ? 0 : l->op.id; break;
    case LEASE_EVENT_WRITE: e->write.op = l->op.is_write ? l->op.id : 0; break;
    case LEASE_EVENT_HOOK: e->hook.id = l->hook.id; break;
    case LEASE_EVENT_SAVED: e->saved.id = l->save.id; break;
    case LEASE_EVENT_PROBE: e->probe.id = l->probe.id; break;
    case LEASE_EVENT_SYNC: e->sync.id = e->sync.id != 0 ? l->sync.id : 0; break;
    case LEASE_EVENT_START:
    case LEASE_EVENT_TICK:
    case LEASE_EVENT_GUARDIAN:
    case LEASE_EVENT_MEMBERS:
    case LEASE_EVENT_REQUEST:
    case LEASE_EVENT_FITNESS:
    case LEASE_EVENT_SETTINGS:
    case LEASE_EVENT_ENDPOINTS:
    case LEASE_EVENT_HEALTH:
    case LEASE_EVENT_PART_ENDED:
    case LEASE_EVENT_HOST_STAYS:
    case LEASE_EVENT_QUEUE:
    case LEASE_EVENT_SHUTDOWN: break;
    }
}

/* Answers to cancelled operations change nothing, and renumber() cannot find an id for them. */
static bool stale(const struct lease *l, const struct lease_event *e)
{
    return (e->type == LEASE_EVENT_READ && e->read.op != l->op.id) ||
           (e->type == LEASE_EVENT_PROBE && e->probe.id != l->probe.id) ||
           (e->type == LEASE_EVENT_WRITE && e->write.op != l->op.id) ||
           (e->type == LEASE_EVENT_HOOK && e->hook.id != l->hook.id) ||
           (e->type == LEASE_EVENT_SAVED && e->saved.id != l->save.id);
}

static void print_event(const struct lease_event *e)
{
    static char text[TRACE_EVENT_MAX];

    if (trace_event_print(e, text, sizeof text) > 0)
        printf("event %s\n", text);
}

/* Plays the remaining events once. Returns the digest of the important commands. */
static uint64_t play(unsigned host, bool original, bool print)
{
    static struct lease lease;
    static struct lease_commands commands;
    static volatile size_t i;
    static volatile uint64_t digest;

    digest = UINT64_C(0xcbf29ce484222325);
    lease_init(&lease, &recordings[host].config);
    if (setjmp(assert_trap_escape) != 0) {
        digest ^= 1; /* an assertion of the core ends it */
        return digest;
    }
    for (i = 0; i < recordings[host].count; i++) {
        struct recorded_event *t = &recordings[host].list[i];
        struct lease_event e = t->event;
        uint64_t sum = digest;

        if (t->dropped)
            continue;
        if (e.type == LEASE_EVENT_MEMBERS)
            e.members.list = t->members;
        if (original)
            t->dropped = stale(&lease, &e);
        else
            renumber(&lease, &e);
        if (print)
            print_event(&e);
        steps++;
        lease_step(&lease, &e, &commands);
        for (size_t k = 0; k < commands.count; k++)
            digest_command(&sum, &commands.list[k]);
        digest = sum;
        if (lease.exited)
            break;
    }
    return digest;
}

static void shrink(unsigned host, uint64_t wanted_digest)
{
    struct recorded_event *list = recordings[host].list;
    size_t count = recordings[host].count, width = 1;

    while (width * 4 < count)
        width *= 2;
    for (; width > 0; width /= 2)
        for (size_t from = 1; from < count && steps < STEPS_MAX; from += width) {
            static bool before[1 << 20];
            size_t to = from + width < count ? from + width : count;
            bool any = false;

            if (to - from > sizeof before)
                continue;
            for (size_t i = from; i < to; i++) {
                before[i - from] = list[i].dropped;
                any |= !list[i].dropped;
                list[i].dropped = true;
            }
            if (any && play(host, false, false) == wanted_digest)
                continue;
            for (size_t i = from; i < to; i++)
                list[i].dropped = before[i - from];
        }
}

void scenario_export_print(unsigned host)
{
    char text[TRACE_LINE_MAX];

    if (recordings[host].count == 0)
        return;
    steps = 0;
    uint64_t wanted_digest = play(host, true, false);

    shrink(host, wanted_digest);
    if (trace_config_print(&recordings[host].config, text, sizeof text) > 0)
        printf("%s\n", text);
    play(host, false, true);
}
