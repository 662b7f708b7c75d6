#include "controller/pid_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/proc/pidref.h"
#include "controller/proc/tree.h"
#include "controller/proc/user.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/wordlist.h"

#define BLANKS         " \t\r\n"
#define START_SLACK_MS 2000 /* some file systems store a file's time only in whole seconds */
/* A younger process may not have called exec() yet: a shell writes the pid file right after its fork. */
#define EXEC_MS           1000
#define CLOCK_STEP_MAX_MS (UINT64_C(24) * 3600 * 1000)
/* Names are similar if this many first characters match: an upgrade may change a version at the end. */
#define STEM_LENGTH 3
#define LINKS_MAX   32
#define ANY_USER    ((uid_t) - 1)

/* ---------------------------------------------------------------- the file */

/*
 * The *author* of a path is the user, besides root, who can change the file or a link that leads to it. It is
 * 0 if only root can, and ANY_USER if several users can. This adds @uid to those users.
 */
static void add_author(uid_t *author, uid_t uid)
{
    if (uid != 0)
        *author = *author == 0 || *author == uid ? uid : ANY_USER;
}

static int open_at(int directory, const char *name, struct stat *ret_stat)
{
    int fd = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

    if (fd >= 0 && fstat(fd, ret_stat) == 0)
        return fd;
    int r = -errno;

    closep(&fd);
    return r;
}

/* Replaces @path with the target of @link, followed by @rest. */
static int expand_link(int link, const char *rest, char path[PATH_MAX])
{
    char target[PATH_MAX];
    ssize_t length = readlinkat(link, "", target, sizeof target);

    if (length < 0)
        return -errno;
    if ((size_t)length + strlen(rest) >= sizeof target)
        return -ENAMETOOLONG;
    strcpy(target + length, rest);
    strcpy(path, target);
    return 0;
}

/* Like open() with O_PATH, but adds the owner of each link to @author. Returns a negative errno on failure.
 */
static int open_by_steps(const char *whole_path, struct stat *ret_stat, uid_t *author)
{
    char path[PATH_MAX];
    const char *rest = format_text(path, sizeof path, "%s", whole_path);
    _cleanup_(closep) int at = AT_FDCWD;

    for (unsigned links = 0; links < LINKS_MAX;) {
        size_t length = *rest == '/' ? 1 : strcspn(rest, "/");
        int next = open_at(at, FORMAT(PATH_MAX, "%.*s", (int)length, rest), ret_stat);

        rest += length;
        if (next >= 0 && S_ISLNK(ret_stat->st_mode)) {
            int r = expand_link(next, rest, path);

            close(next);
            if (r < 0)
                return r;
            add_author(author, ret_stat->st_uid);
            rest = path;
            links++;
            continue;
        }
        rest += strspn(rest, "/");
        if (next < 0 || !*rest)
            return next;
        closep(&at);
        at = next;
    }
    return -ELOOP;
}

/*
 * Could a user other than the owner have supplied this file's content? Group write access matters only for
 * root's files, because many users have a group of their own and a umask of 002. A file of root with several
 * links is shared, too: any user may have made the hard link.
 */
static bool is_shared(const struct stat *st)
{
    return (st->st_mode & S_IWOTH) ||
           (st->st_uid == 0 && (st->st_nlink > 1 || ((st->st_mode & S_IWGRP) && st->st_gid != 0)));
}

/* Returns the pid, 0 if the file has none, or a negative errno. A power cut can leave it empty, or zeroed. */
static pid_t read_pid(const char *path, struct stat *ret_stat, uid_t *author, bool *ret_removable)
{
    char text[64] = "", *end;
    _cleanup_(closep) int found = open_by_steps(path, ret_stat, author);

    if (found < 0)
        return found == -ENOENT ? 0 : found;
    if (!S_ISREG(ret_stat->st_mode))
        return -EBADMSG;
    _cleanup_(closep) int fd = fsio_reopen_read_only(found);

    if (fd < 0 || read(fd, text, sizeof text - 1) < 0 || fstat(fd, ret_stat) < 0)
        return fd < 0 ? fd : -errno;
    long pid = strtol(text, &end, 10);

    add_author(author, is_shared(ret_stat) ? ANY_USER : ret_stat->st_uid);
    *ret_removable = !end[strspn(end, BLANKS)] && ret_stat->st_size < (off_t)sizeof text;
    if (pid < 0 || pid >= 1L << PIDREF_PID_BITS || !strchr(BLANKS, *end) || (pid == 0 && !*ret_removable))
        return -EBADMSG;
    return (pid_t)pid;
}

