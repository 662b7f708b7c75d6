#include "daemon/controller/hooks.h"

#include <stdio.h>
#include <string.h>

#include "controller/proc/user.h"
#include "controller/unit.h"
#include "daemon/sidecar.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"

#define CHECKS_PER_HOOK_RUN 12 /* a follower runs the hook for every 12th check: once a minute */

static void on_hook_ready(void *userdata);

/* The core takes the hook for running, but it has no process yet. */
static bool is_deferred(const struct node *n)
{
    return n->hooks.quick_check_running || n->hooks.start_waits;
}

static bool leads_in_stall(const struct node *n)
{
    return n->lease.role == LEASE_LEADER && lease_stalled(&n->lease);
}

/* A check may fail throughout a stall. Only the first failure is logged. */
static bool check_has_failed_in_stall(const struct node *n)
{
    return n->hooks.kind == LEASE_HOOK_CHECK && n->hooks.bad_check_code != 0 && leads_in_stall(n);
}

static void on_hook_line(void *userdata, const char *line)
{
    struct node *n = userdata;

    escapes_take_line(n, line);
    /* Other hooks may print secrets, and the cause of a failure goes into the database. */
    if (n->hooks.kind == LEASE_HOOK_PROMOTE && config_driver(n->config)->prints_no_secret &&
        n->hooks.run.current_part + 1 == n->hooks.run.part_count)
        snprintf(n->hooks.last_line, sizeof n->hooks.last_line, "%s", line);
    bool repeats =
        check_has_failed_in_stall(n) || (n->lease.stop.phase == LEASE_STOP_WAIT && n->stops.current.waits);

    log_emit(repeats ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, "hook-output", "The hook printed a line", NULL,
             "lease=%s hook=%s step=%s line=%s", n->config->name, hook_kind_name(n->hooks.run.kind),
             hook_part_name(&n->hooks.run), LOG_QUOTE(line));
}

static const struct {
    enum hook_kind kind;
    enum counters_hook counter;
} hook_kinds[] = {
    [LEASE_HOOK_PROMOTE] = {HOOK_PROMOTE, COUNTERS_PROMOTE},
    [LEASE_HOOK_DEMOTE] = {HOOK_DEMOTE, COUNTERS_DEMOTE},
    [LEASE_HOOK_CHECK] = {HOOK_CHECK, COUNTERS_CHECK},
};

static void count_hook_end(struct node *n, bool failed)
{
    counters_hook_ended(&n->counters, hook_kinds[n->hooks.kind].counter, failed, clocks_boot_ns());
}

/* From now on a fence finds the processes of this promote, and no older processes. */
static void prepare_promote(struct node *n)
{
    n->hooks.extra_hooks_missed = false;
    user_forget(n->config->run_dir); /* its groups may have changed */
    controller_watch_reset(n);
    page_clear_supervisors(n->guardian.page);
    crash_cleanup_mark_promote(n);
}

static void unwatch_hook(struct node *n)
{
    if (n->hooks.end_fd >= 0)
        loop_unwatch(n->loop, n->hooks.end_fd);
    if (n->hooks.out_fd >= 0)
        loop_unwatch(n->loop, n->hooks.out_fd);
    n->hooks.end_fd = -1;
    n->hooks.out_fd = -1;
}

/* A hook of several parts has new descriptors for every part. */
static void watch_hook(struct node *n)
{
    n->hooks.end_fd = hook_exit_fd(&n->hooks.run);
    n->hooks.out_fd = n->hooks.run.child.out_fd;
    if (n->hooks.end_fd >= 0)
        loop_watch(n->loop, n->hooks.end_fd, on_hook_ready, n);
    if (n->hooks.out_fd >= 0)
        loop_watch(n->loop, n->hooks.out_fd, on_hook_ready, n);
}

