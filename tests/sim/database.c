/*
 * A Galera cluster: write sets in one total order, nodes that apply them late, and the primary component.
 *
 * A node sees what it has applied. A membership change stops all commits until the remaining nodes agree (6 s
 * by default). Nodes that are cut off keep their old view for that long, and then refuse everything. Views
 * are part of the total order, so a blocked node shows its old view, even after it has left.
 */
#include "world.h"

#include "check.h"

static struct write_set *entry(struct database *db, uint64_t index)
{
    return &db->history[index % HISTORY_MAX];
}

void database_init(struct world *w)
{
    struct database *db = &w->db;
    struct write_set *first = entry(db, 0);

    db->count = w->options.nodes;
    db->primary_set = (1u << db->count) - 1;
    db->arbitrator = w->options.arbitrator;
    first->cluster = (struct cluster_view){.id = 1, .size = db->count + db->arbitrator};
    first->exists = true;
    first->row.ttl_ms = (uint32_t)(w->options.timing.ttl_ns / MS);
    for (unsigned i = 0; i < db->count; i++) {
        struct node *n = &db->nodes[i];

        n->state = NODE_UP;
        n->member = n->primary = true;
        n->pulse = 1;
        n->instance = ++w->next_id;
        n->lag_ns = random_below(w, 3 * MS);
    }
    for (int i = 0; i < STMTS_MAX; i++)
        db->free_stmts[db->free_count++] = STMTS_MAX - 1 - i;
}

const struct write_set *database_head(const struct world *w)
{
    return &w->db.history[w->db.head % HISTORY_MAX];
}

/* What the node has applied by now. Nothing reaches a node outside the primary component, or a frozen one. */
const struct write_set *database_applied(struct world *w, unsigned node)
{
    struct database *db = &w->db;
    struct node *n = &db->nodes[node];

    if (db->head - n->applied >= HISTORY_MAX)
        n->applied = db->head - HISTORY_MAX + 1;
    bool applies = n->member && n->joins_at == 0 && n->state == NODE_UP && w->now >= n->blocked_until;

    while (applies && n->applied < db->head && entry(db, n->applied + 1)->at + n->lag_ns <= w->now)
        n->applied++;
    return entry(db, n->applied);
}

/*
 * A write that Galera does not replicate. Only this node has it, until a write from another node replaces it.
 */
void database_write_locally(struct world *w, unsigned node, const struct lease_row *row)
{
    struct node *n = &w->db.nodes[node];
    uint64_t epoch_table = database_row(w, node, database_applied(w, node)).epoch_table;

    simlog(w, "db", "epoch %" PRIu64 " counter %" PRIu64 " stays on node %u", row->version.epoch,
           row->version.counter, node);
    n->local_row = *row;
    n->local_row.epoch_table = row->version.epoch > epoch_table ? row->version.epoch : epoch_table;
    n->local_row_until = database_applied(w, node)->commit + 1;
    w->db.went_back = true;
}

struct lease_row database_row(struct world *w, unsigned node, const struct write_set *view)
{
    const struct node *n = &w->db.nodes[node];

    return n->local_row_until == view->commit + 1 ? n->local_row : view->row;
}

/* How long a commit or a causal read on @node waits before it tries again; 0: it need not wait. */
uint64_t database_wait_ns(const struct world *w, unsigned node)
{
    uint64_t until = w->db.stall_until > w->db.paused_until ? w->db.stall_until : w->db.paused_until;
    uint64_t max_ns = w->options.timing.ttl_ns / 10; /* a stall may end early */

    if (w->db.nodes[node].blocked_until > until)
        until = w->db.nodes[node].blocked_until;
    if (until <= w->now)
        return 0;
    return until - w->now < max_ns ? until - w->now : max_ns;
}

bool database_caught_up(struct world *w, unsigned node)
{
    database_applied(w, node);
    return w->db.nodes[node].member && w->db.nodes[node].applied == w->db.head;
}

