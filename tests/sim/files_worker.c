/* The worker process and its sidecar's side: what daemon/files/sync_main.c and sync_child.c do. */
#include <stdlib.h>

#include "check.h"
#include "files.h"

static const char *const step_names[] = {"wait",       "read",  "save",       "drop-seed",   "check-own",
                                         "check-head", "stage", "apply",      "set-aside",   "scan",
                                         "commit",     "prune", "find-edits", "record-start"};

bool files_host_syncs(const struct world *w, unsigned host)
{
    return w->files && (w->options.without_sync & 1u << host) == 0;
}

/* ------------------------------------------------------------------ the worker */

void worker_wake_in(struct world *w, struct host *h, uint64_t delay)
{
    world_schedule(w, delay, EV_WORKER, h->index, 0, ++files_of(w, h)->worker.wake, 0);
}

/* There is something to pass on. */
void worker_notify(struct world *w, struct host *h)
{
    const struct file_worker *k = &files_of(w, h)->worker;

    if (k->alive && !k->busy && !k->waits_for_answer)
        worker_wake_in(w, h, 50 * US);
}

void worker_start(struct world *w, struct host *h)
{
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;
    struct sync_record record = f->disk.record;

    if (k->alive || !h->sidecar.alive)
        return;
    *k = (struct file_worker){.alive = true, .wake = k->wake, .serial = k->serial + 1, .order_count = 1};
    k->node = h->index % w->db.count;
    k->orders[0] = f->order;
    if (record.machine != f->disk.id) { /* as in optional/files/local.c */
        record.machine = f->disk.id;
        record.push_epoch = 0;
        record.host = tree_root(&(struct tree){{(uint32_t)++w->next_id}});
    }
    protocol_init(&k->protocol, &record, min_u64(60 * S, w->options.restart_window_ns));
    protocol_set_seed(&k->protocol, &f->disk.seed);
    worker_wake_in(w, h, random_between(w, MS, 20 * MS));
}

static void report_if_changed(struct world *w, struct host *h, const struct sync_status *status)
{
    struct file_host *f = files_of(w, h);
    const struct sync_protocol *p = &f->worker.protocol;
    struct file_report r = f->report;

    if (status->state != SYNC_STATE_UNKNOWN) {
        r.fit = status->fit;
        r.push_fails = status->push_fails;
    }
    r.id = p->answered_id;
    r.ok = p->answered_ok;
    r.corrected = p->edits.corrected;
    if (r.id != f->report.id && r.id == f->order.id && r.ok && f->order.task == LEASE_SYNC_FLUSH)
        files_check_flushed(w, h);
    if (r.id != f->report.id && !r.ok && p->order.task == LEASE_SYNC_PREPARE)
        outage_on_failed_apply(w, h, f->facts.prepared_at);
    memcpy(r.preferred, f->worker.preferred, sizeof r.preferred);
    if (r.corrected != f->report.corrected || r.fit != f->report.fit ||
        r.push_fails != f->report.push_fails || r.id != f->report.id ||
        memcmp(r.preferred, f->report.preferred, sizeof r.preferred) != 0)
        world_schedule(w, 50 * US, EV_FILES_REPORT, h->index, 0, h->sidecar.gen, 0);
    f->report = r;
}

static void publish(struct world *w, struct host *h, const struct sync_status *status)
{
    struct file_worker *k = &files_of(w, h)->worker;
    const struct sync_protocol *p = &k->protocol;
    struct report_row row = {.preference = status->preference}, *old = &k->read.reports[h->index];

    if (row.preference == SYNC_PREFER_AHEAD)
        row.record = sync_lineage_end(&p->record.stored);
    if (k->connection == 0 || p->needs_causal_read || p->order.stalled ||
        (p->order.task != LEASE_SYNC_NONE && p->order.id != p->answered_id) ||
        w->now - k->published_at < 500 * MS ||
        (row.preference == old->preference && memcmp(&row.record, &old->record, sizeof row.record) == 0))
        return;
    k->published_at = w->now;
    *old = store_send(w, h, STMT_REPORT)->wanted.reports[h->index] = row;
}

