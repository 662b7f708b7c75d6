#include "daemon/controller/copy_watch.h"

#include <string.h>

#include "controller/copies.h"
#include "controller/proc/pidref.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/starts.h"
#include "daemon/status/condition.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"

#define STACK_SIZE     ((size_t)256 * 1024)
#define TICKS_PER_PASS 3
#define HANG_TICKS     30
/*
 * Report a copy only once it has run this long. A younger one may still write the pid file; the check hook
 * then finds it, and it is stopped.
 */
#define REPORT_AGE_MS 3000

/* ---------------------------------------------------------------- acknowledgements */

static void unwatch(struct copy_suspect *s)
{
    if (s->fd >= 0)
        loop_unwatch(s->watch->ctx->loop, s->fd);
    closep(&s->fd);
    s->fd = -1;
}

static void on_alarms(const struct client_answer *a, void *userdata)
{
    struct open_alarms alarms;

    if (client_rows(a))
        open_alarms_decode(client_rows(a), &alarms);
    copy_watch_observe_alarms(userdata, client_rows(a) ? &alarms : NULL);
}

static void on_suspect_end(void *userdata)
{
    struct copy_suspect *s = userdata;
    const struct context *ctx = s->watch->ctx;
    const struct client_statement read = {on_alarms, s->watch, .reads = true, .low_priority = true};

    unwatch(s);
    if (!s->alarm_seen ||
        CLIENT_QUEUE(ctx->client, &read, statement_format, OPEN_ALARM_KINDS_SQL, ctx->config->name) < 0)
        s->origin = 0;
}

static void watch_suspect(struct copy_watch *w, const struct copy *c)
{
    struct copy_suspect *s = w->suspects, *last = s + COPIES_MAX - 1;

    while (s < last && s->origin != 0)
        s++;
    if (s->origin != 0 || c->origin == 0)
        return;
    *s = (struct copy_suspect){w, .fd = pidref_open(c->process)};
    if (s->fd >= 0 && loop_watch(w->ctx->loop, s->fd, on_suspect_end, s) >= 0)
        s->origin = c->origin;
    else
        closep(&s->fd);
}

void copy_watch_observe_alarms(struct copy_watch *w, const struct open_alarms *alarms)
{
    for (size_t i = 0; i < COPIES_MAX; i++) {
        struct copy_suspect *s = &w->suspects[i];
        bool is_open = alarms && open_alarms_have(alarms, "rogue");
        bool is_accepted = alarms && s->alarm_seen && !is_open;

        if (s->origin == 0)
            continue;
        s->alarm_seen = s->alarm_seen || is_open;
        if (is_accepted && w->acknowledged.count < COPIES_MAX)
            w->acknowledged.list[w->acknowledged.count++] = s->origin;
        if (is_accepted || s->fd < 0) {
            unwatch(s);
            s->origin = 0;
        }
    }
}

static bool is_acknowledged(const struct copy_watch *w, const struct copy *c)
{
    for (size_t i = 0; i < w->acknowledged.count; i++)
        if (w->acknowledged.list[i] == c->origin)
            return true;
    return c->is_acknowledged;
}

/* ---------------------------------------------------------------- the search */

/*
 * copies_search() needs the newest pid, to examine only recent processes. This thread was just created, so
 * its id serves as that pid.
 */
static void run_search(struct work *, void *task)
{
    struct copy_watch *w = task;

    while (w->to_store.count > 0)
        copies_acknowledge(w->search.state_dir, w->to_store.list[--w->to_store.count]);
    w->error = copies_search(&w->search, gettid());
}

static bool is_wanted(const struct copy_watch *w)
{
    return config_driver(w->ctx->config)->finds_copies;
}

static bool may_be_untracked(const struct copy_watch *w)
{
    return w->adopts || (config_has_own_fence(w->ctx->config) && w->ctx->lease->role != LEASE_FOLLOWER);
}

static void report_copies(struct copy_watch *w)
{
    const struct copies *found = &w->search.found;
    struct copies now = {};

    for (const struct copy *c = found->list; c < found->list + found->count; c++) {
        if (pidref_age_ms(c->process) < REPORT_AGE_MS)
            continue;
        now.list[now.count++] = *c;
        if (copies_contain(&w->reported, c->process) || escapes_has_alarmed(w->uses.escapes, c->process) ||
            is_acknowledged(w, c))
            continue;
        escapes_report_copy(w->uses.escapes, c->text);
        watch_suspect(w, c);
    }
    w->reported = now;
    if (now.count == 0)
        condition_clear(w->ctx, CONDITION_ROGUE);
    else
        condition_set(w->ctx, CONDITION_ROGUE,
                      FORMAT(PROBLEM_TEXT_SIZE, "%s%s", now.list[now.count - 1].text,
                             now.count > 1 ? FORMAT(32, ", and %zu more", now.count - 1) : ""),
                      advise(COPIES_REMEDY));
}

static void take_result(void *userdata, void *)
{
    struct copy_watch *w = userdata;

    /* Drop the result if our role changed during the search: it may list our own new daemon as a copy. */
    if (may_be_untracked(w) && !w->search.may_be_untracked) {
        w->search.found = w->reported;
        w->search.known_digest = 0;
    }
    report_copies(w);
    if (w->error < 0)
        condition_set(w->ctx, CONDITION_COPY_SEARCH, strerror(-w->error),
                      "check the memory and the limits of its sidecar");
    else
        condition_clear(w->ctx, CONDITION_COPY_SEARCH);
}

static void start_pass(struct copy_watch *w)
{
    const struct work_spec spec = {.run = run_search,
                                   .task = w,
                                   .stack_size = STACK_SIZE,
                                   .on_end = take_result,
                                   .userdata = w,
                                   .is_lazy = true};

    w->ticks = 0;
    w->is_due = false;
    w->search.may_be_untracked = may_be_untracked(w);
    w->to_store = w->acknowledged;
    w->acknowledged.count = 0;
    int r = work_start(&w->work, w->ctx->loop, &spec);

    if (r < 0) {
        w->error = r;
        take_result(w, w);
    }
}

void copy_watch_tick(struct copy_watch *w)
{
    if (!is_wanted(w))
        return;
    w->adopts = w->adopts && w->ctx->lease->role != LEASE_FOLLOWER && !starts_promote_ran(w->uses.starts);
    w->ticks++;
    if (w->work && w->ticks == HANG_TICKS)
        condition_set(w->ctx, CONDITION_COPY_SEARCH, "the search hangs",
                      "look for a process, a mount or a name service that hangs on that host");
    if (!w->work && (w->is_due || w->ticks >= TICKS_PER_PASS))
        start_pass(w);
}

void copy_watch_search_now(struct copy_watch *w)
{
    w->is_due = true;
    if (is_wanted(w) && !w->work)
        start_pass(w);
}

void copy_watch_init(struct copy_watch *w, bool adopts)
{
    const struct config *c = w->ctx->config;

    if (!is_wanted(w))
        return;
    w->search = (struct copy_search){c->run_dir, c->scripts.pid_file, c->scripts.run_as, c->state_dir};
    w->adopts = adopts;
    start_pass(w);
}
