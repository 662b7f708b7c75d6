/*
 * The limit of L1 and L6: once the faults are over, no outage lasts longer than the promised failover.
 *
 * Only the delays of R17.6 put off the start of that time. Each needs its own event, and has its own limit.
 * They come from the options and from what a sidecar was told or has ordered, never from a core's state.
 */
#include "check.h"
#include "world.h"

#define BACKOFF_DOUBLINGS 4
#define BACKUP_RETRY_NS   (10 * S)
#define UNFIT_NS          (60 * S) /* R18.18 */

const char *outage_delay_name(enum delay delay)
{
    static const char *const names[DELAYS] = {[DELAY_HOOK] = "hook",
                                              [DELAY_STATEMENT] = "lost-statement",
                                              [DELAY_SIDECAR] = "sidecar-down",
                                              [DELAY_BACKOFF] = "back-off",
                                              [DELAY_APPLY] = "failed-apply",
                                              [DELAY_HOLD] = "hold",
                                              [DELAY_LOST_HOLD] = "lost-hold",
                                              [DELAY_LATE_RELEASE] = "late-release",
                                              [DELAY_OPERATOR] = "operator"};

    return names[delay];
}

/* When @ns from @at have passed on the slowest clock. */
static uint64_t end_of(const struct world *w, uint64_t at, uint64_t ns)
{
    return at + check_slewed_ns(w, ns + ns / 99);
}

static bool faults_lasted(const struct world *w, uint64_t at)
{
    return !w->healed || at <= w->outage.healthy_at;
}

/* ------------------------------------------------------------------ the events */

/* R17.2: only a later write proves that a hold has ended. */
static void see_row(struct world *w, const struct host *h, const struct lease_row *row)
{
    struct outage_member *m = &w->outage.members[h->index];
    bool went_back =
        row->version.epoch < w->check->epoch_seen[h->index]; /* then a free row is watched, too */
    uint64_t hold_ns =
        row->state == LEASE_ROW_FREE && !went_back ? 0 : sub_u64(row->ttl_ms * MS, w->options.timing.ttl_ns);
    bool later = !went_back && (row->version.counter > m->version.counter ||
                                (row->version.epoch > m->version.epoch && row->state != LEASE_ROW_FREE));

    m->hold_ns = later ? hold_ns : max_u64(m->hold_ns, hold_ns);
    if (m->hold_ns != 0 && row->state == LEASE_ROW_FREE && row->version.counter != m->version.counter)
        m->watches_from = w->now; /* the release of a row that went back starts the watch again (R4) */
    if (went_back && row->state == LEASE_ROW_FREE && row->version.epoch == m->version.epoch &&
        row->version.counter == m->version.counter + 1) {
        m->from = w->now;
        m->delay = DELAY_LATE_RELEASE;
    }
    m->version = row->version;
}

/* R15.14: promote_budget pauses in a write stall, and then for as long again, at most a ttl. */
static void end_stall(const struct world *w, const struct host *h, struct outage_member *m)
{
    uint64_t ns = w->now - m->confirmed_at;

    if (m->stalled && h->promote.alive && faults_lasted(w, m->confirmed_at))
        m->hook_until = end_of(w, m->hook_until, ns + min_u64(ns, w->options.timing.ttl_ns));
    m->stalled = false;
    m->confirmed_at = w->now;
}

void outage_on_event(struct world *w, const struct host *h, const struct lease_event *e)
{
    struct outage_member *m = &w->outage.members[h->index];

    if (e->type == LEASE_EVENT_START) {
        *m = (struct outage_member){.from = m->from, .watches_from = m->watches_from};
    } else if (e->type == LEASE_EVENT_SHUTDOWN) {
        m->told_to_end = true;
    } else if (e->type == LEASE_EVENT_READ && e->read.result == LEASE_RESULT_OK) {
        see_row(w, h, &e->read.row);
    } else if (e->type == LEASE_EVENT_WRITE && e->write.result == LEASE_RESULT_OK) {
        see_row(w, h, &m->written);
        end_stall(w, h, m);
    }
}

