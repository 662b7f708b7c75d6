#pragma once
/*
 * Tells the core what this member's conditions allow (R9, R11). It also finds the conditions that belong to
 * no other part: those of the controller's database node, the watchdog, the precheck hook and the start
 * check.
 */
#include "daemon/controller/start_check.h"
#include "database/sql/rows.h"
#include "util/poller.h"

struct sidecar;

struct fitness {
    bool started;
    struct lease_fitness reported; /* as last reported to the core */
    struct poller *precheck;       /* NULL: none is configured */

    struct poller *start_poller;
    struct start_check start_check; /* owned by start_poller's thread */
    uint64_t start_wait_end_ns;     /* wait until then for the first start check; 0: the wait is over */

    /* start_poller also lists the extra hooks. It passes them on under config_lock. */
    struct member_setting extra_hooks, listed_extra_hooks;
};

/* If a configured precheck cannot start, this member never leads. */
void fitness_start(struct sidecar *sidecar);
void fitness_end(struct fitness *fitness);

void fitness_report_if_changed(struct sidecar *sidecar);
void fitness_update_endpoint(struct sidecar *sidecar);  /* after a database answer or a tick */
void fitness_update_watchdog(struct sidecar *sidecar);  /* after a report of the guardian */
void fitness_note_save_failed(struct sidecar *sidecar); /* the state file could not be written */

/* ---------------------------------------------------------------- for the other parts */

static inline const struct member_setting *fitness_extra_hooks(const struct fitness *fitness)
{
    return &fitness->extra_hooks;
}
