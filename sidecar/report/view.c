#include "report/view.h"

#include "util/macro.h"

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
    return sub_u64(now->clocks.slow_ns, v->holder_seen_slow_ns) >= max_silence_ns(v, v->row_ttl_ns);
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
    uint64_t since_ns = v->details.sync.unstored_since_ns;

    return since_ns != 0 ? sub_u64(now->clocks.boot_ns, since_ns) : 0;
}

uint64_t view_snapshot_age_ns(const struct view *v, const struct view_now *now)
{
    return sub_u64((uint64_t)now->wall_s, v->details.sync.stored_s) * LEASE_NS_PER_S;
}
