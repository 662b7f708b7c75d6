#include "controller/scan.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/strbuf.h"

#define READ_SIZE    16384 /* enough for nearly every environment, and far longer than a tag */
#define KILL_PASSES  3     /* a process may fork during a pass */
#define EXEC_RETRIES 10    /* ... or be in the middle of an exec */
#define EXEC_WAIT_MS 1

struct pass {
    const struct scan *scan;
    scan_fn found;
    void *userdata;
    bool saw_exec; /* a process had no environment, as during an exec */
};

/*
 * @missing has one bit for each tag that is not found yet. Clears the bit of the tag that equals @entry.
 * False: @entry gives the optional tag another value.
 */
static bool match_entry(const struct scan *s, const char *entry, unsigned *missing)
{
    for (unsigned i = 0; s->env_tags[i]; i++)
        if (strcmp(entry, s->env_tags[i]) == 0)
            *missing &= ~(1u << i);
    return !s->optional_env_tag ||
           strncmp(entry, s->optional_env_tag, strcspn(s->optional_env_tag, "=") + 1) != 0 ||
           strcmp(entry, s->optional_env_tag) == 0;
}

/* Returns 1 if the environment has all tags, 0 if not, or a negative errno. -ENODATA: it is empty. */
static int read_env_tags(const struct scan *s, int fd)
{
    char text[READ_SIZE + 1];
    size_t partial = 0; /* bytes of an incomplete entry that the last read has left in text */
    unsigned missing = 0;
    bool empty = true;
    ssize_t n;

    for (unsigned i = 0; s->env_tags[i]; i++)
        missing |= 1u << i;
    while ((n = read(fd, text + partial, READ_SIZE - partial)) > 0) {
        char *entry = text, *end = text + partial + n;

        empty = false;
        for (char *nul; (nul = memchr(entry, '\0', (size_t)(end - entry))); entry = nul + 1)
            if (!match_entry(s, entry, &missing))
                return 0;
        partial = (size_t)(end - entry);
        if (partial > READ_SIZE / 2)
            partial = READ_SIZE / 2; /* cut a huge entry: it stays too long to match a tag */
        memmove(text, entry, partial);
    }
    if (n < 0 || empty)
        return n < 0 ? -errno : -ENODATA;
    text[partial] = '\0';
    return match_entry(s, text, &missing) && missing == 0;
}

static int match_env_tags(struct pass *p, pid_t pid)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/%d/environ", (int)pid);
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    int r = fd < 0 ? -errno : read_env_tags(p->scan, fd);

    /* An empty environment suggests an exec, except in kernel threads (session 0) and zombies. */
    if (r == -ENODATA && !p->saw_exec)
        p->saw_exec = getsid(pid) > 0 && pidref_alive(pidref_from_pid(pid));
    return r;
}

static int match_name(const char *name, pid_t pid)
{
    char text[80];
    int r = fsio_read(FORMAT(64, "/proc/%d/comm", (int)pid), text, sizeof text, NULL);

    return r < 0 ? r : strcmp(text, FORMAT(32, "%.15s\n", name)) == 0 && pidref_alive(pidref_from_pid(pid));
}

static int match_session(pid_t session, pid_t pid)
{
    struct pidref_stat stat;

    if (session <= 1 || getsid(pid) != session)
        return 0;
    int r = pidref_read_stat(pid, &stat);

    return r < 0 ? r : !stat.is_zombie;
}

/* Keeps errors about our own resources. Other errors mean that the process is gone or inaccessible. */
static int only_resource_error(int r)
{
    return r >= 0 || r == -EMFILE || r == -ENFILE || r == -ENOMEM ? r : 0;
}

static int run_pass(struct pass *p)
{
    _cleanup_(closedirp) DIR *proc = opendir("/proc");
    pid_t self = getpid();
    int count = 0, error = 0;

    if (!proc)
        return -errno;
    errno = 0;
    for (struct dirent *e; (e = readdir(proc)); errno = 0) {
        pid_t pid = isdigit((unsigned char)e->d_name[0]) ? (pid_t)atoi(e->d_name) : self;

        if (pid == self)
            continue;
        int r = only_resource_error(p->scan->env_tags ? match_env_tags(p, pid)
                                    : p->scan->name   ? match_name(p->scan->name, pid)
                                                      : match_session(p->scan->session, pid));

        if (r < 0)
            error = r;
        if (r > 0 && p->found)
            p->found(pid, p->userdata);
        count += r > 0;
    }
    return errno != 0 ? -errno : error < 0 ? error : count;
}

int scan_each(const struct scan *scan, scan_fn found, void *userdata)
{
    return run_pass(&(struct pass){.scan = scan, .found = found, .userdata = userdata});
}

static void append_pid(pid_t pid, void *userdata)
{
    struct strbuf *list = userdata;

    strbuf_add(list, "%s%d", list->length > 0 ? " " : "", (int)pid);
}

int scan_format_pids(const struct scan *scan, char *ret, size_t size)
{
    struct strbuf list;

    strbuf_init(&list, ret, size);
    int r = scan_each(scan, append_pid, &list);

    return r < 0 ? r : list.overflow ? -E2BIG : 0;
}

static void kill_match(pid_t pid, void *userdata)
{
    (void)userdata;
    kill(pid, SIGKILL);
}

static void kill_in_passes(const struct scan *scan)
{
    for (unsigned passes = 0, retries = 0; passes < KILL_PASSES;) {
        struct pass p = {.scan = scan, .found = kill_match};

        if (run_pass(&p) != 0)
            passes++;
        else if (p.saw_exec && retries++ < EXEC_RETRIES)
            poll(NULL, 0, EXEC_WAIT_MS);
        else
            return;
    }
}

void scan_kill(const struct scan *scan)
{
    if (scan->env_tags)
        kill_in_passes(scan); /* twice: during an exec, a read may return only a part of the environment */
    else if (scan->session > 1)
        kill(-scan->session, SIGKILL); /* reaches a whole group at once, however fast it forks */
    kill_in_passes(scan);
}
