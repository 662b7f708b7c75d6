#include "controller/systemd/dependencies.h"

#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

/*
 * When a sidecar first used @run_dir, in wall time. The first sidecar writes the file "owner", and later ones
 * leave it as it is (daemon/directories.c).
 */
static uint64_t run_dir_first_use_us(const char *run_dir)
{
    struct stat st;

    if (stat(FSIO_PATH(run_dir, RUN_OWNER), &st) < 0)
        return 0;
    return (uint64_t)st.st_mtim.tv_sec * 1000000 + (uint64_t)st.st_mtim.tv_nsec / 1000;
}

static void add_requirements(char list[UNIT_SET_NAMES_SIZE], const struct unit_info *u)
{
    WORDLIST_FOREACH (name, u->requires_)
        wordlist_add(list, UNIT_SET_NAMES_SIZE, name.word);
    WORDLIST_FOREACH (name, u->binds_to)
        wordlist_add(list, UNIT_SET_NAMES_SIZE, name.word);
}

/* Has systemd stopped @u only because another unit stopped? */
static bool stopped_with_another(struct manager *m, const struct unit_set *set, const struct unit_info *u)
{
    _cleanup_(unit_info_deinit) struct unit_info other = {};
    char required[UNIT_SET_NAMES_SIZE] = "";

    add_requirements(required, u);
    if (u->stop_when_unneeded || unit_set_find(set, required) || unit_set_find(set, u->part_of))
        return true;
    WORDLIST_FOREACH (name, required)
        if (unit_name_has_type(name.word, "service") && unit_info_read(m, name.word, &other) == 0 &&
            other.active_exit_timestamp != 0 && other.active_exit_timestamp >= u->active_exit_timestamp)
            return true;
    return false;
}

/*
 * Was @u stopped on request after @since_us, or is it being stopped? systemd does not record why a unit
 * ended. We take a daemon's clean end for a stop, but not a script's, because a script also ends by itself.
 */
static bool was_stopped(const struct unit_info *u, uint64_t since_us)
{
    bool end_means_stop = wordlist_has("notify notify-reload forking", u->type) || u->remain_after_exit ||
                          u->exec_main_code == CLD_KILLED || strcmp(u->restart, "always") == 0;

    if (u->job != 0)
        return strcmp(u->job_type, "restart") != 0 && wordlist_has("active deactivating", u->active_state);
    /* A stop can also leave the unit failed: it times out, or SIGTERM makes a JVM exit with 143. */
    if (strcmp(u->active_state, "failed") == 0)
        end_means_stop = strcmp(u->result, "timeout") == 0 || u->exec_main_status == 128 + SIGTERM;
    return unit_info_inactive(u) && end_means_stop && u->active_exit_timestamp > since_us;
}

/* Also finds a unit of the list @must_load that is neither loaded nor active. */
static int find_obstacle(struct manager *m, const struct unit_set *set, const char *run_dir,
                         const char *names, enum dependencies_kind kind, const char *must_load,
                         char ret[UNIT_NAME_SIZE])
{
    _cleanup_(unit_info_deinit) struct unit_info u = {};
    char queue[UNIT_SET_NAMES_SIZE];

    snprintf(queue, sizeof queue, "%s", names);
    WORDLIST_FOREACH (name, queue) {
        if (!unit_name_has_type(name.word, "service target") ||
            wordlist_has("sysinit.target basic.target multi-user.target", name.word) ||
            unit_set_find(set, name.word))
            continue;
        int r = unit_info_read(m, name.word, &u);

        if (r < 0)
            return r;
        if ((wordlist_has(must_load, name.word) && !unit_info_loaded(&u) && unit_info_inactive(&u)) ||
            (was_stopped(&u, run_dir_first_use_us(run_dir)) && !stopped_with_another(m, set, &u))) {
            snprintf(ret, UNIT_NAME_SIZE, "%s", u.id);
            return 1;
        }
        add_requirements(queue, &u);
        WORDLIST_FOREACH (wanted, kind == DEPENDENCIES_ALL ? u.wants : "")
            wordlist_add(queue, sizeof queue, wanted.word);
    }
    return 0;
}

int dependencies_find_stopped(struct manager *m, const struct unit_set *set, const char *run_dir,
                              const char *names, enum dependencies_kind kind, char ret[UNIT_NAME_SIZE])
{
    return find_obstacle(m, set, run_dir, names, kind, "", ret);
}

int dependencies_find_obstacle(struct manager *m, const struct unit_set *set, const char *run_dir,
                               char ret[UNIT_NAME_SIZE])
{
    char required[UNIT_SET_NAMES_SIZE] = "", must_load[UNIT_SET_NAMES_SIZE] = "";

    UNIT_SET_FOREACH (u, set) {
        add_requirements(required, u);
        if (unit_set_role(set, u) != UNIT_JOB) /* a promote does not start a job */
            add_requirements(must_load, u);
    }
    return find_obstacle(m, set, run_dir, required, DEPENDENCIES_REQUIRED, must_load, ret);
}

int dependencies_find_stopped_required(struct manager *m, const struct unit_set *set, const char *run_dir,
                                       char ret[UNIT_NAME_SIZE])
{
    char required[UNIT_SET_NAMES_SIZE] = "";

    UNIT_SET_FOREACH (u, set)
        add_requirements(required, u);
    return dependencies_find_stopped(m, set, run_dir, required, DEPENDENCIES_REQUIRED, ret);
}
