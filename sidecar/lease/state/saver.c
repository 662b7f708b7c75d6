#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "lease/state/state.h"
#include "util/cleanup.h"
#include "util/thread.h"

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
    int error;
};

struct saver {
    struct thread thread;
    char *dir;
    char member[LEASE_NAME_MAX + 1];
    int fd;
    bool busy;
    struct job waiting[QUEUE_SIZE], done[QUEUE_SIZE];
    unsigned waiting_count, done_count;
    struct state_record saved; /* the last synced record; only the thread uses it */
    bool has_saved_record;
    unsigned unsynced_count; /* saves since the last sync */
    uint64_t epoch_started;  /* the epoch in the file "started"; only the thread uses it */
};

static void queue_result(struct saver *s, const struct job *job)
{
    if (!job->awaited && job->error == 0)
        return;
    s->done[s->done_count++] = *job;
    eventfd_write(s->fd, 1);
}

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
static void save_started(struct saver *s, const struct job *job)
{
    uint64_t epoch = job->record.epoch;

    if (!job->awaited || job->error != 0 || epoch == 0 || epoch == s->epoch_started)
        return;
    thread_unlock(&s->thread);
    if (state_save_started(s->dir, s->member, epoch) == 0)
        s->epoch_started = epoch;
    thread_lock(&s->thread);
}

static void saver_main(void *userdata)
{
    struct saver *s = userdata;

    thread_lock(&s->thread);
    for (;;) {
        while (s->waiting_count == 0 && !s->thread.stopping)
            thread_wait_for_wake(&s->thread);
        if (s->waiting_count == 0)
            break;
        struct job job = s->waiting[0];

        memmove(s->waiting, s->waiting + 1, --s->waiting_count * sizeof job);
        s->busy = true;
        thread_unlock(&s->thread);
        job.error = save(s, &job);
        thread_lock(&s->thread);
        s->busy = false;
        queue_result(s, &job);
        save_started(s, &job);
    }
    thread_unlock(&s->thread);
}

int saver_new(const char *dir, const char *member, struct saver **ret)
{
    struct saver *s = calloc(1, sizeof *s);

    if (!s)
        return -ENOMEM;
    s->dir = strdup(dir);
    snprintf(s->member, sizeof s->member, "%s", member);
    s->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = s->fd < 0 || !s->dir ? -ENOMEM : thread_start(&s->thread, saver_main, s, THREAD_DEFAULT_STACK);

    if (r < 0) {
        closep(&s->fd);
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
    thread_stop_and_join(&s->thread, THREAD_FOREVER);
    close(s->fd);
    free(s->dir);
    free(s);
    return NULL;
}

int saver_fd(const struct saver *s)
{
    return s->fd;
}

int saver_submit(struct saver *s, uint32_t id, const struct state_record *record, bool awaited)
{
    struct job job = {.id = id, .record = *record, .awaited = awaited};
    int r = 0;

    thread_lock(&s->thread);
    if (s->waiting_count > 0 && !s->waiting[s->waiting_count - 1].awaited)
        s->waiting_count--; /* the new save replaces it */
    /* Count running and finished jobs, too, so that done[] has room for every result. */
    if (s->waiting_count + s->busy + s->done_count >= QUEUE_SIZE)
        r = -ENOBUFS;
    else
        s->waiting[s->waiting_count++] = job;
    thread_wake(&s->thread);
    thread_unlock(&s->thread);
    return r;
}

int saver_take_result(struct saver *s, uint32_t *ret_id, int *ret_error)
{
    eventfd_t count;
    int found = 0;

    thread_lock(&s->thread);
    eventfd_read(s->fd, &count);
    if (s->done_count > 0) {
        *ret_id = s->done[0].id;
        *ret_error = s->done[0].error;
        memmove(s->done, s->done + 1, --s->done_count * sizeof s->done[0]);
        found = 1;
    }
    thread_unlock(&s->thread);
    return found;
}
