#include "controller/systemd/main_process.h"

#include <glob.h>
#include <sys/stat.h>
#include <time.h>

#include "controller/proc/pidref.h"
#include "controller/proc/pids.h"
#include "util/cleanup.h"
#include "util/clocks.h"

#define LAUNCHER_AGE_MAX_S 30 /* a younger process may still be the daemon's launcher */

static bool may_be_launcher(uint64_t process)
{
    return pidref_start_ticks(process) / (uint64_t)sysconf(_SC_CLK_TCK) + LAUNCHER_AGE_MAX_S >
           clocks_boot_ns() / NS_PER_S;
}

static void add_root_processes(struct pids *roots, const char *cgroup)
{
    _cleanup_(pids_deinit) struct pids all = {0};
    _cleanup_(pids_deinit) struct pids children = {0};

    pids_add_cgroup(&all, cgroup);
    for (size_t i = 0; i < all.count; i++)
        pids_add_children(&children, all.list[i]);
    for (size_t i = 0; i < all.count; i++)
        if (!pids_contain(&children, all.list[i]))
            pids_add(roots, all.list[i]);
}

static void add_pids_from_files(struct pids *named, time_t written_since)
{
    _cleanup_(globfree) glob_t files = {0};
    struct stat st;

    glob("/run/{,*/}*.pid", GLOB_BRACE | GLOB_NOSORT, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++)
        if (lstat(files.gl_pathv[i], &st) == 0 && S_ISREG(st.st_mode) && st.st_mtime >= written_since)
            pids_add_file(named, files.gl_pathv[i]);
}

uint64_t main_process_guess(const char *cgroup)
{
    _cleanup_(pids_deinit) struct pids roots = {0};
    _cleanup_(pids_deinit) struct pids named = {0};
    uint64_t oldest = 0;

    add_root_processes(&roots, cgroup);
    add_pids_from_files(&named, 0);
    for (size_t i = 0; i < roots.count; i++) {
        uint64_t process = pidref_from_pid(roots.list[i]);
        bool fits = pids_contain(&named, roots.list[i]) || (roots.count == 1 && !may_be_launcher(process));

        if (fits && process != 0 && (oldest == 0 || process < oldest))
            oldest = process;
    }
    return oldest;
}

bool main_process_replaced(const char *cgroup, uint64_t ended)
{
    _cleanup_(pids_deinit) struct pids roots = {0};
    _cleanup_(pids_deinit) struct pids named = {0};

    add_pids_from_files(&named, 0);
    if (pids_contain(&named, pidref_pid(ended))) /* a crash leaves the file */
        return false;
    pids_deinit(&named);
    add_pids_from_files(&named, time(NULL) - LAUNCHER_AGE_MAX_S);
    add_root_processes(&roots, cgroup);
    for (size_t i = 0; i < roots.count; i++)
        if (pids_contain(&named, roots.list[i]))
            return true;
    return false;
}
