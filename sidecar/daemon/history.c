#include "daemon/history.h"

#include <errno.h>
#include <string.h>

#include "daemon/sidecar.h"
#include "daemon/status/lease_facts.h"
#include "daemon/web/http_child.h"
#include "database/link/answer.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"

#define PRUNE_TICKS 600 /* seconds between the leader's deletions of old history, done in small parts */
#define DEFERRAL_NS (60 * LEASE_NS_PER_MS) /* writes wait at most this; a quick handover takes less */

void history_add(struct sidecar *sc, struct statement_event *event)
{
    event->number = ++sc->history.last_number;
    if (!event->what)
        return;
    if (event->alarm)
        lease_facts_expect_alarm(&sc->facts);
    if (!event->member)
        dashboard_post_event(http_child_buffer(&sc->http_child), &sc->history.recent, event);
    if (client_send_event(sc->client, event) == -ENOBUFS)
        log_warning("history", "The queue to the database is full. This history entry is only in the log",
                    NULL, "lease=%s what=\"%s\"", sc->config->name, event->what);
}

static void end_deferral(void *userdata)
{
    struct sidecar *sc = userdata;

    client_defer_background(sc->client, false);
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

void history_defer_in_handover(struct sidecar *sc, const struct lease_command *c)
{
    if (c->note.note == LEASE_NOTE_RELEASED)
        sc->history.patient_until_ns = clocks_boot_ns() + sc->config->timing.ttl_ns;
    if (is_step_of_handover(&sc->lease, c)) {
        client_defer_background(sc->client, true);
        loop_set_timer(sc->loop, TIMER_HANDOVER, DEFERRAL_NS, end_deferral, sc);
    } else if (c->note.role == LEASE_LEADER ||
               (c->note.from == LEASE_ACQUIRING && c->note.role == LEASE_FOLLOWER)) {
        end_deferral(sc);
    }
}

bool history_is_of_handover(const struct history *h)
{
    return clocks_boot_ns() < h->patient_until_ns;
}

void history_observe_leader(struct sidecar *sc)
{
    const struct lease *l = &sc->lease;
    struct last_leader *last = &sc->history.last_leader;
    size_t count;
    const struct rows_member *members = client_members(sc->client, &count);

    for (const struct rows_member *m = members; m < members + count; m++) {
        if (!rows_member_has_role(m, "leader") || m->member.epoch_seen < last->epoch)
            continue;
        *last = (struct last_leader){
            .epoch = m->member.epoch_seen,
            .read_ns = clocks_boot_ns(),
            .age_ms = m->seen_ms,
            .silent = rows_member_silent(m, sc->config->timing.ttl_ns / LEASE_NS_PER_MS, &l->row)};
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
void history_add_lost_leader(struct sidecar *sc, enum lease_reason acquired_for)
{
    const struct last_leader *last = &sc->history.last_leader;
    bool lost = acquired_for == LEASE_REASON_EXPIRED || (acquired_for == LEASE_REASON_FREE && last->silent);
    struct statement_event event = {
        .at_ms = history_last_leader_ms(&sc->history),
        .epoch = last->epoch,
        .member = last->name,
        .what = "last-seen",
        .reason =
            FORMAT(ROWS_TEXT_MAX, "its last sign of life as the leader, as seen by %s", sc->config->member)};

    if (!lost || last->epoch == sc->history.lost_epoch)
        return;
    sc->history.lost_epoch = last->epoch;
    history_add(sc, &event);
}

void history_log_if_refused(struct sidecar *sc, const struct client_answer *a)
{
    if (a->outcome == LEASE_RESULT_REFUSED || a->error == ER_LOCK_DEADLOCK)
        log_warning("history",
                    "The database refused a history entry or the outcome of a request. It may be missing",
                    NULL, "lease=%s endpoint=%s error=%u text=%s", sc->config->name,
                    a->endpoint ? a->endpoint : "-", a->error, LOG_QUOTE(a->text ? a->text : ""));
}

void history_prune_if_due(struct sidecar *sc)
{
    if (sc->lease.role == LEASE_LEADER && sc->history.prune_ticks++ % PRUNE_TICKS == 0)
        client_prune_events(sc->client, (uint32_t)sc->config->history_days);
}

void history_continue_pruning(struct sidecar *sc, const struct client_answer *a)
{
    if (a->outcome == LEASE_RESULT_OK) /* more old events may be left: continue at the next tick */
        sc->history.prune_ticks = 0;
}
