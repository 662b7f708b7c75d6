/*
 * The database: one row, one total order of writes, and the answers that clients get.
 *
 * A statement travels to the server and executes at one instant. Then its answer travels back. A write that
 * its client has abandoned may execute at any later time, or never.
 */
#include "world.h"

static bool version_equal(const struct lease_version *a, const struct lease_version *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

/* The table's CHECK: an old sidecar leaves the mark as it is, so it cannot take a marked row (R15). */
static bool violates_check(const struct world *w, unsigned i)
{
    return is_old_sidecar(i) && w->head.marked;
}

/* The block of R16. */
static bool is_blocked(const struct world *w, enum lease_write kind)
{
    return w->head.stopped && (kind == LEASE_WRITE_ACQUIRE || kind == LEASE_WRITE_BUMP);
}

static void commit(struct world *w, const struct lease_row *wanted)
{
    uint64_t epoch = w->head.epoch_table;

    w->before = w->head;
    w->head = *wanted;
    w->head.stopped = w->before.stopped;
    if (wanted->offer.ttl_ms == 0) /* no write clears the column */
        w->head.offer = w->before.offer;
    w->row_age = 0;
    /* R14: a running controller counts for S1 and S4 from the commit of its claim. */
    if (spec->adopts && w->hosts[0].controller.alive && strcmp(wanted->holder, host_name(0)) == 0)
        w->hosts[0].controller.ours = true;
    /* the fence of a claim */
    w->head.epoch_table = wanted->version.epoch > epoch ? wanted->version.epoch : epoch;
    /* Drop late writes that can never match. Counters fall only in a loss, which also drops them. */
    for (unsigned i = 0; i < LATE_MAX; i++)
        if (w->late[i].used && w->late[i].expected.counter < w->head.version.counter)
            memset(&w->late[i], 0, sizeof w->late[i]);
}

void database_send(struct world *w, unsigned i, const struct lease_command *c)
{
    struct statement *s = &w->hosts[i].statement;

    memset(s, 0, sizeof *s);
    s->state = STATEMENT_SENT;
    s->is_write = c->type == LEASE_COMMAND_WRITE;
    if (s->is_write) {
        s->op = c->write.op;
        s->kind = c->write.kind;
        s->expected = c->write.expected;
        s->row = c->write.wanted;
    } else {
        s->op = c->read.op;
        s->causal = c->read.causal;
        s->own_node = c->read.controller_endpoint;
    }
}

/* Keeps an abandoned write pending. If no slot is free, the write is never executed. */
static void keep_as_late_write(struct world *w, unsigned i)
{
    const struct statement *s = &w->hosts[i].statement;

    if (!version_equal(&s->expected, &w->head.version) || violates_check(w, i))
        return;
    for (unsigned k = 0; k < LATE_MAX; k++)
        if (!w->late[k].used) {
            w->late[k] = (struct late_write){.used = true,
                                             .orphan = !w->hosts[i].alive,
                                             .host = (uint8_t)i,
                                             .kind = s->kind,
                                             .expected = s->expected,
                                             .wanted = s->row};
            return;
        }
}

void database_abandon(struct world *w, unsigned i)
{
    struct statement *s = &w->hosts[i].statement;

    if (s->state == STATEMENT_SENT && s->is_write)
        keep_as_late_write(w, i);
    memset(s, 0, sizeof *s);
}

static void execute(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];
    struct statement *s = &h->statement;

    if ((s->is_write || s->causal) && w->cluster.nodes[h->node].state == NODE_LEFT)
        h->node = 0;
    s->answer = LEASE_RESULT_OK;
    if (!s->is_write) {
        s->row = cluster_row(w, h->node);
    } else if (!version_equal(&s->expected, &w->head.version)) {
        s->answer = LEASE_RESULT_MISMATCH;
    } else if (violates_check(w, i) || is_blocked(w, s->kind)) {
        s->answer = LEASE_RESULT_REFUSED;
    } else {
        commit(w, &s->row);
    }
}

static void deliver(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];
    struct statement *s = &h->statement;
    struct lease_event e = {.type = s->is_write ? LEASE_EVENT_WRITE : LEASE_EVENT_READ};

    if (s->is_write) {
        e.write.op = s->op;
        e.write.result = s->answer;
        e.write.denied = s->answer == LEASE_RESULT_REFUSED && is_blocked(w, s->kind);
    } else {
        e.read.op = s->op;
        e.read.result = s->answer;
        e.read.instance = cluster_instance(w, h->node);
        e.read.instance_up_ns = w->instance == 1 ? UINT64_C(24) * 3600 * LEASE_NS_PER_S : 0;
        if (s->answer == LEASE_RESULT_OK)
            e.read.row = s->row;
        if (is_old_sidecar(i)) {
            e.read.row.marked = false;
            e.read.row.pulse = 0;
        }
    }
    check_event(w, i, &e);
    memset(s, 0, sizeof *s);
    member_feed(w, i, &e);
}

static bool receives_answers(const struct host *h)
{
    return h->alive && !h->paused && !h->silent;
}

static void mark_answered(struct world *w, unsigned i)
{
    w->hosts[i].statement.state = STATEMENT_ANSWERED;
    if (receives_answers(&w->hosts[i]) && !cluster_delays(w, i))
        deliver(w, i);
}

/*
 * The node has not applied the last write. A read returns the old row. A write changes 0 rows or gets error
 * 1213.
 */
