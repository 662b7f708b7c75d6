#include "cli/running_job.h"

#include "cli/session_wait.h"
#include "cli/terminal.h"
#include "database/sql/timer.h"
#include "util/cleanup.h"
#include "util/format.h"

#define POLL_NS      (250 * NS_PER_MS)
#define UNKNOWN_TEXT "cannot tell whether a job runs"

struct running_job {
    bool exists;
    bool is_known; /* the schema has the table */
    struct timer_row timer;
    char member[LEASE_NAME_MAX + 1];
};

/* After a read of the @row. */
static void find_job(struct session *s, const struct lease_row *row, struct running_job *ret)
{
    _cleanup_(table_freep) struct table *timers =
        blocking_query_or_null(s->db, TIMER_READ_SQL, s->config->name);

    ret->is_known = timers != NULL;
    ret->exists = row->state != LEASE_ROW_FREE && timer_find_running(timers, row->version.epoch, &ret->timer);
    strcpy(ret->member, row->holder);
}

/* If this fails, the wait only takes longer. */
void running_job_pause_timers(struct session *s, uint64_t *last_ns)
{
    struct blocking_error ignored;

    if (clocks_boot_ns() - *last_ns < TIMER_PAUSE_EVERY_NS || !blocking_is_connected(s->db) ||
        blocking_facts(s->db)->schema_age != SCHEMA_AGE_CURRENT)
        return;
    *last_ns = clocks_boot_ns();
    blocking_exec(s->db, FORMAT(256, TIMER_PAUSE_SQL, s->config->name), NULL, &ignored);
}

static int await_end(struct session *s, const char *name)
{
    struct running_job job;
    struct lease_row row;
    uint64_t paused_ns = 0;
    bool found = false;

    SESSION_WAIT (wait, s, s->options->timeout_given ? clocks_boot_ns() + s->limit_ns : UINT64_MAX, POLL_NS) {
        if (blocking_read_lease(s->db, true, s->config->name, &row, &found) != BLOCKING_OK)
            continue;
        if (!found)
            return CLI_OK; /* the verb's next read reports that */
        find_job(s, &row, &job);
        if (!job.exists && !blocking_has_failed(s->db))
            return CLI_OK;
        if (job.exists)
            running_job_pause_timers(s, &paused_ns);
    }
    int r = session_require_reads(s, UNKNOWN_TEXT);

    return r != CLI_OK ? output_fail(r, "no request was written")
                       : output_fail(CLI_FAILED, "the job %s still runs. No request was written", name);
}

int running_job_respect(struct session *s)
{
    const struct cli_options *o = s->options;
    const struct config *c = s->config;
    struct lease_row row;
    struct running_job job = {};
    char began[FORMAT_TIME_SIZE];

    if (!config_may_have_jobs(c) || config_driver(c)->starts_once)
        return CLI_OK;
    int r = session_connect(s, SESSION_CURRENT);

    if (r != CLI_OK)
        return r;
    r = session_read_lease(s, true, &row);
    if (r == CLI_OK) {
        find_job(s, &row, &job);
        r = session_require_reads(s, UNKNOWN_TEXT);
    }
    if (r == CLI_OK && o->after_job && !job.is_known)
        return output_fail(CLI_FAILED,
                           "this schema does not show whether a job runs. No request was written\n"
                           "{init}, or leave out --after-job");
    if (r != CLI_OK || !job.exists)
        return o->after_job ? r : CLI_OK; /* an urgent move must not depend on this read */
    format_utc((time_t)(job.timer.started_ms / 1000), "%Y-%m-%d %H:%M:%S", began);
    if (o->after_job) {
        output_error("waiting for the job %s, which runs on %s since %s (UTC)", job.timer.job, job.member,
                     began);
        return await_end(s, job.timer.job);
    }
    output_error("warning: the job %s runs on %s since %s (UTC). Unless it ends shortly before stop_timeout, "
                 "which is %s, it is killed, and not repeated\n"
                 "to wait for its end first, add --after-job",
                 job.timer.job, job.member, began, FORMAT_DURATION(c->stop_timeout_ns));
    blocking_disconnect(s->db); /* the answer may take hours */
    if (terminal_may_ask(o) && !terminal_confirm("Go on?"))
        return output_fail(CLI_FAILED, "not confirmed. No request was written");
    return CLI_OK;
}
