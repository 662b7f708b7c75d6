/*
 * Tests the checkers. Each must fire in a minimal world that breaks its rule, and stay silent in a world that
 * keeps it. A checker that cannot fail proves nothing.
 */
#include <stdio.h>

#include "check.h"
#include "files.h"

static struct world world;
static struct check check;

static struct world *new_world(unsigned rule)
{
    struct options o;

    options_of_seed(1, profile_find(rule >= RULE_F1 && rule <= RULE_F9 ? "files" : "calm"), 0, &o);
    o.members = 3;
    o.without_sync = 0;
    world_deinit(&world);
    world_init(&world, &o, false);
    check_init(&check, NULL);
    world.check = &check;
    return &world;
}

static void start_controller(struct world *w, unsigned host, uint64_t epoch)
{
    w->hosts[host].controller.alive = true;
    w->hosts[host].controller.ours = true;
    w->hosts[host].controller.epoch = epoch;
    check_start(w, &w->hosts[host]);
}

static void exercise_s1(struct world *w, bool broken)
{
    start_controller(w, 0, 1);
    if (!broken)
        w->hosts[0].controller.alive = false;
    start_controller(w, 1, 2);
}

static void exercise_s2(struct world *w, bool broken)
{
    start_controller(w, 0, 5);
    w->hosts[0].controller.alive = false;
    start_controller(w, 1, broken ? 5 : 6);
}

static void exercise_s3(struct world *w, bool broken)
{
    struct lease_row row = {.version = {.epoch = 4, .counter = 1}};
    struct statement work = {.guarded = true, .epoch = broken ? 3 : 4};

    database_append(w, &row, true, true);
    check_guarded_commit(w, &work);
}

static void exercise_s4(struct world *w, bool broken)
{
    struct lease_command c = {.type = LEASE_COMMAND_WRITE, .write = {.kind = LEASE_WRITE_RELEASE}};

    start_controller(w, 0, 1);
    w->hosts[0].controller.alive = broken;
    check_write(w, &w->hosts[0], &c);
}

static void exercise_s5(struct world *w, bool broken)
{
    struct lease_command c = {.type = LEASE_COMMAND_HOOK, .hook = {.hook = LEASE_HOOK_PROMOTE, .epoch = 1}};

    check_hook(w, &w->hosts[0], &c);
    c.hook.epoch = broken ? 1 : 2;
    check_hook(w, &w->hosts[0], &c);
}

static void exercise_l1(struct world *w, bool broken)
{
    if (!broken) {
        w->hosts[0].sidecar.alive = true;
        w->hosts[0].sidecar.lease.role = LEASE_LEADER;
        start_controller(w, 0, 1);
    }
    check_liveness(w);
}

static void exercise_l2(struct world *w, bool broken)
{
    check_role(w, &w->hosts[0], LEASE_LEADER, LEASE_DEMOTING,
               broken ? LEASE_REASON_DEADLINE : LEASE_REASON_SWITCHOVER);
}

static void exercise_l3(struct world *w, bool broken)
{
    struct lease_event confirmed = {.type = LEASE_EVENT_WRITE, .write = {.result = LEASE_RESULT_OK}};

    w->options.stall_timeout_ns = 60 * S;
    check_event(w, &w->hosts[0], &confirmed);
    w->now += (broken ? 62 : 60) * S;
    check_stall_timeout(w, &w->hosts[0]);
}

static void exercise_l4(struct world *w, bool broken)
{
    w->check->leader_lost_at = w->now;
    w->check->failover_ns = lease_timing_failover_ns(&w->options.timing);
    w->now += check_slewed_ns(w, lease_timing_failover_ns(&w->options.timing)) + broken;
    check_failover(w);
}

static void exercise_l5(struct world *w, bool broken)
{
    struct lease_row row = {.version = {.epoch = 4, .counter = 1}};

    database_append(w, &row, true, true);
    database_append(w, &row, true, false);
    database_lose_commits(w, broken ? 0 : 1);
    check_regression_alarm(w, &w->hosts[0]);
}

static void exercise_l6(struct world *w, bool broken)
{
    struct lease_row row = {
        .state = broken ? LEASE_ROW_HELD : LEASE_ROW_FREE, .holder = "m1", .stopped = true};

    database_append(w, &row, true, false);
    check_stop_confirmed(w);
}

static void exercise_l7(struct world *w, bool broken)
{
    stats.failovers = 100;
    stats.upsets = broken ? 2 : 1;
    check_priority(w->check);
}

