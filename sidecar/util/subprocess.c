#include "util/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

/* @fd gets the stream that @output asks for. Returns the pid, or a negative errno. */
static pid_t spawn(const char *const argv[], const struct subprocess_output *output, int fd)
{
    char *const envp[] = {(char *)"PATH=/usr/sbin:/usr/bin:/sbin:/bin", (char *)"LC_ALL=C", NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid;

    posix_spawn_file_actions_init(&actions);
    if (output)
        posix_spawn_file_actions_adddup2(&actions, fd, output->of_stderr ? STDERR_FILENO : STDOUT_FILENO);
    if (output && output->text)
        posix_spawn_file_actions_addopen(&actions, output->of_stderr ? STDOUT_FILENO : STDERR_FILENO,
                                         "/dev/null", O_WRONLY, 0);
    int error = posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)argv, output ? envp : environ);

    posix_spawn_file_actions_destroy(&actions);
    return error != 0 ? -error : pid;
}

/* Passes a negative @pid on. */
static int await_exit(pid_t pid)
{
    int status;

    if (pid < 0)
        return pid;
    return TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0 ? -errno : status;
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

int subprocess_run(const char *const argv[], const struct subprocess_output *output)
{
    int ends[2];

    if (!output || !output->text)
        return await_exit(spawn(argv, output, output ? output->fd : -1));
    output->text[0] = '\0';
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    pid_t pid = spawn(argv, output, ends[1]);

    close(ends[1]);
    bool in_time = pid > 0 && read_output(ends[0], output->timeout_ms, output->text, output->size);

    close(ends[0]);
    if (pid < 0 || in_time)
        return await_exit(pid);
    kill(pid, SIGKILL);
    await_exit(pid);
    return -ETIMEDOUT;
}
