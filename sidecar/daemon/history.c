#include "daemon/history.h"

#include <errno.h>
#include <string.h>

#include "daemon/web/http_child.h"
#include "database/link/answer.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"

#define PRUNE_TICKS 600 /* seconds between the leader's deletions of old history, done in small parts */
#define DEFERRAL_NS (60 * LEASE_NS_PER_MS) /* writes wait at most this; a quick handover takes less */

void history_log_if_refused(const struct client_answer *a, void *userdata)
{
    const struct context *ctx = userdata;

    if (a->outcome == LEASE_RESULT_REFUSED || a->error == ER_LOCK_DEADLOCK)
        log_warning("history",
                    "The database refused a history entry or the outcome of a request. It may be missing",
                    NULL, "lease=%s endpoint=%s error=%u text=%s", ctx->config->name,
                    a->endpoint ? a->endpoint : "-", a->error, LOG_QUOTE(a->text ? a->text : ""));
}

static int queue_event(struct context *ctx, struct statement_event event)
{
    const struct client_statement s = {history_log_if_refused, ctx, .low_priority = true,
                                       .precedes_outcomes = true, .must_be_stored = true};
    uint64_t shared_ms = client_shared_now_ms(ctx->client);

    event.clock_offset_ms = shared_ms == 0 ? 0 : (int64_t)shared_ms - (int64_t)clocks_wall_ms();
    return CLIENT_QUEUE(ctx->client, &s, statement_insert_event, ctx->config->name,
                        event.member ?: ctx->config->member, &ctx->lease->config.incarnation, &event);
}

void history_add(struct history *h, struct statement_event *event)
{
    event->number = ++h->last_number;
    if (!event->what)
        return;
    if (event->alarm)
        h->alarm_count++;
    if (!event->member)
        dashboard_post_event(http_child_buffer(h->uses.http_child), &h->recent, event);
    if (queue_event(h->ctx, *event) == -ENOBUFS)
        log_warning("history", "The queue to the database is full. This history entry is only in the log",
                    NULL, "lease=%s what=\"%s\"", h->ctx->config->name, event->what);
}

static void end_deferral(void *userdata)
{
    struct history *h = userdata;

    client_defer_background(h->ctx->client, false);
}

/*
 * Should history events and heartbeats wait, so that they do not slow down a handover? Yes when the old
 * leader has stopped its controller, or when its successor begins to claim the lease. With synced files the
 * old leader delays no writes: its report about the files can change who leads next (R18.20).
 */
static bool is_step_of_handover(const struct lease *l, const struct lease_command *c)
{
    if (c->note.reason == LEASE_REASON_STEP_DOWN || c->note.reason == LEASE_REASON_SWITCHOVER)
        return c->note.note == LEASE_NOTE_STOPPED && !l->config.settings.syncs;
    return c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_ACQUIRING &&
           c->note.reason == LEASE_REASON_FREE && l->claim.previous[0];
}

void history_defer_in_handover(struct history *h, const struct lease_command *c)
{
    if (c->note.note == LEASE_NOTE_RELEASED)
        h->patient_until_ns = clocks_boot_ns() + h->ctx->config->timing.ttl_ns;
    if (!h->ctx->job && is_step_of_handover(h->ctx->lease, c)) {
        client_defer_background(h->ctx->client, true);
        loop_set_timer(h->ctx->loop, TIMER_HANDOVER, DEFERRAL_NS, end_deferral, h);
    } else if (c->note.role == LEASE_LEADER ||
               (c->note.from == LEASE_ACQUIRING && c->note.role == LEASE_FOLLOWER)) {
        end_deferral(h);
    }
}

bool history_is_of_handover(const struct history *h)
{
    return clocks_boot_ns() < h->patient_until_ns;
}

void history_observe_leader(struct history *h)
{
    const struct lease *l = h->ctx->lease;
    struct last_leader *last = &h->last_leader;
    size_t count;
    const struct rows_member *members = client_members(h->ctx->client, &count);

    for (const struct rows_member *m = members; m < members + count; m++) {
        if (!rows_member_has_role(m, "leader") || m->member.epoch_seen < last->epoch)
            continue;
        *last = (struct last_leader){
            .epoch = m->member.epoch_seen,
            .read_ns = clocks_boot_ns(),
            .age_ms = m->seen_ms,
            .silent = rows_member_silent(m, h->ctx->config->timing.ttl_ns / LEASE_NS_PER_MS, &l->row)};
        strcpy(last->name, m->member.name);
        /*
         * No heartbeat arrives in a write stall. The leader then pulses (R15), so count that as a sign of
         * life, too.
         */
        if (l->pulse.seen_slow_ns != 0)
            last->age_ms =
                min_u64(last->age_ms, sub_u64(l->now.slow_ns, l->pulse.seen_slow_ns) / LEASE_NS_PER_MS);
    }
}

uint64_t history_last_leader_ms(const struct history *history)
{
    const struct last_leader *last = &history->last_leader;
    uint64_t age_ms = last->age_ms + (clocks_boot_ns() - last->read_ns) / LEASE_NS_PER_MS;

    return last->epoch == 0 ? 0 : sub_u64(clocks_wall_ms(), age_ms);
}

/*
 * The last leader was lost if its lease expired. It was also lost if its heartbeats have stopped and its
 * lease was free: an operator has then released the lease, or the leader's host did so after a reboot (R7.6).
 */
void history_add_lost_leader(struct history *h, enum lease_reason acquired_for)
{
    const struct last_leader *last = &h->last_leader;
    bool lost = acquired_for == LEASE_REASON_EXPIRED || (acquired_for == LEASE_REASON_FREE && last->silent);
    struct statement_event event = {.at_ms = history_last_leader_ms(h),
                                    .epoch = last->epoch,
                                    .member = last->name,
                                    .what = "last-seen",
                                    .reason = FORMAT(ROWS_TEXT_MAX,
                                                     "its last sign of life as the leader, as seen by %s",
                                                     h->ctx->config->member)};

    if (!lost || last->epoch == h->lost_epoch)
        return;
    h->lost_epoch = last->epoch;
    history_add(h, &event);
}

static void continue_pruning(const struct client_answer *a, void *userdata)
{
    struct history *h = userdata;

    if (a->outcome == LEASE_RESULT_OK) /* more old events may be left: continue at the next tick */
        h->prune_ticks = 0;
}

void history_prune(struct history *h)
{
    const struct client_statement s = {continue_pruning, h, .low_priority = true};

    CLIENT_QUEUE(h->ctx->client, &s, statement_prune_events, h->ctx->config->name,
                 (uint32_t)h->ctx->config->history_days);
}

void history_prune_if_due(struct history *h)
{
    if (h->ctx->lease->role == LEASE_LEADER && h->prune_ticks++ % PRUNE_TICKS == 0)
        history_prune(h);
}
