/* This host: its sidecar, guardian, hooks, and what else could start the controller. */
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "util/advice.h"
#include "util/format.h"

#define RESTART_REMEDY "restart it: on a follower at once, on the leader after {switchover}"

static void check_executables(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;

    if (!h->guardian_executable || !h->launcher_executable)
        findings_add(f, FINDING_FAIL, "guardian", h->libexec_dir, "reinstall it, or fix libexec_dir",
                     "%s is missing or not executable: the sidecar does not start",
                     h->guardian_executable ? "galera-lease-launch" : "galera-lease-guardian");
}

/* R7: the sidecar writes its state before a start, and erases it before it releases the lease. */
static void check_state_dir(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;

    if (!h->state_dir_full && !h->state_dir_read_only)
        return;
    findings_add(f, FINDING_FAIL, "sidecar", facts->config->state_dir,
                 h->state_dir_read_only ? "find the cause in the kernel log, then remount it"
                                        : "free some space there",
                 "state_dir is %s: until it is writable, this member starts no controller and does not "
                 "release a lease that it holds",
                 h->state_dir_read_only ? "read-only" : "full");
}

/* The status file is stale. Do not advise a restart of a leader that only could not write the file. */
static void add_unresponsive(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;

    if (h->run_dir_full)
        findings_add(f, FINDING_FAIL, "sidecar", facts->config->run_dir,
                     "free some space there, then check again; a restart does not help",
                     "run_dir is full, so the sidecar (pid %lld) could not write for %lld s: it may still "
                     "lead or follow correctly",
                     h->status.pid, h->status.age_s);
    else
        findings_add(f, FINDING_FAIL, "sidecar", NULL,
                     "check the process and its log (event=status means that it could not write to run_dir, "
                     "which may have been full); if it hangs, restart it",
                     "the sidecar (pid %lld) has written nothing for %lld s: it hangs, is stopped, or died "
                     "and another process has its pid; run_dir is not full",
                     h->status.pid, h->status.age_s);
}

static void check_sidecar(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    bool reason_reported =
        facts->database.connected || !h->status.why_not.text[0]; /* the lease's report has it */

    if (h->status.unreadable)
        return;
    if (!h->status.exists) {
        findings_add(
            f, FINDING_WARN, "sidecar", NULL,
            h->service_enabled
                ? FORMAT(CONFIG_PATH_MAX, "start it: systemctl start galera-lease@%s", facts->config->name)
            : h->service_installed ? advise("start it, unless you have your own unit for it: {enable}")
                                   : advise("start it: {run}"),
            "no sidecar of lease %s runs on this host", facts->config->name);
        return;
    }
    if (!h->status.fresh) {
        add_unresponsive(facts, f);
        return;
    }
    if (h->status.regression)
        findings_add(f, FINDING_WARN, "sidecar", NULL,
                     advise("find out which commits were lost, then run {alarm ack} --reason TEXT"),
                     "the epoch in the database went back: commits were lost");
    if (h->old_build)
        findings_add(f, FINDING_WARN, "sidecar", NULL, advise(RESTART_REMEDY),
                     "another build is installed: this sidecar runs the old one until it is restarted");
    if (h->changes.need_reload[0])
        findings_add(f, FINDING_WARN, "sidecar", NULL,
                     h->outside_service
                         ? FORMAT(CONFIG_PATH_MAX, "kill -HUP %lld", h->status.pid)
                         : FORMAT(CONFIG_PATH_MAX, "systemctl reload galera-lease@%s", facts->config->name),
                     "the configuration has changed, but the sidecar has not reloaded it: %s",
                     h->changes.need_reload);
    if (h->changes.need_restart[0])
        findings_add(
            f, FINDING_WARN, "sidecar", NULL, advise(RESTART_REMEDY),
            "the configuration has changed, but the sidecar keeps the old value until it is restarted: %s",
            h->changes.need_restart);
    if (!h->status.guardian_up)
        findings_add(f, FINDING_FAIL, "guardian", NULL, "check the sidecar's log, then restart it",
                     "the sidecar runs without its guardian: it does not lead");
    else
        findings_add(
            f, FINDING_OK, "sidecar", NULL, NULL, "it runs as %s, and its guardian runs%s%s", h->status.role,
            reason_reported ? "" : ". Why it does not lead: ", reason_reported ? "" : h->status.why_not.text);
}

/* Is the sidecar between leader and follower? Then the controller may or may not run. */
static bool role_is_changing(const struct host_facts *h)
{
    return h->status.fresh && strcmp(h->status.role, "leader") != 0 &&
           strcmp(h->status.role, "follower") != 0;
}

