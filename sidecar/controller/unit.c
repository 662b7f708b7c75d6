#include "controller/unit.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proc/cgroup.h"
#include "util/fsio.h"

bool unit_cgroup(const char *run_dir, char *ret_path, unsigned size)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/" UNIT_RECORD, run_dir);
    if (fsio_read(path, ret_path, size, NULL) < 0)
        return false;
    ret_path[strcspn(ret_path, "\n")] = '\0';
    return ret_path[0] == '/';
}

void unit_kill(const char *run_dir)
{
    char path[PATH_MAX], cgroup[CGROUP_PATH_MAX];

    snprintf(path, sizeof path, "%s/" UNIT_GATE, run_dir);
    unlink(path);
    if (unit_cgroup(run_dir, cgroup, sizeof cgroup))
        cgroup_kill(cgroup);
}

bool unit_lives(const char *run_dir)
{
    char cgroup[CGROUP_PATH_MAX];

    return unit_cgroup(run_dir, cgroup, sizeof cgroup) && cgroup_populated(cgroup);
}

enum controller_state unit_probe(const char *run_dir)
{
    return unit_lives(run_dir) ? CONTROLLER_RUNNING : CONTROLLER_STOPPED;
}

bool unit_known_running(const char *run_dir)
{
    return unit_lives(run_dir);
}

bool unit_known_stopped(const char *run_dir)
{
    char path[PATH_MAX], cgroup[CGROUP_PATH_MAX];

    snprintf(path, sizeof path, "%s/unit.remains", run_dir);
    return unit_cgroup(run_dir, cgroup, sizeof cgroup) && !cgroup_populated(cgroup) && access(path, F_OK) < 0;
}
