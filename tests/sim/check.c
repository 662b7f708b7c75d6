#include "check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "assert_trap.h"

#define HEAL_DELAY_MAX_NS (86400 * S) /* without a limit, a bug in a fault would hang the run */

static const char *const names[RULES] = {"S1", "S2", "S3", "S4", "S5", "L1", "L2", "L3", "L4", "L5", "L6",
                                         "L7", "F1", "F2", "F3", "F4", "F5", "F6", "F7", "F8", "F9", "CORE"};

const char *check_rule_name(enum rule rule)
{
    return names[rule];
}

void check_init(struct check *c, const struct profile *profile)
{
    memset(c, 0, sizeof *c);
    c->off = profile ? profile->not_promised : 0;
}

void check_fail(struct check *c, enum rule rule, int host, const char *format, ...)
{
    va_list ap;

    c->fired |= 1u << rule;
    if (c->failed || (c->off & 1u << rule))
        return;
    c->failed = true;
    c->rule = rule;
    c->host = host;
    va_start(ap, format);
    vsnprintf(c->text, sizeof c->text, format, ap);
    va_end(ap);
}

/* ------------------------------------------------------------------ S1, S2 */

void check_acting(struct world *w)
{
    const struct host *first = NULL;

    for (unsigned i = 0; i < w->options.members; i++) {
        const struct host *h = &w->hosts[i];

        if (!h->controller.ours || !controller_acts(h, w->now))
            continue;
        if (first && w->now >= w->check->clones_until)
            check_fail(w->check, RULE_S1, (int)i,
                       "the controllers of %s (epoch %" PRIu64 ") and %s (epoch %" PRIu64 ") act at once",
                       host_name(first->index), first->controller.epoch, host_name(i), h->controller.epoch);
        if (h != w->retirement.host && block_retired_controller_runs(w))
            check_fail(w->check, RULE_S1, (int)i,
                       "the controller of %s acts, and so does the retired one of %s", host_name(i),
                       host_name(w->retirement.host->index));
        first = h;
    }
}

/*
 * Clones get time for two renewals, the deciding read, and a fence. An answer that was in flight during
 * cloning never reaches the clone, so the clone waits for that answer first.
 */
void check_cloned(struct world *w, const struct host *from, const struct host *to)
{
    const struct lease_timing *t = &w->options.timing;
    uint64_t detection_ns = 2 * t->renew_ns + t->renew_ns / 5 + t->kill_budget_ns + t->margin_ns;
    struct check *c = w->check;

    if (to->sidecar.lease.op.id != 0)
        detection_ns += lease_timing_endpoint_timeout_ns(t);
    c->cloned = true;
    c->pulses_until[to->index] = c->pulses_until[from->index];
    c->clones_until = w->now + detection_ns;
    c->epoch_seen[to->index] = c->epoch_seen[from->index];
    c->epoch_seen_at_claim[to->index] = c->epoch_seen_at_claim[from->index];
    world_schedule(w, detection_ns, EV_CLONES, 0, 0, 0, 0);
}

static void remember_epoch(uint64_t *epoch_seen, uint64_t epoch)
{
    if (epoch > *epoch_seen)
        *epoch_seen = epoch;
}

/* A later answer is ignored (R3), as after a pause of the sidecar. The next write is then denied in time. */
static bool answered_in_time(const struct lease *l, const struct lease_event *e)
{
    return e->now.fast_ns < l->op.sent_fast_ns + lease_timing_endpoint_timeout_ns(&l->config.timing);
}

/* Records the epochs that this member has seen and must remember (R8). */
void check_event(struct world *w, struct host *h, const struct lease_event *e)
{
    uint64_t *epoch_seen = &w->check->epoch_seen[h->index];

    if (e->type == LEASE_EVENT_START) {
        *epoch_seen = e->start.epoch_seen; /* what was never on the disk is forgotten */
    } else if (e->type == LEASE_EVENT_READ && e->read.result == LEASE_RESULT_OK) {
        remember_epoch(epoch_seen, e->read.row.version.epoch);
        remember_epoch(epoch_seen, e->read.row.epoch_table);
    } else if (e->type == LEASE_EVENT_MEMBERS) {
        for (size_t i = 0; i < e->members.count; i++)
            remember_epoch(epoch_seen, e->members.list[i].epoch_seen);
    } else if (e->type == LEASE_EVENT_WRITE && e->write.result == LEASE_RESULT_OK) {
        w->check->pulses_until[h->index] = w->now + w->options.stall_timeout_ns / 49 * 50;
    } else if (e->type == LEASE_EVENT_WRITE && e->write.denied && answered_in_time(&h->sidecar.lease, e) &&
               w->now < w->check->pulses_until[h->index]) {
        w->check->pulses_until[h->index] = w->now;
    }
}

