#pragma once
/* What `disable` does with the controller's units. Pure. */
#include "cli/membership.h"

struct departure_facts {
    const char *member;
    bool has_units;
    bool service_enabled; /* the sidecar's service is enabled, or runs */
    bool units_gated;     /* a unit has the drop-in of enable */
    bool units_blocked;   /* an earlier disable has written its drop-in */
    bool units_detached;  /* an earlier disable has retired the lease, and did not finish */
    bool leads;           /* the local sidecar holds the lease */
    bool may_lead;        /* its priority is not 0, and the units are installed */
    bool db_answered;     /* the database has answered; else @lease is zero */
    struct membership lease;
    enum liveness successors;
    enum liveness forgotten_holder; /* of a free row: see membership_watch_free_row() */
};

enum departure {
    DEPARTURE_UNDECIDED,       /* undecided: watch the successors or the row, and decide again */
    DEPARTURE_NOT_UNDER_LEASE, /* the lease does not control the units: leave them as they are */
    DEPARTURE_LAST_MEMBER,     /* retire the lease, and keep the units running */
    /* The others stop and block the units. */
    DEPARTURE_ALREADY_BLOCKED, /* by an earlier disable */
    DEPARTURE_HAS_SUCCESSOR,
    DEPARTURE_LEASE_STOPPED,
    DEPARTURE_RETIRED_BY_OTHER, /* by another member */
    DEPARTURE_CANNOT_LEAD,      /* this host cannot run the controller */
    DEPARTURE_OTHER_MAY_LEAD,   /* another member may lead */
};

enum departure departure_decide(const struct departure_facts *facts);
