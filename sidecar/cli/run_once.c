#include "cli/run_once.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "cli/run_job.h"
#include "controller/controller.h"
#include "daemon/daemon.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"

#define LOCK_FILE      "once.lock" /* in state_dir */
#define SAME_SIGNAL_NS NS_PER_S    /* systemd signals all processes of a unit within this time */

struct front {
    const struct cli_options *options;
    struct config *config;
    struct once_job job;
    sigset_t mask; /* as we have inherited it */
    int signals, log;
    int to_runner;
    pid_t child; /* the sidecar, or before it the process that waits for the lock; 0: it has ended */
    int child_status;
    int stop_signal; /* the last one that we have got */
    uint64_t stop_signal_ns;
    bool got_interrupt, got_ctrl_c;
};

static bool has_started(const struct front *f)
{
    return f->job.outcome->end >= ONCE_END_OWN;
}

/* ---------------------------------------------------------------- signals */

/* A signal that we inherit as ignored stays so, as after nohup. */
static int open_signals(struct front *f)
{
    static const int taken[] = {SIGHUP,  SIGINT,   SIGQUIT, SIGTERM, SIGUSR1,
                                SIGUSR2, SIGWINCH, SIGTSTP, SIGCHLD, SIGPIPE};
    struct sigaction action;
    sigset_t set;

    signal(SIGCHLD, SIG_DFL);
    sigemptyset(&set);
    for (size_t i = 0; i < ARRAY_SIZE(taken); i++)
        if (sigaction(taken[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&set, taken[i]);
    sigprocmask(SIG_BLOCK, &set, &f->mask);
    f->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    return f->signals < 0 ? -errno : 0;
}

/* Does what the blocked signal @number does by default. */
static void obey_signal(int number)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, number);
    raise(number);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    sigprocmask(SIG_BLOCK, &set, NULL);
}

/* Ctrl-Z does nothing during the wait: the command would start in a job that the shell takes for stopped. */
static void take_signal(struct front *f, const struct signalfd_siginfo *info)
{
    const struct once_signal s = {(int)info->ssi_signo, clocks_boot_ns()};
    bool stops = s.number == SIGHUP || s.number == SIGINT || s.number == SIGQUIT || s.number == SIGTERM;
    bool is_launched = f->job.outcome->is_launched;

    if (stops) {
        f->stop_signal = s.number;
        f->stop_signal_ns = s.at_ns;
    }
    f->got_interrupt = f->got_interrupt || s.number == SIGINT;
    f->got_ctrl_c = f->got_ctrl_c || (s.number == SIGINT && info->ssi_code == SI_KERNEL);
    if (!is_launched && stops && f->child > 0)
        kill(f->child, SIGTERM);
    else if (is_launched && s.number == SIGTSTP)
        obey_signal(SIGTSTP);
    else if (is_launched && s.number != SIGCHLD && s.number != SIGPIPE &&
             write(f->to_runner, &s, sizeof s) < 0)
        errno = 0; /* the runner has ended */
}

static void take_signals(struct front *f)
{
    struct signalfd_siginfo info;
    int status;

    while (read(f->signals, &info, sizeof info) == sizeof info)
        take_signal(f, &info);
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) /* process 1 gets all orphans */
        if (pid == f->child) {
            f->child = 0;
            f->child_status = status;
        }
}

/* Returns in the child with 0, once SIGTERM ends it, also when we end. Else the pid, or a negative errno. */
static pid_t fork_child(void)
{
    pid_t self = getpid(), pid = fork();

    if (pid != 0)
        return pid < 0 ? -errno : pid;
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || getppid() != self)
        _exit(EXIT_RUN_FAILED);
    return 0;
}