static void take_input(struct world *w, struct file_host *f)
{
    struct file_worker *k = &f->worker;

    if (k->order_count > 0 || k->push_asked || k->seed_asked || k->changed)
        k->steps_in_a_row = 0;
    for (unsigned i = 0; i < k->order_count; i++)
        protocol_set_order(&k->protocol, &k->orders[i], w->now);
    if (k->push_asked)
        protocol_request_push(&k->protocol, w->now);
    if (k->seed_asked)
        protocol_set_seed(&k->protocol, &f->disk.seed);
    if (k->changed && k->watches)
        protocol_note_change(&k->protocol, w->now);
    protocol_set_package(&k->protocol, f->package_stopped ? SYNC_PACKAGE_STOPPED : SYNC_PACKAGE_NONE, w->now);
    k->order_count = 0;
    k->push_asked = k->seed_asked = k->changed = false;
}

static void begin_step(struct world *w, struct host *h)
{
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;
    struct sync_status status;

    take_input(w, f);
    k->step = protocol_next(&k->protocol, w->now);
    files_check_step(w, h, &k->step);
    protocol_status(&k->protocol, &status);
    report_if_changed(w, h, &status);
    if (k->step.kind == SYNC_WAIT) {
        worker_wake_in(w, h, sub_u64(k->step.until_ns, w->now));
        publish(w, h, &status);
        return;
    }
    if (k->step.kind == SYNC_COMMIT)
        aim_at(w, h, w->options.aim_percent / 5);
    k->busy = true;
    k->phase = 0;
    k->outcome = (struct sync_outcome){};
    steps_continue(w, h);
}

static void end_step(struct world *w, struct host *h)
{
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;
    const struct sync_position at = sync_lineage_end(&k->step.head.lineage);

    if (k->step.kind == SYNC_SET_ASIDE && k->outcome.result == SYNC_FAILED)
        outage_on_failed_backup(w, h);
    protocol_done(&k->protocol, &k->step, &k->outcome, w->now);
    if (k->outcome.result != SYNC_OK || k->step.kind >= SYNC_STAGE || k->step.causal ||
        k->step.kind == SYNC_DROP_SEED)
        simlog(w, host_name(h->index),
               "files: %s (%" PRIu64 ",%" PRIu64 ") %s, disk " TREE_FORMAT " notes %x",
               step_names[k->step.kind], at.epoch, at.number,
               k->outcome.result == SYNC_OK ? "ok" : k->outcome.problem.text, TREE_ARGS(f->disk.tree),
               k->protocol.notes);
    f->facts.restore_failed |= k->step.kind == SYNC_STAGE && k->outcome.result > SYNC_RETRY;
    k->protocol.notes = 0;
    k->busy = false;
}

static void run(struct world *w, struct host *h)
{
    struct file_worker *k = &files_of(w, h)->worker;

    if (k->busy && k->outcome.result == SYNC_OK && !steps_continue(w, h))
        return;
    if (k->busy)
        end_step(w, h);
    begin_step(w, h);
}

/* @s NULL: the limit has passed. */
static void on_answer(struct world *w, struct host *h, const struct file_stmt *s)
{
    struct file_worker *k = &files_of(w, h)->worker;

    k->waits_for_answer = false;
    k->serial++;
    k->connection = s && !s->broken ? s->instance : 0;
    if (k->connection == 0 && !w->options.local_only)
        k->node = (k->node + 1) % w->db.count;
    if (k->busy && s && s->ok)
        steps_on_answer(w, h, s);
    else if (k->busy)
        k->outcome = (struct sync_outcome){.result = SYNC_RETRY, .problem = {"the statement failed"}};
    run(w, h);
}

/* ------------------------------------------------------------------ the sidecar */

static void accept_report(struct world *w, struct host *h)
{
    struct file_host *f = files_of(w, h);
    struct lease_event e = {.type = LEASE_EVENT_SYNC, .sync = {.id = f->report.id, .ok = f->report.ok}};
    bool differs = f->report.id != f->accepted.id ||
                   memcmp(f->report.preferred, f->accepted.preferred, sizeof f->report.preferred) != 0;

    e.sync.corrected = f->report.corrected && !f->accepted.corrected;
    f->accepted = f->report;
    memcpy(e.sync.preferred, f->report.preferred, sizeof e.sync.preferred);
    if (differs || e.sync.corrected)
        sidecar_feed(w, h, &e);
    bool fit = f->accepted.fit || h->sidecar.lease.adoption.until_fast_ns != 0;

    if (fit != h->sidecar.lease.election.fit)
        sidecar_feed(w, h, &(struct lease_event){.type = LEASE_EVENT_FITNESS, .fitness = {.fit = fit}});
}