static void record_outcome(struct node *n, enum hook_outcome outcome)
{
    bool is_check = n->hooks.kind == LEASE_HOOK_CHECK;
    bool quiet = is_check && (outcome == HOOK_OK || outcome == HOOK_STOPPED || check_has_failed_in_stall(n) ||
                              (outcome == HOOK_TIMED_OUT && leads_in_stall(n)));

    log_emit(quiet                ? LOG_LEVEL_DEBUG
             : outcome == HOOK_OK ? LOG_LEVEL_INFO
                                  : LOG_LEVEL_WARNING,
             "hook-end", "The hook ended", NULL, "lease=%s hook=%s step=%s outcome=%s code=%d epoch=%llu%s%s",
             n->config->name, hook_kind_name(n->hooks.run.kind), hook_part_name(&n->hooks.run),
             hook_outcome_name(outcome), n->hooks.run.code, (unsigned long long)n->hooks.run.epoch,
             n->hooks.run.parts_disagree ? " why=\"one part of the directory says running, another stopped\""
                                         : "",
             is_check && outcome == HOOK_FAILED ? " expected=\"" CHECK_EXIT_CODES_TEXT "\"" : "");
    if (is_check)
        n->hooks.bad_check_code = outcome == HOOK_FAILED ? n->hooks.run.code : 0;
    else
        starts_record_hook(n, &n->hooks.run, outcome,
                           n->escapes.notice[0] ? n->escapes.notice : n->hooks.last_line);
}

/* NULL: run no extra hooks. Units that `disable` leaves running keep what these hooks have set up. */
static const char *extra_hooks(const struct node *n)
{
    return !hook_is_empty(n->config->extra_hooks) && !unit_is_detached(n->config->run_dir)
               ? n->config->extra_hooks
               : NULL;
}

/* Would the core take this result for a confirmed stop? A leader only learns that its controller has died. */
static bool confirms_stop(const struct node *n, enum hook_outcome outcome)
{
    return outcome == HOOK_STOPPED && n->lease.role != LEASE_LEADER && !n->lease.controller.stopped;
}

/* A shell that cannot find a program exits with the same code as the launcher: CHILD_EXIT_EXEC. */
static bool ran_nothing(const struct hook_run *run, enum hook_outcome outcome)
{
    return run->part_count <= 1 && run->extra_part == 0 &&
           (outcome == HOOK_NOT_RUN || (outcome == HOOK_FAILED && run->code == CHILD_EXIT_EXEC));
}

static void queue_result(struct node *n, uint32_t id, enum hook_outcome outcome)
{
    struct lease_event e = {.type = LEASE_EVENT_HOOK, .hook = {.id = id, .result = LEASE_HOOK_FAILED}};

    /* R9.10: a stop is confirmed only once the extra hooks have succeeded. */
    if (confirms_stop(n, outcome) && extra_hooks(n) && !n->hooks.extra_hooks_done) {
        log_warning("extra-hooks",
                    "The controller has stopped, but that counts only once the extra hooks have succeeded",
                    NULL, "lease=%s extra_hooks=%s", n->config->name, n->config->extra_hooks);
        outcome = HOOK_FAILED;
    }
    n->hooks.waiting_stop_id = confirms_stop(n, outcome) && !floating_ips_remove(n) ? id : 0;
    if (n->hooks.waiting_stop_id != 0)
        return;
    if (outcome == HOOK_OK || outcome == HOOK_STOPPED)
        e.hook.result = outcome == HOOK_OK ? LEASE_HOOK_DONE : LEASE_HOOK_STOPPED;
    count_hook_end(n, e.hook.result == LEASE_HOOK_FAILED);
    if (n->hooks.kind == LEASE_HOOK_DEMOTE && ran_nothing(&n->hooks.run, outcome))
        e.hook.result = LEASE_HOOK_NOT_RUN;
    event_queue_push(&n->events, &e);
}

static void finish_hook(struct node *n, enum hook_outcome outcome)
{
    record_outcome(n, outcome);
    escapes_end_hook(n, outcome);
    if (n->hooks.kind == LEASE_HOOK_DEMOTE)
        n->hooks.extra_hooks_done = outcome == HOOK_OK && n->hooks.run.extra_part != 0;
    if (n->hooks.kind == LEASE_HOOK_PROMOTE && outcome != HOOK_OK)
        unit_watch_explain_failed_start(n);
    queue_result(n, n->hooks.id, outcome);
    if (n->hooks.kind == LEASE_HOOK_PROMOTE) {
        controller_watch_take_trees(n, &n->hooks.run);
        crash_cleanup_unmark_promote(n);
    }
    if (n->hooks.kind == LEASE_HOOK_CHECK)
        n->hooks.check_works = outcome == HOOK_OK || outcome == HOOK_STOPPED;
    hook_deinit(&n->hooks.run);
    n->hooks.id = 0;
}

