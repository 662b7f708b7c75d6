/*
 * Tests the checkers. Each must fire in a minimal world that breaks its rule, and stay silent in a world that
 * keeps it. The search detects L1 and STUCK, so their tests run a search.
 */
#include <stdio.h>
#include <stdlib.h>

#include "search.h"

#define MEMORY_BYTES (UINT64_C(64) << 20)

static void start_controller(struct world *w, unsigned host, uint64_t epoch)
{
    w->hosts[host].controller = (struct controller){.alive = true, .ours = true, .epoch = epoch};
    check_start(w, host);
}

static void exercise_s1(struct world *w, bool broken)
{
    start_controller(w, 0, 1);
    w->hosts[0].controller.alive = broken;
    start_controller(w, 1, 2);
}

static void exercise_s2(struct world *w, bool broken)
{
    start_controller(w, 0, 5);
    w->hosts[0].controller.alive = false;
    start_controller(w, 1, broken ? 5 : 6);
}

static void exercise_s4(struct world *w, bool broken)
{
    struct lease_command c = {.type = LEASE_COMMAND_WRITE, .write = {.kind = LEASE_WRITE_RELEASE}};

    start_controller(w, 0, 1);
    w->hosts[0].controller.alive = broken;
    check_command(w, 0, &c);
}

static void exercise_s4_during_start(struct world *w, bool broken)
{
    struct lease_command c = {.type = LEASE_COMMAND_WRITE, .write = {.kind = LEASE_WRITE_RELEASE}};

    w->hosts[0].promote = (struct promote){.state = broken ? PROMOTE_RUNNING : PROMOTE_NONE, .epoch = 1};
    check_command(w, 0, &c);
}

static void run_promote(struct world *w, uint64_t epoch, uint64_t shown)
{
    struct lease_command c = {.type = LEASE_COMMAND_HOOK,
                              .hook = {.hook = LEASE_HOOK_PROMOTE, .epoch = epoch}};

    w->hosts[0].shown_epoch = shown;
    check_command(w, 0, &c);
}

static void exercise_s5(struct world *w, bool broken)
{
    run_promote(w, 1, 1);
    run_promote(w, broken ? 1 : 2, broken ? 1 : 2);
}

static void exercise_s5_demote(struct world *w, bool broken)
{
    struct lease_command c = {.type = LEASE_COMMAND_HOOK, .hook = {.hook = LEASE_HOOK_DEMOTE, .epoch = 1}};

    w->leases[0].role = LEASE_DEMOTING;
    w->leases[0].reason = LEASE_REASON_DEADLINE;
    check_command(w, 0, &c);
    if (!broken)
        run_promote(w, 2, 2); /* another term as leader */
    check_command(w, 0, &c);
}

static void exercise_r3(struct world *w, bool broken)
{
    struct lease_command c = {.type = LEASE_COMMAND_WRITE, .write = {.kind = LEASE_WRITE_ACQUIRE}};

    w->late[0] = (struct late_write){.used = true, .kind = LEASE_WRITE_ACQUIRE, .expected = w->head.version};
    w->late[0].wanted.version.nonce.bytes[0] = 1;
    c.write.wanted.version.nonce.bytes[0] = broken ? 2 : 1;
    check_command(w, 0, &c);
}

static void exercise_r9(struct world *w, bool broken)
{
    run_promote(w, 2, broken ? 1 : 2);
}

/* Corrupts the role in the real core. The core's own invariant must end the step. */
static void exercise_core_assertion(struct world *w, bool broken)
{
    if (broken) {
        w->leases[0].role = LEASE_LEADER;
        w->leases[0].deadline_ns = w->hosts[0].fast_ns + 1000 * TICK_NS;
        w->leases[0].started = true;
    }
    world_act(w, (struct action){.move = MOVE_EXECUTE});
}

static void search_all(const struct world *w)
{
    struct search_result r;

    search_run(w, MEMORY_BYTES, false, &r);
    free(r.path);
}

/* A guardian that misses the death of its sidecar blocks the next sidecar forever. */
static void block_next_sidecar(struct world *w)
{
    struct host *h = &w->hosts[0];

    member_exit(w, 0);
    machine_clear_page(w, 0);
    h->guardian = (struct guardian){.alive = true};
}