void database_append(struct world *w, const struct lease_row *row, bool exists, bool is_takeover)
{
    struct database *db = &w->db;
    const struct write_set before = *database_head(w);
    struct write_set *e = entry(db, ++db->head);

    *e = (struct write_set){.at = w->now, .exists = exists, .row = *row};
    e->commit = db->head;
    e->cluster = before.cluster;
    e->files = before.files;
    e->row.syncs = before.row.syncs;
    /* The fence of a claim: the epoch table only rises. */
    e->row.epoch_table = before.row.epoch_table;
    if (exists && row->version.epoch > e->row.epoch_table)
        e->row.epoch_table = row->version.epoch;
    e->moves_epoch = e->row.epoch_table != before.row.epoch_table;
    e->takeover = is_takeover ? ++w->next_id : before.takeover;
    e->highest = e->row.epoch_table > before.highest ? e->row.epoch_table : before.highest;
    stats.takeovers += is_takeover;
    if (is_takeover)
        enable_claim_committed(w, row);
}

/*
 * True if the loss would erase an active hold from the row. Only members that had read the hold would know of
 * it. A cut-off holder could then act for longer than a challenger waits. This is outside the promise: see
 * docs/limits.md.
 */
static bool loses_hold(struct world *w, uint64_t entries)
{
    struct database *db = &w->db;
    uint64_t kept_ms = entry(db, db->head - entries)->row.ttl_ms;

    for (uint64_t i = 0; i < entries; i++) {
        const struct write_set *e = entry(db, db->head - i);

        if (e->row.ttl_ms > kept_ms && e->at + e->row.ttl_ms * MS > w->now)
            return true;
    }
    return false;
}

/* Likewise not promised: the loss of a retirement, or of its end. */
static bool loses_retirement(struct database *db, uint64_t entries)
{
    const struct lease_row *kept = &entry(db, db->head - entries)->row;

    for (uint64_t i = 0; i < entries; i++) {
        const struct lease_row *lost = &entry(db, db->head - i)->row;

        if (lost->retired != kept->retired || lost->reviving != kept->reviving)
            return true;
    }
    return false;
}

/*
 * The node has data that the others lack. It rejoins only with a copy of their data, and its running
 * statements end.
 */
static void resync_node(struct database *db, unsigned node)
{
    db->nodes[node].applied = db->head;
    for (unsigned i = 0; i < STMTS_MAX; i++)
        if (db->stmts[i].used && db->stmts[i].node == node)
            db->stmts[i].node_gen = db->nodes[node].gen - 1;
}

/* Commits that were acknowledged are gone. */
void database_lose_commits(struct world *w, uint64_t entries)
{
    struct database *db = &w->db;

    if (w->options.mixed_ttl)
        return;
    if (entries > db->head)
        entries = db->head;
    if (entries > HISTORY_MAX / 2)
        entries = HISTORY_MAX / 2;
    /* Never go back to a row that was never held. If no member remembers a holder, that row counts as free
     * (R4), so the loss could not be detected. */
    while (entries > 0 && database_head(w)->row.version.epoch != 0 &&
           entry(db, db->head - entries)->row.version.epoch == 0)
        entries--;
    while (entries > 0 && (loses_hold(w, entries) || loses_retirement(db, entries)))
        entries--;
    uint64_t from = entry(db, db->head - entries)->at;
    uint64_t highest = database_head(w)->highest;

    db->went_back |= database_head(w)->commit > db->head - entries;
    db->head -= entries;
    stats.lost_commits += entries;
    files_on_lost_commits(w);
    if (database_head(w)->highest < highest && highest > db->lost_epoch)
        db->lost_epoch = highest;
    simlog(w, "db", "%" PRIu64 " commits are lost; the row is at epoch %" PRIu64 " counter %" PRIu64, entries,
           database_head(w)->row.version.epoch, database_head(w)->row.version.counter);
    for (unsigned i = 0; i < db->count; i++) {
        db->nodes[i].locked = 0;
        if (db->nodes[i].received > db->head)
            db->nodes[i].received = db->head;
        if (db->nodes[i].applied > db->head)
            resync_node(db, i);
    }
    for (unsigned m = 0; entries > 0 && m < HOSTS_MAX; m++)
        while (db->members[m][0].exists && db->members[m][0].at > from) {
            memmove(&db->members[m][0], &db->members[m][1], (VERSIONS - 1) * sizeof db->members[m][0]);
            db->members[m][VERSIONS - 1].exists = false;
        }
    if (!database_head(w)->exists) /* the row's re-creation was lost too: repeat it */
        world_schedule(w, random_below(w, 10 * S), EV_RECREATE_ROW, 0, 0, 0, 0);
}

