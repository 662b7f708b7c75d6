#include "util/loop.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"

#define LOOP_WATCHES          64
#define SLACK_DIVISOR         20
#define SLACK_MAX_NS          UINT64_C(100000000)
#define CPU_WAIT_PRECISION_NS UINT64_C(1000000)

struct watch {
    struct loop *loop;
    sd_event_source *source;
    int fd;
    loop_fn fn;
    loop_signal_fn signal_fn;
    void *userdata;
    uint64_t earliest_ns; /* from this time on, an awake loop may fire the timer; 0: only on time */
};

struct loop {
    sd_event *event;
    struct watch watches[LOOP_WATCHES];
    struct watch timers[LOOP_TIMERS];
    uint64_t stall_ns, stall_own_ns;
    int schedstat_fd; /* of the loop's thread; -1: this kernel has none */
    uint64_t cpu_wait_ns, cpu_wait_read_ns;
    struct histogram lateness;
    loop_fn after_fn;
    void *after_userdata;
    bool is_exiting;

    sd_event_source *post_source;
    int post_fd;               /* an eventfd that wakes the loop */
    pthread_mutex_t post_lock; /* for the posts, and their private fields */
    struct loop_post *posts;   /* the oldest first */
    atomic_uint post_count;
};

/* The total time for which the loop's thread has waited for a CPU. Callbacks in a row share one reading. */
static uint64_t cpu_wait_ns(struct loop *loop, uint64_t now_ns)
{
    char text[96];

    if (loop->schedstat_fd < 0 || now_ns - loop->cpu_wait_read_ns < CPU_WAIT_PRECISION_NS)
        return loop->cpu_wait_ns;
    ssize_t n = pread(loop->schedstat_fd, text, sizeof text - 1, 0);
    const char *second_field = n > 0 ? memchr(text, ' ', (size_t)n) : NULL;

    if (second_field) {
        text[n] = '\0';
        loop->cpu_wait_ns = strtoull(second_field, NULL, 10);
        loop->cpu_wait_read_ns = now_ns;
    }
    return loop->cpu_wait_ns;
}

static void record_stall(struct loop *loop, uint64_t start, uint64_t cpu_wait)
{
    uint64_t took = clocks_boot_ns() - start;

    loop->stall_ns = max_u64(loop->stall_ns, took);
    if (took <= loop->stall_own_ns)
        return; /* no new maximum is possible: save the cost of reading schedstat */
    loop->stall_own_ns =
        max_u64(loop->stall_own_ns, sub_u64(took, cpu_wait_ns(loop, start + took) - cpu_wait));
}

static void call_after_fn(struct loop *loop)
{
    if (loop->after_fn)
        loop->after_fn(loop->after_userdata);
}

static void timed_call(struct watch *w)
{
    struct loop *loop = w->loop;
    uint64_t start = clocks_boot_ns(), cpu_wait = cpu_wait_ns(loop, start);

    w->fn(w->userdata);
    call_after_fn(loop);
    record_stall(loop, start, cpu_wait);
}

/* Fires inexact timers that are almost due, to save a wake-up. */
static void fire_early_timers(struct loop *loop)
{
    uint64_t now = clocks_boot_ns();

    for (unsigned i = 0; i < LOOP_TIMERS; i++) {
        struct watch *w = &loop->timers[i];

        if (w->earliest_ns == 0 || now < w->earliest_ns)
            continue;
        w->earliest_ns = 0;
        sd_event_source_set_enabled(w->source, SD_EVENT_OFF);
        timed_call(w);
    }
}

/* The link that points to @post; for NULL, the end of the queue. The lock is held. */
static struct loop_post **find_link(struct loop *loop, const struct loop_post *post)
{
    struct loop_post **link = &loop->posts;

    while (*link != post)
        link = &(*link)->next;
    return link;
}

