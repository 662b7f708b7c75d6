#pragma once
/*
 * Runs the one request that the leader has claimed: refuses it, lets it wait, or passes it to the core, and
 * finds its outcome. Any call may end the request, so call execution_take_outcome() after each.
 */
#include "daemon/context.h"

struct execution {
    struct context *ctx;
    struct {
        struct floating_ips *floating_ips;
        struct force_stop *force_stop;
        struct members *members;
        struct packages *packages;
        const struct stops *stops;
        const struct sync_child *sync;
        const struct timers *timers;
    } uses;

    enum {
        EXECUTION_IDLE,
        EXECUTION_AWAITS_TARGET, /* the switchover's target must wait before it takes a free lease (R11.9) */
        EXECUTION_SEEKS_ADDRESS, /* checking whether this host would keep a successor's floating IP */
        EXECUTION_FORCE_STOP,    /* a drill kills and restarts the controller, to test the forced stop */
        EXECUTION_IN_CORE,
        EXECUTION_FINISHED,
    } state;
    const struct rows_request *request;
    uint64_t since_ns;   /* when the state began, by clocks_boot_ns() */
    bool lease_released; /* the lease was released after the core got the request */
    bool stopped;        /* the controller has stopped for this request */
    char outcome[ROWS_TEXT_MAX + 1];

    uint64_t hold_id;                    /* the request behind the current hold */
    char hold_reason[ROWS_TEXT_MAX + 1]; /* who asked for that hold, and why */
};

bool execution_is_possible(const struct lease *lease);

/* @request must stay valid until it has an outcome. */
void execution_begin(struct execution *execution, const struct rows_request *request);

/* Retries a handover that waits for its target, or for the check of this host's addresses. */
void execution_continue_move(struct execution *execution);
/* The same, and ends a hold or an unhold that will get no note of the core. Call it regularly. */
void execution_poll(struct execution *execution);
void execution_advance_force_stop(struct execution *execution);
void execution_apply_note(struct execution *execution, const struct lease_command *note);

/* Returns the outcome once. NULL: no request has ended. */
const char *execution_take_outcome(struct execution *execution);

/*
 * The reason to write with the hold in @wanted. NULL without a hold, or if a previous sidecar began the hold:
 * the lease row then has the reason already.
 */
const char *execution_hold_reason(const struct execution *execution, const struct lease_row *wanted);
