/*
 * galera-lease-guardian: stops the controller when the sidecar cannot (R5).
 *
 *     galera-lease-guardian PAGE_FD LOCK_FD WAKE_FD NOTIFY_FD PARENT_PIDFD
 *     galera-lease-guardian --orphan LEASE [RUN_DIR STATE_DIR]        (orphan.h)
 *
 * Only the sidecar starts the guardian. SIGTERM, SIGINT and SIGHUP are blocked, so an early signal stays
 * pending. The guardian fences on the sidecar's order. While armed, it also fences when the sidecar dies, at
 * deadline-(K+M), and on SIGTERM. (K is kill_budget, and M is margin.) It repeats fence and check until the
 * check confirms the stop. Until then it keeps a copy of the lease's flock, so a new sidecar can only renew
 * the lease (R7.7). If the sidecar is dead and the check hook cannot tell, SIGTERM ends the guardian once no
 * process of the controller is left.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "controller/controller.h"
#include "controller/freezer.h"
#include "controller/guardian/orphan.h"
#include "controller/guardian/page.h"
#include "controller/guardian/process.h"
#include "controller/guardian/watchdog.h"
#include "controller/hook/hook.h"
#include "controller/proc/cgroup.h"
#include "controller/proc/pidref.h"
#include "controller/proc/priority.h"
#include "controller/reload_sign.h"
#include "controller/unit.h"
#include "optional/address/owned.h"
#include "util/clocks.h"
#include "util/compat.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define RETRY_NS     200000000
#define SLEEP_MIN_NS UINT64_C(500000)

struct guardian {
    struct page *page;
    struct hook_run hook;
    bool quiet; /* this attempt to fence is not logged */
    int wake_fd, notify_fd, parent_fd, signal_fd, timer_fd;
    int reload_fd; /* negative: it watches for no daemon-reload */
    struct page_clock clock;
    struct watchdog *watchdog; /* NULL: none */
    bool parent_dead, got_stop_signal;
    int floating_ip_error; /* of the last attempt to fence */
    struct page_hook last_hook;
    struct page_fence attempt;
};

static void notify_sidecar(struct guardian *g)
{
    eventfd_write(g->notify_fd, 1);
}

/* Polls the sidecar's pidfd itself: wait_for_event() sets parent_dead, but does not run during a fence. */
static bool sidecar_has_died(const struct guardian *g)
{
    return g->parent_dead || poll(&(struct pollfd){.fd = g->parent_fd, .events = POLLIN}, 1, 0) > 0;
}

/*
 * R5.16: a service manager that stops a plain unit signals all its processes. So the sidecar has got the
 * signal, too, and stops the controller in order. If it hangs, the deadline still holds.
 */
static bool is_sent_by_manager(const struct guardian *g, pid_t sender)
{
    struct pidref_stat sidecar;
    char name[32];

    if (sender == 0 || sidecar_has_died(g) ||
        fsio_read(FORMAT(64, "/proc/%d/comm", (int)sender), name, sizeof name, NULL) < 0 ||
        strcmp(name, "systemd\n") != 0)
        return false;
    for (pid_t at = getppid(); at > 1 && pidref_read_stat(at, &sidecar) == 0; at = sidecar.parent)
        if (sidecar.parent == sender)
            return true;
    return false;
}

static void read_signal(struct guardian *g)
{
    struct signalfd_siginfo si;

    if (read(g->signal_fd, &si, sizeof si) == (ssize_t)sizeof si && !is_sent_by_manager(g, (pid_t)si.ssi_pid))
        g->got_stop_signal = true;
}

/*
 * Does this line of a hook's output show a broken script? The exit code may not: Python just exits with 1,
 * and a shell goes on after an unknown command.
 */
static bool is_script_error(const char *line)
{
    static const char *const signs[] = {"syntax error",        "SyntaxError", "IndentationError",
                                        "ModuleNotFoundError", ": not found", "command not found"};

    for (size_t i = 0; i < ARRAY_SIZE(signs); i++)
        if (strcasestr(line, signs[i]))
            return true;
    return false;
}

