/* The list of conditions (R35), which errors fail a rehearsal (R36), and their remedies. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "database/client/rehearsal.h"
#include "database/link/remedy.h"
#include "database/sql/conditions.h"
#include "util/macro.h"

static struct conditions all, decoded;

/* In the order in which they explain an unfit member. None allows an election. */
static const struct {
    enum condition_code code;
    bool adopts, restarts, restarts_after_package;
    const char *sentence;
} unfit[] = {
    {CONDITION_NODE_UNCHECKED, false, true, true, "It has not asked the database node"},
    {CONDITION_NODE_SILENT, false, false, false,
     "The database node that its controller uses does not answer: x"},
    {CONDITION_SELFTEST, false, true, true, "x."},
    {CONDITION_WATCHDOG, false, false, false, "It leads only with a watchdog, and x"},
    {CONDITION_PACKAGE, true, false, true, "Its controller cannot start: x."},
    {CONDITION_START_CHECK, true, false, true, "Its controller cannot start: x."},
    {CONDITION_READ_ONLY, true, false, true, "Its controller cannot start: x."},
    {CONDITION_ADDRESS, true, false, true, "Its controller cannot start: x."},
    {CONDITION_TRACKED_UNIT, true, true, true, "Its controller cannot start: x."},
    {CONDITION_FILES, true, true, true, "Its controller cannot start: x."},
    {CONDITION_FILES_UNCHECKED, true, true, true, "x."},
    {CONDITION_START_UNCHECKED, true, true, true, "It has not checked yet"},
    {CONDITION_PRECHECK_UNCHECKED, false, true, true,
     "Its precheck does not let it lead: it has not answered"},
    {CONDITION_PRECHECK, false, true, true, "Its precheck does not let it lead: x"},
    {CONDITION_OTHER_LEASE, true, true, true, "It follows another lease: x."},
};

static void test_fitness_of_each_pair(void **state)
{
    char text[256];

    (void)state;
    for (size_t a = 0; a < ARRAY_SIZE(unfit); a++)
        for (size_t b = a; b < ARRAY_SIZE(unfit); b++) {
            all.count = 0;
            conditions_add(&all, unfit[b].code, "x", NULL);
            conditions_add(&all, unfit[a].code, "x", NULL);
            assert_false(conditions_allow_election(&all, false));
            assert_int_equal(conditions_allow_election(&all, true), unfit[a].adopts && unfit[b].adopts);
            assert_int_equal(!conditions_prevent_start(&all, false), unfit[a].restarts && unfit[b].restarts);
            assert_int_equal(!conditions_prevent_start(&all, true),
                             unfit[a].restarts_after_package && unfit[b].restarts_after_package);
            assert_int_equal(conditions_first(&all, EFFECT_UNFIT)->code, unfit[a].code);
            assert_true(starts_with(condition_sentence(all.list, text, sizeof text), unfit[a].sentence));
        }
}

static void test_no_warning_costs_an_election(void **state)
{
    (void)state;
    all.count = 0;
    for (enum condition_code code = CONDITION_OTHER_LEASE + 1; code < CONDITION_CODES; code++)
        conditions_add(&all, code, "x", NULL);
    assert_true(conditions_allow_election(&all, false));
    assert_false(conditions_prevent_start(&all, false));
    assert_int_equal(conditions_first(&all, EFFECT_STEP)->code, CONDITION_WITHHELD);
}

static void test_long_list_loses_no_entry(void **state)
{
    char json[CONDITIONS_JSON_SIZE], text[PROBLEM_TEXT_SIZE] = "";

    (void)state;
    for (int i = 0; i < 99; i++)
        strbuf_append_or_cut(text, sizeof text, "€\"\\");
    all.count = 0;
    for (enum condition_code code = 0; code < CONDITION_CODES; code++)
        if (!(condition_kind(code)->effects & EFFECT_UNPUBLISHED))
            conditions_add(&all, code, text, text);
    for (int i = 1; i < LEASE_ENDPOINTS_MAX; i++)
        conditions_add(&all, CONDITION_REHEARSAL, text, text);
    conditions_encode(&all, json);
    conditions_decode(json, &decoded);
    assert_int_equal(decoded.count, all.count);
    for (size_t i = 0; i < all.count; i++) {
        assert_int_equal(decoded.list[i].code, all.list[i].code);
        assert_true(starts_with(decoded.list[i].text, "€"));
    }
}

static void test_foreign_list_is_read_safely(void **state)
{
    (void)state;
    conditions_decode("[1, {}, {\"code\":\"later\",\"text\":\"a\\u001b\",\"remedy\":\"b\",\"more\":1}]",
                      &decoded);
    assert_int_equal(decoded.count, 1);
    assert_true(condition_has_effect(decoded.list, EFFECT_WARNS));
    assert_string_equal(decoded.list->text, "a?");
    conditions_decode("[{\"code\":", &decoded);
    assert_int_equal(decoded.count, 0);
}

static void test_only_a_refusal_fails_a_rehearsal(void **state)
{
    static const unsigned unknown[] = {0,    1020, 1053, 1205, 1213, 1317,
                                       1927, 1969, 2002, 2006, 2013, WORKER_ERROR_NOT_GALERA};
    static const unsigned refusals[] = {1021, 1040, 1045, 1290, 1305, 1370, 1644, 1805, 2005, 2026, 4151};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(unknown); i++)
        assert_false(rehearsal_is_refusal(&(struct worker_result){.error = unknown[i]}));
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++)
        assert_true(rehearsal_is_refusal(&(struct worker_result){.error = refusals[i]}));
    assert_false(rehearsal_is_refusal(&(struct worker_result){.error = 1047, .non_primary = true}));
}

static void test_remedy_fits_the_stage(void **state)
{
    (void)state;
    assert_non_null(strstr(remedy_at(ANSWER_STAGE_WRITE, CR_SERVER_LOST), "full disk"));
    assert_null(strstr(remedy_at(ANSWER_STAGE_READ, CR_SERVER_LOST), "disk"));
    assert_non_null(strstr(remedy_at(ANSWER_STAGE_CONNECT, CR_SERVER_LOST), "firewall"));
    assert_non_null(strstr(remedy_at(ANSWER_STAGE_CONNECT, ER_ACCESS_DENIED_ERROR), "password_file"));
    assert_null(strstr(remedy_at(ANSWER_STAGE_WRITE, ER_ACCESS_DENIED_ERROR), "password_file"));
    assert_null(remedy_at(ANSWER_STAGE_CONNECT, ER_UNKNOWN_ERROR));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fitness_of_each_pair),
        cmocka_unit_test(test_no_warning_costs_an_election),
        cmocka_unit_test(test_long_list_loses_no_entry),
        cmocka_unit_test(test_foreign_list_is_read_safely),
        cmocka_unit_test(test_only_a_refusal_fails_a_rehearsal),
        cmocka_unit_test(test_remedy_fits_the_stage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
