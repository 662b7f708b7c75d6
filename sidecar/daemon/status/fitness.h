#pragma once
/*
 * Tells the core whether this member may be elected, and could start the controller (R9, R11). It also finds
 * the conditions that belong to no other module: those of the controller's database node, the watchdog, the
 * precheck hook and the start check.
 */
#include "daemon/context.h"
#include "daemon/controller/start_check.h"
#include "daemon/pollers.h"
#include "database/sql/rows.h"

struct fitness {
    struct context *ctx;
    struct {
        const struct floating_ips *floating_ips;
        const struct guardian_link *guardian;
        struct own_address *own_address;
        const struct packages *packages;
        const struct sync_child *sync;
        const struct tracking *tracking;
    } uses;

    bool started;
    struct lease_fitness reported; /* as last reported to the core */
    struct poller precheck;

    struct poller start_poller;
    struct start_check start_check;    /* owned by start_poller's thread */
    uint64_t start_wait_end_ns;        /* wait until then for the first start check; 0: the wait is over */
    struct member_setting extra_hooks; /* as that thread has listed them */
};

/* Starts the pollers. Until a configured precheck has run, this member does not lead. */
void fitness_start(struct fitness *fitness);
void fitness_end(struct fitness *fitness);

void fitness_report_if_changed(struct fitness *fitness);
/*
 * Updates the conditions about the controller's database node. Call after each answer of the database, and
 * once a second.
 */
void fitness_update_endpoint(struct fitness *fitness);
/*
 * Sets or clears the condition for an unusable watchdog. Call after each message from the guardian, which
 * feeds the watchdog.
 */
void fitness_update_watchdog(struct fitness *fitness);
void fitness_update_drain(struct fitness *fitness); /* after a read of the members */
/* Makes the next start check test state_dir. Call when the state file could not be written. */
void fitness_note_save_failed(struct fitness *fitness);

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct member_setting *fitness_extra_hooks(const struct fitness *fitness)
{
    return &fitness->extra_hooks;
}
