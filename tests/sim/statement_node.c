/* A statement on its node: execution, certification and commit. The first committer wins certification. */
#include "check.h"
#include "world.h"

static void send_answer(struct world *w, unsigned id, enum lease_result answer)
{
    struct statement *s = &w->db.stmts[id];

    s->answer = answer;
    if (s->guarded) {
        statement_free(w, id);
        return;
    }
    /* The delay is shorter than the client's timeout. */
    uint64_t late =
        w->delay_answers[s->host] && s->is_write ? random_below(w, w->options.timing.ttl_ns * 7 / 20) : 0;

    late += statement_delay_ns(w, &w->hosts[s->host]);
    world_schedule(w, statement_hop_ns(w) + late, EV_STMT_ANSWER, 0, 0, 0, id);
}

/* The age of a server as a client reads it when it connects: in whole seconds, rounded down, less 10 %. */
static void open_connection(struct world *w, struct host *h, unsigned node)
{
    const struct node *n = &w->db.nodes[node];
    uint64_t age = (w->now - n->started) / S;

    h->sidecar.connected[node] = n->instance;
    h->sidecar.connected_age[node] = age < 2 ? 0 : (age - 2) * (S / 10 * 9);
    h->sidecar.connected_raw_ns[node] = clock_read(h, w->now).raw_ns;
}

/* An open connection proves that the server has not restarted. */
static uint64_t server_age_ns(const struct world *w, const struct host *h, unsigned node)
{
    const struct sim_sidecar *s = &h->sidecar;

    return s->connected[node] == 0
               ? 0
               : s->connected_age[node] + (clock_read(h, w->now).raw_ns - s->connected_raw_ns[node]);
}

static bool version_equal(const struct lease_version *a, const struct lease_version *b)
{
    return a->epoch == b->epoch && a->counter == b->counter && nonces_equal(&a->nonce, &b->nonce);
}

static void retry_later(struct world *w, unsigned id, enum event_kind kind, uint64_t delay)
{
    if (w->now >= w->db.stmts[id].give_up_at) {
        statement_free(w, id);
        return;
    }
    world_schedule(w, delay + random_below(w, 2 * MS), kind, 0, 0, 0, id);
}

/* True if the statement has reached a node that can handle it. */
static bool reach_node(struct world *w, unsigned id)
{
    struct statement *s = &w->db.stmts[id];
    struct node *n = &w->db.nodes[s->node];
    struct host *h = &w->hosts[s->host];
    /* The client does not connect for an abandoned statement. A sent statement is lost with its server. */
    bool current = s->from_client && h->sidecar.stmt == (int)id && h->sidecar.gen == s->sidecar_gen;
    bool connected = !s->from_client || (s->connection != 0 && s->connection == n->instance);

    if (s->from_client && !current && (!connected || n->state == NODE_DOWN)) {
        statement_free(w, id);
        return false;
    }
    if (s->from_client && !w->to_node[s->host][s->node]) {
        /* TCP may still bring it when the link is back, long after the client has given up. */
        if (s->op % 2 == 0)
            statement_free(w, id);
        else
            retry_later(w, id, EV_STMT, w->options.timing.ttl_ns / 10);
        return false;
    }
    if (n->state == NODE_FROZEN) {
        retry_later(w, id, EV_STMT, w->options.timing.ttl_ns / 10);
        return false;
    }
    if (n->state == NODE_DOWN || !connected) {
        bool was_connected = s->connection != 0;

        if (s->from_client)
            h->sidecar.connected[s->node] = 0;
        if (n->state == NODE_DOWN || was_connected) { /* refused: not sent; broken: outcome unknown */
            send_answer(w, id, was_connected && s->is_write ? LEASE_RESULT_UNKNOWN : LEASE_RESULT_REFUSED);
            return false;
        }
        open_connection(w, h, s->node);
        s->connection = n->instance;
    }
    if (!n->primary || (w->now < w->refuse_until && random_chance(w, 60))) {
        s->non_primary = !n->primary;
        send_answer(w, id, LEASE_RESULT_REFUSED);
        return false;
    }
    return true;
}

