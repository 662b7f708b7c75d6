#include "daemon/http_view.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/node.h"
#include "util/macro.h"
#include "util/parse.h"

static bool wanted(const struct node *n)
{
    return n->http_child.double_buffer != NULL;
}

static void post(struct node *n)
{
    const struct view *v = &n->http_view.view;

    double_buffer_write(n->http_child.double_buffer, BUFFER_VIEW, v,
                        offsetof(struct view, status) + v->status_size);
}

static void fill_leadership(const struct node *n, struct view *v)
{
    const struct lease *l = &n->lease;
    uint64_t lead_ns = lease_timing_demote_lead_ns(&l->config.timing);

    v->role = l->role;
    v->leads = l->role == LEASE_LEADER && !l->handover.active && !l->guardian.fencing;
    v->deadline_fast_ns = l->deadline_ns;
    v->lead_until_fast_ns = sub_u64(l->deadline_ns, lead_ns);
    v->hold_left_ns = lease_hold_left_ns(l);
    v->epoch = l->own.epoch != 0 ? l->own.epoch : l->epoch_seen;
    v->epoch_seen = l->epoch_seen;
    v->guardian_up = l->guardian.up;
    v->watchdog_armed = guardian_watchdog_armed(n);
    snprintf(v->watchdog_fault, sizeof v->watchdog_fault, "%s", guardian_watchdog_fault_name(n));
    v->regression = l->regression;
    v->unstopped = l->stop.phase == LEASE_STOP_FENCE;
    v->drifted = l->election.drifted;
    v->health = monitors_health(n);
}

static void fill_stall(const struct node *n, struct view *v)
{
    const struct lease *l = &n->lease;
    const struct freshness freshness = stall_status_freshness(n);
    uint64_t valid_ns = lease_timing_valid_ns(l->config.timing.ttl_ns);

    v->write_stall_ns = freshness.stale_ms * LEASE_NS_PER_MS;
    v->pulsing = freshness.evidence == EVIDENCE_PULSE;
    v->pulse_unreadable = !l->holding && l->watch.row_known && l->row.marked && l->row.pulse == 0;
    v->stall_timeout_ns = l->config.stall_timeout_ns;
    v->stall_cover = lease_stall_cover(l);
    if (l->stall.deadline_ns > v->answered_fast_ns + valid_ns) /* a good round is an answer, too */
        v->answered_fast_ns = l->stall.deadline_ns - valid_ns;
}

static void set_place(struct view *v, const char *address, uint64_t port)
{
    snprintf(v->leader_address, sizeof v->leader_address, "%s", address);
    v->leader_port = (uint16_t)port;
}

static void fill_holder(const struct node *n, struct view *v)
{
    const struct lease *l = &n->lease;
    const struct client_member_info *place = client_member_info(n->client, l->row.holder);

    v->row = l->row;
    v->row_held = l->watch.row_known && l->row.state == LEASE_ROW_HELD;
    v->row_since_slow_ns = stall_status_holder_seen_ns(n);
    v->row_ttl_ns = l->watch.ttl_ns;
    v->holder_leads = place && (place->leads || v->pulsing) && strcmp(l->row.holder, n->config->member) != 0;
    set_place(v, place ? place->address : "", place ? place->port : 0);
    if (v->leads)
        set_place(v, n->config->address, n->config->controller_port);
}

void http_view_step(struct node *n)
{
    struct view *v = &n->http_view.view;

    if (!wanted(n))
        return;
    v->at = n->clocks;
    v->timing = n->lease.config.timing;
    v->answered_fast_ns = n->http_view.answered_fast_ns;
    fill_leadership(n, v);
    fill_stall(n, v);
    fill_holder(n, v);
    v->counters = n->counters;
    post(n);
}

bool http_view_answer(struct node *n, const struct client_answer *a)
{
    bool heard = a->answer == LEASE_RESULT_OK || a->answer == LEASE_RESULT_MISMATCH ||
                 a->answer == LEASE_RESULT_NO_ROW;

    if (!wanted(n) || !heard)
        return false;
    clocks_sample(&n->clocks);
    n->http_view.answered_fast_ns = n->clocks.fast_ns;
    /* A new leader shows up with its next heartbeat. Read now, so that clients need not wait for ours too. */
    return n->lease.role == LEASE_FOLLOWER && n->http_view.view.row_held && !n->http_view.view.holder_leads;
}

void http_view_status(struct node *n, const char *text)
{
    struct view *v = &n->http_view.view;
    size_t size = strlen(text);

    if (!wanted(n))
        return;
    v->status_size = size <= sizeof v->status ? size : 0;
    memcpy(v->status, text, v->status_size);
    post(n);
}

static void fill_database(const struct node *n, struct view *v)
{
    struct client_status *s = calloc(1, sizeof *s);

    if (!s)
        return;
    client_status(n->client, s);
    v->endpoint_count = s->endpoint_count;
    for (size_t i = 0; i < s->endpoint_count && i < VIEW_ENDPOINTS_MAX; i++) {
        snprintf(v->endpoints[i].text, sizeof v->endpoints[i].text, "%s", s->endpoints[i].text);
        v->endpoints[i].in_use =
            s->connections[CLIENT_LEASE].connected && s->connections[CLIENT_LEASE].endpoint == i;
        v->endpoints[i].failures = s->endpoints[i].failures;
    }
    v->statements = s->statements;
    v->switches = s->switches;
    v->dropped = s->dropped;
    free(s);
}

static void fill_crash_loop(const struct crash_loop *loop, struct view *v)
{
    v->crash_loop = crash_loop_active(loop);
    snprintf(v->crash_member, sizeof v->crash_member, "%s", loop->member);
    snprintf(v->crash_reason, sizeof v->crash_reason, "%s", loop->reason);
}

static void fill_receivers(const struct node *n, struct view *v)
{
    struct delivery_queue_counts counts;
    const char *name;

    v->receiver_count = 0;
    for (size_t i = 0; i < VIEW_RECEIVERS_MAX && (name = notifications_counts(&n->notifications, i, &counts));
         i++) {
        snprintf(v->receivers[i].name, sizeof v->receivers[i].name, "%s", name);
        v->receivers[i].delivered = counts.delivered;
        v->receivers[i].failed = counts.failed;
        v->receivers[i].dropped = counts.dropped;
        v->receivers[i].retries = counts.retries;
        v->receivers[i].waiting = counts.waiting;
        v->receiver_count = i + 1;
    }
}

/* ---------------------------------------------------------------- begin and end */

void http_view_start(struct node *n)
{
    http_child_init(n);
    clocks_sample(&n->clocks);
    http_view_step(n);
    http_child_tick(n);
}

void http_view_tick(struct node *n)
{
    struct view *v = &n->http_view.view;

    if (!wanted(n))
        return;
    fill_database(n, v);
    fill_receivers(n, v);
    fill_crash_loop(&n->crashes.loop, v);
    v->stall_max_ns = n->status.stall_max_ns;
    v->lateness = *loop_lateness(n->loop);
    clocks_sample(&n->clocks);
    http_view_step(n);
    http_child_tick(n);
}
