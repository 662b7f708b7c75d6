#include "http/handler.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "dashboard_page.h"
#include "http/metrics.h"
#include "util/macro.h"

static uint64_t since(uint64_t then_ns, uint64_t now_ns)
{
    return sub_u64(now_ns, then_ns);
}

bool view_is_leader(const struct view *v, const struct view_now *now)
{
    return v->leads && !now->fencing && now->clocks.fast_ns < v->lead_until_fast_ns;
}

/* A leader must stop if the database is silent for longer than this. The host is then unhealthy. */
static uint64_t silence_ns(const struct view *v, uint64_t ttl_ns)
{
    return since(lease_timing_demote_lead_ns(&v->timing), ttl_ns);
}

bool view_is_stale(const struct view *v, const struct view_now *now)
{
    return since(v->at.fast_ns, now->clocks.fast_ns) > VIEW_STALE_NS;
}

bool view_database_is_silent(const struct view *v, const struct view_now *now)
{
    return v->answered_fast_ns == 0 ||
           since(v->answered_fast_ns, now->clocks.fast_ns) > silence_ns(v, v->timing.ttl_ns);
}

const char *view_unhealthy_reason(const struct view *v, const struct view_now *now)
{
    if (view_is_stale(v, now))
        return "the sidecar's loop hangs";
    if (!v->guardian_up)
        return "the guardian is not running";
    return view_database_is_silent(v, now) ? "the database does not answer" : NULL;
}

static void reply_text(struct handler_reply *r, unsigned status, const char *text)
{
    r->status = status;
    strbuf_add(&r->body, "%s\n", text);
}

static void handle_leader(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    bool leads = view_is_leader(v, now);

    reply_text(r, leads ? 200 : 503, leads ? "leader" : "not the leader");
}

static void handle_follower(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    const char *reason = v->role != LEASE_FOLLOWER ? "not a follower" : view_unhealthy_reason(v, now);

    reply_text(r, reason ? 503 : 200, reason ? reason : "follower");
}

static void handle_health(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    const char *reason = view_unhealthy_reason(v, now);

    reply_text(r, reason ? 503 : 200, reason ? reason : "well");
}

/* The last status that the sidecar wrote, plus the fields that depend on the time of the request. */
json_t *handler_status(const struct view *v, const struct view_now *now)
{
    json_t *s = v->status_size > 0 ? json_loadb(v->status, v->status_size, 0, NULL) : NULL;
    uint64_t left_ns = since(now->clocks.fast_ns, v->deadline_fast_ns);

    if (!s)
        return NULL;
    json_object_set_new(s, "source", json_string("sidecar"));
    json_object_set_new(s, "age_s",
                        json_integer(now->wall_s - json_integer_value(json_object_get(s, "written"))));
    json_object_set_new(s, "answers", json_boolean(!view_is_stale(v, now)));
    json_object_set_new(s, "time_left_ms", json_integer((json_int_t)(left_ns / LEASE_NS_PER_MS)));
    if (view_is_stale(v, now) && v->write_stall_ns > 0)
        json_object_set_new(s, "write_stall", json_null());
    return s;
}

static void status(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    json_t *s = handler_status(v, now);

    if (!s) {
        reply_text(r, 503, "the sidecar has not written its status yet");
        return;
    }
    char *text = json_dumps(s, JSON_INDENT(2) | JSON_ENSURE_ASCII);

    reply_text(r, text ? 200 : 500, text ? text : "no memory");
    if (text)
        r->type = "application/json";
    free(text);
    json_decref(s);
}

/* The dashboard is static. It fetches its data with separate requests. */
static void handle_page(struct handler_reply *r)
{
    r->status = 200;
    r->type = "text/html; charset=utf-8";
    r->policy = PAGE_POLICY;
    strbuf_add(&r->body, "%s", (const char *)page_html);
}

static void handle_metrics(const struct handler_site *site, const struct view *v, const struct view_now *now,
                           struct handler_reply *r)
{
    r->status = 200;
    r->type = "text/plain; version=0.0.4; charset=utf-8";
    metrics_render(site, v, now, &r->body);
}

bool view_holder_is_silent(const struct view *v, const struct view_now *now)
{
    return since(v->row_since_slow_ns, now->clocks.slow_ns) >= silence_ns(v, v->row_ttl_ns);
}

bool view_other_member_leads(const struct view *v, const struct view_now *now)
{
    return v->row_held && v->holder_leads && !view_holder_is_silent(v, now);
}

static void handle_redirect(const struct handler_site *site, const struct view *v, const struct view_now *now,
                            struct handler_reply *r)
{
    if (!view_is_leader(v, now)) {
        const char *reason = view_unhealthy_reason(v, now);

        if (!reason && v->write_stall_ns > 0 && !view_other_member_leads(v, now))
            reason = "writes are stalled, or the database node is behind; it is unknown who leads";
        if (reason || !view_other_member_leads(v, now)) {
            reply_text(r, 503, reason ? reason : "nobody leads right now");
            return;
        }
    }
    int e =
        redirect_url(site->redirect_url, v->leader_address, v->leader_port, r->location, sizeof r->location);

    if (e == 0) {
        reply_text(r, 307, "the leader is elsewhere");
        return;
    }
    r->location[0] = '\0';
    reply_text(r, 503,
               e == -ENOENT ? "the leader's address or controller_port is not configured there"
                            : "the leader's address is no host name or address");
}

void handler_respond(const struct handler_site *site, const struct view *v, const struct view_now *now,
                     const char *path, struct handler_reply *r)
{
    r->type = "text/plain; charset=utf-8";
    r->location[0] = '\0';
    r->policy = NULL;
    if (strcmp(path, "/") == 0)
        handle_page(r);
    else if (strcmp(path, "/leader") == 0)
        handle_leader(v, now, r);
    else if (strcmp(path, "/follower") == 0)
        handle_follower(v, now, r);
    else if (strcmp(path, "/health") == 0)
        handle_health(v, now, r);
    else if (strcmp(path, "/status") == 0)
        status(v, now, r);
    else if (strcmp(path, "/metrics") == 0)
        handle_metrics(site, v, now, r);
    else if (strcmp(path, "/redirect") == 0)
        handle_redirect(site, v, now, r);
    else
        reply_text(r, 404, "paths: / /leader /follower /health /status /status.json /metrics /redirect");
    if (r->body.overflow)
        r->status = 500; /* a truncated response would mislead */
}
