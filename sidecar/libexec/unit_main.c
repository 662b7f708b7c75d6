#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controller/unit.h"
#include "hook/hook.h"
#include "libexec/unit_hook.h"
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

const char *unit_hook_variable(const char *name)
{
    char key[64];

    snprintf(key, sizeof key, "GALERA_LEASE_%s", name);
    const char *value = getenv(key);

    return value ? value : "";
}

/* The last member's disable leaves the units running, and ends the sidecar. */
static int run_detached(const struct unit_hook *h, const char *hook)
{
    if (strcmp(hook, "check") == 0)
        return strcmp(h->role, "leader") == 0 ? 0 : HOOK_CHECK_STOPPED;
    printf("galera-lease disable has taken %s out of the lease's control\n", h->names);
    return strcmp(hook, "promote") == 0;
}

int main(void)
{
    static struct unit_hook h;
    uint64_t budget_ms = 0;

    setvbuf(stdout, NULL, _IOLBF, 0);
    h.begun_ns = clocks_boot_ns();
    /* A sidecar of 0.1.0 sets only UNIT, and so may a script that wraps the hook. */
    h.names = unit_hook_variable("UNITS");
    if (!wordlist_has(h.names, unit_hook_variable("UNIT")))
        h.names = unit_hook_variable("UNIT");
    h.run_dir = unit_hook_variable("RUNDIR");
    h.role = unit_hook_variable("ROLE");
    h.reason = unit_hook_variable("REASON");
    parse_u64(unit_hook_variable("EPOCH"), &h.epoch);
    if (wordlist_count(h.names) == 0) {
        puts("controller_unit is not set");
        return 1;
    }
    if (!h.run_dir[0] || parse_u64(unit_hook_variable("BUDGET_MS"), &budget_ms) < 0) {
        puts("GALERA_LEASE_RUNDIR or GALERA_LEASE_BUDGET_MS is not set: galera-lease runs this program as a "
             "hook");
        return 1;
    }
    h.budget_ns = budget_ms * 1000000;
    if (unit_is_detached(h.run_dir))
        return run_detached(&h, unit_hook_variable("HOOK"));
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
        if (strcmp(hooks[i].name, unit_hook_variable("HOOK")) == 0)
            return hooks[i].run(&h);
    printf("unknown hook %s\n", unit_hook_variable("HOOK"));
    return 1;
}
