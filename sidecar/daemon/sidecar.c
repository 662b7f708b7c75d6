#include "daemon/sidecar.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "daemon/confinement.h"
#include "daemon/endpoints.h"
#include "daemon/notes.h"
#include "daemon/status/rehearsals.h"
#include "database/link/worker.h"
#include "util/clocks.h"
#include "util/log.h"
#include "util/service.h"

#define TICK_NS       LEASE_NS_PER_S
#define STOP_EXTRA_US UINT64_C(10000000) /* for bookkeeping, and a busy host */

static void on_wake(void *userdata);

/* R1, R7: subtracts the time since the state file was read. The process may have stalled for any time. */
static void subtract_elapsed(const struct node *n, struct lease_saved_state *saved)
{
    struct clocks_instant now;

    clocks_instant_now(&now);
    saved->remaining_ns = clocks_left_ns(saved->remaining_ns, &n->state_read_at, &now);
}

static void step_core(struct node *n, struct lease_event *event)
{
    struct lease_commands commands;

    clocks_sample(&n->clocks);
    event->now = (struct lease_now){.fast_ns = n->clocks.fast_ns, .slow_ns = n->clocks.slow_ns};
    if (getrandom(event->entropy, sizeof event->entropy, 0) != (ssize_t)sizeof event->entropy)
        lease_assert_failed("getrandom", __FILE__, __LINE__);
    clocks_mix_into_random(n->clocks.boot_ns, event->entropy);
    machine_mark_nonce(&n->machine, event->entropy);
    if (event->type == LEASE_EVENT_START)
        subtract_elapsed(n, &event->start); /* after the clock sample that the deadline counts from */
    n->tracing.current_event = event;
    lease_step(&n->lease, event, &commands);
    counters_set_fencing(&n->counters, n->lease.guardian.fencing, clocks_boot_ns());
    status_post(n); /* /leader must say no before a hook or the guardian acts */
    tracing_record_step(&n->tracing, &n->lease, event, &commands);
    sync_child_update(n); /* before a note finishes a request: its outcome tells of unstored files */
    execute_commands(n, &commands);
    pauses_update(n);
    late_fence_update(n);
    requests_advance_force_stop(n);
}

/* Uses the earlier time of the two clocks. Long waits are split, because CLOCK_BOOTTIME may be slewed. */
static void schedule_wake(struct node *n)
{
    struct lease_now wake = lease_next_wakeup(&n->lease);
    uint64_t fast = wake.fast_ns == LEASE_NEVER ? LEASE_NEVER : wake.fast_ns - n->lease.now.fast_ns;
    uint64_t slow = wake.slow_ns == LEASE_NEVER ? LEASE_NEVER : wake.slow_ns - n->lease.now.slow_ns;
    uint64_t delay = fast < slow ? fast : slow;

    if (delay == LEASE_NEVER)
        return;
    if (delay > LEASE_NS_PER_S)
        delay = delay / 10 * 9;
    loop_set_timer(n->loop, NODE_TIMER_WAKE, delay, on_wake, n);
}

/* Steps the core until no event is left. Events after the core's exit are dropped. */
static void run_steps(void *userdata)
{
    struct node *n = userdata;
    struct lease_event event;

    if (n->hooks.start_waits && n->events.count == 0)
        hooks_continue(n);
    requests_advance_force_stop(n);
    fitness_report_if_changed(n);
    while (event_queue_pop(&n->events, &event)) {
        if (n->lease.exited)
            continue;
        step_core(n, &event);
        if (n->events.count > 0 && !n->lease.exited)
            continue;
        hooks_sync_budget(n);
        floating_ips_update(n);
        monitors_update_epoch(n);
        packages_update(n);
        fitness_report_if_changed(n);
        starts_update(n);
        members_announce_priority(n);
        unit_watch_update(n);
        stall_status_update(n);
        schedule_wake(n);
    }
    report_rogue_if_due(n);
    if (n->heartbeat_due)
        members_send_heartbeat(n);
    if (n->status_due)
        status_write(n);
}

static void push_and_step(struct node *n, const struct lease_event *event)
{
    event_queue_push(&n->events, event);
    run_steps(n);
}

