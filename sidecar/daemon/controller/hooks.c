/* Runs hooks for the core. */
#include "daemon/controller/hooks.h"

#include <stdio.h>
#include <string.h>

#include "controller/proc/user.h"
#include "controller/unit.h"
#include "daemon/address/floating_ips.h"
#include "daemon/controller/controller_watch.h"
#include "daemon/controller/crash_cleanup.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/starts.h"
#include "daemon/controller/stops.h"
#include "daemon/controller/timers.h"
#include "daemon/controller/unit_watch.h"
#include "daemon/event_queue.h"
#include "daemon/requests.h"
#include "daemon/sidecar.h"
#include "daemon/status/own_address.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"

#define CHECKS_PER_HOOK_RUN 12 /* a follower runs the hook for every 12th check: once a minute */

static void on_hook_ready(void *userdata);

/* Is the hook still waiting to start? The core already counts it as running. */
static bool is_deferred(const struct sidecar *sc)
{
    return sc->hooks.quick_check_running || sc->hooks.start_waits;
}

static bool leads_in_stall(const struct sidecar *sc)
{
    return sc->lease.role == LEASE_LEADER && lease_stalled(&sc->lease);
}

/*
 * Has the check hook already failed, while the database's writes are stalled? It may fail throughout the
 * stall, so the callers log repeats only at debug level.
 */
static bool check_has_failed_in_stall(const struct sidecar *sc)
{
    return sc->hooks.kind == LEASE_HOOK_CHECK && sc->hooks.bad_check_code != 0 && leads_in_stall(sc);
}

static void on_hook_line(void *userdata, const char *line)
{
    struct sidecar *sc = userdata;

    escapes_take_line(sc, line);
    /*
     * Keep the last line as the cause of a failed start. That cause goes into the database, so take it only
     * from a shipped hook that prints no secrets.
     */
    if (sc->hooks.kind == LEASE_HOOK_PROMOTE && config_driver(sc->config)->prints_no_secret &&
        sc->hooks.run.current_part + 1 == sc->hooks.run.part_count)
        snprintf(sc->hooks.last_line, sizeof sc->hooks.last_line, "%s", line);
    bool repeats = check_has_failed_in_stall(sc) ||
                   (sc->lease.stop.phase == LEASE_STOP_WAIT && stops_is_waiting(&sc->stops));

    log_hook_output(repeats ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, sc->config->name,
                    hook_kind_name(sc->hooks.run.kind), hook_part_name(&sc->hooks.run), line);
}

static const struct {
    enum hook_kind kind;
    enum counters_hook counter;
} hook_kinds[] = {
    [LEASE_HOOK_PROMOTE] = {HOOK_PROMOTE, COUNTERS_PROMOTE},
    [LEASE_HOOK_DEMOTE] = {HOOK_DEMOTE, COUNTERS_DEMOTE},
    [LEASE_HOOK_CHECK] = {HOOK_CHECK, COUNTERS_CHECK},
};

static void count_hook_end(struct sidecar *sc, bool failed)
{
    counters_hook_ended(&sc->counters, hook_kinds[sc->hooks.kind].counter, failed, clocks_boot_ns());
}

/* Forgets the previous start. From now on a kill of the controller finds only this promote's processes. */
static void prepare_promote(struct sidecar *sc)
{
    sc->hooks.extra_hooks_missed = false;
    /* Drop the cached run_as user, because its groups may have changed. */
    user_forget(sc->config->run_dir);
    controller_watch_reset(sc);
    page_clear_supervisors(guardian_page(&sc->guardian));
    crash_cleanup_begin_promote(sc);
    timers_write_order(sc);
}

static void unwatch_hook(struct sidecar *sc)
{
    if (sc->hooks.end_fd >= 0)
        loop_unwatch(sc->loop, sc->hooks.end_fd);
    if (sc->hooks.out_fd >= 0)
        loop_unwatch(sc->loop, sc->hooks.out_fd);
    sc->hooks.end_fd = -1;
    sc->hooks.out_fd = -1;
}

/* A hook of several parts has new descriptors for every part. */
static void watch_hook(struct sidecar *sc)
{
    sc->hooks.end_fd = hook_exit_fd(&sc->hooks.run);
    sc->hooks.out_fd = sc->hooks.run.child.out_fd;
    if (sc->hooks.end_fd >= 0)
        loop_watch(sc->loop, sc->hooks.end_fd, on_hook_ready, sc);
    if (sc->hooks.out_fd >= 0)
        loop_watch(sc->loop, sc->hooks.out_fd, on_hook_ready, sc);
}

