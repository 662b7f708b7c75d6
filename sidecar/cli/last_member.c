#include "cli/last_member.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "util/cleanup.h"

#define WATCH_STEP_MS   500
#define COMMIT_LIMIT_NS (2 * LEASE_NS_PER_S)

/* Counts the other members that are silent, but have not ended. False: one is alive, or the read failed. */
static bool count_silent(struct blocking *db, const struct config *c, size_t *ret_silent)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    struct lease_row row;
    struct blocking_error error = {0};
    size_t count = 0;

    if (session_lease(db, true, c->name, &row) != CLI_OK)
        return false;
    int r = blocking_members(db, true, c->name, &members, &count, &error);

    if (r != BLOCKING_OK) {
        session_failed("cannot read the members", r, &error);
        return false;
    }
    *ret_silent = 0;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(members[i].member.name, c->member) == 0)
            continue;
        if (!rows_member_silent(&members[i], c->timing.ttl_ns / LEASE_NS_PER_MS, &row))
            return false;
        *ret_silent += strcmp(members[i].role, "ended") != 0;
    }
    return true;
}

/* Silence counts only while writes commit. After a stall, heartbeats need some time to resume. */
static bool watch_silent(const struct cli_options *o, const struct config *c, struct blocking *db,
                         size_t *ret_silent)
{
    uint64_t watch_ms = lease_timing_peer_patience_ns(&c->timing) / LEASE_NS_PER_MS;
    struct blocking_error error = {0};

    for (uint64_t ms = 0; ms < watch_ms; ms += WATCH_STEP_MS) {
        poll(NULL, 0, WATCH_STEP_MS);
        blocking_prolong(db, o->timeout_ns);
        if (session_require_fresh(db, c, "The other members count as alive") != CLI_OK ||
            !count_silent(db, c, ret_silent))
            return false;
    }
    int r = blocking_replicates(db, COMMIT_LIMIT_NS, &error);

    if (r != BLOCKING_OK)
        session_failed("a test write failed, so the other members count as alive", r, &error);
    return r == BLOCKING_OK;
}

bool last_member(const struct cli_options *o, const struct config *c, size_t *gone)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    size_t silent = 0;

    if (session_open(o, c, true, &db) != CLI_OK ||
        session_require_fresh(db, c, "The other members count as alive") != CLI_OK ||
        !count_silent(db, c, &silent) || (silent > *gone && !watch_silent(o, c, db, &silent)))
        return false;
    *gone = silent;
    return true;
}
