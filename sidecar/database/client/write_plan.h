#pragma once
/*
 * Chooses the statement for one write of the lease (R31). The next statement is sent only if the answer
 * proves that the last one has changed nothing:
 *
 *   a claim ────► renew_lease of no row ─────── allowed ───► write_lease
 *   a renewal ──► renew_lease, unless blocked ── no match ──► write_lease ── is missing ──► renew_lease
 *   a release ──► renew_lease
 *
 * A lease is blocked if stopped_at or reviving is set in its row (R16).
 *
 * A claim begins with a renewal of no row (WRITE_STEP_PROBE). Without that test, a member could start a
 * controller whose lease it cannot renew.
 *
 * A renewal does not need write_lease, so a leader outlasts its loss, when no other member can claim.
 *
 * Pure. Thread: any.
 */
#include "database/sql/rows.h"

enum write_step { WRITE_STEP_PROBE, WRITE_STEP_RENEW, WRITE_STEP_CALL, WRITE_STEP_UPDATE };

struct write_plan {
    enum write_step step;
    enum lease_write kind;
    struct lease_version expected;
    struct lease_row wanted;
    bool has_hold_reason;
    char hold_reason[ROWS_TEXT_MAX + 1];
    unsigned flags; /* enum statement_flag */
};

/* The arguments are those of statement_write_lease(). */
struct write_plan write_plan_make(enum lease_write kind, const struct lease_version *expected,
                                  const struct lease_row *wanted, const char *hold_reason, unsigned flags);

/* Writes the current step's SQL into @buffer. Returns its length, or -errno. */
int write_plan_statement(const struct write_plan *plan, const char *lease, char *buffer, size_t size);

/* Takes the answer to the current step. True: send the next statement. */
bool write_plan_advance(struct write_plan *plan, enum lease_result outcome, unsigned error);
