/* Plans starts and stops of the units by systemctl, for a host that leaves the lease. */
#include <string.h>

#include "cli/setup/units.h"
#include "controller/systemd/drop_in.h"
#include "util/wordlist.h"

/* Skips jobs and static units: their timer or another unit starts them. */
void units_plan_enable(struct plan *plan, const struct units *units)
{
    UNIT_SET_FOREACH (u, &units->set) {
        enum unit_role role = unit_set_role(&units->set, u);

        /* systemd calls a SysV script "generated", whether it starts at boot or not. */
        if (role != UNIT_JOB && role != UNIT_SLICE &&
            wordlist_has("disabled linked generated enabled-runtime", u->unit_file_state)) {
            plan_systemctl(plan, "enable %s", u->id);
            plan_set_progress(plan, "making the controller start at boot");
        }
    }
}

static int stamp_timer(void *context)
{
    drop_in_stamp_timer(context);
    return CLI_OK;
}

/* "enable --now" would not start a SysV script. */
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
        plan_systemctl(plan, "start %s", u->id);
        plan_set_progress(plan, "starting the controller without the lease");
    }
}

/* No "systemctl disable": it removes links that we did not write, such as a linked unit file. */
void units_plan_stop(struct plan *plan, const struct config *c, const struct units *units, bool may_start)
{
    char own[UNIT_SET_NAMES_SIZE], names[UNIT_SET_NAMES_SIZE] = "";

    units_list_for_lease(c, units, own);
    UNIT_SET_FOREACH (u, &units->set)
        if (wordlist_has(own, u->id) && (!unit_info_inactive(u) || (may_start && unit_info_loaded(u))))
            wordlist_add(names, sizeof names, u->id);
    if (names[0]) {
        plan_systemctl(plan, "stop %s", names);
        plan_set_progress(plan, "stopping the controller");
    }
}