/* The first host stores its files, under epoch 0. */
static struct file_store store_first_host(struct world *w)
{
    const struct file_disk *d = &w->files->hosts[0].disk;
    struct file_store s = {
        .row = {.state = SYNC_HEAD_VALID, .head = {.root = tree_root(&d->tree)}, .disk = d->id}};

    for (unsigned i = 0; i <= FILES; i++)
        s.chunks[s.chunk_count++] = tree_chunk(&d->tree, i);
    store_append(w, &s, true);
    return s;
}

static void exercise_f1(struct world *w, bool broken)
{
    files_check_order(w, &w->hosts[0], &(struct lease_sync_order){.task = LEASE_SYNC_PREPARE});
    w->files->hosts[0].disk.half_applied = broken;
    files_check_start(w, &w->hosts[0]);
}

static void exercise_f2(struct world *w, bool broken)
{
    store_first_host(w);
    w->now += S;
    files_check_order(w, &w->hosts[1], &(struct lease_sync_order){.task = LEASE_SYNC_PREPARE});
    w->files->hosts[1].disk.tree = w->files->hosts[0].disk.tree;
    w->files->hosts[1].disk.tree.version[1] += broken;
    files_check_start(w, &w->hosts[1]);
}

static void exercise_f3(struct world *w, bool broken)
{
    store_first_host(w);
    if (broken)
        files_write(w, &w->hosts[0]);
    files_check_order(w, &w->hosts[0], &(struct lease_sync_order){.task = LEASE_SYNC_FLUSH});
    files_check_flushed(w, &w->hosts[0]);
}

static void exercise_f4(struct world *w, bool broken)
{
    w->files->versions[w->files->hosts[0].disk.tree.version[0]].backed_up = !broken;
    files_check_apply(w, &w->hosts[0], 0);
}

static void exercise_f5(struct world *w, bool broken)
{
    struct file_stmt prune = {.wanted = store_first_host(w)};

    prune.wanted.chunk_count -= broken;
    files_check_commit(w, &prune);
}

static void exercise_f6(struct world *w, bool broken)
{
    w->files->hosts[0].facts.trusted_epoch = broken ? 3 : 4;
    files_check_step(w, &w->hosts[0], &(struct sync_step){.kind = SYNC_COMMIT, .snapshot = true, .epoch = 4});
}

static void exercise_f7(struct world *w, bool broken)
{
    store_first_host(w);
    if (broken)
        files_write(w, &w->hosts[0]);
    files_check_stored(w, &w->hosts[0], w->now - 1);
}

static void exercise_f8(struct world *w, bool broken)
{
    struct file_stmt write = {.host = broken, .epoch = 4, .wanted = store_first_host(w)};

    database_append(w, &(struct lease_row){.version = {.epoch = 4}, .holder = "m1"}, true, true);
    files_check_commit(w, &write);
}

static void exercise_f9(struct world *w, bool broken)
{
    w->files->typo = (struct typo_drill){.step = TYPO_CORRECTED, .expected = w->files->hosts[0].disk.tree};
    if (broken)
        files_write(w, &w->hosts[0]);
    edits_fail_start(w, &w->hosts[0]);
}

/* Corrupts the role in the real core. The core's own invariant must end the step and the run. */
static void exercise_core_assertion(struct world *w, bool broken)
{
    struct host *h = &w->hosts[0];
    struct lease_event e = {.type = LEASE_EVENT_TICK};

    sidecar_start(w, h);
    if (broken) {
        h->sidecar.lease.role = LEASE_LEADER;
        h->sidecar.lease.deadline_ns = h->sidecar.lease.now.fast_ns + 1000 * S;
        h->sidecar.lease.started = true;
    }
    check_step(sidecar_feed, w, h, &e);
}

/* ------------------------------------------------------------------ the limit of an outage */

static void read_row(struct world *w, uint64_t counter, uint64_t hold_ns)
{
    struct lease_event e = {.type = LEASE_EVENT_READ, .read = {.result = LEASE_RESULT_OK}};

    e.read.row = (struct lease_row){.version = {.counter = counter},
                                    .state = LEASE_ROW_HELD,
                                    .ttl_ms = (uint32_t)((w->options.timing.ttl_ns + hold_ns) / MS)};
    outage_on_event(w, w->hosts, &e);
}

static void lose_hold(struct world *w)
{
    read_row(w, 5, 100 * S);
    read_row(w, 4, 0);
}

static void end_hold(struct world *w)
{
    read_row(w, 5, 100 * S);
    read_row(w, 6, 0);
    read_row(w, 4, 0);
}

