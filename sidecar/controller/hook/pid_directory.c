#include "controller/hook/pid_directory.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controller/pid_file.h"
#include "controller/proc/user.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"

#define OWNER_FILE "pid-dir-owner" /* in state_dir: "UID GID DIRECTORY" */
#define OWNER_SIZE 320

static bool is_directly_in_run(const char *directory)
{
    const char *name = directory + (starts_with(directory, "/var/") ? strlen("/var") : 0);

    return starts_with(name, "/run/") && strchr(name + strlen("/run/"), '/') == strrchr(name, '/');
}

static bool runs_as_user(const char *run_as)
{
    return run_as && run_as[0] && strcmp(run_as, "root") != 0;
}

/* The user that the configuration names; "": none. */
static const char *configured_owner(const struct hook_scripts *s)
{
    return !s->pid_dir_owner[0] && runs_as_user(s->run_as) ? s->run_as : s->pid_dir_owner;
}

static void keep_owner(const char *state_dir, const char *directory, const struct stat *st)
{
    const char *path = FSIO_PATH(state_dir, OWNER_FILE);
    const char *text = FORMAT(OWNER_SIZE, "%u %u %s", st->st_uid, st->st_gid, directory);
    char kept[OWNER_SIZE];

    if (fsio_read(path, kept, sizeof kept, NULL) < 0 || strcmp(kept, text) != 0)
        fsio_replace(path, text, strlen(text), 0600, true); /* after a failure, the next call tries again */
}

/* A number that no user has gets the group with the same number, as useradd would give it. */
static int find_number(uid_t uid, struct user *ret)
{
    char buffer[4096];
    struct passwd entry, *found = NULL;
    int error = getpwuid_r(uid, &entry, buffer, sizeof buffer, &found);

    ret->uid = uid;
    ret->gid = found ? entry.pw_gid : uid;
    return -error;
}

/* -ENODATA: nothing names the owner. After another error there may be one, so root must not replace it. */
static int find_owner(const struct hook_scripts *s, const char *state_dir, const char *directory,
                      struct user *ret)
{
    const char *name = configured_owner(s);
    char kept[OWNER_SIZE];
    uint64_t number;
    uid_t uid;
    gid_t gid;
    int length = 0;

    if (parse_u64(name, &number) == 0 && number < (uid_t)-1)
        return find_number((uid_t)number, ret);
    if (name[0])
        return user_find(name, ret);
    int r = fsio_read(FSIO_PATH(state_dir, OWNER_FILE), kept, sizeof kept, NULL);

    if (r < 0)
        return r == -ENOENT ? -ENODATA : r;
    if (sscanf(kept, "%u %u %n", &uid, &gid, &length) != 2 || strcmp(kept + length, directory) != 0)
        return -ENODATA;
    ret->uid = uid;
    ret->gid = gid;
    return 0;
}

bool pid_directory_is_ours(const char *pid_file)
{
    return is_directly_in_run(PID_FILE_DIRECTORY(pid_file)) && geteuid() == 0;
}

bool pid_directory_provide(const struct hook_scripts *s, const char *state_dir, bool start)
{
    const char *directory = PID_FILE_DIRECTORY(s->pid_file);
    struct user user = {};
    struct stat st;

    if (!pid_directory_is_ours(s->pid_file))
        return true;
    if (stat(directory, &st) == 0) {
        if (!configured_owner(s)[0] && !start)
            keep_owner(state_dir, directory, &st);
        return true;
    }
    int r = find_owner(s, state_dir, directory, &user);

    if ((r == 0 || (r == -ENODATA && start)) && mkdir(directory, 0755) == 0 &&
        (chmod(directory, 0755) < 0 || lchown(directory, user.uid, user.gid) < 0))
        rmdir(directory);
    return r == 0;
}

void pid_directory_choose_owner(const char *pid_file, const char *run_as, char *ret, size_t size)
{
    struct stat st;

    if (pid_file[0] && !runs_as_user(run_as) && is_directly_in_run(PID_FILE_DIRECTORY(pid_file)))
        user_format(stat(PID_FILE_DIRECTORY(pid_file), &st) == 0 ? st.st_uid : 0, ret, size);
}
