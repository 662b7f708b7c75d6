#include "report/view.h"

#include <stdio.h>

#include "util/macro.h"
#include "util/utf8.h"

bool view_is_leader(const struct view *v, const struct view_now *now)
{
    return v->leads && !now->fencing && now->clocks.fast_ns < v->lead_until_fast_ns;
}

/* A leader must stop if the database is silent for longer than this. The host is then unhealthy. */
static uint64_t max_silence_ns(const struct view *v, uint64_t ttl_ns)
{
    return sub_u64(ttl_ns, lease_timing_demote_lead_ns(&v->timing));
}

bool view_is_stale(const struct view *v, const struct view_now *now)
{
    return sub_u64(now->clocks.fast_ns, v->at.fast_ns) > VIEW_STALE_NS;
}

bool view_database_is_silent(const struct view *v, const struct view_now *now)
{
    return v->db_answered_fast_ns == 0 ||
           sub_u64(now->clocks.fast_ns, v->db_answered_fast_ns) > max_silence_ns(v, v->timing.ttl_ns);
}

const struct view_fault *view_fault(const struct view *v, const struct view_now *now)
{
    static const struct view_fault loop = {"loop", "the sidecar's loop hangs"},
                                   guardian = {"guardian", "the guardian is not running"},
                                   database = {"database", "the database does not answer"};

    if (view_is_stale(v, now))
        return &loop;
    if (!v->guardian_up)
        return &guardian;
    return view_database_is_silent(v, now) ? &database : NULL;
}

const char *view_unhealthy_reason(const struct view *v, const struct view_now *now)
{
    const struct view_fault *fault = view_fault(v, now);

    return fault ? fault->text : NULL;
}

bool view_holder_is_silent(const struct view *v, const struct view_now *now)
{
    return sub_u64(now->clocks.slow_ns, v->holder_seen_slow_ns) >= max_silence_ns(v, v->timing.ttl_ns);
}

bool view_other_member_leads(const struct view *v, const struct view_now *now)
{
    return v->row_known && v->row.state == LEASE_ROW_HELD && v->holder_leads &&
           !view_holder_is_silent(v, now);
}

struct freshness view_write_stall(const struct view *v, const struct view_now *now)
{
    static const struct freshness no_stall;

    return view_is_stale(v, now) ? no_stall : v->write_stall;
}

bool view_endpoint_in_use(const struct view *v, size_t index)
{
    const struct client_status *s = &v->details.database;

    return s->connections[CLIENT_LEASE].connected && s->connections[CLIENT_LEASE].endpoint == index;
}

uint64_t view_unstored_ns(const struct view *v, const struct view_now *now)
{
    return sync_unstored_ns(&v->details.sync, now->clocks.boot_ns);
}

uint64_t view_snapshot_age_ns(const struct view *v, const struct view_now *now)
{
    return sub_u64((uint64_t)now->wall_s, v->details.sync.stored_s) * LEASE_NS_PER_S;
}

const struct lease_report *view_report(const struct view *v, const struct view_now *now)
{
    static struct lease_report none; /* not const, so it lies in .bss and does not enlarge the binary */

    return view_is_stale(v, now) ? &none : &v->report;
}

static void fill_own_member(const struct view *v, struct rows_member *m)
{
    const struct view_details *d = &v->details;

    snprintf(m->member.name, sizeof m->member.name, "%s", v->constants.member);
    snprintf(m->role, sizeof m->role, "%s", lease_role_name(v->role));
    snprintf(m->why_not, sizeof m->why_not, "%s", d->starting ? ROWS_STARTING_TEXT : d->why_not.text);
    snprintf(m->sidecar, sizeof m->sidecar, "%s", v->constants.version);
    m->reason = d->why_not.code;
    snprintf(m->detail.conditions, sizeof m->detail.conditions, "%s", d->conditions);
    m->member.epoch_seen = v->epoch_seen;
    m->seen_ms = 0;
    m->pace = ROWS_PACE_BY_AGE;
    m->has_takeover = d->takeover_ns != LEASE_NEVER;
    m->takeover_ms = d->takeover_ns / LEASE_NS_PER_MS;
    /* For a failed start, keep the database's record: only that says whether it was acknowledged. */
    if (d->last_start.result == START_GOOD)
        m->detail.start = d->last_start;
}

struct member_context view_update_members(const struct view *v, const struct view_now *now,
                                          struct rows_member *members, size_t *count)
{
    struct member_context context = {
        .row = &v->row, .ttl_ms = v->timing.ttl_ns / LEASE_NS_PER_MS, .freshness = view_write_stall(v, now)};
    struct rows_member *own = NULL;
    uint64_t newest_ms = UINT64_MAX;

    for (struct rows_member *m = members; m < members + *count; m++) {
        newest_ms = min_u64(newest_ms, m->seen_ms);
        if (strcmp(m->member.name, v->constants.member) == 0)
            own = m;
    }
    if (!own) { /* the table was never read, or this member has only begun */
        own = &members[(*count)++];
        *own = (struct rows_member){};
    }
    /* This member is alive, so a stale row of its own means that the whole table is stale. */
    if (own->pace != ROWS_PACE_UNKNOWN && !rows_member_has_role(own, "ended") &&
        own->seen_ms > rows_silence_ms(context.ttl_ms, &v->row) / 2)
        context.freshness.stale_ms = max_u64(context.freshness.stale_ms, newest_ms);
    fill_own_member(v, own);
    return context;
}

bool view_summarise_sync(const struct view *v, const struct view_now *now, struct sync_summary *files)
{
    const struct sync_status *s = &v->details.sync;
    struct sync_member own = {.unstored = s->unstored_since_ns != 0,
                              .unstored_ms = view_unstored_ns(v, now) / LEASE_NS_PER_MS};

    if (s->state == SYNC_STATE_NONE || s->state == SYNC_STATE_UNKNOWN)
        return false;
    files->member_count = 0;
    files->restore_asked = false;
    files->mode = s->state == SYNC_STATE_OFF         ? SYNC_MODE_OFF
                  : v->row.syncs || s->snapshot != 0 ? SYNC_MODE_ON
                                                     : SYNC_MODE_UNSEEDED;
    files->snapshot = s->snapshot;
    files->proven = s->proven;
    files->age_ms = view_snapshot_age_ns(v, now) / LEASE_NS_PER_MS;
    files->files = s->files;
    files->bytes = s->bytes;
    files->torn = s->torn;
    files->usage = v->details.sync_usage;
    files->busiest[0] = '\0';
    utf8_copy(files->owner, sizeof files->owner, s->owner ? v->constants.member : v->details.unstored.name);
    utf8_copy(own.name, sizeof own.name, v->constants.member);
    utf8_copy(own.problem, sizeof own.problem, s->problem.remedy[0] ? s->problem.text : "");
    utf8_copy(own.remedy, sizeof own.remedy, s->problem.remedy);
    sync_summary_set_member(files, &v->details.unstored);
    sync_summary_set_member(files, &own);
    return true;
}
