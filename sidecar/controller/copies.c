#include "controller/copies.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/pid_file.h"
#include "controller/proc/cgroup.h"
#include "controller/proc/pidref.h"
#include "controller/proc/tree.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"

#define OLDER_PER_PASS  64
#define RECENT_PIDS_MAX 50000 /* beyond this, a list of all processes is cheaper */
#define SUPERVISOR_FILE "galera-lease-launch"

struct pass {
    struct copy_search *search;
    struct identities known;
    uint64_t own_daemon; /* pidref of the lease's own daemon, if that runs outside our trees; else 0 */
    int error;
};

bool copies_contain(const struct copies *copies, uint64_t process)
{
    for (size_t i = 0; i < copies->count; i++)
        if (copies->list[i].process == process)
            return true;
    return false;
}

/* ---------------------------------------------------------------- one process */

/*
 * True if @r is an error. Only a lack of descriptors or memory makes the whole pass fail. Other errors mean
 * that the process is gone, or that we may not read it.
 */
static bool has_failed(struct pass *p, int r)
{
    if (r == -EMFILE || r == -ENFILE || r == -ENOMEM)
        p->error = r;
    return r < 0;
}

/*
 * Does @pid match a known identity? Without CAP_SYS_PTRACE we cannot read the executable of another user's
 * process. Then we compare the name of the process instead.
 */
static bool runs_daemon(struct pass *p, pid_t pid, struct identity *ret)
{
    int r = identity_read_executable(pid, ret);

    if (r != -EACCES && has_failed(p, r))
        return false;
    for (const struct identity *known = p->known.list; known < p->known.list + p->known.count; known++) {
        bool has_paths = ret->path != 0 && known->path != 0;

        if (known->arguments == 0 || (has_paths && ret->path != known->path))
            continue;
        if (has_failed(p, identity_read_arguments(pid, ret)) || ret->arguments != known->arguments)
            continue;
        if (known->directory != 0 && (identity_read_directory(pid) ?: known->directory) != known->directory)
            continue;
        if (!has_failed(p, identity_read(pid, ret)) && (has_paths || strcmp(ret->name, known->name) == 0))
            return true;
    }
    return false;
}

static bool differs_from_ours(pid_t pid, const char *name)
{
    struct stat theirs, ours;

    return stat(FORMAT(64, "/proc/%d/%s", (int)pid, name), &theirs) == 0 &&
           stat(FORMAT(64, "/proc/self/%s", name), &ours) == 0 &&
           (theirs.st_dev != ours.st_dev || theirs.st_ino != ours.st_ino);
}

/*
 * A container has its own pid namespace, or both its own mounts and its own root. One of those two is not
 * enough: a unit with PrivateTmp= has its own mounts, and a daemon may call chroot().
 */
static bool is_in_container(pid_t pid)
{
    return differs_from_ours(pid, "ns/pid") ||
           (differs_from_ours(pid, "ns/mnt") && differs_from_ours(pid, "root"));
}

/*
 * Is it below a supervisor of any lease, or a part of a daemon that is counted already? Also true if an
 * ancestor has just ended: the next pass decides.
 */
static bool belongs_to_another(struct pass *p, pid_t pid)
{
    struct pidref_stat stat;
    struct identity id;

    for (pid_t at = pid; at > 1; at = stat.parent) {
        if (has_failed(p, pidref_read_stat(at, &stat)))
            return true;
        uint64_t ancestor = pidref_make(at, stat.start_ticks);

        if (ancestor == p->own_daemon || copies_contain(&p->search->found, ancestor) ||
            (at != pid && (runs_daemon(p, at, &id) || strcmp(id.file, SUPERVISOR_FILE) == 0)))
            return true;
    }
    /* The loop misses a supervisor whose executable we may not read. The records still name ours. */
    return tree_find_part(p->search->run_dir, pid) >= 0;
}

static uint64_t read_origin(pid_t pid, const struct identity *id)
{
    char cgroup[CGROUP_PATH_MAX] = "";
    uint32_t directory = identity_read_directory(pid);

    cgroup_of_pid(pid, cgroup);
    return directory == 0
               ? 0
               : hash_text(FORMAT(CGROUP_PATH_MAX + 32, "%u %u %s", id->uid, directory, cgroup)) | 1;
}

static void add(struct copies *found, uint64_t process, const struct identity *id)
{
    if (found->count == COPIES_MAX || !pidref_alive(process) || copies_contain(found, process))
        return;
    found->list[found->count] = (struct copy){process, read_origin(pidref_pid(process), id)};
    identity_describe(pidref_pid(process), id, found->list[found->count++].text);
}

static void examine(struct pass *p, pid_t pid)
{
    struct identity id;

    if (runs_daemon(p, pid, &id) && !is_in_container(pid) && !belongs_to_another(p, pid))
        add(&p->search->found, pidref_from_pid(pid), &id);
}

/* ---------------------------------------------------------------- acknowledgements */

