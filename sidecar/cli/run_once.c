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
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "cli/membership.h"
#include "controller/controller.h"
#include "controller/once.h"
#include "daemon/controller/once.h"
#include "daemon/daemon.h"
#include "database/blocking/blocking_request.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"

#define LOCK_FILE         "once.lock" /* in state_dir */
#define LOCK_POLL_MS      50
#define VERIFY_TIMEOUT_NS (10 * NS_PER_S)
#define FORGET_TIMEOUT_NS (2 * NS_PER_S)

struct front {
    struct session *session;
    const struct cli_options *options;
    struct config *config;
    struct once_order order;
    int signals, log;
    int listener;    /* -1: no start can follow */
    int runner;      /* the connection to it; -1: none */
    pid_t sidecar;   /* 0: it has ended */
    int stop_signal; /* the last one that we have got */
    bool is_watched; /* by a person at a terminal */
    bool has_started, has_result;
    struct once_result result;
};

/* ---------------------------------------------------------------- in the sidecar's process */

static int verify_lease(const struct front *f)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    struct session *s = f->session;
    const struct config *c = f->config;
    struct membership lease = {};
    struct lease_row row;
    int r = session_connect(s, SESSION_READS) ?: session_read_lease(s, false, &row);

    if (r == CLI_OK)
        r = membership_read(s, &lease) ?: session_read_members(s, false, &members);
    const struct rows_member *other = once_find_other_kind(members.list, members.count);

    blocking_disconnect(s->db);
    if (r != CLI_OK)
        return r;
    if (other || lease.retired)
        return output_fail(CLI_FAILED,
                           "the lease %s belongs to a controller on %s\n"
                           "give the command a lease of its own",
                           c->name, other ? other->member.name : lease.retired_by);
    if (lease.stopped && f->is_watched)
        output_error("waiting: the lease %s is stopped until {start}", c->name);
    else if (lease.held && f->is_watched)
        output_error("waiting for the lease %s, which %s holds", c->name, lease.holder);
    return CLI_OK;
}

/* Each container has a new host name, so the members would pile up. A row that stays does no other harm. */
static void forget_member(struct session *s)
{
    s->limit_ns = FORGET_TIMEOUT_NS;
    if (freopen("/dev/null", "w", stderr) && session_connect(s, SESSION_WRITES) == CLI_OK)
        (void)blocking_forget_member(s->db, s->config->name, s->config->member, "its command has ended");
    blocking_disconnect(s->db);
}

/* Its log goes through a pipe, because the sidecar makes stderr non-blocking, for all who share it. */
[[noreturn]] static void run_sidecar(struct front *f, pid_t front, int log)
{
    sigset_t none;

    close(f->listener);
    close(f->log);
    f->is_watched = isatty(STDERR_FILENO); /* cron would mail each line */
    f->session->limit_ns = VERIFY_TIMEOUT_NS;
    unsetenv("NOTIFY_SOCKET");
    setsid();
    signal(SIGTERM, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || getppid() != front || dup2(log, STDERR_FILENO) < 0 ||
        !freopen("/dev/null", "r", stdin) || !freopen("/dev/null", "w", stdout) || verify_lease(f) != CLI_OK)
        _exit(EXIT_RUN_FAILED);
    int code = daemon_run(f->config, f->options->trace);

    if (code == 0)
        forget_member(f->session);
    _exit(code);
}

/* ---------------------------------------------------------------- signals */

/* Ctrl-Z does nothing: it would stop only us. A signal that we inherit as ignored stays so, as after nohup.
 */