int pid_file_remove(const char *path)
{
    struct stat st = {};
    uid_t author = 0;

    if (geteuid() != 0)
        return unlink(path) == 0 || truncate(path, 0) == 0 ? 0 : -errno;
    _cleanup_(closep) int directory = open_by_steps(PID_FILE_DIRECTORY(path), &st, &author);

    if (directory < 0)
        return directory;
    if (author != 0 && author != st.st_uid)
        return -EPERM;
    return unlinkat(directory, basename(path), 0) < 0 ? -errno : 0;
}

static bool runs_as_user(const char *run_as)
{
    return run_as[0] && strcmp(run_as, "root") != 0;
}

/* ---------------------------------------------------------------- the verdict */

enum pid_owner pid_file_classify(struct pid_evidence e)
{
    bool is_program = e.program >= PID_PROGRAM_VERSION;
    bool is_unknown = e.program == PID_PROGRAM_UNKNOWN;

    if (e.program == PID_PROGRAM_OTHER)
        return PID_FOREIGN;
    /*
     * A process that is younger than the pid file has usually just reused the pid. But a step of the wall
     * clock can make the daemon seem younger, so a good match stays unknown. The executable alone is no good
     * match: it may be an interpreter that many processes share.
     */
    if (!e.start_fits)
        return e.user_fits && (is_unknown || (is_program && (e.same_arguments || e.same_name))) ? PID_UNKNOWN
                                                                                                : PID_FOREIGN;
    if (e.program == PID_PROGRAM_SAME && e.file_fits && (e.is_root ? e.same_arguments : e.user_fits))
        return PID_COPY;
    if (!e.scripts_may_use)
        return PID_UNKNOWN;
    return is_program || (is_unknown && e.user_fits) ? PID_PROBABLE : PID_UNKNOWN;
}

static enum pid_program compare_program(const struct pid_file *f, const struct identity *known)
{
    const struct identity *id = &f->identity;
    bool same_file = id->path != 0 && strcmp(id->file, known->file) == 0;
    bool same_name = strcmp(id->name, known->name) == 0;

    if (same_file && (known->path != 0 ? id->path == known->path : same_name)) /* a record may lack it */
        return PID_PROGRAM_SAME;
    if (same_name && (same_file || id->path == 0 || known->path == 0 || id->arguments == known->arguments))
        return PID_PROGRAM_VERSION;
    bool is_similar = strcmp(id->file, known->file) == 0 ||
                      strncmp(id->name, known->name, STEM_LENGTH) == 0 ||
                      wordlist_has("bash busybox dash", id->file) || pidref_age_ms(f->process) < EXEC_MS;

    return is_similar ? PID_PROGRAM_SIMILAR : PID_PROGRAM_OTHER;
}

/* Compares the process with one identity. f->evidence keeps the result for the identity that fits best. */
static void compare(struct pid_file *f, const struct identity *known)
{
    const struct identity *id = &f->identity;
    enum pid_program program = compare_program(f, known);
    struct pid_evidence *e = &f->evidence;

    if (program < e->program)
        return;
    if (program > e->program)
        *e = (struct pid_evidence){program};
    e->user_fits |= strcmp(id->user, known->user) == 0;
    e->same_name |= strcmp(id->name, known->name) == 0;
    e->same_arguments |= id->arguments != 0 && id->arguments == known->arguments;
}

