#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lease/state/state.h"
#include "util/work.h"

#define QUEUE_SIZE 8
/*
 * Every 30th save uses fsync, about once a minute. Otherwise a full disk would be noticed only by a save that
 * the core waits for.
 */
#define SYNC_EVERY 30

struct job {
    uint32_t id;
    struct state_record record;
    bool awaited;
};

struct result {
    uint32_t id;
    int error;
};

struct saver {
    struct work *work;
    saver_fn on_saved;
    void *userdata;
    char *dir;
    char member[LEASE_NAME_MAX + 1];

    pthread_mutex_t lock; /* for these three */
    struct job waiting[QUEUE_SIZE];
    unsigned waiting_count;
    unsigned taken_count; /* jobs that run, or whose result is on its way */

    /* Only the thread uses these. */
    struct state_record saved; /* the last synced record */
    bool has_saved_record;
    unsigned unsynced_count; /* saves since the last sync */
    uint64_t epoch_started;  /* the epoch in the file "started" */
};

/*
 * Runs in the saver thread. Skips the fsync for most saves that only move the deadline and are not awaited.
 */
static int save(struct saver *s, const struct job *job)
{
    if (s->has_saved_record && !job->awaited && ++s->unsynced_count < SYNC_EVERY &&
        state_save_deadline(s->dir, &s->saved, &job->record) == 0)
        return 0;
    int error = state_save(s->dir, &job->record);

    s->unsynced_count = 0;
    s->saved = job->record;
    s->has_saved_record = error == 0;
    return error;
}

/*
 * Writes a new epoch to the file "started". The saver thread calls this after it has reported the job's
 * result, so that the controller's start does not wait for it. After a failure, the next awaited save tries
 * again.
 */
static void save_started(struct saver *s, uint64_t epoch)
{
    if (epoch != 0 && epoch != s->epoch_started && state_save_started(s->dir, s->member, epoch) == 0)
        s->epoch_started = epoch;
}

static bool take_job(struct saver *s, struct job *ret)
{
    pthread_mutex_lock(&s->lock);
    bool found = s->waiting_count > 0;

    if (found) {
        *ret = s->waiting[0];
        memmove(s->waiting, s->waiting + 1, --s->waiting_count * sizeof *ret);
        s->taken_count++;
    }
    pthread_mutex_unlock(&s->lock);
    return found;
}

static void end_job(struct saver *s)
{
    pthread_mutex_lock(&s->lock);
    s->taken_count--;
    pthread_mutex_unlock(&s->lock);
}

static void run_job(struct saver *s, struct work *work, const struct job *job)
{
    const struct result result = {job->id, save(s, job)};

    if (job->awaited || result.error != 0)
        work_report(work, &result);
    else
        end_job(s);
    if (job->awaited && result.error == 0)
        save_started(s, job->record.epoch);
}

static void run_saver(struct work *work, void *task)
{
    struct job job;

    for (bool goes_on = true; goes_on;) {
        goes_on = work_sleep(work, THREAD_FOREVER);
        while (take_job(task, &job))
            run_job(task, work, &job);
    }
}

static void on_result(void *userdata, const void *report)
{
    struct saver *s = userdata;
    const struct result *result = report;

    end_job(s);
    s->on_saved(s->userdata, result->id, result->error);
}

int saver_new(struct loop *loop, const char *dir, const char *member, saver_fn on_saved, void *userdata,
              struct saver **ret)
{
    struct saver *s = malloc(sizeof *s);
    const struct work_spec spec = {.run = run_saver,
                                   .task = s,
                                   .on_report = on_result,
                                   .userdata = s,
                                   .report_size = sizeof(struct result),
                                   .backlog = QUEUE_SIZE};

    if (!s)
        return -ENOMEM;
    *s = (struct saver){
        .on_saved = on_saved, .userdata = userdata, .dir = strdup(dir), .lock = PTHREAD_MUTEX_INITIALIZER};
    snprintf(s->member, sizeof s->member, "%s", member);
    int r = s->dir ? work_start(&s->work, loop, &spec) : -ENOMEM;

    if (r < 0) {
        free(s->dir);
        free(s);
        return r;
    }
    *ret = s;
    return 0;
}

struct saver *saver_free(struct saver *s)
{
    if (!s)
        return NULL;
    work_finish(&s->work, THREAD_FOREVER);
    pthread_mutex_destroy(&s->lock);
    free(s->dir);
    free(s);
    return NULL;
}

int saver_submit(struct saver *s, uint32_t id, const struct state_record *record, bool awaited)
{
    pthread_mutex_lock(&s->lock);
    if (s->waiting_count > 0 && !s->waiting[s->waiting_count - 1].awaited)
        s->waiting_count--; /* the new save replaces it */
    /* Count the taken jobs, too, so that the backlog has room for every result. */
    bool has_room = s->waiting_count + s->taken_count < QUEUE_SIZE;

    if (has_room)
        s->waiting[s->waiting_count++] = (struct job){.id = id, .record = *record, .awaited = awaited};
    pthread_mutex_unlock(&s->lock);
    work_wake(s->work);
    return has_room ? 0 : -ENOBUFS;
}
