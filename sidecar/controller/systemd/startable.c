#include "controller/systemd/startable.h"

#include <stdio.h>
#include <string.h>

#include "controller/systemd/dependencies.h"
#include "controller/systemd/drop_in.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/executable.h"
#include "util/macro.h"
#include "util/wordlist.h"

bool startable_find_load_problem(const struct unit_info *u, struct problem *ret)
{
    if (unit_info_loaded(u))
        return false;
    if (strcmp(u->load_state, "masked") == 0)
        return problem_set(ret, "%s is masked\nsystemctl unmask %s", u->id, u->id);
    if (strcmp(u->load_state, "not-found") == 0)
        return problem_set(ret,
                           "%s is not installed\n"
                           "install the unit and run systemctl daemon-reload, or correct controller_unit",
                           u->id);
    return problem_set(ret,
                       "%s has a bad setting (systemd says %s)\n"
                       "correct what systemctl status %s shows, and run systemctl daemon-reload",
                       u->id, u->load_state, u->id);
}

static bool find_unit_refusal(const struct unit_set *set, const struct unit_info *u, struct problem *ret)
{
    if (startable_find_load_problem(u, ret))
        return true;
    if (unit_set_role(set, u) == UNIT_JOB && set->count == 1)
        return problem_set(
            ret, "%s exits right after its start (Type=oneshot, RemainAfterExit=no)\nname its timer", u->id);
    if (unit_set_role(set, u) == UNIT_SLICE)
        return false;
    if (!drop_in_is_loaded(u))
        return problem_set(ret,
                           advise("our drop-in for %s is missing or not loaded, so the unit could also start "
                                  "on a follower\n{enable}"),
                           u->id);
    if (unit_name_has_type(u->id, "service") && !drop_in_has_credential(u) && !drop_in_accepts_risk(u))
        return problem_set(ret, advise("another drop-in removes the gate of %s\n{check}"), u->id);
    int r = u->persistent ? drop_in_check_stamp(u) : 0;

    return r < 0 && problem_set(ret, "the stamp of %s cannot be written: %s\nrepair " TIMER_STAMP_DIRECTORY,
                                u->id, strerror(-r));
}

static bool explain_requirement(const struct unit_info *u, struct problem *ret)
{
    if (unit_info_loaded(u))
        return problem_set(ret, "it requires %s, which was stopped on this host\nsystemctl start %s", u->id,
                           u->id);
    if (strcmp(u->load_state, "masked") == 0)
        return problem_set(ret, "it requires %s, which is masked\nsystemctl unmask %s", u->id, u->id);
    return problem_set(ret,
                       "it requires %s, which systemd cannot load (%s)\n"
                       "install or correct that unit, and run systemctl daemon-reload",
                       u->id, u->load_state);
}

int startable_find_refusal(struct manager *m, const struct unit_set *set, const char *run_dir,
                           struct problem *ret)
{
    _cleanup_(unit_info_deinit) struct unit_info required = {};
    char name[UNIT_NAME_SIZE];

    UNIT_SET_FOREACH (u, set)
        if (find_unit_refusal(set, u, ret))
            return 1;
    int r = dependencies_find_obstacle(m, set, run_dir, name);

    if (r <= 0)
        return r;
    r = unit_info_read(m, name, &required);
    return r < 0 ? r : explain_requirement(&required, ret);
}

/* Would a start run the unit @name? Without an answer from systemd, it might. */
static bool would_start(struct manager *m, const char *name)
{
    _cleanup_(unit_info_deinit) struct unit_info u = {};

    return unit_info_read(m, name, &u) < 0 || (unit_info_loaded(&u) && !unit_info_active(&u));
}

/* Does the start of @u wait for a unit that is not active yet? That unit may mount or install anything. */
static bool waits_for_inactive_unit(struct manager *m, const struct unit_set *set, const struct unit_info *u)
{
    WORDLIST_FOREACH (name, u->after) {
        bool pulled_in = unit_set_find(set, name.word);

        UNIT_SET_FOREACH (unit, set)
            pulled_in = pulled_in || wordlist_has(unit->requires_, name.word) ||
                        wordlist_has(unit->wants, name.word) || wordlist_has(unit->binds_to, name.word) ||
                        wordlist_has(unit->upholds, name.word);
        if (pulled_in && unit_name_has_type(name.word, "service target mount automount") &&
            would_start(m, name.word))
            return true;
    }
    return false;
}

/* Is @path below a mount unit that is not active? A start may pull that in through other units. */
static bool is_below_inactive_mount(struct manager *m, const char *path)
{
    char names[UNIT_MOUNTS_SIZE] = "";

    unit_name_add_mounts(path, names);
    WORDLIST_FOREACH (name, names)
        if (would_start(m, name.word))
            return true;
    return false;
}

/* Does the unit have its own mounts or search path? Then we cannot tell whether it finds its programs. */
static bool has_own_paths(const struct unit_info *u)
{
    return u->root_directory[0] || u->root_image[0] || u->bind_paths[0] || u->bind_read_only_paths[0] ||
           u->mount_images[0] || u->extension_images[0] || u->extension_directories[0] ||
           u->exec_search_path[0];
}

const char *startable_program_error(const struct unit_info *u, const char **ret_program)
{
    const char *const programs[] = {u->condition_program, u->pre_program, u->start_program};

    for (size_t i = 0; !has_own_paths(u) && i < ARRAY_SIZE(programs); i++) {
        const char *error =
            programs[i][0] && programs[i][0] != '-' ? executable_find_problem(programs[i]) : NULL;

        *ret_program = programs[i];
        if (error)
            return error;
    }
    return NULL;
}

enum startable startable_check_programs(struct manager *m, const struct unit_set *set,
                                        const struct unit_info *u, struct problem *ret)
{
    const char *program, *error = startable_program_error(u, &program);
    const char *first = u->condition_program[0] ? u->condition_program
                        : u->pre_program[0]     ? u->pre_program
                                                : u->start_program;

    if (!error)
        return STARTABLE_YES;
    problem_set(ret, "%s runs %s, which %s\ninstall %s on this host, and make it executable", u->id, program,
                error, program);
    /*
     * The start may still succeed: an earlier command, another unit or a mount may provide the program. And a
     * promote does not run a job, so it does not need a job's program.
     */
    if (program != first || unit_set_role(set, u) == UNIT_JOB || waits_for_inactive_unit(m, set, u) ||
        is_below_inactive_mount(m, program))
        return STARTABLE_UNCERTAIN;
    return STARTABLE_NO;
}

int startable_find_problem(struct manager *m, const struct unit_set *set, const char *run_dir,
                           struct problem *ret)
{
    int r = startable_find_refusal(m, set, run_dir, ret);

    if (r > 0)
        return r;
    UNIT_SET_FOREACH (u, set)
        if (startable_check_programs(m, set, u, ret) == STARTABLE_NO)
            return 1;
    *ret = (struct problem){};
    return r;
}
