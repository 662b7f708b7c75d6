/* What disable does with the units of member "me". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/setup/departure.h"

/* It leads, and no other member can. */
static struct departure_facts last_member(void)
{
    return (struct departure_facts){.member = "me",
                                    .has_units = true,
                                    .service_enabled = true,
                                    .units_gated = true,
                                    .leads = true,
                                    .may_lead = true,
                                    .db_answered = true,
                                    .lease = {.exists = true, .held = true, .holder = "me"},
                                    .successors = LIVENESS_NONE_ALIVE};
}

#define ASSERT_DEPARTURE(expected, ...)                                                                      \
    do {                                                                                                     \
        struct departure_facts f = last_member();                                                            \
        (void)(__VA_ARGS__);                                                                                 \
        assert_int_equal(departure_decide(&f), expected);                                                    \
    } while (0)

#define NO_ANSWER (f.db_answered = false, f.lease = (struct membership){})
#define HAS_LEFT  (f.service_enabled = f.units_gated = f.leads = f.lease.held = false)

static void test_member_is_last_only_without_a_successor(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_LAST_MEMBER, f.leads = true);
    ASSERT_DEPARTURE(DEPARTURE_UNDECIDED, f.successors = LIVENESS_UNWATCHED);
    ASSERT_DEPARTURE(DEPARTURE_HAS_SUCCESSOR, f.successors = LIVENESS_ALIVE);
    ASSERT_DEPARTURE(DEPARTURE_OTHER_MAY_LEAD, f.successors = LIVENESS_UNKNOWN);
    ASSERT_DEPARTURE(DEPARTURE_OTHER_MAY_LEAD, NO_ANSWER);
}

static void test_member_is_last_only_if_lease_is_free_or_its_own(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_HAS_SUCCESSOR, strcpy(f.lease.holder, "other"));
    ASSERT_DEPARTURE(DEPARTURE_OTHER_MAY_LEAD, f.leads = false);
    ASSERT_DEPARTURE(DEPARTURE_RETIRED_BY_OTHER, f.lease.retired = true, strcpy(f.lease.retired_by, "other"));
    ASSERT_DEPARTURE(DEPARTURE_OTHER_MAY_LEAD, f.lease = (struct membership){});
}

static void test_free_row_is_watched_first(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_UNDECIDED, f.leads = f.lease.held = false);
    ASSERT_DEPARTURE(DEPARTURE_LAST_MEMBER, f.leads = f.lease.held = false,
                     f.forgotten_holder = LIVENESS_NONE_ALIVE);
    ASSERT_DEPARTURE(DEPARTURE_OTHER_MAY_LEAD, f.leads = f.lease.held = false,
                     f.forgotten_holder = LIVENESS_UNKNOWN);
}

static void test_host_that_cannot_lead_starts_nothing(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_CANNOT_LEAD, f.leads = f.lease.held = f.may_lead = false);
    ASSERT_DEPARTURE(DEPARTURE_CANNOT_LEAD, f.leads = f.lease.held = false, f.lease.self_unelectable = true);
    ASSERT_DEPARTURE(DEPARTURE_LAST_MEMBER,
                     f.lease.self_unelectable = true); /* its controller runs already */
}

static void test_nothing_starts_during_a_stop(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_LEASE_STOPPED, f.lease.stopped = true);
    ASSERT_DEPARTURE(DEPARTURE_LEASE_STOPPED, f.lease.stopped = f.lease.retired = true,
                     strcpy(f.lease.retired_by, "me"));
}

static void test_disabled_host_is_never_last_member(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_ALREADY_BLOCKED, HAS_LEFT, f.units_blocked = true);
    ASSERT_DEPARTURE(DEPARTURE_NOT_UNDER_LEASE, HAS_LEFT);
    ASSERT_DEPARTURE(DEPARTURE_NOT_UNDER_LEASE, HAS_LEFT, NO_ANSWER);
    ASSERT_DEPARTURE(DEPARTURE_HAS_SUCCESSOR, HAS_LEFT, f.lease.held = true, strcpy(f.lease.holder, "other"));
}

static void test_last_member_stays_last_after_interrupted_disable(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_LAST_MEMBER, HAS_LEFT, NO_ANSWER, f.units_detached = true);
    ASSERT_DEPARTURE(DEPARTURE_LAST_MEMBER, f.successors = LIVENESS_ALIVE, f.lease.retired = true,
                     strcpy(f.lease.retired_by, "me"));
    ASSERT_DEPARTURE(DEPARTURE_HAS_SUCCESSOR, HAS_LEFT, f.units_detached = f.lease.held = true,
                     strcpy(f.lease.holder, "other"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_member_is_last_only_without_a_successor),
        cmocka_unit_test(test_member_is_last_only_if_lease_is_free_or_its_own),
        cmocka_unit_test(test_free_row_is_watched_first),
        cmocka_unit_test(test_host_that_cannot_lead_starts_nothing),
        cmocka_unit_test(test_nothing_starts_during_a_stop),
        cmocka_unit_test(test_disabled_host_is_never_last_member),
        cmocka_unit_test(test_last_member_stays_last_after_interrupted_disable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
