/* Builds the reason and the remedy for each status of the core. */
#include "daemon/status/why_not.h"

#include <stdio.h>
#include <string.h>

#include "controller/proc/pidref.h"
#include "daemon/address/tracking.h"
#include "daemon/controller/escapes.h"
#include "daemon/controller/guardian.h"
#include "daemon/controller/hooks.h"
#include "daemon/controller/packages.h"
#include "daemon/controller/starts.h"
#include "daemon/members.h"
#include "daemon/status/errors.h"
#include "daemon/status/stall_status.h"
#include "daemon/web/monitors.h"
#include "database/facts/sync_summary.h"
#include "database/link/remedy.h"
#include "report/stop_text.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define TTL_MAX_MS 3600000 /* the longest configurable ttl; a free row with more was edited by hand */

#define SET_REASON(w, ...) format_text((w)->text, sizeof(w)->text, __VA_ARGS__)
#define ADD_REASON(w, ...) strbuf_append_or_cut((w)->text, sizeof(w)->text, __VA_ARGS__)

static void set_remedy(struct problem *w, const char *remedy)
{
    if (remedy)
        utf8_copy(w->remedy, sizeof w->remedy, remedy);
}

static void drop_full_stop(struct problem *w)
{
    w->text[strlen(w->text) - 1] = '\0';
}

/* ---------------------------------------------------------------- each status */

static void explain_leader(const struct why_not_sources *src, struct problem *w)
{
    if (src->ctx->lease->tracked_down) {
        w->code = ROWS_REASON_TRACKED_DOWN;
        SET_REASON(w, "It leads, but %s.", tracking_problem(src->uses.tracking)->text);
    } else if (lease_controller_starting(src->ctx->lease)) {
        w->code = ROWS_REASON_STARTING;
    } else if (starts_is_unproven(src->uses.starts)) {
        w->code = ROWS_REASON_UNPROVEN;
    }
}

/* The lease row is unchanged, but the holder has given another sign of life. */
static bool holder_seen_recently(const struct why_not_sources *src)
{
    const struct lease *l = src->ctx->lease;
    uint64_t seen_ns = stall_status_holder_seen_ns(src->uses.stall_status);

    return lease_stalled(l) || (seen_ns > l->watch.since_slow_ns &&
                                l->now.slow_ns - seen_ns <= 2 * lease_timing_heartbeat_ns(&l->config.timing));
}

static void explain_held(const struct why_not_sources *src, struct problem *w)
{
    uint64_t unchanged_ns, left_ns;

    if (lease_waits_for_holder(src->ctx->lease, &unchanged_ns, &left_ns) && !holder_seen_recently(src)) {
        w->code = ROWS_REASON_WAITS;
        drop_full_stop(w);
        ADD_REASON(w, ", silent for %.1f s; it may be taken in %.1f s.",
                   (double)unchanged_ns / LEASE_NS_PER_S, (double)left_ns / LEASE_NS_PER_S);
    } else if (lease_must_watch_free_row(src->ctx->lease)) {
        w->code = ROWS_REASON_WATCHES;
    }
}

/*
 * The database may have lost commits, so this member waits before it takes a free lease (R4.3). After a hold,
 * that wait is as long as the hold, so add the time left.
 */
static void explain_watch(const struct why_not_sources *src, struct problem *w)
{
    uint64_t unchanged_ns, left_ns;

    lease_waits_for_holder(src->ctx->lease, &unchanged_ns, &left_ns);
    ADD_REASON(w, " It may be taken in %.1f s.", (double)left_ns / LEASE_NS_PER_S);
}

static void explain_unread(const struct why_not_sources *src, struct problem *w)
{
    set_remedy(w, errors_database_remedy(src->uses.errors));
    if (!errors_last(src->uses.errors)[0])
        return;
    drop_full_stop(w);
    ADD_REASON(w, ": %s", errors_last(src->uses.errors));
}

/* A member claims only after it has read the other members (R10). A missing grant can prevent that for good.
 */
static void explain_unknown_name(const struct why_not_sources *src, struct problem *w)
{
    if (!members_read_has_failed(src->uses.members))
        return;
    SET_REASON(w, "It has not been able to read the members from the database.");
    explain_unread(src, w);
}

