#include "cli/departure.h"

#include <string.h>

enum departure departure_decide(const struct departure_facts *f)
{
    const struct membership *lease = &f->lease;
    bool holder_is_us = strcmp(lease->holder, f->member) == 0;

    if (!f->has_units)
        return DEPARTURE_NONE;
    if (f->blocked)
        return DEPARTURE_ALREADY_BLOCKED;
    if (!f->enabled && !f->gated && !f->detached)
        return lease->held && !holder_is_us ? DEPARTURE_SUCCESSOR : DEPARTURE_NONE;
    if (!f->db_read && f->detached)
        return DEPARTURE_LAST;
    if (!lease->exists)
        return DEPARTURE_UNKNOWN;
    if (lease->stopped)
        return DEPARTURE_STOPPED;
    if (lease->retired)
        return strcmp(lease->retired_by, f->member) == 0 ? DEPARTURE_LAST : DEPARTURE_RETIRED;
    if (lease->held && !holder_is_us)
        return DEPARTURE_SUCCESSOR;
    if (lease->held && !f->leads) /* a sidecar on another host may have our name */
        return DEPARTURE_UNKNOWN;
    if (!f->leads && (!f->may_lead || lease->unelectable))
        return DEPARTURE_CANNOT_LEAD;
    switch (f->successors) {
    case LIVENESS_UNWATCHED: return DEPARTURE_UNDECIDED;
    case LIVENESS_ALIVE: return DEPARTURE_SUCCESSOR;
    case LIVENESS_NONE: return DEPARTURE_LAST;
    case LIVENESS_UNKNOWN: break;
    }
    return DEPARTURE_UNKNOWN;
}
