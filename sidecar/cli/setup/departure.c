#include "cli/setup/departure.h"

#include <string.h>

/* The last member starts its units, so it needs the same proof as a claim (R4). */
static enum departure decide_on_free_row(const struct departure_facts *f)
{
    if (f->forgotten_holder == LIVENESS_UNWATCHED)
        return DEPARTURE_UNDECIDED;
    return f->forgotten_holder == LIVENESS_NONE_ALIVE ? DEPARTURE_LAST_MEMBER : DEPARTURE_OTHER_MAY_LEAD;
}

enum departure departure_decide(const struct departure_facts *f)
{
    const struct membership *lease = &f->lease;
    bool holder_is_us = strcmp(lease->holder, f->member) == 0;

    if (!f->has_units)
        return DEPARTURE_NOT_UNDER_LEASE;
    if (f->units_blocked)
        return DEPARTURE_ALREADY_BLOCKED;
    if (!f->service_enabled && !f->units_gated && !f->units_detached)
        return lease->held && !holder_is_us ? DEPARTURE_HAS_SUCCESSOR : DEPARTURE_NOT_UNDER_LEASE;
    if (!f->db_answered && f->units_detached)
        return DEPARTURE_LAST_MEMBER;
    if (!lease->exists)
        return DEPARTURE_OTHER_MAY_LEAD;
    if (lease->stopped)
        return DEPARTURE_LEASE_STOPPED;
    if (lease->retired)
        return strcmp(lease->retired_by, f->member) == 0 ? DEPARTURE_LAST_MEMBER : DEPARTURE_RETIRED_BY_OTHER;
    if (lease->held && !holder_is_us)
        return DEPARTURE_HAS_SUCCESSOR;
    if (lease->held && !f->leads) /* a sidecar on another host may have our name */
        return DEPARTURE_OTHER_MAY_LEAD;
    if (!f->leads && (!f->may_lead || lease->self_unelectable))
        return DEPARTURE_CANNOT_LEAD;
    switch (f->successors) {
    case LIVENESS_UNWATCHED: return DEPARTURE_UNDECIDED;
    case LIVENESS_ALIVE: return DEPARTURE_HAS_SUCCESSOR;
    case LIVENESS_NONE_ALIVE: return lease->held ? DEPARTURE_LAST_MEMBER : decide_on_free_row(f);
    case LIVENESS_UNKNOWN: break;
    }
    return DEPARTURE_OTHER_MAY_LEAD;
}
