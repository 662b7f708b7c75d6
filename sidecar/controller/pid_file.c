#include "controller/pid_file.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "proc/cgroup.h"
#include "proc/pidref.h"
#include "proc/tree.h"
#include "proc/user.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/wordlist.h"

#define BLANKS            " \t\r\n"
#define START_SLACK_MS    2000 /* some file systems store only seconds */
#define EXEC_MS           1000 /* a shell writes the file before its child has become the program */
#define CLOCK_STEP_MAX_MS (UINT64_C(24) * 3600 * 1000)
#define STEM_LENGTH       3 /* an upgrade may change the version in a name */
#define YOUNG_MS          60000
#define UNREAD_FILE       "-"

/* ---------------------------------------------------------------- identities */

struct identity {
    char user[64], name[20], file[64];
    uid_t uid;
};

static void make_word(char *text)
{
    for (; *text; text++)
        if (!isgraph((unsigned char)*text))
            *text = '_';
}

/* -ESRCH also for a thread, because threads and processes share their numbers. */
static int read_identity(pid_t pid, struct identity *ret)
{
    char status[1024] = "", file[PATH_MAX] = UNREAD_FILE;
    int leader, r = fsio_read(FORMAT(64, "/proc/%d/status", (int)pid), status, sizeof status, NULL);

    if (r < 0 && r != -EFBIG)
        return r;
    status[sizeof status - 1] = '\0';
    const char *tgid = strstr(status, "\nTgid:"), *uid = strstr(status, "\nUid:");

    if (!tgid || !uid || sscanf(status, "Name: %19[^\n]", ret->name) != 1 ||
        sscanf(tgid, " Tgid: %d", &leader) != 1 || sscanf(uid, " Uid: %u", &ret->uid) != 1)
        return -EIO;
    if (readlink(FORMAT(64, "/proc/%d/exe", (int)pid), file, sizeof file - 1) > 0)
        *strchrnul(basename(file), ' ') = '\0'; /* " (deleted)", after an upgrade */
    snprintf(ret->file, sizeof ret->file, "%s", basename(file));
    user_format(ret->uid, ret->user, sizeof ret->user);
    make_word(ret->user);
    make_word(ret->name);
    make_word(ret->file);
    return leader == pid ? 0 : -ESRCH;
}

static void format_identity(const struct identity *id, char ret[PID_FILE_IDENTITY_SIZE])
{
    snprintf(ret, PID_FILE_IDENTITY_SIZE, "%s %s %s", id->user, id->name, id->file);
}

static bool parse_identity(const char *text, struct identity *ret)
{
    return sscanf(text, "%63s %19s %63s", ret->user, ret->name, ret->file) == 3;
}

static const char *load_identity(const char *run_dir, const char *name, char ret[PID_FILE_IDENTITY_SIZE])
{
    return fsio_read(FSIO_PATH(run_dir, name), ret, PID_FILE_IDENTITY_SIZE, NULL) == 0 ? ret : "";
}

static uint64_t age_ms(uint64_t process)
{
    return sub_u64(clocks_boot_ns() / NS_PER_MS,
                   pidref_start_ticks(process) * 1000 / (uint64_t)sysconf(_SC_CLK_TCK));
}

void pid_file_learn(const char *run_dir, uint64_t process)
{
    char text[PID_FILE_IDENTITY_SIZE], known[PID_FILE_IDENTITY_SIZE];
    struct identity id;

    if (read_identity(pidref_pid(process), &id) < 0 || !pidref_alive(process))
        return;
    format_identity(&id, text);
    /* If this fails, a copy is only probable. */
    if (strcmp(text, load_identity(run_dir, PID_FILE_OWN_IDENTITY, known)) != 0)
        fsio_replace_printf(FSIO_PATH(run_dir, PID_FILE_OWN_IDENTITY), 0644, "%s", text);
}

void pid_file_learn_if_young(const char *run_dir, uint64_t process)
{
    if (age_ms(process) < YOUNG_MS)
        pid_file_learn(run_dir, process);
}

/* ---------------------------------------------------------------- the verdict */

/* A step of the wall clock makes a process seem younger. So that alone does not outweigh its program. */
enum pid_owner pid_file_judge(struct pid_evidence e)
{
    if (e.program == PID_PROGRAM_OTHER)
        return PID_FOREIGN;
    if (!e.start_fits)
        return e.program != PID_PROGRAM_SIMILAR && e.user_fits ? PID_UNKNOWN : PID_FOREIGN;
    if (e.program == PID_PROGRAM_SAME)
        return e.user_fits ? PID_COPY : PID_PROBABLE;
    return e.program == PID_PROGRAM_UNKNOWN && e.user_fits ? PID_PROBABLE : PID_UNKNOWN;
}

/* The identity that fits best counts. */
static void compare(const struct identity *id, const char *known_text, struct pid_file *f)
{
    struct identity known;

    if (!parse_identity(known_text, &known))
        return;
    bool similar = strcmp(id->file, known.file) == 0 || strncmp(id->name, known.name, STEM_LENGTH) == 0 ||
                   wordlist_has("bash busybox dash", id->file) || age_ms(f->process) < EXEC_MS;
    enum pid_program program = strcmp(id->name, known.name) == 0 ? PID_PROGRAM_SAME
                               : similar                         ? PID_PROGRAM_SIMILAR
                                                                 : PID_PROGRAM_OTHER;

    if (program <= f->evidence.program)
        return;
    f->evidence.program = program;
    f->evidence.user_fits = strcmp(id->user, known.user) == 0;
}

