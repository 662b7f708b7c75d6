#include "daemon/controller/controller_watch.h"

#include <sys/wait.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "daemon/controller/guardian.h"
#include "daemon/event_queue.h"
#include "daemon/sidecar.h"
#include "util/cleanup.h"
#include "util/log.h"
#include "util/macro.h"

#define REAP_WAIT_NS    (10 * LEASE_NS_PER_MS)
#define DEATH_REPEAT_NS (200 * LEASE_NS_PER_MS)

static void close_tree(struct watched_tree *t)
{
    struct sidecar *sc = t->sidecar;

    if (t->child.pidfd >= 0)
        loop_unwatch(sc->loop, t->child.pidfd);
    if (t->child.pid > 0)
        waitpid(t->child.pid, NULL, WNOHANG);
    const int fds[] = {t->child.pidfd, t->child.report_fd};

    for (unsigned i = 0; i < ARRAY_SIZE(fds); i++)
        if (fds[i] >= 0)
            close(fds[i]);
    *t = (struct watched_tree){.sidecar = sc, .child = CHILD_NONE};
}

void controller_watch_record_exit(const struct sidecar *sc)
{
    char text[64];

    if (sc->lease.role == LEASE_LEADER && !guardian_is_fencing(&sc->guardian) &&
        process_format_exit(sc->config->run_dir, text, sizeof text))
        controller_record_exit(sc->config->run_dir, guardian_epoch(&sc->guardian), text);
}

static void queue_part_ended(struct sidecar *sc)
{
    struct lease_event e = {.type = LEASE_EVENT_PART_ENDED,
                            .ended = {.parts_left = controller_watch_any_left(sc)}};

    e.ended.dead = process_main_died(sc->config->run_dir);
    if (e.ended.dead || !e.ended.parts_left)
        controller_watch_record_exit(sc);
    event_queue_push(&sc->events, &e);
}

static void on_tree_end(void *userdata)
{
    struct watched_tree *t = userdata;

    close_tree(t);
    queue_part_ended(t->sidecar);
}

static void watch_tree(struct watched_tree *t)
{
    loop_watch(t->sidecar->loop, t->child.pidfd, on_tree_end, t);
}

/* Watches a process tree that the previous sidecar started. */
static void adopt_tree(struct sidecar *sc, unsigned part)
{
    struct watched_tree *t = &sc->controller.trees[part];
    struct tree tree;

    if (tree_probe(sc->config->run_dir, part, &tree) != TREE_RUNNING)
        return;
    t->child.pidfd = pidref_open_pid(pidref_pid(tree.outer));
    if (t->child.pidfd < 0)
        return;
    t->child.supervisor = tree.supervisor;
    t->outer = tree.outer;
    watch_tree(t);
    log_info("controller", "The controller of the previous sidecar still runs", NULL,
             "lease=%s supervisor=%d", sc->config->name, (int)pidref_pid(tree.supervisor));
}

static void unwatch_main(struct sidecar *sc)
{
    if (sc->controller.main_fd < 0)
        return;
    loop_unwatch(sc->loop, sc->controller.main_fd);
    close(steal_fd(&sc->controller.main_fd));
}

/*
 * Watches the controller's main process. Its pidfd only wakes us up. The files that our supervising parent
 * process writes in run_dir then show whether the controller has died, or has a new main process.
 */
static void watch_main(void *userdata)
{
    struct sidecar *sc = userdata;
    uint64_t main_ref = process_read_main(sc->config->run_dir);

    unwatch_main(sc);
    _cleanup_(closep) int fd = pidref_open(main_ref);

    if (fd >= 0 && pidref_alive(main_ref) && loop_watch(sc->loop, fd, watch_main, sc) >= 0) {
        sc->controller.main_fd = steal_fd(&fd);
    } else if (process_main_died(sc->config->run_dir)) {
        /* Repeat the report later: the core ignores it until this member leads. */
        loop_set_timer(sc->loop, TIMER_MAIN_PROCESS, DEATH_REPEAT_NS, watch_main, sc);
        queue_part_ended(sc);
    } else if ((fd >= 0 || process_read_main(sc->config->run_dir) != main_ref) &&
               controller_watch_any_left(sc)) {
        loop_set_timer(sc->loop, TIMER_MAIN_PROCESS, REAP_WAIT_NS, watch_main, sc);
    }
}

void controller_watch_init(struct sidecar *sc)
{
    sc->controller.main_fd = -1;
    for (unsigned i = 0; i < TREE_MAX; i++) {
        sc->controller.trees[i] = (struct watched_tree){.sidecar = sc, .child = CHILD_NONE};
        adopt_tree(sc, i);
    }
    loop_set_timer(sc->loop, TIMER_MAIN_PROCESS, 0, watch_main, sc);
}

void controller_watch_reset(struct sidecar *sc)
{
    for (unsigned i = 0; i < TREE_MAX; i++)
        close_tree(&sc->controller.trees[i]);
    tree_remove_records(sc->config->run_dir);
    unwatch_main(sc);
}

/*
 * The controller's command may have ended before its promote hook did. No process tree is left to watch then,
 * so tell the core at once.
 */
static void watch_main_or_queue_end(void *userdata)
{
    struct sidecar *sc = userdata;

    if (command_read_start(sc->config->run_dir).tree.exit != TREE_EXIT_NONE &&
        !process_main_died(sc->config->run_dir))
        queue_part_ended(sc);
    else
        watch_main(sc);
}

void controller_watch_take_trees(struct sidecar *sc, struct hook_run *run)
{
    for (unsigned i = 0; i < TREE_MAX; i++) {
        struct watched_tree *t = &sc->controller.trees[i];

        if (run->trees[i].pid <= 0)
            continue;
        t->child = run->trees[i];
        run->trees[i] = CHILD_NONE;
        t->outer = pidref_from_pid(t->child.pid);
        watch_tree(t);
    }
    loop_set_timer(sc->loop, TIMER_MAIN_PROCESS, 0, watch_main_or_queue_end, sc);
}

struct controller_ref controller_watch_ref(const struct sidecar *sc)
{
    struct controller_ref ref = {
        .run_dir = sc->config->run_dir, .lease = sc->config->name, .cgroup = sc->cgroups.controller};

    for (unsigned i = 0; i < TREE_MAX; i++)
        ref.trees[i] = (struct tree){.supervisor = sc->controller.trees[i].child.supervisor,
                                     .outer = sc->controller.trees[i].outer};
    return ref;
}

bool controller_watch_any_left(const struct sidecar *sc)
{
    struct controller_ref ref = controller_watch_ref(sc);

    return controller_probe(&ref) != CONTROLLER_STOPPED;
}