/*
 * Epochs must rise, unless their commits were lost and the starting member never saw them. Such a loss cannot
 * be detected. (The wait of one ttl lets other members report the epochs that they remember.)
 */
void check_start(struct world *w, struct host *h)
{
    struct check *c = w->check;
    bool epoch_was_lost =
        w->db.lost_epoch >= c->highest_started && c->epoch_seen_at_claim[h->index] < c->highest_started;

    if (h->controller.epoch <= c->highest_started && !epoch_was_lost)
        check_fail(c, RULE_S2, (int)h->index,
                   "%s starts with epoch %" PRIu64 ", but %" PRIu64 " has been started before",
                   host_name(h->index), h->controller.epoch, c->highest_started);
    if (h->controller.epoch > c->highest_started)
        c->highest_started = h->controller.epoch;
    remember_epoch(&c->epoch_seen[h->index], h->controller.epoch);
    c->last_start[h->index].epoch = h->controller.epoch;
    c->last_start[h->index].at = w->now;
    check_acting(w);
}

/*
 * Once the faults are over, no controller keeps an epoch that another member knows to be its own. That member
 * can tell only by its heartbeats, which begin late after a boot (R10.6).
 */
void check_epoch_is_unique(struct world *w)
{
    const struct check *c = w->check;
    uint64_t notice_ns = check_slewed_ns(w, w->options.timing.ttl_ns);

    for (unsigned i = 0; i < w->options.members && w->now >= c->healed_at + notice_ns; i++)
        for (unsigned k = 0; k < w->options.members; k++) {
            const struct host *h = &w->hosts[i], *other = &w->hosts[k];
            uint64_t epoch = h->controller.epoch;
            /* A controller that a person has started has no epoch. */
            bool knows = epoch != 0 && other->sidecar.alive && other->name != h->name &&
                         c->last_start[k].epoch == epoch && other->cache.epoch_started == epoch &&
                         other->cache.started_by == other->name;
            bool has_told = other->sidecar.heartbeat * lease_timing_heartbeat_ns(&w->options.timing) >=
                            w->options.timing.ttl_ns;

            if (knows && has_told && h == check_leader(w) && w->now >= c->last_start[i].at + notice_ns)
                check_fail(w->check, RULE_S2, (int)i, "%s keeps epoch %" PRIu64 ", which %s has used, too",
                           host_name(i), epoch, host_name(k));
        }
}

/* ------------------------------------------------------------------ S3 */

void check_guarded_commit(struct world *w, const struct statement *s)
{
    const struct write_set *head = database_head(w);

    if (s->epoch < head->highest)
        check_fail(w->check, RULE_S3, s->host,
                   "guarded work of epoch %" PRIu64 " (%s) commits after epoch %" PRIu64 " took over",
                   s->epoch, host_name(s->host), head->highest);
}

/* ------------------------------------------------------------------ S4 */

void check_write(struct world *w, struct host *h, const struct lease_command *c)
{
    const struct sim_controller *k = &h->controller;

    if (c->write.kind == LEASE_WRITE_ACQUIRE || c->write.kind == LEASE_WRITE_BUMP)
        w->check->epoch_seen_at_claim[h->index] = w->check->epoch_seen[h->index]; /* without its new epoch */
    if (c->write.kind != LEASE_WRITE_RELEASE)
        return;
    files_check_release(w, h);
    if ((k->alive && k->ours) || (h->promote.alive && h->promote.admitted))
        check_fail(w->check, RULE_S4, (int)h->index,
                   "%s releases while its controller (epoch %" PRIu64 ") is not stopped", host_name(h->index),
                   k->alive ? k->epoch : h->promote.epoch);
}

/* ------------------------------------------------------------------ S5 */

/*
 * A start is identified by epoch and acquisition. After lost commits an epoch may repeat, but a start never
 * does.
 */
