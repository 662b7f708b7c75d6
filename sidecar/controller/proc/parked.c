#include "controller/proc/parked.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/compat.h"
#include "util/format.h"
#include "util/parse.h"

#define OWN_WORDS 5 /* before the command */

union control {
    struct cmsghdr header;
    char space[CMSG_SPACE(sizeof(int[PARKED_FDS]))];
};

static size_t count_words(char *const *words)
{
    size_t count = 0;

    while (words[count])
        count++;
    return count;
}

/* posix_spawn() would leave two signals ignored. */
static pid_t fork_launcher(const char *launcher, char *const *argv, int socket, int signal_pipe)
{
    sigset_t all, before;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    pid_t pid = _Fork(), r = pid < 0 ? -errno : pid;

    if (pid == 0) {
        if (fcntl(socket, F_SETFD, 0) == 0 && fcntl(signal_pipe, F_SETFD, 0) == 0)
            execv(launcher, argv);
        _exit(EXIT_FAILURE);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    return r;
}

int parked_start(const char *launcher, char *const *command, int signal_pipe, const sigset_t *mask,
                 struct parked *ret)
{
    size_t count = count_words(command);
    unsigned long long blocked = 0;
    int ends[2];
    char **argv = calloc(OWN_WORDS + count + 1, sizeof *argv);

    if (!argv || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) {
        free(argv);
        return -errno;
    }
    for (int number = 1; number <= 64; number++)
        blocked |= (unsigned long long)(sigismember(mask, number) == 1) << (number - 1);
    const char *const own[OWN_WORDS] = {"galera-lease-launch", PARKED_FLAG, FORMAT(12, "%d", ends[1]),
                                        FORMAT(12, "%d", signal_pipe), FORMAT(24, "%llu", blocked)};

    memcpy(argv, own, sizeof own);
    memcpy(argv + OWN_WORDS, command, count * sizeof *argv);
    *ret = (struct parked){fork_launcher(launcher, argv, ends[1], signal_pipe), ends[0]};
    free(argv);
    close(ends[1]);
    if (ret->pid > 0)
        return 0;
    close(ends[0]);
    return ret->pid;
}

/* Each word ends with a NUL. The first byte has the number of the arguments, and the variables follow them.
 */
pid_t parked_send_order(struct parked *p, char *const *argv, char *const *envp, const int fds[PARKED_FDS])
{
    struct iovec data[1 + 2 * PARKED_WORDS_MAX];
    union control control = {
        {.cmsg_len = CMSG_LEN(sizeof(int[PARKED_FDS])), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    struct msghdr m = {.msg_iov = data, .msg_control = &control, .msg_controllen = sizeof control};
    size_t argc = count_words(argv), envc = count_words(envp);
    unsigned char first = (unsigned char)argc;
    pid_t pid = p->pid;

    if (pid == 0)
        return -EALREADY; /* R38.3 */
    if (argc > PARKED_WORDS_MAX || envc > PARKED_WORDS_MAX)
        return -E2BIG;
    data[m.msg_iovlen++] = (struct iovec){&first, 1};
    for (size_t i = 0; i < argc + envc; i++) {
        char *word = i < argc ? argv[i] : envp[i - argc];

        data[m.msg_iovlen++] = (struct iovec){word, strlen(word) + 1};
    }
    memcpy(CMSG_DATA(&control.header), fds, sizeof(int[PARKED_FDS]));
    if (sendmsg(p->socket, &m, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        return -errno;
    p->pid = 0;
    return pid;
}

static bool receive_order(struct parked_order *o)
{
    union control control = {};
    struct iovec data = {o->text, sizeof o->text - 1};
    struct msghdr m = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    ssize_t length = recvmsg(o->socket, &m, MSG_CMSG_CLOEXEC);
    int count = 0;

    if (length <= 0 || (m.msg_flags & MSG_TRUNC) || control.header.cmsg_len != CMSG_LEN(sizeof o->fds))
        return false;
    memcpy(o->fds, CMSG_DATA(&control.header), sizeof o->fds);
    o->argc = (unsigned char)o->text[0];
    for (char *word = o->text + 1; word < o->text + length; word += strlen(word) + 1, count++)
        *(count < o->argc ? &o->argv[count] : &o->envp[count - o->argc]) = word;
    return true;
}

bool parked_await_order(int argc, char **argv, struct parked_order *ret)
{
    uint64_t blocked;

    if (argc < OWN_WORDS - 1 || parse_u64(argv[2], &blocked) < 0)
        return false;
    ret->socket = atoi(argv[0]);
    ret->signal_pipe = atoi(argv[1]);
    ret->command = argv + 3;
    sigemptyset(&ret->mask);
    for (int number = 1; number <= 64; number++)
        if (blocked >> (number - 1) & 1)
            sigaddset(&ret->mask, number);
    return fcntl(ret->socket, F_SETFD, FD_CLOEXEC) == 0 &&
           fcntl(ret->signal_pipe, F_SETFD, FD_CLOEXEC) == 0 && receive_order(ret);
}
