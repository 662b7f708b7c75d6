#include "daemon/runs.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/web/notifications.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"

static void announce(struct runs *r, const struct run *run)
{
    bool is_good = run->outcome == RUN_GOOD;
    char result[RUN_TEXT_SIZE];
    const struct statement_event event = {
        .at_ms = clocks_wall_ms(),
        .epoch = run->epoch,
        .what = is_good ? "job-recovered" : "job-failed",
        .reason =
            run->outcome == RUN_RUNNING
                ? FORMAT(RUN_TEXT_SIZE, "the run of %.150s before this one has no known result", run->job)
                : FORMAT(RUN_TEXT_SIZE, "%.150s %s", run->job, run_describe(run, result)),
        .alarm = !is_good};

    counters_count_job_alarm(&r->ctx->counters, event.what);
    notifications_queue_alarm(r->uses.notifications, &event);
}

static void log_unstored(const struct runs *r, const struct run *run, const char *why)
{
    log_warning("history", "The result of a run is only in the log", NULL,
                "lease=%s job=%s epoch=%" PRIu64 " outcome=%s why=%s", r->ctx->config->name,
                LOG_QUOTE(run->job), run->epoch, run_outcome_name(run->outcome), LOG_QUOTE(why));
}

static void on_stored(const struct client_answer *a, void *userdata)
{
    struct runs *r = userdata;
    struct run *run = &r->sending[a->statement.tag];

    if (a->outcome == LEASE_RESULT_OK)
        announce(r, run);
    else if (a->outcome != LEASE_RESULT_MISMATCH)
        log_unstored(r, run, a->text);
    run->job[0] = '\0';
    r->stored_count++;
}

void runs_prepare(struct runs *r)
{
    const struct client_statement s = {.userdata = r, .if_queued = CLIENT_REFUSE};

    client_queue(r->ctx->client, &s, STATEMENT_NOTHING_SQL);
}

void runs_store(struct runs *r, struct run *run)
{
    struct client_statement s = {on_stored, r, .low_priority = true, .precedes_outcomes = true,
                                 .must_be_stored = true};

    if (client_schema_age(r->ctx->client) == SCHEMA_AGE_PREVIOUS)
        return;
    strcpy(run->member, r->ctx->config->member);
    while (s.tag < RUNS_SENDING_MAX && r->sending[s.tag].job[0])
        s.tag++;
    if (s.tag < RUNS_SENDING_MAX &&
        CLIENT_QUEUE(r->ctx->client, &s, run_write_statement, r->ctx->config->name, run) == 0)
        r->sending[s.tag] = *run;
    else
        log_unstored(r, run, "the queue to the database is full");
}
