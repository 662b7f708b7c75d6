#include "cli/inspect/hook_probe.h"

#include <stdio.h>

#include "controller/hook/hook.h"
#include "util/clocks.h"

static void keep_first_line(void *userdata, const char *line)
{
    char *text = userdata;

    if (text[0] == '\0')
        snprintf(text, HOOK_PROBE_TEXT_SIZE, "%s", line);
}

struct hook_probe hook_probe_run(const struct config *c, const char *role)
{
    struct hook_probe probe = {};
    char launcher[CONFIG_PATH_MAX + 32], line[HOOK_PROBE_TEXT_SIZE] = "";
    struct hook_facts hook_facts = config_hook_facts(c);
    struct hook_spec spec = {.kind = HOOK_CHECK,
                             .path = c->check,
                             .launcher = launcher,
                             .page_fd = -1,
                             .budget_ns = c->timing.check_budget_ns};
    uint64_t start_ns = clocks_boot_ns();
    struct hook_run run;

    hook_facts.role = role;
    hook_facts.reason = "doctor"; /* do not rename: users' hooks may compare this value */
    snprintf(launcher, sizeof launcher, "%s/galera-lease-launch", config_libexec_dir(c));
    enum hook_outcome outcome = hook_run_blocking_into(&run, &spec, &hook_facts, keep_first_line, line);

    probe.elapsed_ns = clocks_boot_ns() - start_ns;
    probe.state = outcome == HOOK_OK        ? CONTROLLER_RUNNING
                  : outcome == HOOK_STOPPED ? CONTROLLER_STOPPED
                                            : CONTROLLER_UNKNOWN;
    if (outcome == HOOK_TIMED_OUT)
        snprintf(probe.error, sizeof probe.error, "no answer within check_budget");
    else if (outcome == HOOK_NOT_RUN)
        snprintf(probe.error, sizeof probe.error, "no answer, because it cannot be run");
    else if (probe.state == CONTROLLER_UNKNOWN)
        snprintf(probe.error, sizeof probe.error, "exit code %d%s%s", run.code,
                 line[0] ? ": " : ", and no output", line);
    return probe;
}

enum controller_state hook_probe_without_sidecar(const struct config *c, char ret_reason[PROBLEM_TEXT_SIZE])
{
    const struct hook_probe probe = hook_probe_run(c, lease_role_name(LEASE_BOOT));

    snprintf(ret_reason, PROBLEM_TEXT_SIZE, "its check gave %s", probe.error);
    return probe.state;
}