static void explain_backoff(const struct why_not_sources *src, struct problem *w)
{
    const struct health_answer *health = monitors_last_health(src->uses.monitors);

    if (src->ctx->lease->reason == LEASE_REASON_STEP_DOWN ||
        src->ctx->lease->reason == LEASE_REASON_SWITCHOVER) {
        SET_REASON(w, "It has handed the lease over.");
        return;
    }
    ADD_REASON(w, " That ends in %.1f s, or with a switchover to it.",
               (double)lease_backoff_left_ns(src->ctx->lease) / LEASE_NS_PER_S);
    if (health->epoch != 0 && !health->ok)
        ADD_REASON(w, " health_url said last: %s", health->text);
}

static void explain_retired(const struct why_not_sources *src, struct problem *w)
{
    stop_text_retired_remedy(&src->ctx->lease->row, w->remedy, sizeof w->remedy);
}

static void explain_condition(const struct problem *c, struct problem *w)
{
    condition_sentence(c, w->text, sizeof w->text);
    set_remedy(w, c->remedy);
    if (condition_has_effect(c, EFFECT_START_PROBLEM))
        w->code = ROWS_REASON_CANNOT_START;
    else if (c->code == CONDITION_FILES)
        w->code = ROWS_REASON_SYNC_BLOCKED;
    else if (c->code == CONDITION_OTHER_LEASE)
        w->code = ROWS_REASON_OTHER_LEASE;
}

/* A status without an entry in this table gets only the sentence from lease_status_text(). */
static const struct {
    enum rows_reason code;
    void (*explain)(const struct why_not_sources *src, struct problem *why);
    const char *remedy;
    unsigned effect;      /* the first condition with this effect is the reason */
    bool beats_endpoints; /* keep this reason even if no endpoint is usable */
} statuses[LEASE_STATUSES] = {
    [LEASE_STATUS_LEADER] = {ROWS_REASON_LEADS, explain_leader, .beats_endpoints = true},
    [LEASE_STATUS_HELD] = {ROWS_REASON_HELD, explain_held, .beats_endpoints = true},
    [LEASE_STATUS_CANNOT_CLAIM] = {ROWS_REASON_CANNOT_CLAIM, .effect = EFFECT_RANKS_LAST,
                                   .beats_endpoints = true},
    [LEASE_STATUS_ACQUIRING] = {.effect = EFFECT_RANKS_LAST},
    [LEASE_STATUS_UNFIT] = {.effect = EFFECT_UNFIT},
    [LEASE_STATUS_PRIORITY_ZERO] = {ROWS_REASON_NEVER_LEADS},
    [LEASE_STATUS_BACKOFF] = {ROWS_REASON_BACKOFF, explain_backoff},
    [LEASE_STATUS_MAY_LACK_COMMITS] = {.explain = explain_watch},
    [LEASE_STATUS_ROW_UNREAD] = {.explain = explain_unread},
    [LEASE_STATUS_DATABASE_SILENT] = {.explain = explain_unread},
    [LEASE_STATUS_NAME_UNKNOWN] = {.explain = explain_unknown_name},
    [LEASE_STATUS_NO_ROW] = {.remedy = "run {init}; after a restore, with --restored"},
    [LEASE_STATUS_PULSE_UNREADABLE] = {.remedy = "run {init}"},
    [LEASE_STATUS_NO_SYNC] = {ROWS_REASON_NO_SYNC, .remedy = SYNC_SUMMARY_JOIN_REMEDY},
    [LEASE_STATUS_STOPPED] = {.remedy = STOP_TEXT_START_REMEDY},
    [LEASE_STATUS_RETIRED] = {.explain = explain_retired},
};

/* ---------------------------------------------------------------- in any status */

/*
 * Says why the controller's stop is not confirmed, from the hooks that the sidecar has run. The guardian runs
 * hooks too, but their results are only in its log.
 */
