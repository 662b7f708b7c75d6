/* The watchdog: for the sidecar that runs, and for the one that starts next. */
#include "cli/check/check.h"

static void add_fault(const struct config *c, const struct problem *w, const char *when, struct findings *f)
{
    bool needed = config_requires_watchdog(c);

    findings_add(
        f, needed ? FINDING_FAIL : FINDING_WARN, "watchdog", c->watchdog_device,
        w->remedy[0] ? w->remedy : "fix that, set another watchdog_device, or set watchdog = \"off\"",
        "it cannot be used%s: %s. %s", when, w->reason,
        needed ? "This member does not lead" : "This host is not reset if its controller cannot be stopped");
}

void check_watchdog(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    const struct problem *now = &h->watchdog, *next = &h->next_watchdog;

    if (!facts_sidecar_responds(h)) {
        if (next->reason[0])
            add_fault(facts->config, next, "", f);
    } else if (next->remedy[0]) {
        /* The running sidecar may have an earlier build or other times. */
        add_fault(facts->config, next, now->reason[0] ? "" : " after a restart of the sidecar", f);
    } else if (now->reason[0]) {
        add_fault(facts->config, now, "", f);
    }
}
