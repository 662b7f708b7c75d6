/* Installs and removes the drop-ins. Only they keep a second controller from starting on this host. */
#include <errno.h>
#include <string.h>

#include "cli/service.h"
#include "cli/units.h"
#include "controller/unit.h"
#include "doctor/status_file.h"
#include "state/state.h"
#include "systemd/drop_in.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/words.h"

/*
 * Units that run without a lease must still start their jobs, and reload. The starting sidecar adopts them,
 * or closes the gate. The lock proves that no sidecar or guardian relies on a closed gate.
 */
static int open_gate_for_adoption(const struct config *c)
{
    _cleanup_(closep) int lock = -1;
    int r = fsio_mkdir_p(c->state_dir, 0700);

    if (r == 0 && state_lock(c->state_dir, &lock) != STATE_OK)
        return CLI_OK;
    if (r == 0)
        r = fsio_mkdir_p(c->run_dir, 0755);
    if (r == 0)
        r = unit_gate_open(c->run_dir, 0);
    if (r < 0)
        fprintf(stderr, "galera-lease: %s or %s cannot be written: %s\n", c->state_dir, c->run_dir,
                strerror(-r));
    return r < 0 ? CLI_FAILED : CLI_OK;
}

static int prepare_running_units(const struct config *c, const struct unit_set *set)
{
    bool ungated = false;

    UNIT_SET_FOREACH (u, set)
        ungated = ungated ||
                  (unit_info_active(u) && !unit_name_is(u->id, "slice") && drop_in_state(u) == DROP_IN_NONE);
    if (!ungated)
        return CLI_OK;
    int r = open_gate_for_adoption(c);

    UNIT_SET_FOREACH (u, set)
        if (unit_info_active(u) && unit_set_role(set, u) == UNIT_DAEMON)
            unit_gate_mark_started(c->run_dir, u->id);
    return r;
}

static int write_drop_ins(const struct cli_options *o, const struct config *c, const struct units *units)
{
    const struct drop_in_settings settings = {c->name, c->run_dir,
                                              c->controller_accept_risk || units->tolerated};
    const struct unit_set *set = &units->set;
    char path[PATH_MAX], text[DROP_IN_SIZE];
    bool reload = false;

    UNIT_SET_FOREACH (u, set) {
        if (unit_set_role(set, u) == UNIT_SLICE)
            continue;
        if (strcmp(u->load_state, "not-found") == 0)
            printf("%s is not installed here. This host cannot run the controller until you install it\n",
                   u->id);
        drop_in_path(u->id, path);
        if (drop_in_up_to_date(&settings, set, u)) {
            printf("%s is up to date\n", path);
            /* An earlier run may have ended before its reload. */
            reload = reload ||
                     (unit_info_loaded(u) && (u->need_daemon_reload || drop_in_state(u) != DROP_IN_CURRENT));
            continue;
        }
        printf("write %s\n", path);
        drop_in_text(&settings, set, u, text);
        if (!o->dry_run && !service_write_file(path, text))
            return CLI_FAILED;
        reload = true;
    }
    return reload ? service_manage(o, "daemon-reload", NULL, NULL) : CLI_OK;
}

/* Only the administrator knows whether a former member may run on every host. */
static void report_former_members(const struct config *c, const struct unit_set *set)
{
    char names[UNIT_SET_NAMES_SIZE] = "", path[PATH_MAX];

    drop_in_list(c->run_dir, names);
    WORDS_FOREACH (name, names)
        if (!unit_set_find(set, name.word)) {
            drop_in_path(name.word, path);
            fprintf(
                stderr,
                "galera-lease: warning: %s is not in controller_unit, so nothing stops it. Add it there, or "
                "remove %s\n",
                name.word, path);
        }
}

