#pragma once
/*
 * Handles upgrades of the controller's package, for example by apt (R25). If the upgrade stops the
 * controller, the sidecar waits before it starts it again. This part also reads the installed version, and
 * notices a controller that still runs the old program after an upgrade.
 *
 * All functions run in the event loop's thread, and none blocks.
 */
#include "daemon/context.h"
#include "daemon/pollers.h"
#include "database/sql/rows.h"
#include "util/work.h"

struct packages {
    struct context *ctx;
    struct {
        const struct guardian_link *guardian;
    } uses;

    uint64_t waits_since_ns; /* when the wait for the upgrade began; 0: no wait */
    struct work *wait;
    bool restarts;        /* from the wait's start until this member promotes, follows or is fenced */
    bool controller_runs; /* at the last packages_update() */

    struct poller poller;
    char version[ROWS_WORD_MAX + 1];
    char old_program[DETAIL_TEXT_SIZE];
    uint64_t old_program_epoch;
};

void packages_start(struct packages *packages);
void packages_end(struct packages *packages);

/* Begin and end the wait for the upgrade. fitness_report_if_changed() tells the core. */
void packages_begin_wait(struct packages *packages);
void packages_end_wait(struct packages *packages);

/* Ends the wait once the controller starts. Call after each step of the core. */
void packages_update(struct packages *packages);
bool packages_wait_is_overdue(const struct packages *packages);

/* The first returns "" if the version is unknown, the second if no replaced program still runs. */
const char *packages_version(const struct packages *packages);
const char *packages_old_program(const struct packages *packages);

/* ---------------------------------------------------------------- accessors for other files */

static inline bool packages_is_waiting(const struct packages *packages)
{
    return packages->waits_since_ns != 0;
}

static inline uint64_t packages_waits_since_ns(const struct packages *packages)
{
    return packages->waits_since_ns;
}

static inline bool packages_restart_is_due(const struct packages *packages)
{
    return packages->restarts;
}
