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
#include <stdbool.h>
#include <stdint.h>

#include "http/redirect.h"
#include "http/view.h"
#include "util/clocks.h"
#include "util/strbuf.h"

/* The loop posts a view at least once a second. After this time without one, it counts as hung. */
#define VIEW_STALE_NS (3 * LEASE_NS_PER_S)

/* Never changes while the sidecar runs; not owned. */
struct handler_site {
    const char *lease, *member, *version;
    const char *redirect_url; /* passed redirect_check() */
    bool tls;                 /* this server and those of the other members use https */
};

struct view_now {
    struct clocks clocks;                    /* the view's clocks, advanced to now */
    bool fencing;                            /* the guardian has begun to stop the controller */
    bool old_build;                          /* the program was replaced since it was started */
    int64_t wall_s;                          /* for display */
    uint64_t requests, connections, dropped; /* of the server itself */
};

struct handler_reply {
    unsigned status;
    const char *type;
    const char *policy;              /* Content-Security-Policy; NULL: none */
    char location[REDIRECT_URL_MAX]; /* empty: none */
    struct strbuf body;              /* initialised by the caller */
};

/* Is this sidecar the leader, at this very time? */
bool view_is_leader(const struct view *view, const struct view_now *now);

/* Why the sidecar is unhealthy; NULL: it is healthy. */
const char *view_unhealthy_reason(const struct view *view, const struct view_now *now);

/* The individual checks, for use in other responses. */
bool view_is_stale(const struct view *view, const struct view_now *now);           /* the loop */
bool view_database_is_silent(const struct view *view, const struct view_now *now); /* for too long to lead */
/* The lease row is unchanged for so long that the holder's controller is about to be stopped. */
bool view_holder_is_silent(const struct view *view, const struct view_now *now);
/* As far as this host can know, another member leads. */
bool view_other_member_leads(const struct view *view, const struct view_now *now);
/* The body of /status; NULL: there is none yet. A new reference. */
json_t *handler_status(const struct view *view, const struct view_now *now);

void handler_respond(const struct handler_site *site, const struct view *view, const struct view_now *now,
                     const char *path, struct handler_reply *ret_reply);