/*
 * The controller is stopped only if the check hook and the probe both say so. Processes that remain after the
 * hook said "stopped" are unknown to the hook, and are killed. If that exceeds the check's budget, the core
 * ends the check, and the stop is not confirmed.
 */
static void kill_leftovers(void *userdata)
{
    struct node *n = userdata;

    if (!n->hooks.killing_leftovers)
        return;
    struct controller_ref ref = controller_watch_ref(n);

    n->hooks.killing_leftovers = !controller_confirm_stop(&ref);
    if (!n->hooks.killing_leftovers) {
        finish_hook(n, HOOK_STOPPED);
        return;
    }
    stops_record_killed_leftovers(n);
    controller_kill(&ref);
    loop_set_timer(n->loop, NODE_TIMER_LEFTOVERS, LEASE_NS_PER_MS, kill_leftovers, n);
}

static void on_hook_ready(void *userdata)
{
    struct node *n = userdata;

    if (n->hooks.id == 0 || n->hooks.killing_leftovers || is_deferred(n))
        return;
    unwatch_hook(n); /* before dispatch closes the fds: their numbers may be reused at once */
    enum hook_outcome outcome = hook_dispatch(&n->hooks.run);

    if (outcome == HOOK_PENDING) {
        watch_hook(n);
    } else if (stops_keeps_waiting(n, outcome)) {
        finish_hook(n, HOOK_OK);
    } else if (outcome == HOOK_STOPPED) {
        controller_watch_record_exit(n);
        n->hooks.killing_leftovers = true;
        kill_leftovers(n);
    } else {
        finish_hook(n, outcome);
    }
}

static const char *start_error_text(const struct hook_run *run, int r, char buf[HOOK_LINE_MAX])
{
    if (!run->backup_name[0])
        return strerror(-r);
    snprintf(
        buf, HOOK_LINE_MAX,
        "the directory holds %s, which is named like a backup, without its original: rename it if it is the "
        "hook, else move it out of the directory",
        run->backup_name);
    return buf;
}

struct hook_facts hooks_make_facts(const struct node *n)
{
    struct hook_facts facts = config_hook_facts(n->config);

    facts.promote_cgroup = n->cgroups.controller;
    return facts;
}

struct hook_spec hooks_make_spec(const struct node *n, enum hook_kind kind, const char *path,
                                 const char *cgroup, uint64_t budget_ns)
{
    return (struct hook_spec){.kind = kind,
                              .path = path,
                              .launcher = n->launcher_path,
                              .cgroup = cgroup[0] ? cgroup : NULL,
                              .page_fd = kind == HOOK_PROMOTE ? n->guardian.page_fd : -1,
                              .budget_ns = budget_ns};
}

