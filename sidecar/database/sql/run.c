#include "database/sql/run.h"

#include <errno.h>
#include <inttypes.h>

#include "database/sql/statement.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

enum {
    JOB,
    MEMBER,
    STARTED,
    DURATION,
    OUTCOME,
    STATUS,
    CAUSE,
    EPOCH,
    FAILURES,
    GOOD,
    SINCE,
    NEXT,
    RUNNING_ON
};

static const char *const outcomes[] = {"running", "good", "failed", "killed", "unknown"};

const char *run_outcome_name(enum run_outcome outcome)
{
    return outcomes[outcome];
}

int run_write_statement(char *buffer, size_t size, const char *lease, const struct run *run)
{
    struct strbuf s;

    if (!rows_name_ok(lease))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.write_run('%s'", lease);
    statement_add_text(&s, run->job, RUN_JOB_SIZE - 1);
    strbuf_add(&s, ", %" PRIu64 ", %" PRIu64, run->epoch, run->number);
    statement_add_text(&s, run->member, LEASE_NAME_MAX);
    statement_add_time(&s, run->started_ms);
    strbuf_add(&s, ", %s, '%s', %s", run->has_duration ? FORMAT(24, "%" PRIu64, run->duration_ms) : "NULL",
               outcomes[run->outcome], run->has_status ? FORMAT(12, "%u", run->status) : "NULL");
    statement_add_text(&s, run->cause, ROWS_WORD_MAX);
    return statement_end_with_commit(&s);
}

const char *run_describe(const struct run *run, char ret[RUN_TEXT_SIZE])
{
    static const char *const verbs[] = {"runs", "succeeded", "failed", "was killed", "has no known result"};
    struct strbuf s;

    strbuf_init(&s, ret, RUN_TEXT_SIZE);
    strbuf_add(&s, "%s", verbs[run->outcome]);
    if (run->outcome == RUN_FAILED && run->has_status)
        strbuf_add(&s, " with exit status %u", run->status);
    if (run->cause[0])
        strbuf_add(&s, " (%s)", run->cause);
    if (run->has_duration && run->duration_ms < 1000)
        strbuf_add(&s, " after %" PRIu64 "ms", run->duration_ms);
    else if (run->has_duration)
        strbuf_add(&s, " after %s", FORMAT_DURATION((run->duration_ms + 500) / 1000 * LEASE_NS_PER_S));
    return ret;
}

void run_decode(const struct table *t, size_t row, struct run *ret)
{
    uint64_t status = 0;

    *ret = (struct run){.outcome = RUN_UNKNOWN};
    utf8_copy(ret->job, sizeof ret->job, table_text(t, row, JOB));
    utf8_copy(ret->member, sizeof ret->member, table_text(t, row, MEMBER));
    utf8_copy(ret->cause, sizeof ret->cause, table_text(t, row, CAUSE));
    for (size_t i = 0; i < ARRAY_SIZE(outcomes); i++)
        if (table_equals(t, row, OUTCOME, outcomes[i]))
            ret->outcome = (enum run_outcome)i;
    table_u64(t, row, STARTED, &ret->started_ms);
    table_u64(t, row, EPOCH, &ret->epoch);
    ret->has_duration = table_u64(t, row, DURATION, &ret->duration_ms);
    ret->has_status = table_u64(t, row, STATUS, &status);
    ret->status = (unsigned)status;
}

void jobs_decode(const struct table *t, struct jobs *ret)
{
    *ret = (struct jobs){.count = min_u64(t->rows, JOBS_MAX), .omitted = sub_u64(t->rows, JOBS_MAX)};
    for (size_t i = 0; i < ret->count; i++) {
        struct job *job = &ret->list[i];

        run_decode(t, i, &job->last);
        table_u64(t, i, FAILURES, &job->failures);
        table_u64(t, i, GOOD, &job->good_ms);
        table_u64(t, i, SINCE, &job->running_since_ms);
        table_u64(t, i, NEXT, &job->next_ms);
        utf8_copy(job->running_on, sizeof job->running_on, table_text(t, i, RUNNING_ON));
    }
}
