#pragma once
/*
 * Changes this member's list of conditions (database/sql/conditions.h). A call that changes nothing is cheap.
 * A change is logged, and reaches the core, the status and the other members after the event loop's current
 * callback.
 */
#include "daemon/context.h"
#include "database/sql/conditions.h"

/* Replaces the entry of @code. @remedy may be NULL. */
void condition_set(struct context *ctx, enum condition_code code, const char *text, const char *remedy);
void condition_clear(struct context *ctx, enum condition_code code);

/* Sets the condition if @holds, and clears it otherwise. */
void condition_set_if(struct context *ctx, bool holds, enum condition_code code, const char *text);

/* Gives @code one entry for each of @problems. Empty ones at the end do not count. */
void condition_set_each(struct context *ctx, enum condition_code code, const struct problem *problems,
                        size_t count);

bool condition_holds(const struct context *ctx, enum condition_code code);
