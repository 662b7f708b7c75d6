#include "controller/identity.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/proc/cgroup.h"
#include "controller/proc/pidref.h"
#include "controller/proc/pids.h"
#include "controller/proc/user.h"
#include "controller/process.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define YOUNG_MS    60000
#define UNREAD_FILE "-"
#define NO_PROGRAM  "?"
#define DELETED     " (deleted)" /* the kernel appends it after an upgrade */

/* ---------------------------------------------------------------- of a process */

static void make_word(char *text)
{
    for (; *text; text++)
        if (!isgraph((unsigned char)*text))
            *text = '_';
}

static uint32_t shorten(uint64_t hash)
{
    return (uint32_t)(hash % UINT32_MAX) + 1;
}

uint32_t identity_digest(const char *path)
{
    return shorten(hash_text(path));
}

static int read_link(pid_t pid, const char *name, char ret[PATH_MAX])
{
    ssize_t length = readlink(FORMAT(64, "/proc/%d/%s", (int)pid, name), ret, PATH_MAX - 1);

    if (length < 0)
        return -errno;
    ret[length] = '\0';
    if ((size_t)length > strlen(DELETED) && strcmp(ret + length - strlen(DELETED), DELETED) == 0)
        ret[(size_t)length - strlen(DELETED)] = '\0';
    return 0;
}

int identity_read_executable(pid_t pid, struct identity *ret)
{
    char path[PATH_MAX];
    int r = read_link(pid, "exe", path);

    ret->path = r < 0 ? 0 : identity_digest(path);
    snprintf(ret->file, sizeof ret->file, "%s", r < 0 ? UNREAD_FILE : basename(path));
    make_word(ret->file);
    return r;
}

uint32_t identity_read_directory(pid_t pid)
{
    char path[PATH_MAX];

    return read_link(pid, "cwd", path) < 0 ? 0 : identity_digest(path);
}

/* Only a regular file counts: a verb such as "run" is also the name of a directory in /. */
static bool names_relative_file(pid_t pid, const char *argument)
{
    const char *equals = argument[0] == '-' ? strchr(argument, '=') : NULL,
               *name = equals ? equals + 1 : argument;
    struct stat st;

    return !strchr("/-", name[0]) && stat(FORMAT(PATH_MAX, "/proc/%d/cwd/%s", (int)pid, name), &st) == 0 &&
           S_ISREG(st.st_mode);
}

/* The digest of the arguments has the directory of a first one that begins with "./". */
static uint32_t read_relevant_directory(pid_t pid)
{
    _cleanup_(fclosep) FILE *file = fopen(FORMAT(64, "/proc/%d/cmdline", (int)pid), "re");
    _cleanup_(freep) char *word = NULL;
    size_t size = 0;

    for (size_t i = 0; file && getdelim(&word, &size, '\0', file) > 0; i++)
        if (i > 0 && !(i == 1 && starts_with(word, "./")) && names_relative_file(pid, word))
            return identity_read_directory(pid);
    return 0; /* NOLINT(clang-analyzer-unix.Malloc): the analyzer does not know the cleanup attribute */
}

/*
 * The first argument of an interpreter is its script. Expands "./" to the working directory, so that "./appd"
 * and "/opt/app/appd" get the same digest.
 */
static uint64_t hash_first_argument(pid_t pid, const char *argument)
{
    char directory[PATH_MAX];
    uint64_t hash = HASH_INIT;

    if (starts_with(argument, "./") && read_link(pid, "cwd", directory) == 0) {
        hash = hash_bytes(hash, directory, strlen(directory));
        argument++;
    }
    return hash_bytes(hash, argument, strlen(argument) + 1);
}

/*
 * Argument 0 only says how the program was called, so it goes into the digest only if there is no other. That
 * is the case if the daemon has replaced its arguments with a title, which it pads with NULs or blanks.
 */
int identity_read_arguments(pid_t pid, struct identity *ret)
{
    _cleanup_(fclosep) FILE *file = fopen(FORMAT(64, "/proc/%d/cmdline", (int)pid), "re");
    char *word = NULL;
    size_t size = 0, count = 0;
    uint64_t hash = HASH_INIT;

    ret->arguments = 0;
    if (!file)
        return -errno;
    while (getdelim(&word, &size, '\0', file) > 0) {
        size_t length = strlen(word);

        while (length > 0 && word[length - 1] == ' ')
            word[--length] = '\0';
        if (length == 0)
            continue;
        hash = count == 0   ? hash_text(strchr(word, ' ') ? word : basename(word))
               : count == 1 ? hash_first_argument(pid, word)
                            : hash_bytes(hash, word, length + 1);
        count++;
    }
    int r = !feof(file) ? -errno : count == 0 ? -ENODATA : 0;

    free(word);
    ret->arguments = r < 0 ? 0 : shorten(hash);
    return r;
}

int identity_read(pid_t pid, struct identity *ret)
{
    char status[1024] = "";
    int leader, r = fsio_read(FORMAT(64, "/proc/%d/status", (int)pid), status, sizeof status, NULL);

    *ret = (struct identity){};
    if (r < 0 && r != -EFBIG)
        return r;
    status[sizeof status - 1] = '\0';
    const char *tgid = strstr(status, "\nTgid:"), *uid = strstr(status, "\nUid:");

    if (!tgid || !uid || sscanf(status, "Name: %19[^\n]", ret->name) != 1 ||
        sscanf(tgid, " Tgid: %d", &leader) != 1 || sscanf(uid, " Uid: %u", &ret->uid) != 1)
        return -EIO;
    if (leader != pid)
        return -ESRCH;
    user_format(ret->uid, ret->user, sizeof ret->user);
    make_word(ret->user);
    make_word(ret->name);
    identity_read_executable(pid, ret); /* a part that cannot be read stays unknown */
    identity_read_arguments(pid, ret);
    return 0;
}

