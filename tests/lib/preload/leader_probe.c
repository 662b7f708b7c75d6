/*
 * Preloaded into a sidecar and its guardian. Just before each hook starts, this requests /leader at
 * 127.0.0.1:$LEADER_PROBE_PORT and appends "HOOK STATUS" to $LEADER_PROBE_LOG. So the test knows the order of
 * answer and hook without comparing timestamps.
 */
#include <arpa/inet.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <unistd.h>

typedef int (*spawn_fn)(pid_t *, const char *, const posix_spawn_file_actions_t *, const posix_spawnattr_t *,
                        char *const[], char *const[]);
typedef pid_t (*fork_fn)(void);

static const char *find_variable(char *const envp[], const char *name)
{
    size_t size = strlen(name);

    for (; envp && *envp; envp++)
        if (strncmp(*envp, name, size) == 0 && (*envp)[size] == '=')
            return *envp + size + 1;
    return NULL;
}

/* Returns the HTTP status, or 0 if there was no answer. */
static int query_leader(const char *port)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)atoi(port)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct timeval timeout = {.tv_sec = 2};
    const char request[] = "GET /leader HTTP/1.0\r\n\r\n";
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), status = 0;
    char reply[64] = "";

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(fd, (struct sockaddr *)&to, sizeof to) == 0 &&
        send(fd, request, strlen(request), MSG_NOSIGNAL) > 0 && read(fd, reply, sizeof reply - 1) > 12)
        status = atoi(reply + strlen("HTTP/1.1 "));
    close(fd);
    return status;
}

/* The guardian gets a minimal environment, so add our variables to it. */
static char *const *add_probe_variables(char *const envp[], char *ret[], size_t room)
{
    static const char *const names[] = {"LD_PRELOAD", "LEADER_PROBE_PORT", "LEADER_PROBE_LOG"};
    size_t n = 0;

    for (; envp && *envp && n + 4 < room; envp++)
        ret[n++] = *envp;
    for (size_t i = 0; i < 3; i++)
        if (getenv(names[i]) && asprintf(&ret[n], "%s=%s", names[i], getenv(names[i])) > 0)
            n++; /* never freed: there are few guardians */
    ret[n] = NULL;
    return ret;
}

int posix_spawn(pid_t *pid, const char *path, const posix_spawn_file_actions_t *actions,
                const posix_spawnattr_t *attr, char *const argv[], char *const envp[])
{
    spawn_fn next = (spawn_fn)dlsym(RTLD_NEXT, "posix_spawn");
    char *ours[32];
    bool guardian = strstr(argv[0], "galera-lease-guardian") != NULL;

    return next(pid, path, actions, attr, argv, guardian ? add_probe_variables(envp, ours, 32) : envp);
}

/* " STATUS\n" before this thread's last fork. Only the child knows which hook it will run. */
static thread_local char status_line[16];

#if !HAVE_UNDERSCORE_FORK
pid_t _Fork(void);
#endif

pid_t _Fork(void)
{
    const char *port = getenv("LEADER_PROBE_PORT");
    fork_fn next = (fork_fn)dlsym(RTLD_NEXT, "_Fork");

    snprintf(status_line, sizeof status_line, " %d\n", port ? query_leader(port) : 0);
    return next();
}

/* Runs in the forked child. dprintf() would wait for ever if another thread had locked the heap. */
int execve(const char *path, char *const argv[], char *const envp[])
{
    const char *hook = find_variable(envp, "GALERA_LEASE_HOOK"), *log = getenv("LEADER_PROBE_LOG");

    if (hook && log) {
        int fd = open(log, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
        const struct iovec line[] = {{(char *)hook, strlen(hook)}, {status_line, strlen(status_line)}};

        if (writev(fd, line, 2) < 0)
            _exit(99);
        close(fd);
    }
    return (int)syscall(SYS_execve, path, argv, envp);
}
