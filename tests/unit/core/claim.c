/* Tests claims and resumes with an unknown outcome, and how epochs rise. */
#include <string.h>

#include "world.h"

static void test_unresolved_nonce_is_not_replaced(void **state)
{
    struct world w;
    struct lease_nonce first;

    (void)state;
    boot_with_row(&w, &(struct lease_row){.ttl_ms = 20000});
    first = w.write.write.wanted.version.nonce;
    answer_write(&w, LEASE_RESULT_UNKNOWN);
    tick(&w, S);
    answer_read(&w, LEASE_RESULT_OK);                                               /* not applied yet */
    assert_memory_equal(&w.write.write.wanted.version.nonce, &first, sizeof first); /* R3 */
    /* The claim is applied late. Only a renewal proves that we hold the lease; a read does not. */
    w.row = w.write.write.wanted;
    answer_write(&w, LEASE_RESULT_MISMATCH);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_RENEW);
    assert_int_equal(w.lease.deadline_ns, 0);
    assert_int_equal(w.promotes, 0);
}

static void test_claim_is_not_repeated_on_restarted_server(void **state)
{
    struct lease_row row = {.ttl_ms = 20000, .version = {.epoch = 3, .counter = 30}, .epoch_table = 3};
    struct world w;

    (void)state;
    boot_with_row(&w, &row);
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
    answer_write(&w, LEASE_RESULT_UNKNOWN);
    tick(&w, S);
    answer_read_of_new_server(&w);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER); /* R4: the server may have lost a takeover */
}

static void test_claim_is_replaced_after_row_went_back(void **state)
{
    struct lease_row row = {.ttl_ms = 20000, .version = {.epoch = 3, .counter = 30}, .epoch_table = 3};
    struct lease_nonce first;
    struct world w;

    (void)state;
    boot_with_row(&w, &row);
    first = w.lease.claim.nonce;
    answer_write(&w, LEASE_RESULT_UNKNOWN);
    w.row.version.counter = 25; /* the version that the claim waits for is gone for ever */
    tick(&w, S);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
    run_follower(&w, 60 * S);
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
    assert_memory_not_equal(&w.lease.claim.nonce, &first, sizeof first);
}

static void test_claim_epoch_rises_above_remembered_epochs(void **state)
{
    struct lease_row row = {.ttl_ms = 20000, .version = {.epoch = 3, .counter = 30}, .epoch_table = 3};
    struct lease_member m = {.name = "m2", .heartbeat = 1, .epoch_seen = 4, .priority = 100};
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS, .members = {.list = &m, .count = 1}};
    struct world w;

    (void)state;
    boot_with_row(&w, &row);
    assert_int_equal(w.write.write.wanted.version.epoch, 4);
    feed(&w, &e); /* m2 remembers epoch 4, whose commit was lost */
    answer_write(&w, LEASE_RESULT_OK);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_BUMP); /* R8 */
    assert_int_equal(w.write.write.wanted.version.epoch, 5);
    assert_int_equal(w.promotes, 0);
}

static void test_resume_uses_new_nonce_and_restart_new_epoch(void **state)
{
    struct world w;
    struct lease_saved_state saved_state = {
        .epoch_seen = 4, .epoch = 4, .nonce = {{9}}, .remaining_ns = 15 * S};

    (void)state;
    start_sidecar(&w, &saved_state);
    assert_int_equal(w.guardian.type, LEASE_COMMAND_ARM);
    w.row = held_row(4, 40);
    feed_guardian_event(&w, LEASE_GUARDIAN_UP);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_RESUME); /* R7 */
    assert_true(memcmp(&w.write.write.wanted.version.nonce, &saved_state.nonce, sizeof saved_state.nonce) !=
                0);
    answer_write(&w, LEASE_RESULT_OK);
    end_hook(&w, LEASE_HOOK_STOPPED);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_BUMP); /* R9 */
    assert_int_equal(w.write.write.wanted.version.epoch, 5);
    assert_int_equal(w.promotes, 0);
}

static void test_late_resume_never_starts_under_its_old_epoch(void **state)
{
    struct lease_saved_state saved_state = {
        .epoch_seen = 5, .epoch = 5, .remaining_ns = 15 * S, .nonce = {{9}}};
    struct world w;

    (void)state;
    start_sidecar(&w, &saved_state);
    feed_guardian_event(&w, LEASE_GUARDIAN_UP);
    w.row = held_row(5, 50);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_RESUME);
    answer_write(&w, LEASE_RESULT_UNKNOWN);
    while (w.lease.role != LEASE_FOLLOWER) { /* no answer: the deadline comes, the controller is stopped */
        tick(&w, 100 * MS);
        if (w.lease.hook.id != 0)
            end_hook(&w, LEASE_HOOK_STOPPED);
        if (w.lease.save.id != 0)
            confirm_save(&w);
    }
    if (w.lease.save.id != 0)
        confirm_save(&w);
    w.lease.op.id = 0;
    run_follower(&w, 40 * S);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_ACQUIRE);
    assert_true(w.write.write.wanted.version.epoch > 5); /* R8, R9: never the epoch of the start before */
}

static void test_late_confirmation_of_abandoned_claim_is_ignored(void **state)
{
    struct lease_saved_state saved_state = {
        .epoch_seen = 5, .epoch = 5, .remaining_ns = 12 * S, .nonce = {{9}}};
    struct world w;

    (void)state;
    start_sidecar(&w, &saved_state);
    feed_guardian_event(&w, LEASE_GUARDIAN_UP);
    w.row = held_row(5, 50);
    answer_read(&w, LEASE_RESULT_OK);
    assert_int_equal(w.write.write.kind, LEASE_WRITE_RESUME);
    while (w.lease.role == LEASE_ACQUIRING)
        tick(&w, 100 * MS);
    end_hook(&w, LEASE_HOOK_DONE);
    end_hook(&w, LEASE_HOOK_STOPPED);
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
    answer_write(&w, LEASE_RESULT_OK); /* the resume, at last */
    assert_int_equal(w.lease.role, LEASE_FOLLOWER);
    tick(&w, S);
    answer_read(&w, LEASE_RESULT_OK); /* the row has our nonce, which resolves the claim (R3) */
    assert_int_equal(w.lease.role, LEASE_ACQUIRING);
}

int core_claim(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unresolved_nonce_is_not_replaced),
        cmocka_unit_test(test_claim_is_not_repeated_on_restarted_server),
        cmocka_unit_test(test_claim_is_replaced_after_row_went_back),
        cmocka_unit_test(test_claim_epoch_rises_above_remembered_epochs),
        cmocka_unit_test(test_resume_uses_new_nonce_and_restart_new_epoch),
        cmocka_unit_test(test_late_resume_never_starts_under_its_old_epoch),
        cmocka_unit_test(test_late_confirmation_of_abandoned_claim_is_ignored),
    };

    return cmocka_run_group_tests_name("claim", tests, NULL, NULL);
}
