#include "controller/systemd/timer_run.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "controller/systemd/drop_in.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/wordlist.h"

struct timer_run *timer_runs_find(struct timer_runs *runs, const char *name)
{
    TIMER_RUNS_FOREACH (run, runs)
        if (strcmp(run->name, name) == 0)
            return run;
    return NULL;
}

/* ---------------------------------------------------------------- the files */

/*
 * A file has "BOOT EPOCH". Then each timer has a line with its name, its job, its times and its flags. After
 * those, each has a line with "+", its name, its plan and its result. The hooks may be of a later release
 * than the sidecar, so a new field needs a new kind of line.
 */
struct fields {
    uint64_t *times[15]; /* both end with NULL */
    bool *flags[8];
};

static struct fields fields_of(struct timer_run *r, bool is_plan)
{
    struct timer_plan *p = &r->plan;

    if (is_plan)
        return (struct fields){{&r->led_until_ms, &p->began_ms, &p->promise_ms, &p->wanted_ms, &p->started_ms,
                                &p->ended_ms, &p->interval_ms, &p->trigger_ms, &p->refused_ms, &p->blocked_ms,
                                &r->result.number, &r->result.started_ms, &r->result.duration_ms,
                                &r->result.status},
                               {&r->is_kept, &r->is_uncomputed, &p->is_late, &p->is_owed,
                                &r->result.has_ended, &r->result.has_failed, &r->result.has_status}};
    return (struct fields){
        {&r->covered_ms, &r->quiet_ms, &r->unknown.first_ms, &r->unknown.last_ms, &r->missed.first_ms,
         &r->missed.last_ms, &r->started_ms, &r->ended_ms},
        {&r->persistent, &r->is_estimate, &r->makes_up, &r->running, &r->killed, &r->skipped}};
}

static void print_run(FILE *f, struct timer_run run, bool is_plan)
{
    const struct fields all = fields_of(&run, is_plan);

    fprintf(f, "%s %s", is_plan ? "+" : run.name, is_plan ? run.name : run.job[0] ? run.job : "-");
    for (uint64_t *const *time = all.times; *time; time++)
        fprintf(f, " %" PRIu64, **time);
    for (bool *const *flag = all.flags; *flag; flag++)
        fprintf(f, " %d", **flag);
    fputc('\n', f);
}

static bool scan_fields(FILE *f, struct timer_run *run, bool is_plan)
{
    const struct fields all = fields_of(run, is_plan);
    bool ok = true;
    char digit = '0';

    for (uint64_t *const *time = all.times; ok && *time; time++)
        ok = fscanf(f, "%" SCNu64, *time) == 1;
    for (bool *const *flag = all.flags; ok && *flag; flag++) {
        ok = fscanf(f, " %c", &digit) == 1;
        **flag = digit == '1';
    }
    return ok;
}

static bool scan_line(FILE *f, struct timer_runs *runs)
{
    struct timer_run run = {};

    if (fscanf(f, "%255s %255s", run.name, run.job) != 2)
        return false;
    if (strcmp(run.name, "+") == 0)
        return scan_fields(f, timer_runs_find(runs, run.job) ?: &run, true);
    if (runs->count == UNIT_SET_MAX || !scan_fields(f, &run, false))
        return false;
    runs->list[runs->count++] = run;
    return true;
}

int timer_runs_save(const char *run_dir, const char *file, uint64_t epoch, const struct timer_runs *runs)
{
    _cleanup_(freep) char *text = NULL;
    char boot[CLOCKS_BOOT_ID_SIZE];
    size_t length = 0;
    FILE *f = clocks_boot_id(boot) == 0 ? open_memstream(&text, &length) : NULL;

    if (!f)
        return -ENOMEM;
    fprintf(f, "%s %" PRIu64 "\n", boot, epoch);
    for (int is_plan = 0; is_plan <= 1; is_plan++)
        for (size_t i = 0; i < runs->count; i++)
            print_run(f, runs->list[i], is_plan);
    return fclose(f) != 0 ? -ENOMEM : fsio_replace(FSIO_PATH(run_dir, file), text, length, 0644, false);
}

