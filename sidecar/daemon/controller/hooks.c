/* Runs hooks for the core. */
#include "daemon/controller/hooks.h"

#include <stdio.h>
#include <string.h>

#include "controller/command.h"
#include "controller/proc/user.h"
#include "controller/unit.h"
#include "daemon/address/floating_ips.h"
#include "daemon/command/key.h"
#include "daemon/command/once.h"
#include "daemon/controller/controller_watch.h"
#include "daemon/controller/crash_cleanup.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/hook_setup.h"
#include "daemon/controller/starts.h"
#include "daemon/controller/stops.h"
#include "daemon/controller/timers.h"
#include "daemon/controller/unit_watch.h"
#include "daemon/requests/requests.h"
#include "daemon/status/own_address.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"

#define CHECKS_PER_HOOK_RUN 12 /* a follower runs the hook for every 12th check: once a minute */

static void on_hook_ready(void *userdata);

/* Is the hook still waiting to start? The core already counts it as running. */
static bool is_deferred(const struct hooks *h)
{
    return h->quick_check_running || h->start_waits;
}

static bool leads_in_stall(const struct hooks *h)
{
    return h->ctx->lease->role == LEASE_LEADER && lease_stalled(h->ctx->lease);
}

/*
 * Has the check hook already failed, while the database's writes are stalled? It may fail throughout the
 * stall, so the callers log repeats only at debug level.
 */
static bool check_has_failed_in_stall(const struct hooks *h)
{
    return h->kind == LEASE_HOOK_CHECK && h->bad_check_code != 0 && leads_in_stall(h);
}

static void on_hook_line(void *userdata, const char *line)
{
    struct hooks *h = userdata;

    escapes_take_line(h->uses.escapes, line);
    /*
     * Keep the last line as the cause of a failed start. That cause goes into the database, so take it only
     * from a shipped hook that prints no secrets.
     */
    if (h->kind == LEASE_HOOK_PROMOTE && config_driver(h->ctx->config)->prints_no_secret &&
        h->run.current_part + 1 == h->run.part_count)
        snprintf(h->last_line, sizeof h->last_line, "%s", line);
    bool repeats = check_has_failed_in_stall(h) ||
                   (h->ctx->lease->stop.phase == LEASE_STOP_WAIT && stops_is_waiting(h->uses.stops));

    log_hook_output(repeats ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, h->ctx->config->name,
                    hook_kind_name(h->run.kind), hook_part_name(&h->run), line);
}

static const struct {
    enum hook_kind kind;
    enum counters_hook counter;
} hook_kinds[] = {
    [LEASE_HOOK_PROMOTE] = {HOOK_PROMOTE, COUNTERS_PROMOTE},
    [LEASE_HOOK_DEMOTE] = {HOOK_DEMOTE, COUNTERS_DEMOTE},
    [LEASE_HOOK_CHECK] = {HOOK_CHECK, COUNTERS_CHECK},
};

static void count_hook_end(struct hooks *h, bool failed)
{
    counters_hook_ended(&h->ctx->counters, hook_kinds[h->kind].counter, failed, clocks_boot_ns());
}

/* Forgets the previous start. From now on a kill of the controller finds only this promote's processes. */
static void prepare_promote(struct hooks *h)
{
    h->extra_hooks_missed = false;
    /* Drop the cached run_as user, because its groups may have changed. */
    user_forget(h->ctx->config->run_dir);
    controller_watch_reset(h->uses.controller);
    page_clear_supervisors(guardian_page(h->uses.guardian));
    crash_cleanup_begin_promote(h->ctx);
    timers_write_order(h->uses.timers);
}

static void unwatch_hook(struct hooks *h)
{
    if (h->end_fd >= 0)
        loop_unwatch(h->ctx->loop, h->end_fd);
    if (h->out_fd >= 0)
        loop_unwatch(h->ctx->loop, h->out_fd);
    h->end_fd = -1;
    h->out_fd = -1;
}

/* A hook of several parts has new descriptors for every part. */
static void watch_hook(struct hooks *h)
{
    h->end_fd = hook_exit_fd(&h->run);
    h->out_fd = h->run.child.out_fd;
    if (h->end_fd >= 0)
        loop_watch(h->ctx->loop, h->end_fd, on_hook_ready, h);
    if (h->out_fd >= 0)
        loop_watch(h->ctx->loop, h->out_fd, on_hook_ready, h);
}