/* ------------------------------------------------------------------ members */

uint64_t database_stall_ns(struct world *w)
{
    return random_between(w, w->options.stall_min_ns, w->options.stall_max_ns);
}

/* All commits stall until the nodes agree on a new view. */
void database_members_changed(struct world *w, uint64_t stall_ns)
{
    struct database *db = &w->db;

    if (w->now + stall_ns > db->stall_until)
        db->stall_until = w->now + stall_ns;
    world_schedule(w, db->stall_until - w->now, EV_VIEW, 0, 0, ++db->view_gen, 0);
}

/* The nodes that @node can reach, directly or through other nodes. */
static uint32_t component(const struct database *db, unsigned node)
{
    uint32_t set = 1u << node;

    for (unsigned round = 0; round < db->count; round++)
        for (unsigned a = 0; a < db->count; a++)
            for (unsigned b = 0; b < db->count; b++)
                if ((set & 1u << a) && !db->cut[a][b] && !db->cut[b][a] && db->nodes[b].state == NODE_UP)
                    set |= 1u << b;
    return set;
}

static uint64_t highest_received(const struct database *db, uint32_t set)
{
    uint64_t top = 0;

    for (unsigned i = 0; i < db->count; i++)
        if ((set & 1u << i) && db->nodes[i].received > top)
            top = db->nodes[i].received;
    return top;
}

/* View ids begin again if no member has outlived the last view. */
static void append_view(struct world *w, uint32_t members)
{
    struct database *db = &w->db;
    struct write_set e = *database_head(w);
    bool all_restarted = true;

    for (unsigned i = 0; i < db->count; i++)
        if (members & 1u << i) {
            all_restarted &= db->nodes[i].restarted;
            db->nodes[i].restarted = false;
        }
    e.at = w->now;
    e.moves_epoch = false;
    e.cluster.id = all_restarted ? 1 : e.cluster.id + 1;
    e.cluster.size = (uint32_t)__builtin_popcount(members) + db->arbitrator;
    *entry(db, ++db->head) = e;
    db->primary_set = members;
}

/* A joiner gets what it has missed from a donor that has applied the joiner's view. */
static void find_donor(struct world *w, struct node *joiner)
{
    for (unsigned i = 0; i < w->db.count && joiner->joins_at != 0; i++) {
        const struct node *donor = &w->db.nodes[i];

        database_applied(w, i);
        if (donor->member && donor->state == NODE_UP && donor->applied >= joiner->joins_at) {
            joiner->applied = donor->applied;
            joiner->joins_at = 0;
            joiner->lacks_state = false;
        }
    }
}

void database_on_view_applied(struct world *w, uint32_t view_gen)
{
    bool waits = false;

    for (unsigned i = 0; i < w->db.count && view_gen == w->db.view_gen; i++) {
        struct node *n = &w->db.nodes[i];

        if (n->state != NODE_UP)
            continue;
        if (w->now >= n->blocked_until) {
            find_donor(w, n);
            if (!n->primary && n->member && n->joins_at == 0)
                n->applied = w->db.head;
            n->primary = n->member && n->joins_at == 0;
        }
        waits |= n->primary != n->member || n->joins_at != 0;
    }
    if (waits)
        world_schedule(w, 100 * MS, EV_VIEW_APPLIED, 0, 0, view_gen, 0);
}

