#include "daemon/unit_watch.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "controller/controller.h"
#include "daemon/node.h"
#include "systemd/watch.h"
#include "util/cleanup.h"
#include "util/log.h"
#include "util/thread.h"

#define STACK_SIZE       ((size_t)512 * 1024)
#define REPORT_REPEAT_MS 1000

/* Owned by the thread. */
struct watch_task {
    int fd;
    uint64_t epoch;
    char unit_names[CONFIG_UNITS_SIZE], run_dir[CONFIG_PATH_MAX];
    struct health health;
};

struct watch_report {
    bool dead, stopped_cleanly;
    char text[HEALTH_TEXT_SIZE];
};

static void *watch_thread(void *userdata)
{
    _cleanup_(freep) struct watch_task *t = userdata;
    _cleanup_(closep) int fd = t->fd;
    struct pollfd closed = {.fd = fd, .events = POLLIN};
    enum watch_result result;

    /* The loop closes the socket when this member stops leading. */
    while ((result = watch_units(t->unit_names, t->run_dir, fd, &t->health)) != WATCH_CANCELLED &&
           poll(&closed, 1, 0) == 0) {
        struct watch_report m = {.dead = result == WATCH_DEAD, .stopped_cleanly = t->health.stopped_cleanly};

        strcpy(m.text, t->health.text);
        if (m.dead)
            controller_record_exit(t->run_dir, t->epoch, m.text);
        send(fd, &m, sizeof m, MSG_NOSIGNAL);
        poll(&closed, 1, REPORT_REPEAT_MS);
    }
    return NULL;
}

static void on_watch_report(void *userdata)
{
    struct node *n = userdata;
    struct unit_watch *w = &n->unit_watch;
    struct watch_report m;
    ssize_t size = read(w->fd, &m, sizeof m);

    if (size == 0) /* there is nothing to watch */
        loop_unwatch(n->loop, w->fd);
    if (size != (ssize_t)sizeof m)
        return;
    if (m.dead && !w->death_logged)
        log_warning("controller", "The controller has ended. What is left of it is stopped",
                    m.stopped_cleanly ? HEALTH_RESTART_HINT : "journalctl -u with the unit's name says why",
                    "lease=%s epoch=%" PRIu64 " why=%s", n->config->name, w->epoch, LOG_QUOTE(m.text));
    w->death_logged = true;
    event_queue_push(&n->events, &(struct lease_event){.type = LEASE_EVENT_PART_ENDED,
                                                       .ended = {.parts_left = m.dead, .dead = m.dead}});
}

static void stop_thread(struct node *n)
{
    loop_unwatch(n->loop, n->unit_watch.fd);
    close(n->unit_watch.fd);
    n->unit_watch = (struct unit_watch){0};
}

/* If this fails, the next step tries again. Meanwhile the routine check sees a dead daemon. */
static void start_thread(struct node *n, uint64_t epoch)
{
    struct watch_task *t = calloc(1, sizeof *t);
    int fds[2];

    if (!t || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) < 0) {
        free(t);
        return;
    }
    n->unit_watch = (struct unit_watch){.epoch = epoch, .fd = fds[0]};
    t->fd = fds[1];
    t->epoch = epoch;
    strcpy(t->unit_names, n->config->controller_unit);
    strcpy(t->run_dir, n->config->run_dir);
    if (loop_watch(n->loop, fds[0], on_watch_report, n) < 0 ||
        thread_start_detached(watch_thread, t, STACK_SIZE) < 0) {
        stop_thread(n);
        close(fds[1]);
        free(t);
    }
}

void unit_watch_update(struct node *n)
{
    uint64_t epoch = n->lease.role == LEASE_LEADER && n->config->controller_unit[0] ? n->lease.own.epoch : 0;

    if (epoch == n->unit_watch.epoch)
        return;
    if (n->unit_watch.epoch != 0)
        stop_thread(n);
    if (epoch != 0)
        start_thread(n, epoch);
}