int units_gate(const struct cli_options *o, const struct config *c, const struct units *units)
{
    long long age;
    bool answers;
    json_auto_t *status = status_file_read(c, &age, &answers);
    const char *controlled = json_string_value(json_object_get(status, "units"));

    if (units->tolerated && units->set.count == 1) {
        printf("the drop-in of the earlier version stays until these warnings are fixed\n");
        return CLI_OK;
    }
    if (status && !controlled && drop_in_any_old(&units->set)) {
        printf("the sidecar of the earlier version still runs, so its drop-in stays. To finish the upgrade: "
               "systemctl restart galera-lease@%s, then enable again\n",
               c->name);
        return CLI_OK;
    }
    int r = o->dry_run ? CLI_OK : prepare_running_units(c, &units->set);

    if (r == CLI_OK)
        r = write_drop_ins(o, c, units);
    if (r != CLI_OK)
        return r;
    if (controlled && !o->dry_run)
        unit_gate_resume(c->run_dir);
    report_former_members(c, &units->set);
    if (status && (!controlled || strcmp(controlled, c->controller_unit) != 0))
        printf(
            "the running sidecar does not control these units yet. Type: systemctl restart galera-lease@%s\n",
            c->name);
    return CLI_OK;
}

static int remove_drop_in(const struct cli_options *o, const char *unit)
{
    char path[PATH_MAX];

    drop_in_path(unit, path);
    printf("remove %s\n", path);
    if (o->dry_run)
        return CLI_OK;
    if (unlink(path) < 0 && errno != ENOENT) {
        fprintf(stderr, "galera-lease: %s cannot be removed: %s\n", path, strerror(errno));
        return CLI_FAILED;
    }
    *strrchr(path, '/') = '\0';
    (void)rmdir(path); /* unless others' drop-ins are in it */
    return CLI_OK;
}

/* Without a unit file there is nothing to enable or disable. */
static bool has_unit_file(const struct unit_info *u)
{
    return !unit_name_is(u->id, "slice") && strcmp(u->load_state, "not-found") != 0;
}

int units_ungate(const struct cli_options *o, const struct config *c, const struct units *units)
{
    char names[UNIT_SET_NAMES_SIZE] = "";

    UNIT_SET_FOREACH (u, &units->set) {
        if (has_unit_file(u) && service_manage(o, "disable", "--now", u->id) != CLI_OK)
            return CLI_FAILED;
        if (!unit_name_is(u->id, "slice"))
            words_add(names, sizeof names, u->id);
    }
    if (!o->dry_run)
        unit_forget(c->run_dir);
    drop_in_list(c->run_dir, names);
    WORDS_FOREACH (name, names) {
        if (!unit_set_find(&units->set, name.word)) /* a former member; it may no longer exist */
            service_manage(o, "disable", "--now", name.word);
        if (remove_drop_in(o, name.word) != CLI_OK)
            return CLI_FAILED;
    }
    return service_manage(o, "daemon-reload", NULL, NULL);
}

/* "enable --now" would not start a SysV script. */
int units_start(const struct cli_options *o, const struct units *units)
{
    struct unit_set sorted = units->set; /* shares the texts */
    int r = CLI_OK;

    unit_set_sort(&sorted);
    UNIT_SET_FOREACH (u, &sorted) {
        bool enables = unit_set_role(&sorted, u) == UNIT_JOB ? strcmp(u->unit_file_state, "enabled") == 0
                                                             : strcmp(u->unit_file_state, "static") != 0;

        if (has_unit_file(u) && enables && service_manage(o, "enable", NULL, u->id) != CLI_OK)
            r = CLI_FAILED;
    }
    UNIT_SET_FOREACH (u, &sorted) {
        if (!has_unit_file(u) || unit_set_role(&sorted, u) == UNIT_JOB)
            continue;
        if (u->timers_calendar[0] && !o->dry_run)
            drop_in_stamp_timer(u);
        if (service_manage(o, "start", NULL, u->id) != CLI_OK)
            r = CLI_FAILED;
    }
    return r;
}
