#pragma once
/*
 * Chooses the statement for one write of the lease (R31). The next statement is sent only if the answer
 * proves that the last one has changed nothing:
 *
 *   a claim ────► UPDATE of no row ─────── allowed ───► CALL write_lease
 *   a renewal ──► UPDATE, unless blocked ── no match ──► CALL write_lease ── no such procedure ──► UPDATE
 *   a release ──► UPDATE
 *
 * A lease is blocked if stopped_at or reviving is set in its row (R16).
 *
 * A claim begins with an UPDATE of no row (WRITE_STEP_PROBE), which tests that the account could renew. The
 * procedure works even without the UPDATE privilege, or when the quota of updates is used up. So without that
 * test, a member could start a controller whose lease it cannot renew.
 *
 * A renewal needs no procedure, so a leader outlasts the loss of write_lease, when no other member can claim.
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
