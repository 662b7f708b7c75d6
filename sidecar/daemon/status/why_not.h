#pragma once
/*
 * Explains why this member does not lead, from the core's status and the first condition that causes it.
 *
 * A condition is one thing that is wrong with a member (R35).
 */
#include "database/sql/rows.h"

struct sidecar;

struct why_not {
    enum rows_reason code; /* for the readers of the member table */
    char reason[PROBLEM_TEXT_SIZE];
    char remedy[PROBLEM_TEXT_SIZE]; /* the first thing to do; empty: nothing, or the reason has it */
};

struct why_not why_not_explain(const struct sidecar *sidecar);
