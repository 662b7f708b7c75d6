#pragma once
/* What is asked again and again beside the loop, and what its answers mean to the core: the precheck hook,
 * the controller's health URL, and its files. */
#include <jansson.h>
#include <stdatomic.h>

#include "http/view.h"
#include "monitor/poller.h"

struct node;

struct monitors {
    bool unguarded;                  /* a watchdog is required, and cannot be used */
    bool reach_known, reaches;       /* does the database node that the controller uses answer? */
    struct poller *precheck;         /* NULL: none is configured */
    struct poller_answer prechecked; /* the last answer */
    bool precheck_answered;

    struct poller *health;        /* NULL: there is no health URL */
    struct poller_answer healthy; /* the last answer about the start that leads; tag: its epoch, 0: none */
    struct poller *files;         /* NULL: none are compared */
    struct drift *drift;
    char digest[POLLER_TEXT_MAX + 1]; /* of the files, as published; "": none are compared */
    char drifted[256]; /* which of them differ from the leader's, as our own row says; "": none */

    _Atomic uint64_t leading_epoch; /* of the controller that leads here; 0: none does. For the threads */
    atomic_bool ending;             /* ... too */
};

/* That one can't be had is logged. Without its precheck a member that has one never leads. */
void monitors_start(struct node *node);
void monitors_end(struct monitors *monitors);

/* After each step of the core: who leads? */
void monitors_stepped(struct node *node);

/* What our own row says of our files; NULL: it was not there. */
void monitors_drifted(struct node *node, const char *drift);

/* What the health URL said last. */
enum view_health monitors_health(const struct node *node);
/* ... and why; NULL: there is none. */
json_t *monitors_health_status(const struct node *node);

/* After the client has heard something, or time has passed: can a controller be started here (R9)? */
void monitors_reach(struct node *node);

/* After the guardian has said something of the watchdog. */
void monitors_watchdog(struct node *node);

/* Why this member cannot be elected: one sentence. */
void monitors_why_unfit(const struct node *node, char *buf, size_t size);
