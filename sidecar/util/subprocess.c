#include "util/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "util/wordlist.h"

#define LINE_SIZE 8192 /* enough for all units of a set */
#define WORDS_MAX 128

/* Both return the pid, or a negative errno. */
static pid_t spawn_words(char *const argv[], const posix_spawn_file_actions_t *actions, char *const envp[])
{
    pid_t pid;
    int error = argv[0] ? posix_spawnp(&pid, argv[0], actions, NULL, argv, envp) : ENOENT;

    return error != 0 ? -error : pid;
}

static pid_t spawn(const char *line, const posix_spawn_file_actions_t *actions, char *const envp[])
{
    char words[LINE_SIZE], *argv[WORDS_MAX + 1] = {0}, **next = argv, *rest = NULL;

    if (snprintf(words, sizeof words, "%s", line) >= (int)sizeof words || wordlist_count(line) > WORDS_MAX)
        return -E2BIG;
    for (char *word = strtok_r(words, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
        *next++ = word;
    return spawn_words(argv, actions, envp);
}

static int await_exit(pid_t pid)
{
    int status;

    return TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0 ? -errno : status;
}

int subprocess_run(const char *line)
{
    pid_t pid = spawn(line, NULL, environ);

    return pid < 0 ? pid : await_exit(pid);
}

static bool read_output(int fd, int timeout_ms, char *buf, size_t size)
{
    size_t length = 0;

    for (ssize_t n = 1; length + 1 < size && n > 0; buf[length] = '\0') {
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) <= 0)
            return false;
        n = read(fd, buf + length, size - 1 - length);
        length += n > 0 ? (size_t)n : 0;
    }
    return true;
}

/* Reads the descriptor @fd of @line, or else of @argv. */
static int capture(const char *line, const char *const argv[], int fd, int timeout_ms, char *ret_output,
                   size_t size)
{
    char *const envp[] = {(char *)"PATH=/usr/sbin:/usr/bin:/sbin:/bin", (char *)"LC_ALL=C", NULL};
    posix_spawn_file_actions_t actions;
    int ends[2];

    ret_output[0] = '\0';
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], fd);
    posix_spawn_file_actions_addopen(&actions, fd == STDOUT_FILENO ? STDERR_FILENO : STDOUT_FILENO,
                                     "/dev/null", O_WRONLY, 0);
    pid_t pid = line ? spawn(line, &actions, envp) : spawn_words((char *const *)argv, &actions, envp);

    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    bool in_time = pid > 0 && read_output(ends[0], timeout_ms, ret_output, size);

    close(ends[0]);
    if (pid < 0 || in_time)
        return pid < 0 ? pid : await_exit(pid);
    kill(pid, SIGKILL);
    await_exit(pid);
    return -ETIMEDOUT;
}

int subprocess_capture(const char *line, int timeout_ms, char *ret_output, size_t size)
{
    return capture(line, (const char *const[]){NULL}, STDOUT_FILENO, timeout_ms, ret_output, size);
}

int subprocess_capture_errors(const char *const argv[], int timeout_ms, char *ret_output, size_t size)
{
    return capture(NULL, argv, STDERR_FILENO, timeout_ms, ret_output, size);
}

int subprocess_capture_words(const char *const argv[], int timeout_ms, char *ret_output, size_t size)
{
    return capture(NULL, argv, STDOUT_FILENO, timeout_ms, ret_output, size);
}
