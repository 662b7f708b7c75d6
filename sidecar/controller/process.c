#include "controller/process.h"

#include <limits.h>
#include <sys/wait.h>

#include "controller/command.h"
#include "controller/proc/pidref.h"
#include "controller/record.h"
#include "controller/scan.h"
#include "util/cleanup.h"
#include "util/run_dir.h"

int process_write_record(const char *run_dir, const char *cgroup, uint64_t main_process)
{
    struct record_entry entry = {.kind = RECORD_DAEMON, .name = "promote", .main = main_process};

    snprintf(entry.cgroup, sizeof entry.cgroup, "%s", cgroup ? cgroup : "");
    return record_write(run_dir, RUN_PROCESS_RECORD, &entry, 1);
}

/* The entry is empty if there is no record, as after the promote of an older copy of the hook. */
static struct record_entry read_record(const char *run_dir)
{
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry entry;

    if (record_open(run_dir, RUN_PROCESS_RECORD, &record) < 0 || record_next(record, &entry) <= 0)
        return (struct record_entry){};
    return entry;
}

uint64_t process_read_main(const char *run_dir)
{
    return read_record(run_dir).main;
}

void process_set_main(const char *run_dir, uint64_t main_process)
{
    struct record_entry recorded = read_record(run_dir);

    /* If this fails, the sidecar learns of the main process's death only at its next routine check. */
    process_write_record(run_dir, recorded.cgroup, main_process);
}

bool process_main_died(const char *run_dir)
{
    struct command_start start = command_read_start(run_dir);

    return start.state == TREE_RUNNING && start.tree.exit == TREE_EXIT_MAIN;
}

bool process_format_exit(const char *run_dir, char *ret, size_t size)
{
    struct tree tree = command_read_start(run_dir).tree;

    for (unsigned i = tree_count_parts(run_dir); i > 0 && tree.exit == TREE_EXIT_NONE; i--)
        tree_probe(run_dir, i - 1, &tree);
    if (WIFSIGNALED(tree.status))
        snprintf(ret, size, "killed by signal %d", WTERMSIG(tree.status));
    else
        snprintf(ret, size, "exit status %d", WEXITSTATUS(tree.status));
    return tree.exit != TREE_EXIT_NONE;
}

static bool is_set(const char *text)
{
    return text && text[0];
}

bool process_running(const struct controller_ref *ref)
{
    /* The supervisors end only when their tree is empty. */
    for (unsigned i = 0; i < TREE_MAX; i++)
        if (pidref_alive(ref->trees[i].supervisor) || pidref_alive(ref->trees[i].outer))
            return true;
    if (tree_probe_all(ref->run_dir) == TREE_RUNNING ||
        (is_set(ref->cgroup) && cgroup_populated(ref->cgroup)))
        return true;
    struct record_entry recorded = read_record(ref->run_dir);

    return pidref_alive(recorded.main) || (is_set(recorded.cgroup) && cgroup_populated(recorded.cgroup));
}

/* Kills the cgroup and the trees in @ref first, because that needs no file in run_dir. */
void process_kill(const struct controller_ref *ref)
{
    if (is_set(ref->cgroup))
        cgroup_kill(ref->cgroup);
    for (unsigned i = 0; i < TREE_MAX; i++)
        tree_kill(&ref->trees[i]);
    tree_kill_all(ref->run_dir);
    struct record_entry recorded = read_record(ref->run_dir);

    if (is_set(recorded.cgroup))
        cgroup_kill(recorded.cgroup);
    pidref_kill(recorded.main, SIGKILL);
}

bool process_any_tree_lost(const struct controller_ref *ref)
{
    return tree_any_lost(ref->run_dir) || (ref->promote_begun && tree_probe_all(ref->run_dir) == TREE_NONE);
}

static enum controller_state kill_matches(const struct scan *scan)
{
    scan_kill(scan);
    int left = scan_each(scan, NULL, NULL);

    return left > 0 ? CONTROLLER_RUNNING : left < 0 ? CONTROLLER_UNKNOWN : CONTROLLER_STOPPED;
}

enum controller_state process_kill_lost(const struct controller_ref *ref)
{
    char run_dir[PATH_MAX], lease[256];
    const char *const tags[] = {"GALERA_LEASE_HOOK=promote", run_dir, ref->lease ? lease : NULL, NULL};
    struct record_entry recorded = read_record(ref->run_dir);
    struct command_start start = command_read_start(ref->run_dir);
    enum controller_state state = is_set(recorded.cgroup) ? CONTROLLER_STOPPED : CONTROLLER_UNKNOWN;

    snprintf(run_dir, sizeof run_dir, "GALERA_LEASE_RUNDIR=%s", ref->run_dir);
    snprintf(lease, sizeof lease, "GALERA_LEASE_NAME=%s", ref->lease ? ref->lease : "");
    if (start.state == TREE_LOST)
        state = controller_state_max(state, kill_matches(&(struct scan){.session = command_session(&start)}));
    return controller_state_max(state, kill_matches(&(struct scan){.env_tags = tags}));
}
