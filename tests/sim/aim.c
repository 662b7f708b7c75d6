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
    if (percent == 0 || !random_chance(w, percent))
        return;
    do {
        uint64_t within = random_chance(w, 70) ? 4 * w->options.network_ns : w->options.timing.ttl_ns / 2;

        world_schedule(w, random_chance(w, 40) ? 0 : random_below(w, within), EV_FAULT, h->index, 0, 0, true);
    } while (random_chance(w, 30));
}

/* Prefers a host with a running controller, because most faults test more there. */
struct host *aim_pick_host(struct world *w)
{
    if (w->target)
        return w->target;
    for (unsigned i = 0; i < w->options.members; i++)
        if (w->hosts[i].controller.alive && random_chance(w, 50))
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
    return w->db.history[h->last_row % HISTORY_MAX].takeover != database_head(w)->takeover ? missed : 0;
}

/*
 * The cluster crashes, and loses exactly what one member has missed. That member returns, and finds the row
 * as it left it. The leader is mostly cut off, so it does not notice the loss.
 */
static bool rewind_for(struct world *w, const struct host *absent)
{
    uint64_t missed = commits_missed(w, absent);

    if (missed == 0)
        return false;
    simlog(w, "fault", "the cluster loses what %s has missed", host_name(absent->index));
    fault_database_crash_cluster(w, missed, false);
    for (unsigned i = 0; i < w->options.members; i++)
        if (w->hosts[i].sidecar.lease.holding && i != absent->index && random_chance(w, 80)) {
            set_links(w, i, false);
            fault_undo_later(w, w->options.timing.ttl_ns, FAULT_CUT_OFF, i, 0);
        }
    set_links(w, absent->index, true);
    return true;
}

bool aim_rewind(struct world *w)
{
    const struct host *absent = &w->hosts[random_below(w, w->options.members)];

    return w->now - absent->last_row_at > 2 * w->options.timing.poll_ns && rewind_for(w, absent);
}

/* Cuts @h off until another member leads. Its controller may die, with a stop that no check confirms. */
bool aim_isolate(struct world *w, struct host *h)
{
    for (unsigned i = 0; i < w->options.members; i++)
        if (fault_active(w, &w->hosts[i], FAULT_ISOLATION))
            return false;
    simlog(w, "fault", "%s", host_name(h->index));
    set_links(w, h->index, false);
    if (h->controller.alive && random_chance(w, 50)) {
        h->hook_mode[LEASE_HOOK_CHECK] = HOOKS_BROKEN;
        h->controller.dead = true;
        sidecar_report_death(w, h);
    }
    h->fault_until[FAULT_ISOLATION] = w->now + 3 * w->options.timing.ttl_ns;
    fault_undo_later(w, 0, FAULT_ISOLATION, h->index, 0);
    return true;
}

void aim_end_isolation(struct world *w, struct host *h)
{
    if (fault_active(w, h, FAULT_ISOLATION) && !rewind_for(w, h)) {
        fault_undo_later(w, w->options.timing.ttl_ns / 20, FAULT_ISOLATION, h->index, 0);
        return;
    }
    h->fault_until[FAULT_ISOLATION] = 0;
    set_links(w, h->index, true);
    fault_undo_later(w, random_below(w, w->options.timing.ttl_ns), FAULT_HOOKS, h->index, 0);
}
