#pragma once
/*
 * Why the leader refuses a request. Each function that takes @ret returns the outcome, which it may write
 * there, or NULL if it has no objection.
 */
#include "daemon/context.h"

#define REFUSAL_SIZE (ROWS_TEXT_MAX + 1)

/* R11: might another member take the lease after the step-down @request? */
bool refusals_has_successor(const struct context *ctx, const struct rows_request *request);

/*
 * Refuses a switchover to a silent member: the controller would stop here and could not start there. The SQL
 * procedure refuses only the certain cases. Only a sidecar can tell whether a heartbeat still changes,
 * because the nodes' clocks may differ.
 */
const char *refusals_silent(const struct context *ctx, const char *target, char ret[REFUSAL_SIZE]);

/*
 * R36.7: refuses the request if @member has failed its rehearsal of a takeover. The controller would stop,
 * and @member could not claim the lease to start it again.
 */
const char *refusals_cannot_claim(const struct context *ctx, const struct rows_request *request,
                                  const char *member, char ret[REFUSAL_SIZE]);

/*
 * Refuses a step-down if all members that could lead next have failed their rehearsal. That includes this
 * member if it is eligible: without another candidate, the controller starts here again.
 */
const char *refusals_none_can_claim(const struct context *ctx, const struct rows_request *request,
                                    char ret[REFUSAL_SIZE]);

/* Refuses a restart if the controller could not start here again after its stop. */
const char *refusals_unfit(const struct context *ctx, const struct rows_request *request,
                           char ret[REFUSAL_SIZE]);

/*
 * R20, R25, R37.6: refuses a failback or a drill during a hold, a package upgrade or a job. The sender has
 * checked that, too, but they may have begun since.
 */
const char *refusals_maintenance(const struct context *ctx, enum action_origin origin, bool job_runs,
                                 char ret[REFUSAL_SIZE]);
