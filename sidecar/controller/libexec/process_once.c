/*
 * The *runner*: the main process of `galera-lease run -- COMMAND` (controller/once.h). It starts the command
 * as the front orders, and reports its end. Then it stays until the sidecar stops it, so that end is no
 * crash.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "controller/libexec/process_hook.h"
#include "controller/once.h"
#include "controller/proc/child.h"
#include "util/cleanup.h"
#include "util/macro.h"

struct runner {
    int front; /* -1: it has ended */
    struct once_order order;
};

/* ---------------------------------------------------------------- in the command's process */

/* Returns the arguments, and sets the environment: the front's, and our variables on top. NULL on failure. */
static char **load_words(const struct once_order *order)
{
    FILE *file = fdopen(order->fds[ONCE_FD_WORDS], "r");
    char **arguments = calloc(order->argument_count + 1, sizeof *arguments), **hook = environ, *word = NULL;
    bool ok = file && arguments && fseek(file, 0, SEEK_SET) == 0;

    environ = NULL;
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the process execs or exits next */
    for (size_t i = 0; ok && getdelim(&word, &(size_t){0}, '\0', file) > 0; i++, word = NULL)
        if (i < order->argument_count)
            arguments[i] = word;
        else
            ok = !strchr(word, '=') || putenv(word) == 0;
    for (; ok && *hook; hook++)
        ok = !starts_with(*hook, "GALERA_LEASE_") || putenv(*hook) == 0;
    if (ok && feof(file) && arguments[0] && setenv("GALERA_LEASE_CONTROLLER", "1", 1) == 0)
        return arguments;
    free(arguments);
    return NULL;
}

[[noreturn]] static void exec_order(const struct once_order *order, pid_t runner)
{
    char **arguments = load_words(order);
    sigset_t none;

    for (int fd = 0; fd < ONCE_FD_DIRECTORY; fd++)
        if (dup2(order->fds[fd], fd) < 0)
            _exit(CHILD_EXIT_SETUP);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    umask(order->umask);
    setpgid(0, 0);
    if (!arguments || fchdir(order->fds[ONCE_FD_DIRECTORY]) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
        getppid() != runner) {
        perror("galera-lease: cannot give the command your directory and environment");
        _exit(CHILD_EXIT_SETUP);
    }
    /* NOLINTNEXTLINE(clang-analyzer-optin.taint.GenericTaint): it is the user's own command */
    execvp(arguments[0], arguments);
    int error = errno;

    fprintf(stderr, "galera-lease: cannot run %s: %s\n", arguments[0], strerror(error));
    _exit(error == ENOENT ? CHILD_EXIT_EXEC : CHILD_EXIT_SETUP); /* as a shell does */
}

/* ---------------------------------------------------------------- in the runner */

static void forward_signal(struct runner *r, pid_t command)
{
    int number;

    if (recv(r->front, &number, sizeof number, 0) != sizeof number)
        r->front = -1;
    else if (command > 0)
        kill(number < 0 ? -command : command, abs(number));
}

/* True: SIGTERM was among them. */
static bool take_signals(int fd)
{
    struct signalfd_siginfo info;
    bool found = false;

    while (read(fd, &info, sizeof info) == sizeof info)
        found = found || info.ssi_signo == SIGTERM;
    return found;
}

[[noreturn]] static void run(void *userdata)
{
    struct runner *r = userdata;
    struct once_result result = {};
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    int signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    pid_t self = getpid(), command = signals < 0 ? -1 : fork();

    if (command == 0)
        exec_order(&r->order, self);
    if (command < 0)
        _exit(CHILD_EXIT_SETUP);
    setpgid(command, command);
    for (size_t i = 0; i < ONCE_FDS; i++)
        close(r->order.fds[i]);
    while (command > 0 || !result.was_stopped) {
        struct pollfd fds[] = {{.fd = signals, .events = POLLIN}, {.fd = r->front, .events = POLLIN}};

        if (poll(fds, ARRAY_SIZE(fds), -1) > 0 && fds[1].revents)
            forward_signal(r, command);
        result.was_stopped = take_signals(signals) || result.was_stopped;
        if (command == 0 || waitpid(command, &result.status, WNOHANG) != command)
            continue;
        command = 0;
        result.was_stopped = take_signals(signals) || result.was_stopped; /* a stop signals us first */
        send(r->front, &result, sizeof result, MSG_NOSIGNAL);
    }
    _exit(0);
}

int process_hook_once(const struct command *c)
{
    struct runner r = {.front = once_connect(c->run_dir)};
    int error = r.front < 0 ? r.front : once_receive_order(r.front, &r.order);

    if (error == 0)
        return process_hook_start(c, "", run, &r);
    printf("nothing is started, because this lease's command cannot be fetched: %s\n", strerror(-error));
    return EXIT_FAILURE;
}