void loop_post(struct loop *loop, struct loop_post *post)
{
    pthread_mutex_lock(&loop->post_lock);
    if (!post->is_queued) {
        post->is_queued = true;
        post->next = NULL;
        *find_link(loop, NULL) = post;
        loop->post_count++;
    }
    pthread_mutex_unlock(&loop->post_lock);
    if (!post->is_lazy)
        eventfd_write(loop->post_fd, 1);
}

void loop_withdraw(struct loop *loop, struct loop_post *post)
{
    pthread_mutex_lock(&loop->post_lock);
    if (post->is_queued) {
        post->is_queued = false;
        *find_link(loop, post) = post->next;
        loop->post_count--;
    }
    pthread_mutex_unlock(&loop->post_lock);
}

/* Leaves later posts for the next round, so that a busy thread cannot keep the timers from firing. */
static void call_posts(struct loop *loop)
{
    for (unsigned left = loop->post_count; left > 0 && !loop->is_exiting; left--) {
        pthread_mutex_lock(&loop->post_lock);
        struct loop_post *post = loop->posts;

        pthread_mutex_unlock(&loop->post_lock);
        if (!post)
            return;
        loop_withdraw(loop, post);
        timed_call(&(struct watch){.loop = loop, .fn = post->fn, .userdata = post->userdata});
    }
}

/* Does all that can share this wake-up. */
static void use_wakeup(struct loop *loop)
{
    call_posts(loop);
    fire_early_timers(loop);
}

static int on_post(sd_event_source *, int fd, uint32_t, void *userdata)
{
    eventfd_t count;

    eventfd_read(fd, &count);
    use_wakeup(userdata);
    return 0;
}

static int on_io(sd_event_source *s, int fd, uint32_t revents, void *userdata)
{
    (void)s;
    (void)fd;
    (void)revents;
    struct loop *loop = ((struct watch *)userdata)->loop;

    timed_call(userdata);
    use_wakeup(loop);
    return 0;
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata)
{
    struct watch *w = userdata;
    uint64_t now = clocks_boot_ns(), due = usec * 1000;

    (void)s;
    histogram_add(&w->loop->lateness, sub_u64(now, due));
    w->earliest_ns = 0;
    timed_call(w);
    use_wakeup(w->loop);
    return 0;
}

static int on_signal(sd_event_source *s, const struct signalfd_siginfo *si, void *userdata)
{
    struct watch *w = userdata;
    uint64_t start = clocks_boot_ns(), cpu_wait = cpu_wait_ns(w->loop, start);

    (void)s;
    w->signal_fn(w->userdata, (int)si->ssi_signo);
    call_after_fn(w->loop);
    record_stall(w->loop, start, cpu_wait);
    return 0;
}

int loop_new(struct loop **ret)
{
    struct loop *loop = calloc(1, sizeof *loop);

    if (!loop)
        return -ENOMEM;
    for (unsigned i = 0; i < LOOP_WATCHES; i++)
        loop->watches[i] = (struct watch){.loop = loop, .fd = -1};
    for (unsigned i = 0; i < LOOP_TIMERS; i++)
        loop->timers[i] = (struct watch){.loop = loop, .fd = -1};
    pthread_mutex_init(&loop->post_lock, NULL);
    loop->schedstat_fd = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
    loop->post_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = loop->post_fd < 0 ? -errno : sd_event_new(&loop->event);

    if (r >= 0)
        r = sd_event_add_io(loop->event, &loop->post_source, loop->post_fd, EPOLLIN, on_post, loop);
    if (r < 0) {
        loop_free(loop);
        return r;
    }
    *ret = loop;
    return 0;
}

struct loop *loop_free(struct loop *loop)
{
    if (!loop)
        return NULL;
    for (unsigned i = 0; i < LOOP_WATCHES; i++)
        sd_event_source_unref(loop->watches[i].source);
    for (unsigned i = 0; i < LOOP_TIMERS; i++)
        sd_event_source_unref(loop->timers[i].source);
    sd_event_source_unref(loop->post_source);
    sd_event_unref(loop->event);
    closep(&loop->post_fd);
    pthread_mutex_destroy(&loop->post_lock);
    closep(&loop->schedstat_fd);
    free(loop);
    return NULL;
}

