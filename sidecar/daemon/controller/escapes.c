/* Finds controllers that run outside our supervision. */
#include "daemon/controller/escapes.h"

#include <stdio.h>
#include <sys/stat.h>

#include "controller/proc/user.h"
#include "controller/process.h"
#include "controller/record.h"
#include "controller/unit.h"
#include "daemon/controller/controller_watch.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/run_dir.h"

/* ---------------------------------------------------------------- a promote that leaves no process */

static bool needs_no_process(const char *hook, const char *libexec_dir)
{
    _cleanup_(globfree) glob_t parts = {};
    struct stat st;

    if (stat(hook, &st) < 0 || fsio_glob(hook, S_ISDIR(st.st_mode) ? "/*" : "", 0, &parts) != 0)
        return false;
    for (size_t i = 0; i < parts.gl_pathc; i++)
        if (!driver_hook_is_shipped(parts.gl_pathv[i], libexec_dir) ||
            driver_of_hook(parts.gl_pathv[i], libexec_dir) != DRIVER_HOOKS)
            return false;
    return true;
}

/*
 * Does the controller run although no process of its promote hook is left? False for a controller that
 * already ran when we took it over: no promote hook ran, so run_dir has no record of a process tree.
 */
static bool is_untracked(const struct escapes *e)
{
    const struct config *c = e->ctx->config;
    const struct controller_ref ref = controller_watch_ref(e->uses.controller);

    if (e->needs_no_process || !(config_has_own_check(c) || config_has_own_fence(c)))
        return false;
    return !process_running(&ref) && tree_probe_all(c->run_dir) == TREE_STOPPED &&
           !unit_has_record(c->run_dir) && !unit_gate_is_open(c->run_dir);
}

static void update_untracked(struct escapes *e)
{
    bool untracked = is_untracked(e);

    if (untracked && !e->untracked && !e->ctx->config->controller_untracked)
        log_warning("untracked",
                    "The promote hook has left no process. Only the fence hook can stop this controller",
                    "For a systemd unit, use controller_unit. Else prove the fence, and set "
                    "controller_untracked = true",
                    "lease=%s member=%s", e->ctx->config->name, e->ctx->config->member);
    e->untracked = untracked;
}

/* ---------------------------------------------------------------- rogues */

void escapes_begin_hook(struct escapes *e)
{
    e->rogue[0] = e->notice[0] = '\0';
    e->untracked = e->untracked && e->ctx->lease->role == LEASE_LEADER;
}

void escapes_take_line(struct escapes *e, const char *line)
{
    if (!config_driver(e->ctx->config)->wraps_scripts || !starts_with(line, SCRIPTS_NOTICE))
        return;
    if (starts_with(line, SCRIPTS_ROGUE_NOTICE))
        utf8_copy(e->rogue, DETAIL_TEXT_SIZE, line + strlen(SCRIPTS_ROGUE_NOTICE));
    utf8_copy(e->notice, DETAIL_TEXT_SIZE, line + strlen(SCRIPTS_NOTICE));
}

static void queue_alarm(struct escapes *e)
{
    e->alarm_due = true;
    strcpy(e->alarm_text, e->rogue);
}

void escapes_report_copy(struct escapes *e, const char *text)
{
    e->alarm_due = e->only_reported = true;
    utf8_copy(e->alarm_text, DETAIL_TEXT_SIZE, text);
}

void escapes_note_alarm(struct escapes *e)
{
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry entry;

    if (e->only_reported || !escapes_describe_rogue(e)[0]) /* no hook has named a process */
        return;
    if (record_open(e->ctx->config->run_dir, RUN_ROGUE_RECORD, &record) >= 0 &&
        record_next(record, &entry) > 0)
        e->alarmed_process = entry.main;
}

static void on_line(void *userdata, const char *line)
{
    escapes_take_line(userdata, line);
}

static bool expects_controller(const struct lease_saved_state *saved)
{
    static const struct lease_nonce none;

    return saved->adopt || saved->mid_promote || saved->fencing ||
           (!saved->rebooted && memcmp(&saved->nonce, &none, sizeof none) != 0);
}

/*
 * R13.4: if the check hook found a running controller now, would that be a rogue one? Not if the previous
 * sidecar has left it running. For systemd units, we tell that from the gate. The list of units in run_dir
 * would not do, because it remains after a stop.
 */
static bool may_find_rogue(const struct config *c)
{
    if (config_driver(c)->needs_drop_ins)
        return !unit_gate_is_open(c->run_dir) && !unit_is_detached(c->run_dir);
    return (config_driver(c)->wraps_scripts || config_has_own_check(c)) &&
           controller_probe(&(struct controller_ref){.run_dir = c->run_dir}) == CONTROLLER_STOPPED;
}

void escapes_init(struct escapes *e, const struct lease_saved_state *saved)
{
    const struct config *c = e->ctx->config;
    const struct hook_spec spec = {.kind = HOOK_CHECK,
                                   .path = c->check,
                                   .launcher = e->ctx->launcher_path,
                                   .page_fd = -1,
                                   .budget_ns = c->timing.check_budget_ns};
    struct hook_facts facts = config_hook_facts(c);

    if (!expects_controller(saved) || saved->adopt)
        user_forget(c->run_dir);
    e->needs_no_process = config_has_own_check(c) && needs_no_process(c->promote, config_libexec_dir(c));
    facts.promote_cgroup = e->ctx->cgroups.controller;
    facts.role = lease_role_name(LEASE_BOOT);
    facts.reason = lease_reason_name(LEASE_REASON_START);
    /*
     * If the previous sidecar's guardian still tries to kill the controller, run the check hook only for its
     * output. That says why the stop is not confirmed.
     */
    if (saved->fencing && config_driver(c)->wraps_scripts)
        hook_run_blocking(&spec, &facts, on_line, e);
    if (expects_controller(saved) || e->needs_no_process || !may_find_rogue(c))
        return;
    if (hook_run_blocking(&spec, &facts, on_line, e) == HOOK_OK)
        queue_alarm(e);
}

void escapes_end_hook(struct escapes *e, enum lease_hook hook, enum hook_outcome outcome)
{
    bool checks_leader = hook == LEASE_HOOK_CHECK && e->ctx->lease->role == LEASE_LEADER;

    if (checks_leader && outcome == HOOK_OK)
        update_untracked(e);
    e->pid_file_lost = checks_leader && outcome == HOOK_OK && starts_with(e->notice, SCRIPTS_LOST_PID_FILE);
    if (!e->rogue[0] || outcome != HOOK_FAILED || !(checks_leader || hook == LEASE_HOOK_PROMOTE))
        return;
    queue_alarm(e);
    /* Report our controller as dead. The core then stops both copies, and restarts ours. */
    if (checks_leader)
        event_queue_push(&e->ctx->events, &(struct lease_event){.type = LEASE_EVENT_PART_ENDED,
                                                                .ended = {.parts_left = true, .dead = true}});
}

/* ---------------------------------------------------------------- identities */

bool escapes_observe_members(struct escapes *e)
{
    size_t count;
    const struct rows_member *members = client_members(e->ctx->client, &count);
    const char *identity = rows_controller_identity(members, count);

    if (!config_driver(e->ctx->config)->finds_copies || !identity[0] ||
        strlen(identity) >= IDENTITY_TEXT_SIZE || strcmp(identity, e->holder_identity) == 0 ||
        fsio_replace_printf(FSIO_PATH(e->ctx->config->run_dir, RUN_HOLDER_IDENTITY), 0644, "%s", identity) <
            0)
        return false;
    strcpy(e->holder_identity, identity);
    return true;
}
