#include "database/client/write_plan.h"

#include "database/link/answer.h"
#include "database/sql/statement.h"
#include "util/utf8.h"

struct write_plan write_plan_make(enum lease_write kind, const struct lease_version *expected,
                                  const struct lease_row *wanted, const char *hold_reason, unsigned flags)
{
    struct write_plan plan = {.step = WRITE_STEP_PROBE,
                              .kind = kind,
                              .expected = *expected,
                              .wanted = *wanted,
                              .has_hold_reason = hold_reason != NULL,
                              .flags = flags};

    if (kind == LEASE_WRITE_RENEW)
        plan.step = WRITE_STEP_RENEW;
    if (kind == LEASE_WRITE_RELEASE)
        plan.step = WRITE_STEP_UPDATE;
    utf8_copy(plan.hold_reason, sizeof plan.hold_reason, hold_reason ?: "");
    return plan;
}

int write_plan_statement(const struct write_plan *plan, const char *lease, char *buffer, size_t size)
{
    static const unsigned flags[] = {[WRITE_STEP_PROBE] = STATEMENT_NO_ROW,
                                     [WRITE_STEP_RENEW] = STATEMENT_UNBLOCKED,
                                     [WRITE_STEP_CALL] = STATEMENT_CALL,
                                     [WRITE_STEP_UPDATE] = 0};

    return statement_write_lease(buffer, size, lease, plan->kind, &plan->expected, &plan->wanted,
                                 plan->has_hold_reason ? plan->hold_reason : NULL,
                                 plan->flags | flags[plan->step]);
}

bool write_plan_advance(struct write_plan *plan, enum lease_result outcome, unsigned error)
{
    if ((plan->step == WRITE_STEP_PROBE && outcome == LEASE_RESULT_OK) ||
        (plan->step == WRITE_STEP_RENEW && outcome == LEASE_RESULT_MISMATCH))
        plan->step = WRITE_STEP_CALL;
    else if (plan->kind == LEASE_WRITE_RENEW && plan->step == WRITE_STEP_CALL &&
             outcome == LEASE_RESULT_REFUSED && answer_procedure_missing(error))
        plan->step = WRITE_STEP_UPDATE;
    else
        return false;
    return true;
}
