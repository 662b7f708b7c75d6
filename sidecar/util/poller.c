#include "util/poller.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "util/clocks.h"
#include "util/thread.h"

struct poller {
    poller_check_fn check;
    void *userdata;
    uint64_t interval_ns;
    struct thread thread;
    int fd;
    struct poller_result result;
};

static void poller_thread(void *userdata)
{
    struct poller *p = userdata;

    thread_lock(&p->thread);
    while (!p->thread.stopping) {
        struct poller_result result = {};

        thread_unlock(&p->thread);
        uint64_t started_ns = clocks_boot_ns();

        p->check(p->userdata, &result);
        result.took_ns = clocks_boot_ns() - started_ns;
        thread_lock(&p->thread);
        p->result = result;
        eventfd_write(p->fd, 1);
        thread_sleep(&p->thread, p->interval_ns);
    }
    thread_unlock(&p->thread);
}

int poller_new(poller_check_fn check, void *userdata, uint64_t interval_ns, struct poller **ret)
{
    struct poller *p = calloc(1, sizeof *p);

    if (!p)
        return -ENOMEM;
    p->check = check;
    p->userdata = userdata;
    p->interval_ns = interval_ns;
    p->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = p->fd < 0 ? -errno : thread_start(&p->thread, poller_thread, p, THREAD_DEFAULT_STACK);

    if (r < 0) {
        if (p->fd >= 0)
            close(p->fd);
        free(p);
        return r;
    }
    *ret = p;
    return 0;
}

int poller_fd(const struct poller *p)
{
    return p->fd;
}

bool poller_take_result(struct poller *p, struct poller_result *ret)
{
    eventfd_t count;

    thread_lock(&p->thread);
    bool has_result = eventfd_read(p->fd, &count) == 0;

    if (has_result)
        *ret = p->result;
    thread_unlock(&p->thread);
    return has_result;
}

bool poller_stop_and_free(struct poller *p, uint64_t timeout_ns)
{
    if (!thread_stop_and_join(&p->thread, timeout_ns))
        return false;
    close(p->fd);
    free(p);
    return true;
}