static void on_line(void *userdata, const char *line)
{
    struct guardian *g = userdata;

    if (g->quiet)
        return;
    if (line[0] && !g->last_hook.script_error) {
        /* A shell's message begins with "/path/to/script: ". Drop the directories. */
        const char *words = line[0] == '/' ? strstr(line, ": ") : NULL;

        snprintf(g->last_hook.line, sizeof g->last_hook.line, "%s",
                 words ? (char *)memrchr(line, '/', (size_t)(words - line)) + 1 : line);
        g->last_hook.script_error = is_script_error(line);
    }
    log_hook_output(LOG_LEVEL_INFO, g->page->config.lease, hook_kind_name(g->hook.kind),
                    hook_part_name(&g->hook), line);
}

static enum hook_outcome run_hook(struct guardian *g, enum hook_kind kind, const char *path,
                                  uint64_t budget_ns, const char *reason)
{
    const struct page_config *c = &g->page->config;
    struct hook_facts facts = {.lease = c->lease,
                               .member = c->member,
                               .role = "fenced",
                               .reason = reason,
                               .previous = "",
                               .run_dir = c->run_dir,
                               .state_dir = c->state_dir,
                               .libexec_dir = c->libexec_dir,
                               .promote_cgroup = c->promote_cgroup,
                               .unit = c->unit,
                               .scripts = &c->scripts,
                               .epoch = atomic_load(&g->page->epoch)};
    struct hook_spec spec = {.kind = kind,
                             .path = path,
                             .launcher = c->launcher,
                             .cgroup = c->guardian_cgroup[0] ? c->guardian_cgroup : NULL,
                             .page_fd = -1,
                             .budget_ns = budget_ns};
    uint64_t began_ns = clocks_boot_ns();

    g->last_hook = (struct page_hook){};
    enum hook_outcome outcome = hook_run_blocking_into(&g->hook, &spec, &facts, on_line, g);

    g->last_hook.outcome = outcome;
    g->last_hook.code = g->hook.highest_code;
    g->last_hook.took_ns = clocks_boot_ns() - began_ns;
    return outcome;
}

static struct controller_ref controller_of(const struct guardian *g)
{
    const struct page_config *c = &g->page->config;
    struct controller_ref ref = {.run_dir = c->run_dir, .lease = c->lease, .cgroup = c->promote_cgroup};

    for (unsigned i = 0; i < PAGE_SUPERVISORS_MAX; i++)
        ref.trees[i].supervisor = atomic_load(&g->page->supervisors[i]);
    return ref;
}

/* Logs only some attempts, because an unconfirmed fence repeats five times a second. */
static bool is_logged(unsigned attempt)
{
    return attempt == 1 || attempt % 50 == 0;
}

/* Kills once more, after the check hook. True: nothing is left that we know of. */
static bool kill_and_confirm(const struct guardian *g)
{
    struct controller_ref ref = controller_of(g);

    return controller_kill_wait(&ref, 0) != CONTROLLER_RUNNING && controller_confirm_stop(&ref);
}

/* R19. The addresses stay if `disable` has left the units running without the lease. 0 or -errno. */
static int remove_floating_ips(const struct page_config *c)
{
    return unit_is_detached(c->run_dir) ? 0 : owned_remove_from_host(c->run_dir);
}

static bool floating_ips_are_gone(const struct guardian *g, unsigned attempt)
{
    const struct page_config *c = &g->page->config;

    if (g->floating_ip_error < 0 && is_logged(attempt))
        log_error("fence-unconfirmed",
                  "A floating IP cannot be removed, so the stop does not count. The fence repeats. A living "
                  "sidecar keeps the lease until then",
                  "Remove it with ip address del", "lease=%s member=%s epoch=%llu attempt=%u error=\"%s\"",
                  c->lease, c->member, (unsigned long long)atomic_load(&g->page->epoch), attempt,
                  strerror(-g->floating_ip_error));
    return g->floating_ip_error == 0;
}

/*
 * Kills the controller first. The fence hook then undoes other things, such as a systemd unit.
 * Then the check confirms the stop. The first attempt must end within K, because the deadline comes M later.
 * Later attempts are past the deadline, and only need to succeed. They get more time with each attempt,
 * because hooks can be slow on an overloaded host.
 */
