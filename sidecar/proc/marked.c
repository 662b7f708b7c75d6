#include "proc/marked.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/types.h>
#include <unistd.h>

#include "util/cleanup.h"

/* One read is enough for nearly every environment. No entry can be longer (the kernel's MAX_ARG_STRLEN). */
#define READ_SIZE (131072 + 1)

struct search {
    const char *const *marks;
    const char *home;
    size_t home_name; /* its length, with "=" */
    unsigned seen;    /* the marks found in the current process, one bit each */
    int proc_fd;
};

/* False: this process has another home. */
static bool take_entry(struct search *s, const char *entry)
{
    if (strncmp(entry, s->home, s->home_name) == 0 && strcmp(entry, s->home) != 0)
        return false;
    for (unsigned i = 0; s->marks[i]; i++)
        if (strcmp(entry, s->marks[i]) == 0)
            s->seen |= 1u << i;
    return true;
}

static bool has_all(const struct search *s)
{
    unsigned all = 0;

    for (unsigned i = 0; s->marks[i]; i++)
        all |= 1u << i;
    return s->seen == all;
}

/* Returns 1 if the process has all marks, 0 if not, or a negative errno. */
static int read_marks(struct search *s, int fd)
{
    static char text[READ_SIZE + 1];
    size_t kept = 0; /* the beginning of an entry */
    ssize_t n;

    s->seen = 0;
    while ((n = read(fd, text + kept, READ_SIZE - kept)) > 0) {
        char *entry = text, *end = text + kept + n;

        for (char *nul; (nul = memchr(entry, '\0', (size_t)(end - entry))); entry = nul + 1)
            if (!take_entry(s, entry))
                return 0;
        kept = (size_t)(end - entry);
        memmove(text, entry, kept);
    }
    if (n < 0)
        return -errno;
    text[kept] = '\0';
    return take_entry(s, text) && has_all(s);
}

/* Keeps errors about our own resources. Other errors mean that the process is gone or inaccessible. */
static int only_ours(int r)
{
    return r >= 0 || r == -EMFILE || r == -ENFILE || r == -ENOMEM ? r : 0;
}

static int look_into(struct search *s, const char *pid)
{
    char path[64];

    snprintf(path, sizeof path, "%.20s/environ", pid);
    _cleanup_(closep) int fd = openat(s->proc_fd, path, O_RDONLY | O_CLOEXEC);

    return only_ours(fd < 0 ? -errno : read_marks(s, fd));
}

static int look_into_all(struct search *s, DIR *proc, char *ret, size_t size)
{
    size_t used = 0;
    int r;

    errno = 0;
    for (struct dirent *e; (e = readdir(proc)); errno = 0) {
        if (!isdigit((unsigned char)e->d_name[0]) || (r = look_into(s, e->d_name)) == 0)
            continue;
        if (r < 0)
            return r;
        used += (size_t)snprintf(ret + used, size - used, "%s%s", used > 0 ? " " : "", e->d_name);
        if (used >= size)
            return -E2BIG;
    }
    return -errno;
}

int marked_find(const char *const marks[], const char *home, char *ret, size_t size)
{
    struct search s = {.marks = marks, .home = home, .home_name = strcspn(home, "=") + 1};
    DIR *proc = opendir("/proc");

    if (!proc)
        return -errno;
    ret[0] = '\0';
    s.proc_fd = dirfd(proc);
    int r = look_into_all(&s, proc, ret, size);

    closedir(proc);
    return r;
}