static void exercise_l1(struct world *w, bool broken)
{
    if (broken)
        block_next_sidecar(w);
    search_all(w);
}

static void exercise_l6(struct world *w, bool broken)
{
    w->head.stopped = true;
    w->head.state = LEASE_ROW_HELD;
    w->head.version = (struct lease_version){.epoch = 1, .counter = 1, .nonce = {{0xaa}}};
    strcpy(w->head.holder, broken ? "m2" : "m1");
    search_all(w);
}

static void exercise_stuck(struct world *w, bool broken)
{
    if (broken) {
        block_next_sidecar(w);
        w->hosts[0].restarts_at_once = true; /* and time waits for it */
    }
    search_all(w);
}

static void exercise_l2(struct world *w, bool broken)
{
    struct lease_command c = {
        .type = LEASE_COMMAND_NOTE,
        .note = {.note = LEASE_NOTE_ROLE, .from = LEASE_LEADER, .role = LEASE_DEMOTING}};

    c.note.reason = broken ? LEASE_REASON_DEADLINE : LEASE_REASON_STEP_DOWN;
    check_command(w, 0, &c);
}

static void exercise_reach(struct world *w, bool broken)
{
    if (broken)
        w->leases[0].config.settings.stall_timeout_ns = 0;
    w->cluster.stalled = true;
    search_all(w);
}

unsigned selftest_run(void)
{
    static const struct spec two_hosts = {
        .name = "both", .hosts = 2, .survives = true, .fast = {1000, 1000}, .slow = {1000, 1000}};
    static const struct spec one_host = {.name = "alone", .hosts = 1, .fast = {1000}, .slow = {1000}};
    static const struct spec with_leader = {
        .name = "led", .hosts = 1, .nodes = 1, .starts_with_leader = true, .fast = {1000}, .slow = {1000}};
    static const struct {
        enum rule rule;
        const char *what;
        void (*test)(struct world *, bool);
        const struct spec *in;
    } tests[] = {
        {RULE_S1, "two act at once", exercise_s1, &two_hosts},
        {RULE_S2, "an epoch is started twice", exercise_s2, &two_hosts},
        {RULE_S4, "a release before the stop", exercise_s4, &two_hosts},
        {RULE_S4, "a release while a start is under way", exercise_s4_during_start, &two_hosts},
        {RULE_S5, "promote twice", exercise_s5, &two_hosts},
        {RULE_S5, "demote twice", exercise_s5_demote, &two_hosts},
        {RULE_R3, "a second nonce", exercise_r3, &two_hosts},
        {RULE_R9, "an epoch that was not shown", exercise_r9, &two_hosts},
        {RULE_L1, "no member ever leads", exercise_l1, &one_host},
        {RULE_L2, "a leader stops", exercise_l2, &two_hosts},
        {RULE_L6, "a stop is never confirmed", exercise_l6, &one_host},
        {RULE_REACH, "no pulse extends a lease", exercise_reach, &with_leader},
        {RULE_STUCK, "nothing can happen", exercise_stuck, &one_host},
        {RULE_CORE, "an assertion", exercise_core_assertion, &two_hosts},
    };
    static struct world w;
    unsigned failures = 0, tested = 0;

    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
        bool failed[2];

        for (unsigned broken = 0; broken < 2; broken++) {
            memset(&verdict, 0, sizeof verdict);
            spec = tests[i].in;
            world_init(&w);
            tests[i].test(&w, broken);
            failed[broken] = verdict.failed && (!broken || verdict.rule == tests[i].rule);
        }
        bool good = failed[1] && !failed[0];

        printf("%s %-5s %s: %s\n", good ? "ok  " : "FAIL", check_rule_name(tests[i].rule), tests[i].what,
               !failed[1]  ? "does not fire where its rule is broken"
               : failed[0] ? "fires where its rule is kept"
                           : "fires, and only where its rule is broken");
        failures += !good;
        tested |= 1u << tests[i].rule;
    }
    if (tested != (1u << RULES) - 1) {
        printf("FAIL a rule has no test here\n");
        failures++;
    }
    return failures;
}