void files_on_sidecar_start(struct world *w, struct host *h)
{
    if (!files_host_syncs(w, h->index))
        return;
    struct file_host *f = files_of(w, h);

    f->worker.alive = f->facts.must_flush = false;
    f->order = (struct lease_sync_order){};
    f->report = f->accepted = (struct file_report){};
    worker_start(w, h);
}

void files_on_core_step(struct world *w, struct host *h, const struct lease_event *e)
{
    if (!files_host_syncs(w, h->index))
        return;
    struct file_host *f = files_of(w, h);
    struct file_worker *k = &f->worker;
    const struct lease_sync_order order = lease_sync_order(&h->sidecar.lease);

    if ((f->accepted.fit || h->sidecar.lease.adoption.until_fast_ns != 0) != h->sidecar.lease.election.fit)
        world_schedule(w, 0, EV_FILES_REPORT, h->index, 0, h->sidecar.gen, 0);
    files_check_event(w, h, e);
    f->package_stopped = (f->package_stopped || (e->type == LEASE_EVENT_PART_ENDED && e->ended.upgrading)) &&
                         h->sidecar.lease.role != LEASE_PROMOTING && h->sidecar.lease.role != LEASE_LEADER;
    if (lease_sync_order_equal(&order, &f->order))
        return;
    simlog(w, host_name(h->index), "files: task %d, epoch %" PRIu64 "%s", order.task, order.epoch,
           order.healthy ? ", healthy" : "");
    files_check_order(w, h, &order);
    f->order = order;
    k->order_count -= k->order_count == ARRAY_SIZE(k->orders);
    k->orders[k->order_count++] = order;
    worker_notify(w, h);
}

/* A slow disk is a fault, so its step must not outlast the healing. */
void files_end_slow_step(struct world *w, struct host *h)
{
    const struct file_worker *k = files_host_syncs(w, h->index) ? &files_of(w, h)->worker : NULL;

    if (k && k->alive && k->busy && !k->waits_for_answer)
        worker_wake_in(w, h, MS);
}

void files_amend_saved_state(const struct world *w, const struct host *h, struct lease_saved_state *saved)
{
    if (files_host_syncs(w, h->index))
        protocol_amend_saved_state(&files_of(w, h)->disk.record, saved);
}

/* As daemon/requests/execution.c. */
bool files_refuse_handover(const struct world *w, const struct host *h)
{
    return files_host_syncs(w, h->index) && files_of(w, h)->accepted.push_fails;
}

void files_on_event(struct world *w, const struct event *e)
{
    struct host *h = &w->hosts[e->a];
    struct file_worker *k = &files_of(w, h)->worker;
    struct file_stmt *s = &w->files->stmts[e->arg];

    k->alive = k->alive && h->sidecar.alive;
    if (e->kind == EV_FILES_STMT) {
        store_on_arrival(w, s);
    } else if (e->kind == EV_FILES_ORDER) {
        store_on_order(w, s);
    } else if (e->kind == EV_FILES_ANSWER) {
        if (k->alive && k->serial == s->serial && w->from_node[s->host][s->node] && !w->drop_answers[s->host])
            on_answer(w, h, s);
        s->used = false;
    } else if (e->kind == EV_FILES_REPORT) {
        if (h->sidecar.alive && h->sidecar.gen == e->gen)
            accept_report(w, h);
    } else if (e->kind == EV_FILES_WRITE) {
        files_on_controller_write(w, e);
    } else if (e->kind == EV_WORKER_UP) {
        worker_start(w, h);
    } else if (k->alive && k->wake == e->gen) {
        if (k->waits_for_answer)
            on_answer(w, h, NULL);
        else
            run(w, h);
    }
}
