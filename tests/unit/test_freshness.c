/* Old rows: when they mean a stall, and how the members are shown then. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "report/member_status.h"

#define NEVER FRESHNESS_NEVER

/* A member is silent after 5 s. */
static const struct lease_row held = {.ttl_ms = 10000, .state = LEASE_ROW_HELD, .holder = "h1"};

static void test_only_a_recent_pulse_is_evidence(void **state)
{
    static const struct {
        struct freshness_ages ages;
        bool blocked;
        struct freshness expected;
    } cases[] = {
        {{900, 100, NEVER}, true, {0, EVIDENCE_RENEWAL}},      /* a busy node */
        {{60000, 59000, 800}, false, {60000, EVIDENCE_PULSE}}, /* a stall */
        {{60000, 100, 800}, false, {60000, EVIDENCE_PULSE}},   /* only the lease row is blocked */
        {{60000, 59000, 5001}, true, {59000, EVIDENCE_NONE}},  /* the leader died in the stall */
        {{3000, 100, 4000}, false, {0, EVIDENCE_NONE}},        /* ... or just after it */
        {{60000, 59000, NEVER}, true, {59000, EVIDENCE_NONE}}, /* a donor */
        {{60000, 59000, NEVER}, false, {0, EVIDENCE_NONE}},    /* all sidecars are dead */
        {{60000, 100, NEVER}, true, {0, EVIDENCE_NONE}},       /* the leader is dead */
        {{NEVER, NEVER, NEVER}, true, {0, EVIDENCE_NONE}},     /* a new lease */
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct freshness f = freshness_classify(&held, 10000, cases[i].ages, cases[i].blocked);
        char text[FRESHNESS_TEXT_SIZE];

        assert_int_equal(f.stale_ms, cases[i].expected.stale_ms);
        assert_int_equal(f.evidence, cases[i].expected.evidence);
        freshness_describe(&f, &held, text, sizeof text);
        assert_int_equal(strstr(text, "h1 keeps leading") != NULL, f.evidence == EVIDENCE_PULSE);
    }
}

static void test_pulse_is_no_evidence_during_handover(void **state)
{
    struct lease_row row = held;

    (void)state;
    row.state = LEASE_ROW_HANDOVER;
    assert_int_equal(freshness_classify(&row, 0, (struct freshness_ages){9000, 9000, 1}, true).evidence,
                     EVIDENCE_NONE);
}

static void test_busy_node_is_not_blocked(void **state)
{
    (void)state;
    assert_false(freshness_backlog_persists((struct backlog){7, 0}, (struct backlog){7, 0}));
    assert_false(freshness_backlog_persists((struct backlog){7, 3}, (struct backlog){90, 5}));
    assert_true(freshness_backlog_persists((struct backlog){7, 1}, (struct backlog){7, 1}));
    assert_true(freshness_backlog_persists((struct backlog){7, 9000}, (struct backlog){90, 8917}));
}

static void test_stall_does_not_count_as_member_silence(void **state)
{
    static const struct {
        const char *name, *role;
        uint64_t seen_ms;
        struct freshness freshness;
        char sign;
    } cases[] = {
        {"h1", "leader", 61000, {60000, EVIDENCE_PULSE}, 'l'},
        {"h1", "promoting", 61000, {60000, EVIDENCE_PULSE}, 'l'},
        {"h1", "demoting", 61000, {60000, EVIDENCE_PULSE}, '?'},
        {"h1", "leader", 61000, {60000, EVIDENCE_NONE}, '?'},
        {"h1", "leader", 61000, {0, EVIDENCE_RENEWAL}, 'l'},
        {"h1", "promoting", 100, {0, EVIDENCE_RENEWAL}, '?'},
        {"h2", "leader", 65000, {60000, EVIDENCE_PULSE}, '?'},
        {"h2", "follower", 65001, {60000, EVIDENCE_PULSE}, '-'},
        {"h2", "ended", 61000, {60000, EVIDENCE_PULSE}, '-'},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct member_context member_context = {.row = &held, .freshness = cases[i].freshness};
        struct rows_member m = {.seen_ms = cases[i].seen_ms};

        strcpy(m.member.name, cases[i].name);
        strcpy(m.role, cases[i].role);
        assert_int_equal(member_status_state_char(&member_context, &m), cases[i].sign);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_recent_pulse_is_evidence),
        cmocka_unit_test(test_pulse_is_no_evidence_during_handover),
        cmocka_unit_test(test_busy_node_is_not_blocked),
        cmocka_unit_test(test_stall_does_not_count_as_member_silence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