/* ---------------------------------------------------------------- as a record */

void identity_format(const struct identity *id, char ret[IDENTITY_TEXT_SIZE])
{
    snprintf(ret, IDENTITY_TEXT_SIZE, "%.54s %s %.54s %08" PRIx32 " %08" PRIx32 " %d%s", id->user, id->name,
             id->file, id->path, id->arguments, (int)id->writer,
             id->directory ? FORMAT(10, " %08" PRIx32, id->directory) : "");
}

bool identity_parse(const char *text, struct identity *ret)
{
    unsigned writer = IDENTITY_WRITER_UNKNOWN;
    char file[64] = ""; /* as long as version 0.6.0 writes it */

    *ret = (struct identity){};
    int words = sscanf(text, "%63s %19s %63s %8" SCNx32 " %8" SCNx32 " %1u %8" SCNx32, ret->user, ret->name,
                       file, &ret->path, &ret->arguments, &writer, &ret->directory);

    snprintf(ret->file, sizeof ret->file, "%.54s", file);

    if (writer <= IDENTITY_WRITER_USER)
        ret->writer = (enum identity_writer)writer;
    return words >= 3;
}

static const char *load(const char *run_dir, const char *name, char ret[IDENTITY_TEXT_SIZE])
{
    return fsio_read(FSIO_PATH(run_dir, name), ret, IDENTITY_TEXT_SIZE, NULL) == 0 ? ret : "";
}

struct identities identity_load_known(const char *run_dir, const char *holder_text)
{
    char own[IDENTITY_TEXT_SIZE], holder[IDENTITY_TEXT_SIZE];
    const char *const texts[] = {load(run_dir, RUN_IDENTITY, own), load(run_dir, RUN_HOLDER_IDENTITY, holder),
                                 holder_text};
    struct identities known = {};

    for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
        if (identity_parse(texts[i], &known.list[known.count]))
            known.count++;
    return known;
}

bool identity_has_program(const struct identity *id)
{
    return strcmp(id->file, NO_PROGRAM) != 0;
}

void identity_record(const char *run_dir, uint64_t process, uint64_t age_ms, enum identity_writer writer)
{
    char text[IDENTITY_TEXT_SIZE], known[IDENTITY_TEXT_SIZE];
    const char *own = load(run_dir, RUN_IDENTITY, known);
    struct identity id;

    if (age_ms >= YOUNG_MS && identity_parse(own, &id) && id.arguments != 0)
        return;
    if (age_ms < IDENTITY_MIN_AGE_MS && identity_load_known(run_dir, "").count > 0)
        return;
    /* A process has no arguments during exec() and exit(). */
    if (identity_read(pidref_pid(process), &id) < 0 || id.arguments == 0 || !pidref_alive(process))
        return;
    id.writer = writer;
    id.directory = read_relevant_directory(pidref_pid(process));
    if (age_ms < IDENTITY_MIN_AGE_MS) {
        id.path = id.arguments = id.directory = 0;
        strcpy(id.file, NO_PROGRAM);
    }
    identity_format(&id, text);
    if (strcmp(text, own) != 0) /* if this fails, the next check tries again */
        fsio_replace_printf(FSIO_PATH(run_dir, RUN_IDENTITY), 0644, "%s", text);
}

/* A lease that only chooses a host runs `sleep infinity`. Other programs run that, too, and do no harm. */
void identity_record_command(const char *run_dir)
{
    _cleanup_(pids_deinit) struct pids children = {};
    uint64_t process = process_read_main(run_dir);
    struct identity id;

    if (identity_read_executable(pidref_pid(process), &id) == 0 && strcmp(id.file, PROCESS_PROGRAM) == 0) {
        pids_add_children(&children, pidref_pid(process)); /* of the recycler, the oldest first */
        process = children.count > 0 ? pidref_from_pid(children.list[0]) : 0;
        identity_read_executable(pidref_pid(process), &id);
    }
    if (strcmp(id.file, "sleep") != 0 && pidref_alive(process))
        identity_record(run_dir, process, pidref_age_ms(process), IDENTITY_WRITER_UNKNOWN);
}

/* ---------------------------------------------------------------- for messages */

/*
 * Says what has started @pid. Looks at the cgroup first: a daemon detaches from its parent, but stays in the
 * cgroup of the unit or login that started it.
 */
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
    else if (pidref_read_stat(pid, &stat) == 0 && stat.parent > 1 && identity_read(stat.parent, &parent) == 0)
        snprintf(ret, size, ", a child of process %d (%s)", (int)stat.parent, parent.name);
}

const char *identity_describe(pid_t pid, const struct identity *id, char ret[PROBLEM_TEXT_SIZE])
{
    char origin[160] = "";

    describe_origin(pid, origin, sizeof origin);
    return format_text(ret, PROBLEM_TEXT_SIZE, "process %d (%s, user %s)%s", (int)pid, id->name, id->user,
                       origin);
}