static void record_last_row(struct world *w, const struct statement *s, uint64_t index)
{
    w->hosts[s->host].last_row = index;
    w->hosts[s->host].last_row_at = w->now;
}

static void read_row(struct world *w, unsigned id, const struct write_set *view)
{
    struct statement *s = &w->db.stmts[id];
    uint64_t wait_ns = database_wait_ns(w, s->node);

    if (s->causal && (wait_ns != 0 || !database_caught_up(w, s->node))) {
        retry_later(w, id, EV_STMT, wait_ns + 5 * MS);
        return;
    }
    record_last_row(w, s, w->db.nodes[s->node].applied);
    s->instance = w->hosts[s->host].sidecar.connected[s->node];
    s->up_ns = server_age_ns(w, &w->hosts[s->host], s->node);
    s->row = database_row(w, s->node, view);
    s->row.pulse =
        fault_active(w, &w->hosts[s->host], FAULT_PULSE_UNREADABLE) ? 0 : w->db.nodes[s->node].pulse;
    if (s->old_version) {
        s->row.marked = s->row.stopped = s->row.retired = s->row.reviving = false;
        s->row.pulse = s->row.pulse_ttl_ms = 0;
    }
    if (s->row.state == LEASE_ROW_FREE && !nonce_is_zero(&s->row.version.nonce))
        s->row.state = LEASE_ROW_HELD; /* as the decoder does */
    send_answer(w, id, view->exists ? LEASE_RESULT_OK : LEASE_RESULT_NO_ROW);
}

/* CHECK (mark IS NULL OR mark = nonce). A sidecar from before R15 leaves the mark as it is. */
static bool breaks_mark_check(const struct statement *s, const struct lease_row *seen)
{
    return s->old_version && seen->marked && !nonces_equal(&s->row.version.nonce, &seen->version.nonce);
}

static bool is_refused(struct world *w, struct statement *s, const struct lease_row *seen)
{
    const struct node *n = &w->db.nodes[s->node];

    stats.marked_refusals += breaks_mark_check(s, seen);
    s->denied = breaks_mark_check(s, seen) || block_rejects(s, seen) ||
                fault_active(w, &w->hosts[s->host], FAULT_DENIED);
    return s->denied || n->applied < n->locked;
}

void statement_on_arrival(struct world *w, unsigned id)
{
    struct statement *s = &w->db.stmts[id];

    if (!reach_node(w, id))
        return;
    const struct write_set *view = database_applied(w, s->node);

    if (!s->is_write) {
        read_row(w, id, view);
        return;
    }
    if (s->guarded && view->row.epoch_table != s->epoch) {
        send_answer(w, id, LEASE_RESULT_REFUSED);
        return;
    }
    struct lease_row seen = database_row(w, s->node, view);

    if (!s->guarded && (!view->exists || !version_equal(&seen.version, &s->expected))) {
        send_answer(w, id, LEASE_RESULT_MISMATCH);
        return;
    }
    if (!s->guarded && is_refused(w, s, &seen)) {
        send_answer(w, id, LEASE_RESULT_REFUSED);
        return;
    }
    block_carry_over(&s->row, &seen);
    if (s->row.offer.ttl_ms == 0) /* no write clears the column */
        s->row.offer = seen.offer;
    if (!s->guarded && w->db.nodes[s->node].skips_replication) {
        database_write_locally(w, s->node, &s->row);
        send_answer(w, id, LEASE_RESULT_OK);
        return;
    }
    s->view = w->db.nodes[s->node].applied;
    s->node_gen = w->db.nodes[s->node].gen;
    world_schedule(w, statement_hop_ns(w), EV_STMT_ORDER, 0, 0, 0, id);
}

/* Certification fails if another transaction wrote the same row after this statement's snapshot. */
static bool passes_certification(const struct world *w, const struct statement *s)
{
    const struct database *db = &w->db;

    if (db->head - s->view >= HISTORY_MAX || s->view > db->head)
        return false;
    for (uint64_t i = s->view + 1; i <= db->head; i++)
        if (s->guarded ? db->history[i % HISTORY_MAX].moves_epoch : db->history[i % HISTORY_MAX].commit == i)
            return false;
    return true;
}