static void record_outcome(struct hooks *h, enum hook_outcome outcome)
{
    bool is_check = h->kind == LEASE_HOOK_CHECK;
    bool quiet = is_check && (outcome == HOOK_OK || outcome == HOOK_STOPPED || check_has_failed_in_stall(h) ||
                              (outcome == HOOK_TIMED_OUT && leads_in_stall(h)));

    log_emit(quiet                ? LOG_LEVEL_DEBUG
             : outcome == HOOK_OK ? LOG_LEVEL_INFO
                                  : LOG_LEVEL_WARNING,
             "hook-end", "The hook ended", NULL, "lease=%s hook=%s step=%s outcome=%s code=%d epoch=%llu%s%s",
             h->ctx->config->name, hook_kind_name(h->run.kind), hook_part_name(&h->run),
             hook_outcome_name(outcome), h->run.code, (unsigned long long)h->run.epoch,
             h->run.parts_disagree ? " why=\"one part of the directory says running, another stopped\"" : "",
             is_check && outcome == HOOK_FAILED ? " expected=\"" CHECK_EXIT_CODES_TEXT "\"" : "");
    if (is_check)
        h->bad_check_code = outcome == HOOK_FAILED ? h->run.code : 0;
    else
        starts_record_hook(h->uses.starts, h->run.kind, &h->run, outcome,
                           escapes_notice(h->uses.escapes)[0] ? escapes_notice(h->uses.escapes)
                                                              : h->last_line);
}

/*
 * The path of the extra hooks to run; NULL: none. They are skipped if `disable` has left the units running,
 * because those units still need what the hooks have set up.
 */
static const char *extra_hooks(const struct hooks *h)
{
    return !hook_is_empty(h->ctx->config->extra_hooks) && !unit_is_detached(h->ctx->config->run_dir)
               ? h->ctx->config->extra_hooks
               : NULL;
}

/*
 * Would the core treat this result as a confirmed stop? Not while this member leads: "stopped" then only
 * means that the controller has died.
 */
static bool confirms_stop(const struct hooks *h, enum hook_outcome outcome)
{
    return outcome == HOOK_STOPPED && h->ctx->lease->role != LEASE_LEADER &&
           !h->ctx->lease->controller.stopped;
}

/*
 * Did a hook with one script and no extra hooks fail before it ran anything? Our program that launches hooks
 * exits with CHILD_EXIT_EXEC if its exec fails, and so does a shell that cannot find a program.
 */
static bool ran_nothing(const struct hook_run *run, enum hook_outcome outcome)
{
    return run->part_count <= 1 && run->extra_part == 0 &&
           (outcome == HOOK_NOT_RUN || (outcome == HOOK_FAILED && run->code == CHILD_EXIT_EXEC));
}

static void queue_result(struct hooks *h, uint32_t id, enum hook_outcome outcome)
{
    struct lease_event e = {.type = LEASE_EVENT_HOOK, .hook = {.id = id, .result = LEASE_HOOK_FAILED}};

    /* R9.10: a stop is confirmed only once the extra hooks have succeeded. */
    if (confirms_stop(h, outcome) && extra_hooks(h) && !h->extra_hooks_done) {
        log_warning("extra-hooks",
                    "The controller has stopped, but that counts only once the extra hooks have succeeded",
                    NULL, "lease=%s extra_hooks=%s", h->ctx->config->name, h->ctx->config->extra_hooks);
        outcome = HOOK_FAILED;
    }
    h->waiting_stop_id = confirms_stop(h, outcome) && !floating_ips_remove(h->uses.floating_ips) ? id : 0;
    if (h->waiting_stop_id != 0)
        return;
    if (outcome == HOOK_OK || outcome == HOOK_STOPPED)
        e.hook.result = outcome == HOOK_OK ? LEASE_HOOK_DONE : LEASE_HOOK_STOPPED;
    count_hook_end(h, e.hook.result == LEASE_HOOK_FAILED);
    if (h->kind == LEASE_HOOK_DEMOTE && ran_nothing(&h->run, outcome))
        e.hook.result = LEASE_HOOK_NOT_RUN;
    event_queue_push(&h->ctx->events, &e);
}

