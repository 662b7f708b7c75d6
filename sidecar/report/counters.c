#include "report/counters.h"

#include <string.h>

void counters_write_sent(struct counters *c, enum lease_write kind, uint64_t now_ns)
{
    c->renewing = kind == LEASE_WRITE_RENEW;
    c->renewal_sent_ns = now_ns;
}

static enum counters_outcome outcome_of(enum lease_result answer)
{
    switch (answer) {
    case LEASE_RESULT_OK: return COUNTERS_CONFIRMED;
    case LEASE_RESULT_NO_ROW:
    case LEASE_RESULT_MISMATCH: return COUNTERS_MISMATCH;
    case LEASE_RESULT_REFUSED: return COUNTERS_REFUSED;
    case LEASE_RESULT_UNKNOWN: return COUNTERS_UNKNOWN;
    }
    return COUNTERS_UNKNOWN;
}

void counters_write_answered(struct counters *c, enum lease_result answer, uint64_t now_ns)
{
    if (!c->renewing)
        return;
    c->renewing = false;
    c->renewals[outcome_of(answer)]++;
    if (answer == LEASE_RESULT_OK)
        histogram_add(&c->renewal_duration, now_ns - c->renewal_sent_ns);
}

void counters_write_timed_out(struct counters *c)
{
    c->renewals[COUNTERS_TIMED_OUT] += c->renewing;
    c->renewing = false;
}

void counters_count_note(struct counters *c, enum lease_note note, enum lease_role role, bool alarm)
{
    c->alarms[note] += alarm;
    c->write_stalls += note == LEASE_NOTE_STALLED;
    if (note == LEASE_NOTE_ACQUIRED)
        c->elections++;
    if (note == LEASE_NOTE_ROLE && role < LEASE_ROLES)
        c->role_changes[role]++;
}

void counters_hook_started(struct counters *c, enum counters_hook hook, uint64_t now_ns)
{
    c->hooks[hook].started_ns = now_ns;
}

void counters_hook_ended(struct counters *c, enum counters_hook hook, bool failed, uint64_t now_ns)
{
    if (c->hooks[hook].started_ns == 0)
        return;
    counters_add_hook_run(c, hook, failed, now_ns - c->hooks[hook].started_ns);
    c->hooks[hook].started_ns = 0;
}

void counters_add_hook_run(struct counters *c, enum counters_hook hook, bool failed, uint64_t took_ns)
{
    c->hooks[hook].failures += failed;
    histogram_add(&c->hooks[hook].duration, took_ns);
}

void counters_set_fencing(struct counters *c, bool fencing, uint64_t now_ns)
{
    if (!fencing)
        counters_hook_ended(c, COUNTERS_FENCE, false, now_ns);
    else if (c->hooks[COUNTERS_FENCE].started_ns == 0)
        counters_hook_started(c, COUNTERS_FENCE, now_ns);
}

uint64_t counters_fence_count(const struct counters *c)
{
    uint64_t count = c->hooks[COUNTERS_FENCE].started_ns != 0;

    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++)
        count += c->hooks[COUNTERS_FENCE].duration.counts[i];
    return count;
}

const char *counters_outcome_name(enum counters_outcome outcome)
{
    static const char *const names[] = {"confirmed", "mismatch", "refused", "unknown", "silent"};

    return outcome < COUNTERS_OUTCOMES ? names[outcome] : "?";
}

const char *counters_hook_name(enum counters_hook hook)
{
    static const char *const names[] = {"promote", "demote", "check", "fence", "precheck"};

    return hook < COUNTERS_HOOKS ? names[hook] : "?";
}

const char *counters_job_alarm_name(unsigned index)
{
    static const char *const names[COUNTERS_JOB_ALARMS] = {"job-missed", "job-killed", "job-unknown",
                                                           "job-failed"};

    return names[index];
}

void counters_count_job_alarm(struct counters *c, const char *what)
{
    for (unsigned i = 0; i < COUNTERS_JOB_ALARMS; i++)
        c->job_alarms[i] += strcmp(what, counters_job_alarm_name(i)) == 0;
}
