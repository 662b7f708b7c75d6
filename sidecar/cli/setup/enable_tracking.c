#include "cli/setup/enable_tracking.h"

#include <string.h>

#include "controller/systemd/drop_in.h"
#include "controller/systemd/inspect.h"
#include "controller/systemd/trackable.h"
#include "util/cleanup.h"
#include "util/format.h"

static void warn_of(const struct problem *problem)
{
    if (problem->reason[0])
        output_error("warning: %s\n      do: %s", problem->reason, problem->remedy);
}

static void warn_of_faults(const struct unit_set *set, const struct unit_info *u)
{
    struct trackable faults;

    if (!unit_info_active(u) && drop_in_state(u) == DROP_IN_NONE)
        output_error("warning: %s does not run here, so this member is not eligible\n"
                     "      do: systemctl enable --now %s",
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
        "      do: correct --track-unit, or install that unit",
        u->id, misspelt ? FORMAT(UNIT_NAME_SIZE + 32, ". Did you mean %s?", similar) : ", or is masked.");
}

int enable_tracking_verify(const struct cli_options *o, const struct config *c, bool is_first_host)
{
    _cleanup_(units_deinit) struct units units = {0};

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
