/* Plans the drop-ins. Nothing else keeps a second controller from starting on this host. */
#include <errno.h>
#include <string.h>

#include "cli/inspect/local_status.h"
#include "cli/service.h"
#include "cli/setup/units.h"
#include "config/sync.h"
#include "controller/systemd/drop_in.h"
#include "controller/unit.h"
#include "lease/state/state.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/wordlist.h"

static bool takes_drop_in(const struct unit_info *u)
{
    return !unit_name_has_type(u->id, "slice");
}

static const char *first_with_drop_in(const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set)
        if (takes_drop_in(u))
            return u->id;
    return "";
}

const char *units_block_path(const struct units *units, char ret[PATH_MAX])
{
    drop_in_format_path(first_with_drop_in(units), ret);
    return ret;
}

bool units_any_gated(const struct config *c, const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set)
        if (drop_in_probe_file(u->id, c->name) == DROP_IN_FILE_GATE)
            return true;
    return false;
}

bool units_are_blocked(const struct config *c, const struct units *units)
{
    return drop_in_probe_file(first_with_drop_in(units), c->name) == DROP_IN_FILE_BLOCK;
}

/* Even an unchanged file can need a daemon-reload: an earlier run may have ended just after writing it. */
static bool needs_reload(const struct unit_info *u, bool wants_gate)
{
    return unit_info_loaded(u) && (u->need_daemon_reload || drop_in_is_loaded(u) != wants_gate);
}

/*
 * Units that run without a lease must still start their jobs, and reload. The starting sidecar adopts them,
 * or closes the gate. The lock proves that no sidecar or guardian relies on a closed gate.
 */
int units_open_gate_for_adoption(void *context)
{
    const struct units *units = context;
    const struct config *c = units->config;
    _cleanup_(closep) int lock = -1;
    int r = fsio_mkdir_p(c->state_dir, 0700);

    if (r == 0 && state_lock(c->state_dir, &lock) != STATE_OK)
        return CLI_OK;
    if (r == 0)
        r = fsio_mkdir_public(c->run_dir);
    if (r == 0)
        r = unit_gate_open(c->run_dir, 0);
    if (r < 0)
        return output_fail(CLI_FAILED, "%s or %s cannot be written: %s", c->state_dir, c->run_dir,
                           strerror(-r));
    UNIT_SET_FOREACH (u, &units->set)
        if (unit_info_active(u) && unit_set_role(&units->set, u) == UNIT_DAEMON)
            unit_gate_record_started(c->run_dir, u->id);
    return CLI_OK;
}

static bool any_runs_ungated(const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set)
        if (unit_info_active(u) && takes_drop_in(u) && !drop_in_is_loaded(u))
            return true;
    return false;
}

static void refuse_other_lease(struct plan *plan, const char *unit)
{
    char files[PATH_MAX];

    output_error("%s belongs to another lease, so another host may run it. If none does, remove %s, "
                 "and enable again. Nothing was changed",
                 unit, drop_in_name_files(unit, files));
    plan->refused = true;
}

/*
 * With our drop-in, systemd moves a dynamic user's RuntimeDirectory= to /run/private before the unit's next
 * command. A process that runs already could then no longer open its files.
 */
static void refuse_moved_directory(struct plan *plan, const struct unit_info *u)
{
    if (!u->dynamic_user || strcmp(u->runtime_directory_preserve, "no") != 0 || unit_info_inactive(u) ||
        (!u->exec_reload[0] && !u->exec_stop[0]))
        return;
    output_error(
        "%s runs with DynamicUser=. If its RuntimeDirectory= were synced now, its next ExecReload= or "
        "ExecStop= would lock it out of that directory. Nothing was changed\n"
        "stop the unit, or let another host lead, and enable again. That stop removes the "
        "directory, so first copy what you need",
        u->id);
    plan->refused = true;
}

/* Plans the spare copy of the drop-in in /usr. A read-only /usr gets only a warning, so the host can join. */
static bool plan_spare(struct plan *plan, const char *unit, const char *text)
{
    char path[PATH_MAX];

    drop_in_format_spare_path(unit, path);
    if (fsio_check_writable(path) != -EROFS)
        return plan_write(plan, path, text);
    if (!drop_in_has_spare(unit))
        output_error("warning: %s cannot be written: the file system is read-only. If the drop-in in /etc is "
                     "deleted, %s can start without the lease",
                     path, unit);
    return false;
}

