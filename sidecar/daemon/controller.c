#include "daemon/controller.h"

#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/process.h"
#include "daemon/node.h"
#include "proc/pidref.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/log.h"

#define MINUTE_NS    UINT64_C(60000000000)
#define REAP_WAIT_NS (10 * LEASE_NS_PER_MS)
#define REPEAT_NS    (200 * LEASE_NS_PER_MS)

static void on_line(void *userdata, const char *line)
{
    const struct controller_tree *t = userdata;
    char quoted[HOOK_LINE_MAX * 2];

    log_info("controller-output", "The controller printed a line", NULL, "lease=%s line=%s", t->owner->lease,
             log_quote(line, quoted, sizeof quoted));
}

static void on_output(void *userdata)
{
    struct controller_tree *t = userdata;
    struct controller *c = t->owner;
    uint64_t now = clocks_boot_ns();

    if (now - c->minute_ns >= MINUTE_NS) {
        c->minute_ns = now;
        for (unsigned i = 0; i < TREE_MAX; i++)
            c->trees[i].output.lines = 0;
    }
    int fd = t->child.out_fd;

    loop_unwatch(c->loop, fd); /* before the read may close fd: its number may be reused at once */
    hook_output_read(&t->output, &t->child.out_fd);
    if (t->child.out_fd >= 0)
        loop_watch(c->loop, t->child.out_fd, on_output, t);
}

static void drop(struct controller_tree *t)
{
    struct controller *c = t->owner;

    if (t->child.out_fd >= 0) {
        loop_unwatch(c->loop, t->child.out_fd);
        hook_output_read(&t->output, &t->child.out_fd);
        hook_output_end(&t->output);
    }
    if (t->child.pidfd >= 0)
        loop_unwatch(c->loop, t->child.pidfd);
    if (t->child.pid > 0)
        waitpid(t->child.pid, NULL, WNOHANG);
    const int fds[] = {t->child.out_fd, t->child.pidfd, t->child.report_fd};

    for (unsigned i = 0; i < sizeof fds / sizeof fds[0]; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    *t = (struct controller_tree){.owner = c, .child = CHILD_NONE};
}

static void on_end(void *userdata)
{
    struct controller_tree *t = userdata;
    struct controller *c = t->owner;

    drop(t);
    c->ended(c->userdata);
}

static void watch(struct controller_tree *t)
{
    t->output = (struct hook_output){.line_fn = on_line, .userdata = t};
    loop_watch(t->owner->loop, t->child.pidfd, on_end, t);
    if (t->child.out_fd >= 0)
        loop_watch(t->owner->loop, t->child.out_fd, on_output, t);
}

/* Takes over a tree of the previous sidecar. The tree's output is lost since that sidecar ended. */
static void adopt(struct controller *c, unsigned part)
{
    struct controller_tree *t = &c->trees[part];
    struct tree tree;

    if (tree_probe(c->run_dir, part, &tree) != TREE_RUNNING)
        return;
    t->child.pidfd = (int)syscall(SYS_pidfd_open, pidref_pid(tree.standby), 0);
    if (t->child.pidfd < 0)
        return;
    t->child.supervisor = tree.supervisor;
    t->standby = tree.standby;
    watch(t);
    log_info("controller", "The controller of the previous sidecar still runs", NULL,
             "lease=%s supervisor=%d", c->lease, (int)pidref_pid(tree.supervisor));
}

static void unwatch_main(struct controller *c)
{
    if (c->main_fd < 0)
        return;
    loop_unwatch(c->loop, c->main_fd);
    close(steal_fd(&c->main_fd));
}

/* Follows the main process. Its pidfd only wakes us: the supervisor's records say what its end means. */
static void watch_main(void *userdata)
{
    struct controller *c = userdata;
    uint64_t watched = process_main(c->run_dir);

    unwatch_main(c);
    _cleanup_(closep) int fd = pidref_open(watched);

    if (fd >= 0 && pidref_alive(watched) && loop_watch(c->loop, fd, watch_main, c) >= 0) {
        c->main_fd = steal_fd(&fd);
    } else if (process_main_died(c->run_dir)) {
        loop_timer(c->loop, NODE_TIMER_MAIN_PROCESS, REPEAT_NS, watch_main, c); /* only a leader reacts */
        c->ended(c->userdata);
    } else if ((fd >= 0 || process_main(c->run_dir) != watched) && controller_lives(c)) {
        loop_timer(c->loop, NODE_TIMER_MAIN_PROCESS, REAP_WAIT_NS, watch_main, c);
    }
}

void controller_init(struct controller *c, const char *lease, const char *run_dir, const char *cgroup,
                     struct loop *loop, void (*ended)(void *userdata), void *userdata)
{
    *c = (struct controller){.lease = lease,
                             .run_dir = run_dir,
                             .loop = loop,
                             .ended = ended,
                             .userdata = userdata,
                             .cgroup = cgroup,
                             .main_fd = -1};
    for (unsigned i = 0; i < TREE_MAX; i++) {
        c->trees[i] = (struct controller_tree){.owner = c, .child = CHILD_NONE};
        adopt(c, i);
    }
    loop_timer(c->loop, NODE_TIMER_MAIN_PROCESS, 0, watch_main, c);
}

void controller_forget(struct controller *c)
{
    for (unsigned i = 0; i < TREE_MAX; i++)
        drop(&c->trees[i]);
    tree_remove_records(c->run_dir);
    unwatch_main(c);
}

/* A command can end before its promote hook does. There is no tree to watch then. */
static void after_promote(void *userdata)
{
    struct controller *c = userdata;

    if (command_read_start(c->run_dir).tree.exit != TREE_EXIT_NONE && !process_main_died(c->run_dir))
        c->ended(c->userdata);
    else
        watch_main(c);
}

void controller_take(struct controller *c, struct hook_run *run)
{
    for (unsigned i = 0; i < TREE_MAX; i++) {
        struct controller_tree *t = &c->trees[i];

        if (run->trees[i].pid <= 0)
            continue;
        t->child = run->trees[i];
        run->trees[i] = CHILD_NONE;
        t->standby = pidref_from_pid(t->child.pid);
        watch(t);
    }
    loop_timer(c->loop, NODE_TIMER_MAIN_PROCESS, 0, after_promote, c);
}

struct controller_ref controller_ref_of(const struct controller *c)
{
    struct controller_ref ref = {.run_dir = c->run_dir, .lease = c->lease, .cgroup = c->cgroup};

    for (unsigned i = 0; i < TREE_MAX; i++)
        ref.trees[i] =
            (struct tree){.supervisor = c->trees[i].child.supervisor, .standby = c->trees[i].standby};
    return ref;
}

bool controller_lives(const struct controller *c)
{
    struct controller_ref ref = controller_ref_of(c);

    return controller_probe(&ref) != CONTROLLER_STOPPED;
}
