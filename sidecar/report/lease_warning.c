#include "report/lease_warning.h"

#include <stdarg.h>
#include <stdio.h>

#include "report/stop_text.h"
#include "util/format.h"
#include "util/utf8.h"

/* @advice may be NULL. */
__attribute__((format(printf, 5, 6))) static void add(struct lease_warnings *list, const char *code,
                                                      enum lease_warning_level level, const char *advice,
                                                      const char *format, ...)
{
    va_list args;

    if (list->count == LEASE_WARNINGS_MAX)
        return;
    struct lease_warning *w = &list->list[list->count++];

    w->code = code;
    w->level = level;
    utf8_copy(w->advice, sizeof w->advice, advice ? advice : "");
    va_start(args, format);
    vsnprintf(w->text, sizeof w->text, format, args);
    va_end(args);
    utf8_sanitise(w->text);
}

static void warn_of_stall(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    const struct freshness *freshness = &f->context.freshness;
    char text[FRESHNESS_TEXT_SIZE], age[FORMAT_AGE_SIZE];

    if (freshness->stale_ms > 0)
        add(list, "write-stall", LEASE_WARNING_WARN, FRESHNESS_ADVICE, "%s (last write %s ago)",
            freshness_describe(freshness, f->context.row, text, sizeof text),
            format_age(freshness->stale_ms, age));
}

static void warn_of_stop(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    const struct lease_row *row = f->context.row;

    if (!row->stopped)
        return;
    if (f->stopped_at)
        add(list, "stopped", LEASE_WARNING_NOTE, STOP_TEXT_START_ADVICE, "Stopped since %s (UTC) by %s: %s",
            f->stopped_at, f->stopped_by, f->stop_reason);
    else
        add(list, "stopped", LEASE_WARNING_NOTE, STOP_TEXT_START_ADVICE, "An operator has stopped the lease");
    if (row->state != LEASE_ROW_FREE)
        add(list, "stop-unconfirmed", LEASE_WARNING_WARN, STOP_TEXT_UNCONFIRMED_ADVICE,
            "%s has not confirmed the stop: its controller may still run", row->holder);
}

static void warn_of_retirement(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    char text[STOP_TEXT_SIZE], advice[STOP_TEXT_SIZE];

    if (!f->context.row->retired)
        return;
    stop_text_retired(f->context.row, text, sizeof text);
    stop_text_retired_advice(f->context.row, advice, sizeof advice);
    if (f->retired_at)
        add(list, "retired", LEASE_WARNING_NOTE, advice, "Since %s (UTC) %s", f->retired_at, text);
    else
        add(list, "retired", LEASE_WARNING_NOTE, advice, "%s", text);
}

/* A holder that is not seen may still run its controller. So may one that the database has lost (R4). */
static void warn_of_missing_leader(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    const struct lease_row *row = f->context.row;

    if (member_status_blocked_by_mark(&f->context, f->members, f->member_count))
        add(list, "blocked-by-mark", LEASE_WARNING_FAIL, MEMBER_STATUS_MARK_ADVICE, MEMBER_STATUS_MARK_TEXT);
    if (f->unusable_reason)
        add(list, "obstacle", LEASE_WARNING_NOTE, NULL, "Nobody can lead through %s: %s", f->endpoint,
            f->unusable_reason);
    if (f->local_reason && !rows_lease_is_barred(row))
        add(list, "no-leader", LEASE_WARNING_NOTE, f->local_action, "%s. The sidecar of this host says: %s",
            row->state == LEASE_ROW_FREE && !f->unusable_reason ? "No member holds the lease"
                                                                : "No leader is seen",
            f->local_reason);
}

/* The follower that is closest to taking over; NULL: there is none. */
static const struct rows_member *find_best_follower(const struct lease_warning_facts *f)
{
    const struct rows_member *best = NULL;

    for (const struct rows_member *m = f->members; m < f->members + f->member_count; m++) {
        char state = member_status_state_char(&f->context, m);

        if (state == '-' || member_status_is_holder(&f->context, m))
            continue;
        if (!best || (m->has_takeover && (!best->has_takeover || m->takeover_ms < best->takeover_ms)))
            best = m;
    }
    return best;
}

/* A stop, a retirement and a stall have their own warnings. During a hold any wait is as asked. */
static bool lacks_ready_follower(const struct lease_warning_facts *f)
{
    bool has_leader = false;

    if (f->failover_ms == 0 || rows_lease_is_barred(f->context.row) || f->context.freshness.stale_ms > 0)
        return false;
    for (const struct rows_member *m = f->members; m < f->members + f->member_count; m++) {
        if (m->pace == ROWS_PACE_UNKNOWN) /* it may be ready */
            return false;
        if (member_status_can_take_over(&f->context, m, f->hold_until ? UINT64_MAX : f->failover_ms))
            return false;
        has_leader = has_leader || member_status_state_char(&f->context, m) == 'l';
    }
    return has_leader;
}

