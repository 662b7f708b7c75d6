#pragma once
/*
 * Periodic checks that run outside the loop: the start check, the precheck hook, the controller's health URL,
 * and its files. Translates their results for the core.
 */
#include <stdatomic.h>

#include "daemon/start_check.h"
#include "http/view.h"
#include "monitor/poller.h"

struct node;

struct monitors {
    bool watchdog_missing;                     /* a watchdog is required, and cannot be used */
    bool endpoint_checked, endpoint_reachable; /* does the database node that the controller uses answer? */
    struct poller *precheck;                   /* NULL: none is configured */
    struct poller_result prechecked;           /* the last answer */
    bool has_precheck_result;
    bool reported_fit; /* as last reported to the core */

    struct poller *start;
    struct start_check start_check;     /* belongs to that poller */
    uint64_t start_awaited_ns;          /* its first answer is awaited until then; 0: no longer */
    struct start_problem start_problem; /* its last answer */

    struct poller *health;        /* NULL: there is no health URL */
    struct poller_result healthy; /* the last answer for the current start; tag: its epoch, 0: none */
    struct poller *files;         /* NULL: none are compared */
    struct drift *drift;
    char digest[POLLER_TEXT_MAX + 1]; /* of the files, as published; "": none are compared */
    char drifted[256];                /* files that differ from the leader's, from our member row; "": none */

    _Atomic uint64_t leading_epoch; /* for the pollers: the epoch while this member leads, else 0 */
    atomic_bool ending;             /* also for the pollers */
};

/* Logs each monitor that cannot start. If a configured precheck cannot start, this member never leads. */
void monitors_start(struct node *node);
void monitors_end(struct monitors *monitors);

/* After each step of the core: tells the pollers whether this member leads. */
void monitors_after_step(struct node *node);

/* @drift: the differing files, from our member row; NULL: the row is missing. */
void monitors_set_drift(struct node *node, const char *drift);

/* The last result of the health URL. */
enum view_health monitors_health(const struct node *node);

/* After a database answer or a tick: checks whether a controller can be started here (R9). */
void monitors_check_endpoint(struct node *node);

/* Call when the state file could not be written. */
void monitors_on_save_error(struct node *node);

/* Call after the guardian has reported the state of the watchdog. */
void monitors_check_watchdog(struct node *node);

/* Why this member cannot be elected: one sentence. */
void monitors_unfit_reason(const struct node *node, char *buf, size_t size);

/* What to do if the controller cannot start here; NULL: it can, or another reason comes first. */
const char *monitors_remedy(const struct node *node);