static void run_hook_command(struct node *n, const struct lease_command *c)
{
    bool promote = c->hook.hook == LEASE_HOOK_PROMOTE;
    bool check = c->hook.hook == LEASE_HOOK_CHECK;
    const char *path = promote ? n->config->promote : check ? n->config->check : n->config->demote;
    struct hook_spec spec =
        hooks_make_spec(n, hook_kinds[c->hook.hook].kind, path,
                        promote ? n->cgroups.controller : n->cgroups.hook, c->hook.budget_ns);
    struct hook_facts facts = hooks_make_facts(n);
    char error[HOOK_LINE_MAX];

    spec.extra = check ? NULL : extra_hooks(n);
    facts.address = promote ? own_address_for_promote(n) : NULL;
    facts.role = lease_role_name(n->lease.role);
    facts.reason = lease_reason_name(c->hook.reason);
    facts.previous = c->hook.previous;
    facts.command = promote ? n->config->controller_command : NULL;
    facts.epoch = c->hook.epoch;
    facts.nonce = c->hook.nonce.bytes;
    if (!check)
        log_info("hook-start", "The hook starts", NULL,
                 "lease=%s hook=%s path=%s epoch=%llu reason=%s budget_ms=%llu", n->config->name,
                 hook_kind_name(spec.kind), spec.path, (unsigned long long)c->hook.epoch, facts.reason,
                 (unsigned long long)(c->hook.budget_ns / LEASE_NS_PER_MS));
    if (promote)
        prepare_promote(n);
    int r = hook_start(&n->hooks.run, &spec, &facts, on_hook_line, n);

    if (r < 0) {
        log_error("hook-start",
                  "Cannot start the hook, so it has failed. After promote the lease is released. After "
                  "demote or check the guardian may fence the controller",
                  "Check the path, libexec_dir and the limit on processes",
                  "lease=%s hook=%s path=%s launcher=%s error=%s", n->config->name, hook_kind_name(spec.kind),
                  spec.path, spec.launcher, LOG_QUOTE(start_error_text(&n->hooks.run, r, error)));
        if (!check)
            starts_record_hook(n, NULL, HOOK_NOT_RUN,
                               FORMAT(DETAIL_TEXT_SIZE, "the %s hook %s%s could not be run: %s",
                                      hook_kind_name(spec.kind), spec.path,
                                      spec.extra ? " or an extra hook" : "",
                                      start_error_text(&n->hooks.run, r, error)));
        queue_result(n, c->hook.id, HOOK_NOT_RUN);
        return;
    }
    n->hooks.id = c->hook.id;
    watch_hook(n);
}

/*
 * Nearly all checks are routine: the leader's controller runs, a demote has stopped it, or a follower has
 * none. A follower still runs the hook sometimes, because a member that cannot run the hook must not lead.
 */
static bool choose_quick_check(struct node *n, const struct lease_command *c)
{
    if (c->hook.hook != LEASE_HOOK_CHECK || !n->hooks.check_works)
        return false;
    if (n->lease.role == LEASE_FOLLOWER)
        return n->lease.controller.check_failures == 0 &&
               ++n->hooks.follower_checks % CHECKS_PER_HOOK_RUN != 0;
    return n->lease.role == LEASE_LEADER || n->lease.role == LEASE_DEMOTING;
}

static void run_deferred_command(struct node *n)
{
    struct lease_command c = n->hooks.deferred_command;

    clocks_sample(&n->clocks);
    c.hook.budget_ns = sub_u64(n->hooks.until_fast_ns, n->clocks.fast_ns);
    run_hook_command(n, &c);
}

void hooks_continue(struct node *n)
{
    const struct problem *problem = &n->floating_ips.report.problem;

    if (n->hooks.waiting_stop_id != 0)
        queue_result(n, n->hooks.waiting_stop_id, HOOK_STOPPED);
    if (!n->hooks.start_waits || requests_delay_start(n) || floating_ips_add(n) == FLOATING_IPS_PENDING)
        return;
    n->hooks.start_waits = false;
    n->hooks.id = 0;
    if (floating_ips_add(n) == FLOATING_IPS_DONE) {
        run_deferred_command(n);
        return;
    }
    log_error("floating-ip", "The controller is not started without its floating IP. The lease is released",
              problem->remedy, "lease=%s why=%s", n->config->name, LOG_QUOTE(problem->reason));
    starts_record_hook(n, NULL, HOOK_NOT_RUN, problem->reason);
    queue_result(n, n->hooks.deferred_command.hook.id, HOOK_NOT_RUN);
}

