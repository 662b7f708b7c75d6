#include "daemon/controller/job_results.h"

#include <string.h>

#include "daemon/runs.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/utf8.h"

static struct job_result *find_or_add(struct job_results *all, const char *job)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->list[i].job, job) == 0)
            return &all->list[i];
    if (all->epoch == 0 || all->count == UNIT_SET_MAX)
        return NULL;
    struct job_result *j = &all->list[all->count++];

    *j = (struct job_result){};
    utf8_copy(j->job, sizeof j->job, job);
    return j;
}

static void store(struct job_results *all, struct job_result *j, struct timer_result r,
                  enum run_outcome outcome)
{
    struct run run = {.epoch = all->epoch,
                      .number = r.number,
                      .started_ms = r.started_ms,
                      .outcome = outcome,
                      .has_duration = r.has_ended,
                      .duration_ms = r.duration_ms,
                      .has_status = r.has_status,
                      .status = (unsigned)r.status};

    utf8_copy(run.job, sizeof run.job, j->job);
    utf8_copy(run.cause, sizeof run.cause, r.cause);
    runs_store(all->uses.runs, &run);
    if (outcome == RUN_RUNNING)
        j->open = r;
    else if (j->open.number == r.number)
        j->open.number = 0;
    if (outcome != RUN_RUNNING)
        j->stored_number = max_u64(j->stored_number, r.number);
}

void job_results_begin(struct job_results *all, uint64_t epoch)
{
    all->epoch = epoch;
    all->count = 0;
}

void job_results_skip(struct job_results *all, const char *job, uint64_t started_ms)
{
    struct job_result *j = find_or_add(all, job);

    if (j)
        j->known_start_ms = started_ms;
}

/* The signal about a run's end may come after a read that shows the next run. */
void job_results_observe(struct job_results *all, const char *job, const struct timer_result *r)
{
    struct job_result *j = r->number != 0 ? find_or_add(all, job) : NULL;

    if (!j || r->started_ms == j->known_start_ms)
        return;
    if (r->number > j->seen.number) {
        j->seen = *r;
        j->ticks = 0;
    }
    if (r->has_ended && (r->number > j->stored_number || r->number == j->open.number))
        store(all, j, *r, r->has_failed ? RUN_FAILED : RUN_GOOD);
}

void job_results_tick(struct job_results *all)
{
    for (struct job_result *j = all->list; j < all->list + all->count; j++) {
        if (j->ticks++ == 0 || j->open.number == j->seen.number)
            continue;
        if (j->open.number != 0)
            store(all, j, j->open, RUN_UNKNOWN);
        if (j->seen.number > j->stored_number)
            store(all, j, j->seen, RUN_RUNNING);
    }
}

void job_results_kill(struct job_results *all, const char *job)
{
    struct job_result *j = find_or_add(all, job);

    if (!j || j->seen.number <= j->stored_number)
        return;
    store(all, j,
          (struct timer_result){.number = j->seen.number,
                                .started_ms = j->seen.started_ms,
                                .has_ended = true,
                                .duration_ms = sub_u64(clocks_wall_ms(), j->seen.started_ms)},
          RUN_KILLED);
}

void job_results_end(struct job_results *all)
{
    for (struct job_result *j = all->list; j < all->list + all->count; j++)
        if (j->seen.number > j->stored_number)
            store(all, j, j->seen, RUN_UNKNOWN);
    job_results_begin(all, 0);
}
