#include "hook/shipped.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proc/cgroup.h"
#include "proc/kill.h"
#include "proc/marked.h"
#include "proc/tree.h"
#include "controller/unit.h"
#include "shipped_hooks.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"

/* What the hooks leave in run_dir. */
#define PROCESS_RECORD "process.started" /* "BOOT PID START PART"; PART is "none" when nothing is left */
#define PROCESS_OUTPUT                                                                                       \
    "process.output"                  /* not empty: the hook has something to tell when the controller ends */
#define SYSTEMD_ACTIVE "unit.remains" /* the unit may be active without a process */

/* FNV-1a: detects edits, not attacks. */
static int add_up(const char *path, uint64_t *ret_size, uint64_t *ret_sum)
{
    _cleanup_(closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    unsigned char text[4096];
    ssize_t n;

    *ret_size = 0;
    *ret_sum = UINT64_C(14695981039346656037);
    while (fd >= 0 && (n = read(fd, text, sizeof text)) > 0) {
        *ret_size += (uint64_t)n;
        for (ssize_t i = 0; i < n; i++)
            *ret_sum = (*ret_sum ^ text[i]) * UINT64_C(1099511628211);
    }
    return fd < 0 || n < 0 ? -errno : 0;
}

enum shipped_kind shipped_kind(const char *path)
{
    static const enum shipped_kind kinds[] = {SHIPPED_PROCESS, SHIPPED_SYSTEMD}; /* as in hooks/meson.build */
    uint64_t size, sum;

    if (access(path, X_OK) < 0 || add_up(path, &size, &sum) < 0)
        return SHIPPED_NONE;
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (size == shipped_hooks[i].size && sum == shipped_hooks[i].sum)
            return kinds[i];
    return SHIPPED_NONE;
}

/* Does the file exist in run_dir? With @with_content it must not be empty. Also true if unknown. */
static bool has(const char *run_dir, const char *name, bool with_content)
{
    char path[PATH_MAX];
    struct stat st;

    if (snprintf(path, sizeof path, "%s/%s", run_dir, name) >= PATH_MAX)
        return true;
    return stat(path, &st) < 0 ? errno != ENOENT : !with_content || st.st_size > 0;
}

/* ---------------------------------------------------------------- hooks/process */

struct started {
    uint64_t first; /* kill_identity() of the process that promote has started; 0: none is left */
    enum tree_state tree;
};

/* False: promote has started nothing in this boot, or it had no supervisor. */
static bool read_started(const char *run_dir, struct started *ret)
{
    char path[PATH_MAX], text[256], boot[CLOCKS_BOOT_ID_SIZE];
    struct tree tree;
    unsigned pid, part;
    uint64_t start;

    if (snprintf(path, sizeof path, "%s/" PROCESS_RECORD, run_dir) >= PATH_MAX ||
        fsio_read(path, text, sizeof text, NULL) < 0 || clocks_boot_id(boot) < 0 ||
        strncmp(text, boot, strlen(boot)) != 0)
        return false;
    const char *rest = text + strlen(boot);

    *ret = (struct started){.tree = TREE_STOPPED};
    if (strcmp(rest, " - - none\n") == 0)
        return true;
    if (sscanf(rest, " %u %" SCNu64 " %u", &pid, &start, &part) != 3)
        return false;
    *ret = (struct started){.first = kill_identity_of((pid_t)pid, start),
                            .tree = tree_look(run_dir, part, &tree)};
    return true;
}

/* Does a rogue controller run here (R13)? Also true if unknown. */
static bool is_marked(const struct hook_facts *f)
{
    char name[256], member[256], home[PATH_MAX + 32], pids[256];
    const char *const marks[] = {"GALERA_LEASE_CONTROLLER=1", name, member, NULL};

    snprintf(name, sizeof name, "GALERA_LEASE_NAME=%s", f->lease);
    snprintf(member, sizeof member, "GALERA_LEASE_MEMBER=%s", f->member);
    snprintf(home, sizeof home, "GALERA_LEASE_STATEDIR=%s", f->state_dir);
    return marked_find(marks, home, pids, sizeof pids) < 0 || pids[0] != '\0';
}

static bool process_runs(const struct hook_facts *f)
{
    struct started s;

    return read_started(f->run_dir, &s) && (kill_alive(s.first) || s.tree == TREE_RUNNING);
}

static bool process_stopped(const struct hook_facts *f)
{
    struct started s;

    return read_started(f->run_dir, &s) && s.tree == TREE_STOPPED && !kill_alive(s.first) &&
           !has(f->run_dir, PROCESS_OUTPUT, true) && !is_marked(f);
}

/* ---------------------------------------------------------------- hooks/systemd */

static bool unit_stopped(const struct hook_facts *f)
{
    char cgroup[CGROUP_PATH_MAX];

    return unit_cgroup(f->run_dir, cgroup, sizeof cgroup) && !cgroup_populated(cgroup) &&
           !has(f->run_dir, SYSTEMD_ACTIVE, false);
}

/* ---------------------------------------------------------------- both */

enum hook_outcome shipped_check(enum shipped_kind kind, const struct hook_facts *f)
{
    if (kind != SHIPPED_NONE && strcmp(f->role, "leader") == 0) {
        if (kind == SHIPPED_PROCESS ? process_runs(f) : unit_lives(f->run_dir))
            return HOOK_OK;
    } else if (kind != SHIPPED_NONE && strcmp(f->role, "follower") == 0) {
        if (kind == SHIPPED_PROCESS ? process_stopped(f) : unit_stopped(f))
            return HOOK_STOPPED;
    }
    return HOOK_NOT_RUN;
}
