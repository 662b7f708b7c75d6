#include "daemon/web/announcements.h"

#include <string.h>

#include "daemon/controller/starts.h"
#include "daemon/history.h"
#include "daemon/web/http_child.h"
#include "daemon/web/notifications.h"
#include "database/link/answer.h"
#include "report/handover.h"
#include "util/format.h"
#include "util/log.h"
#include "util/utf8.h"

#define ASK_AGAIN_NS   (10 * NS_PER_S)
#define QUORUM_LOST_NS (5 * NS_PER_S) /* a move to another node, or a new membership, takes less */

#define SPAN(ns) handover_format_span((ns) / NS_PER_MS, true, (char[HANDOVER_SPAN_SIZE]){""})

static void announce(struct announcements *a, const char *what, bool is_alarm, const char *reason)
{
    const struct statement_event event = {.at_ms = clocks_wall_ms(),
                                          .epoch = a->ctx->lease->epoch_seen,
                                          .what = what,
                                          .reason = reason,
                                          .alarm = is_alarm};

    log_emit(is_alarm ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, what, "A notice about the lease", NULL,
             "lease=%s text=%s", a->ctx->config->name, LOG_QUOTE(reason));
    notifications_queue_state(a->uses.notifications, &event);
}

/* ---------------------------------------------------------------- a change of leader */

void announcements_apply_note(struct announcements *a, const struct lease_command *c)
{
    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_PROMOTING)
        a->promoted_epoch = c->note.epoch;
    if (c->note.note == LEASE_NOTE_ROLE && c->note.role == LEASE_LEADER && !a->ctx->job &&
        (c->note.reason != LEASE_REASON_RESUME || c->note.epoch == a->promoted_epoch) && a->new_epoch == 0) {
        a->new_epoch = c->note.epoch;
        a->asked_ns = 0;
    }
}

/* A restart in place has no row. */
static void on_handover(const struct client_answer *answer, void *userdata)
{
    struct announcements *a = userdata;
    const struct table *t = client_rows(answer);
    struct handover_text text;

    if (a->new_epoch == 0 || (!t && !answer_absent(answer->error)))
        return;
    a->new_epoch = 0;
    for (size_t row = t ? t->rows : 0; row-- > 0;) {
        if (!table_equals(t, row, HANDOVER_TO, a->ctx->config->member))
            continue;
        handover_describe(t, row, &text);
        notifications_queue_change(a->uses.notifications, t, row);
        if (handover_is_failover(t, row)) {
            a->failover.at_boot_ns = clocks_boot_ns();
            strcpy(a->failover.from, text.from);
        }
    }
}

/* The row is complete once the start has a result. Our own events go to the database before this read. */
static void ask_for_handover(struct announcements *a)
{
    const struct client_statement s = {on_handover, a, .reads = true, .low_priority = true};
    uint64_t now_ns = clocks_boot_ns();

    if (!notifications_have_receiver(a->uses.notifications) && !http_child_buffer(a->uses.http_child))
        a->new_epoch = 0;
    if (a->new_epoch == 0 || starts_is_unproven(a->uses.starts) ||
        (a->asked_ns != 0 && now_ns - a->asked_ns < ASK_AGAIN_NS))
        return;
    a->asked_ns = now_ns;
    CLIENT_QUEUE(a->ctx->client, &s, statement_format, HANDOVERS_SQL, a->ctx->config->name,
                 FORMAT(64, HANDOVERS_FROM_EPOCH_SQL, a->new_epoch), STATEMENT_HANDOVERS_MAX);
}

/* ---------------------------------------------------------------- an outage */

static bool is_alive(const struct announcements *a, const struct rows_member *m)
{
    return m && !rows_member_has_role(m, "ended") &&
           !rows_member_silent(m, a->ctx->config->timing.ttl_ns / NS_PER_MS, &a->ctx->lease->row);
}

static void find_witnesses(struct announcements *a)
{
    size_t count;
    const struct rows_member *members = client_members(a->ctx->client, &count);

    a->outage.witness_count = 0;
    for (const struct rows_member *m = members; m < members + count; m++)
        if (is_alive(a, m) && strcmp(m->member.name, a->ctx->config->member) < 0)
            a->outage.witnesses[a->outage.witness_count++] = m->member;
}