static void finish_hook(struct hooks *h, enum hook_outcome outcome)
{
    record_outcome(h, outcome);
    escapes_end_hook(h->uses.escapes, h->kind, outcome);
    if (h->kind == LEASE_HOOK_DEMOTE)
        h->extra_hooks_done = outcome == HOOK_OK && h->run.extra_part != 0;
    if (h->kind == LEASE_HOOK_PROMOTE && outcome != HOOK_OK)
        unit_watch_explain_failed_start(h->uses.unit_watch);
    queue_result(h, h->id, outcome);
    if (h->kind == LEASE_HOOK_PROMOTE) {
        controller_watch_take_trees(h->uses.controller, &h->run);
        crash_cleanup_end_promote(h->ctx);
    }
    if (h->kind == LEASE_HOOK_CHECK)
        h->check_works = outcome == HOOK_OK || outcome == HOOK_STOPPED;
    hook_deinit(&h->run);
    h->id = 0;
}

/*
 * Kills the tracked processes that remain after the check hook said "stopped". The check finishes only when
 * none is left. If that exceeds the check's time limit, the core ends the check, and the stop is not
 * confirmed.
 */
static void kill_leftovers(void *userdata)
{
    struct hooks *h = userdata;

    if (!h->killing_leftovers)
        return;
    struct controller_ref ref = controller_watch_ref(h->uses.controller);

    h->killing_leftovers = !controller_confirm_stop(&ref);
    if (!h->killing_leftovers) {
        finish_hook(h, HOOK_STOPPED);
        return;
    }
    stops_record_killed_leftovers(h->uses.stops);
    controller_kill(&ref);
    loop_set_timer(h->ctx->loop, TIMER_LEFTOVERS, LEASE_NS_PER_MS, kill_leftovers, h);
}