static void check_promote(struct world *w, struct host *h, const struct lease_command *c)
{
    struct check *k = w->check;

    check_failover(w);
    if (k->leader_lost_at != 0 && k->first_candidate) {
        stats.failovers++;
        stats.failover_ns += w->now - k->leader_lost_at;
        stats.upsets += h != k->first_candidate;
    }
    files_check_start(w, h);
    k->leader_lost_at = 0;
    k->demoted_by[h->index] = 0; /* a failed adoption may have been stopped under the same epoch */
    if (h->controller.alive && h->controller.adoptable)
        check_fail(k, RULE_S5, (int)h->index,
                   "%s runs the promote hook for a controller that it was to adopt", host_name(h->index));
    for (unsigned i = 0; i < PROMOTED_MAX && i < k->promoted_count; i++)
        if (k->promoted[i].epoch == c->hook.epoch && nonces_equal(&k->promoted[i].nonce, &c->hook.nonce))
            check_fail(k, RULE_S5, (int)h->index, "%s runs the promote hook a second time for epoch %" PRIu64,
                       host_name(h->index), c->hook.epoch);
    k->promoted[k->promoted_count % PROMOTED_MAX].epoch = c->hook.epoch;
    k->promoted[k->promoted_count++ % PROMOTED_MAX].nonce = c->hook.nonce;
}

/*
 * A sidecar that leaves PROMOTING or LEADER runs the demote hook once. If a long stop is cut short, the hook
 * may run again.
 */
void check_hook(struct world *w, struct host *h, const struct lease_command *c)
{
    const struct lease *l = &h->sidecar.lease;
    struct check *k = w->check;
    bool shortened = k->demote_budget_ns[h->index] > c->hook.budget_ns;

    if (c->hook.hook == LEASE_HOOK_PROMOTE)
        check_promote(w, h, c);
    if (c->hook.hook != LEASE_HOOK_DEMOTE || l->role != LEASE_DEMOTING)
        return;
    if (c->hook.reason == LEASE_REASON_ROGUE || c->hook.reason == LEASE_REASON_UNHEALTHY)
        return; /* a different controller runs now */
    if (c->hook.epoch == k->demoted_epoch[h->index] && h->sidecar.gen == k->demoted_by[h->index] &&
        !shortened)
        check_fail(k, RULE_S5, (int)h->index, "%s runs the demote hook a second time for epoch %" PRIu64,
                   host_name(h->index), c->hook.epoch);
    k->demoted_epoch[h->index] = c->hook.epoch;
    k->demoted_by[h->index] = h->sidecar.gen;
    k->demote_budget_ns[h->index] = c->hook.budget_ns;
}

/* ------------------------------------------------------------------ L1, L2, L6 */

static bool is_planned(enum lease_reason reason)
{
    return reason == LEASE_REASON_STEP_DOWN || reason == LEASE_REASON_SWITCHOVER ||
           reason == LEASE_REASON_SHUTDOWN || reason == LEASE_REASON_RESTART;
}

void check_role(struct world *w, struct host *h, enum lease_role from, enum lease_role to,
                enum lease_reason reason)
{
    struct check *c = w->check;

    if (reason == LEASE_REASON_CLONE && !c->cloned)
        check_fail(c, RULE_L2, (int)h->index, "%s mistakes its own write for a clone's", host_name(h->index));
    /* An adopted controller keeps its epoch, or gets one that rises like that of a start. */
    if (to == LEASE_LEADER && reason == LEASE_REASON_ADOPT &&
        h->controller.epoch != h->sidecar.lease.own.epoch) {
        /* R14.6: a person has restarted it during a retirement. It takes the place of the one before. */
        bool replaces = h->controller.epoch == 0 && h->sidecar.lease.own.epoch == h->revived_epoch &&
                        h->revived_epoch == c->highest_started;

        h->controller.epoch = h->sidecar.lease.own.epoch;
        if (!replaces)
            check_start(w, h);
    }
    bool stops = from == LEASE_LEADER || (from == LEASE_PROMOTING && to != LEASE_LEADER);

    if (stops && w->options.profile && w->options.profile->stable_leader && !is_planned(reason))
        check_fail(c, RULE_L2, (int)h->index, "%s stops leading (%s) without a cause", host_name(h->index),
                   lease_reason_name(reason));
}

struct host *check_leader(struct world *w)
{
    for (struct host *h = w->hosts; h < w->hosts + w->options.members; h++)
        /* Any controller counts: a resumed sidecar knows only that its check reports "running". */
        if (h->sidecar.alive && h->sidecar.lease.role == LEASE_LEADER && controller_acts(h, w->now) &&
            !h->controller.dead)
            return h;
    return NULL;
}

/* If no member acted, blame the member that was first in line. */
static int highest_priority_host(const struct world *w)
{
    unsigned best = 0;

    for (unsigned i = 1; i < w->options.members; i++)
        if (w->options.priority[i] > w->options.priority[best])
            best = i;
    return (int)best;
}

void check_liveness(struct world *w)
{
    if (!check_leader(w))
        check_fail(w->check, RULE_L1, highest_priority_host(w),
                   "no member has led for %.1f s, %.1f s after healing",
                   (double)(w->now - w->outage.began_at) / 1e9, (double)(w->now - w->check->healed_at) / 1e9);
}

