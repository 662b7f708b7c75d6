#pragma once
/*
 * Explains why this member does not lead, from the status of the core and the first condition that causes
 * that status.
 */
#include "daemon/context.h"
#include "database/sql/rows.h"
#include "util/problem.h"

/* This part has no state. */
struct why_not_sources {
    struct context *ctx;
    struct {
        const struct errors *errors;
        const struct escapes *escapes;
        const struct guardian_link *guardian;
        const struct hooks *hooks;
        const struct members *members;
        const struct monitors *monitors;
        const struct packages *packages;
        const struct stall_status *stall_status;
        const struct starts *starts;
        const struct tracking *tracking;
    } uses;
};

/*
 * The code is an enum rows_reason, for the readers of the member table. The remedy is the first thing to do;
 * empty: nothing, or the text has it.
 */
struct problem why_not_explain(const struct why_not_sources *sources);
