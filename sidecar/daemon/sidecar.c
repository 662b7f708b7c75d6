#include "daemon/sidecar.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "daemon/confinement.h"
#include "daemon/controller/crash_cleanup.h"
#include "daemon/endpoints.h"
#include "daemon/execute.h"
#include "daemon/notes.h"
#include "daemon/pollers.h"
#include "daemon/status/condition.h"
#include "daemon/status/rehearsals.h"
#include "database/link/answer.h"
#include "database/link/worker.h"
#include "util/clocks.h"
#include "util/log.h"
#include "util/service.h"

#define TICK_NS  LEASE_NS_PER_S
#define BRIEF_NS (500 * LEASE_NS_PER_MS) /* R38.7 */

static void on_wake(void *userdata);
static void begin_routine(void *userdata);

/*
 * R1, R7: shortens the saved lease by the time since the state file was read. The process may have stalled
 * for any time.
 */
static void subtract_elapsed(const struct sidecar *sc, struct lease_saved_state *saved)
{
    struct clocks_instant now;

    clocks_instant_now(&now);
    saved->remaining_ns = clocks_left_ns(saved->remaining_ns, &sc->state_read_at, &now);
}

static void step_core(struct sidecar *sc, struct lease_event *event)
{
    struct lease_commands commands;

    clocks_sample(&sc->ctx.clocks);
    event->now = (struct lease_now){.fast_ns = sc->ctx.clocks.fast_ns, .slow_ns = sc->ctx.clocks.slow_ns};
    if (getrandom(event->entropy, sizeof event->entropy, 0) != (ssize_t)sizeof event->entropy)
        lease_assert_failed("getrandom", __FILE__, __LINE__);
    clocks_mix_into_random(sc->ctx.clocks.boot_ns, event->entropy);
    machine_sign_nonce(&sc->machine, event->entropy);
    if (event->type == LEASE_EVENT_START)
        subtract_elapsed(sc, &event->start); /* after the clock sample that the saved lease counts from */
    tracing_begin_step(&sc->tracing, event);
    lease_step(&sc->lease, event, &commands);
    counters_set_fencing(&sc->ctx.counters, sc->lease.guardian.fencing, clocks_boot_ns());
    /* The HTTP path /leader must stop saying "leader" before any command below stops the controller. */
    status_post(&sc->status);
    tracing_record_step(&sc->tracing, &sc->lease, event, &commands);
    /* Before the commands: one may finish a request, whose outcome must say if syncing the files failed. */
    sync_child_update(&sc->sync);
    execute_commands(sc, &commands);
    pauses_update(&sc->pauses);
    late_fence_update(&sc->late_fence);
    requests_advance_force_stop(&sc->requests);
}

/*
 * Sets the timer for the next step of the core. That gives a time on each of its two clocks, and the earlier
 * one counts. A long timer is set 10 % short, because NTP may slow down CLOCK_BOOTTIME.
 */
static void schedule_wake(struct sidecar *sc)
{
    struct lease_now wake = lease_next_wakeup(&sc->lease);
    uint64_t fast = wake.fast_ns == LEASE_NEVER ? LEASE_NEVER : wake.fast_ns - sc->lease.now.fast_ns;
    uint64_t slow = wake.slow_ns == LEASE_NEVER ? LEASE_NEVER : wake.slow_ns - sc->lease.now.slow_ns;
    uint64_t delay = fast < slow ? fast : slow;

    if (delay == LEASE_NEVER)
        return;
    if (delay > LEASE_NS_PER_S)
        delay = delay / 10 * 9;
    loop_set_timer(sc->ctx.loop, TIMER_WAKE, delay, on_wake, sc);
}

/* Runs the core until no event is left. Events after its exit are dropped. */
static void run_steps(void *userdata)
{
    struct sidecar *sc = userdata;
    struct lease_event event;

    once_update(&sc->once);
    turn_update(&sc->turn);
    if (hooks_start_waits(&sc->hooks) && event_queue_is_empty(&sc->ctx.events))
        hooks_continue(&sc->hooks);
    fitness_report_if_changed(&sc->fitness);
    requests_advance_force_stop(&sc->requests);
    while (event_queue_pop(&sc->ctx.events, &event)) {
        if (sc->lease.exited)
            continue;
        step_core(sc, &event);
        if (!event_queue_is_empty(&sc->ctx.events) && !sc->lease.exited)
            continue;
        hooks_sync_budget(&sc->hooks);
        floating_ips_update(&sc->floating_ips);
        monitors_update_epoch(&sc->monitors);
        packages_update(&sc->packages);
        fitness_report_if_changed(&sc->fitness);
        starts_update(&sc->starts);
        heartbeats_announce_priority(&sc->heartbeats);
        unit_watch_update(&sc->unit_watch);
        shutdown_update(&sc->shutdown);
        once_update(&sc->once);
        stall_status_update(&sc->stall_status);
        schedule_wake(sc);
    }
    notes_raise_rogue_if_due(sc);
    if (sc->ctx.report_due)
        status_update_report(&sc->status);
    if (sc->ctx.heartbeat_due)
        heartbeats_send(&sc->heartbeats);
    if (sc->ctx.status_due)
        status_write(&sc->status);
}

