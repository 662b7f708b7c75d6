#include <stdio.h>
#include <string.h>

#include "controller/hook/hook.h"
#include "controller/libexec/unit_hook.h"
#include "controller/systemd/drop_in.h"
#include "controller/unit.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/wordlist.h"

static const struct {
    const char *name;
    int (*run)(struct unit_hook *hook);
} hooks[] = {
    {"promote", unit_hook_promote},
    {"demote", unit_hook_demote},
    {"fence", unit_hook_fence},
    {"check", unit_hook_check},
};

/*
 * On the last member, `galera-lease disable` ends the sidecar, but leaves the units running. So the hooks do
 * not touch them: a stop succeeds, a promote fails, and a check answers what the role expects.
 */
static int run_for_detached_units(const struct unit_hook *h, const char *hook)
{
    if (strcmp(hook, "check") == 0)
        return strcmp(h->role, "leader") == 0 ? 0 : HOOK_EXIT_STOPPED;
    printf("galera-lease disable has taken %s out of the lease's control\n", h->unit_names);
    return strcmp(hook, "promote") == 0;
}

int main(int argc, char **argv)
{
    static struct unit_hook h;
    const char *hook = getenv_or_empty("GALERA_LEASE_HOOK");
    uint64_t budget_ms = 0;

    setlinebuf(stdout);
    advice_set_lease(getenv_or_empty("GALERA_LEASE_NAME"));
    h.started_ns = clocks_boot_ns();
    if (argc == 4 && strcmp(argv[1], DROP_IN_HOLD_VERB) == 0) {
        h.run_dir = argv[2];
        unit_hook_hold_stop(&h, argv[3]);
        return 0;
    }
    /* A script that wraps the hook may set only UNIT. */
    h.unit_names = getenv_or_empty("GALERA_LEASE_UNITS");
    if (!wordlist_has(h.unit_names, getenv_or_empty("GALERA_LEASE_UNIT")))
        h.unit_names = getenv_or_empty("GALERA_LEASE_UNIT");
    h.run_dir = getenv_or_empty("GALERA_LEASE_RUNDIR");
    h.role = getenv_or_empty("GALERA_LEASE_ROLE");
    h.reason = getenv_or_empty("GALERA_LEASE_REASON");
    parse_u64(getenv_or_empty("GALERA_LEASE_EPOCH"), &h.epoch);
    if (wordlist_count(h.unit_names) == 0) {
        puts("controller_unit is not set");
        return 1;
    }
    if (!h.run_dir[0] || parse_u64(getenv_or_empty("GALERA_LEASE_BUDGET_MS"), &budget_ms) < 0) {
        puts("GALERA_LEASE_RUNDIR or GALERA_LEASE_BUDGET_MS is not set: galera-lease runs this program as a "
             "hook");
        return 1;
    }
    h.budget_ns = budget_ms * NS_PER_MS;
    if (unit_is_detached(h.run_dir))
        return run_for_detached_units(&h, hook);
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
        if (strcmp(hooks[i].name, hook) == 0)
            return hooks[i].run(&h);
    printf("unknown hook %s\n", hook);
    return 1;
}
