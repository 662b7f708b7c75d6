#pragma once
/*
 * `galera-lease run -- COMMAND` (R38). This process is the front (controller/once.h). It belongs to the
 * user's terminal and job, and may be process 1. So the sidecar is its child, in a session of its own.
 */
#include "cli/session.h"

/* The exit codes that are not the command's. The last two are as in timeout(1). */
#define RUN_ONCE_GAVE_UP     123
#define RUN_ONCE_LEASE_LOST  124
#define RUN_ONCE_NOT_STARTED 125

int run_once(struct session *session);
