/* Checks the rules from outside the core, against the running processes and the real row. */
#include <stdarg.h>
#include <stdio.h>

#include "world.h"

struct verdict verdict;

const char *check_rule_name(enum rule rule)
{
    static const char *const names[RULES] = {"S1", "S2", "S4", "S5",    "R3",    "R9",
                                             "L1", "L2", "L6", "REACH", "STUCK", "CORE"};

    return names[rule];
}

const char *host_name(unsigned host)
{
    static const char *const names[HOSTS_MAX] = {"m1", "m2", "m3"};

    return host < HOSTS_MAX ? names[host] : "?";
}

void check_fail(enum rule rule, unsigned host, const char *format, ...)
{
    va_list ap;

    if (verdict.failed)
        return;
    verdict.failed = true;
    verdict.rule = rule;
    verdict.host = host;
    va_start(ap, format);
    vsnprintf(verdict.text, sizeof verdict.text, format, ap);
    va_end(ap);
}

static void raise_epoch(uint64_t *highest, uint64_t epoch)
{
    if (epoch > *highest)
        *highest = epoch;
}

/*
 * Tracks the epochs that this member saw and must remember (R8), and that its controller's node showed (R9).
 */
void check_event(struct world *w, unsigned i, const struct lease_event *e)
{
    struct host *h = &w->hosts[i];

    if (e->type == LEASE_EVENT_START) {
        h->epoch_seen = e->start.epoch_seen;
        h->shown_epoch = 0;
    } else if (e->type == LEASE_EVENT_READ && e->read.result == LEASE_RESULT_OK) {
        raise_epoch(&h->epoch_seen, e->read.row.version.epoch);
        raise_epoch(&h->epoch_seen, e->read.row.epoch_table);
        if (h->statement.own_node && h->statement.causal)
            h->shown_epoch = e->read.row.epoch_table;
    }
}

/* True if the commits of this epoch were lost, and the starting member never saw the epoch. */
static bool epoch_was_lost(const struct world *w, unsigned i, uint64_t epoch)
{
    return w->lost_epoch >= epoch && w->hosts[i].epoch_seen_at_claim < epoch;
}

/* S1, S2: epochs rise. */
void check_start(struct world *w, unsigned i)
{
    struct host *h = &w->hosts[i];
    uint64_t epoch = h->controller.epoch;

    if (epoch <= w->highest_started && !epoch_was_lost(w, i, w->highest_started))
        check_fail(RULE_S2, i, "%s starts with epoch %" PRIu64 ", but %" PRIu64 " has been started before",
                   host_name(i), epoch, w->highest_started);
    raise_epoch(&w->highest_started, epoch);
    raise_epoch(&h->epoch_seen, epoch);
    for (unsigned k = 0; k < spec->hosts; k++) {
        const struct controller *c = &w->hosts[k].controller;

        if (k != i && c->alive && c->ours)
            check_fail(RULE_S1, i,
                       "the controllers of %s (epoch %" PRIu64 ") and %s (epoch %" PRIu64 ") act at once",
                       host_name(k), c->epoch, host_name(i), epoch);
    }
}

/* R3: fails if a second nonce is drawn while a write with the first can still be applied. */
static void check_claim(const struct world *w, unsigned i, const struct lease_command *c)
{
    for (unsigned k = 0; k < LATE_MAX; k++) {
        const struct late_write *l = &w->late[k];

        if (l->used && !l->orphan && l->host == i && l->kind == LEASE_WRITE_ACQUIRE &&
            memcmp(&l->expected, &w->head.version, sizeof l->expected) == 0 &&
            memcmp(&l->wanted.version.nonce, &c->write.wanted.version.nonce, LEASE_NONCE_SIZE) != 0)
            check_fail(RULE_R3, i, "%s draws a new nonce while an older one can still land", host_name(i));
    }
}

static void check_write(struct world *w, unsigned i, const struct lease_command *c)
{
    struct host *h = &w->hosts[i];

    if (c->write.kind == LEASE_WRITE_ACQUIRE || c->write.kind == LEASE_WRITE_BUMP)
        h->epoch_seen_at_claim = h->epoch_seen;
    if (c->write.kind == LEASE_WRITE_ACQUIRE)
        check_claim(w, i, c);
    if (c->write.kind == LEASE_WRITE_RELEASE &&
        ((h->controller.alive && h->controller.ours) || h->promote.state == PROMOTE_RUNNING))
        check_fail(RULE_S4, i, "%s releases while its controller (epoch %" PRIu64 ") is not stopped",
                   host_name(i), h->controller.alive ? h->controller.epoch : h->promote.epoch);
}