void check_stop_confirmed(struct world *w)
{
    const struct lease_row *row = &database_head(w)->row;

    if (row->state != LEASE_ROW_FREE)
        check_fail(w->check, RULE_L6, row->holder[1] - '1',
                   "%s has not confirmed the stop %.1f s after healing", row->holder,
                   (double)(w->now - w->check->healed_at) / 1e9);
}

void check_end_on_failure(struct world *w)
{
    if (!w->healed && w->now > w->options.chaos_ns + HEAL_DELAY_MAX_NS) {
        check_fail(w->check, RULE_L1, 0, "the simulator's faults do not end");
        w->ended = true;
    }
    if (w->check->failed)
        w->ended = true;
}

/* ------------------------------------------------------------------ L3, L4, L5, L7 */

void check_stall_timeout(struct world *w, const struct host *h)
{
    uint64_t until = w->check->pulses_until[h->index];

    if (w->now > until)
        check_fail(w->check, RULE_L3, (int)h->index, "%s cannot write, and pulses %.1f s too long",
                   host_name(h->index), (double)(w->now - until) / 1e9);
}

uint64_t check_slewed_ns(const struct world *w, uint64_t ns)
{
    return ns + ns / (1000000 - w->options.slew_ppm) * w->options.slew_ppm;
}

/* Where only leaders fail, the quick ttl must work. With the leader's node, Galera's pause comes first. */
static uint64_t promised_failover_ns(const struct world *w, const struct host *leader)
{
    const struct options *o = &w->options;
    bool loses_node = o->own_nodes && leader->index < w->db.count;

    if (o->timing.quick_ttl_ns == 0 || o->profile->weight[FAULT_LEADER_LOST] == 0 || w->healed)
        return lease_timing_failover_ns(&o->timing);
    return max_u64(lease_timing_quick_failover_ns(&o->timing), loses_node ? o->stall_max_ns + S : 0);
}

/* Where only leaders fail, all priorities are equal. The first candidate then has the lowest name. */
void check_leader_lost(struct world *w, const struct host *leader)
{
    w->check->leader_lost_at = w->now;
    w->check->failover_ns = promised_failover_ns(w, leader);
    w->check->first_candidate = NULL;
    for (unsigned i = w->options.members; w->options.profile->weight[FAULT_LEADER_LOST] != 0 && i-- > 0;) {
        bool loses_node = !w->healed && w->options.own_nodes && i % w->db.count == leader->index;

        if (i != leader->index && w->hosts[i].sidecar.alive && !loses_node)
            w->check->first_candidate = &w->hosts[i];
    }
}

/* Counts from the loss, or from a renewal that commits after it. */
void check_failover(struct world *w)
{
    uint64_t lost_at = w->check->leader_lost_at;

    if (lost_at != 0 && w->now - lost_at > check_slewed_ns(w, w->check->failover_ns))
        check_fail(w->check, RULE_L4, highest_priority_host(w),
                   "the lost leader is not replaced after %.1f s", (double)(w->now - lost_at) / 1e9);
}

void check_priority(struct check *c)
{
    if (stats.failovers >= 100 && stats.upsets * 100 > stats.failovers)
        check_fail(c, RULE_L7, 0, "the first candidate has lost %" PRIu64 " of %" PRIu64 " failovers",
                   stats.upsets, stats.failovers);
}

void check_regression_alarm(struct world *w, const struct host *h)
{
    if (!w->db.went_back && !w->check->cloned)
        check_fail(w->check, RULE_L5, (int)h->index, "%s reports a regression, but the row never went back",
                   host_name(h->index));
}

/* ------------------------------------------------------------------ the core's own assertions */

static struct {
    struct world *world;
    struct host *host;
} stepping;

void check_stepping(struct world *w, struct host *h)
{
    stepping.world = w;
    stepping.host = h;
}

void check_asserted(void)
{
    check_fail(stepping.world->check, RULE_CORE, (int)stepping.host->index, "%s, in %s: %s",
               host_name(stepping.host->index), lease_role_name(stepping.host->sidecar.lease.role),
               assert_trap_text);
}

void check_step(void (*step)(struct world *, struct host *, struct lease_event *), struct world *w,
                struct host *h, struct lease_event *e)
{
    if (setjmp(assert_trap_escape) == 0)
        step(w, h, e);
    else
        check_asserted();
}

[[noreturn]] void check_sim_bug(const char *what)
{
    fprintf(stderr, "sim: %s: the simulator itself is wrong\n", what);
    abort();
}
