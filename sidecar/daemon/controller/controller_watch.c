#include "daemon/controller/controller_watch.h"

#include <sys/wait.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/proc/pidref.h"
#include "controller/process.h"
#include "daemon/sidecar.h"
#include "util/cleanup.h"
#include "util/log.h"
#include "util/macro.h"

#define MINUTE_NS       UINT64_C(60000000000)
#define REAP_WAIT_NS    (10 * LEASE_NS_PER_MS)
#define DEATH_REPEAT_NS (200 * LEASE_NS_PER_MS)

static void on_line(void *userdata, const char *line)
{
    const struct watched_tree *t = userdata;

    log_info("controller-output", "The controller printed a line", NULL, "lease=%s line=%s",
             t->node->config->name, LOG_QUOTE(line));
}

static void on_output(void *userdata)
{
    struct watched_tree *t = userdata;
    struct node *n = t->node;
    uint64_t now = clocks_boot_ns();

    if (now - n->controller.output_since_ns >= MINUTE_NS) {
        n->controller.output_since_ns = now;
        for (unsigned i = 0; i < TREE_MAX; i++) {
            hook_output_forward_tail(&n->controller.trees[i].output);
            n->controller.trees[i].output.lines = 0;
        }
    }
    int fd = t->child.out_fd;

    loop_unwatch(n->loop, fd); /* before the read may close fd: its number may be reused at once */
    hook_output_read(&t->output, &t->child.out_fd);
    if (t->child.out_fd >= 0)
        loop_watch(n->loop, t->child.out_fd, on_output, t);
}

static void log_last_lines(struct watched_tree *t)
{
    if (t->child.out_fd >= 0)
        loop_unwatch(t->node->loop, t->child.out_fd);
    hook_output_drain(&t->output, &t->child.out_fd);
    hook_output_flush(&t->output);
}

/* The workers of a dead daemon may go on printing, and would displace its last lines. */
static void log_last_lines_of_main(struct node *n)
{
    for (struct watched_tree *t = n->controller.trees; t < n->controller.trees + TREE_MAX; t++) {
        if (t->child.out_fd < 0 || t->main_end_logged)
            continue;
        t->main_end_logged = true;
        log_last_lines(t);
        if (t->child.out_fd >= 0)
            loop_watch(n->loop, t->child.out_fd, on_output, t);
    }
}

static void close_tree(struct watched_tree *t)
{
    struct node *n = t->node;

    log_last_lines(t);
    if (t->child.pidfd >= 0)
        loop_unwatch(n->loop, t->child.pidfd);
    if (t->child.pid > 0)
        waitpid(t->child.pid, NULL, WNOHANG);
    const int fds[] = {t->child.out_fd, t->child.pidfd, t->child.report_fd};

    for (unsigned i = 0; i < ARRAY_SIZE(fds); i++)
        if (fds[i] >= 0)
            close(fds[i]);
    *t = (struct watched_tree){.node = n, .child = CHILD_NONE};
}

void controller_watch_record_exit(const struct node *n)
{
    char text[64];

    if (n->lease.role == LEASE_LEADER && !page_is_fencing(n->guardian.page) &&
        process_format_exit(n->config->run_dir, text, sizeof text))
        controller_record_exit(n->config->run_dir, atomic_load(&n->guardian.page->epoch), text);
}

static void queue_part_ended(struct node *n)
{
    struct lease_event e = {.type = LEASE_EVENT_PART_ENDED,
                            .ended = {.parts_left = controller_watch_any_left(n)}};

    e.ended.dead = process_main_died(n->config->run_dir);
    if (e.ended.dead || !e.ended.parts_left)
        controller_watch_record_exit(n);
    event_queue_push(&n->events, &e);
}

static void on_tree_end(void *userdata)
{
    struct watched_tree *t = userdata;

    close_tree(t);
    queue_part_ended(t->node);
}

static void watch_tree(struct watched_tree *t)
{
    t->output = (struct hook_output){.line_fn = on_line, .userdata = t};
    loop_watch(t->node->loop, t->child.pidfd, on_tree_end, t);
    if (t->child.out_fd >= 0)
        loop_watch(t->node->loop, t->child.out_fd, on_output, t);
}