static enum hook_outcome fence_once(struct guardian *g, const char *reason, unsigned attempt,
                                    enum hook_outcome *ret_fence_outcome)
{
    const struct page_config *c = &g->page->config;
    bool first = attempt == 1;
    uint64_t end = clocks_boot_ns() + c->kill_budget_ns;
    uint64_t factor = min_u64(attempt, PAGE_BUDGET_FACTOR_MAX);
    uint64_t fence_ns = factor * c->kill_budget_ns, check_ns = factor * c->check_budget_ns;
    struct controller_ref ref = controller_of(g);

    controller_kill_wait(&ref, c->kill_budget_ns / 4);
    if (first) {
        uint64_t left = clocks_until_ns(end);

        fence_ns = left - min_u64(check_ns, left / 2);
    }
    *ret_fence_outcome = run_hook(g, HOOK_FENCE, c->fence_hook, fence_ns, reason);
    g->attempt.fence = g->last_hook;
    g->floating_ip_error = remove_floating_ips(c);
    if (first)
        check_ns = min_u64(check_ns, clocks_until_ns(end));
    enum hook_outcome check_outcome = run_hook(g, HOOK_CHECK, c->check_hook, check_ns, reason);

    g->attempt.check = g->last_hook;
    g->attempt.ended_ns = clocks_boot_ns();
    /* The check hook and our own view of the processes must both say "stopped". */
    return check_outcome == HOOK_STOPPED && !kill_and_confirm(g) ? HOOK_FAILED : check_outcome;
}

/*
 * Runs extra_hooks as the last step of a fence (R9). They need not end within K. They are skipped for
 * detached units (controller/unit.h), which keep running and still need what these hooks have set up.
 */
static bool run_extra_hooks(struct guardian *g, const char *reason, unsigned attempt)
{
    const struct page_config *c = &g->page->config;
    const char *path = g->page->extra_hooks[atomic_load(&g->page->extra_hooks_index) % 2];
    uint64_t budget_ns = min_u64(attempt, PAGE_BUDGET_FACTOR_MAX) * (c->kill_budget_ns + c->check_budget_ns);

    if (hook_is_empty(path) || unit_is_detached(c->run_dir))
        return true;
    atomic_fetch_add(&g->page->fence_attempts, 1);
    enum hook_outcome outcome = run_hook(g, HOOK_FENCE, path, budget_ns, reason);

    if (outcome != HOOK_OK && is_logged(attempt))
        log_error("fence-unconfirmed",
                  "An extra hook has failed, so the stop does not count. The fence repeats. A living sidecar "
                  "keeps the lease until then",
                  "See the lines with event=hook-output. Fix the hook, or remove extra_hooks and reload",
                  "lease=%s member=%s epoch=%llu attempt=%u extra_hooks=%s outcome=%s", c->lease, c->member,
                  (unsigned long long)atomic_load(&g->page->epoch), attempt, path,
                  hook_outcome_name(outcome));
    return outcome == HOOK_OK;
}

static void publish_attempt(struct guardian *g, bool confirmed)
{
    g->attempt.confirmed = confirmed;
    g->page->last_fence = g->attempt;
    atomic_fetch_add(&g->page->fences, 1);
    notify_sidecar(g);
}

/* Call only after the first attempt: the log may be a file on a disk that hangs. */
static void log_fence(const struct guardian *g, unsigned long long epoch, const char *reason)
{
    log_warning("fence", "The controller is stopped by force. This member does not lead", NULL,
                "lease=%s member=%s epoch=%llu reason=%s", g->page->config.lease, g->page->config.member,
                epoch, reason);
}

/*
 * A live sidecar writes the fence to the history itself. If it is dead, leave a file for the next sidecar,
 * which waits for our lock.
 */
static void write_fence_record(const struct guardian *g, unsigned long long epoch, const char *reason,
                               time_t at)
{
    const char *path = FSIO_PATH(g->page->config.run_dir, RUN_FENCED);
    int r = sidecar_has_died(g)
                ? fsio_replace_printf(path, 0600, "%llu %lld %s\n", epoch, (long long)at, reason)
                : 0;

    if (r < 0)
        log_warning("history", "Cannot record the fence for the history. It is only in the log", NULL,
                    "lease=%s path=%s error=\"%s\"", g->page->config.lease, path, strerror(-r));
}

