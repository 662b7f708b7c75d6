/* How long a follower waits before it claims, when it trusts the row, and how it ranks. */
#include <stdio.h>

#include "world.h"

static void test_held_row_is_watched_for_a_whole_ttl(void **state)
{
    struct world w;
    struct lease_row row = held_row(3, 30);

    (void)state;
    boot_with_row(&w, &row);
    uint64_t since = w.lease.watch.since_slow_ns;

    while (w.lease.role == LEASE_FOLLOWER) {
        tick(&w, 500 * MS);
        answer_follower(&w);
    }
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
    assert_true(w.now.slow_ns - since >= 20 * S + S / 5); /* R4 */
    assert_true(w.now.slow_ns - since < 22 * S);
    assert_int_equal(w.write.write.wanted.version.epoch, 4);
}

static void test_challenger_counts_on_the_slow_clock(void **state)
{
    struct world w;
    struct lease_row row = held_row(3, 30);

    (void)state;
    boot_with_row(&w, &row);
    w.now.fast_ns += 100 * S; /* a suspend: only the fast clock advances */
    tick(&w, MS);
    if (w.lease.hook.id != 0)
        end_hook(&w, LEASE_HOOK_STOPPED);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
}

static void test_free_row_below_remembered_epoch_is_watched(void **state)
{
    struct world w;
    struct lease_row row = {
        .version = {.epoch = 3, .counter = 30}, .ttl_ms = 20000, .holder = "m2", .epoch_table = 3};
    struct lease_member member = {.name = "m3", .heartbeat = 1, .epoch_seen = 9, .priority = 100};
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS, .members = {.list = &member, .count = 1}};

    (void)state;
    start_sidecar(&w, NULL);
    w.row = row;
    feed_guardian_event(&w, LEASE_GUARDIAN_UP);
    feed(&w, &e);
    answer_read(&w, LEASE_RESULT_OK);
    end_hook(&w, LEASE_HOOK_DONE);
    end_hook(&w, LEASE_HOOK_STOPPED);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER); /* not at once */
    for (unsigned i = 0; i < 60 && w.lease.role == LEASE_FOLLOWER; i++) {
        tick(&w, 500 * MS);
        answer_follower(&w);
    }
    assert_int_equal(w.write.write.wanted.version.epoch, 10); /* R8: above all remembered epochs */
}

static void test_recreated_row_is_watched(void **state)
{
    struct lease_row row = held_row(3, 30), recreated = {.ttl_ms = 20000, .epoch_table = 3};
    struct world w;

    (void)state;
    recreated.version.epoch = 3;
    boot_with_row(&w, &row);
    w.row = recreated; /* deleted and made again between two reads: its holder may still act */
    run_follower(&w, 15 * S);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER); /* R4 */
    run_follower(&w, 6 * S);
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
}

static void test_short_edited_ttl_does_not_shorten_watch(void **state)
{
    struct lease_row row = held_row(3, 30);
    struct world w;

    (void)state;
    row.ttl_ms = 5000; /* the first that we see of this version */
    boot_with_row(&w, &row);
    run_follower(&w, 15 * S);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER); /* R4 */
    run_follower(&w, 6 * S);
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
}

static void test_server_restart_restarts_watch(void **state)
{
    struct lease_row row = held_row(3, 30);
    struct world w;

    (void)state;
    boot_with_row(&w, &row);
    run_follower(&w, 15 * S);
    while (w.lease.op.id == 0)
        tick(&w, 100 * MS);
    answer_read_of_new_server(&w); /* the same row: but renewals after it may be lost */
    w.lease.watch.instance = 7;    /* the next answers are of the same server */
    run_follower(&w, 15 * S);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER); /* R4 */
    run_follower(&w, 6 * S);
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
}

static void test_rank_follows_priority_then_name(void **state)
{
    struct world w;
    struct lease_row row = held_row(3, 30);
    struct lease_member members[] = {{.name = "m2", .heartbeat = 1, .priority = 900},
                                     {.name = "a1", .heartbeat = 1, .priority = 100},
                                     {.name = "m3", .heartbeat = 1, .priority = 200},
                                     {.name = "a0", .heartbeat = 1, .priority = 0}};
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS, .members = {.list = members, .count = 4}};

    (void)state;
    boot_with_row(&w, &row);
    feed(&w, &e);
    assert_int_equal(lease_rank(&w.lease), 0); /* no heartbeat was seen yet */
    for (unsigned i = 0; i < 4; i++)
        members[i].heartbeat++;
    feed(&w, &e);
    assert_int_equal(lease_rank(&w.lease), 2); /* R11: a1 and m3; not the holder, not priority 0 */
    w.now.slow_ns += 60 * S;
    w.now.fast_ns += 60 * S;
    tick(&w, 0);
    assert_int_equal(lease_rank(&w.lease), 0); /* their heartbeats have stopped */
}

/* The names of departed hosts must not take the slots of live hosts. */
static void test_full_peer_table_reuses_slots(void **state)
{
    struct world w;
    struct lease_row row = held_row(3, 30);
    struct lease_member gone[LEASE_MEMBERS_MAX] = {0}, alive[] = {{.name = "new", .priority = 200}};
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS,
                            .members = {.list = gone, .count = LEASE_MEMBERS_MAX}};

    (void)state;
    boot_with_row(&w, &row);
    for (unsigned i = 0; i < LEASE_MEMBERS_MAX; i++)
        snprintf(gone[i].name, sizeof gone[i].name, "gone%u", i);
    feed(&w, &e);
    e.members.list = alive;
    e.members.count = 1;
    feed(&w, &e);
    alive[0].heartbeat++;
    feed(&w, &e);
    assert_int_equal(lease_rank(&w.lease), 1); /* R11 */
    /* Our own row is processed even if the member list is full. */
    gone[LEASE_MEMBERS_MAX - 1] = (struct lease_member){.name = "m1", .drifted = true};
    e.members.list = gone;
    e.members.count = LEASE_MEMBERS_MAX;
    feed(&w, &e);
    assert_true(w.lease.election.drifted);
}

int core_follow(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_held_row_is_watched_for_a_whole_ttl),
        cmocka_unit_test(test_challenger_counts_on_the_slow_clock),
        cmocka_unit_test(test_free_row_below_remembered_epoch_is_watched),
        cmocka_unit_test(test_recreated_row_is_watched),
        cmocka_unit_test(test_short_edited_ttl_does_not_shorten_watch),
        cmocka_unit_test(test_server_restart_restarts_watch),
        cmocka_unit_test(test_rank_follows_priority_then_name),
        cmocka_unit_test(test_full_peer_table_reuses_slots),
    };

    return cmocka_run_group_tests_name("follow", tests, NULL, NULL);
}