static void on_wake(void *userdata)
{
    struct lease_event e = {.type = LEASE_EVENT_TICK};

    push_and_step(userdata, &e);
}

/* Asks systemd for more time: the controller's stop may take longer than the sidecar's unit allows. */
static void notify_stopping(const struct node *n)
{
    const struct config *c = n->config;
    char text[96];

    snprintf(text, sizeof text, "STOPPING=1\nEXTEND_TIMEOUT_USEC=%" PRIu64,
             (c->stop_timeout_ns + (c->sync.count > 0 ? LEASE_FLUSH_NS : 0) + 2 * c->timing.ttl_ns) / 1000 +
                 STOP_EXTRA_US);
    service_notify(text);
}

static void on_signal(void *userdata, int signal)
{
    struct node *n = userdata;
    struct lease_event e = {.type = LEASE_EVENT_SHUTDOWN};

    log_info("signal",
             n->exiting ? "The sidecar is already shutting down"
                        : "Shutting down: the controller is stopped, then the lease is released",
             NULL, "lease=%s signal=%d", n->config->name, signal);
    if (!n->exiting)
        notify_stopping(n);
    n->exiting = true;
    n->restarts = false;
    push_and_step(n, &e);
}

static void on_saved(void *userdata)
{
    struct node *n = userdata;
    struct lease_event e = {.type = LEASE_EVENT_SAVED};
    uint32_t id;
    int error;

    while (saver_take_result(n->saver, &id, &error)) {
        if (error < 0) {
            fitness_mark_save_failed(n);
            errors_set_last(n, "state file: %s", strerror(-error));
            if (!errors_throttle(n, n->errors.last)) /* the write is retried */
                log_error(
                    "state",
                    "Cannot write the state file. Nothing is started or released until it can be written",
                    "Check the space and the permissions of state_dir", "lease=%s folder=%s error=\"%s\"",
                    n->config->name, n->config->state_dir, strerror(-error));
        }
        e.saved.id = id;
        e.saved.ok = error >= 0;
        push_and_step(n, &e);
    }
}

/* ---------------------------------------------------------------- database */

/*
 * At start, a wrong schema version is an installation error, and waiting does not help. Later it means that
 * the database was changed: this member logs that and does not compete until the schema is fixed.
 */
static void stop_if_schema_foreign(struct node *n, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_SHUTDOWN};

    if (a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_NO_ROW ||
        a->outcome == LEASE_RESULT_MISMATCH)
        n->schema_known = true;
    if (a->error != WORKER_ERROR_SCHEMA_VERSION || n->schema_known || n->schema_foreign)
        return;
    n->schema_foreign = n->exiting = true;
    log_error("schema", "The schema version is unknown, so this sidecar ends and does not lead",
              "Install the galera-lease that made the schema, on every host",
              "lease=%s endpoint=%s what=\"%s\"", n->config->name, a->endpoint ? a->endpoint : "-",
              a->text ? a->text : "");
    push_and_step(n, &e);
}

/* A probe's error says nothing about the lease connection. `galera-lease check` explains it. */
static void on_probe(struct node *n, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_PROBE,
                            .probe = {.id = a->id,
                                      .endpoint = a->probe_endpoint,
                                      .ok = a->probe.ok,
                                      .instance = a->probe.instance,
                                      .view = a->probe.view,
                                      .size = a->probe.size}};

    if (a->error)
        log_debug("probe", "A node refuses pulses", NULL, "lease=%s endpoint=%s error=%u", n->config->name,
                  a->endpoint, a->error);
    push_and_step(n, &e);
}

static void update_report(struct node *n, const struct client_answer *a)
{
    lease_facts_record_answer(n, a);
    status_update_report(n);
}

/* The member list is valid only during the client's callback, so the core steps here. */
static void on_members(struct node *n, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS,
                            .members = {.list = a->members, .count = a->member_count}};
    bool could_overwrite = lease_heartbeat_mode(&n->lease) == LEASE_HEARTBEAT_OVERWRITE;

    history_observe_leader(n);
    if (members_accept_list(n, a)) {
        push_and_step(n, &e);
        if (!could_overwrite && lease_heartbeat_mode(&n->lease) == LEASE_HEARTBEAT_OVERWRITE) {
            members_send_heartbeat(n); /* so that the others see us at once */
            if (a->member_count == 0)  /* only a row shows which columns the schema has */
                members_read(n);
        }
        requests_query_unfinished(n);
        starts_observe_members(n);
        if (escapes_observe_members(n))
            copy_watch_search_now(n);
        late_fence_observe_members(n);
        detail_publish(n);
        floating_ips_observe_use(n);
        floating_ips_compare_networks(n);
    }
    stall_status_track_holder(n);
    update_report(n, a);
}

