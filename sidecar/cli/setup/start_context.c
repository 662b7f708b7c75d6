#include "cli/setup/start_context.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/proc/user.h"
#include "util/cleanup.h"
#include "util/executable.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/problem.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define LIMITS_COLUMN   26 /* of the values in /proc/PID/limits */
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-%"
#define WARNING         "galera-lease: warning: "

/* Variables that only describe a terminal, a shell or a unit. Their loss gets no warning. */
#define HARMLESS_VARIABLES                                                                                   \
    "_ BASH_FUNC_* COLORTERM EDITOR GALERA_LEASE_* HIST*SIZE HISTCONTROL HUSHLOGIN INVOCATION_ID "           \
    "JOURNAL_STREAM LESS* LS_COLORS MAIL MAILTO MEMORY_PRESSURE_* MOTD_SHOWN OLDPWD PAGER PS1 PWD SHELL "    \
    "SHLVL SSH_CLIENT SSH_CONNECTION SSH_TTY STY SUDO_* SYSTEMD_EXEC_PID TERM TMUX* XDG_SESSION_*"

#define LIMIT(name) [RLIMIT_##name] = "Limit" #name

static const char *const limit_names[RLIM_NLIMITS] = {
    LIMIT(AS),      LIMIT(CORE),     LIMIT(CPU),        LIMIT(DATA),   LIMIT(FSIZE),
    LIMIT(MEMLOCK), LIMIT(MSGQUEUE), LIMIT(NICE),       LIMIT(NOFILE), LIMIT(NPROC),
    LIMIT(RTPRIO),  LIMIT(RTTIME),   LIMIT(SIGPENDING), LIMIT(STACK)};

/* ---------------------------------------------------------------- reading */

/* Returns the length. Unlike fsio_read(), a failure does not make the verb refuse. */
static ssize_t read_proc(pid_t pid, const char *name, char *buf, size_t size)
{
    _cleanup_(fclosep) FILE *f = fopen(FORMAT(64, "/proc/%d/%s", (int)pid, name), "re");

    if (!f)
        return -errno;
    size_t length = fread(buf, 1, size - 1, f);

    buf[length] = '\0';
    return ferror(f) ? -EIO : (ssize_t)length;
}

/* What follows @label at the start of a line. NULL: there is no such line. */
static const char *find_line(const char *text, const char *label)
{
    for (const char *at = text; (at = strstr(at, label)); at++)
        if (at == text || at[-1] == '\n')
            return at + strlen(label);
    return NULL;
}

static rlim_t parse_limit(const char *text)
{
    return starts_with(text, "unlimited") || starts_with(text, "infinity") ? RLIM_INFINITY
                                                                           : strtoull(text, NULL, 10);
}

/* Parses /proc/PID/limits. prlimit() would need a capability that root often lacks in a container. */
static bool parse_limits(char *text, struct rlimit ret[RLIM_NLIMITS])
{
    char soft[32], hard[32];

    strsep(&text, "\n"); /* the heading */
    for (int i = 0; i < RLIM_NLIMITS; i++) {
        const char *line = strsep(&text, "\n");

        if (!line || strlen(line) < LIMITS_COLUMN ||
            sscanf(line + LIMITS_COLUMN, "%31s %31s", soft, hard) != 2)
            return false;
        ret[i] = (struct rlimit){parse_limit(soft), parse_limit(hard)};
    }
    return true;
}

/*
 * A daemon can overwrite its environment with its process title. The remains of a value could then look like
 * a name, which we would print. So one malformed entry makes the whole environment unusable.
 */
static bool is_whole_environment(const char *text, size_t length)
{
    for (const char *entry = text; entry < text + length; entry += strlen(entry) + 1)
        if (entry[strspn(entry, NAME_CHARACTERS)] != '=')
            return false;
    return length < START_CONTEXT_ENVIRONMENT_SIZE - 2;
}

int start_context_read(pid_t pid, struct start_context *ret)
{
    char status[1024] = "", limits[4096] = "";

    memset(ret, 0, sizeof *ret);
    ssize_t length = read_proc(pid, "environ", ret->environment, sizeof ret->environment - 1);

    if (length < 0)
        return (int)length;
    if (readlink(FORMAT(64, "/proc/%d/cwd", (int)pid), ret->directory, sizeof ret->directory - 1) < 0)
        return -errno;
    read_proc(pid, "status", status, sizeof status);
    read_proc(pid, "limits", limits, sizeof limits);
    if (sscanf(find_line(status, "Umask:") ?: "", "%o", &ret->umask) != 1 ||
        sscanf(find_line(status, "Uid:") ?: "", "%u", &ret->uid) != 1 || !parse_limits(limits, ret->limits))
        return -EIO;
    ret->has_environment = is_whole_environment(ret->environment, (size_t)length);
    if (!ret->has_environment)
        memset(ret->environment, 0, sizeof ret->environment);
    START_CONTEXT_FOREACH (entry, ret)
        if (starts_with(entry, "PWD=/")) /* prefer PWD: most daemons change directory after their start */
            snprintf(ret->directory, sizeof ret->directory, "%s", entry + strlen("PWD="));
    return 0;
}

/* ---------------------------------------------------------------- differences */

static bool has_other_directory(const char *path)
{
    for (size_t length; *(path += strspn(path, ":")); path += length) {
        length = strcspn(path, ":");
        if (!strstr(":" EXECUTABLE_PATH ":/usr/games:/usr/local/games:",
                    FORMAT(PATH_MAX, ":%.*s:", (int)length, path)))
            return true;
    }
    return false;
}