static void count_renewals_of_next_sidecar(const struct guardian *g)
{
    uint64_t end_ns = atomic_load(&g->page->lease_end_ns);
    char text[32];

    if (end_ns != 0 &&
        fsio_read(FSIO_PATH(g->page->config.run_dir, RUN_KEPT_UNTIL), text, sizeof text, NULL) == 0)
        atomic_store(&g->page->lease_end_ns, max_u64(end_ns, strtoull(text, NULL, 10)));
}

/*
 * R5.14: if the fence has outlasted the lease, leaves a file in state_dir. Our sidecar has ended without
 * raising the alarm for that. The next sidecar finds the file and raises it, even after a reboot.
 */
static void record_if_late(const struct guardian *g)
{
    const struct page_config *c = &g->page->config;
    unsigned long long epoch = atomic_load(&g->page->epoch), late_ns = page_late_ns(g->page);

    if (late_ns == 0)
        return;
    int r = fsio_replace_printf(FSIO_PATH(c->state_dir, PAGE_LATE_FILE), 0600, "%llu %llu %llu\n", epoch,
                                (unsigned long long)clocks_wall_ms(), late_ns);

    log_error("late-fence", "The fence has outlasted the lease, so two controllers may have run",
              r == 0 ? "Start the sidecar: it raises the alarm" : "Check state_dir: no alarm can follow",
              "lease=%s member=%s epoch=%llu late_ms=%llu", c->lease, c->member, epoch, late_ns / NS_PER_MS);
}

/*
 * A check hook that exits with 1 instead of 3 would keep the guardian and its flock alive for ever, even
 * after the configuration is fixed. So a signal may end the guardian, but not if the check says "running".
 */
static bool may_exit(struct guardian *g, enum hook_outcome check_outcome)
{
    read_signal(g);
    return g->got_stop_signal && (check_outcome == HOOK_FAILED || check_outcome == HOOK_STOPPED) &&
           sidecar_has_died(g) && kill_and_confirm(g);
}

/* False: the guardian was told to exit, and the stop is not confirmed. */
static bool fence_until_stopped(struct guardian *g, struct page_view *view, const char *reason)
{
    const struct page_config *c = &g->page->config;
    unsigned long long epoch = atomic_load(&g->page->epoch);
    time_t at = time(NULL);
    enum hook_outcome fence_outcome;

    notify_sidecar(g);
    for (unsigned attempt = 1;; attempt++) {
        g->quiet = !is_logged(attempt);
        atomic_fetch_add(&g->page->fence_attempts, 1);

        enum hook_outcome check_outcome = fence_once(g, reason, attempt, &fence_outcome);

        if (check_outcome == HOOK_STOPPED && atomic_load(&g->page->found_stopped_ns) == 0)
            atomic_store(&g->page->found_stopped_ns, clocks_boot_ns());
        bool undone = check_outcome == HOOK_STOPPED && run_extra_hooks(g, reason, attempt) &&
                      floating_ips_are_gone(g, attempt);

        if (attempt == 1) {
            publish_attempt(g, undone);
            log_fence(g, epoch, reason);
        }
        if (undone)
            break;
        /* Never give up. While the page says fencing, nothing starts here and the lease is not released. */
        if (check_outcome != HOOK_STOPPED && is_logged(attempt))
            log_error(
                "fence-unconfirmed",
                "The controller may still run. The fence repeats until the check hook says stopped. A living "
                "sidecar keeps the lease. Otherwise the lease expires, and a second controller starts",
                "Stop the controller by hand now",
                "lease=%s member=%s epoch=%llu attempt=%u fence_outcome=%s check_outcome=%s", c->lease,
                c->member, epoch, attempt, hook_outcome_name(fence_outcome),
                hook_outcome_name(check_outcome));
        if (may_exit(g, check_outcome)) {
            log_error("unstopped",
                      "The guardian ends as requested. No process of the controller is left, but the check "
                      "hook never confirmed that, or an extra hook has failed",
                      "Fix that hook. The check hook must exit with 3",
                      "lease=%s member=%s epoch=%llu check=%s", c->lease, c->member, epoch, c->check_hook);
            return false;
        }
        clocks_sleep(RETRY_NS);
    }
    log_info("stopped", "The controller has stopped", NULL, "lease=%s member=%s epoch=%llu", c->lease,
             c->member, epoch);
    if (page_set_stopped(g->page, view))
        notify_sidecar(g);
    watchdog_wake(g->watchdog);
    write_fence_record(g, epoch, reason, at);
    return true;
}