static void on_read(struct node *n, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_READ,
                            .read = {.op = a->id,
                                     .result = a->outcome,
                                     .non_primary = a->non_primary,
                                     .instance = a->instance,
                                     .instance_up_ns = a->instance_up_ns,
                                     .row = a->row}};

    push_and_step(n, &e);
}

static void on_write(struct node *n, const struct client_answer *a)
{
    struct lease_event e = {.type = LEASE_EVENT_WRITE,
                            .write = {.op = a->id, .result = a->outcome, .denied = a->denied}};

    counters_write_answered(&n->counters, a->outcome, clocks_boot_ns());
    if (a->outcome == LEASE_RESULT_OK)
        floating_ips_count_renewal(&n->floating_ips);
    push_and_step(n, &e);
    requests_query_if_announced(n, a);
}

static void post_table(struct node *n, enum double_buffer_part part, const struct client_answer *a)
{
    dashboard_post_table(n->http_child.double_buffer, part, a->table ? *a->table : NULL, n->clocks.fast_ns);
}

static void on_answer(const struct client_answer *a, void *userdata)
{
    struct node *n = userdata;
    bool ok = a->outcome == LEASE_RESULT_OK;

    if (a->kind != CLIENT_PROBE) {
        errors_report_if_failed(n, a);
        stop_if_schema_foreign(n, a);
    }
    if ((a->kind == CLIENT_READ || a->kind == CLIENT_WRITE) && status_record_answer(n, a) &&
        client_overload_pause_ns(n->client) == 0)
        members_read(n);
    switch (a->kind) {
    case CLIENT_READ: on_read(n, a); break;
    case CLIENT_WRITE: on_write(n, a); break;
    case CLIENT_PROBE: on_probe(n, a); break;
    case CLIENT_MEMBERS:
        if (ok)
            on_members(n, a);
        post_table(n, BUFFER_MEMBERS, a);
        break;
    case CLIENT_HISTORY: post_table(n, BUFFER_HISTORY, a); break;
    case CLIENT_HANDOVERS: post_table(n, BUFFER_HANDOVERS, a); break;
    case CLIENT_CRASH_LOOP:
    case CLIENT_ALARMS: update_report(n, a); break;
    case CLIENT_REQUESTS:
        if (ok)
            requests_claim_next(n, a);
        break;
    case CLIENT_UNFINISHED_REQUESTS:
        if (ok)
            requests_abandon_unfinished(n, a);
        break;
    case CLIENT_CLAIM_REQUEST: requests_execute_if_claimed(n, a); break;
    case CLIENT_FINISH_REQUEST:
    case CLIENT_EVENT: history_log_if_refused(n, a); break;
    case CLIENT_PRUNE: history_continue_pruning(n, a); break;
    case CLIENT_FAILBACK_FACTS: failback_request_if_allowed(n, a); break;
    case CLIENT_FAILBACK_REQUEST:
    case CLIENT_HEARTBEAT:
    case CLIENT_DETAIL:
    case CLIENT_SYNC_REPORT:
    case CLIENT_ABANDON_REQUESTS: break;
    }
    run_steps(n); /* one dispatch may bring several answers */
    stall_status_track_writes(n, a);
    members_record_sightings(n, a);
}

static void on_client(void *userdata)
{
    struct node *n = userdata;

    client_dispatch(n->client);
    rehearsals_update(n);
    fitness_update_endpoint(n);
}

static void on_heartbeat_timer(void *userdata)
{
    struct node *n = userdata;

    members_exchange(n);
    status_write(n);
    warnings_check_servers(n);
    loop_set_inexact_timer(n->loop, NODE_TIMER_HEARTBEAT, lease_timing_heartbeat_ns(&n->config->timing),
                           on_heartbeat_timer, n);
}

