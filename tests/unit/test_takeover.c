/* A leader's view of who can take over. tests/integration/db_live/takeover.c has the rows' own cases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "report/takeover.h"
#include "util/macro.h"

#define S(seconds) ((seconds) * LEASE_NS_PER_S)
#define NOW_NS     S(1000)

static void test_each_occasion_needs_its_own_sign_of_life(void **)
{
    static const struct {
        uint64_t changed_ago_s; /* 0: the core has never seen its heartbeat change */
        uint64_t leads_for_s, row_age_s;
        bool at_once, step_down, switchover;
    } cases[] = {
        {1, 100, 3600, true, true, true},    /* a wrong clock */
        {60, 100, 60, false, false, false},  /* dead */
        {60, 1, 60, false, false, false},    /* dead since before we led */
        {0, 100, 1, false, true, true},      /* it has just joined */
        {0, 1, 3600, false, false, true},    /* we have just begun, and cannot tell */
        {0, 100, 3600, false, false, false}, /* by now we can */
    };
    static struct lease l = {.config = {.member = "m1", .timing = {.ttl_ns = S(10), .renew_ns = S(1) / 2}},
                             .now = {.fast_ns = NOW_NS, .slow_ns = NOW_NS},
                             .row = {.ttl_ms = 10000},
                             .peers = {{.member.name = "m2"}},
                             .peer_count = 1};
    static struct rows_member m = {.member = {.name = "m2", .priority = 100}, .role = "follower"};

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const bool ready[] = {cases[i].at_once, cases[i].step_down, cases[i].switchover};

        l.peers[0].heartbeat_slow_ns = cases[i].changed_ago_s ? NOW_NS - S(cases[i].changed_ago_s) : 0;
        l.role_since_fast_ns = NOW_NS - S(cases[i].leads_for_s);
        m.seen_ms = cases[i].row_age_s * 1000;
        for (enum takeover_occasion occasion = 0; occasion < ARRAY_SIZE(ready); occasion++)
            assert_int_equal(takeover_judge_peer(&l, &m, occasion, false),
                             ready[occasion] ? TAKEOVER_READY : TAKEOVER_SILENT);
    }
    /* Its last heartbeat is new to the core, too. */
    l.peers[0].heartbeat_slow_ns = NOW_NS;
    strcpy(m.role, "ended");
    assert_int_equal(takeover_judge_peer(&l, &m, OCCASION_SWITCHOVER, false), TAKEOVER_ENDED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_occasion_needs_its_own_sign_of_life)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