static bool has_complete_state(const struct database *db, uint32_t set)
{
    for (unsigned i = 0; i < db->count; i++)
        if ((set & 1u << i) && !db->nodes[i].lacks_state)
            return true;
    return false;
}

/*
 * A component with more than half of the last primary one stays primary; all others refuse statements. So
 * does one of only joiners: Galera logs "No node with complete state".
 */
void database_on_view(struct world *w, const struct event *e)
{
    struct database *db = &w->db;
    uint32_t winner = 0;

    if (e->gen != db->view_gen)
        return;
    for (unsigned i = 0; i < db->count && winner == 0; i++) {
        uint32_t set = db->nodes[i].state == NODE_UP ? component(db, i) : 0;
        int inside = __builtin_popcount(set & db->primary_set);

        if (2 * inside > __builtin_popcount(db->primary_set) && has_complete_state(db, set))
            winner = set;
    }
    for (unsigned i = 0; i < db->count; i++) {
        database_applied(w, i);
        if (db->nodes[i].member && db->nodes[i].joins_at == 0)
            db->nodes[i].received = db->head;
    }
    uint64_t kept = highest_received(db, winner);

    if (winner != 0 && kept < db->head) /* only the commits that the new component has survive */
        database_lose_commits(w, db->head - kept);
    if (winner != 0)
        append_view(w, winner);
    for (unsigned i = 0; i < db->count; i++) {
        struct node *n = &db->nodes[i];

        n->member = (winner & 1u << i) != 0;
        n->joins_at = n->member && n->received < kept ? db->head : 0;
        if (n->member)
            n->lacks_state = n->joins_at != 0;
    }
    database_on_view_applied(w, db->view_gen);
    simlog(w, "db", "view: primary set %x", winner);
}

void database_node_down(struct world *w, unsigned node, bool graceful)
{
    struct node *n = &w->db.nodes[node];

    database_applied(w, node);
    n->state = NODE_DOWN;
    n->member = n->primary = false;
    n->received = n->applied;
    n->lacks_state = false; /* after a restart, an operator may bootstrap any node */
    n->gen++;
    if (graceful && (w->db.primary_set & ~(1u << node)) != 0)
        w->db.primary_set &= ~(1u << node);
    database_members_changed(w, graceful ? random_between(w, 50 * MS, 300 * MS) : database_stall_ns(w));
}

void database_node_up(struct world *w, unsigned node)
{
    struct node *n = &w->db.nodes[node];

    if (n->state != NODE_DOWN)
        return;
    n->state = NODE_UP;
    n->local_row_until = n->locked = 0;
    n->restarted = true;
    n->pulse = 1;
    n->instance = ++w->next_id;
    n->started = w->now;
    n->blocked_until = 0;
    n->gen++;
    simlog(w, "db", "node %u is up again", node);
    database_members_changed(w, random_between(w, 100 * MS, 500 * MS));
}

/* As init does: recreates a deleted row with the epoch of the epoch table. */
void database_recreate_row(struct world *w)
{
    struct write_set now = *database_head(w);
    struct lease_row row = {.ttl_ms = (uint32_t)(w->options.timing.ttl_ns / MS)};

    if (now.exists)
        return;
    if (w->now < w->db.stall_until) {
        world_schedule(w, w->db.stall_until - w->now + 100 * MS, EV_RECREATE_ROW, 0, 0, 0, 0);
        return;
    }
    row.version.epoch = now.row.epoch_table;
    simlog(w, "admin", "the row is recreated, epoch %" PRIu64, row.version.epoch);
    database_append(w, &row, true, false);
}
