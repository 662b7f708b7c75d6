#include "controller/escaped.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/parse.h"
#include "util/run_dir.h"

/*
 * The directory's name includes the boot id, because pidrefs and inode numbers mean nothing in another boot.
 */
static const char *links_path(const char *run_dir, char ret[PATH_MAX])
{
    char boot[CLOCKS_BOOT_ID_SIZE] = "";

    clocks_boot_id(boot);
    snprintf(ret, PATH_MAX, "%s/" RUN_ESCAPED_PREFIX "%s", run_dir, boot);
    return ret;
}

static void add_descendants(struct pids *pids, uint64_t deadline_ns)
{
    for (size_t i = 0; i < pids->count && clocks_boot_ns() < deadline_ns; i++)
        pids_add_children(pids, pids->list[i]);
}

void escaped_find(const struct record_entry *unit, uint64_t deadline_ns, struct pids *escaped)
{
    _cleanup_(pids_deinit) struct pids pids = {};

    pids_add_cgroup(&pids, unit->cgroup);
    size_t inside_count = pids.count;

    if (pidref_alive(unit->main))
        pids_add(&pids, pidref_pid(unit->main));
    add_descendants(&pids, deadline_ns);
    /* This may include a child just forked inside the cgroup. It belongs to the controller, too. */
    for (size_t i = inside_count; i < pids.count; i++)
        pids_add(escaped, pids.list[i]);
}

/* Adds the processes of a link to @pids. False: none is left. */
static bool add_link_pids(DIR *links, const char *name, struct pids *pids)
{
    char scope[CGROUP_PATH_MAX] = "";
    struct stat st;
    uint64_t number;

    if (parse_u64(name, &number) < 0 || readlinkat(dirfd(links), name, scope, sizeof scope - 1) < 0)
        return false;
    if (scope[0] == '/' && stat(scope, &st) == 0 && st.st_ino == number && cgroup_populated(scope))
        pids_add_cgroup(pids, scope);
    else if (scope[0] != '/' && pidref_alive(number))
        pids_add(pids, pidref_pid(number));
    else
        return false;
    return true;
}

/* Also removes the links of processes that have ended. False: none is left. */
static bool read_and_prune_links(const char *run_dir, struct pids *pids)
{
    char path[PATH_MAX];
    _cleanup_(closedirp) DIR *links = opendir(links_path(run_dir, path));
    bool alive = false;

    for (const struct dirent *e; links && (e = readdir(links));)
        if (add_link_pids(links, e->d_name, pids))
            alive = true;
        else
            unlinkat(dirfd(links), e->d_name, 0);
    return alive;
}

static void write_link(const char *links, uint64_t number, const char *target)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%" PRIu64, links, number);
    /*
     * A failure is harmless. Either the link exists, or run_dir is full, and a kill finds the process through
     * its parent.
     */
    if (symlink(target, path) < 0)
        errno = 0;
}

/* A scope with an older process is not the controller's: it may be an administrator's session. */
static bool is_first_in_scope(uint64_t process, char ret_scope[CGROUP_PATH_MAX])
{
    _cleanup_(pids_deinit) struct pids pids = {};
    const char *type = cgroup_of_pid(pidref_pid(process), ret_scope) == 0 ? strrchr(ret_scope, '.') : NULL;

    if (!type || strcmp(type, ".scope") != 0 || strstr(ret_scope, "/init.scope"))
        return false;
    pids_add_cgroup(&pids, ret_scope);
    for (size_t i = 0; i < pids.count; i++) {
        uint64_t other = pidref_from_pid(pids.list[i]); /* pidrefs sort by start time */

        if (other != 0 && other < process)
            return false;
    }
    return true;
}

void escaped_update(const char *run_dir, uint64_t deadline_ns, enum escaped_reach reach, struct pids *escaped)
{
    char links[PATH_MAX], scope[CGROUP_PATH_MAX];
    struct stat st;

    read_and_prune_links(run_dir, escaped);
    if (escaped->count == 0)
        return;
    add_descendants(escaped, deadline_ns);
    mkdir(links_path(run_dir, links), 0755);
    for (size_t i = 0; i < escaped->count; i++) {
        uint64_t process = pidref_from_pid(escaped->list[i]);

        if (!pidref_alive(process))
            continue;
        write_link(links, process, "-");
        if (reach == ESCAPED_SCOPES && clocks_boot_ns() < deadline_ns && is_first_in_scope(process, scope) &&
            stat(scope, &st) == 0) {
            write_link(links, st.st_ino, scope);
            pids_add_cgroup(escaped, scope);
        }
    }
}

void escaped_clear(const char *run_dir)
{
    char path[PATH_MAX];

    fsio_empty_dir(links_path(run_dir, path));
}

bool escaped_any_alive(const char *run_dir)
{
    _cleanup_(pids_deinit) struct pids pids = {};

    return read_and_prune_links(run_dir, &pids);
}