/*
 * Fills in the evidence about users. @author can write any pid into the file. That must not make us, or a
 * script, kill a process that this user has no right to kill.
 */
static void compare_users(struct pid_file *f, uid_t author, const char *run_as, const char *run_dir)
{
    struct pid_evidence *e = &f->evidence;
    struct user user = {.uid = geteuid()};
    bool is_known = !runs_as_user(run_as) || user_load(run_dir, run_as, &user) == 0;

    if (runs_as_user(run_as))
        e->user_fits = is_known && user.uid == f->identity.uid;
    e->is_root = f->identity.uid == 0;
    e->file_fits = author == 0 || author == f->identity.uid;
    e->scripts_may_use = e->file_fits || (is_known && author == user.uid);
}

static struct pid_file end_probe(struct pid_file f, int error)
{
    bool is_gone = error == 0 || error == -ENOENT || error == -ESRCH;

    return is_gone ? (struct pid_file){PID_NONE, .removable = f.removable}
                   : (struct pid_file){PID_UNKNOWN, .error = -error};
}

struct pid_file pid_file_probe(const char *path, const char *run_as, const char *run_dir,
                               const char *holder_identity)
{
    struct pid_file f = {.evidence.user_fits = true};
    struct pidref_stat process;
    struct stat st = {};
    uid_t author = 0;
    pid_t pid = path[0] ? read_pid(path, &st, &author, &f.removable) : 0;
    int r = pid > 0 ? pidref_read_stat(pid, &process) : pid;

    if (pid <= 0 || r < 0 || process.is_zombie)
        return end_probe(f, r);
    f.process = pidref_make(pid, process.start_ticks);
    f.writer = st.st_uid == 0 ? IDENTITY_WRITER_ROOT : IDENTITY_WRITER_USER;
    f.owner = tree_find_part(run_dir, pid) >= 0 ? PID_TRACKED : PID_FOREIGN;
    if (f.owner == PID_TRACKED || pid == 1 || pid == getpid())
        return f;
    r = identity_read(pid, &f.identity);
    if (!pidref_alive(f.process))
        return end_probe(f, 0);
    if (r < 0)
        return r == -ESRCH ? f : end_probe(f, r);
    const struct identities known = identity_load_known(run_dir, holder_identity);
    uint64_t younger_ms = sub_u64(clocks_wall_ms(), pidref_age_ms(f.process) + (uint64_t)st.st_mtime * 1000);

    for (size_t i = 0; i < known.count; i++)
        if (identity_has_program(&known.list[i]))
            compare(&f, &known.list[i]);
    compare_users(&f, author, run_as, run_dir);
    f.evidence.start_fits = younger_ms <= START_SLACK_MS;
    f.owner = younger_ms > CLOCK_STEP_MAX_MS ? PID_FOREIGN : pid_file_classify(f.evidence);
    return f;
}

/* ---------------------------------------------------------------- texts */

const char *pid_file_describe(const struct pid_file *f, char ret[PROBLEM_TEXT_SIZE])
{
    return identity_describe(pidref_pid(f->process), &f->identity, ret);
}

static const char *explain_doubt(struct pid_evidence e)
{
    if (!e.user_fits && !(e.is_root && e.same_arguments))
        return "its user does not fit";
    if (!e.file_fits)
        return "another user can write the pid file";
    if (!e.start_fits)
        return "it is younger than the pid file";
    return e.program == PID_PROGRAM_SAME ? "its arguments differ" : "its program is not proved";
}

void pid_file_explain(const struct pid_file *f, const char *path, struct problem *ret)
{
    if (f->error != 0)
        problem_set(ret, "%s: %s\ncorrect pid_file, or repair that file", path,
                    f->error == EBADMSG ? "it does not begin with a pid" : strerror(f->error));
    else
        problem_set(ret,
                    "process %d (%s, user %s) may be the controller, but %s\n"
                    "stop it if it is, else remove %s",
                    (int)pidref_pid(f->process), f->identity.name, f->identity.user,
                    explain_doubt(f->evidence), path);
}