static void push_and_step(struct sidecar *sc, const struct lease_event *event)
{
    event_queue_push(&sc->ctx.events, event);
    run_steps(sc);
}

static void on_wake(void *userdata)
{
    struct lease_event e = {.type = LEASE_EVENT_TICK};

    push_and_step(userdata, &e);
}

static void on_saved(void *userdata, uint32_t id, int error)
{
    struct sidecar *sc = userdata;
    struct lease_event e = {.type = LEASE_EVENT_SAVED, .saved = {.id = id, .ok = error >= 0}};

    if (error < 0) {
        fitness_note_save_failed(&sc->fitness);
        turn_take_save_error(&sc->turn, error);
        errors_set_last(&sc->errors, "state file: %s", strerror(-error));
        if (!errors_throttle(&sc->errors, errors_last(&sc->errors))) /* the write is retried */
            log_error("state",
                      "Cannot write the state file. Nothing is started or released until it can be written",
                      "Check the space and the permissions of state_dir", "lease=%s folder=%s error=\"%s\"",
                      sc->ctx.config->name, sc->ctx.config->state_dir, strerror(-error));
    }
    push_and_step(sc, &e);
}

/* ---------------------------------------------------------------- database */

/*
 * At start, a wrong schema version is an installation error, and waiting does not help. Later it means that
 * the database was changed: this member logs that and does not compete until the schema is fixed.
 */
static void stop_if_schema_foreign(struct sidecar *sc, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_SHUTDOWN};

    if (a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_NO_ROW ||
        a->outcome == LEASE_RESULT_MISMATCH)
        sc->schema_known = true;
    if (a->error != WORKER_ERROR_SCHEMA_VERSION || sc->schema_known || sc->schema_foreign)
        return;
    sc->schema_foreign = sc->ctx.exiting = true;
    log_error("schema", "The schema version is unknown, so this sidecar ends and does not lead",
              "Install the galera-lease that made the schema, on every host",
              "lease=%s endpoint=%s what=\"%s\"", sc->ctx.config->name, a->endpoint ? a->endpoint : "-",
              a->text ? a->text : "");
    push_and_step(sc, &e);
}

/*
 * Passes the result of a probe to the core. Probes identify the database nodes, and extend the lease while
 * Galera stalls writes (R15). An error gets only a debug line, because it says nothing about the connection
 * that reads and writes the lease. `galera-lease check` explains such errors.
 */
static void on_probe(struct sidecar *sc, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_PROBE,
                            .probe = {.id = a->id,
                                      .endpoint = a->probe_endpoint,
                                      .ok = a->probe.ok,
                                      .instance = a->probe.instance,
                                      .view = a->probe.view,
                                      .size = a->probe.size,
                                      .pulse = a->probe.pulse,
                                      .version = a->probe.version}};

    if (a->error)
        log_debug("probe", "A node refuses pulses", NULL, "lease=%s endpoint=%s error=%u",
                  sc->ctx.config->name, a->endpoint, a->error);
    push_and_step(sc, &e);
    known_nodes_save(&sc->known_nodes);
}

/* The member list is valid only during the client's callback, so the core runs at once. */
static void on_members(struct sidecar *sc, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS,
                            .members = {.list = a->members, .count = a->member_count}};
    bool could_overwrite = lease_heartbeat_mode(&sc->lease) == LEASE_HEARTBEAT_OVERWRITE;

    history_observe_leader(&sc->history);
    fitness_update_drain(&sc->fitness);
    fitness_report_if_changed(&sc->fitness); /* before the core learns that it may claim */
    if (turn_take_members(&sc->turn) && members_accept_list(&sc->members, a)) {
        push_and_step(sc, &e);
        if (!could_overwrite && !sc->ctx.is_unlisted &&
            lease_heartbeat_mode(&sc->lease) == LEASE_HEARTBEAT_OVERWRITE) {
            heartbeats_send(&sc->heartbeats); /* so that the others see us at once */
            /*
             * If the table was empty, read it again with our row, because only a row shows which columns
             * exist.
             */
            if (a->member_count == 0)
                members_read(&sc->members);
        }
        unfinished_query(&sc->unfinished);
        starts_observe_members(&sc->starts);
        if (escapes_observe_members(&sc->escapes))
            copy_watch_search_now(&sc->copy_watch);
        late_fence_observe_members(&sc->late_fence);
        quick_status_update(&sc->quick_status);
        detail_publish(&sc->detail);
        floating_ips_observe_use(&sc->floating_ips);
        floating_ips_compare_networks(&sc->floating_ips);
    }
    stall_status_track_holder(&sc->stall_status);
    lease_facts_record_members(&sc->facts, client_rows(a));
    status_update_report(&sc->status);
}

