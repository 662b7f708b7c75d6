#include "proc/kill.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/fsio.h"

#define PASSES    3  /* a process may fork while we look */
#define EARLY_MAX 10 /* ... or be in the middle of an exec */
#define EARLY_MS  1

enum found { FOUND_NOTHING, FOUND_EARLY, FOUND_SOME }; /* in rising order */

/* Does process @pid match? */
typedef enum found (*match_fn)(const void *wanted, const char *pid);

static bool read_stat(const char *pid, char *ret_state, int *ret_session, uint64_t *ret_start)
{
    char path[64], text[1024];

    snprintf(path, sizeof path, "/proc/%.20s/stat", pid);
    if (fsio_read(path, text, sizeof text, NULL) < 0)
        return false;
    const char *after = strrchr(text, ')'); /* the name may hold anything */

    return after &&
           sscanf(after + 1,
                  " %c %*d %*d %d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d %" SCNu64,
                  ret_state, ret_session, ret_start) == 3;
}

static bool dead(char state)
{
    return state == 'Z' || state == 'X';
}

static enum found in_session(const void *wanted, const char *pid)
{
    uint64_t start;
    int session;
    char state;

    return read_stat(pid, &state, &session, &start) && session == *(const pid_t *)wanted && !dead(state)
               ? FOUND_SOME
               : FOUND_NOTHING;
}

static bool has_mark(const char *environment, const char *end, const char *mark)
{
    for (const char *at = environment; at < end; at += strlen(at) + 1)
        if (strcmp(at, mark) == 0)
            return true;
    return false;
}

/*
 * Reads only the start of the environment, because hooks get few variables. During an exec the environment is
 * empty, so we must read it again. For a zombie or a kernel thread it is always empty.
 */
static enum found marked(const void *wanted, const char *pid)
{
    char path[64], text[4096], state;
    uint64_t start;
    int session;

    snprintf(path, sizeof path, "/proc/%.20s/environ", pid);
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof text - 1);

    if (n < 0)
        return FOUND_NOTHING;
    if (n == 0)
        return read_stat(pid, &state, &session, &start) && !dead(state) && session != 0 ? FOUND_EARLY
                                                                                        : FOUND_NOTHING;
    text[n] = '\0';
    for (const char *const *mark = wanted; *mark; mark++)
        if (!has_mark(text, text + n, *mark))
            return FOUND_NOTHING;
    return FOUND_SOME;
}

static enum found kill_pass(match_fn match, const void *wanted)
{
    DIR *proc = opendir("/proc");
    enum found found = FOUND_NOTHING;

    if (!proc)
        return found;
    for (struct dirent *e; (e = readdir(proc));) {
        if (!isdigit((unsigned char)e->d_name[0]))
            continue;
        enum found it = match(wanted, e->d_name);

        if (it == FOUND_SOME)
            kill((pid_t)atoi(e->d_name), SIGKILL);
        found = it > found ? it : found;
    }
    closedir(proc);
    return found;
}

static void kill_passes(match_fn match, const void *wanted)
{
    unsigned passes = PASSES, early = EARLY_MAX;
    enum found found;

    while (passes > 0 && (found = kill_pass(match, wanted)) != FOUND_NOTHING)
        if (found == FOUND_EARLY && early > 0) {
            early--;
            poll(NULL, 0, EARLY_MS);
        } else {
            passes--;
        }
}

void kill_session(pid_t leader)
{
    if (leader <= 1)
        return;
    kill(-leader, SIGKILL);
    kill_passes(in_session, &leader);
}

/* Searches twice: during an exec, a read may return only part of the environment. */
void kill_marked(const char *const marks[])
{
    for (unsigned i = 0; i < 2; i++)
        kill_passes(marked, marks);
}

static bool look(uint64_t identity, char *ret_state)
{
    char text[24];
    uint64_t start;
    int session;

    snprintf(text, sizeof text, "%d", (int)kill_pid(identity));
    return kill_pid(identity) > 0 && read_stat(text, ret_state, &session, &start) &&
           start == kill_start(identity);
}

uint64_t kill_identity(pid_t pid)
{
    char text[24];
    uint64_t start;
    int session;
    char state;

    snprintf(text, sizeof text, "%d", (int)pid);
    return pid > 0 && read_stat(text, &state, &session, &start) ? kill_identity_of(pid, start) : 0;
}

bool kill_alive(uint64_t identity)
{
    char state;

    return look(identity, &state) && !dead(state);
}

bool kill_exactly(uint64_t identity, int signal)
{
    char state;
    _cleanup_(closep) int fd =
        kill_pid(identity) > 1 ? (int)syscall(SYS_pidfd_open, kill_pid(identity), 0) : -1;

    /* Check the identity after opening the pidfd. That proves that the pidfd refers to this process. */
    return fd >= 0 && look(identity, &state) && syscall(SYS_pidfd_send_signal, fd, signal, NULL, 0) == 0;
}
