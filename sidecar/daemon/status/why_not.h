#pragma once
/*
 * Explains why this member does not lead, from the status of the core and the first condition that causes
 * that status.
 */
#include "database/sql/rows.h"

struct sidecar;

struct why_not {
    enum rows_reason code; /* for the readers of the member table */
    char reason[PROBLEM_TEXT_SIZE];
    char remedy[PROBLEM_TEXT_SIZE]; /* the first thing to do; empty: nothing, or the reason has it */
};

struct why_not why_not_explain(const struct sidecar *sidecar);