/* All members see an outage. The first by name tells of it, unless its sidecar has ended since it began. */
static bool is_speaker(const struct announcements *a)
{
    for (size_t i = 0; i < a->outage.witness_count; i++) {
        const struct lease_member *then = &a->outage.witnesses[i];
        const struct rows_member *now = client_member_info(a->ctx->client, then->name);

        if (is_alive(a, now) &&
            memcmp(&now->member.incarnation, &then->incarnation, sizeof then->incarnation) == 0)
            return false;
    }
    return true;
}

static const struct finding *find_finding(const struct lease_report *report, enum report_kind kind)
{
    REPORT_FOREACH (finding, report)
        if (finding->kind == kind)
            return finding;
    return NULL;
}

/* A start that has only begun, or a report that knows nothing, does not end an outage. */
static void watch_outage(struct announcements *a, const struct lease_report *report)
{
    const struct finding *outage = find_finding(report, REPORT_OUTAGE);
    const struct lease_row *row = &a->ctx->lease->row;
    bool serves = report_has(report, REPORT_LEADER) && !report_has(report, REPORT_CHANGING);

    if (outage && a->outage.began_ns == 0) {
        a->outage.began_ns = clocks_boot_ns();
        find_witnesses(a);
        if (is_speaker(a))
            announce(a, "outage", true, outage->text);
    } else if (!outage && a->outage.began_ns != 0 && (serves || rows_lease_is_blocked(row))) {
        const char *span = SPAN(clocks_boot_ns() - a->outage.began_ns);

        a->outage.began_ns = 0;
        if (is_speaker(a))
            announce(a, "outage-ended", false,
                     FORMAT(ROWS_TEXT_MAX, "the outage has ended, %s after it was reported: %s %s", span,
                            serves ? row->holder : "an operator",
                            serves ? "leads" : "has taken the lease out of service"));
    }
}

/* ---------------------------------------------------------------- the quorum */

/* Only now can the history store both ends. */
static void end_lost_quorum(struct announcements *a, uint64_t now_ns)
{
    uint64_t lost_ns = now_ns - a->quorum.answered_ns, wall_ms = clocks_wall_ms();
    struct statement_event event = {.at_ms = wall_ms - lost_ns / NS_PER_MS,
                                    .epoch = a->ctx->lease->epoch_seen,
                                    .what = "quorum-lost",
                                    .reason = "it reached no database node with a quorum"};

    history_add(a->uses.history, &event);
    event.at_ms = wall_ms;
    event.what = "quorum-back";
    event.reason = FORMAT(64, "after %s", SPAN(lost_ns));
    history_add(a->uses.history, &event);
    announce(a, event.what, false,
             FORMAT(ROWS_TEXT_MAX, "%s reaches a database node with a quorum again, %s",
                    a->ctx->config->member, event.reason));
}

/* A statement that hangs after a good login shows a write stall, and so a quorum. */
void announcements_take_answer(struct announcements *a, const struct client_answer *answer)
{
    uint64_t now_ns = clocks_boot_ns();

    if (answer->kind != CLIENT_READ && answer->kind != CLIENT_WRITE)
        return;
    if (answer->error == 0) {
        if (a->quorum.is_lost)
            end_lost_quorum(a, now_ns);
        a->quorum = (typeof(a->quorum)){.answered_ns = now_ns};
    } else if (answer->non_primary ||
               (answer->stage == ANSWER_STAGE_CONNECT && answer_disconnected(answer->error))) {
        a->quorum.refused_ns = a->quorum.refused_ns ?: now_ns;
        a->quorum.answered_ns = a->quorum.answered_ns ?: now_ns;
    } else {
        a->quorum.refused_ns = 0;
    }
}

/* Without a database the members cannot agree on a speaker, and each knows only what it reaches itself. */
static void watch_quorum(struct announcements *a)
{
    if (a->quorum.is_lost || a->quorum.refused_ns == 0 || lease_stalled(a->ctx->lease) ||
        clocks_boot_ns() - a->quorum.refused_ns < QUORUM_LOST_NS)
        return;
    a->quorum.is_lost = true;
    announce(a, "quorum-lost", true,
             FORMAT(ROWS_TEXT_MAX,
                    "%s reaches no database node with a quorum, so it can neither take nor renew the lease",
                    a->ctx->config->member));
}

void announcements_tick(struct announcements *a, const struct lease_report *report)
{
    if (a->ctx->job || a->ctx->exiting)
        return;
    ask_for_handover(a);
    watch_outage(a, report);
    watch_quorum(a);
}