static void on_read(struct sidecar *sc, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_READ,
                            .read = {.op = a->id,
                                     .result = a->outcome,
                                     .non_primary = a->non_primary,
                                     .instance = a->instance,
                                     .instance_up_ns = a->instance_up_ns,
                                     .row = a->row}};

    known_nodes_load(&sc->known_nodes, a);
    push_and_step(sc, &e);
    if (a->outcome == LEASE_RESULT_OK && lease_name_test_is_due(&sc->lease))
        members_read(&sc->members);
}

static void on_write(struct sidecar *sc, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_WRITE,
                            .write = {.op = a->id, .result = a->outcome, .denied = a->denied}};

    counters_write_answered(&sc->ctx.counters, a->outcome, clocks_boot_ns());
    if (a->outcome == LEASE_RESULT_OK)
        floating_ips_count_renewal(&sc->floating_ips);
    push_and_step(sc, &e);
    requests_query_if_announced(&sc->requests, a);
}

static void on_answer(const struct client_answer *a, void *userdata)
{
    struct sidecar *sc = userdata;

    if (a->kind != CLIENT_PROBE) {
        errors_report_if_failed(&sc->errors, a);
        stop_if_schema_foreign(sc, a);
    }
    if ((a->kind == CLIENT_READ || a->kind == CLIENT_WRITE) && status_record_answer(&sc->status, a) &&
        client_overload_pause_ns(sc->ctx.client) == 0)
        members_read(&sc->members);
    announcements_take_answer(&sc->announcements, a);
    switch (a->kind) {
    case CLIENT_READ: on_read(sc, a); break;
    case CLIENT_WRITE: on_write(sc, a); break;
    case CLIENT_PROBE: on_probe(sc, a); break;
    case CLIENT_MEMBERS:
        if (a->outcome == LEASE_RESULT_OK)
            on_members(sc, a);
        http_child_post_table(&sc->http_child, BUFFER_MEMBERS, a);
        break;
    case CLIENT_OTHER: client_deliver(a); break;
    }
    turn_take_answer(&sc->turn, a);
    if (sc->ctx.is_unlisted && a->error != 0 && a->error != ER_LOCK_DEADLOCK)
        loop_set_timer(sc->ctx.loop, TIMER_TICK, 0, begin_routine, sc);
    run_steps(sc); /* now, because client_dispatch() may deliver another answer before it returns */
    stall_status_track_writes(&sc->stall_status, a);
    members_record_sightings(&sc->members, a);
}

static void on_client(void *userdata)
{
    struct sidecar *sc = userdata;

    client_dispatch(sc->ctx.client);
    rehearsals_update(&sc->ctx);
    fitness_update_endpoint(&sc->fitness);
}

static void on_heartbeat_timer(void *userdata)
{
    struct sidecar *sc = userdata;

    heartbeats_exchange(&sc->heartbeats);
    status_write(&sc->status);
    warnings_check_servers(&sc->warnings, &status_view(&sc->status)->details.database);
    loop_set_inexact_timer(sc->ctx.loop, TIMER_HEARTBEAT, lease_timing_heartbeat_ns(&sc->ctx.config->timing),
                           on_heartbeat_timer, sc);
}

static void on_tick(void *userdata)
{
    struct sidecar *sc = userdata;

    client_tick(sc->ctx.client, clocks_boot_ns());
    rehearsals_tick(&sc->ctx);
    copy_watch_tick(&sc->copy_watch);
    pid_directory_watch_tick(&sc->pid_directory);
    timers_tick(&sc->timers);
    fitness_update_endpoint(&sc->fitness);
    status_post_with_details(&sc->status);
    pollers_retry(&sc->ctx);
    http_child_supervise(&sc->http_child);
    sync_child_supervise(&sc->sync);
    if (confinement_restart_is_due(&sc->ctx, sync_child_status(&sc->sync), reload_wants_restart(&sc->reload)))
        shutdown_for_restart(&sc->shutdown);
    guardian_supervise(&sc->guardian);
    failback_supervise(&sc->failback);
    tracing_log_problems(&sc->tracing, sc->ctx.config->name);
    history_prune_if_due(&sc->history);
    service_send_pending();
    lease_facts_query_if_due(&sc->facts, &status_view(&sc->status)->report);
    announcements_tick(&sc->announcements, &status_view(&sc->status)->report);
    loop_set_inexact_timer(sc->ctx.loop, TIMER_TICK, TICK_NS, on_tick, sc);
}

