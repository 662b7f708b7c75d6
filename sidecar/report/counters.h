#pragma once
/*
 * The counters behind the sidecar's metrics. The loop updates and copies them. Pure: the caller passes the
 * time. Thread: the loop's.
 */
#include <stdint.h>

#include "lease/core/lease.h"
#include "optional/files/status.h"
#include "util/histogram.h"

/* How a write of the lease row ended: an answer of the database, or a timeout. */
enum counters_outcome {
    COUNTERS_CONFIRMED,
    COUNTERS_MISMATCH,
    COUNTERS_REFUSED,
    COUNTERS_UNKNOWN,
    COUNTERS_TIMED_OUT,
    COUNTERS_OUTCOMES
};

enum counters_hook {
    COUNTERS_PROMOTE,
    COUNTERS_DEMOTE,
    COUNTERS_CHECK,
    COUNTERS_FENCE, /* by the guardian, from its start to the confirmed stop */
    COUNTERS_PRECHECK,
    COUNTERS_HOOKS
};

#define COUNTERS_JOB_ALARMS 4

struct counters {
    uint64_t renewals[COUNTERS_OUTCOMES];
    struct histogram renewal_duration;    /* durations of confirmed renewals */
    uint64_t elections;                   /* won */
    uint64_t role_changes[LEASE_ROLES];   /* how often each was entered */
    uint64_t write_stalls;                /* write stalls in which this member kept leading */
    uint64_t alarms[LEASE_NOTE_LAST + 1]; /* raised here */
    uint64_t sync_alarms[SYNC_NOTES];
    uint64_t job_alarms[COUNTERS_JOB_ALARMS];
    uint64_t late_fences;
    struct {
        uint64_t count, timeouts, total_ns, max_ns;
    } pauses; /* of the controller (R23) */
    struct {
        struct histogram duration;
        uint64_t failures;
        uint64_t started_ns; /* 0: not running, or no start was counted */
    } hooks[COUNTERS_HOOKS];
    uint64_t guardian_starts;
    uint64_t healthy_answers, unhealthy_answers; /* answers of the health URL */

    bool renewing; /* a renewal is under way */
    uint64_t renewal_sent_ns;
};

/* Call when a write of the lease row is sent. Only one is in flight at a time. Only renewals are counted. */
void counters_write_sent(struct counters *counters, enum lease_write kind, uint64_t now_ns);
void counters_write_answered(struct counters *counters, enum lease_result answer, uint64_t now_ns);
void counters_write_timed_out(struct counters *counters); /* a timeout; ignored if no renewal is running */

void counters_count_note(struct counters *counters, enum lease_note note, enum lease_role role, bool alarm);
void counters_count_job_alarm(struct counters *counters, const char *what);

/* An end is ignored unless a start was counted. */
void counters_hook_started(struct counters *counters, enum counters_hook hook, uint64_t now_ns);
void counters_hook_ended(struct counters *counters, enum counters_hook hook, bool failed, uint64_t now_ns);
void counters_add_hook_run(struct counters *counters, enum counters_hook hook, bool failed, uint64_t took_ns);

/* Reports whether the guardian is fencing. A change of @fencing counts as the start or end of a fence. */
void counters_set_fencing(struct counters *counters, bool fencing, uint64_t now_ns);
uint64_t counters_fence_count(const struct counters *counters);

const char *counters_outcome_name(enum counters_outcome outcome);
const char *counters_hook_name(enum counters_hook hook);
const char *counters_job_alarm_name(unsigned index);
