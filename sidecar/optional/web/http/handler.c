#include "optional/web/http/handler.h"

#include <errno.h>
#include <string.h>

#include "dashboard_page.h"
#include "overview_page.h"
#include "optional/web/http/metrics.h"
#include "report/view_json.h"
#include "util/cleanup.h"

#define TEXT_TYPE "text/plain; charset=utf-8"

void handler_reply_text(struct handler_reply *r, unsigned status, const char *text)
{
    r->type = TEXT_TYPE;
    r->status = status;
    strbuf_add(&r->body, "%s\n", text);
}

void handler_reply_json(struct handler_reply *r, const json_t *json, size_t flags)
{
    _cleanup_(freep) char *text = json_dumps(json, flags);

    handler_reply_text(r, text ? 200 : 500, text ? text : "no memory");
    r->type = text ? "application/json" : TEXT_TYPE;
    if (r->body.overflow)
        r->status = 500;
}

static void handle_leader(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    bool leads = view_is_leader(v, now);

    handler_reply_text(r, leads ? 200 : 503, leads ? "leader" : "not the leader");
}

static void handle_follower(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    const char *reason = v->role != LEASE_FOLLOWER ? "not a follower" : view_unhealthy_reason(v, now);

    handler_reply_text(r, reason ? 503 : 200, reason ? reason : "follower");
}

static void handle_health(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    const char *reason = view_unhealthy_reason(v, now);

    handler_reply_text(r, reason ? 503 : 200, reason ? reason : "well");
}

static void handle_status(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    json_auto_t *status = view_json_for_request(v, now);

    if (status)
        handler_reply_json(r, status, JSON_INDENT(2) | JSON_ENSURE_ASCII);
    else
        handler_reply_text(r, 503, "the sidecar has not written its status yet");
}

/* A page is static. It fetches its data with separate requests. */
void handler_reply_page(struct handler_reply *r, bool is_overview)
{
    r->status = 200;
    r->type = "text/html; charset=utf-8";
    r->security_policy = is_overview ? OVERVIEW_POLICY : DASHBOARD_POLICY;
    strbuf_add(&r->body, "%s", (const char *)(is_overview ? overview_html : dashboard_html));
}

static void handle_metrics(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    r->status = 200;
    r->type = METRICS_TYPE;
    metrics_render(v, now, &r->body);
}

static void handle_redirect(const struct view *v, const struct view_now *now, struct handler_reply *r)
{
    if (!view_is_leader(v, now)) {
        const char *reason = view_unhealthy_reason(v, now);

        if (!reason && v->write_stall.stale_ms > 0 && !view_other_member_leads(v, now))
            reason = "writes are stalled, or the database node is behind; it is unknown who leads";
        if (reason || !view_other_member_leads(v, now)) {
            handler_reply_text(r, 503,
                               reason ? reason
                               : v->row_known && v->row.state == LEASE_ROW_FREE
                                   ? "no member holds the lease right now"
                                   : "no leader is seen right now");
            return;
        }
    }
    int e = redirect_format_url(v->constants.redirect_template, v->leader_address, v->leader_port,
                                r->location, sizeof r->location);

    if (e == 0) {
        handler_reply_text(r, 307, "the leader is elsewhere");
        return;
    }
    r->location[0] = '\0';
    handler_reply_text(r, 503,
                       e == -ENOENT ? "the leader's address or controller_port is not configured there"
                                    : "the leader's address is no host name or address");
}

void handler_respond(const struct view *v, const struct view_now *now, const char *path,
                     struct handler_reply *r)
{
    r->type = TEXT_TYPE;
    r->location[0] = '\0';
    r->security_policy = NULL;
    if (strcmp(path, "/") == 0)
        handler_reply_page(r, false);
    else if (strcmp(path, "/leader") == 0)
        handle_leader(v, now, r);
    else if (strcmp(path, "/follower") == 0)
        handle_follower(v, now, r);
    else if (strcmp(path, "/health") == 0)
        handle_health(v, now, r);
    else if (strcmp(path, "/status") == 0)
        handle_status(v, now, r);
    else if (strcmp(path, "/metrics") == 0)
        handle_metrics(v, now, r);
    else if (strcmp(path, "/redirect") == 0)
        handle_redirect(v, now, r);
    else
        handler_reply_text(r, 404,
                           "paths: / /leader /follower /health /status /status.json /metrics /redirect");
    if (r->body.overflow)
        r->status = 500; /* a truncated response would mislead */
}