void lease_warnings_add_failover(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    static const char code[] = "no-failover";
    const struct rows_member *best = find_best_follower(f);
    const char *leader = f->context.row->holder;

    if (!lacks_ready_follower(f))
        return;
    if (!best)
        add(list, code, LEASE_WARNING_WARN,
            "start the sidecar of another member, or add one: galera-lease enable",
            "no other member could lead if %s failed: none is seen", leader);
    else if (!best->has_takeover)
        add(list, code, LEASE_WARNING_WARN, FORMAT(160, "run galera-lease status on %s", best->member.name),
            "no other member could lead if %s failed. %s: %s", leader, best->member.name,
            member_status_why_not(&f->context, best));
    else
        add(list, code, LEASE_WARNING_WARN,
            best->member.priority == 0
                ? FORMAT(160, "wait, or end its back-off: galera-lease switchover --to %s", best->member.name)
                : FORMAT(160, "run galera-lease status on %s", best->member.name),
            "no other member is sure to take over from %s within %.1f s: %s needs up to %.1f s", leader,
            (double)f->failover_ms / 1e3, best->member.name, (double)best->takeover_ms / 1e3);
}

/* In a write stall no push can end, and the stall has its own warning. */
static void warn_of_unstored_files(const struct lease_warning_facts *f, const struct files_member *m,
                                   struct lease_warnings *list)
{
    char age[FORMAT_AGE_SIZE];

    if (!m->problem[0] && (m->unstored_ms < FILES_SUMMARY_LATE_MS || f->context.freshness.stale_ms > 0))
        return;
    add(list, "files-unstored", LEASE_WARNING_WARN,
        m->remedy[0]
            ? m->remedy
            : FORMAT(192,
                     "run galera-lease files on %s. A start stores nothing until its controller is healthy",
                     m->name),
        "%s has not stored its changed files for %s: a leader on another host would lack them%s%s", m->name,
        format_age(m->unstored_ms, age), m->problem[0] ? ". Cause: " : "", m->problem);
}

void lease_warnings_add_files(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    if (!f->files || f->files->mode == FILES_UNKNOWN)
        return;
    const struct files_member *unstored = files_summary_unstored(f->files, f->context.row);

    if (unstored)
        warn_of_unstored_files(f, unstored, list);
    else if (f->files->mode == FILES_UNSEEDED)
        add(list, "files-unseeded", LEASE_WARNING_WARN, FILES_SUMMARY_SEED_ADVICE,
            "the option sync is set, but no host has stored the files yet: no member with it is elected");
    else if (f->files->mode == FILES_OFF)
        add(list, "files-off", LEASE_WARNING_WARN, "remove the option sync, or " FILES_SUMMARY_SEED_ADVICE,
            "the option sync is set, but syncing is turned off: each member leads with its own files");
}

static void warn_of_crash_loop(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    char text[CRASH_LOOP_TEXT_SIZE], advice[CRASH_LOOP_TEXT_SIZE];

    if (!f->crash_loop || !crash_loop_active(f->crash_loop))
        return;
    crash_loop_describe(f->crash_loop, text, sizeof text);
    add(list, "crash-loop", LEASE_WARNING_WARN, crash_loop_advice(f->files, advice), "%s", text);
}

static void warn_of_hold(const struct lease_warning_facts *f, struct lease_warnings *list)
{
    if (f->hold_until)
        add(list, "hold", LEASE_WARNING_NOTE,
            "there is no failover during a hold. To end it early: galera-lease unhold",
            "Held until %s (UTC)%s%s", f->hold_until, f->hold_reason[0] ? ", " : "", f->hold_reason);
}

void lease_warnings_collect(const struct lease_warning_facts *facts, struct lease_warnings *ret)
{
    ret->count = 0;
    warn_of_stall(facts, ret);
    warn_of_stop(facts, ret);
    warn_of_retirement(facts, ret);
    warn_of_missing_leader(facts, ret);
    lease_warnings_add_failover(facts, ret);
    lease_warnings_add_files(facts, ret);
    warn_of_crash_loop(facts, ret);
    warn_of_hold(facts, ret);
}

const char *lease_warning_level_name(enum lease_warning_level level)
{
    static const char *const names[] = {"NOTE", "WARN", "FAIL"};

    return names[level];
}
