#include "controller/proc/tree.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define RUNNING "running"
#define STOPPED "stopped" /* same length as RUNNING: one write changes the record in place */

/* Retry delay for children that do not end: they hang in the kernel, or belong to another user. */
#define RETRY_MIN_NS 1000000
#define RETRY_MAX_NS 100000000

#define WALKS_MAX    8
#define LISTING_SIZE 4096 /* about 100 names */

const char *tree_record_path(const char *run_dir, unsigned part, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, "%s/" RUN_TREE_PREFIX "%u", run_dir, part);
    return ret;
}

static enum tree_state read_record(const char *path, struct tree *ret)
{
    char text[TREE_RECORD_SIZE];
    unsigned pids[2];
    uint64_t starts[2];
    int used = 0;

    if (fsio_read(path, text, sizeof text, NULL) < 0)
        return TREE_NONE;
    const char *blank = strchr(text, ' '), *at = blank ? clocks_skip_boot_id(blank + 1) : NULL;

    if (!at || sscanf(at, " %u %" SCNu64 " %u %" SCNu64 "%n", &pids[0], &starts[0], &pids[1], &starts[1],
                      &used) != 4)
        return TREE_NONE;
    *ret = (struct tree){.supervisor = pidref_make((pid_t)pids[0], starts[0]),
                         .outer = pidref_make((pid_t)pids[1], starts[1])};
    at += used;
    if (sscanf(at, " main %d", &ret->status) == 1)
        ret->exit = TREE_EXIT_MAIN;
    else if (sscanf(at, " last %d", &ret->status) == 1)
        ret->exit = TREE_EXIT_LAST;
    return starts_with(text, STOPPED " ") ? TREE_STOPPED : TREE_RUNNING;
}

enum tree_state tree_probe_path(const char *path, struct tree *ret)
{
    enum tree_state state = read_record(path, ret);

    if (state != TREE_RUNNING || pidref_alive(ret->supervisor) || pidref_alive(ret->outer))
        return state;
    /* The supervisors may have exited normally since we read the record. */
    state = read_record(path, ret);
    return state == TREE_RUNNING ? TREE_LOST : state;
}

enum tree_state tree_probe(const char *run_dir, unsigned part, struct tree *ret)
{
    char path[PATH_MAX];

    return tree_probe_path(tree_record_path(run_dir, part, path), ret);
}

