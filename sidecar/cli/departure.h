#pragma once
/* What `disable` does with the controller's units. Pure. */
#include "cli/membership.h"

struct departure_facts {
    const char *member;
    bool has_units;
    bool enabled;  /* the sidecar's service is enabled, or runs */
    bool gated;    /* a unit has the drop-in of enable */
    bool blocked;  /* an earlier disable has written its drop-in */
    bool detached; /* an earlier disable has retired the lease, and did not finish */
    bool leads;    /* the local sidecar holds the lease */
    bool may_lead; /* its priority is not 0, and the units are installed */
    bool db_read;  /* the database has answered; else @lease is zero */
    struct membership lease;
    enum liveness successors;
};

enum departure {
    DEPARTURE_UNDECIDED, /* undecided: watch the successors, and decide again */
    DEPARTURE_NONE,      /* the lease does not control the units: leave them as they are */
    DEPARTURE_LAST,      /* retire the lease, and keep the units running */
    /* The others stop and block the units. */
    DEPARTURE_ALREADY_BLOCKED, /* by an earlier disable */
    DEPARTURE_SUCCESSOR,
    DEPARTURE_STOPPED,
    DEPARTURE_RETIRED,     /* by another member */
    DEPARTURE_CANNOT_LEAD, /* this host cannot run the controller */
    DEPARTURE_UNKNOWN,     /* another member may lead */
};

enum departure departure_decide(const struct departure_facts *facts);