/* Takes over a tree of the previous sidecar. The tree's output is lost since that sidecar ended. */
static void adopt_tree(struct node *n, unsigned part)
{
    struct watched_tree *t = &n->controller.trees[part];
    struct tree tree;

    if (tree_probe(n->config->run_dir, part, &tree) != TREE_RUNNING)
        return;
    t->child.pidfd = pidref_open_pid(pidref_pid(tree.standby));
    if (t->child.pidfd < 0)
        return;
    t->child.supervisor = tree.supervisor;
    t->standby = tree.standby;
    watch_tree(t);
    log_info("controller", "The controller of the previous sidecar still runs", NULL,
             "lease=%s supervisor=%d", n->config->name, (int)pidref_pid(tree.supervisor));
}

static void unwatch_main(struct node *n)
{
    if (n->controller.main_fd < 0)
        return;
    loop_unwatch(n->loop, n->controller.main_fd);
    close(steal_fd(&n->controller.main_fd));
}

/* Follows the main process. Its pidfd only wakes us: the supervisor's records say what its end means. */
static void watch_main(void *userdata)
{
    struct node *n = userdata;
    uint64_t main_ref = process_read_main(n->config->run_dir);

    unwatch_main(n);
    _cleanup_(closep) int fd = pidref_open(main_ref);

    if (fd >= 0 && pidref_alive(main_ref) && loop_watch(n->loop, fd, watch_main, n) >= 0) {
        n->controller.main_fd = steal_fd(&fd);
    } else if (process_main_died(n->config->run_dir)) {
        loop_set_timer(n->loop, NODE_TIMER_MAIN_PROCESS, DEATH_REPEAT_NS, watch_main,
                       n); /* repeat: the core reacts only once it leads */
        log_last_lines_of_main(n);
        queue_part_ended(n);
    } else if ((fd >= 0 || process_read_main(n->config->run_dir) != main_ref) &&
               controller_watch_any_left(n)) {
        loop_set_timer(n->loop, NODE_TIMER_MAIN_PROCESS, REAP_WAIT_NS, watch_main, n);
    }
}

void controller_watch_init(struct node *n)
{
    n->controller.main_fd = -1;
    for (unsigned i = 0; i < TREE_MAX; i++) {
        n->controller.trees[i] = (struct watched_tree){.node = n, .child = CHILD_NONE};
        adopt_tree(n, i);
    }
    loop_set_timer(n->loop, NODE_TIMER_MAIN_PROCESS, 0, watch_main, n);
}

void controller_watch_reset(struct node *n)
{
    for (unsigned i = 0; i < TREE_MAX; i++)
        close_tree(&n->controller.trees[i]);
    tree_remove_records(n->config->run_dir);
    unwatch_main(n);
}

/* A command can end before its promote hook does. There is no tree to watch then. */
static void watch_main_or_queue_end(void *userdata)
{
    struct node *n = userdata;

    if (command_read_start(n->config->run_dir).tree.exit != TREE_EXIT_NONE &&
        !process_main_died(n->config->run_dir))
        queue_part_ended(n);
    else
        watch_main(n);
}

void controller_watch_take_trees(struct node *n, struct hook_run *run)
{
    for (unsigned i = 0; i < TREE_MAX; i++) {
        struct watched_tree *t = &n->controller.trees[i];

        if (run->trees[i].pid <= 0)
            continue;
        t->child = run->trees[i];
        run->trees[i] = CHILD_NONE;
        t->standby = pidref_from_pid(t->child.pid);
        watch_tree(t);
    }
    loop_set_timer(n->loop, NODE_TIMER_MAIN_PROCESS, 0, watch_main_or_queue_end, n);
}

struct controller_ref controller_watch_ref(const struct node *n)
{
    struct controller_ref ref = {
        .run_dir = n->config->run_dir, .lease = n->config->name, .cgroup = n->cgroups.controller};

    for (unsigned i = 0; i < TREE_MAX; i++)
        ref.trees[i] = (struct tree){.supervisor = n->controller.trees[i].child.supervisor,
                                     .standby = n->controller.trees[i].standby};
    return ref;
}

bool controller_watch_any_left(const struct node *n)
{
    struct controller_ref ref = controller_watch_ref(n);

    return controller_probe(&ref) != CONTROLLER_STOPPED;
}