static void on_hook_ready(void *userdata)
{
    struct hooks *h = userdata;

    if (h->id == 0 || h->killing_leftovers || is_deferred(h))
        return;
    unwatch_hook(h); /* before hook_dispatch() closes the fds: their numbers may be reused at once */
    enum hook_outcome outcome = hook_dispatch(&h->run);

    if (outcome == HOOK_PENDING) {
        watch_hook(h);
    } else if (stops_keeps_waiting(h->uses.stops, outcome)) {
        finish_hook(h, HOOK_OK);
    } else if (outcome == HOOK_STOPPED) {
        controller_watch_record_exit(h->uses.controller);
        h->killing_leftovers = true;
        kill_leftovers(h);
    } else {
        finish_hook(h, outcome);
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

static void run_hook_command(struct hooks *h, const struct lease_command *c)
{
    bool promote = c->hook.hook == LEASE_HOOK_PROMOTE;
    bool check = c->hook.hook == LEASE_HOOK_CHECK;
    const char *path = promote ? h->ctx->config->promote
                       : check ? h->ctx->config->check
                               : h->ctx->config->demote;
    struct hook_spec spec =
        hook_setup_spec(h->ctx, hook_kinds[c->hook.hook].kind, path,
                        promote ? h->ctx->cgroups.controller : h->ctx->cgroups.hook, c->hook.budget_ns);
    struct hook_facts facts = hook_setup_facts(h->ctx);
    char error[HOOK_LINE_MAX];

    spec.page_fd = promote ? guardian_page_fd(h->uses.guardian) : -1;
    spec.parked = promote && h->ctx->job ? &h->ctx->job->launcher : NULL;
    spec.extra = check ? NULL : extra_hooks(h);
    facts.address = promote ? own_address_for_promote(h->uses.own_address) : NULL;
    facts.role = lease_role_name(h->ctx->lease->role);
    facts.reason = lease_reason_name(c->hook.reason);
    facts.previous = c->hook.previous;
    facts.command = promote ? h->ctx->config->controller_command : NULL;
    facts.recycles = promote && h->ctx->config->controller_recycles;
    facts.epoch = c->hook.epoch;
    facts.nonce = c->hook.nonce.bytes;
    if (!check)
        log_info("hook-start", "The hook starts", NULL,
                 "lease=%s hook=%s path=%s epoch=%llu reason=%s budget_ms=%llu", h->ctx->config->name,
                 hook_kind_name(spec.kind), spec.path, (unsigned long long)c->hook.epoch, facts.reason,
                 (unsigned long long)(c->hook.budget_ns / LEASE_NS_PER_MS));
    if (promote)
        prepare_promote(h);
    if (spec.parked)
        h->ctx->job->outcome->is_launched = true;
    int r = hook_start(&h->run, &spec, &facts, on_hook_line, h);

    if (r < 0) {
        log_error("hook-start",
                  "Cannot start the hook, so it has failed. After promote the lease is released. After "
                  "demote or check the guardian may fence the controller",
                  "Check the path, libexec_dir and the limit on processes",
                  "lease=%s hook=%s path=%s launcher=%s error=%s", h->ctx->config->name,
                  hook_kind_name(spec.kind), spec.path, spec.launcher,
                  LOG_QUOTE(start_error_text(&h->run, r, error)));
        if (!check)
            starts_record_hook(h->uses.starts, spec.kind, NULL, HOOK_NOT_RUN,
                               FORMAT(DETAIL_TEXT_SIZE, "the %s hook %s%s could not be run: %s",
                                      hook_kind_name(spec.kind), spec.path,
                                      spec.extra ? " or an extra hook" : "",
                                      start_error_text(&h->run, r, error)));
        queue_result(h, c->hook.id, HOOK_NOT_RUN);
        return;
    }
    h->id = c->hook.id;
    watch_hook(h);
}

/*
 * May we try a quick check before the check hook? Yes if the role tells what to expect: the leader's
 * controller runs, a demote has stopped it, or a follower has none. If the quick check confirms that, the
 * hook does not run. A follower still runs it sometimes, because a member that cannot run the hook must not
 * lead. A command that has left nothing needs no demote hook, either (R38.7).
 */
static bool choose_quick_check(struct hooks *h, const struct lease_command *c)
{
    if (once_needs_no_stop(h->uses.once) && !extra_hooks(h) &&
        (h->ctx->lease->role == LEASE_BOOT || h->ctx->lease->role == LEASE_DEMOTING))
        return true;
    if (c->hook.hook != LEASE_HOOK_CHECK || !h->check_works)
        return false;
    if (h->ctx->lease->role == LEASE_FOLLOWER)
        return h->ctx->lease->controller.check_failures == 0 &&
               ++h->follower_checks % CHECKS_PER_HOOK_RUN != 0;
    return h->ctx->lease->role == LEASE_LEADER || h->ctx->lease->role == LEASE_DEMOTING;
}

static void run_deferred_command(struct hooks *h)
{
    struct lease_command c = h->deferred_command;

    clocks_sample(&h->ctx->clocks);
    c.hook.budget_ns = sub_u64(h->until_fast_ns, h->ctx->clocks.fast_ns);
    run_hook_command(h, &c);
}

static bool start_awaits_database(const struct hooks *h)
{
    return requests_delay_start(h->uses.requests) || timers_delay_start(h->uses.timers) ||
           key_delays_start(h->uses.key);
}

void hooks_continue(struct hooks *h)
{
    const struct problem *problem = &floating_ips_report(h->uses.floating_ips)->problem;

    if (h->waiting_stop_id != 0)
        queue_result(h, h->waiting_stop_id, HOOK_STOPPED);
    if (!h->start_waits || start_awaits_database(h) ||
        floating_ips_add(h->uses.floating_ips) == FLOATING_IPS_PENDING)
        return;
    h->start_waits = false;
    h->id = 0;
    if (floating_ips_add(h->uses.floating_ips) == FLOATING_IPS_DONE) {
        run_deferred_command(h);
        return;
    }
    log_error("floating-ip", "The controller is not started without its floating IP. The lease is released",
              problem->remedy, "lease=%s why=%s", h->ctx->config->name, LOG_QUOTE(problem->text));
    starts_record_hook(h->uses.starts, HOOK_PROMOTE, NULL, HOOK_NOT_RUN, problem->text);
    queue_result(h, h->deferred_command.hook.id, HOOK_NOT_RUN);
}

void hooks_start(struct hooks *h, const struct lease_command *c)
{
    h->kind = c->hook.hook;
    h->last_line[0] = '\0';
    escapes_begin_hook(h->uses.escapes);
    h->extra_hooks_done = h->extra_hooks_done && c->hook.hook == LEASE_HOOK_CHECK;
    h->until_fast_ns = h->ctx->lease->now.fast_ns + c->hook.budget_ns;
    counters_hook_started(&h->ctx->counters, hook_kinds[c->hook.hook].counter, clocks_boot_ns());
    /*
     * Track only the stop of our own controller. If the demote's reason is not the reason for our last role
     * change, it stops a rogue controller (R13).
     */
    if (c->hook.hook == LEASE_HOOK_DEMOTE && c->hook.reason == h->ctx->lease->reason)
        stops_begin_demote(h->uses.stops);
    if (choose_quick_check(h, c)) {
        bool scan_rogue = !h->ctx->is_unlisted && command_rogue_possible(lease_role_name(h->ctx->lease->role),
                                                                         lease_reason_name(c->hook.reason));
        enum hook_outcome expected = h->ctx->lease->role == LEASE_LEADER ? HOOK_OK : HOOK_STOPPED;

        h->quick_check_running = quick_check_start(&h->quick_check, c->hook.id, expected, scan_rogue);
    }
    h->start_waits =
        c->hook.hook == LEASE_HOOK_PROMOTE &&
        (floating_ips_add(h->uses.floating_ips) != FLOATING_IPS_DONE || start_awaits_database(h));
    if (!is_deferred(h)) {
        run_hook_command(h, c);
        return;
    }
    h->deferred_command = *c;
    h->id = c->hook.id;
    hooks_continue(h);
}

static void on_quick_check(void *userdata, uint32_t id, enum hook_outcome outcome)
{
    struct hooks *h = userdata;

    if (!h->quick_check_running || id != h->id)
        return; /* too late: the check was cancelled */
    h->quick_check_running = false;
    h->id = 0;
    if (outcome == HOOK_OK || (outcome == HOOK_STOPPED && !controller_watch_any_left(h->uses.controller))) {
        h->bad_check_code = 0;
        escapes_end_hook(h->uses.escapes, h->kind, outcome);
        queue_result(h, id, h->kind == LEASE_HOOK_DEMOTE ? HOOK_OK : outcome);
        return;
    }
    run_deferred_command(h);
}

void hooks_sync_budget(struct hooks *h)
{
    if (h->id == 0 || h->id != h->ctx->lease->hook.id ||
        h->ctx->lease->hook.until_fast_ns <= h->until_fast_ns)
        return;
    if (!is_deferred(h))
        hook_extend_budget(&h->run, h->ctx->lease->hook.until_fast_ns - h->until_fast_ns);
    h->until_fast_ns = h->ctx->lease->hook.until_fast_ns;
}

void hooks_kill(struct hooks *h, uint32_t id)
{
    if (h->waiting_stop_id == id)
        h->waiting_stop_id = 0;
    if (h->id == 0 || h->id != id)
        return;
    bool timed_out = h->ctx->lease->now.fast_ns >= h->until_fast_ns;
    const char *hint = timed_out ? starts_timeout_hint(h->uses.starts, &h->run) : NULL;

    if (h->kind != LEASE_HOOK_CHECK && !is_deferred(h))
        log_warning("hook-kill", "The hook was killed", hint,
                    "lease=%s hook=%s step=%s epoch=%llu why=\"%s\"", h->ctx->config->name,
                    hook_kind_name(h->run.kind), hook_part_name(&h->run), (unsigned long long)h->run.epoch,
                    timed_out ? "its budget is used up" : "something else is more urgent");
    starts_record_timeout(h->uses.starts, hooks_overdue_run(h));
    /* A hook that is killed for more urgent work does not count as failed. */
    count_hook_end(h, timed_out);
    if (!is_deferred(h)) {
        unwatch_hook(h);
        hook_deinit(&h->run); /* kills the hook and its remaining processes */
    }
    h->quick_check_running = h->start_waits = false;
    if (h->kind == LEASE_HOOK_PROMOTE)
        crash_cleanup_end_promote(h->ctx);
    h->killing_leftovers = false;
    h->id = 0;
}

void hooks_reload(struct hooks *h)
{
    h->extra_hooks_missed = h->ctx->lease->holding && h->ctx->config->extra_hooks[0];
    page_set_extra_hooks(guardian_page(h->uses.guardian), h->ctx->config->extra_hooks);
}

void hooks_init(struct hooks *h)
{
    quick_check_init(&h->quick_check, h->ctx->loop, h->ctx->config, on_quick_check, h);
    h->end_fd = h->out_fd = -1;
    hooks_reload(h);
}
