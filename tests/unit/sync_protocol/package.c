/* The changes of a package that has stopped the controller (R25). */
#include "fixture.h"

/* The controller writes as it stops. The stop is in the state @hold for @hold_ns. Then the package writes. */
static void package_stops(enum sync_package hold, uint64_t hold_ns)
{
    change();
    protocol_set_order(&t.p, &(struct lease_sync_order){}, t.now_ns);
    t.package = hold;
    run(hold_ns);
    t.package = SYNC_PACKAGE_STOPPED;
    change();
    order(LEASE_SYNC_CATCH_UP, 5, false);
    end_controller(false);
    run(60 * S);
    assert_false(sync_id_equal(&t.disk, &t.db.head.root));
    assert_int_equal(t.p.notes, 0);
}

static bool reports_loss(void)
{
    struct sync_status s;

    protocol_status(&t.p, &s);
    return s.unstored_since_ns != 0 && s.problem.remedy[0];
}

static void test_package_changes_wait_for_a_good_start(void **state)
{
    (void)state;
    t.p.pace.paid_until_ns = t.now_ns + 10 * S;
    package_stops(SYNC_PACKAGE_HELD, 50 * MS);
    assert_true(head_number() == 2 && !reports_loss());
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    t.package = SYNC_PACKAGE_NONE;
    order(LEASE_SYNC_NONE, 6, false);
    order(LEASE_SYNC_FLUSH, 6, false);
    assert_true(head_number() == 2 && !t.p.answered_ok);
    t.db.epoch = 7;
    order(LEASE_SYNC_PREPARE, 7, false);
    order(LEASE_SYNC_NONE, 7, true);
    assert_true(head_number() == 3 && !reports_loss());
}

static void test_package_changes_outlast_a_handover_and_a_boot(void **state)
{
    (void)state;
    package_stops(SYNC_PACKAGE_HELD, S);
    restart_worker();
    order(LEASE_SYNC_FLUSH, 5, false);
    assert_true(t.p.answered_ok && !reports_loss());
    restart_worker();
    t.package = SYNC_PACKAGE_NONE;
    run(10 * S);
    assert_int_equal(head_number(), 2);
}

static void test_missed_capture_is_a_loss(void **state)
{
    package_stops(SYNC_PACKAGE_STOPPED, S);
    assert_true(head_number() == 1 && reports_loss());
    lead(state);
    package_stops(SYNC_PACKAGE_HELD_EARLY, S);
    assert_true(head_number() == 2 && reports_loss());
    lead(state);
    t.scan_ns = 200 * MS;
    package_stops(SYNC_PACKAGE_HELD, 100 * MS);
    assert_true(head_number() == 1 && reports_loss());
    order(LEASE_SYNC_FLUSH, 5, false);
    assert_true(head_number() == 1 && !t.p.answered_ok);
}

static void test_operator_pushes_package_changes_once(void **state)
{
    (void)state;
    package_stops(SYNC_PACKAGE_STOPPED, S);
    protocol_request_push(&t.p, t.now_ns);
    run(S);
    assert_true(t.p.request_ok && head_number() == 2);
    change();
    run(10 * S);
    assert_true(head_number() == 2 && !reports_loss());
}

int package_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_package_changes_wait_for_a_good_start, lead),
        cmocka_unit_test_setup(test_package_changes_outlast_a_handover_and_a_boot, lead),
        cmocka_unit_test_setup(test_missed_capture_is_a_loss, lead),
        cmocka_unit_test_setup(test_operator_pushes_package_changes_once, lead),
    };

    return cmocka_run_group_tests_name("package", tests, NULL, NULL);
}