bool timer_runs_load(const char *run_dir, const char *file, uint64_t epoch, struct timer_runs *ret)
{
    _cleanup_(fclosep) FILE *f = fopen(FSIO_PATH(run_dir, file), "re");
    char boot[CLOCKS_BOOT_ID_SIZE];
    uint64_t found;

    ret->count = 0;
    if (!f || fscanf(f, "%36s %" SCNu64, boot, &found) != 2 || !clocks_skip_boot_id(boot) || found != epoch)
        return false;
    while (scan_line(f, ret))
        continue;
    return true;
}

/* ---------------------------------------------------------------- what systemd says */

bool timer_job_runs(const struct unit_info *job)
{
    if (!unit_name_has_type(job->id, "service"))
        return false;
    return unit_info_inactive(job) ? strcmp(job->job_type, "start") == 0
                                   : !(job->remain_after_exit && unit_info_active(job));
}

bool timer_repeats(const struct unit_info *timer)
{
    return strpbrk(timer->timers_calendar, "*/,\n") || strstr(timer->timers_calendar, "..") ||
           timer->on_unit_active_us != 0 || timer->on_unit_inactive_us != 0;
}

/* The main process may be that of an earlier run, or not be the one that has failed. */
struct timer_result timer_result_of(const struct unit_info *job)
{
    uint64_t start_us = job->inactive_exit_us;
    bool has_main = job->exec_main_code != 0 && job->exec_main_exit_us >= start_us;
    struct timer_result r = {.number = start_us / 1000,
                             .started_ms = job->inactive_exit_timestamp / 1000,
                             .has_ended = unit_info_inactive(job) || !timer_job_runs(job)};

    if (!r.has_ended)
        return r;
    r.duration_ms =
        sub_u64(unit_info_inactive(job) ? job->inactive_enter_us : job->exec_main_exit_us, start_us) / 1000;
    r.has_failed = unit_info_has_failed(job) && strcmp(job->result, "exec-condition") != 0;
    r.status = job->exec_main_status + (job->exec_main_code == CLD_EXITED ? 0 : 128);
    r.has_status = has_main && (r.status != 0 || !r.has_failed);
    if (strcmp(job->result, "success") != 0 && !(r.has_status && strcmp(job->result, "exit-code") == 0))
        snprintf(r.cause, sizeof r.cause, "%s", job->result);
    return r;
}

/* A host that shuts down stops timer and job itself. The job may then catch SIGTERM, and exit. */
static bool was_killed(const struct unit_info *timer, const struct unit_info *job)
{
    return (job->exec_main_code == CLD_KILLED && job->exec_main_exit_us != 0) ||
           (unit_info_has_failed(job) && (unit_info_inactive(timer) || unit_info_has_stop_job(timer)));
}

void timer_run_observe(const struct unit_set *set, const struct unit_info *timer, struct timer_run *ret)
{
    const struct unit_info *job = unit_set_find(set, timer->triggers);

    *ret = (struct timer_run){.covered_ms = timer->last_trigger_timestamp / 1000};
    snprintf(ret->name, sizeof ret->name, "%s", timer->id);
    snprintf(ret->job, sizeof ret->job, "%s", timer->triggers);
    if (!job)
        return;
    ret->result = timer_result_of(job);
    ret->running = timer_job_runs(job);
    bool waits = ret->running && unit_info_inactive(job);

    ret->started_ms = waits ? clocks_wall_ms() : job->inactive_exit_timestamp / 1000;
    ret->ended_ms = ret->running || ret->started_ms == 0 ? 0 : job->inactive_enter_timestamp / 1000;
    ret->killed = !ret->running && was_killed(timer, job);
    ret->skipped = unit_info_inactive(job) && !waits && ret->ended_ms < ret->covered_ms;
}

static void read_persistent(const char *path, bool *value)
{
    _cleanup_(fclosep) FILE *f = fopen(path, "re");
    char line[1024], word[16];

    while (f && fgets(line, sizeof line, f))
        if (sscanf(line, " Persistent = %15s", word) == 1)
            *value = strchr("1tTyY", word[0]) || strcasecmp(word, "on") == 0;
    if (!f || ferror(f))
        unreadable_note(path, errno);
}

bool timer_is_persistent(const struct unit_info *timer)
{
    bool value = false;

    if (!timer->timers_calendar[0]) /* the setting has no effect then */
        return false;
    read_persistent(timer->fragment_path, &value);
    WORDLIST_FOREACH (path, timer->drop_in_paths)
        if (strcmp(basename(path.word), DROP_IN_NAME) != 0)
            read_persistent(path.word, &value);
    return value;
}