static void on_hook(struct world *w, struct outage_member *m, enum lease_hook hook, uint64_t budget_ns)
{
    const struct options *o = &w->options;

    if (hook == LEASE_HOOK_PROMOTE) {
        m->promoted_at = w->now;
        w->outage.starts += !faults_lasted(w, w->now);
    }
    if (hook == LEASE_HOOK_CHECK) {
        m->hook_until = 0;
        return;
    }
    bool ends_for_a_stop = hook == LEASE_HOOK_DEMOTE && database_head(w)->row.stopped;

    if (w->outage.starts > (hook == LEASE_HOOK_PROMOTE) && !ends_for_a_stop)
        m->hook_until = 0; /* without a fault, the first start must work */
    else
        m->hook_until =
            end_of(w, w->now, hook == LEASE_HOOK_PROMOTE ? o->timing.promote_budget_ns : o->stop_timeout_ns);
    m->stop_until = hook == LEASE_HOOK_DEMOTE ? min_u64(m->hook_until, end_of(w, w->now, budget_ns)) : 0;
}

static void on_role(struct world *w, struct outage_member *m, const struct lease_command *c)
{
    bool moves_address = w->options.address_only && c->note.reason == LEASE_REASON_UNHEALTHY; /* R26.5 */

    if ((c->note.reason != LEASE_REASON_PROMOTE_FAILED && !moves_address) ||
        !(faults_lasted(w, m->promoted_at) || edits_cause_outage(w)))
        return;
    m->failed_starts += c->note.from == (moves_address ? LEASE_LEADER : LEASE_PROMOTING);
    if (c->note.role == LEASE_FOLLOWER)
        m->backoff_until =
            end_of(w, w->now, w->options.timing.ttl_ns << min_u64(m->failed_starts, BACKOFF_DOUBLINGS));
}

void outage_on_command(struct world *w, const struct host *h, const struct lease_command *c)
{
    struct outage_member *m = &w->outage.members[h->index];

    if (c->type == LEASE_COMMAND_WRITE)
        m->written = c->write.wanted;
    if (c->type == LEASE_COMMAND_READ || c->type == LEASE_COMMAND_WRITE)
        m->sent_at = w->now;
    else if (c->type == LEASE_COMMAND_HOOK)
        on_hook(w, m, c->hook.hook, c->hook.budget_ns);
    else if (c->type == LEASE_COMMAND_NOTE && c->note.note == LEASE_NOTE_ROLE)
        on_role(w, m, c);
    else if (c->type == LEASE_COMMAND_NOTE && c->note.note == LEASE_NOTE_STALLED)
        m->stalled = true;
    else if (c->type == LEASE_COMMAND_NOTE && c->note.note == LEASE_NOTE_DUPLICATE)
        m->saw_duplicate = true;
}

void outage_on_failed_backup(struct world *w, const struct host *h)
{
    struct outage_member *m = &w->outage.members[h->index];

    if (faults_lasted(w, w->now))
        m->unfit_until = max_u64(m->unfit_until, w->now + BACKUP_RETRY_NS);
}

void outage_on_failed_apply(struct world *w, const struct host *h, uint64_t began_at)
{
    if (faults_lasted(w, began_at) || files_need_operator(w))
        w->outage.members[h->index].unfit_until = w->now + UNFIT_NS;
}

/* ------------------------------------------------------------------ the delays */

static bool holds_row(const struct world *w, const struct host *h)
{
    const struct lease_row *row = &database_head(w)->row;

    return row->state != LEASE_ROW_FREE && strcmp(row->holder, host_name(h->name)) == 0;
}

/* R11.8: after its time-out, all but the first three candidates also pause their polls. */
static uint64_t lost_statement_ns(const struct world *w, const struct host *h)
{
    const struct options *o = &w->options;
    unsigned rank = 0;

    for (unsigned i = 0; i < o->members; i++)
        rank +=
            o->priority[i] > o->priority[h->name] || (o->priority[i] == o->priority[h->name] && i < h->name);
    return lease_timing_endpoint_timeout_ns(&o->timing) + (rank >= 3 ? o->timing.ttl_ns * 2 / 5 : 0);
}

