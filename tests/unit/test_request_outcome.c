/* The sentences are those of 0.7.0, and not made from our macros: a stored format must not change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "database/sql/request_outcome.h"
#include "util/macro.h"

static void test_outcomes_of_the_last_release_are_decoded(void **)
{
    static const struct request_outcome cases[] = {
        {OUTCOME_OPEN, .text = ""},
        {OUTCOME_DONE, .text = "done: the controller is stopped and the lease is given back"},
        {OUTCOME_UNKNOWN, .text = "unknown: the sidecar that had begun it ended"},
        {OUTCOME_REFUSED, OUTCOME_CAUSE_NEEDLESS, "refused: there is no hold to end"},
        {OUTCOME_REFUSED, OUTCOME_CAUSE_JOB, "refused: a job of a timer runs"},
        {OUTCOME_REFUSED, OUTCOME_CAUSE_UNREHEARSED,
         "refused: nothing was stopped, because m2 has failed to rehearse its claim on all its nodes: 1045"},
        {OUTCOME_DONE, OUTCOME_CAUSE_UNSTORED,
         "done: the controller is stopped, but files are not stored. No room. It was stopped by force: late",
         "No room", "late"},
        {OUTCOME_DONE, .text = "done. It was stopped by force: files are not stored",
         .forced = "files are not stored"},
    };

    for (const struct request_outcome *c = cases; c < cases + ARRAY_SIZE(cases); c++) {
        const struct request_outcome o = request_outcome_decode(c->text);

        assert_int_equal(o.standing, c->standing);
        assert_int_equal(o.cause, c->cause);
        assert_string_equal(o.text, c->text);
        assert_string_equal(o.unstored, c->unstored);
        assert_string_equal(o.forced, c->forced);
    }
}

static void test_error_of_a_failed_rehearsal_is_found(void **)
{
    assert_string_equal(
        condition_claim_error("It could not claim the lease: a rehearsal failed on a:1, unix:/s: 1045: no"),
        "1045: no");
    assert_string_equal(condition_claim_error("It could not claim the lease: a rehearsal failed on a:"), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_outcomes_of_the_last_release_are_decoded),
        cmocka_unit_test(test_error_of_a_failed_rehearsal_is_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
