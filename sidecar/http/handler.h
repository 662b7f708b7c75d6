#pragma once
/*
 * What each path answers, from a view and the time of the request. Pure.
 *
 *   /             the page for people (dashboard.html); /status.json, which it shows, is the caller's
 *   /leader       200 on the leader only, until the point where its controller must be stopped (R5), whatever
 *                 the view says; 503 elsewhere
 *   /follower     200 on a follower that is well
 *   /health       200 when the sidecar is well, else 503 and why
 *   /status       JSON, as `galera-lease status --json` prints it
 *   /metrics      for Prometheus
 *   /redirect     307 to the leader's user interface; 503 and why when nobody leads, as far as is known here
 *
 * What came from outside is in no body but /status and /metrics, and escaped there.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "http/redirect.h"
#include "http/text.h"
#include "http/view.h"
#include "util/clocks.h"

/* The loop posts at least once a second; one that did not for so long hangs. */
#define HANDLER_LOOP_NS (3 * LEASE_NS_PER_S)

/* Never changes while the sidecar runs; not owned. */
struct handler_site {
    const char *lease, *member, *version;
    const char *redirect_url; /* passed redirect_check() */
    bool tls;                 /* this server is asked through https, and so are those of the other members */
};

struct handler_now {
    struct clocks clocks;                    /* of the view, moved on to now */
    bool fencing;                            /* the guardian has begun to stop the controller */
    bool old_build;                          /* the program was replaced since it was started */
    int64_t wall_s;                          /* for people */
    uint64_t requests, connections, dropped; /* of the server itself */
};

struct handler_reply {
    unsigned status;
    const char *type;
    const char *policy;              /* Content-Security-Policy; NULL: none */
    char location[REDIRECT_URL_MAX]; /* empty: none */
    struct text body;                /* begun by the caller */
};

/* Is this sidecar the leader, at this very time? */
bool handler_leads(const struct view *view, const struct handler_now *now);

/* What keeps the sidecar from being well; NULL: nothing. */
const char *handler_unwell(const struct view *view, const struct handler_now *now);

/* Parts of these, for what else is shown. */
bool handler_hangs(const struct view *view, const struct handler_now *now); /* the loop */
bool handler_database_silent(const struct view *view,
                             const struct handler_now *now); /* for too long to lead */
/* The row stands still for so long that its holder is about to be stopped. */
bool handler_row_stands(const struct view *view, const struct handler_now *now);
/* As far as this host can know, another member leads. */
bool handler_somebody_leads(const struct view *view, const struct handler_now *now);
/* The body of /status; NULL: there is none yet. A new reference. */
json_t *handler_status(const struct view *view, const struct handler_now *now);

void answer(const struct handler_site *site, const struct view *view, const struct handler_now *now,
            const char *path, struct handler_reply *ret_reply);
