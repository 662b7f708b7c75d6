#pragma once
/*
 * Builds the response for each path, from a view and the time of the request. Pure.
 *
 *   /             the dashboard (dashboard.html); the caller serves its data, /status.json
 *   /leader       200 on the leader only, until the point where its controller must be stopped (R5), whatever
 *                 the view says; 503 elsewhere
 *   /follower     200 on a healthy follower
 *   /health       200 when the sidecar is healthy, else 503 and why
 *   /status       JSON, as `galera-lease status --json` prints it
 *   /metrics      for Prometheus
 *   /redirect     307 to the leader's user interface; 503 and why when no leader is known here
 *
 * Only /status and /metrics contain untrusted text, and they escape it.
 */
#include <jansson.h>

#include "optional/web/http/redirect.h"
#include "report/view.h"
#include "util/strbuf.h"

struct handler_reply {
    unsigned status;
    const char *type;
    const char *security_policy;     /* Content-Security-Policy; NULL: none */
    char location[REDIRECT_URL_MAX]; /* empty: none */
    struct strbuf body;              /* initialised by the caller */
};

void handler_respond(const struct view *view, const struct view_now *now, const char *path,
                     struct handler_reply *ret_reply);

void handler_reply_text(struct handler_reply *reply, unsigned status, const char *text);

/* The dashboard of one lease, or the overview of all. */
void handler_reply_page(struct handler_reply *reply, bool is_overview);

/* @flags: those of json_dumps(). */
void handler_reply_json(struct handler_reply *reply, const json_t *json, size_t flags);