static void record_outcome(struct sidecar *sc, enum hook_outcome outcome)
{
    bool is_check = sc->hooks.kind == LEASE_HOOK_CHECK;
    bool quiet =
        is_check && (outcome == HOOK_OK || outcome == HOOK_STOPPED || check_has_failed_in_stall(sc) ||
                     (outcome == HOOK_TIMED_OUT && leads_in_stall(sc)));

    log_emit(quiet                ? LOG_LEVEL_DEBUG
             : outcome == HOOK_OK ? LOG_LEVEL_INFO
                                  : LOG_LEVEL_WARNING,
             "hook-end", "The hook ended", NULL, "lease=%s hook=%s step=%s outcome=%s code=%d epoch=%llu%s%s",
             sc->config->name, hook_kind_name(sc->hooks.run.kind), hook_part_name(&sc->hooks.run),
             hook_outcome_name(outcome), sc->hooks.run.code, (unsigned long long)sc->hooks.run.epoch,
             sc->hooks.run.parts_disagree ? " why=\"one part of the directory says running, another stopped\""
                                          : "",
             is_check && outcome == HOOK_FAILED ? " expected=\"" CHECK_EXIT_CODES_TEXT "\"" : "");
    if (is_check)
        sc->hooks.bad_check_code = outcome == HOOK_FAILED ? sc->hooks.run.code : 0;
    else
        starts_record_hook(sc, &sc->hooks.run, outcome,
                           escapes_notice(&sc->escapes)[0] ? escapes_notice(&sc->escapes)
                                                           : sc->hooks.last_line);
}

/*
 * The path of the extra hooks to run; NULL: none. They are skipped if `disable` has left the units running,
 * because those units still need what the hooks have set up.
 */
static const char *extra_hooks(const struct sidecar *sc)
{
    return !hook_is_empty(sc->config->extra_hooks) && !unit_is_detached(sc->config->run_dir)
               ? sc->config->extra_hooks
               : NULL;
}

/*
 * Would the core treat this result as a confirmed stop? Not while this member leads: "stopped" then only
 * means that the controller has died.
 */
