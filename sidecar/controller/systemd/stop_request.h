#pragma once
/*
 * Did an administrator or the host ask for the stop of the units (R9)? If in doubt, we assume a crash. After
 * a requested stop, the sidecar starts the units at once and counts no restart, so a wrong "requested" could
 * restart them for ever.
 *
 * systemd does not record why a unit has stopped. The signs are a stop job, and a unit that left the state
 * "active" before its main process ended.
 */
#include "controller/systemd/health.h"

/* In rising order of doubt. */
enum stop_request {
    STOP_REQUESTED,
    /*
     * Requested only if the unit had a job just now (job_watch.h). A daemon that announces its own end with
     * STOPPING=1 looks the same otherwise.
     */
    STOP_REQUESTED_IF_JOB,
    STOP_UNREQUESTED,
};

/* Judges one unit that no longer runs. Pure. */
enum stop_request stop_request_of(const struct unit_info *unit);

/*
 * A stop has replaced the start job of @unit. Was that stop requested? Queries systemd, because the crash of
 * a required service also causes a stop.
 */
bool stop_request_cancelled_start(struct manager *manager, const struct unit_info *unit);

/*
 * Judges all units that @health finds dead, and returns the most doubtful result. @had_job is that of
 * job_watch.h. Queries systemd about the services that they require.
 */
enum stop_request stop_request_read(struct manager *manager, const struct unit_set *set,
                                    const struct health *health, uint64_t had_job);