/* Returns the pid, 0 if the file has none, or a negative errno. A power cut can leave it empty, or zeroed. */
static pid_t read_pid(const char *path, struct stat *ret_stat, bool *ret_removable)
{
    char text[64] = "", *end;
    _cleanup_(closep) int found = open(path, O_PATH | O_CLOEXEC);

    if (found < 0 || fstat(found, ret_stat) < 0)
        return errno == ENOENT ? 0 : -errno;
    if (!S_ISREG(ret_stat->st_mode))
        return -EBADMSG;
    _cleanup_(closep) int fd = fsio_reopen_read_only(found);

    if (fd < 0 || read(fd, text, sizeof text - 1) < 0 || fstat(fd, ret_stat) < 0)
        return fd < 0 ? fd : -errno;
    long pid = strtol(text, &end, 10);

    *ret_removable = !end[strspn(end, BLANKS)] && ret_stat->st_size < (off_t)sizeof text;
    if (pid < 0 || pid >= 1L << PIDREF_PID_BITS || !strchr(BLANKS, *end) || (pid == 0 && !*ret_removable))
        return -EBADMSG;
    return (pid_t)pid;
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
    char known[PID_FILE_IDENTITY_SIZE];
    struct pid_file f = {.evidence.user_fits = true};
    struct pidref_stat process;
    struct identity id;
    struct stat st = {0};
    struct user user;
    pid_t pid = read_pid(path, &st, &f.removable);
    int r = pid > 0 ? pidref_read_stat(pid, &process) : pid;

    if (pid <= 0 || r < 0 || process.is_zombie)
        return end_probe(f, r);
    f.process = pidref_make(pid, process.start_ticks);
    f.owner = tree_find_part(run_dir, pid) >= 0 ? PID_TRACKED : PID_FOREIGN;
    if (f.owner == PID_TRACKED || pid == 1 || pid == getpid())
        return f;
    r = read_identity(pid, &id);
    if (!pidref_alive(f.process))
        return end_probe(f, 0);
    if (r < 0)
        return r == -ESRCH ? f : end_probe(f, r);
    format_identity(&id, f.identity);
    compare(&id, load_identity(run_dir, PID_FILE_OWN_IDENTITY, known), &f);
    compare(&id, load_identity(run_dir, PID_FILE_HOLDER_IDENTITY, known), &f);
    compare(&id, holder_identity, &f);
    if (run_as[0] && strcmp(run_as, "root") != 0)
        f.evidence.user_fits = user_load(run_dir, run_as, &user) == 0 && user.uid == id.uid;
    /* The file's owner must not make us kill what it could not kill itself. */
    f.evidence.user_fits = f.evidence.user_fits && (st.st_uid == 0 || st.st_uid == id.uid);
    uint64_t younger_ms = sub_u64(clocks_wall_ms(), age_ms(f.process) + (uint64_t)st.st_mtime * 1000);

    f.evidence.start_fits = younger_ms <= START_SLACK_MS;
    f.owner = younger_ms > CLOCK_STEP_MAX_MS ? PID_FOREIGN : pid_file_judge(f.evidence);
    return f;
}

/* ---------------------------------------------------------------- texts */

/* A daemon leaves its parent, but stays in the cgroup of what has started it. */
static void describe_origin(pid_t pid, char *ret, size_t size)
{
    char cgroup[CGROUP_PATH_MAX] = "";
    struct pidref_stat stat;
    struct identity parent;
    const char *unit = cgroup_of_pid(pid, cgroup) == 0 ? basename(cgroup) : "", *type = strrchr(unit, '.');

    if (type && strcmp(type, ".service") == 0)
        snprintf(ret, size, ", started by the unit %s", unit);
    else if (starts_with(unit, "session-"))
        snprintf(ret, size, ", started in a login (%s)", unit);
    else if (pidref_read_stat(pid, &stat) == 0 && stat.parent > 1 && read_identity(stat.parent, &parent) == 0)
        snprintf(ret, size, ", a child of process %d (%s)", (int)stat.parent, parent.name);
}

const char *pid_file_describe(const struct pid_file *f, char ret[PROBLEM_TEXT_SIZE])
{
    struct identity id = {0};
    char origin[160] = "";

    parse_identity(f->identity, &id);
    describe_origin(pidref_pid(f->process), origin, sizeof origin);
    return format_text(ret, PROBLEM_TEXT_SIZE, "process %d (%s, user %s)%s", (int)pidref_pid(f->process),
                       id.name, id.user, origin);
}

void pid_file_explain(const struct pid_file *f, const char *path, struct problem *ret)
{
    struct identity id = {0};

    if (f->error != 0) {
        problem_set(ret, "%s: %s\ncorrect pid_file, or repair that file", path,
                    f->error == EBADMSG ? "it does not begin with a pid" : strerror(f->error));
        return;
    }
    parse_identity(f->identity, &id);
    problem_set(ret,
                "process %d (%s, user %s) may be the controller, but %s\n"
                "stop it if it is, else remove %s",
                (int)pidref_pid(f->process), id.name, id.user,
                !f->evidence.user_fits    ? "its user, or the pid file's, does not fit"
                : !f->evidence.start_fits ? "it is younger than the pid file"
                                          : "its program is not proved",
                path);
}