/* Does the result of the check hook match the sidecar's role? */
static void check_hook_result(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    const char *hook = facts->config->check;
    bool changing = role_is_changing(h);

    if (!h->check_hook_ran)
        return;
    if (facts_role_is_unknown(h) && h->check_hook.state != CONTROLLER_UNKNOWN) {
        findings_add(f, FINDING_SKIP, "hooks", hook, NULL,
                     "this member's role is unknown: the check hook's result is not compared with it");
        return;
    }
    switch (h->check_hook.state) {
    case CONTROLLER_UNKNOWN:
        findings_add(
            f, FINDING_FAIL, "hooks", hook,
            "run it by hand and fix the error that it prints; exit code 0 means running, 3 means stopped",
            "the check hook reports neither \"running\" nor \"stopped\": %s", h->check_hook.error);
        return;
    case CONTROLLER_RUNNING:
        if (changing)
            break;
        if (!h->status.exists)
            findings_add(f, FINDING_WARN, "hooks", hook,
                         "note that the sidecar will stop this controller when the sidecar starts",
                         "the check hook says that a controller runs here, but no sidecar runs");
        else if (!facts_sidecar_leads(h))
            findings_add(f, FINDING_FAIL, "hooks", hook, "stop that controller; if none runs, fix the hook",
                         "the check hook says that the controller runs, but this member is %s",
                         h->status.role);
        else
            findings_add(f, FINDING_OK, "hooks", hook, NULL,
                         "the check hook says that the controller runs, and this member leads");
        break;
    case CONTROLLER_STOPPED:
        if (changing)
            break;
        if (facts_sidecar_leads(h))
            findings_add(f, FINDING_FAIL, "hooks", hook,
                         "check the controller's own log; if the controller does run, fix the hook",
                         "the check hook says that nothing runs, but this member leads");
        else
            findings_add(f, FINDING_OK, "hooks", hook, NULL,
                         "the check hook says that nothing runs, and this member does not lead");
        break;
    }
    if (changing)
        findings_add(f, FINDING_SKIP, "hooks", hook, NULL,
                     "this member is %s right now: the check hook's result is not compared with its role",
                     h->status.role);
    if (2 * h->check_hook.elapsed_ns > facts->config->timing.check_budget_ns)
        findings_add(f, FINDING_WARN, "hooks", hook, "make the check hook faster, or raise check_budget",
                     "the check hook took %s of its check_budget of %s",
                     FORMAT_DURATION(h->check_hook.elapsed_ns / LEASE_NS_PER_MS * LEASE_NS_PER_MS),
                     FORMAT_DURATION(facts->config->timing.check_budget_ns));
}

/*
 * R33: notes the fences that no drill has tested. A switchover uses no fence, so a broken one stays hidden.
 */
static void check_unproven_fences(const struct check_facts *facts, struct findings *f)
{
    if (facts->database.unproven_fences)
        findings_add(f, FINDING_NOTE, "hooks", NULL,
                     advise("when a crash of the controller is acceptable: {drill --force-stop}"),
                     "no forced stop has proved your own %s on %s",
                     !config_has_own_check(facts->config)  ? "fence"
                     : config_has_own_fence(facts->config) ? "fence and check"
                                                           : "check",
                     facts->database.unproven_fences);
}

static void check_health_url(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;

    if (!h->status.unhealthy)
        return;
    if (facts->database.freshness.evidence == EVIDENCE_PULSE)
        findings_add(f, FINDING_SKIP, "health_url", facts->config->health_url, NULL,
                     "its failure does not count while writes are stalled: %s", h->status.health_text);
    else
        findings_add(f, h->status.starting ? FINDING_WARN : FINDING_FAIL, "health_url",
                     facts->config->health_url,
                     "check the controller's own log; if the controller is healthy, fix health_url, "
                     "health_text, health_ca or health_pin",
                     "the controller runs%s, but this URL reports it as unhealthy: %s",
                     h->status.starting ? " (it has just started)" : "", h->status.health_text);
}

void check_host(const struct check_facts *facts, struct findings *f)
{
    check_executables(facts, f);
    check_state_dir(facts, f);
    check_watchdog(facts, f);
    check_sidecar(facts, f);
    check_units(facts, f);
    check_boot(facts, f);
    check_hook_result(facts, f);
    check_health_url(facts, f);
    check_unproven_fences(facts, f);
}

/* ---------------------------------------------------------------- the watchdog */

/* The watchdog: for the sidecar that runs, and for the one that starts next. */

static void add_fault(const struct config *c, const struct problem *w, const char *when, struct findings *f)
{
    bool needed = config_requires_watchdog(c);

    findings_add(
        f, needed ? FINDING_FAIL : FINDING_WARN, "watchdog", c->watchdog_device,
        w->remedy[0] ? w->remedy : "fix that, set another watchdog_device, or set watchdog = \"off\"",
        "it cannot be used%s: %s. %s", when, w->text,
        needed ? "This member does not lead" : "This host is not reset if its controller cannot be stopped");
}

void check_watchdog(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    const struct problem *now = &h->status.watchdog.fault, *next = &h->next_watchdog;

    if (!h->status.fresh) {
        if (next->text[0])
            add_fault(facts->config, next, "", f);
    } else if (next->remedy[0]) {
        /* The running sidecar may have an earlier build or other times. */
        add_fault(facts->config, next, now->text[0] ? "" : " after a restart of the sidecar", f);
    } else if (now->text[0]) {
        add_fault(facts->config, now, "", f);
    }
}