/*
 * Sleeps until an event comes, or for 90 % of @until_due_ns. It wakes early because the timer runs on
 * CLOCK_BOOTTIME, which a time service may slow down.
 */
static void wait_for_event(struct guardian *g, uint64_t until_due_ns)
{
    struct pollfd fds[] = {{.fd = g->wake_fd, .events = POLLIN},
                           {.fd = g->parent_dead ? -1 : g->parent_fd, .events = POLLIN},
                           {.fd = g->signal_fd, .events = POLLIN},
                           {.fd = g->timer_fd, .events = POLLIN},
                           {.fd = g->reload_fd, .events = POLLIN}};
    struct itimerspec at = {};
    eventfd_t count;

    if (until_due_ns != UINT64_MAX)
        at.it_value = clocks_timespec(max_u64(until_due_ns / 10 * 9, SLEEP_MIN_NS));
    timerfd_settime(g->timer_fd, 0, &at, NULL);
    if (poll(fds, ARRAY_SIZE(fds), -1) < 0)
        return;
    if (fds[0].revents) {
        eventfd_read(g->wake_fd, &count);
        watchdog_wake(g->watchdog);
    }
    if (fds[1].revents)
        g->parent_dead = true;
    if (fds[2].revents)
        read_signal(g);
    if (fds[4].revents && reload_sign_is_due(g->reload_fd))
        reload_sign_make(g->page->config.run_dir, atomic_load(&g->page->epoch));
}

static const char *fence_reason(const struct guardian *g, const struct page_view *view)
{
    if (view->state != PAGE_STATE_ARMED)
        return NULL;
    if (g->parent_dead)
        return "sidecar-died";
    if (g->got_stop_signal)
        return "sigterm";
    return view->until_fence_ns == 0 ? "deadline" : NULL;
}

/*
 * R23: thaws a paused controller when the pause is overdue. The sidecar normally does that first, but it may
 * hang. Returns the time until the next thaw is due.
 */
static uint64_t thaw_if_due(const struct guardian *g)
{
    uint64_t due_ns = atomic_load(&g->page->thaw_due_ns);
    uint64_t left_ns = clocks_until_ns(due_ns);

    if (due_ns == 0)
        return UINT64_MAX;
    if (left_ns > 0)
        return left_ns;
    if (!freezer_thaw(g->page->config.run_dir))
        return RETRY_NS;
    atomic_store(&g->page->thawed_ns, clocks_boot_ns());
    atomic_compare_exchange_strong(&g->page->thaw_due_ns, &due_ns, 0);
    return UINT64_MAX;
}

/*
 * R34: empties the file that `status --is-leader` reads, before a fence on a signal. If the sidecar hangs, it
 * still locks that file, and the time in it has not run out. So a reader would take this host for the leader.
 */
static void void_leader_file(const struct guardian *g)
{
    const char *path = FSIO_PATH(g->page->config.run_dir, RUN_LEADS);

    if (fsio_replace(path, "", 0, 0644, false) < 0)
        unlink(path);
}

static void run_guardian(struct guardian *g)
{
    for (;;) {
        uint64_t until_thaw_ns = thaw_if_due(g);
        struct page_view view = page_read(g->page, &g->clock);
        const char *reason = fence_reason(g, &view);

        if (view.state == PAGE_STATE_FENCING) {
            if (!fence_until_stopped(g, &view, "ordered"))
                return;
            continue;
        }
        if (reason) {
            if (!page_begin_fence(g->page, &view))
                continue; /* the sidecar was quicker: read the page again */
            if (g->got_stop_signal)
                void_leader_file(g);
            g->got_stop_signal = false;
            if (!fence_until_stopped(g, &view, reason))
                return;
            continue;
        }
        if (g->parent_dead)
            return; /* nothing runs: exit, and release the flock */
        g->got_stop_signal = g->got_stop_signal && view.state == PAGE_STATE_ARMED;
        wait_for_event(g, min_u64(view.until_fence_ns, until_thaw_ns));
    }
}