static bool plan_gate_files(struct plan *plan, const struct config *c, const struct units *units)
{
    struct drop_in_settings settings = {c->name, c->run_dir, c->controller_accept_risk,
                                        c->sync.count > 0 ? config_libexec_dir(c) : NULL,
                                        c->controller_recycles};
    char path[PATH_MAX], text[DROP_IN_SIZE];
    bool reload = false;

    UNIT_SET_FOREACH (u, &units->set) {
        if (!takes_drop_in(u))
            continue;
        if (strcmp(u->load_state, "not-found") == 0)
            printf("%s is not installed here. This host cannot run the controller until you install it\n",
                   u->id);
        drop_in_format_path(u->id, path);
        settings.syncs_runtime_directory = config_syncs_runtime_directory(c, u->runtime_directory);
        if (settings.syncs_runtime_directory)
            refuse_moved_directory(plan, u);
        drop_in_format_gate(&settings, &units->set, u, text);
        if (drop_in_probe_file(u->id, c->name) == DROP_IN_FILE_OTHER_LEASE)
            refuse_other_lease(plan, u->id);
        reload = plan_write(plan, path, text) || needs_reload(u, true) || reload;
        reload = plan_spare(plan, u->id, text) || reload;
    }
    return reload;
}

/*
 * Warns of units that have our drop-in, but are no longer in controller_unit. The drop-in stays: only the
 * administrator knows whether such a unit may run on every host.
 */
static void print_former_units(const struct config *c, const struct unit_set *set)
{
    char names[UNIT_SET_NAMES_SIZE] = "", path[PATH_MAX];

    drop_in_list_units(c->name, names);
    WORDLIST_FOREACH (name, names)
        if (!unit_set_find(set, name.word)) {
            drop_in_name_files(name.word, path);
            output_error(
                "warning: %s is not in controller_unit, so nothing stops it. Add it there, or remove %s",
                name.word, path);
        }
}

void units_plan_gate(struct plan *plan, const struct config *c, struct units *units, bool reload)
{
    const struct local_status status = local_status_running(c);

    units->config = c;
    if (any_runs_ungated(units))
        plan_call_quietly(plan, units_open_gate_for_adoption, units);
    if (plan_gate_files(plan, c, units) || reload)
        plan_systemctl(plan, ARGV("daemon-reload"));
    print_former_units(c, &units->set);
    if (status.exists && strcmp(status.units, c->controller_unit) != 0)
        printf(
            "the running sidecar does not control these units yet. Type: systemctl restart galera-lease@%s\n",
            c->name);
}

void units_list_for_lease(const struct config *c, const struct units *units, char ret[UNIT_SET_NAMES_SIZE])
{
    ret[0] = '\0';
    UNIT_SET_FOREACH (u, &units->set)
        if (takes_drop_in(u) && drop_in_probe_file(u->id, c->name) != DROP_IN_FILE_OTHER_LEASE)
            wordlist_add(ret, UNIT_SET_NAMES_SIZE, u->id);
    drop_in_list_units(c->name, ret);
}

/*
 * Writes @text to each drop-in of this lease; NULL removes them. The spare copies are always removed: a spare
 * would still block its unit after the operator has deleted the drop-in.
 */
static bool plan_own_drop_ins(struct plan *plan, const struct config *c, const struct units *units,
                              const char *text)
{
    char names[UNIT_SET_NAMES_SIZE], path[PATH_MAX];
    bool reload = false;

    units_list_for_lease(c, units, names);
    WORDLIST_FOREACH (name, names) {
        const struct unit_info *u = unit_set_find(&units->set, name.word);

        drop_in_format_path(name.word, path);
        bool changes = text ? plan_write(plan, path, text) : plan_remove(plan, path);

        drop_in_format_spare_path(name.word, path);
        changes = plan_remove(plan, path) || changes;
        reload = reload || changes || (u && needs_reload(u, false));
    }
    return reload;
}

/* The first unit's drop-in is written first: it blocks all units (units_block_path()). */
bool units_plan_block(struct plan *plan, const struct config *c, const struct units *units)
{
    char path[PATH_MAX], text[DROP_IN_SIZE];

    drop_in_format_block(c->name, units_block_path(units, path), text);
    return plan_own_drop_ins(plan, c, units, text);
}

bool units_plan_remove_drop_ins(struct plan *plan, const struct config *c, const struct units *units)
{
    return plan_own_drop_ins(plan, c, units, NULL);
}
