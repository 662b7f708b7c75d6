#pragma once
/* Turns what the watch sees of the timers' jobs into runs, and stores each once (R40). */
#include "controller/systemd/timer_run.h"
#include "daemon/context.h"
#include "database/sql/run.h"

struct job_result {
    char job[UNIT_NAME_SIZE];
    uint64_t stored_number;   /* of the newest run whose end is stored */
    uint64_t known_start_ms;  /* the previous sidecar has stored the run that began then */
    struct timer_result seen; /* the newest run */
    struct timer_result open; /* the run that is stored as running */
    unsigned ticks;           /* since `seen` is another run */
};

struct job_results {
    struct context *ctx;
    struct {
        struct runs *runs;
    } uses;

    uint64_t epoch;
    size_t count;
    struct job_result list[UNIT_SET_MAX];
};

void job_results_begin(struct job_results *results, uint64_t epoch);
void job_results_skip(struct job_results *results, const char *job, uint64_t started_ms);
void job_results_observe(struct job_results *results, const char *job, const struct timer_result *result);

/* Call once a second. A run that ends sooner costs one write. */
void job_results_tick(struct job_results *results);

/* After a stop, which has killed the @job that still ran. Other runs without an end stay unknown. */
void job_results_kill(struct job_results *results, const char *job);
void job_results_end(struct job_results *results);