void hooks_start(struct node *n, const struct lease_command *c)
{
    n->hooks.kind = c->hook.hook;
    n->hooks.last_line[0] = '\0';
    escapes_begin_hook(n);
    n->hooks.extra_hooks_done = n->hooks.extra_hooks_done && c->hook.hook == LEASE_HOOK_CHECK;
    n->hooks.until_fast_ns = n->lease.now.fast_ns + c->hook.budget_ns;
    counters_hook_started(&n->counters, hook_kinds[c->hook.hook].counter, clocks_boot_ns());
    /* A demote with another reason stops a rogue controller (R13). */
    if (c->hook.hook == LEASE_HOOK_DEMOTE && c->hook.reason == n->lease.reason)
        stops_begin_demote(n);
    if (choose_quick_check(n, c)) {
        bool scan_rogue =
            command_rogue_possible(lease_role_name(n->lease.role), lease_reason_name(c->hook.reason));
        enum hook_outcome expected = n->lease.role == LEASE_LEADER ? HOOK_OK : HOOK_STOPPED;

        n->hooks.quick_check_running =
            quick_check_start(&n->hooks.quick_check, c->hook.id, expected, scan_rogue);
    }
    n->hooks.start_waits = c->hook.hook == LEASE_HOOK_PROMOTE &&
                           (floating_ips_add(n) != FLOATING_IPS_DONE || requests_delay_start(n));
    if (!is_deferred(n)) {
        run_hook_command(n, c);
        return;
    }
    n->hooks.deferred_command = *c;
    n->hooks.id = c->hook.id;
    hooks_continue(n);
}

static void on_quick_check(void *userdata)
{
    struct node *n = userdata;
    enum hook_outcome outcome;
    uint32_t id;

    if (!quick_check_take(&n->hooks.quick_check, &id, &outcome) || !n->hooks.quick_check_running ||
        id != n->hooks.id)
        return; /* too late: the check was cancelled */
    n->hooks.quick_check_running = false;
    n->hooks.id = 0;
    if (outcome == HOOK_OK || (outcome == HOOK_STOPPED && !controller_watch_any_left(n))) {
        n->hooks.bad_check_code = 0;
        escapes_end_hook(n, outcome);
        queue_result(n, id, outcome);
        return;
    }
    run_deferred_command(n);
}

void hooks_sync_budget(struct node *n)
{
    if (n->hooks.id == 0 || n->hooks.id != n->lease.hook.id ||
        n->lease.hook.until_fast_ns <= n->hooks.until_fast_ns)
        return;
    if (!is_deferred(n))
        hook_extend_budget(&n->hooks.run, n->lease.hook.until_fast_ns - n->hooks.until_fast_ns);
    n->hooks.until_fast_ns = n->lease.hook.until_fast_ns;
}

void hooks_kill(struct node *n, uint32_t id)
{
    if (n->hooks.waiting_stop_id == id)
        n->hooks.waiting_stop_id = 0;
    if (n->hooks.id == 0 || n->hooks.id != id)
        return;
    bool timed_out = n->lease.now.fast_ns >= n->hooks.until_fast_ns;
    const char *hint = timed_out ? starts_timeout_hint(n, &n->hooks.run) : NULL;

    if (n->hooks.kind != LEASE_HOOK_CHECK && !is_deferred(n))
        log_warning("hook-kill", "The hook was killed", hint,
                    "lease=%s hook=%s step=%s epoch=%llu why=\"%s\"", n->config->name,
                    hook_kind_name(n->hooks.run.kind), hook_part_name(&n->hooks.run),
                    (unsigned long long)n->hooks.run.epoch,
                    timed_out ? "its budget is used up" : "something else is more urgent");
    starts_record_timeout(n);
    /* A hook that is killed for more urgent work does not count as failed. */
    count_hook_end(n, timed_out);
    if (!is_deferred(n)) {
        unwatch_hook(n);
        hook_deinit(&n->hooks.run); /* kills the hook and its remaining processes */
    }
    n->hooks.quick_check_running = n->hooks.start_waits = false;
    if (n->hooks.kind == LEASE_HOOK_PROMOTE)
        crash_cleanup_unmark_promote(n);
    n->hooks.killing_leftovers = false;
    n->hooks.id = 0;
}

void hooks_reload(struct node *n)
{
    n->hooks.extra_hooks_missed = n->lease.holding && n->config->extra_hooks[0];
    page_set_extra_hooks(n->guardian.page, n->config->extra_hooks);
}

int hooks_init(struct node *n)
{
    int r = quick_check_init(&n->hooks.quick_check, n->config);

    n->hooks.end_fd = n->hooks.out_fd = -1;
    hooks_reload(n);
    return r < 0 ? r : loop_watch(n->loop, n->hooks.quick_check.fd, on_quick_check, n);
}
