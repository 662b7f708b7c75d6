#include "monitor/poller.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "util/thread.h"

struct poller {
    poller_ask_fn ask;
    void *userdata;
    uint64_t interval_ns;
    struct thread thread;
    int fd;
    bool answered;
    struct poller_answer answer;
};

static uint64_t now_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static void work(void *userdata)
{
    struct poller *w = userdata;
    uint64_t one = 1;

    thread_lock(&w->thread);
    while (!w->thread.stopping) {
        struct poller_answer answer = {0};

        thread_unlock(&w->thread);
        uint64_t begun_ns = now_ns();

        w->ask(w->userdata, &answer);
        answer.took_ns = now_ns() - begun_ns;
        thread_lock(&w->thread);
        w->answer = answer;
        w->answered = true;
        if (write(w->fd, &one, sizeof one) < 0)
            errno = 0; /* already readable */
        thread_sleep(&w->thread, w->interval_ns);
    }
    thread_unlock(&w->thread);
}

int poller_new(poller_ask_fn ask, void *userdata, uint64_t interval_ns, struct poller **ret)
{
    struct poller *w = calloc(1, sizeof *w);

    if (!w)
        return -ENOMEM;
    w->ask = ask;
    w->userdata = userdata;
    w->interval_ns = interval_ns;
    w->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = w->fd < 0 ? -errno : thread_start(&w->thread, work, w, THREAD_DEFAULT_STACK);

    if (r < 0) {
        if (w->fd >= 0)
            close(w->fd);
        free(w);
        return r;
    }
    *ret = w;
    return 0;
}

int poller_fd(const struct poller *w)
{
    return w->fd;
}

bool poller_take(struct poller *w, struct poller_answer *ret)
{
    uint64_t count;
    bool answered;

    thread_lock(&w->thread);
    if (read(w->fd, &count, sizeof count) < 0)
        errno = 0; /* nothing new */
    answered = w->answered;
    w->answered = false;
    if (answered)
        *ret = w->answer;
    thread_unlock(&w->thread);
    return answered;
}

bool poller_end(struct poller *w, uint64_t patience_ns)
{
    if (!thread_end(&w->thread, patience_ns))
        return false;
    close(w->fd);
    free(w);
    return true;
}