static int open_signals(void)
{
    sigset_t mask;

    sigemptyset(&mask);
    sigaddset(&mask, SIGTERM);
    sigaddset(&mask, SIGINT);
    signal(SIGHUP, SIG_IGN); /* a reload, meant for the sidecar */
    sigprocmask(SIG_SETMASK, &mask, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void watch_reloads(struct guardian *g)
{
    bool has_timer = strstr(g->page->config.unit, ".timer") != NULL;

    g->reload_fd = has_timer ? reload_sign_open() : -1;
    g->page->misses_reloads = has_timer && g->reload_fd < 0;
    if (g->page->misses_reloads)
        log_warning(
            "guardian",
            "The guardian cannot watch for a daemon-reload. If this host is lost while it leads, a run "
            "that was put off is not made up",
            "Raise fs.inotify.max_user_instances, and restart the sidecar", "lease=%s error=\"%s\"",
            g->page->config.lease, strerror(-g->reload_fd));
}

/* Closes other inherited descriptors, so that the sidecar's connections do not outlive it. */
static void close_inherited_fds(char *const given[5])
{
    unsigned first = ~0u, last = 2;

    for (int i = 0; i < 5; i++) {
        unsigned fd = (unsigned)atoi(given[i]);

        first = fd < first ? fd : first;
        last = fd > last ? fd : last;
    }
    if (first > 3)
        close_range(3, first - 1, 0);
    close_range(last + 1, LAUNCHER_PROGRAM_FD - 1, 0);
    close_range(LAUNCHER_PROGRAM_FD + 1, ~0u, 0);
    fcntl(LAUNCHER_PROGRAM_FD, F_SETFD, FD_CLOEXEC);
}

static int run_orphan(int argc, char *argv[])
{
    const char *lease = argv[2];

    journal_init(lease, JOURNAL_SOCKET);
    if (argc == 5)
        return orphan_kill(lease, argv[3], argv[4]);
    return orphan_kill(lease, FSIO_PATH("/run/galera-lease", lease),
                       FSIO_PATH("/var/lib/galera-lease", lease));
}

int main(int argc, char *argv[])
{
    struct guardian g = {};

    /* We are executed through a descriptor. `pkill galera-lease` must not match the name (R5). */
    prctl(PR_SET_NAME, "lease-guardian");
    log_set_nonblocking();
    if ((argc == 3 || argc == 5) && strcmp(argv[1], "--orphan") == 0)
        return run_orphan(argc, argv);
    if (argc != 6) {
        log_error("usage", "galera-lease-guardian is started by galera-lease run only", NULL, "arguments=%d",
                  argc - 1);
        return 2;
    }
    close_inherited_fds(argv + 1);
    int r = page_map(atoi(argv[1]), &g.page);

    if (r < 0) {
        log_error("page", "The guardian cannot read the sidecar's page, and ends",
                  r == -EBADMSG ? "galera-lease and galera-lease-guardian come from different builds. "
                                  "Install both again, then restart"
                                : NULL,
                  "error=\"%s\"", strerror(-r));
        return 1;
    }
    journal_init(g.page->config.lease, JOURNAL_SOCKET);
    g.wake_fd = atoi(argv[3]);
    g.notify_fd = atoi(argv[4]);
    g.parent_fd = atoi(argv[5]);
    g.signal_fd = open_signals();
    g.timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    if (g.signal_fd < 0 || g.timer_fd < 0) {
        log_error("start", "The guardian has no file descriptor for signals or timers, and ends",
                  "Check the limit on open files", "lease=%s error=\"%s\"", g.page->config.lease,
                  strerror(errno));
        return 1;
    }
    watch_reloads(&g);
    g.watchdog = watchdog_start(g.page, g.notify_fd);
    /* Lock our memory (0.3 MB) if we may, so that a fence need not wait for a busy disk. */
    mlockall(MCL_CURRENT);
    setsid(); /* a signal to the sidecar's group is not for us */
    priority_raise();
    notify_sidecar(&g); /* the previous guardian may have set "stopped" and died before notifying */
    run_guardian(&g);
    watchdog_stop_and_free(g.watchdog);
    count_renewals_of_next_sidecar(&g);
    record_if_late(&g);
    if (g.page->config.cgroup_base[0])
        cgroup_remove(g.page->config.cgroup_base);
    return 0;
}