/* S5: promote runs once per start, each time with a higher epoch. Demote runs once per term as leader. */
static void check_hook(struct world *w, unsigned i, const struct lease_command *c)
{
    struct host *h = &w->hosts[i];
    const struct lease *l = &w->leases[i];
    uint64_t epoch = c->hook.epoch;

    if (c->hook.hook == LEASE_HOOK_PROMOTE) {
        if (epoch <= w->highest_promoted && !epoch_was_lost(w, i, w->highest_promoted))
            check_fail(RULE_S5, i,
                       "%s runs the promote hook for epoch %" PRIu64 ", which was promoted before",
                       host_name(i), epoch);
        if (h->shown_epoch != epoch)
            check_fail(RULE_R9, i,
                       "%s starts a controller with epoch %" PRIu64 ", which its own node has not shown",
                       host_name(i), epoch);
        raise_epoch(&w->highest_promoted, epoch);
        h->shown_epoch = 0;
        h->demoted = h->demoted_slowly = false;
    }
    if (c->hook.hook != LEASE_HOOK_DEMOTE || l->role != LEASE_DEMOTING ||
        c->hook.reason == LEASE_REASON_ROGUE || c->hook.reason == LEASE_REASON_UNHEALTHY)
        return;
    bool is_long_stop = c->hook.budget_ns > TICK_NS; /* a second demote with budget D may cut it short */

    if (h->demoted || (is_long_stop && h->demoted_slowly))
        check_fail(RULE_S5, i, "%s runs the demote hook a second time for epoch %" PRIu64, host_name(i),
                   epoch);
    h->demoted = !is_long_stop;
    h->demoted_slowly = is_long_stop;
}

/* L2: where every fault must be survived, a leader stops only on request. */
static void check_role(unsigned i, const struct lease_command *c)
{
    bool was_leading = c->note.from == LEASE_LEADER || c->note.from == LEASE_PROMOTING;

    if (spec->survives && was_leading && c->note.role != LEASE_LEADER &&
        c->note.reason != LEASE_REASON_STEP_DOWN)
        check_fail(RULE_L2, i, "%s stops leading (%s)", host_name(i), lease_reason_name(c->note.reason));
}

void check_command(struct world *w, unsigned i, const struct lease_command *c)
{
    if (c->type == LEASE_COMMAND_WRITE)
        check_write(w, i, c);
    else if (c->type == LEASE_COMMAND_HOOK)
        check_hook(w, i, c);
    else if (c->type == LEASE_COMMAND_NOTE && c->note.note == LEASE_NOTE_ROLE)
        check_role(i, c);
}

/* True if a member leads, as L1 requires. */
bool check_has_leader(const struct world *w)
{
    for (unsigned i = 0; i < spec->hosts; i++)
        if (w->hosts[i].alive && w->leases[i].role == LEASE_LEADER && w->hosts[i].controller.alive)
            return true;
    return false;
}

/* R17: a member leads (L1), or the stop of the lease is confirmed (L6). */
bool check_reached_goal(const struct world *w)
{
    return w->head.stopped ? w->head.state == LEASE_ROW_FREE : check_has_leader(w);
}

/* Time does not count while the database is silent, or while a failed start may hold back a free lease. */
bool check_excuses_tick(const struct world *w)
{
    for (unsigned i = 0; i < spec->hosts; i++)
        if (w->hosts[i].silent)
            return true;
    return spec->budget[FAULT_PROMOTE] != 0 && w->head.state == LEASE_ROW_FREE;
}

/* True if a controller runs, and its guardian lets it, although the last write has run out (R15). */
bool check_leads_by_pulses(const struct world *w)
{
    for (unsigned i = 0; i < spec->hosts && w->row_age >= (spec->quick ? TTL_TICKS : ttl_ticks()); i++) {
        const struct host *h = &w->hosts[i];

        if (h->controller.alive && page_deadline_ns(h->page.word) > h->fast_ns)
            return true;
    }
    return false;
}

/* True if a member has sent its claim on the strength of the quick watch. */
bool check_claims_early(const struct world *w)
{
    for (unsigned i = 0; i < spec->hosts && w->row_age < ttl_ticks(); i++)
        if (w->hosts[i].alive && w->leases[i].role == LEASE_ACQUIRING && w->leases[i].quick.ended)
            return true;
    return false;
}