/* The write set has its place in the total order. The client waits until its own node has applied it. */
static void finish_commit(struct world *w, unsigned id)
{
    const struct statement *s = &w->db.stmts[id];
    struct node *n = &w->db.nodes[s->node];

    if (!n->member || n->joins_at != 0) {
        send_answer(w, id, LEASE_RESULT_UNKNOWN);
    } else if (w->now < n->blocked_until) {
        retry_later(w, id, EV_STMT_ORDER, database_wait_ns(w, s->node));
    } else {
        n->applied = w->db.head;
        send_answer(w, id, LEASE_RESULT_OK);
    }
}

static void commit(struct world *w, unsigned id)
{
    struct statement *s = &w->db.stmts[id];
    struct host *h = &w->hosts[s->host];

    if (s->guarded) {
        stats.guarded++;
        check_guarded_commit(w, s);
        send_answer(w, id, LEASE_RESULT_OK);
        return;
    }
    bool is_takeover = s->kind == LEASE_WRITE_ACQUIRE || s->kind == LEASE_WRITE_RESUME;

    if (h->sidecar.stmt != (int)id || h->sidecar.gen != s->sidecar_gen)
        stats.late_commits++;
    if (h->sidecar.gen != s->sidecar_gen && w->check->leader_lost_at != 0)
        w->check->leader_lost_at = w->now;
    database_append(w, &s->row, true, is_takeover);
    w->db.nodes[s->node].locked = w->db.head;
    s->replicated = true;
    block_on_commit(w, &s->row);
    record_last_row(w, s, w->db.head);
    if (is_takeover)
        aim_at(w, h, 2 * w->options.aim_percent);
    simlog(w, "db", "committed: %s of %s, epoch %" PRIu64 " counter %" PRIu64, lease_write_name(s->kind),
           host_name(s->host), s->row.version.epoch, s->row.version.counter);
    finish_commit(w, id);
}

void statement_on_order(struct world *w, unsigned id)
{
    struct statement *s = &w->db.stmts[id];
    struct node *n = &w->db.nodes[s->node];

    if (s->node_gen != n->gen) { /* the node went down before it was replicated */
        send_answer(w, id, LEASE_RESULT_UNKNOWN);
        return;
    }
    if (n->state == NODE_FROZEN) {
        retry_later(w, id, EV_STMT_ORDER, w->options.timing.ttl_ns / 10);
        return;
    }
    if (s->replicated) {
        finish_commit(w, id);
        return;
    }
    if (w->now < w->db.stall_until) {
        world_schedule(w, w->db.stall_until - w->now + random_below(w, 20 * MS) + 1, EV_STMT_ORDER, 0, 0, 0,
                       id);
        return;
    }
    if (w->now < w->db.paused_until) {
        retry_later(w, id, EV_STMT_ORDER, database_wait_ns(w, s->node));
        return;
    }
    if (!n->member || n->joins_at != 0) {
        unsigned percentile = (unsigned)random_below(w, 100);

        if (percentile < 20 && passes_certification(w, s) && (w->db.primary_set & 1u << s->node) == 0) {
            commit(w, id); /* its write set had left before the cut; the client gets error 1180 */
        } else if (percentile < 60) {
            send_answer(w, id, LEASE_RESULT_UNKNOWN);
        } else {
            retry_later(w, id, EV_STMT_ORDER, w->options.timing.ttl_ns / 10);
        }
        return;
    }
    /* A node whose applier is blocked answers no commit. Some write sets are still replicated. */
    if (w->now < n->blocked_until && (s->op % 2 == 0 || !passes_certification(w, s))) {
        retry_later(w, id, EV_STMT_ORDER, database_wait_ns(w, s->node));
        return;
    }
    if (passes_certification(w, s)) {
        commit(w, id);
    } else {
        stats.refused_guarded += s->guarded;
        send_answer(w, id, LEASE_RESULT_REFUSED);
    }
}
