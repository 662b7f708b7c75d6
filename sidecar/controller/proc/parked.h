#pragma once
/*
 * A *parked* launcher is started early, by a process that still has the context of the user's shell: session,
 * process group, descriptors, limits and signal settings. It waits for one *order*: the arguments and the
 * environment that a launcher would otherwise be executed with. So a command that a sidecar starts later
 * inherits all that (R38.1).
 *
 *     galera-lease-launch --parked SOCKET SIGNAL_PIPE BLOCKED_SIGNALS COMMAND...
 */
#include <signal.h>
#include <sys/types.h>

#define PARKED_FLAG       "--parked"
#define PARKED_ORDER_SIZE 32768
#define PARKED_WORDS_MAX  64

enum { PARKED_FD_OUTPUT, PARKED_FD_PAGE, PARKED_FD_REPORT, PARKED_FDS };

struct parked {
    pid_t pid; /* 0: it has got its order */
    int socket;
};

/* For a caller without threads. @mask is the signal mask for the command. 0 or a negative errno. */
int parked_start(const char *launcher, char *const *command, int signal_pipe, const sigset_t *mask,
                 struct parked *ret);

/* Never blocks. Returns the launcher's pid, or a negative errno. A second order fails. */
pid_t parked_send_order(struct parked *parked, char *const *argv, char *const *envp,
                        const int fds[PARKED_FDS]);

/* What the launcher knows once it has its order. */
struct parked_order {
    int socket, signal_pipe, fds[PARKED_FDS];
    sigset_t mask;
    char **command;
    int argc;
    char *argv[PARKED_WORDS_MAX + 1], *envp[PARKED_WORDS_MAX + 1];
    char text[PARKED_ORDER_SIZE];
};

/* Takes the arguments after PARKED_FLAG. All descriptors are close-on-exec then. False: no order will come.
 */
bool parked_await_order(int argc, char **argv, struct parked_order *ret);