static bool answer_from_lagging_node(struct world *w, struct statement *s)
{
    if (s->causal || version_equal(&w->before.version, &w->head.version))
        return false;
    if (!s->is_write) {
        s->row = w->before;
        s->answer = LEASE_RESULT_OK;
    } else if (version_equal(&s->expected, &w->head.version)) {
        s->answer = LEASE_RESULT_MISMATCH;
    } else if (version_equal(&s->expected, &w->before.version)) {
        s->answer = LEASE_RESULT_REFUSED;
    } else {
        return false;
    }
    return true;
}

static bool make_unknown(struct world *w, unsigned i, unsigned variant)
{
    struct statement *s = &w->hosts[i].statement;

    if (!s->is_write || variant > 2)
        return false;
    if (variant == 0)
        execute(w, i);
    else if (variant == 2)
        keep_as_late_write(w, i);
    s->answer = LEASE_RESULT_UNKNOWN;
    return true;
}

/*
 * The silence ends only after the member has given up its lease or claim. FAULT_UNKNOWN covers shorter
 * silences.
 */
static bool end_silence(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];

    if (!h->silent || (w->leases[i].role != LEASE_FOLLOWER && w->leases[i].role != LEASE_FENCED))
        return false;
    h->silent = false;
    return true;
}

static bool begin_silence(struct world *w, unsigned i, unsigned variant)
{
    struct host *h = &w->hosts[i];

    if (!h->statement.is_write || !world_spend_fault(w, FAULT_SILENCE))
        return false;
    if (variant <= 2) {
        make_unknown(w, i, variant);
        mark_answered(w, i);
    } else {
        execute(w, i);
        h->statement.state = STATEMENT_ANSWERED;
    }
    h->silent = true;
    return true;
}

/* Only while pulses are held up: otherwise no watch comes near its end. */
static bool delay_read(struct world *w, unsigned i)
{
    struct statement *s = &w->hosts[i].statement;

    if (s->is_write || w->leases[i].role != LEASE_FOLLOWER || w->hosts[0].cut == 0 ||
        !world_spend_fault(w, FAULT_SLOW_READ))
        return false;
    execute(w, i);
    s->state = STATEMENT_ANSWERED;
    s->slow = true;
    return true;
}

static bool fault_in_statement(struct world *w, struct action a, enum fault fault)
{
    struct statement *s = &w->hosts[a.host].statement;
    bool done = false;

    if (s->state != STATEMENT_SENT || w->budget[fault] == 0 || cluster_delays(w, a.host))
        return false;
    if (fault == FAULT_SLOW_READ)
        return a.variant == 0 && delay_read(w, a.host);
    if (fault == FAULT_SILENCE)
        return begin_silence(w, a.host, a.variant);
    if (fault == FAULT_UNKNOWN) {
        done = make_unknown(w, a.host, a.variant);
    } else if (a.variant == 0 && fault == FAULT_LAG) {
        done = answer_from_lagging_node(w, s);
    } else if (a.variant == 0) {
        s->answer = LEASE_RESULT_REFUSED;
        done = true;
    }
    if (!done)
        return false;
    world_spend_fault(w, fault);
    mark_answered(w, a.host);
    return true;
}

/* Pending statements are lost with their server. The row never goes back to "never held". */
static bool lose_last_write(struct world *w)
{
    if (w->before.version.epoch == 0 || version_equal(&w->before.version, &w->head.version) ||
        !world_spend_fault(w, FAULT_LOSS))
        return false;
    if (w->head.epoch_table > w->before.epoch_table)
        w->lost_epoch = w->head.epoch_table;
    w->head = w->before;
    w->instance++;
    memset(w->late, 0, sizeof w->late);
    for (unsigned i = 0; i < spec->hosts; i++) {
        struct statement *s = &w->hosts[i].statement;

        if (s->state != STATEMENT_SENT)
            continue;
        s->state = STATEMENT_ANSWERED;
        s->answer = s->is_write ? LEASE_RESULT_UNKNOWN : LEASE_RESULT_REFUSED;
    }
    return true;
}

static bool commit_late_write(struct world *w, struct action a)
{
    if (a.host >= LATE_MAX || a.variant != 0 || !w->late[a.host].used || w->cluster.stalled ||
        is_blocked(w, w->late[a.host].kind))
        return false;
    struct lease_row wanted = w->late[a.host].wanted;

    commit(w, &wanted);
    return true;
}

/* A stop and a start change no version. */
static bool set_stopped(struct world *w, bool stopped)
{
    if (stopped ? !world_spend_fault(w, FAULT_STOP_LEASE) : !w->head.stopped || !check_reached_goal(w))
        return false;
    w->head.stopped = stopped;
    return true;
}

bool database_act(struct world *w, struct action a)
{
    if (a.move == MOVE_FAULT + FAULT_STOP_LEASE || a.move == MOVE_START_LEASE)
        return a.host == 0 && a.variant == 0 && set_stopped(w, a.move != MOVE_START_LEASE);
    if (a.move == MOVE_LATE_COMMIT)
        return commit_late_write(w, a);
    if (a.move == MOVE_FAULT + FAULT_LOSS)
        return a.host == 0 && a.variant == 0 && lose_last_write(w);
    if (a.move == MOVE_HEAL)
        return a.variant == 0 && end_silence(w, a.host);
    if (a.move >= MOVE_FAULT)
        return fault_in_statement(w, a, (enum fault)(a.move - MOVE_FAULT));

    struct host *h = &w->hosts[a.host];

    if (cluster_delays(w, a.host))
        return false;
    if (a.move == MOVE_EXECUTE && h->statement.state == STATEMENT_SENT && !h->silent) {
        execute(w, a.host);
        mark_answered(w, a.host);
        return true;
    }
    if (a.move == MOVE_DELIVER && h->statement.state == STATEMENT_ANSWERED && h->alive && !h->paused) {
        deliver(w, a.host);
        return true;
    }
    return false;
}