/* Begins all that a member does regularly. */
static void begin_routine(void *userdata)
{
    struct sidecar *sc = userdata;

    if (sc->ctx.is_unlisted) {
        sc->ctx.is_unlisted = false;
        turn_take_ticket(&sc->turn);
        once_store_start(&sc->once);
    }
    on_heartbeat_timer(sc);
    on_tick(sc);
}

static int start_client(struct sidecar *sc)
{
    struct client_config config;

    endpoints_fill_config(&sc->ctx, sc->ctx.config, &config);
    config.defers_spare = sc->ctx.is_unlisted;
    return client_new(&config, on_answer, sc, &sc->ctx.client);
}

/*
 * Tells the core what the guardian has written to the page: first that it has begun to kill the controller,
 * then that the stop is confirmed, once the floating IPs are gone, too. The core runs in between, because it
 * may ask for another kill. An earlier confirmation is then no longer valid.
 */
static void read_page(struct sidecar *sc)
{
    uint64_t epoch;

    run_steps(sc);
    if (!guardian_is_fencing(&sc->guardian))
        return;
    if (!sc->lease.guardian.fencing)
        guardian_queue_fencing(&sc->guardian);
    run_steps(sc);
    if (page_is_stopped(guardian_page(&sc->guardian), &epoch) && floating_ips_remove(&sc->floating_ips))
        guardian_queue_stopped(&sc->guardian, epoch);
}

static void on_guardian_report(void *userdata)
{
    struct sidecar *sc = userdata;

    if (!guardian_read_report(&sc->guardian))
        return;
    fitness_update_watchdog(&sc->fitness);
    read_page(sc);
}

/* A start, check or kill of the controller may have waited for this report about the floating IPs (R19). */
static void on_floating_ips(void *userdata)
{
    struct sidecar *sc = userdata;

    condition_set_each(&sc->ctx, CONDITION_ADDRESS, &floating_ips_report(&sc->floating_ips)->problem, 1);
    fitness_report_if_changed(&sc->fitness);
    detail_publish(&sc->detail);
    if (floating_ips_needs_members(&sc->floating_ips))
        members_read(&sc->members);
    requests_continue_move(&sc->requests);
    hooks_continue(&sc->hooks);
    read_page(sc);
}

static void report_previous_guardian(void *userdata)
{
    struct sidecar *sc = userdata;

    crash_cleanup_report_fence(&sc->ctx, &sc->history);
    late_fence_report_record(&sc->late_fence);
}

int sidecar_start(struct sidecar *sc, const struct lease_saved_state *saved)
{
    struct lease_event e = {.type = LEASE_EVENT_START, .start = *saved};
    int r = shutdown_init(&sc->shutdown);

    hooks_init(&sc->hooks);
    if (r >= 0)
        r = saver_new(sc->ctx.loop, sc->ctx.config->state_dir, sc->ctx.config->member, on_saved, sc,
                      &sc->saver);
    if (r >= 0)
        copy_watch_init(&sc->copy_watch, saved->adopt);
    timers_init(&sc->timers);
    if (r >= 0)
        r = once_init(&sc->once);
    if (r >= 0)
        r = floating_ips_init(&sc->floating_ips, on_floating_ips, sc);
    if (r >= 0)
        r = tracking_start(&sc->tracking);
    if (r >= 0)
        r = start_client(sc);
    if (r >= 0)
        r = loop_watch(sc->ctx.loop, client_fd(sc->ctx.client), on_client, sc);
    if (r >= 0)
        r = loop_watch(sc->ctx.loop, guardian_report_fd(&sc->guardian), on_guardian_report, sc);
    if (r < 0)
        return r;
    loop_set_after_callback(sc->ctx.loop, run_steps, sc);
    turn_init(&sc->turn);
    controller_watch_init(&sc->controller);
    notifications_start(&sc->notifications);
    sync_child_init(&sc->sync);
    fitness_start(&sc->fitness);
    monitors_start(&sc->monitors);
    packages_start(&sc->packages);
    http_child_init(&sc->http_child);
    status_post_with_details(&sc->status);
    http_child_supervise(&sc->http_child);
    report_previous_guardian(sc);
    push_and_step(sc, &e);
    guardian_start(&sc->guardian, report_previous_guardian, sc);
    run_steps(sc);
    if (sc->ctx.is_unlisted) {
        loop_set_timer(sc->ctx.loop, TIMER_TICK, BRIEF_NS, begin_routine, sc);
    } else {
        begin_routine(sc);
    }
    run_steps(sc);
    return 0;
}