static void leave_user(void)
{
    sigset_t none;

    setsid();
    signal(SIGTERM, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/* ---------------------------------------------------------------- other commands on this host */

/* Any user can make that directory first, and could then make us kill our other processes. */
static int claim_shared_base(const struct config *c)
{
    const char *base = FORMAT(64, CONFIG_ONCE_SHARED_BASE "%u", geteuid());
    struct stat st;

    if (!starts_with(c->state_dir, base) && !starts_with(c->run_dir, base))
        return 0;
    mkdir(base, 0700);
    return lstat(base, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() && !(st.st_mode & 022)
               ? 0
               : -EPERM;
}

/* A child waits in flock(), so that the kernel keeps the order of those who wait. 0: the lock is ours. */
static int await_lock(struct front *f, int lock)
{
    if (f->job.is_watched && clocks_boot_ns() < f->job.give_up_ns)
        output_error("waiting for another command of the lease %s on this host", f->config->name);
    f->child = fork_child();
    if (f->child == 0) {
        leave_user();
        _exit(flock(lock, LOCK_EX) < 0 ? errno : 0);
    }
    if (f->child < 0)
        return f->child;
    while (f->child > 0) {
        const struct timespec left =
            clocks_timespec(min_u64(clocks_until_ns(f->job.give_up_ns), 3600 * NS_PER_S));

        if (clocks_boot_ns() >= f->job.give_up_ns && f->job.outcome->end != ONCE_END_GAVE_UP) {
            f->job.outcome->end = ONCE_END_GAVE_UP;
            kill(f->child, SIGKILL);
        }
        ppoll(&(struct pollfd){.fd = f->signals, .events = POLLIN}, 1,
              f->job.outcome->end == ONCE_END_GAVE_UP ? NULL : &left, NULL);
        take_signals(f);
    }
    if (f->stop_signal != 0 || f->job.outcome->end == ONCE_END_GAVE_UP || !WIFEXITED(f->child_status))
        return -EINTR;
    return -WEXITSTATUS(f->child_status);
}

/* The sidecar inherits the lock. False: nothing must start. */
static bool take_lock(struct front *f)
{
    const struct config *c = f->config;
    int r = claim_shared_base(c) ?: fsio_mkdir_p(c->state_dir, 0700) ?: fsio_mkdir_public(c->run_dir);
    int lock =
        r < 0 ? -1
              : open(FSIO_PATH(c->state_dir, LOCK_FILE), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (r == 0 && (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0))
        r = -errno;
    if (r == -EWOULDBLOCK && tree_find_part(c->run_dir, getpid()) >= 0)
        return !problem_set(&f->job.outcome->cause, ONCE_NESTED_MESSAGE, c->name);
    if (r == -EWOULDBLOCK)
        r = await_lock(f, lock);
    if (r < 0 && r != -EINTR)
        problem_set(&f->job.outcome->cause,
                    "cannot use %s or %s: %s\nset state_dir and run_dir to directories of your own",
                    c->state_dir, c->run_dir, strerror(-r));
    return r == 0;
}

/* ---------------------------------------------------------------- the sidecar */

/* Its log goes through a pipe, because the sidecar makes stderr non-blocking, for all who share it. */
[[noreturn]] static void run_sidecar(struct front *f, int log, int from_front)
{
    const char *launcher = FSIO_PATH(config_libexec_dir(f->config), "galera-lease-launch");
    int r = parked_start(launcher, f->options->words, from_front, &f->mask, &f->job.launcher);

    if (r < 0) {
        problem_set(&f->job.outcome->cause, "cannot start %s: %s", launcher, strerror(-r));
        _exit(EXIT_RUN_FAILED);
    }
    close(from_front);
    close(f->to_runner);
    close(f->log);
    unsetenv("NOTIFY_SOCKET");
    leave_user();
    if (dup2(log, STDERR_FILENO) < 0 || !freopen("/dev/null", "r", stdin) ||
        !freopen("/dev/null", "w", stdout))
        _exit(EXIT_RUN_FAILED);
    _exit(daemon_run(f->config, f->options->trace, &f->job));
}

static int start_sidecar(struct front *f)
{
    int log[2], signals[2];

    if (pipe2(log, O_CLOEXEC) < 0 || fcntl(log[0], F_SETFL, O_NONBLOCK) < 0 ||
        pipe2(signals, O_CLOEXEC | O_NONBLOCK) < 0)
        return -errno;
    f->log = log[0];
    f->to_runner = signals[1];
    f->child = fork_child();
    if (f->child == 0)
        run_sidecar(f, log[1], signals[0]);
    close(log[1]);
    close(signals[0]);
    return f->child < 0 ? f->child : 0;
}

static void copy_log(struct front *f)
{
    char text[4096];
    ssize_t length;

    while ((length = read(f->log, text, sizeof text)) > 0)
        fwrite(text, 1, (size_t)length, stderr);
    if (length == 0)
        close(steal_fd(&f->log));
}

static void serve(struct front *f)
{
    struct once_outcome *outcome = f->job.outcome;

    while (f->child > 0) {
        struct pollfd fds[] = {{.fd = f->log, .events = POLLIN}, {.fd = f->signals, .events = POLLIN}};

        poll(fds, ARRAY_SIZE(fds), -1);
        take_signals(f);
        copy_log(f);
    }
    if (!WIFSIGNALED(f->child_status))
        return;
    /* The sidecar has died. Its guardian may have died with it. */
    controller_kill_wait(&(struct controller_ref){.run_dir = f->config->run_dir},
                         f->config->timing.kill_budget_ns);
    if (WTERMSIG(f->child_status) == SIGSYS)
        problem_set(&outcome->cause, "a filter has killed the sidecar for a system call (SIGSYS)\n"
                                     "in a unit, SystemCallFilter= must allow @system-service");
    else if (f->stop_signal == 0)
        problem_set(&outcome->cause, "the sidecar has died: %s", strsignal(WTERMSIG(f->child_status)));
}

/* ---------------------------------------------------------------- the exit code */

/* As flock(1), we die of Ctrl-C. Only then does the shell end the script that has called us. */
static int pass_status(const struct front *f, int status)
{
    if (f->got_ctrl_c || (f->got_interrupt && status == SIGINT))
        obey_signal(SIGINT);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* R38.5. The sidecar then stops the command on the same signal that the caller has given us. */
static bool is_stopped_by_caller(const struct front *f)
{
    uint64_t sidecar_ns = f->job.outcome->signalled_ns;

    return f->stop_signal != 0 && sidecar_ns != 0 &&
           max_u64(sidecar_ns, f->stop_signal_ns) - min_u64(sidecar_ns, f->stop_signal_ns) < SAME_SIGNAL_NS;
}

static int choose_exit_code(const struct front *f)
{
    const struct once_outcome *o = f->job.outcome;
    enum once_end end = o->end;

    if (o->cause.text[0])
        output_error("%s\n%s", o->cause.text, o->cause.remedy);
    if (!has_started(f) && f->stop_signal != 0)
        return pass_status(f, f->stop_signal);
    switch (end) {
    case ONCE_END_NOT_STARTED: return output_fail(RUN_ONCE_NOT_STARTED, "the command was not started");
    case ONCE_END_GAVE_UP:
        if (f->job.is_watched) /* cron would mail each line */
            output_error("the lease %s is in use, so the command was not started", f->config->name);
        return RUN_ONCE_GAVE_UP;
    case ONCE_END_UNKNOWN: return RUN_ONCE_LEASE_LOST;
    case ONCE_END_ELSEWHERE:
    case ONCE_END_OWN: return pass_status(f, o->status);
    case ONCE_END_STOPPED:
    case ONCE_END_KILLED: break;
    }
    if (is_stopped_by_caller(f))
        return pass_status(f, o->status);
    return output_fail(
        RUN_ONCE_LEASE_LOST,
        "the command was %s, because this host has lost or given up the lease %s. It is not started again\n"
        "{history} shows why",
        end == ONCE_END_STOPPED ? "stopped" : "killed", f->config->name);
}

/* ---------------------------------------------------------------- the verb */

static int verify_usage(const struct cli_options *o)
{
    if (o->word_count == 0)
        return output_verb_fail(CLI_USAGE, "run", "the COMMAND after -- is missing");
    if (o->check_config || o->print_config || o->json)
        return output_verb_fail(CLI_USAGE, "run",
                                "--check-config, --print-config and --json take no COMMAND");
    if (!o->config_path[0])
        return output_verb_fail(CLI_USAGE, "run",
                                "name the command's lease with --lease NAME or --config FILE");
    if (o->once_key && o->once_per_ns != 0)
        return output_verb_fail(CLI_USAGE, "run", "--once or --once-per: give one of them");
    if (o->once_key && (!o->once_key[0] || strlen(o->once_key) >= ONCE_NAME_SIZE))
        return output_verb_fail(CLI_USAGE, "run", "the KEY of --once must have 1 to %d bytes",
                                ONCE_NAME_SIZE - 1);
    if (!o->wait && o->timeout_given)
        return output_verb_fail(CLI_USAGE, "run", "--no-wait or --timeout: give one of them");
    return CLI_OK;
}

static int load_config(struct session *s)
{
    const struct config *c = s->config;
    int r = verify_usage(s->options) ?: session_load(s, true);

    if (r != CLI_OK || config_driver(c)->starts_once)
        return r;
    return output_fail(
        CLI_USAGE,
        "%s gives the lease %s a controller, so the command was not started\n"
        "give the command a lease of its own: galera-lease enable --lease NAME --for-commands USER",
        c->file, c->name);
}

/* Call first: the period is that of our start. */
static void describe_job(const struct cli_options *o, struct once_job *job)
{
    uint64_t wait_ns = !o->wait ? 0 : o->timeout_given ? o->timeout_ns : UINT64_MAX;

    if (o->word_count == 0)
        return;
    run_job_name(o->words, job->name);
    if (o->once_per_ns != 0) {
        job->key =
            run_job_period_key(job->name, o->once_per_ns / NS_PER_S, (time_t)(clocks_wall_ms() / 1000));
        wait_ns = min_u64(wait_ns, RUN_JOB_WAIT_MAX_S * NS_PER_S);
    } else if (o->once_key) {
        snprintf(job->key.name, sizeof job->key.name, "%s", o->once_key);
    }
    job->give_up_ns = wait_ns == UINT64_MAX ? UINT64_MAX : clocks_boot_ns() + wait_ns;
    job->has_timeout = o->timeout_given;
    job->is_watched = isatty(STDERR_FILENO);
}

static int prepare(struct front *f)
{
    char boot[CLOCKS_BOOT_ID_SIZE];

    for (int fd = 0; fd <= STDERR_FILENO; fd++) /* else the command would get one of our files */
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
            return CLI_FAILED;
    void *shared =
        mmap(NULL, sizeof *f->job.outcome, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int r = shared == MAP_FAILED ? -errno : open_signals(f);

    if (shared == MAP_FAILED || r < 0) {
        output_error("the command was not started: %s", strerror(-r));
        return CLI_FAILED;
    }
    f->job.outcome = shared;
    r = clocks_boot_id(boot);
    if (r < 0)
        return output_fail(CLI_FAILED,
                           "the command was not started: /proc/sys/kernel/random/boot_id cannot be read: %s\n"
                           "mount /proc. In a unit, remove ProcSubset=pid",
                           strerror(-r));
    return CLI_OK;
}

int run_once(struct session *s)
{
    struct front f = {.options = s->options, .config = s->config};

    describe_job(s->options, &f.job);
    if (prepare(&f) != CLI_OK || load_config(s) != CLI_OK)
        return RUN_ONCE_NOT_STARTED;
    if (take_lock(&f)) {
        int r = start_sidecar(&f);

        if (r < 0)
            problem_set(&f.job.outcome->cause, "cannot start the sidecar: %s", strerror(-r));
        else
            serve(&f);
    }
    return choose_exit_code(&f);
}
