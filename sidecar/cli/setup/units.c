/* Which units are the controller, and may we control them? Changes nothing. */
#include "cli/setup/units.h"

#include <assert.h>
#include <errno.h>
#include <glob.h>
#include <string.h>

#include "cli/config_path.h"
#include "cli/service.h"
#include "controller/systemd/drop_in.h"
#include "controller/systemd/inspect.h"
#include "controller/systemd/trackable.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/wordlist.h"

#define SYSTEMD_TIMEOUT_NS (30 * LEASE_NS_PER_S)

static_assert(CONFIG_UNITS_SIZE == UNIT_SET_NAMES_SIZE && CONFIG_UNITS_MAX == UNIT_SET_MAX,
              "a configuration holds every set");

void units_deinit(struct units *units)
{
    unit_set_deinit(&units->set);
}

static struct manager new_manager(void)
{
    return (struct manager){.deadline_ns = clocks_boot_ns() + SYSTEMD_TIMEOUT_NS};
}

/* Call this after a change of the set. @r: the result of that change. */
static int update_names(struct units *units, const struct manager *m, int r)
{
    if (r == 0 && unit_set_list_names(&units->set, units->names))
        return CLI_OK;
    output_error("cannot read the units: %s. Nothing was changed",
                 r == 0 ? "their names are too long" : m->error);
    return r == -EINVAL ? CLI_USAGE : CLI_FAILED;
}

int units_read(const struct cli_options *o, const char *names, struct units *ret)
{
    _cleanup_(manager_close) struct manager m = new_manager();
    int r = unit_set_read(&ret->set, &m, names);

    if (r < 0 && r != -EINVAL && o->dry_run) {
        printf("%s cannot be examined: %s\n", names, m.error);
        unit_set_from_names(&ret->set, names);
        r = 0;
    }
    return update_names(ret, &m, r);
}

static struct shape_problems find_problems(struct shape *shape, const char *run_dir)
{
    _cleanup_(manager_close) struct manager m = new_manager();

    if (!shape->set->units[0].load_state[0]) /* a dry run without systemd */
        return (struct shape_problems){};
    inspect_shape(shape, &m, run_dir);
    return shape_check(shape);
}

static void print_problem(const char *prefix, const struct shape_problem *p)
{
    output_error("%s%s %s", prefix, p->unit, p->problem.text);
    fputs(p->commands, stderr);
    problem_print_remedy(stderr, "%s", p->problem.remedy);
}

static void warn_about_problems(const struct shape_problems *problems)
{
    HEAP_FOREACH (p, problems->list, problems->count)
        print_problem("warning: ", p);
}

/* @override says how to accept the risk. */
static int refuse_problems(const struct shape_problems *problems, bool accept_risk, const char *override)
{
    bool refused = false, acceptable = true;

    HEAP_FOREACH (p, problems->list, problems->count) {
        if (!shape_problem_refuses(p, accept_risk))
            continue;
        print_problem("", p);
        refused = true;
        acceptable = acceptable && p->problem.code == SHAPE_RISK;
    }
    if (!refused)
        return CLI_OK;
    if (acceptable)
        fprintf(stderr, "To accept the risk that the work runs twice, %s\n", override);
    fprintf(stderr, "Nothing was changed. docs/controllers.md lists the units that work.\n");
    return CLI_FAILED;
}

int units_expand_and_verify(const struct cli_options *o, struct units *units)
{
    _cleanup_(manager_close) struct manager m = new_manager();
    char named[UNIT_SET_NAMES_SIZE];
    struct shape shape = {
        .set = &units->set, .excluded = o->given->controller_exclude, .unit_arguments = named};

    strcpy(named, units->names);
    int r = update_names(units, &m, unit_set_expand(&units->set, &m, o->given->controller_exclude));

    if (r != CLI_OK)
        return r;
    printf("the controller is: %s\n", units->names);
    fflush(stdout);
    _cleanup_(shape_problems_deinit) struct shape_problems problems =
        find_problems(&shape, "/run/galera-lease");

    r = refuse_problems(&problems, o->given->controller_accept_risk, "add --accept-risk");
    if (r == CLI_OK)
        warn_about_problems(&problems);
    return r;
}

int units_verify_configured(const struct config *c, struct units *units, bool quiet)
{
    struct shape shape = {.set = &units->set, .excluded = c->controller_exclude};
    _cleanup_(shape_problems_deinit) struct shape_problems problems = find_problems(&shape, c->run_dir);
    int r = refuse_problems(&problems, c->controller_accept_risk,
                            "set controller_accept_risk = true on every host");

    if (r == CLI_OK && !quiet)
        warn_about_problems(&problems);
    return r;
}

const struct unit_info *units_find_in_configs(const struct units *units, const char *except,
                                              char ret_path[CONFIG_PATH_MAX])
{
    OTHER_LEASE_FOREACH (other, except) {
        UNIT_SET_FOREACH (u, &units->set)
            WORDLIST_FOREACH (name, u->names)
                if (unit_name_is_listed(other.config.controller_unit, name.word)) {
                    snprintf(ret_path, CONFIG_PATH_MAX, "%s", other.path);
                    return u;
                }
    }
    return NULL;
}

