/* An operator stops the lease, and starts it again (R16). The trigger rejects claims meanwhile. */
#include "world.h"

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

bool bar_begin(struct world *w)
{
    if (w->now < w->db.stall_until || !set_stopped(w, true))
        return false;
    request_schedule(w, FAULT_STEP_DOWN);
    fault_undo_later(w, random_below(w, 3 * w->options.timing.ttl_ns), FAULT_BAR, 0, 0);
    return true;
}

void bar_end(struct world *w)
{
    set_stopped(w, false);
}

bool bar_rejects(const struct statement *s, const struct lease_row *seen)
{
    return seen->stopped && (s->kind == LEASE_WRITE_ACQUIRE || s->kind == LEASE_WRITE_BUMP);
}
