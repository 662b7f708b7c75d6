/* What disable does with the units of member "me". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/departure.h"

/* It leads, and no other member can. */
static struct departure_facts last_member(void)
{
    return (struct departure_facts){.member = "me",
                                    .has_units = true,
                                    .enabled = true,
                                    .gated = true,
                                    .leads = true,
                                    .may_lead = true,
                                    .db_read = true,
                                    .lease = {.exists = true, .held = true, .holder = "me"},
                                    .successors = LIVENESS_NONE};
}

#define ASSERT_DEPARTURE(expected, ...)                                                                      \
    do {                                                                                                     \
        struct departure_facts f = last_member();                                                            \
        (void)(__VA_ARGS__);                                                                                 \
        assert_int_equal(departure_decide(&f), expected);                                                    \
    } while (0)

#define NO_ANSWER (f.db_read = false, f.lease = (struct membership){0})
#define HAS_LEFT  (f.enabled = f.gated = f.leads = f.lease.held = false)

static void test_member_is_last_only_without_a_successor(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_LAST, f.leads = true);
    ASSERT_DEPARTURE(DEPARTURE_LAST, f.leads = f.lease.held = false);
    ASSERT_DEPARTURE(DEPARTURE_UNDECIDED, f.successors = LIVENESS_UNWATCHED);
    ASSERT_DEPARTURE(DEPARTURE_SUCCESSOR, f.successors = LIVENESS_ALIVE);
    ASSERT_DEPARTURE(DEPARTURE_UNKNOWN, f.successors = LIVENESS_UNKNOWN);
    ASSERT_DEPARTURE(DEPARTURE_UNKNOWN, NO_ANSWER);
}

static void test_member_is_last_only_if_lease_is_free_or_its_own(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_SUCCESSOR, strcpy(f.lease.holder, "other"));
    ASSERT_DEPARTURE(DEPARTURE_UNKNOWN, f.leads = false);
    ASSERT_DEPARTURE(DEPARTURE_RETIRED, f.lease.retired = true, strcpy(f.lease.retired_by, "other"));
    ASSERT_DEPARTURE(DEPARTURE_UNKNOWN, f.lease = (struct membership){0});
}

static void test_host_that_cannot_lead_starts_nothing(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_CANNOT_LEAD, f.leads = f.lease.held = f.may_lead = false);
    ASSERT_DEPARTURE(DEPARTURE_CANNOT_LEAD, f.leads = f.lease.held = false, f.lease.unelectable = true);
    ASSERT_DEPARTURE(DEPARTURE_LAST, f.lease.unelectable = true); /* its controller runs already */
}

static void test_nothing_starts_during_a_stop(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_STOPPED, f.lease.stopped = true);
    ASSERT_DEPARTURE(DEPARTURE_STOPPED, f.lease.stopped = f.lease.retired = true,
                     strcpy(f.lease.retired_by, "me"));
}

static void test_disabled_host_is_never_last_member(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_ALREADY_BLOCKED, HAS_LEFT, f.blocked = true);
    ASSERT_DEPARTURE(DEPARTURE_NONE, HAS_LEFT);
    ASSERT_DEPARTURE(DEPARTURE_NONE, HAS_LEFT, NO_ANSWER);
    ASSERT_DEPARTURE(DEPARTURE_SUCCESSOR, HAS_LEFT, f.lease.held = true, strcpy(f.lease.holder, "other"));
}

static void test_last_member_stays_last_after_interrupted_disable(void **state)
{
    (void)state;
    ASSERT_DEPARTURE(DEPARTURE_LAST, HAS_LEFT, NO_ANSWER, f.detached = true);
    ASSERT_DEPARTURE(DEPARTURE_LAST, f.successors = LIVENESS_ALIVE, f.lease.retired = true,
                     strcpy(f.lease.retired_by, "me"));
    ASSERT_DEPARTURE(DEPARTURE_SUCCESSOR, HAS_LEFT, f.detached = f.lease.held = true,
                     strcpy(f.lease.holder, "other"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_member_is_last_only_without_a_successor),
        cmocka_unit_test(test_member_is_last_only_if_lease_is_free_or_its_own),
        cmocka_unit_test(test_host_that_cannot_lead_starts_nothing),
        cmocka_unit_test(test_nothing_starts_during_a_stop),
        cmocka_unit_test(test_disabled_host_is_never_last_member),
        cmocka_unit_test(test_last_member_stays_last_after_interrupted_disable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