bool units_any_active(const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set)
        if (unit_info_active(u) && unit_set_role(&units->set, u) != UNIT_SLICE)
            return true;
    return false;
}

bool units_all_running(const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set) {
        enum unit_role role = unit_set_role(&units->set, u);

        if (role != UNIT_JOB && role != UNIT_WORKER && role != UNIT_SLICE && !unit_info_active(u))
            return false;
    }
    return units_any_active(units);
}

bool units_all_loaded(const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set)
        if (!unit_info_loaded(u))
            return false;
    return true;
}

/* ---------------------------------------------------------------- starts and stops */

/* Plans starts and stops of the units by systemctl, for a host that leaves the lease. */

/* Skips jobs and static units: their timer or another unit starts them. */
void units_plan_enable(struct plan *plan, const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set) {
        enum unit_role role = unit_set_role(&units->set, u);

        /* systemd calls a SysV script "generated", whether it starts at boot or not. */
        if (role != UNIT_JOB && role != UNIT_SLICE &&
            wordlist_has("disabled linked generated enabled-runtime", u->unit_file_state)) {
            plan_systemctl(plan, ARGV("enable", u->id));
            plan_set_progress(plan, "making the controller start at boot");
        }
    }
}

static int stamp_timer(void *context)
{
    drop_in_stamp_timer(context, clocks_wall_ms());
    return CLI_OK;
}

/* Starts the units in a step of their own, because "systemctl enable --now" would not start a SysV script. */
void units_plan_start(struct plan *plan, const struct units *units)
{
    struct unit_set sorted = units->set; /* shares the texts */

    if (units_all_running(units))
        return;
    unit_set_sort_by_start_order(&sorted);
    UNIT_SET_FOREACH (u, &sorted) {
        enum unit_role role = unit_set_role(&sorted, u);

        if (role == UNIT_JOB || role == UNIT_SLICE || !unit_info_loaded(u) || unit_info_active(u))
            continue;
        if (u->timers_calendar[0])
            plan_call_quietly(plan, stamp_timer, (void *)unit_set_find(&units->set, u->id));
        plan_systemctl(plan, ARGV("start", u->id));
        plan_set_progress(plan, "starting the controller without the lease");
    }
}

/* No "systemctl disable": it removes links that we did not write, such as a linked unit file. */
void units_plan_stop(struct plan *plan, const struct config *c, const struct units *units, bool may_start)
{
    char own[UNIT_SET_NAMES_SIZE];
    const char *arguments[PLAN_ARGUMENTS_MAX + 1] = {"stop"};
    size_t count = 1;

    units_list_for_lease(c, units, own);
    UNIT_SET_FOREACH (u, &units->set)
        if (wordlist_has(own, u->id) && (!unit_info_inactive(u) || (may_start && unit_info_loaded(u))))
            arguments[count++] = u->id;
    if (count > 1) {
        plan_systemctl(plan, arguments);
        plan_set_progress(plan, "stopping the controller");
    }
}

/* ---------------------------------------------------------------- tracked units (R26) */

static void warn_of(const struct problem *problem)
{
    if (problem->text[0])
        output_error("warning: %s\n%s", problem->text, problem->remedy);
}

static void warn_of_faults(const struct unit_set *set, const struct unit_info *u)
{
    struct trackable faults;

    if (!unit_info_active(u) && !drop_in_is_loaded(u))
        output_error("warning: %s does not run here, so this member is not eligible\n"
                     "systemctl enable --now %s",
                     u->id, u->id);
    trackable_check(set, u, &faults);
    warn_of(&faults.boot);
    warn_of(&faults.process);
}

static int refuse_unloaded(const struct unit_info *u)
{
    char similar[UNIT_NAME_SIZE];
    bool misspelt = strcmp(u->load_state, "not-found") == 0 && inspect_find_similar_unit(u->id, similar);

    return output_fail(
        CLI_FAILED,
        "%s is not installed here%s Nothing was changed\n"
        "correct --track-unit, or install that unit",
        u->id, misspelt ? FORMAT(UNIT_NAME_SIZE + 32, ". Did you mean %s?", similar) : ", or is masked.");
}

int units_verify_tracked(const struct cli_options *o, const struct config *c, bool is_first_host)
{
    _cleanup_(units_deinit) struct units units = {};

    if (!c->track_unit[0])
        return CLI_OK;
    if (is_first_host && config_is_address_only(c) && c->floating_ip.count == 0 && !c->extra_hooks[0])
        return output_verb_fail(
            CLI_USAGE, "enable",
            "nothing would move: add --floating-ip. To run the unit on one host only, name it with --unit");
    int r = units_read(o, c->track_unit, &units);

    if (r != CLI_OK || !units.set.units[0].load_state[0]) /* a dry run without systemd */
        return r;
    UNIT_SET_FOREACH (u, &units.set) {
        if (is_first_host && !unit_info_loaded(u))
            return refuse_unloaded(u);
        warn_of_faults(&units.set, u);
    }
    return CLI_OK;
}
