#include "controller/proc/pids.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <signal.h>

#include "util/cleanup.h"
#include "util/fsio.h"

void pids_deinit(struct pids *pids)
{
    free(pids->list);
    *pids = (struct pids){};
}

bool pids_contain(const struct pids *pids, pid_t pid)
{
    for (size_t i = 0; i < pids->count; i++)
        if (pids->list[i] == pid)
            return true;
    return false;
}

void pids_add(struct pids *pids, pid_t pid)
{
    /* A cgroup lists a process of another namespace as 0. */
    if (pid <= 1 || pid == pids->excluded_pid || (pids->count == PIDS_MAX && !pids->signal_on_add) ||
        pids_contain(pids, pid))
        return;
    if (pids->signal_on_add)
        kill(pid, pids->signal_on_add);
    if (!pids->list)
        pids->list = malloc(PIDS_MAX * sizeof *pids->list);
    if (!pids->list)
        pids->incomplete = true;
    else if (pids->count < PIDS_MAX)
        pids->list[pids->count++] = pid;
}

void pids_add_file(struct pids *pids, const char *path)
{
    _cleanup_(fclosep) FILE *f = fopen(path, "re");
    int pid;

    if (!f && errno != ENOENT)
        pids->incomplete = true;
    while (f && fscanf(f, "%9d", &pid) == 1)
        pids_add(pids, pid);
}

void pids_add_cgroup(struct pids *pids, const char *cgroup)
{
    FTS *tree = fts_open((char *[]){(char *)cgroup, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, NULL);

    if (!tree) {
        pids->incomplete = true;
        return;
    }
    for (const FTSENT *e; (e = fts_read(tree));)
        if (e->fts_info == FTS_D)
            pids_add_file(pids, FSIO_PATH(e->fts_path, "cgroup.procs"));
    fts_close(tree);
}

void pids_add_children(struct pids *pids, pid_t parent)
{
    char path[96];

    snprintf(path, sizeof path, "/proc/%d/task", (int)parent);
    _cleanup_(closedirp) DIR *threads = opendir(path);

    for (const struct dirent *e; threads && (e = readdir(threads));)
        if (e->d_name[0] != '.') {
            snprintf(path, sizeof path, "/proc/%d/task/%.20s/children", (int)parent, e->d_name);
            pids_add_file(pids, path);
        }
}

void pids_signal(const struct pids *pids, int signal)
{
    for (size_t i = 0; i < pids->count; i++)
        kill(pids->list[i], signal);
}
