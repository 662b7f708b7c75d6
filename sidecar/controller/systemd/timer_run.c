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
#include "util/unreadable.h"
#include "util/wordlist.h"

struct timer_run *timer_runs_find(struct timer_runs *runs, const char *name)
{
    TIMER_RUNS_FOREACH(run, runs)
    if (strcmp(run->name, name) == 0)
        return run;
    return NULL;
}

/* ---------------------------------------------------------------- the files */

/* A file has "BOOT EPOCH", and then a line for each timer: its name, its job, its times, and its flags. */

#define TIMES_OF(r)                                                                                          \
    {&(r)->covered_ms,      &(r)->quiet_ms,       &(r)->unknown.first_ms, &(r)->unknown.last_ms,             \
     &(r)->missed.first_ms, &(r)->missed.last_ms, &(r)->started_ms,       &(r)->ended_ms}
#define FLAGS_OF(r)                                                                                          \
    {&(r)->persistent, &(r)->is_estimate, &(r)->makes_up, &(r)->running, &(r)->killed, &(r)->skipped}
#define TIMES 8
#define FLAGS 6

static void print_run(FILE *f, const struct timer_run *run)
{
    const uint64_t *const times[TIMES] = TIMES_OF(run);
    const bool *const flags[FLAGS] = FLAGS_OF(run);

    fprintf(f, "%s %s", run->name, run->job[0] ? run->job : "-");
    for (size_t i = 0; i < TIMES; i++)
        fprintf(f, " %" PRIu64, *times[i]);
    for (size_t i = 0; i < FLAGS; i++)
        fprintf(f, " %d", *flags[i]);
    fputc('\n', f);
}

static bool scan_run(FILE *f, struct timer_run *ret)
{
    uint64_t *const times[TIMES] = TIMES_OF(ret);
    bool *const flags[FLAGS] = FLAGS_OF(ret);
    bool ok = fscanf(f, "%255s %255s", ret->name, ret->job) == 2;
    char flag = '0';

    for (size_t i = 0; ok && i < TIMES; i++)
        ok = fscanf(f, "%" SCNu64, times[i]) == 1;
    for (size_t i = 0; ok && i < FLAGS; i++) {
        ok = fscanf(f, " %c", &flag) == 1;
        *flags[i] = flag == '1';
    }
    return ok;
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
    for (size_t i = 0; i < runs->count; i++)
        print_run(f, &runs->list[i]);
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
    while (ret->count < UNIT_SET_MAX && scan_run(f, &ret->list[ret->count]))
        ret->count++;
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
