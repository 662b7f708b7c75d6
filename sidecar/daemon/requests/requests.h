#pragma once
/* Reads the operators' requests, claims one at a time for execution.h, and writes its outcome. */
#include "daemon/context.h"

#define REQUESTS_MAX 16 /* in one read */

struct requests {
    struct context *ctx;
    struct {
        struct execution *execution;
        struct members *members;
    } uses;

    uint64_t id;                 /* the request that is claimed and not finished; 0: none */
    struct rows_request current; /* the row of this request */
    bool claim_under_way;        /* the statement that claims the request is not answered yet */
    bool claim_unknown;          /* a claim may have been applied, or may still be */
    uint64_t announced_ns;       /* when a renewal last reported whether there is a request */
    /* The answer to the last confirmed write of the lease said that no request is open. */
    bool none_open;
    /* The promote hook waits until then, in case `start --hold` has asked for a hold (R12.2); 0: no wait. */
    uint64_t start_waits_until_ns;
};

/* Decodes the answer to statement_read_requests(). Returns their number, oldest first; 0 after a failure. */
size_t requests_decode(const struct client_answer *answer, struct rows_request ret[REQUESTS_MAX]);

/* Reads the requests if @answer, the answer to a write of the lease, says that one is open. */
void requests_query_if_announced(struct requests *requests, const struct client_answer *answer);
void requests_apply_note(struct requests *requests, const struct lease_command *note);
/* Retries a handover that waits for its target, or for the check of this host's addresses. */
void requests_continue_move(struct requests *requests);
void requests_advance_force_stop(struct requests *requests);
/* R12.2: must the promote hook still wait, because a hold may have been requested for this start? */
bool requests_delay_start(const struct requests *requests);

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct rows_request *requests_current(const struct requests *requests)
{
    return &requests->current;
}

static inline uint64_t requests_current_id(const struct requests *requests)
{
    return requests->id;
}
