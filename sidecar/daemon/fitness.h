#pragma once
/*
 * Decides whether this member may be elected (R9, R11), and reports that to the core. It needs its
 * controller's database node, a required watchdog, a link for its floating IPs, its tracked units, a passed
 * precheck hook and a passed start check.
 */
#include "daemon/start_check.h"
#include "db/sql/rows.h"
#include "monitor/poller.h"

struct node;

struct fitness {
    bool watchdog_missing;                     /* a watchdog is required, and cannot be used */
    bool package_unfinished;                   /* R25: it has lost the lease during the wait */
    bool selftest_missing;                     /* R21 */
    bool endpoint_checked, endpoint_reachable; /* does the database node that the controller uses answer? */
    struct poller *precheck;                   /* NULL: none is configured */
    struct poller_result precheck_result;      /* the last result */
    bool has_precheck_result;
    bool reported_fit, reported_address_lost, reported_upgrading; /* as last reported to the core */

    struct poller *start_poller;
    struct start_check start_check; /* belongs to that poller */
    uint64_t start_wait_end_ns;     /* its first result is awaited until then; 0: no longer */
    struct problem start_problem;   /* its last result */
    struct problem node_problem;    /* the controller's database node has read_only on */
    struct problem address_problem; /* a floating IP does not work here */
    struct problem tracked_problem; /* a tracked unit is down */

    /* That poller also lists the extra hooks. It passes them on under config_lock. */
    struct member_setting extra_hooks, listed_extra_hooks;
};

void fitness_start(struct node *node); /* if a configured precheck cannot start, this member never leads */
void fitness_end(struct fitness *fitness);

void fitness_report_if_changed(struct node *node);
void fitness_update_endpoint(struct node *node);     /* after a database answer or a tick */
void fitness_update_watchdog(struct node *node);     /* after a report of the guardian */
void fitness_update_floating_ips(struct node *node); /* after a report of their keeper */
void fitness_update_tracking(struct node *node);     /* after a change of the tracked units */
void fitness_mark_save_failed(struct node *node);    /* the state file could not be written */

/* Why this member cannot be elected: one sentence. */
void fitness_unfit_reason(const struct node *node, char *buf, size_t size);
enum rows_reason fitness_unfit_code(const struct node *node);

/* What to do if the controller cannot start here; NULL: it can, or another reason comes first. */
const char *fitness_remedy(const struct node *node);
