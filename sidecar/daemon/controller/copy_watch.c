#include "daemon/controller/copy_watch.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "controller/copies.h"
#include "controller/pid_file.h"
#include "controller/proc/pidref.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/starts.h"
#include "daemon/sidecar.h"
#include "daemon/status/condition.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/thread.h"

#define STACK_SIZE     ((size_t)256 * 1024)
#define TICKS_PER_PASS 3
#define HANG_TICKS     30
/*
 * A copy is a process of the controller's daemon that no sidecar has started. Report it only once it has run
 * this long. A younger one may still write the pid file; the check hook then finds it, and it is stopped.
 */
#define REPORT_AGE_MS 3000

struct copy_watch {
    /* The thread owns `search` and `error` while `busy` is set. */
    struct copy_search search;
    int error;
    atomic_bool busy;

    unsigned ticks; /* seconds since the last search began */
    bool adopts;    /* the daemon that we were asked to take over may still be running (R14) */
    bool has_result;
    pid_t alarmed_pid;
    struct copies reported;
};

/*
 * copies_search() needs the newest pid, to examine only recent processes. This thread was just created, so
 * its id serves as that pid.
 */
static void *search_thread(void *userdata)
{
    struct copy_watch *w = userdata;

    pid_file_make_directory(w->search.pid_file, w->search.run_as, w->search.run_dir, false);
    w->error = copies_search(&w->search, gettid());
    w->busy = false;
    return NULL;
}

static bool may_be_untracked(const struct sidecar *sc)
{
    return sc->copy_watch->adopts || (config_has_own_fence(sc->config) && sc->lease.role != LEASE_FOLLOWER);
}

static void start_pass(struct sidecar *sc)
{
    struct copy_watch *w = sc->copy_watch;

    w->ticks = 0;
    w->search.may_be_untracked = may_be_untracked(sc);
    w->has_result = true;
    w->busy = true;
    int r = thread_start_detached(search_thread, w, STACK_SIZE);

    if (r < 0) {
        w->error = r;
        w->busy = false;
    }
}

static void report_copies(struct sidecar *sc)
{
    struct copy_watch *w = sc->copy_watch;
    const struct copies *found = &w->search.found;
    struct copies now = {0};

    for (const struct copy *c = found->list; c < found->list + found->count; c++) {
        if (pidref_age_ms(c->process) < REPORT_AGE_MS)
            continue;
        if (!copies_contain(&w->reported, c->process) && pidref_pid(c->process) != w->alarmed_pid)
            escapes_report_copy(sc, c->text);
        now.list[now.count++] = *c;
    }
    w->reported = now;
    if (now.count == 0)
        condition_clear(sc, CONDITION_ROGUE);
    else
        condition_set(sc, CONDITION_ROGUE,
                      FORMAT(PROBLEM_TEXT_SIZE, "%s%s", now.list[now.count - 1].text,
                             now.count > 1 ? FORMAT(32, ", and %zu more", now.count - 1) : ""),
                      advise(COPIES_REMEDY));
}

static void take_result(struct sidecar *sc)
{
    struct copy_watch *w = sc->copy_watch;

    if (!w->has_result)
        return;
    w->has_result = false;
    /* Drop the result if our role changed during the search: it may list our own new daemon as a copy. */
    if (may_be_untracked(sc) && !w->search.may_be_untracked) {
        w->search.found = w->reported;
        w->search.known_digest = 0;
    }
    report_copies(sc);
    if (w->error < 0)
        condition_set(sc, CONDITION_COPY_SEARCH, strerror(-w->error),
                      "check the memory and the limits of its sidecar");
    else
        condition_clear(sc, CONDITION_COPY_SEARCH);
}

void copy_watch_tick(struct sidecar *sc)
{
    struct copy_watch *w = sc->copy_watch;

    if (!w)
        return;
    w->adopts = w->adopts && sc->lease.role != LEASE_FOLLOWER && !starts_promote_ran(&sc->starts);
    w->ticks++;
    if (w->busy) {
        if (w->ticks == HANG_TICKS)
            condition_set(sc, CONDITION_COPY_SEARCH, "the search hangs",
                          "look for a process, a mount or a name service that hangs on that host");
        return;
    }
    take_result(sc);
    if (w->ticks >= TICKS_PER_PASS)
        start_pass(sc);
}

void copy_watch_search_now(struct sidecar *sc)
{
    if (sc->copy_watch && !sc->copy_watch->busy) {
        take_result(sc);
        start_pass(sc);
    }
}

void copy_watch_note_alarm(struct sidecar *sc, const char *text)
{
    if (sc->copy_watch && sscanf(text, "process %d", &sc->copy_watch->alarmed_pid) != 1)
        sc->copy_watch->alarmed_pid = 0;
}

int copy_watch_init(struct sidecar *sc, bool adopts)
{
    const struct config *c = sc->config;

    if (!config_driver(c)->wraps_scripts)
        return 0;
    sc->copy_watch = calloc(1, sizeof *sc->copy_watch); /* never freed: a thread may hang */
    if (!sc->copy_watch)
        return -ENOMEM;
    sc->copy_watch->search = (struct copy_search){c->run_dir, c->scripts.pid_file, c->scripts.run_as};
    sc->copy_watch->adopts = adopts;
    start_pass(sc);
    return 0;
}