/* The file has a line for each origin, the newest first. */
#define ORIGIN_LINE(origin) FORMAT(ORIGIN_LENGTH + 1, "%016" PRIx64 "\n", origin)
#define ORIGIN_LENGTH       17
#define ORIGINS_SIZE        (32 * ORIGIN_LENGTH + 1)

static const char *read_origins(const char *state_dir, char ret[ORIGINS_SIZE])
{
    return fsio_read(FSIO_PATH(state_dir, COPIES_ACKNOWLEDGED_FILE), ret, ORIGINS_SIZE, NULL) == 0 ? ret : "";
}

void copies_acknowledge(const char *state_dir, uint64_t origin)
{
    char buffer[ORIGINS_SIZE];
    const char *known = read_origins(state_dir, buffer);

    if (!strstr(known, ORIGIN_LINE(origin))) /* after a failure, the next such copy raises the alarm */
        fsio_replace_printf(FSIO_PATH(state_dir, COPIES_ACKNOWLEDGED_FILE), 0644, "%s%.*s",
                            ORIGIN_LINE(origin), ORIGINS_SIZE - 1 - 2 * ORIGIN_LENGTH, known);
}

static void mark_acknowledged(struct copy_search *s)
{
    char buffer[ORIGINS_SIZE];
    const char *known = s->state_dir && s->found.count > 0 ? read_origins(s->state_dir, buffer) : "";

    for (struct copy *c = s->found.list; c < s->found.list + s->found.count; c++)
        c->is_acknowledged = c->origin != 0 && strstr(known, ORIGIN_LINE(c->origin));
}

/* ---------------------------------------------------------------- a pass */

/* Examines the next @count entries of /proc. The directory stays open, so the next call continues there. */
static void examine_listed(struct pass *p, size_t count)
{
    struct copy_search *s = p->search;

    s->proc = s->proc ?: opendir("/proc");
    if (!s->proc)
        p->error = -errno;
    for (; s->proc && count > 0; count--) {
        errno = 0;
        const struct dirent *entry = readdir(s->proc);

        if (!entry) {
            p->error = p->error ?: -errno;
            copies_deinit(s);
        } else if (atoi(entry->d_name) > 1) {
            examine(p, atoi(entry->d_name));
        }
    }
}

static void examine_host(struct pass *p, pid_t last_pid, bool all)
{
    struct copy_search *s = p->search;
    pid_t first = s->last_pids[0];

    if (all || first == 0 || last_pid < first || last_pid - first > RECENT_PIDS_MAX) {
        copies_deinit(s);
        examine_listed(p, SIZE_MAX);
    } else {
        for (pid_t pid = first; pid < last_pid; pid++)
            if (getsid(pid) >= 0 || errno != ESRCH) /* tests for the pid far more cheaply than /proc */
                examine(p, pid);
        examine_listed(p, OLDER_PER_PASS);
    }
    memmove(s->last_pids, s->last_pids + 1, sizeof s->last_pids - sizeof last_pid);
    s->last_pids[COPIES_RECENT_PASSES - 1] = last_pid;
}

/*
 * Drops the copies that have ended, and returns true if there was one. The caller then examines all
 * processes, because the workers of that copy may live on, and now count as copies.
 */
static bool forget_ended(struct copies *found)
{
    size_t before = found->count;

    found->count = 0;
    for (size_t i = 0; i < before; i++)
        if (pidref_alive(found->list[i].process))
            memmove(&found->list[found->count++], &found->list[i], sizeof *found->list);
    return found->count < before;
}

static uint64_t digest_of(const struct pass *p)
{
    uint64_t hash = HASH_INIT + p->own_daemon;

    for (const struct identity *id = p->known.list; id < p->known.list + p->known.count; id++)
        hash = hash_bytes(hash + id->path + id->directory, &id->arguments, sizeof id->arguments);
    return hash;
}

int copies_search(struct copy_search *s, pid_t last_pid)
{
    struct pass p = {s, identity_load_known(s->run_dir, "")};
    const struct pid_file f = pid_file_probe(s->pid_file, s->run_as, s->run_dir, "");
    bool is_outside = f.process != 0 && f.owner != PID_TRACKED && f.owner != PID_FOREIGN;
    uint64_t last_digest = forget_ended(&s->found) ? 0 : s->known_digest;

    s->known_digest = 0;
    if (s->may_be_untracked && is_outside)
        p.own_daemon = f.process;
    else if (s->may_be_untracked && tree_probe_all(s->run_dir) != TREE_RUNNING)
        return 0; /* we could not distinguish the lease's own daemon from a copy */
    else if (is_outside && f.evidence.program >= PID_PROGRAM_VERSION)
        add(&s->found, f.process, &f.identity);
    if (p.known.count > 0)
        examine_host(&p, last_pid, digest_of(&p) != last_digest);
    mark_acknowledged(s);
    if (p.error == 0)
        s->known_digest = digest_of(&p);
    return p.error;
}

void copies_deinit(struct copy_search *s)
{
    if (s->proc)
        closedir(s->proc);
    s->proc = NULL;
}
