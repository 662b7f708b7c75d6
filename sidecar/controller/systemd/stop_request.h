#pragma once
/*
 * Did an administrator or the host ask for the stop of the units (R9)? If in doubt, it was a crash: a
 * requested stop is followed by a start without a pause, and without a limit.
 *
 * systemd does not record why a unit has stopped. The signs are a stop job, and a unit that left the state
 * "active" before its main process ended.
 */
#include "controller/systemd/health.h"

/* In rising order of doubt. */
enum stop_request {
    STOP_REQUESTED,
    STOP_REQUESTED_IF_JOB, /* only if it had a job just now (job_watch.h): it may have announced its own end
                            */
    STOP_UNREQUESTED,
};

/* Of a unit that no longer runs. Pure. */
enum stop_request stop_request_of(const struct unit_info *unit);

/* A stop has replaced the start job of @unit. Was that stop asked for? Asks about other units. */
bool stop_request_cancelled_start(struct manager *manager, const struct unit_info *unit);

/* Of all units that @health finds dead. @had_job has one bit for each unit. Asks about other units. */
enum stop_request stop_request_read(struct manager *manager, const struct unit_set *set,
                                    const struct health *health, uint64_t had_job);