/* Will the scripts get another value? This mirrors what controller/hook/hook.c and user_become() set. */
static bool variable_differs(const char *name, const char *value, const struct user *user)
{
    WORDLIST_FOREACH (pattern, HARMLESS_VARIABLES)
        if (fnmatch(pattern.word, name, 0) == 0)
            return false;
    if (strcmp(name, "PATH") == 0)
        return has_other_directory(value);
    if (strcmp(name, "LANG") == 0)
        return strcmp(value, "C.UTF-8") != 0;
    if (strcmp(name, "HOME") == 0)
        return strcmp(value, user->home) != 0;
    return !wordlist_has("USER LOGNAME", name) || strcmp(value, user->name) != 0;
}

static bool compare_environment(const struct start_context *x, const struct config *c, FILE *out)
{
    struct user user = {};
    unsigned count = 0;

    if (c->scripts.run_as[0])
        user_find(c->scripts.run_as, &user);
    START_CONTEXT_FOREACH (entry, x) {
        size_t length = strcspn(entry, "=");
        const char *name = FORMAT(WORDLIST_WORD_SIZE, "%.*s", (int)length, entry);

        if (variable_differs(name, entry + length + 1, &user))
            fprintf(out, "%s%s",
                    count++ ? ", "
                            : WARNING
                        "your scripts will not inherit these variables of the controller's environment: ",
                    name);
    }
    if (!x->has_environment)
        fputs(WARNING "the controller's environment cannot be read. Your scripts will get none of a login",
              out);
    else if (count == 0)
        return false;
    fputc('\n', out);
    problem_print_remedy(out,
                         "let the start and the stop set what they need, if they do not yet. For a profile, "
                         "begin both with: . ~%s/.profile;",
                         user.name[0] ? "" : "root");
    return true;
}

static bool compare_directory(const struct start_context *x, FILE *out)
{
    if (strcmp(x->directory, "/") == 0)
        return false;
    problem_print(out,
                  WARNING "the controller was started in the directory %s, but your scripts will begin in /\n"
                          "if they use a relative path, such as ./daemon, begin them with: cd %s &&",
                  SHELL_PATH(x->directory), SHELL_PATH(x->directory));
    return true;
}

static bool compare_umask(const struct start_context *x, mode_t next, FILE *out)
{
    if (x->umask == next)
        return false;
    problem_print(out,
                  WARNING "the controller has the umask %04o, but your scripts will get %04o\n"
                          "unless it sets that itself, begin its start with: umask %04o;",
                  x->umask, next, x->umask);
    return true;
}

#define LIMIT_TEXT(limit)                                                                                    \
    ((limit) == RLIM_INFINITY ? "infinity" : FORMAT(24, "%llu", (unsigned long long)(limit)))

/* Only the soft limit has an effect, and a higher one does no harm. */
static bool compare_limit(const char *name, struct rlimit old, const char *service, const char *lease,
                          FILE *out)
{
    const char *next = find_line(service, FORMAT(32, "%sSoft=", name));

    if (next && parse_limit(next) >= old.rlim_cur)
        return false;
    problem_print(out,
                  WARNING "the controller has %s=%s, but your scripts will get %s\n"
                          "unless it raises that itself, add %s=%s:%s below [Service] on each host: "
                          "systemctl edit galera-lease@%s",
                  name, LIMIT_TEXT(old.rlim_cur), next ? LIMIT_TEXT(parse_limit(next)) : "an unknown limit",
                  name, LIMIT_TEXT(old.rlim_cur), LIMIT_TEXT(old.rlim_max), lease);
    return true;
}

unsigned start_context_compare(const struct start_context *x, const struct config *c, const char *service,
                               FILE *out)
{
    unsigned count = compare_environment(x, c, out);
    mode_t mask;

    count += compare_directory(x, out);
    if (sscanf(find_line(service, "UMask=") ?: "", "%o", &mask) != 1) {
        problem_print(out,
                      WARNING "it is unknown which umask and limits your scripts will get\n"
                              "compare the controller's with: systemctl show galera-lease@%s",
                      c->name);
        return count + 1;
    }
    count += compare_umask(x, mask, out);
    for (int i = 0; i < RLIM_NLIMITS; i++)
        if (limit_names[i])
            count += compare_limit(limit_names[i], x->limits[i], service, c->name, out);
    return count;
}

/* ---------------------------------------------------------------- the record */

void start_context_forget(const char *run_dir)
{
    unlink(FSIO_PATH(run_dir, RUN_START_CONTEXT));
}

int start_context_save(const char *run_dir, const struct start_context *x)
{
    start_context_forget(run_dir);
    _cleanup_(closep) int fd =
        open(FSIO_PATH(run_dir, RUN_START_CONTEXT), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    return fd < 0 ? -errno : fsio_write_all(fd, (const char *)x, sizeof *x);
}

/* Accepts only a record that we own: with User=, another user can write to run_dir. */
bool start_context_load(const char *run_dir, uid_t uid, struct start_context *ret)
{
    _cleanup_(closep) int fd =
        open(FSIO_PATH(run_dir, RUN_START_CONTEXT), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat st;

    return fd >= 0 && fstat(fd, &st) == 0 && st.st_uid == geteuid() && st.st_size == sizeof *ret &&
           read(fd, ret, sizeof *ret) == sizeof *ret && ret->uid == uid;
}