void loop_set_after_callback(struct loop *loop, loop_fn fn, void *userdata)
{
    loop->after_fn = fn;
    loop->after_userdata = userdata;
}

int loop_run(struct loop *loop)
{
    return sd_event_loop(loop->event);
}

int loop_run_once(struct loop *loop, uint64_t timeout_ns)
{
    return sd_event_run(loop->event, timeout_ns / 1000);
}

void loop_exit(struct loop *loop, int code)
{
    loop->is_exiting = true;
    sd_event_exit(loop->event, code);
}

static struct watch *find_free_watch(struct loop *loop)
{
    for (unsigned i = 0; i < LOOP_WATCHES; i++)
        if (!loop->watches[i].source)
            return &loop->watches[i];
    return NULL;
}

int loop_watch(struct loop *loop, int fd, loop_fn fn, void *userdata)
{
    struct watch *w = find_free_watch(loop);

    if (!w)
        return -ENOSPC;
    w->fd = fd;
    w->fn = fn;
    w->userdata = userdata;
    return sd_event_add_io(loop->event, &w->source, fd, EPOLLIN, on_io, w);
}

void loop_unwatch(struct loop *loop, int fd)
{
    for (unsigned i = 0; i < LOOP_WATCHES; i++) {
        struct watch *w = &loop->watches[i];

        if (w->source && w->fd == fd) {
            sd_event_source_set_enabled(w->source, SD_EVENT_OFF);
            w->source = sd_event_source_unref(w->source);
            w->fd = -1;
        }
    }
}

int loop_watch_signal(struct loop *loop, int signal, loop_signal_fn fn, void *userdata)
{
    struct watch *w = find_free_watch(loop);
    sigset_t set;

    if (!w)
        return -ENOSPC;
    sigemptyset(&set);
    sigaddset(&set, signal);
    if (sigprocmask(SIG_BLOCK, &set, NULL) < 0)
        return -errno;
    w->signal_fn = fn;
    w->userdata = userdata;
    return sd_event_add_signal(loop->event, &w->source, signal, on_signal, w);
}

static int set_timer(struct loop *loop, unsigned index, uint64_t at_ns, uint64_t earliest_ns, loop_fn fn,
                     void *userdata)
{
    struct watch *w = &loop->timers[index];
    uint64_t at_us = (at_ns + 999) / 1000;

    w->fn = fn;
    w->userdata = userdata;
    w->earliest_ns = earliest_ns;
    if (!w->source)
        return sd_event_add_time(loop->event, &w->source, CLOCK_BOOTTIME, at_us, 1, on_timer, w);
    int r = sd_event_source_set_time(w->source, at_us);

    return r < 0 ? r : sd_event_source_set_enabled(w->source, SD_EVENT_ONESHOT);
}

int loop_set_timer(struct loop *loop, unsigned index, uint64_t delay_ns, loop_fn fn, void *userdata)
{
    return set_timer(loop, index, clocks_boot_ns() + delay_ns, 0, fn, userdata);
}

int loop_set_inexact_timer(struct loop *loop, unsigned index, uint64_t delay_ns, loop_fn fn, void *userdata)
{
    uint64_t now = clocks_boot_ns(), slack = min_u64(delay_ns / SLACK_DIVISOR, SLACK_MAX_NS);

    return set_timer(loop, index, now + delay_ns + slack, now + delay_ns - slack, fn, userdata);
}

uint64_t loop_longest_own_stall_ns(const struct loop *loop)
{
    return loop->stall_own_ns;
}

uint64_t loop_longest_stall_ns(const struct loop *loop)
{
    return loop->stall_ns;
}

const struct histogram *loop_lateness(const struct loop *loop)
{
    return &loop->lateness;
}
