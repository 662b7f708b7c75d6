#pragma once
/* Polls the controller's health URL and hashes its files, outside the loop. */
#include <stdatomic.h>

#include "daemon/context.h"
#include "daemon/pollers.h"
#include "optional/web/monitor/drift.h"
#include "report/view.h"

struct health_answer {
    uint64_t epoch; /* that it is about; 0: there is no answer */
    bool ok;
    char text[1024]; /* the reason for a failure */
};

/* A reload of a poller's options replaces that poller, so no result of the old options arrives. */
struct monitors {
    struct context *ctx;
    struct {
        const struct unit_watch *unit_watch;
    } uses;

    struct poller health;
    struct health_answer last_health;
    uint64_t grace_until_ns; /* after a reload of the URL, ignore failures until then, or until it passes */
    _Atomic uint64_t leading_epoch; /* for that poller: the epoch while this member leads, else 0 */

    struct poller drift;
    char digest[DRIFT_DIGEST_MAX + 1]; /* of the files, as published; "": none are compared */
    char drift_list[256];              /* the files that differ from the leader's; "": none */
};

void monitors_start(struct monitors *monitors);
void monitors_reload_health(struct monitors *monitors);
void monitors_reload_drift(struct monitors *monitors);
void monitors_end(struct monitors *monitors);

/* Call after each step of the core. Tells the pollers whether this member leads. */
void monitors_update_epoch(struct monitors *monitors);

/*
 * Stores and logs which files differ from the leader's. @drift is that list from our row of the member table,
 * or NULL if the row is missing.
 */
void monitors_set_drift(struct monitors *monitors, const char *drift);

/* The last result of the health URL. */
enum view_health monitors_health(const struct monitors *monitors);

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct health_answer *monitors_last_health(const struct monitors *monitors)
{
    return &monitors->last_health;
}

static inline const char *monitors_digest(const struct monitors *monitors)
{
    return monitors->digest;
}

static inline const char *monitors_drift_list(const struct monitors *monitors)
{
    return monitors->drift_list;
}
