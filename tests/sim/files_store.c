/* The files' tables (sql/70_sync.sql), and the worker's statements on their node. */
#include "check.h"
#include "files.h"

int store_find_chunk(const struct file_store *s, uint64_t chunk)
{
    for (unsigned i = 0; i < s->chunk_count; i++)
        if ((s->chunks[i] & ~CHUNK_DAMAGED) == chunk)
            return (int)i;
    return -1;
}

bool store_chunk_sound(const struct file_store *s, uint64_t chunk)
{
    int i = store_find_chunk(s, chunk);

    return i >= 0 && s->chunks[i] == chunk;
}

bool store_has_tree(const struct file_store *s, const struct tree *tree, bool sound)
{
    for (unsigned i = 0; i <= FILES; i++) {
        uint64_t chunk = tree_chunk(tree, i);

        if (chunk != 0 && (sound ? !store_chunk_sound(s, chunk) : store_find_chunk(s, chunk) < 0))
            return false;
    }
    return true;
}

const struct snapshot *store_find_snapshot(const struct file_store *s, uint64_t number)
{
    for (unsigned i = 0; i < s->snapshot_count; i++)
        if (s->snapshots[i].number == number)
            return &s->snapshots[i];
    return NULL;
}

/* The lease row counts as changed only if its column sync does. */
void store_append(struct world *w, const struct file_store *s, bool syncs)
{
    static struct file_store stores[STORES_MAX];
    static unsigned next;
    struct write_set e = *database_head(w);

    e.at = w->now;
    e.moves_epoch = false;
    e.commit = e.row.syncs != syncs ? w->db.head + 1 : e.commit;
    e.row.syncs = syncs;
    e.files = memcpy(&stores[next++ % STORES_MAX], s, sizeof *s);
    w->db.history[++w->db.head % HISTORY_MAX] = e;
}

/* The caller fills in a write. A worker that gets no answer wakes up at the end of its limit. */
struct file_stmt *store_send(struct world *w, struct host *h, enum file_stmt_kind kind)
{
    static struct file_stmt lost;
    struct file_worker *k = &files_of(w, h)->worker;
    struct file_stmt *s = w->files->stmts;

    k->waits_for_answer = true;
    k->serial++;
    worker_wake_in(w, h, max_u64(3 * S, lease_timing_endpoint_timeout_ns(&w->options.timing)));
    while (s < w->files->stmts + FILE_STMTS_MAX && s->used)
        s++;
    if (s == w->files->stmts + FILE_STMTS_MAX)
        return &lost;
    memset(s, 0, offsetof(struct file_stmt, wanted));
    s->used = true;
    s->kind = kind;
    s->host = h->index;
    s->node = k->node;
    s->serial = k->serial;
    s->instance = k->connection;
    s->give_up_at = w->now + random_below(w, 3 * w->options.timing.ttl_ns);
    world_schedule(w, statement_hop_ns(w) + statement_delay_ns(w, h), EV_FILES_STMT, 0, 0, 0,
                   (uint64_t)(s - w->files->stmts));
    return s;
}

static void answer(struct world *w, struct file_stmt *s, bool ok, bool broken)
{
    s->ok = ok;
    s->broken = broken;
    world_schedule(w, statement_hop_ns(w), EV_FILES_ANSWER, s->host, 0, 0, (uint64_t)(s - w->files->stmts));
}

static void retry(struct world *w, struct file_stmt *s, enum event_kind kind)
{
    s->used = w->now < s->give_up_at;
    if (s->used)
        world_schedule(w, random_between(w, 5 * MS, 200 * MS), kind, 0, 0, 0,
                       (uint64_t)(s - w->files->stmts));
}

void store_on_arrival(struct world *w, struct file_stmt *s)
{
    const struct node *n = &w->db.nodes[s->node];
    const struct write_set *view = database_applied(w, s->node);
    bool current = files_of(w, &w->hosts[s->host])->worker.serial == s->serial;
    bool behind = database_wait_ns(w, s->node) != 0 || !database_caught_up(w, s->node);

    if (n->state == NODE_DOWN || !n->primary || (s->instance != 0 ? s->instance != n->instance : !current)) {
        answer(w, s, false, true);
    } else if (!w->to_node[s->host][s->node] || n->state == NODE_FROZEN ||
               (s->kind == STMT_CAUSAL && behind)) {
        retry(w, s, EV_FILES_STMT);
    } else if (s->kind == STMT_GUARDED &&
               (view->row.epoch_table != s->epoch || view->files->token != s->old_token ||
                (view->files->closed && !s->seeds))) {
        s->instance = n->instance;
        answer(w, s, false, false);
    } else {
        s->instance = n->instance;
        s->seen = *view;
        s->view = n->applied;
        if (s->kind == STMT_PLAIN || s->kind == STMT_CAUSAL)
            answer(w, s, true, false);
        else
            world_schedule(w, statement_hop_ns(w), EV_FILES_ORDER, 0, 0, 0, (uint64_t)(s - w->files->stmts));
    }
}

static bool passes_certification(const struct world *w, const struct file_stmt *s)
{
    const struct write_set *head = database_head(w);

    return s->kind != STMT_GUARDED ||
           (s->view <= w->db.head && head->row.epoch_table == s->epoch &&
            head->files->token == s->old_token &&
            (!s->moves_head || s->seen.row.syncs || head->commit == s->seen.commit));
}

/* The token guards all but the reports, the starts, the column sync, and damage. */
static void commit(struct world *w, struct file_stmt *s)
{
    const struct file_store *now = files_head(w);
    bool opens = s->moves_head && !s->seen.row.syncs;
    struct file_store next = s->kind == STMT_GUARDED ? s->wanted : *now;

    memcpy(next.reports, now->reports, sizeof next.reports);
    next.closed = now->closed && !opens;
    next.starts =
        s->kind == STMT_START && now->starts.last.epoch <= s->epoch ? s->wanted.starts : now->starts;
    if (s->kind == STMT_REPORT) {
        next.reports[s->host] = s->wanted.reports[s->host];
    } else if (s->kind == STMT_GUARDED) {
        if (!s->moves_head)
            next.row = now->row;
        s->wanted = next;
        files_check_commit(w, s);
    }
    w->files->written_at = w->now;
    store_append(w, &next, opens || database_head(w)->row.syncs);
}

void store_on_order(struct world *w, struct file_stmt *s)
{
    struct node *n = &w->db.nodes[s->node];

    if (n->state == NODE_DOWN || n->instance != s->instance || !n->member || n->joins_at != 0) {
        answer(w, s, false, true);
    } else if (n->state == NODE_FROZEN || database_wait_ns(w, s->node) != 0) {
        retry(w, s, EV_FILES_ORDER);
    } else if (passes_certification(w, s)) {
        commit(w, s);
        n->applied = w->db.head;
        answer(w, s, true, false);
    } else {
        answer(w, s, false, false);
    }
}
