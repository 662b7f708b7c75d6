/*
 * Faults that depend on what the members do.
 *
 * A claim takes milliseconds, so a fault at a random time misses it. A loss of random length seldom ends at
 * the one row that a member still waits for. Some overlaps need both.
 */
#include "profile.h"
#include "world.h"

/* With this chance, faults hit @h during the step that it has begun, or soon after. */
void aim_at(struct world *w, const struct host *h, unsigned percent)
{
    if (percent == 0 || !chance(w, percent))
        return;
    do {
        uint64_t within = chance(w, 70) ? 4 * w->options.network_ns : w->options.timing.ttl_ns / 2;

        schedule(w, chance(w, 40) ? 0 : random_below(w, within), EV_FAULT, h->index, 0, 0, true);
    } while (chance(w, 30));
}

/* Prefers a host with a running controller, because most faults test more there. */
struct host *aim_victim(struct world *w)
{
    if (w->target)
        return w->target;
    for (unsigned i = 0; i < w->options.members; i++)
        if (w->hosts[i].controller.alive && chance(w, 50))
            return &w->hosts[i];
    return &w->hosts[random_below(w, w->options.members)];
}

static void set_links(struct world *w, unsigned host, bool up)
{
    memset(w->to_node[host], up, sizeof w->to_node[host]);
    memset(w->from_node[host], up, sizeof w->from_node[host]);
}

/* How many commits came after the last row that @h wrote or read? 0 if no other member has led since. */
static uint64_t commits_missed(const struct world *w, const struct host *h)
{
    uint64_t missed = w->db.head - h->last_row;

    if (h->last_row > w->db.head || missed > HISTORY_MAX / 2)
        return 0;
    return w->db.history[h->last_row % HISTORY_MAX].takeover != db_head(w)->takeover ? missed : 0;
}

/*
 * The cluster crashes, and loses exactly what one member has missed. That member returns, and finds the row
 * as it left it. The leader is mostly cut off, so it does not notice the loss.
 */
bool aim_rewind(struct world *w)
{
    unsigned first = (unsigned)random_below(w, w->options.members);

    for (unsigned i = 0; i < w->options.members; i++) {
        struct host *absent = &w->hosts[(first + i) % w->options.members];
        uint64_t missed = commits_missed(w, absent);

        if (missed == 0 || w->now - absent->last_row_at < 2 * w->options.timing.poll_ns)
            continue;
        trace(w, "fault", "%s", host_name(absent->index));
        fault_crash_cluster(w, missed, false);
        for (unsigned k = 0; k < w->options.members; k++)
            if (w->hosts[k].sidecar.lease.holding && k != absent->index && chance(w, 80)) {
                set_links(w, k, false);
                schedule(w, w->options.timing.ttl_ns, EV_UNDO, FAULT_CUT_OFF, k, 0, 0);
            }
        set_links(w, absent->index, true);
        schedule(w, random_below(w, w->options.timing.ttl_ns / 2), EV_UNDO, FAULT_HOOKS, absent->index, 0, 0);
        return true;
    }
    return false;
}