static void hang_in_start(struct world *w)
{
    struct lease_command c = {.type = LEASE_COMMAND_HOOK, .hook = {.hook = LEASE_HOOK_PROMOTE}};

    outage_on_command(w, w->hosts, &c);
    w->hosts->hooks[SLOT_SIDECAR].active = true;
}

static void fail_start(struct world *w)
{
    struct lease_command c = {.type = LEASE_COMMAND_NOTE,
                              .note = {.note = LEASE_NOTE_ROLE,
                                       .from = LEASE_PROMOTING,
                                       .role = LEASE_FOLLOWER,
                                       .reason = LEASE_REASON_PROMOTE_FAILED}};

    hang_in_start(w);
    w->hosts->hooks[SLOT_SIDECAR].active = false;
    outage_on_command(w, w->hosts, &c);
}

static void fail_apply(struct world *w)
{
    outage_on_failed_apply(w, w->hosts, w->now);
}

/* The first member meets the event. The ttl is 10 s. */
static const struct delay_case {
    const char *what;
    void (*event)(struct world *);
    unsigned members;
    bool healed;
    uint64_t delay_ns;
} delay_cases[] = {
    {"a hold whose end is lost", lose_hold, 1, false, 100 * S},
    {"a hold that has ended", end_hold, 1, false, 0},
    {"a promote hook that hangs", hang_in_start, 1, false, 60 * S},
    {"a failed start", fail_start, 1, false, 20 * S},
    {"a failed start without a fault", fail_start, 1, true, 0},
    {"a failed start beside another member", fail_start, 2, false, 0},
    {"a failed apply", fail_apply, 1, false, 60 * S},
    {"a failed apply without a fault", fail_apply, 1, true, 0},
    {"a failed apply beside another member", fail_apply, 2, false, 0},
};

static bool delay_is_right(const struct delay_case *c)
{
    struct world *w = new_world(RULE_F7);

    lease_timing_defaults(10 * S, &w->options.timing);
    w->options.members = c->members;
    w->options.priority[0] = w->options.priority[1] = 100;
    w->options.slew_ppm = 0;
    w->healed = c->healed;
    w->now = 1000 * S;
    outage_restart(w);
    c->event(w);
    uint64_t due_at = w->now + 13500 * MS + c->delay_ns, latest_at = due_at + c->delay_ns / 40 + MS;

    while (!outage_overdue(w) && w->now <= latest_at)
        w->now += MS;
    bool right = w->now >= due_at && w->now <= latest_at;

    printf("%s L1 allows %" PRIu64 " s more for %s\n", right ? "ok  " : "FAIL", c->delay_ns / S, c->what);
    return right;
}

unsigned selftest_run(void)
{
    static void (*const tests[RULES])(struct world *, bool) = {
        [RULE_S1] = exercise_s1, [RULE_S2] = exercise_s2,
        [RULE_S3] = exercise_s3, [RULE_S4] = exercise_s4,
        [RULE_S5] = exercise_s5, [RULE_L1] = exercise_l1,
        [RULE_L2] = exercise_l2, [RULE_L3] = exercise_l3,
        [RULE_L4] = exercise_l4, [RULE_L5] = exercise_l5,
        [RULE_L6] = exercise_l6, [RULE_L7] = exercise_l7,
        [RULE_F1] = exercise_f1, [RULE_F2] = exercise_f2,
        [RULE_F3] = exercise_f3, [RULE_F4] = exercise_f4,
        [RULE_F5] = exercise_f5, [RULE_F6] = exercise_f6,
        [RULE_F7] = exercise_f7, [RULE_F8] = exercise_f8,
        [RULE_F9] = exercise_f9, [RULE_CORE] = exercise_core_assertion,
    };
    unsigned failures = 0;

    for (unsigned r = 0; r < RULES; r++) {
        tests[r](new_world(r), true);
        bool fires = check.failed && check.rule == (enum rule)r;

        tests[r](new_world(r), false);
        bool quiet = !check.failed;

        printf("%s %s %s\n", fires && quiet ? "ok  " : "FAIL", check_rule_name((enum rule)r),
               !fires  ? "does not fire where its rule is broken"
               : quiet ? "fires, and only where its rule is broken"
                       : "fires where its rule is kept");
        failures += !(fires && quiet);
    }
    for (size_t i = 0; i < ARRAY_SIZE(delay_cases); i++)
        failures += !delay_is_right(&delay_cases[i]);
    world_deinit(&world);
    return failures;
}
