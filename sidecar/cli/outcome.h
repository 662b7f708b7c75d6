#pragma once
/* Waits for the outcome of a request and prints it.  */
#include <jansson.h>
#include <stdint.h>

#include "cli/session.h"
#include "database/blocking/blocking_request.h"

struct outcome_wait {
    struct session *session;
    uint64_t request_id;
    uint64_t requested_ns, until_ns;  /* CLOCK_BOOTTIME */
    const struct action_spec *action; /* if it stops the controller, also wait for the next leader */
};

/* The exit code. */
int outcome_await(const struct outcome_wait *wait);

/* For --no-wait: only reports that the request is written. */
int outcome_print_pending(const struct cli_options *options, uint64_t request);

/* ---------------------------------------------------------------- a start */

/* The member with the first failed start above @after_epoch. NULL: none. */
const struct rows_member *start_find_failed(const struct rows_member *members, size_t count,
                                            uint64_t after_epoch);

/* On stderr. Returns CLI_FAILED. */
int start_print_failure(const struct rows_member *member);

/*
 * Has the controller of @leader been watched for long enough? A program that cannot work often ends just
 * after its promote hook. This takes a second at most. *@since_ns begins as 0.
 */
bool start_has_settled(const struct config *config, const struct rows_member *members, size_t count,
                       const char *leader, uint64_t *since_ns);

/* ---------------------------------------------------------------- the next leader */

/*
 * Before the request. Gives the previous leader a moment to become electable again. Without --to, warns if no
 * other member can lead. That is no refusal: a step-down is also a way to restart the controller. With
 * --all it is one: then this returns false, after the members' reasons.
 */
bool successor_await_candidate(struct session *session, const struct lease_row *row);

/* One line on stdout. @previous: the previous leader. */
void successor_print(const struct blocking_successor *successor, const char *previous);

/* Adds leader, epoch, downtime_ms and gap_ms, null where they are not known. 0 or -1. */
int successor_add_json(const struct blocking_successor *successor, json_t *object);

/* On stderr, with a line for each live member. */
void successor_explain_none(struct session *session);

/* On stderr: why @successor leads, and not @target. */
void successor_explain_miss(struct session *session, const struct blocking_successor *successor,
                            const char *target);