static int open_signals(void)
{
    static const int forwarded[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH};
    static const int dropped[] = {SIGCHLD, SIGPIPE, SIGTSTP, SIGTTIN, SIGTTOU};
    struct sigaction action;
    sigset_t set;

    signal(SIGCHLD, SIG_DFL);
    sigemptyset(&set);
    for (size_t i = 0; i < ARRAY_SIZE(forwarded); i++)
        if (sigaction(forwarded[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&set, forwarded[i]);
    for (size_t i = 0; i < ARRAY_SIZE(dropped); i++)
        sigaddset(&set, dropped[i]);
    sigprocmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void close_fd(int *fd)
{
    closep(fd);
    *fd = -1;
}

static void end_sidecar(struct front *f)
{
    close_fd(&f->listener);
    if (f->sidecar > 0)
        kill(f->sidecar, SIGTERM);
}

static void take_signals(struct front *f)
{
    struct signalfd_siginfo info;

    while (read(f->signals, &info, sizeof info) == sizeof info) {
        int number = (int)info.ssi_signo;
        bool stops = number == SIGHUP || number == SIGINT || number == SIGQUIT || number == SIGTERM;
        int message = info.ssi_code == SI_KERNEL ? -number : number; /* a terminal signals a whole job */

        if (stops)
            f->stop_signal = number;
        if (f->runner >= 0 && (stops || number == SIGUSR1 || number == SIGUSR2 || number == SIGWINCH))
            send(f->runner, &message, sizeof message, MSG_NOSIGNAL | MSG_DONTWAIT);
        else if (stops)
            end_sidecar(f);
    }
    for (pid_t pid; (pid = waitpid(-1, NULL, WNOHANG)) > 0;) /* process 1 gets all orphans */
        if (pid == f->sidecar)
            f->sidecar = 0;
}

/* ---------------------------------------------------------------- before the sidecar */

static int add_words(int fd, char *const *words, size_t count)
{
    for (size_t i = 0; i < count && words[i]; i++)
        if (dprintf(fd, "%s%c", words[i], '\0') < 0)
            return -errno;
    return 0;
}

static int make_order(struct front *f)
{
    struct once_order *order = &f->order;

    *order = (struct once_order){{STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, open(".", O_PATH | O_CLOEXEC),
                                  memfd_create("words", MFD_CLOEXEC)},
                                 f->options->word_count,
                                 umask(0)};
    umask(order->umask);
    if (order->fds[ONCE_FD_DIRECTORY] < 0 || order->fds[ONCE_FD_WORDS] < 0)
        return -errno;
    return add_words(order->fds[ONCE_FD_WORDS], f->options->words, f->options->word_count)
               ?: add_words(order->fds[ONCE_FD_WORDS], environ, SIZE_MAX);
}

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

/* The sidecar inherits the lock. -EINTR: we were told to end. */
static int await_other_runs(struct front *f)
{
    const struct config *c = f->config;
    int r = claim_shared_base(c) ?: fsio_mkdir_p(c->state_dir, 0700) ?: fsio_mkdir_public(c->run_dir);
    int lock =
        r < 0 ? -1
              : open(FSIO_PATH(c->state_dir, LOCK_FILE), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (lock < 0)
        return r ?: -errno;
    for (bool is_first = true; flock(lock, LOCK_EX | LOCK_NB) < 0; is_first = false) {
        if (errno != EWOULDBLOCK)
            return -errno;
        if (is_first && isatty(STDERR_FILENO))
            output_error("waiting for another command of the lease %s on this host", c->name);
        poll(&(struct pollfd){.fd = f->signals, .events = POLLIN}, 1, LOCK_POLL_MS);
        take_signals(f);
        if (f->stop_signal != 0)
            return -EINTR;
    }
    return 0;
}

static int start_sidecar(struct front *f)
{
    pid_t self = getpid();
    int log[2];

    f->listener = once_listen(f->config->run_dir);
    if (f->listener < 0)
        return f->listener;
    if (pipe2(log, O_CLOEXEC) < 0 || fcntl(log[0], F_SETFL, O_NONBLOCK) < 0)
        return -errno;
    f->log = log[0];
    f->sidecar = fork();
    if (f->sidecar == 0)
        run_sidecar(f, self, log[1]);
    return f->sidecar < 0 || close(log[1]) < 0 ? -errno : 0;
}

/* ---------------------------------------------------------------- beside the sidecar */

/* R38.3: only one promote hook gets the order. */
static void give_order(struct front *f)
{
    f->runner = once_accept(f->listener);
    if (f->runner < 0)
        return;
    close_fd(&f->listener);
    f->has_started = once_send_order(f->runner, &f->order) == 0;
}

static void take_result(struct front *f)
{
    f->has_result = recv(f->runner, &f->result, sizeof f->result, MSG_DONTWAIT) == sizeof f->result;
    close_fd(&f->runner);
    end_sidecar(f);
}

static void copy_log(struct front *f)
{
    char text[4096];
    ssize_t length;

    while ((length = read(f->log, text, sizeof text)) > 0)
        fwrite(text, 1, (size_t)length, stderr);
    if (length == 0)
        close_fd(&f->log);
}

static void serve(struct front *f)
{
    while (f->sidecar > 0) {
        struct pollfd fds[] = {{.fd = f->listener, .events = POLLIN},
                               {.fd = f->runner, .events = POLLIN},
                               {.fd = f->log, .events = POLLIN},
                               {.fd = f->signals, .events = POLLIN}};

        poll(fds, ARRAY_SIZE(fds), -1);
        take_signals(f);
        if (fds[0].revents && f->listener >= 0)
            give_order(f);
        if (fds[1].revents)
            take_result(f);
        copy_log(f);
    }
    if (f->runner < 0)
        return;
    /* The sidecar has died. Its guardian may have died with it. */
    controller_kill_wait(&(struct controller_ref){.run_dir = f->config->run_dir},
                         f->config->timing.kill_budget_ns);
    take_result(f);
    f->result.was_stopped = true;
}

/* systemd signals all processes of a unit at once. So after a signal to us, a stop is no loss of the lease.
 */
static int choose_exit_code(const struct front *f)
{
    int status = f->result.status;

    if (!f->has_started)
        return f->stop_signal != 0 ? 128 + f->stop_signal
                                   : output_fail(RUN_ONCE_NOT_STARTED, "the command was not started");
    if (f->has_result && (!f->result.was_stopped || f->stop_signal != 0))
        return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return output_fail(
        RUN_ONCE_LEASE_LOST,
        "the command was %s, because this host has lost or given up the lease %s. It is not started again\n"
        "{history} shows why",
        f->has_result ? "stopped" : "killed", f->config->name);
}

/* ---------------------------------------------------------------- the verb */

static int load_config(struct session *s)
{
    const struct cli_options *o = s->options;
    const struct config *c = s->config;

    if (o->word_count == 0)
        return output_verb_fail(CLI_USAGE, "run", "the COMMAND after -- is missing");
    if (o->check_config || o->print_config || o->json)
        return output_verb_fail(CLI_USAGE, "run",
                                "--check-config, --print-config and --json take no COMMAND");
    if (!o->config_path[0])
        return output_verb_fail(CLI_USAGE, "run",
                                "name the command's lease with --lease NAME or --config FILE");
    int r = session_load(s, true);

    if (r != CLI_OK || config_driver(c)->starts_once)
        return r;
    return output_fail(CLI_USAGE,
                       "%s gives the lease %s a controller, so the command was not started\n"
                       "copy that file without its controller, give the copy another name = "
                       "\"...\", and run init for it",
                       c->file, c->name);
}

int run_once(struct session *s)
{
    struct front f = {.session = s, .options = s->options, .config = s->config, .listener = -1, .runner = -1};

    for (int fd = 0; fd <= STDERR_FILENO; fd++) /* else the command would get one of our files */
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
            return RUN_ONCE_NOT_STARTED;

    f.signals = open_signals();
    if (load_config(s) != CLI_OK)
        return RUN_ONCE_NOT_STARTED;
    int r = f.signals < 0 ? -EMFILE : await_other_runs(&f);

    if (r < 0 && r != -EINTR)
        output_error("cannot use %s or %s: %s\nset state_dir and run_dir to directories of your own",
                     f.config->state_dir, f.config->run_dir, strerror(-r));
    if (r == 0 && (r = make_order(&f) ?: start_sidecar(&f)) < 0)
        output_error("cannot start the sidecar: %s", strerror(-r));
    if (r == 0)
        serve(&f);
    return choose_exit_code(&f);
}