static void on_tick(void *userdata)
{
    struct node *n = userdata;

    client_tick(n->client, clocks_boot_ns());
    rehearsals_tick(n);
    copy_watch_tick(n);
    fitness_update_endpoint(n);
    status_post_with_details(n);
    http_child_supervise(n);
    sync_child_supervise(n);
    confinement_restart_if_due(n);
    guardian_supervise(n);
    failback_supervise(n);
    tracing_log_problems(&n->tracing, n->config->name);
    history_prune_if_due(n);
    service_send_pending();
    lease_facts_query_if_due(n);
    loop_set_inexact_timer(n->loop, NODE_TIMER_TICK, TICK_NS, on_tick, n);
}

static int start_client(struct node *n)
{
    struct client_config config;

    endpoints_fill_config(n, n->config, &config);
    return client_new(&config, on_answer, n, &n->client);
}

/*
 * The core's step for a fence may begin a new generation of the guardian's page. So the confirmed stop is
 * read only after that step.
 */
static void read_page(struct node *n)
{
    run_steps(n);
    if (!page_is_fencing(n->guardian.page))
        return;
    if (!n->lease.guardian.fencing)
        guardian_queue_fencing(n);
    run_steps(n);
    guardian_queue_if_stopped(n);
}

static void on_guardian_report(void *userdata)
{
    struct node *n = userdata;

    if (!guardian_read_report(n))
        return;
    fitness_update_watchdog(n);
    read_page(n);
}

/* A start, a check or a fence may have waited for this report about the floating IPs (R19). */
static void on_floating_ips(void *userdata)
{
    struct node *n = userdata;

    floating_ips_take_report(n);
    condition_set_each(n, CONDITION_ADDRESS, &n->floating_ips.report.problem, 1);
    fitness_report_if_changed(n);
    detail_publish(n);
    if (floating_ips_needs_members(n))
        members_read(n);
    requests_continue_move(n);
    hooks_continue(n);
    read_page(n);
}

static void on_tracking(void *userdata)
{
    struct node *n = userdata;

    tracking_take_report(n);
    condition_set_each(n, CONDITION_TRACKED_UNIT, &n->tracking.problem, !n->tracking.report.leased);
    condition_set_each(n, CONDITION_OTHER_LEASE, &n->tracking.problem, n->tracking.report.leased);
}

int node_start(struct node *n, const struct lease_saved_state *saved)
{
    struct lease_event e = {.type = LEASE_EVENT_START, .start = *saved};
    int r = loop_watch_signal(n->loop, SIGTERM, on_signal, n);

    if (r >= 0)
        r = loop_watch_signal(n->loop, SIGINT, on_signal, n);
    if (r >= 0)
        r = saver_new(n->config->state_dir, n->config->member, &n->saver);
    if (r >= 0)
        r = loop_watch(n->loop, saver_fd(n->saver), on_saved, n);
    if (r >= 0)
        r = hooks_init(n);
    if (r >= 0)
        r = copy_watch_init(n, saved->adopt);
    if (r >= 0)
        r = floating_ips_init(n);
    if (r >= 0)
        r = loop_watch(n->loop, n->floating_ips.fd, on_floating_ips, n);
    if (r >= 0)
        r = tracking_start(n, on_tracking);
    if (r >= 0)
        r = start_client(n);
    if (r >= 0)
        r = loop_watch(n->loop, client_fd(n->client), on_client, n);
    if (r >= 0)
        r = loop_watch(n->loop, n->guardian.process.notify_fd, on_guardian_report, n);
    if (r < 0)
        return r;
    loop_set_after_callback(n->loop, run_steps, n);
    controller_watch_init(n);
    notifications_start(n);
    sync_child_init(n);
    fitness_start(n);
    monitors_start(n);
    packages_start(n);
    http_child_init(n);
    status_post_with_details(n);
    http_child_supervise(n);
    crash_cleanup_report_fence(n);
    late_fence_report_record(n);
    push_and_step(n, &e);
    guardian_start(n);
    run_steps(n);
    on_heartbeat_timer(n);
    on_tick(n);
    run_steps(n);
    return 0;
}