static bool confirms_stop(const struct sidecar *sc, enum hook_outcome outcome)
{
    return outcome == HOOK_STOPPED && sc->lease.role != LEASE_LEADER && !sc->lease.controller.stopped;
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

static void queue_result(struct sidecar *sc, uint32_t id, enum hook_outcome outcome)
{
    struct lease_event e = {.type = LEASE_EVENT_HOOK, .hook = {.id = id, .result = LEASE_HOOK_FAILED}};

    /* R9.10: a stop is confirmed only once the extra hooks have succeeded. */
    if (confirms_stop(sc, outcome) && extra_hooks(sc) && !sc->hooks.extra_hooks_done) {
        log_warning("extra-hooks",
                    "The controller has stopped, but that counts only once the extra hooks have succeeded",
                    NULL, "lease=%s extra_hooks=%s", sc->config->name, sc->config->extra_hooks);
        outcome = HOOK_FAILED;
    }
    sc->hooks.waiting_stop_id = confirms_stop(sc, outcome) && !floating_ips_remove(sc) ? id : 0;
    if (sc->hooks.waiting_stop_id != 0)
        return;
    if (outcome == HOOK_OK || outcome == HOOK_STOPPED)
        e.hook.result = outcome == HOOK_OK ? LEASE_HOOK_DONE : LEASE_HOOK_STOPPED;
    count_hook_end(sc, e.hook.result == LEASE_HOOK_FAILED);
    if (sc->hooks.kind == LEASE_HOOK_DEMOTE && ran_nothing(&sc->hooks.run, outcome))
        e.hook.result = LEASE_HOOK_NOT_RUN;
    event_queue_push(&sc->events, &e);
}

static void finish_hook(struct sidecar *sc, enum hook_outcome outcome)
{
    record_outcome(sc, outcome);
    escapes_end_hook(sc, outcome);
    if (sc->hooks.kind == LEASE_HOOK_DEMOTE)
        sc->hooks.extra_hooks_done = outcome == HOOK_OK && sc->hooks.run.extra_part != 0;
    if (sc->hooks.kind == LEASE_HOOK_PROMOTE && outcome != HOOK_OK)
        unit_watch_explain_failed_start(sc);
    queue_result(sc, sc->hooks.id, outcome);
    if (sc->hooks.kind == LEASE_HOOK_PROMOTE) {
        controller_watch_take_trees(sc, &sc->hooks.run);
        crash_cleanup_end_promote(sc);
    }
    if (sc->hooks.kind == LEASE_HOOK_CHECK)
        sc->hooks.check_works = outcome == HOOK_OK || outcome == HOOK_STOPPED;
    hook_deinit(&sc->hooks.run);
    sc->hooks.id = 0;
}

/*
 * Kills the tracked processes that remain after the check hook said "stopped". The check finishes only when
 * none is left. If that exceeds the check's time limit, the core ends the check, and the stop is not
 * confirmed.
 */
static void kill_leftovers(void *userdata)
{
    struct sidecar *sc = userdata;

    if (!sc->hooks.killing_leftovers)
        return;
    struct controller_ref ref = controller_watch_ref(sc);

    sc->hooks.killing_leftovers = !controller_confirm_stop(&ref);
    if (!sc->hooks.killing_leftovers) {
        finish_hook(sc, HOOK_STOPPED);
        return;
    }
    stops_record_killed_leftovers(sc);
    controller_kill(&ref);
    loop_set_timer(sc->loop, TIMER_LEFTOVERS, LEASE_NS_PER_MS, kill_leftovers, sc);
}

static void on_hook_ready(void *userdata)
{
    struct sidecar *sc = userdata;

    if (sc->hooks.id == 0 || sc->hooks.killing_leftovers || is_deferred(sc))
        return;
    unwatch_hook(sc); /* before hook_dispatch() closes the fds: their numbers may be reused at once */
    enum hook_outcome outcome = hook_dispatch(&sc->hooks.run);

    if (outcome == HOOK_PENDING) {
        watch_hook(sc);
    } else if (stops_keeps_waiting(sc, outcome)) {
        finish_hook(sc, HOOK_OK);
    } else if (outcome == HOOK_STOPPED) {
        controller_watch_record_exit(sc);
        sc->hooks.killing_leftovers = true;
        kill_leftovers(sc);
    } else {
        finish_hook(sc, outcome);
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

struct hook_facts hooks_make_facts(const struct sidecar *sc)
{
    struct hook_facts facts = config_hook_facts(sc->config);

    facts.promote_cgroup = sc->cgroups.controller;
    return facts;
}

struct hook_spec hooks_make_spec(const struct sidecar *sc, enum hook_kind kind, const char *path,
                                 const char *cgroup, uint64_t budget_ns)
{
    return (struct hook_spec){.kind = kind,
                              .path = path,
                              .launcher = sc->launcher_path,
                              .cgroup = cgroup[0] ? cgroup : NULL,
                              .page_fd = kind == HOOK_PROMOTE ? guardian_page_fd(&sc->guardian) : -1,
                              .budget_ns = budget_ns};
}

static void run_hook_command(struct sidecar *sc, const struct lease_command *c)
{
    bool promote = c->hook.hook == LEASE_HOOK_PROMOTE;
    bool check = c->hook.hook == LEASE_HOOK_CHECK;
    const char *path = promote ? sc->config->promote : check ? sc->config->check : sc->config->demote;
    struct hook_spec spec =
        hooks_make_spec(sc, hook_kinds[c->hook.hook].kind, path,
                        promote ? sc->cgroups.controller : sc->cgroups.hook, c->hook.budget_ns);
    struct hook_facts facts = hooks_make_facts(sc);
    char error[HOOK_LINE_MAX];

    spec.extra = check ? NULL : extra_hooks(sc);
    facts.address = promote ? own_address_for_promote(sc) : NULL;
    facts.role = lease_role_name(sc->lease.role);
    facts.reason = lease_reason_name(c->hook.reason);
    facts.previous = c->hook.previous;
    facts.command = promote ? sc->config->controller_command : NULL;
    facts.recycles = promote && sc->config->controller_recycles;
    facts.epoch = c->hook.epoch;
    facts.nonce = c->hook.nonce.bytes;
    if (!check)
        log_info("hook-start", "The hook starts", NULL,
                 "lease=%s hook=%s path=%s epoch=%llu reason=%s budget_ms=%llu", sc->config->name,
                 hook_kind_name(spec.kind), spec.path, (unsigned long long)c->hook.epoch, facts.reason,
                 (unsigned long long)(c->hook.budget_ns / LEASE_NS_PER_MS));
    if (promote)
        prepare_promote(sc);
    int r = hook_start(&sc->hooks.run, &spec, &facts, on_hook_line, sc);

    if (r < 0) {
        log_error("hook-start",
                  "Cannot start the hook, so it has failed. After promote the lease is released. After "
                  "demote or check the guardian may fence the controller",
                  "Check the path, libexec_dir and the limit on processes",
                  "lease=%s hook=%s path=%s launcher=%s error=%s", sc->config->name,
                  hook_kind_name(spec.kind), spec.path, spec.launcher,
                  LOG_QUOTE(start_error_text(&sc->hooks.run, r, error)));
        if (!check)
            starts_record_hook(sc, NULL, HOOK_NOT_RUN,
                               FORMAT(DETAIL_TEXT_SIZE, "the %s hook %s%s could not be run: %s",
                                      hook_kind_name(spec.kind), spec.path,
                                      spec.extra ? " or an extra hook" : "",
                                      start_error_text(&sc->hooks.run, r, error)));
        queue_result(sc, c->hook.id, HOOK_NOT_RUN);
        return;
    }
    sc->hooks.id = c->hook.id;
    watch_hook(sc);
}

/*
 * May we try a quick check before the check hook? Yes if the role tells what to expect: the leader's
 * controller runs, a demote has stopped it, or a follower has none. If the quick check confirms that, the
 * hook does not run. A follower still runs it sometimes, because a member that cannot run the hook must not
 * lead.
 */
static bool choose_quick_check(struct sidecar *sc, const struct lease_command *c)
{
    if (c->hook.hook != LEASE_HOOK_CHECK || !sc->hooks.check_works)
        return false;
    if (sc->lease.role == LEASE_FOLLOWER)
        return sc->lease.controller.check_failures == 0 &&
               ++sc->hooks.follower_checks % CHECKS_PER_HOOK_RUN != 0;
    return sc->lease.role == LEASE_LEADER || sc->lease.role == LEASE_DEMOTING;
}

static void run_deferred_command(struct sidecar *sc)
{
    struct lease_command c = sc->hooks.deferred_command;

    clocks_sample(&sc->clocks);
    c.hook.budget_ns = sub_u64(sc->hooks.until_fast_ns, sc->clocks.fast_ns);
    run_hook_command(sc, &c);
}

static bool start_awaits_database(const struct sidecar *sc)
{
    return requests_delay_start(sc) || timers_delay_start(sc);
}

void hooks_continue(struct sidecar *sc)
{
    const struct problem *problem = &floating_ips_report(&sc->floating_ips)->problem;

    if (sc->hooks.waiting_stop_id != 0)
        queue_result(sc, sc->hooks.waiting_stop_id, HOOK_STOPPED);
    if (!sc->hooks.start_waits || start_awaits_database(sc) || floating_ips_add(sc) == FLOATING_IPS_PENDING)
        return;
    sc->hooks.start_waits = false;
    sc->hooks.id = 0;
    if (floating_ips_add(sc) == FLOATING_IPS_DONE) {
        run_deferred_command(sc);
        return;
    }
    log_error("floating-ip", "The controller is not started without its floating IP. The lease is released",
              problem->remedy, "lease=%s why=%s", sc->config->name, LOG_QUOTE(problem->text));
    starts_record_hook(sc, NULL, HOOK_NOT_RUN, problem->text);
    queue_result(sc, sc->hooks.deferred_command.hook.id, HOOK_NOT_RUN);
}

void hooks_start(struct sidecar *sc, const struct lease_command *c)
{
    sc->hooks.kind = c->hook.hook;
    sc->hooks.last_line[0] = '\0';
    escapes_begin_hook(sc);
    sc->hooks.extra_hooks_done = sc->hooks.extra_hooks_done && c->hook.hook == LEASE_HOOK_CHECK;
    sc->hooks.until_fast_ns = sc->lease.now.fast_ns + c->hook.budget_ns;
    counters_hook_started(&sc->counters, hook_kinds[c->hook.hook].counter, clocks_boot_ns());
    /*
     * Track only the stop of our own controller. If the demote's reason is not the reason for our last role
     * change, it stops a rogue controller (R13).
     */
    if (c->hook.hook == LEASE_HOOK_DEMOTE && c->hook.reason == sc->lease.reason)
        stops_begin_demote(sc);
    if (choose_quick_check(sc, c)) {
        bool scan_rogue =
            command_rogue_possible(lease_role_name(sc->lease.role), lease_reason_name(c->hook.reason));
        enum hook_outcome expected = sc->lease.role == LEASE_LEADER ? HOOK_OK : HOOK_STOPPED;

        sc->hooks.quick_check_running =
            quick_check_start(&sc->hooks.quick_check, c->hook.id, expected, scan_rogue);
    }
    sc->hooks.start_waits = c->hook.hook == LEASE_HOOK_PROMOTE &&
                            (floating_ips_add(sc) != FLOATING_IPS_DONE || start_awaits_database(sc));
    if (!is_deferred(sc)) {
        run_hook_command(sc, c);
        return;
    }
    sc->hooks.deferred_command = *c;
    sc->hooks.id = c->hook.id;
    hooks_continue(sc);
}

static void on_quick_check(void *userdata)
{
    struct sidecar *sc = userdata;
    enum hook_outcome outcome;
    uint32_t id;

    if (!quick_check_take(&sc->hooks.quick_check, &id, &outcome) || !sc->hooks.quick_check_running ||
        id != sc->hooks.id)
        return; /* too late: the check was cancelled */
    sc->hooks.quick_check_running = false;
    sc->hooks.id = 0;
    if (outcome == HOOK_OK || (outcome == HOOK_STOPPED && !controller_watch_any_left(sc))) {
        sc->hooks.bad_check_code = 0;
        escapes_end_hook(sc, outcome);
        queue_result(sc, id, outcome);
        return;
    }
    run_deferred_command(sc);
}

void hooks_sync_budget(struct sidecar *sc)
{
    if (sc->hooks.id == 0 || sc->hooks.id != sc->lease.hook.id ||
        sc->lease.hook.until_fast_ns <= sc->hooks.until_fast_ns)
        return;
    if (!is_deferred(sc))
        hook_extend_budget(&sc->hooks.run, sc->lease.hook.until_fast_ns - sc->hooks.until_fast_ns);
    sc->hooks.until_fast_ns = sc->lease.hook.until_fast_ns;
}

void hooks_kill(struct sidecar *sc, uint32_t id)
{
    if (sc->hooks.waiting_stop_id == id)
        sc->hooks.waiting_stop_id = 0;
    if (sc->hooks.id == 0 || sc->hooks.id != id)
        return;
    bool timed_out = sc->lease.now.fast_ns >= sc->hooks.until_fast_ns;
    const char *hint = timed_out ? starts_timeout_hint(sc, &sc->hooks.run) : NULL;

    if (sc->hooks.kind != LEASE_HOOK_CHECK && !is_deferred(sc))
        log_warning("hook-kill", "The hook was killed", hint,
                    "lease=%s hook=%s step=%s epoch=%llu why=\"%s\"", sc->config->name,
                    hook_kind_name(sc->hooks.run.kind), hook_part_name(&sc->hooks.run),
                    (unsigned long long)sc->hooks.run.epoch,
                    timed_out ? "its budget is used up" : "something else is more urgent");
    starts_record_timeout(sc);
    /* A hook that is killed for more urgent work does not count as failed. */
    count_hook_end(sc, timed_out);
    if (!is_deferred(sc)) {
        unwatch_hook(sc);
        hook_deinit(&sc->hooks.run); /* kills the hook and its remaining processes */
    }
    sc->hooks.quick_check_running = sc->hooks.start_waits = false;
    if (sc->hooks.kind == LEASE_HOOK_PROMOTE)
        crash_cleanup_end_promote(sc);
    sc->hooks.killing_leftovers = false;
    sc->hooks.id = 0;
}

void hooks_reload(struct sidecar *sc)
{
    sc->hooks.extra_hooks_missed = sc->lease.holding && sc->config->extra_hooks[0];
    page_set_extra_hooks(guardian_page(&sc->guardian), sc->config->extra_hooks);
}

int hooks_init(struct sidecar *sc)
{
    int r = quick_check_init(&sc->hooks.quick_check, sc->config);

    sc->hooks.end_fd = sc->hooks.out_fd = -1;
    hooks_reload(sc);
    return r < 0 ? r : loop_watch(sc->loop, sc->hooks.quick_check.fd, on_quick_check, sc);
}
