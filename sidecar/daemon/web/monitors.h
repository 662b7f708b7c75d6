#pragma once
/* Polls the controller's health URL and hashes its files, outside the loop. */
#include <stdatomic.h>

#include "daemon/context.h"
#include "report/view.h"
#include "util/loop.h"
#include "util/poller.h"

struct monitors {
    struct context *ctx;
    struct {
        const struct unit_watch *unit_watch;
    } uses;

    struct poller *health;            /* NULL: there has been no health URL */
    struct poller_result last_health; /* the URL's last answer; its .tag is the epoch, or 0 for none */
    uint64_t grace_until_ns; /* after a reload of the URL, ignore failures until then, or until it passes */
    struct poller *drift_poller; /* NULL: no files have been compared */
    struct drift *drift;         /* drift_poller's thread owns this and drift_version */
    uint64_t drift_version;
    char digest[POLLER_TEXT_MAX + 1]; /* of the files, as published; "": none are compared */
    char drift_list[256];             /* the files that differ from the leader's; "": none */

    _Atomic uint64_t leading_epoch; /* for the pollers: the epoch while this member leads, else 0 */
    _Atomic uint64_t health_version, drift_options_version; /* count the reloads of each poller's options */
    atomic_bool ending;                                     /* tells the pollers that the sidecar ends */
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

static inline const struct poller_result *monitors_last_health(const struct monitors *monitors)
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