/* Only one read of a directory is safe from a rename. If that is not enough, each part may have a record. */
unsigned tree_count_parts(const char *run_dir)
{
    _cleanup_(closep) int fd = open(run_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    alignas(struct dirent64) char entries[LISTING_SIZE];
    ssize_t length = fd < 0 ? -1 : getdents64(fd, entries, sizeof entries);
    uint64_t count = 0;

    for (ssize_t at = 0; at < length;) {
        const struct dirent64 *entry = (const void *)(entries + at);

        if (starts_with(entry->d_name, RUN_TREE_PREFIX))
            count = max_u64(count, strtoul(entry->d_name + strlen(RUN_TREE_PREFIX), NULL, 10) + 1);
        at += entry->d_reclen;
    }
    if (length < 0 || getdents64(fd, entries, sizeof entries) != 0)
        return TREE_MAX;
    return (unsigned)min_u64(count, TREE_MAX);
}

/*
 * Walks up the parents of @pid to a supervisor of @tree. Starts again if an ancestor ends during the walk,
 * because its children then have a new parent.
 */
static bool is_below(pid_t pid, const struct tree *tree)
{
    struct pidref_stat stat;

    for (unsigned tries = 0; tries < WALKS_MAX; tries++) {
        pid_t at = pid;

        for (; at > 1 && pidref_read_stat(at, &stat) == 0; at = stat.parent) {
            uint64_t ancestor = pidref_make(at, stat.start_ticks);

            if (ancestor == tree->supervisor || ancestor == tree->outer)
                return at != pid;
        }
        if (at == 1)
            break;
    }
    return false;
}

int tree_find_part(const char *run_dir, pid_t pid)
{
    struct tree tree;

    for (unsigned i = 0, count = tree_count_parts(run_dir); i < count; i++)
        if (tree_probe(run_dir, i, &tree) == TREE_RUNNING && is_below(pid, &tree))
            return (int)i;
    return -1;
}

enum tree_state tree_probe_all(const char *run_dir)
{
    enum tree_state worst = TREE_NONE;
    struct tree tree;

    for (unsigned i = 0, count = tree_count_parts(run_dir); i < count; i++)
        worst = (enum tree_state)max_u64(worst, tree_probe(run_dir, i, &tree));
    return worst;
}

bool tree_any_lost(const char *run_dir)
{
    struct tree tree;

    for (unsigned i = 0, count = tree_count_parts(run_dir); i < count; i++)
        if (tree_probe(run_dir, i, &tree) == TREE_LOST)
            return true;
    return false;
}

/*
 * Tells the supervisor to kill the tree. If the supervisor is gone, the outer supervisor is already doing
 * that. SIGKILL to the supervisor would also work. But if the outer supervisor had just been killed too, no
 * process would know the tree any more.
 */
void tree_kill(const struct tree *tree)
{
    pidref_kill(tree->outer, SIGCONT);
    pidref_kill(tree->supervisor, SIGCONT);
    pidref_kill(tree->supervisor, TREE_KILL_SIGNAL);
}

void tree_kill_all(const char *run_dir)
{
    struct tree tree;

    for (unsigned i = 0, count = tree_count_parts(run_dir); i < count; i++)
        if (tree_probe(run_dir, i, &tree) == TREE_RUNNING)
            tree_kill(&tree);
}

void tree_remove_records(const char *run_dir)
{
    char path[PATH_MAX];
    struct tree tree;

    for (unsigned i = 0, count = tree_count_parts(run_dir); i < count; i++)
        if (tree_probe_path(tree_record_path(run_dir, i, path), &tree) != TREE_RUNNING)
            unlink(path);
}

int tree_record_open(const char *path)
{
    char temporary[PATH_MAX];

    snprintf(temporary, sizeof temporary, "%s.tmp", path);
    int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

    return fd < 0 ? -errno : fd;
}

int tree_record_commit(int fd, const char *path, const struct tree *tree)
{
    char temporary[PATH_MAX], text[TREE_RECORD_SIZE], boot[CLOCKS_BOOT_ID_SIZE];
    int r = clocks_boot_id(boot);

    if (fd < 0 || r < 0)
        return fd < 0 ? fd : r;
    snprintf(temporary, sizeof temporary, "%s.tmp", path);
    int length = snprintf(text, sizeof text, RUNNING " %s %d %" PRIu64 " %d %" PRIu64 "\n", boot,
                          (int)pidref_pid(tree->supervisor), pidref_start_ticks(tree->supervisor),
                          (int)pidref_pid(tree->outer), pidref_start_ticks(tree->outer));
    ssize_t written = write(fd, text, (size_t)length);

    r = written == length ? 0 : written < 0 ? -errno : -ENOSPC;
    if (r == 0 && rename(temporary, path) < 0)
        r = -errno;
    if (r < 0)
        unlink(temporary);
    return r;
}

void tree_record_exit(int fd, enum tree_exit exit, int status)
{
    if (fd >= 0)
        dprintf(fd, "%s %d\n", exit == TREE_EXIT_MAIN ? "main" : "last", status);
}

void tree_record_stopped(int fd)
{
    if (fd >= 0 && pwrite(fd, STOPPED, sizeof STOPPED - 1, 0) < 0)
        errno = 0; /* the record stays "running", so the tree will count as lost */
}

/* The list can miss a live child while other children are reaped. Only waitpid() proves that none is left. */
static void list_children(char *text, size_t size)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/self/task/%d/children", (int)getpid());
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : read(fd, text, size - 1);

    text[n > 0 ? n : 0] = '\0';
}

/* 0 at the end of the list. A number that was cut off at the end of the buffer has no blank behind it. */
static pid_t next_child(char **at)
{
    long pid = strtol(*at, at, 10);

    return **at == ' ' ? (pid_t)pid : 0;
}

pid_t tree_find_only_child(pid_t ended, pid_t hook)
{
    char text[4096], *at = text;
    pid_t alive = 0, zombie = 0;

    list_children(text, sizeof text);
    for (pid_t pid; (pid = next_child(&at)) > 0;) {
        if (pid == ended || pid == hook)
            continue;
        if (pidref_alive(pidref_from_pid(pid)))
            alive = alive == 0 ? pid : -1;
        else
            zombie = pid;
    }
    /* Without a live child, return a zombie: it may just have left us a child that the list lacks. */
    return alive != 0 ? alive : zombie;
}

static void kill_children(void)
{
    char text[4096], *at = text;

    list_children(text, sizeof text);
    for (pid_t pid; (pid = next_child(&at)) > 0;)
        kill(pid, SIGKILL);
}

void tree_kill_descendants(void)
{
    struct timespec retry = {.tv_nsec = RETRY_MIN_NS};
    sigset_t child;

    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    for (;; retry.tv_nsec = retry.tv_nsec * 2 < RETRY_MAX_NS ? retry.tv_nsec * 2 : RETRY_MAX_NS) {
        pid_t pid;

        kill_children();
        while ((pid = waitpid(-1, NULL, WNOHANG | __WALL)) > 0)
            ;
        if (pid < 0 && errno == ECHILD)
            return;
        sigtimedwait(&child, NULL, &retry);
    }
}
