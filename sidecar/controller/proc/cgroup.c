#include "controller/proc/cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/proc/pids.h"
#include "util/cleanup.h"
#include "util/fsio.h"

/* The mount point of the cgroup2 file system: field 5 of the line whose type, after " - ", is cgroup2. */
int cgroup_find_mount_point(char ret[CGROUP_PATH_MAX])
{
    _cleanup_(fclosep) FILE *f = fopen("/proc/self/mountinfo", "re");
    char line[4096];

    if (!f)
        return -errno;
    while (fgets(line, sizeof line, f))
        if (strstr(line, " - cgroup2 ") && sscanf(line, "%*s %*s %*s %*s %1023s", ret) == 1)
            return 0;
    return -ENOENT;
}

int cgroup_of_pid(pid_t pid, char ret[CGROUP_PATH_MAX])
{
    char line[CGROUP_PATH_MAX], mount[CGROUP_PATH_MAX] = "";

    snprintf(line, sizeof line, pid == 0 ? "/proc/self/cgroup" : "/proc/%d/cgroup", (int)pid);
    _cleanup_(fclosep) FILE *f = fopen(line, "re");

    if (!f)
        return -errno;
    int r = cgroup_find_mount_point(mount);

    while (r == 0 && fgets(line, sizeof line, f)) {
        if (strncmp(line, "0::", 3) != 0)
            continue;
        line[strcspn(line, "\n")] = '\0';
        r = snprintf(ret, CGROUP_PATH_MAX, "%s%s", mount, strcmp(line + 3, "/") == 0 ? "" : line + 3);
        return r < CGROUP_PATH_MAX ? 0 : -ENAMETOOLONG;
    }
    return r < 0 ? r : -ENOENT;
}

static int make_writable_dir(const char *path)
{
    int r = fsio_mkdir_p(path, 0755);

    if (r < 0)
        return r;
    return access(FSIO_PATH(path, "cgroup.procs"), W_OK) < 0 ? -errno : 0;
}

int cgroup_create_base(const char *name, char ret_path[CGROUP_PATH_MAX])
{
    char own[CGROUP_PATH_MAX];
    int r = cgroup_of_pid(0, own);

    if (r < 0)
        return r;
    if (snprintf(ret_path, CGROUP_PATH_MAX, "%s/galera-lease/%s", own, name) >= CGROUP_PATH_MAX)
        return -ENAMETOOLONG;
    return make_writable_dir(ret_path);
}

int cgroup_create_slot(const char *base, const char *slot, char ret_path[CGROUP_PATH_MAX])
{
    if (snprintf(ret_path, CGROUP_PATH_MAX, "%s/%s", base, slot) >= CGROUP_PATH_MAX)
        return -ENAMETOOLONG;
    return make_writable_dir(ret_path);
}

/*
 * Some kernels kill a child of CLONE_INTO_CGROUP at once if cgroup.kill was ever used in that cgroup. So the
 * child writes a byte to a pipe, to prove that it runs.
 */
pid_t cgroup_fork(const char *path)
{
    _cleanup_(closep) int cgroup = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int ends[2];
    char byte = 0;

    if (cgroup < 0 || pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    struct clone_args args = {.flags = CLONE_INTO_CGROUP, .exit_signal = SIGCHLD, .cgroup = (unsigned)cgroup};
    pid_t pid = (pid_t)syscall(SYS_clone3, &args, sizeof args);

    if (pid < 0)
        pid = -errno;
    if (pid == 0 && write(ends[1], &byte, 1) != 1)
        _exit(1);
    close(ends[1]);
    if (pid > 0 && TEMP_FAILURE_RETRY(read(ends[0], &byte, 1)) == 0) {
        waitpid(pid, NULL, 0);
        pid = -ECHILD;
    }
    close(ends[0]);
    return pid;
}

/* A process can fork between the read and its SIGKILL, but not after. So read until no new one appears. */
static void kill_listed(const char *path)
{
    _cleanup_(pids_deinit) struct pids pids = {};
    size_t killed;

    do {
        killed = pids.count;
        pids_add_cgroup(&pids, path);
        for (size_t i = killed; i < pids.count; i++)
            kill(pids.list[i], SIGKILL);
    } while (pids.count > killed);
}

void cgroup_kill(const char *path)
{
    if (fsio_write_kernel_file(FSIO_PATH(path, "cgroup.kill"), "1") < 0)
        kill_listed(path);
}

bool cgroup_populated(const char *path)
{
    char text[256];
    int r = fsio_read(FSIO_PATH(path, "cgroup.events"), text, sizeof text, NULL);

    if (r < 0)
        return r != -ENOENT; /* what cannot be read is not known to be empty */
    return strstr(text, "populated 1") != NULL;
}

int cgroup_set_frozen(const char *path, bool frozen)
{
    return fsio_write_kernel_file(FSIO_PATH(path, "cgroup.freeze"), frozen ? "1" : "0");
}

static bool file_has(const char *path, const char *file, const char *part)
{
    char text[256];

    return fsio_read(FSIO_PATH(path, file), text, sizeof text, NULL) == 0 && strstr(text, part);
}

bool cgroup_freeze_is_set(const char *path)
{
    return file_has(path, "cgroup.freeze", "1");
}

bool cgroup_is_frozen(const char *path)
{
    return file_has(path, "cgroup.events", "frozen 1");
}

void cgroup_remove(const char *base)
{
    _cleanup_(closedirp) DIR *dir = opendir(base);

    for (const struct dirent *e; dir && (e = readdir(dir));)
        if (e->d_type == DT_DIR && e->d_name[0] != '.')
            rmdir(FSIO_PATH(base, e->d_name));
    rmdir(base);
}
