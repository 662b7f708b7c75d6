#pragma once
/* A drained host is drained in each lease that it joins, too (R41). */
#include "cli/setup/plan.h"

struct enable_drain {
    struct session *session; /* with the lease's own login */
    char reason[ROWS_TEXT_MAX + 1];
};

/*
 * Adds that step if another lease of this host has drained it. With @needs_leader it refuses instead.
 * CLI_OK, or an exit code after a message.
 */
int enable_drain_plan(struct plan *plan, struct enable_drain *drain, struct session *reader,
                      bool needs_leader);
