#pragma once
/*
 * Chooses the statement for one write of the lease (R31). The sidecar does not know the table's layout. It
 * sends the next statement only if the answer proves that the last one has changed nothing:
 *
 *   a renewal ──► UPDATE, unless blocked ── no match ──┐
 *   a claim ────► UPDATE of no row ─────── allowed ───┴─► CALL write_lease ── no such procedure ──┐
 *   a release ────────────────────────────────────────────────────────────────────────────────────┴─► UPDATE
 *
 * The procedure needs neither the account's privilege to UPDATE, nor its quota of updates. Without the probe,
 * a member could start a controller whose lease it cannot renew. A plain lease table refuses a claim by the
 * last UPDATE.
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
