#pragma once
/* Explains each enum lease_reason in words, for the dashboard and `history`. Pure. Thread: any. */
#include "database/sql/action.h"
#include "lease/core/lease.h"

/* Continues a sentence about a member: "it took the free lease". "" for LEASE_REASON_NONE. */
const char *reason_explain(enum lease_reason reason);

/*
 * The same for a row of the history, whose @reason begins with a reason's name: "free", "unhealthy: exit 1".
 * "" for other texts, and for a request (@who is not empty), whose reason an operator wrote. @origin: the
 * row's column request_origin, which says who filed the request behind the event.
 */
const char *reason_explain_row(const char *reason, const char *who, const char *origin);

#define REASON_LAUNCHED "launched"

/* An event of the history, as people read it. The texts are constants, or the arguments. */
struct event_words {
    const char *what, *reason, *explanation;
};

/*
 * Two stored forms would mislead: a sidecar's launch is the event "stopped", and a restart carries the reason
 * of the stop before it.
 */
struct event_words reason_describe_event(const char *what, const char *reason, const char *who,
                                         const char *origin);

/* The label after the account in an event's reason: "switchover, asked by sidecar@h1 (drill): ...". */
const char *reason_origin_label(enum action_origin origin);
