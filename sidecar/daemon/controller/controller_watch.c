#include "daemon/controller/controller_watch.h"

#include <sys/wait.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "daemon/controller/guardian.h"
#include "util/cleanup.h"
#include "util/log.h"
#include "util/macro.h"

#define REAP_WAIT_NS    (10 * LEASE_NS_PER_MS)
#define DEATH_REPEAT_NS (200 * LEASE_NS_PER_MS)

static void close_tree(struct watched_tree *t)
{
    struct controller_watch *w = t->watch;

    if (t->child.pidfd >= 0)
        loop_unwatch(w->ctx->loop, t->child.pidfd);
    if (t->child.pid > 0)
        waitpid(t->child.pid, NULL, WNOHANG);
    const int fds[] = {t->child.pidfd, t->child.report_fd};

    for (unsigned i = 0; i < ARRAY_SIZE(fds); i++)
        if (fds[i] >= 0)
            close(fds[i]);
    *t = (struct watched_tree){.watch = w, .child = CHILD_NONE};
}

void controller_watch_record_exit(const struct controller_watch *w)
{
    char text[64];

    if (w->ctx->lease->role == LEASE_LEADER && !guardian_is_fencing(w->uses.guardian) &&
        process_format_exit(w->ctx->config->run_dir, text, sizeof text))
        controller_record_exit(w->ctx->config->run_dir, guardian_epoch(w->uses.guardian), text);
}

static void queue_part_ended(struct controller_watch *w)
{
    struct lease_event e = {.type = LEASE_EVENT_PART_ENDED,
                            .ended = {.parts_left = controller_watch_any_left(w)}};

    e.ended.dead = process_main_died(w->ctx->config->run_dir);
    if (e.ended.dead || !e.ended.parts_left)
        controller_watch_record_exit(w);
    event_queue_push(&w->ctx->events, &e);
}

static void on_tree_end(void *userdata)
{
    struct watched_tree *t = userdata;

    close_tree(t);
    queue_part_ended(t->watch);
}

static void watch_tree(struct watched_tree *t)
{
    loop_watch(t->watch->ctx->loop, t->child.pidfd, on_tree_end, t);
}

/* Watches a process tree that the previous sidecar started. */
static void adopt_tree(struct controller_watch *w, unsigned part)
{
    struct watched_tree *t = &w->trees[part];
    struct tree tree;

    if (tree_probe(w->ctx->config->run_dir, part, &tree) != TREE_RUNNING)
        return;
    t->child.pidfd = pidref_open_pid(pidref_pid(tree.outer));
    if (t->child.pidfd < 0)
        return;
    t->child.supervisor = tree.supervisor;
    t->outer = tree.outer;
    watch_tree(t);
    log_info("controller", "The controller of the previous sidecar still runs", NULL,
             "lease=%s supervisor=%d", w->ctx->config->name, (int)pidref_pid(tree.supervisor));
}

static void unwatch_main(struct controller_watch *w)
{
    if (w->main_fd < 0)
        return;
    loop_unwatch(w->ctx->loop, w->main_fd);
    close(steal_fd(&w->main_fd));
}

/*
 * Watches the controller's main process. Its pidfd only wakes us up. The files that our supervising parent
 * process writes in run_dir then show whether the controller has died, or has a new main process.
 */
static void watch_main(void *userdata)
{
    struct controller_watch *w = userdata;
    uint64_t main_ref = process_read_main(w->ctx->config->run_dir);

    unwatch_main(w);
    _cleanup_(closep) int fd = pidref_open(main_ref);

    if (fd >= 0 && pidref_alive(main_ref) && loop_watch(w->ctx->loop, fd, watch_main, w) >= 0) {
        w->main_fd = steal_fd(&fd);
    } else if (process_main_died(w->ctx->config->run_dir)) {
        /* Repeat the report later: the core ignores it until this member leads. */
        loop_set_timer(w->ctx->loop, TIMER_MAIN_PROCESS, DEATH_REPEAT_NS, watch_main, w);
        queue_part_ended(w);
    } else if ((fd >= 0 || process_read_main(w->ctx->config->run_dir) != main_ref) &&
               controller_watch_any_left(w)) {
        loop_set_timer(w->ctx->loop, TIMER_MAIN_PROCESS, REAP_WAIT_NS, watch_main, w);
    }
}

void controller_watch_init(struct controller_watch *w)
{
    w->main_fd = -1;
    for (unsigned i = 0; i < TREE_MAX; i++)
        w->trees[i] = (struct watched_tree){.watch = w, .child = CHILD_NONE};
    for (unsigned i = 0, count = tree_count_parts(w->ctx->config->run_dir); i < count; i++)
        adopt_tree(w, i);
    loop_set_timer(w->ctx->loop, TIMER_MAIN_PROCESS, 0, watch_main, w);
}

void controller_watch_reset(struct controller_watch *w)
{
    for (unsigned i = 0; i < TREE_MAX; i++)
        close_tree(&w->trees[i]);
    tree_remove_records(w->ctx->config->run_dir);
    unwatch_main(w);
}

/*
 * The controller's command may have ended before its promote hook did. No process tree is left to watch then,
 * so tell the core at once.
 */
static void watch_main_or_queue_end(void *userdata)
{
    struct controller_watch *w = userdata;

    if (command_read_start(w->ctx->config->run_dir).tree.exit != TREE_EXIT_NONE &&
        !process_main_died(w->ctx->config->run_dir))
        queue_part_ended(w);
    else
        watch_main(w);
}

void controller_watch_take_trees(struct controller_watch *w, struct hook_run *run)
{
    for (unsigned i = 0; i < TREE_MAX; i++) {
        struct watched_tree *t = &w->trees[i];

        if (run->trees[i].pid <= 0)
            continue;
        t->child = run->trees[i];
        run->trees[i] = CHILD_NONE;
        t->outer = pidref_from_pid(t->child.pid);
        watch_tree(t);
    }
    loop_set_timer(w->ctx->loop, TIMER_MAIN_PROCESS, 0, watch_main_or_queue_end, w);
}

struct controller_ref controller_watch_ref(const struct controller_watch *w)
{
    struct controller_ref ref = {.run_dir = w->ctx->config->run_dir,
                                 .lease = w->ctx->config->name,
                                 .cgroup = w->ctx->cgroups.controller};

    for (unsigned i = 0; i < TREE_MAX; i++)
        ref.trees[i] = (struct tree){.supervisor = w->trees[i].child.supervisor, .outer = w->trees[i].outer};
    return ref;
}

bool controller_watch_any_left(const struct controller_watch *w)
{
    struct controller_ref ref = controller_watch_ref(w);

    return controller_probe(&ref) != CONTROLLER_STOPPED;
}