static void explain_failed_stop(const struct why_not_sources *src, struct problem *w)
{
    if (src->ctx->lease->role == LEASE_FENCED)
        SET_REASON(w, "It is stopping its controller by force.");
    if (escapes_notice(src->uses.escapes)[0])
        ADD_REASON(w, " That is not confirmed: %s.", escapes_notice(src->uses.escapes));
    else if (hooks_bad_check_code(src->uses.hooks) != 0)
        ADD_REASON(
            w, " The check hook does not confirm it: exit code %d. Expected is " CHECK_EXIT_CODES_TEXT ".",
            hooks_bad_check_code(src->uses.hooks));
    else if (starts_stop_failure(src->uses.starts)[0])
        ADD_REASON(w, " That is not confirmed: %s.", starts_stop_failure(src->uses.starts));
    else if (guardian_predecessor(src->uses.guardian) != 0)
        ADD_REASON(w, " The guardian of the previous sidecar has not confirmed the stop.");
    else
        ADD_REASON(w, " It waits until the check hook reports the stop%s.",
                   src->ctx->config->extra_hooks[0] ? ", and each extra hook succeeds" : "");
    if (hooks_bad_check_code(src->uses.hooks) != 0)
        set_remedy(w, advise("run the check hook by hand ({check --hooks}), and fix what it reports"));
    if (guardian_predecessor(src->uses.guardian) != 0)
        format_text(w->remedy, sizeof w->remedy,
                    "stop the controller by hand. The previous guardian still uses the old configuration. If "
                    "you have corrected that, let this sidecar fence: kill -KILL %d",
                    (int)pidref_pid(guardian_predecessor(src->uses.guardian)));
}

/*
 * Has the lease row been unchanged for our ttl, while we must still wait much longer to take it? A hold or a
 * manual edit leaves such a long ttl in the row.
 */
static bool is_waiting_for_long_ttl(const struct lease *l)
{
    uint64_t ttl_ns = l->config.timing.ttl_ns, unchanged_ns, left_ns;
    bool edited = l->role == LEASE_FOLLOWER && l->watch.may_lack_commits && l->row.ttl_ms > TTL_MAX_MS;
    bool waits = lease_waits_for_holder(l, &unchanged_ns, &left_ns) || edited;

    return waits && unchanged_ns > ttl_ns && left_ns > 2 * ttl_ns;
}

/* Each later case below replaces the reason or remedy of an earlier case. */
struct problem why_not_explain(const struct why_not_sources *src)
{
    const struct lease *l = src->ctx->lease;
    enum lease_status status = lease_status(l);
    const struct problem *condition = conditions_first(&src->ctx->conditions, statuses[status].effect);
    const char *unusable = statuses[status].beats_endpoints ? NULL : client_unusable_reason(src->ctx->client);
    struct problem w = {.code = statuses[status].code};

    SET_REASON(&w, "%s", lease_status_text(status));
    if (statuses[status].remedy)
        set_remedy(&w, advise(statuses[status].remedy));
    if (statuses[status].explain)
        statuses[status].explain(src, &w);
    if (condition)
        explain_condition(condition, &w);
    if (!w.remedy[0] && is_waiting_for_long_ttl(l))
        set_remedy(&w, advise("wait; or " REMEDY_RELEASE));
    /* The last row that this member has read says nothing now. The report has the remedy. */
    if (errors_load_code(src->uses.errors) != 0 && l->role == LEASE_FOLLOWER)
        w = (struct problem){.text = "The load of a dump has closed the lease."};
    if (lease_awaits_package(l)) {
        w.code = packages_wait_is_overdue(src->uses.packages) ? ROWS_REASON_UPGRADE_OVERDUE
                                                              : ROWS_REASON_UPGRADING;
        SET_REASON(&w, "The controller was stopped while a package manager runs, and waits for it.");
    } else if (l->stop.phase == LEASE_STOP_FENCE && status != LEASE_STATUS_LEADER) {
        w.code = ROWS_REASON_UNSTOPPED;
        explain_failed_stop(src, &w);
    } else if (unusable) {
        w.code = ROWS_REASON_OTHER;
    }
    if (unusable) {
        SET_REASON(&w, "%s", unusable);
        set_remedy(&w, client_unusable_remedy(src->ctx->client));
    }
    utf8_sanitise(w.text); /* a character may have been cut */
    return w;
}