/* What keeps this host from doing anything with the row. */
static enum delay host_delay(const struct world *w, const struct host *h)
{
    const struct outage_member *m = &w->outage.members[h->index];

    if (h->hooks[SLOT_SIDECAR].active && w->now < m->hook_until)
        return DELAY_HOOK;
    if (h->sidecar.alive && h->controller.alive && w->now < m->stop_until) /* R5.11 */
        return DELAY_HOOK;
    if (h->sidecar.alive && faults_lasted(w, m->sent_at) &&
        w->now < end_of(w, m->sent_at, lost_statement_ns(w, h)))
        return DELAY_STATEMENT;
    return DELAY_NONE;
}

static enum delay watch_delay(const struct world *w, const struct host *h)
{
    if (!database_head(w)->exists) /* it was deleted by hand */
        return DELAY_OPERATOR;
    if (!h->sidecar.alive && w->outage.members[h->index].told_to_end)
        return DELAY_SIDECAR;
    for (const struct host *other = w->hosts; other < w->hosts + w->options.members; other++)
        if ((other == h || holds_row(w, other)) && host_delay(w, other) != DELAY_NONE)
            return host_delay(w, other);
    return DELAY_NONE;
}

static enum delay claim_delay(const struct world *w, const struct host *h)
{
    const struct outage_member *m = &w->outage.members[h->index];
    const struct lease_row *row = &database_head(w)->row;

    if (w->now < end_of(w, m->watches_from, lease_timing_watch_ns(m->hold_ns)) && !w->outage.reboot_ends_hold)
        return heal_hold_lasts(w) ? DELAY_HOLD : DELAY_LOST_HOLD;
    if (row->stopped) /* the holder only has to release */
        return DELAY_NONE;
    if (w->now < m->backoff_until && (row->state == LEASE_ROW_FREE || holds_row(w, h))) /* R17.3 */
        return DELAY_BACKOFF;
    return w->now < m->unfit_until ? DELAY_APPLY : DELAY_NONE;
}

/* ------------------------------------------------------------------ the limit */

void outage_restart(struct world *w)
{
    w->outage.starts = 0;
    w->outage.began_at = w->now;
    for (struct outage_member *m = w->outage.members; m < w->outage.members + HOSTS_MAX; m++)
        m->from = m->watches_from = w->now;
}

/* A sidecar that has exited over a duplicate name (R10) takes no lease, so its delays do not count. */
static bool is_candidate(const struct world *w, const struct host *h)
{
    return heal_competes(w, h) && (h->sidecar.alive || !w->outage.members[h->index].saw_duplicate);
}

/* The member with the shortest delay decides. Only the holder can confirm a stop. */
bool outage_overdue(struct world *w)
{
    uint64_t limit_ns = check_slewed_ns(w, lease_timing_failover_ns(&w->options.timing));
    const struct outage_member *first = NULL;

    for (const struct host *h = w->hosts; h < w->hosts + w->options.members; h++) {
        struct outage_member *m = &w->outage.members[h->index];
        enum delay delay = watch_delay(w, h);

        if (delay != DELAY_NONE)
            m->watches_from = w->now;
        else
            delay = claim_delay(w, h);
        if (delay != DELAY_NONE) {
            m->from = w->now;
            m->delay = delay;
        }
        if ((database_head(w)->row.stopped ? holds_row(w, h) : is_candidate(w, h)) &&
            (!first || m->from < first->from))
            first = m;
    }
    if (w->now <= w->outage.began_at + limit_ns)
        return false;
    if (!first || w->now > first->from + limit_ns)
        return true;
    outage_count(w, first->delay);
    return false;
}

void outage_count(struct world *w, enum delay delay)
{
    stats.delays[delay] += (w->outage.counted & 1u << delay) == 0;
    w->outage.counted |= 1u << delay;
}
