#include "daemon/http_view.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "daemon/node.h"
#include "http/server.h"
#include "util/log.h"
#include "util/parse.h"
#include "util/program.h"

static bool wanted(const struct node *n)
{
    return n->config->http_listen[0] != '\0' && n->http_view.board;
}

/* ---------------------------------------------------------------- in the HTTP thread */

/* Reads the clock for each request: the posted view may be old, and its times then show that. */
static void on_request(void *userdata, const char *path, const struct http_counts *counts,
                       struct handler_reply *reply)
{
    struct node *n = userdata; /* use only the board, the page, and options that a reload cannot change */
    const struct handler_site site = {.lease = n->config->name,
                                      .member = n->config->member,
                                      .version = GALERA_LEASE_VERSION,
                                      .redirect_url = n->config->http_redirect,
                                      .tls = n->config->http_tls_cert[0] != '\0'};
    const struct view *v = board_look(n->http_view.board);
    struct handler_now now = {.clocks = v->at,
                              .wall_s = (int64_t)time(NULL),
                              .requests = counts->requests,
                              .connections = counts->connections,
                              .dropped = counts->dropped};

    clocks_sample(&now.clocks);
    now.fencing = page_fencing(n->guardian.page);
    now.old_build = program_replaced(getpid());
    if (strcmp(path, "/status.json") == 0)
        dashboard_reply(&n->dashboard, &site, v, &now, reply);
    else
        answer(&site, v, &now, path, reply);
}

/* The port may be in use, or the address may not exist yet. The lease does not wait for HTTP. */
static void on_outcome(void *userdata, int error)
{
    const struct node *n = userdata;
    const struct config *c = n->config;

    if (error == 0)
        log_info("http", "The HTTP server listens", NULL, "lease=%s listen=%s tls=%s", c->name,
                 c->http_listen, c->http_tls_cert[0] ? "yes" : "no");
    else
        log_error("http",
                  "Cannot set up HTTP, retrying. It is off, or keeps its previous certificate. The lease is "
                  "not affected",
                  "Check http_listen, http_tls_cert and http_tls_key",
                  "lease=%s listen=%s error=\"%s\" retry_s=%d", c->name, c->http_listen,
                  error == -EKEYREJECTED ? "http_tls_cert and http_tls_key are no certificate and its key"
                                         : strerror(-error),
                  HTTP_RETRY_S);
}

/* ---------------------------------------------------------------- in the loop */

static void fill_leadership(const struct node *n, struct view *v)
{
    const struct lease *l = &n->lease;
    uint64_t lead_ns = lease_timing_demote_lead_ns(&l->config.timing);

    v->role = l->role;
    v->leads = l->role == LEASE_LEADER && !l->handover && !l->fencing;
    v->deadline_fast_ns = l->deadline_ns;
    v->lead_until_fast_ns = l->deadline_ns > lead_ns ? l->deadline_ns - lead_ns : 0;
    v->hold_left_ns = lease_hold_left_ns(l);
    v->epoch = l->own.epoch != 0 ? l->own.epoch : l->epoch_seen;
    v->epoch_seen = l->epoch_seen;
    v->guardian_up = l->guardian_up;
    v->watchdog_armed = guardian_watchdog_armed(n);
    snprintf(v->watchdog_fault, sizeof v->watchdog_fault, "%s", guardian_watchdog_fault_name(n));
    v->regression = l->regression;
    v->unstopped = l->stop == LEASE_STOP_FENCE;
    v->drifted = l->drifted;
    v->health = monitors_health(n);
}

static void fill_stall(const struct node *n, struct view *v)
{
    const struct lease *l = &n->lease;
    const struct freshness freshness = stall_status_freshness(n);
    uint64_t valid_ns = lease_timing_valid_ns(l->config.timing.ttl_ns);

    v->write_stall_ns = freshness.stale_ms * LEASE_NS_PER_MS;
    v->pulsing = freshness.evidence == EVIDENCE_PULSE;
    v->pulse_unreadable = !l->holding && l->row_known && l->row.marked && l->row.pulse == 0;
    v->stall_timeout_ns = l->config.stall_timeout_ns;
    v->stall_cover = lease_stall_cover(l);
    if (l->stall.deadline_ns > v->heard_fast_ns + valid_ns) /* a good round is an answer, too */
        v->heard_fast_ns = l->stall.deadline_ns - valid_ns;
}

static void set_place(struct view *v, const char *address, uint64_t port)
{
    snprintf(v->leader_address, sizeof v->leader_address, "%s", address);
    v->leader_port = (uint16_t)port;
}

static void fill_holder(const struct node *n, struct view *v)
{
    const struct lease *l = &n->lease;
    const struct client_place *place = client_place(n->client, l->row.holder);

    v->row = l->row;
    v->row_held = l->row_known && l->row.state == LEASE_ROW_HELD;
    v->row_since_slow_ns = stall_status_holder_seen_ns(n);
    v->row_ttl_ns = l->row_ttl_ns;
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
    v->heard_fast_ns = n->http_view.heard_fast_ns;
    fill_leadership(n, v);
    fill_stall(n, v);
    fill_holder(n, v);
    v->counters = n->counters;
    board_post(n->http_view.board, v);
}

void http_view_answer(struct node *n, const struct client_answer *a)
{
    bool heard = a->answer == LEASE_ANSWER_ROW || a->answer == LEASE_ANSWER_MISMATCH ||
                 a->answer == LEASE_ANSWER_NO_ROW;

    if (!wanted(n) || !heard)
        return;
    clocks_sample(&n->clocks);
    n->http_view.heard_fast_ns = n->clocks.fast_ns;
    /* A new leader shows up with its next heartbeat. Read now, so that clients need not wait for ours too. */
    if (n->lease.role == LEASE_FOLLOWER && n->http_view.view.row_held && !n->http_view.view.holder_leads)
        members_read(n);
}

void http_view_status(struct node *n, const char *text)
{
    struct view *v = &n->http_view.view;
    size_t size = strlen(text);

    if (!wanted(n))
        return;
    v->status_size = size <= sizeof v->status ? size : 0;
    memcpy(v->status, text, v->status_size);
    board_post(n->http_view.board, v);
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
    const struct config *c = n->config;
    int r = 0;

    dashboard_start(n);
    if (c->http_listen[0] == '\0')
        return;
    n->http_view.board = board_new();
    if (!n->http_view.board)
        r = -ENOMEM;
    clocks_sample(&n->clocks);
    http_view_step(n);
    if (r == 0)
        r = http_server_new(&(struct http_config){.listen = c->http_listen,
                                                  .cert = c->http_tls_cert,
                                                  .key = c->http_tls_key,
                                                  .idle_ns = HTTP_IDLE_NS,
                                                  .answer = on_request,
                                                  .outcome = on_outcome,
                                                  .userdata = n},
                            &n->http_view.server);
    if (r < 0)
        log_error("http", "HTTP is off. The lease is not affected",
                  "Check the limits on processes and open files, then restart the sidecar",
                  "lease=%s error=\"%s\"", c->name, strerror(-r));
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
}

void http_view_end(struct node *n)
{
    n->http_view.server = http_server_free(n->http_view.server);
    n->http_view.board = board_free(n->http_view.board);
    dashboard_end(n);
}

uint16_t http_view_port(const struct node *n)
{
    struct sockaddr_storage address;
    socklen_t size;

    if (!n->http_view.server || !http_server_serves(n->http_view.server) ||
        parse_socket_address(n->config->http_listen, &address, &size) < 0)
        return 0;
    return ntohs(((struct sockaddr_in *)&address)->sin_port); /* in the same place for both families */
}
