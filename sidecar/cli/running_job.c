#include "cli/running_job.h"

#include "cli/terminal.h"
#include "database/sql/timer.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/wait.h"

#define POLL_NS (250 * NS_PER_MS)

struct running_job {
    bool exists;
    bool is_known; /* the schema has the table */
    struct timer_row timer;
    char member[LEASE_NAME_MAX + 1];
};

/* CLI_OK, or an exit code after a line on stderr. */
static int find_job(struct blocking *db, const char *lease, struct running_job *ret)
{
    struct lease_row row;
    int r = session_read_lease(db, true, lease, &row);

    if (r != CLI_OK)
        return r;
    _cleanup_(table_freep) struct table *timers = blocking_query_or_null(db, TIMER_READ_SQL, lease);

    ret->is_known = timers != NULL;
    ret->exists = row.state != LEASE_ROW_FREE && timer_find_running(timers, row.version.epoch, &ret->timer);
    strcpy(ret->member, row.holder);
    return session_require_reads(db, "cannot tell whether a job runs");
}

static int await_end(struct blocking *db, const struct cli_options *o, const char *lease,
                     struct running_job *job)
{
    const struct wait wait =
        o->timeout_given ? wait_within(o->timeout_ns, POLL_NS) : wait_until(UINT64_MAX, POLL_NS);
    int r = CLI_OK;

    while (r == CLI_OK && job->exists) {
        if (!wait_again(&wait))
            return output_fail(CLI_FAILED, "the job %s still runs. No request was written", job->timer.job);
        blocking_set_timeout(db, o->timeout_ns);
        r = find_job(db, lease, job);
    }
    return r == CLI_OK ? r : output_fail(r, "no request was written");
}

int running_job_respect(const struct cli_options *o, const struct config *c)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct running_job job = {};
    char began[FORMAT_TIME_SIZE];

    if (!config_has_timer(c))
        return CLI_OK;
    int r = session_open_current(o, c, &db);

    if (r != CLI_OK)
        return r;
    r = find_job(db, c->name, &job);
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
        return await_end(db, o, c->name, &job);
    }
    output_error("warning: the job %s runs on %s since %s (UTC). Unless it ends shortly before stop_timeout, "
                 "which is %s, it is killed, and not repeated\n"
                 "to wait for its end first, add --after-job",
                 job.timer.job, job.member, began, FORMAT_DURATION(c->stop_timeout_ns));
    if (terminal_may_ask(o) && !terminal_confirm("Go on?"))
        return output_fail(CLI_FAILED, "not confirmed. No request was written");
    return CLI_OK;
}
