/* The findings about jobs (R40), and about a lease for commands (R38.10). */
#include <inttypes.h>

#include "report/rules.h"
#include "util/advice.h"
#include "util/format.h"

#define FAILED_JOBS_MAX 8

static void add_failed_job(const struct job *job, struct lease_report *report)
{
    const struct run *run = &job->last;
    char text[RUN_TEXT_SIZE], at[FORMAT_TIME_SIZE] = "";

    format_utc((time_t)(run->started_ms / 1000), "%F %T", at);
    report_add(report, REPORT_JOB_FAILED, NULL,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("read the job's output on %s. Its next good run ends this warning, and so does "
                             "{alarm ack} --reason TEXT"),
                      run->member),
               "the run of %.200s that began on %s at %s (UTC) %s%s", run->job, run->member, at,
               run_describe(run, text),
               job->failures > 1 || run->outcome != RUN_FAILED
                   ? FORMAT(64, "; %" PRIu64 " run(s) have failed since the last good one", job->failures)
                   : "");
}

void rules_jobs(const struct lease_facts *f, struct lease_report *report)
{
    const struct jobs *jobs = &f->summary->jobs;

    for (size_t i = 0; i < jobs->count && i < FAILED_JOBS_MAX && jobs->list[i].failures > 0; i++)
        add_failed_job(&jobs->list[i], report);
    if (f->summary->jobs_unknown)
        report_add(report, REPORT_UNREAD, NULL, NULL, "it is unknown whether a job has failed");
}

/* A lost holder is no outage either: the next command takes over. */
void rules_commands(const struct lease_facts *f, struct lease_report *report)
{
    const struct lease_row *row = f->context.row;
    size_t waiting = 0;

    FACTS_FOREACH_MEMBER (m, f)
        waiting += facts_member_is_alive(f, m) && !member_status_is_holder(&f->context, m);
    report_add(report, REPORT_COMMANDS, NULL, NULL, "the lease is for commands, and %s; %zu wait",
               row->state == LEASE_ROW_FREE ? "is free" : FORMAT(128, "%s holds it", row->holder), waiting);
    for (size_t i = 0; i < f->summary->drain_count; i++)
        rules_drain(&f->summary->drains[i], report);
}
