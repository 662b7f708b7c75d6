/*
 * The blocks of R16. An operator stops the lease, and starts it again. Or a member retires it, as `disable`
 * does, and `enable` revives it there. The database rejects claims meanwhile.
 */
#include "check.h"
#include "world.h"

#define ENABLE_POLL_NS (200 * MS)

/* ------------------------------------------------------------------ the database */

static bool is_reviver(const struct lease_row *wanted, const struct lease_row *seen)
{
    return seen->reviving && strcmp(wanted->holder, seen->retired_by) == 0;
}

bool block_rejects(const struct statement *s, const struct lease_row *seen)
{
    bool claims = s->kind == LEASE_WRITE_ACQUIRE || s->kind == LEASE_WRITE_BUMP;

    return claims &&
           (seen->stopped || (seen->retired && !is_reviver(&s->row, seen)) || (seen->syncs && !s->row.syncs));
}

/* A sidecar's write leaves the blocks as they are, unless it ends a retirement. */
void block_carry_over(struct lease_row *wanted, const struct lease_row *seen)
{
    bool revives = !seen->stopped && wanted->state != LEASE_ROW_FREE && is_reviver(wanted, seen);

    wanted->stopped = seen->stopped;
    if (revives)
        return;
    wanted->retired = seen->retired;
    wanted->reviving = seen->reviving;
    memcpy(wanted->retired_by, seen->retired_by, sizeof wanted->retired_by);
}

/* Each renewal of a stopped lease files a step-down. */
void block_on_commit(struct world *w, const struct lease_row *row)
{
    if (row->stopped && row->state == LEASE_ROW_HELD)
        world_schedule(w, w->options.network_ns, EV_REQUEST, FAULT_BLOCK, 0, 1, 0);
}

/* ------------------------------------------------------------------ stop and start */

static bool set_stopped(struct world *w, bool stopped)
{
    struct lease_row row = database_head(w)->row;

    if (!database_head(w)->exists || row.stopped == stopped)
        return false;
    row.stopped = stopped;
    simlog(w, "admin", "the lease is %s", stopped ? "stopped" : "started");
    database_append(w, &row, true, false);
    return true;
}

bool block_stop(struct world *w)
{
    if (!set_stopped(w, true))
        return false;
    fault_undo_later(w, random_below(w, 3 * w->options.timing.ttl_ns), FAULT_BLOCK, 0, 0);
    return true;
}

void block_start(struct world *w)
{
    set_stopped(w, false);
}

/* ------------------------------------------------------------------ retire and revive */

static void set_retired(struct world *w, const struct host *by, bool reviving)
{
    struct lease_row row = database_head(w)->row;

    row.retired = by != NULL;
    row.reviving = reviving;
    strcpy(row.retired_by, by ? host_name(by->name) : "");
    simlog(w, "admin", "the lease is %s", !by ? "revived" : reviving ? "reviving" : "retired");
    database_append(w, &row, true, false);
}

/* The other members stay, so that the database and the core alone keep them out. */
bool block_retire(struct world *w, struct host *h)
{
    const struct lease_row *row = &database_head(w)->row;
    const struct lease *l = &h->sidecar.lease;
    bool leads = l->role == LEASE_LEADER && nonces_equal(&row->version.nonce, &l->own.nonce);
    bool is_free = l->role == LEASE_FOLLOWER && row->state == LEASE_ROW_FREE;

    if (w->retirement.host || w->now > w->options.chaos_ns || row->stopped || !(leads || is_free) ||
        !h->sidecar.alive || h->sidecar.old_version || h->no_restart || sidecar_blocked_until(h, w->now))
        return false;
    set_retired(w, h, false);
    w->retirement = (struct retirement){.host = h, .detached = leads && h->controller.alive};
    w->retirement.epoch = h->controller.epoch;
    if (w->retirement.detached) /* it runs on, but no hook finds it, and no kill reaches it */
        controller_exit(w, h);
    h->no_restart = true;
    sidecar_feed(w, h, &(struct lease_event){.type = LEASE_EVENT_SHUTDOWN});
    fault_undo_later(w, random_below(w, 4 * w->options.timing.ttl_ns), FAULT_RETIRE, h->index, 0);
    return true;
}

/* `enable`: only this member may claim, until its sidecar has adopted the controller or has stopped it. */
void block_revive(struct world *w, struct host *h)
{
    const struct lease_row *row = &database_head(w)->row;
    bool commits = w->now >= w->db.stall_until;
    bool ended = h->up && !h->sidecar.alive && !h->guardian.alive && !h->controller.alive;
    bool settled = h->sidecar.alive && h->sidecar.lease.role == LEASE_FOLLOWER && !h->controller.alive;

    if (commits && row->retired && !row->reviving && ended) {
        h->revived_epoch = strcmp(row->holder, host_name(h->name)) == 0 ? row->version.epoch : 0;
        set_retired(w, h, true);
        enable_host(w, h, w->retirement.detached);
        if (w->retirement.detached)
            h->controller.epoch = w->retirement.epoch;
        w->retirement.detached = false;
    } else if (commits && row->reviving && settled) {
        set_retired(w, NULL, false);
    }
    if (database_head(w)->row.retired)
        fault_undo_later(w, ENABLE_POLL_NS, FAULT_RETIRE, h->index, 0);
    else
        w->retirement.host = NULL;
}

/* Does a controller run without the lease, on the host that has retired it? */
bool block_retired_controller_runs(const struct world *w)
{
    const struct host *h = w->retirement.host;

    return h && (w->retirement.detached || (h->controller.alive && h->controller.adoptable));
}
