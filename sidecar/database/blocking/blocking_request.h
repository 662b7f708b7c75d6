#pragma once
/* Files an operator's request, and follows it. Results and failures are as in blocking.h. */
#include "database/blocking/blocking.h"
#include "database/sql/request_outcome.h"

/* For the rest of this connection, our procedures record the name @login beside the database account. */
[[nodiscard]] int blocking_set_login(struct blocking *db, const char *login);

/* Writes a request (CALL step_down, switchover, hold…). The leader or the database acts on it. */
struct blocking_request_args {
    enum action action;
    const char *lease;
    const char *target; /* for a switchover */
    uint64_t hold_s;    /* for a hold */
    uint64_t epoch;     /* for a release: the epoch of the stopped controller */
    const char *reason; /* for all actions except unhold */
    bool starts;        /* for a hold: also undo `galera-lease stop` */
};

[[nodiscard]] int blocking_submit_request(struct blocking *db, const struct blocking_request_args *args,
                                          uint64_t *ret_request);

/* Did the database refuse a submitted request because the lease is free? */
bool blocking_request_found_no_holder(const struct blocking_error *error);

/* Calls @procedure, which is "stop", "start" or "files_off". @reason may be NULL. */
[[nodiscard]] int blocking_call_on_lease(struct blocking *db, const char *procedure, const char *lease,
                                         const char *reason, uint64_t *ret_changed);

/* Removes a dead member from the list. The database first checks for some seconds that it is dead. */
[[nodiscard]] int blocking_forget_member(struct blocking *db, const char *lease, const char *member,
                                         const char *reason);

/* R41. *@ret_changed is 0 if the member was drained already. */
[[nodiscard]] int blocking_drain(struct blocking *db, const char *lease, const char *member,
                                 const char *reason, uint64_t *ret_changed);

struct request_state {
    bool found;                         /* this node has applied the request */
    char claimed_by[ROWS_WORD_MAX + 1]; /* empty until a member takes it */
    struct request_outcome outcome;
};

[[nodiscard]] int blocking_read_request(struct blocking *db, uint64_t request, struct request_state *ret);

/* Who leads after a step-down or switchover. */
struct blocking_successor {
    char member[LEASE_NAME_MAX + 1]; /* "": there is no leader yet */
    uint64_t from_epoch, epoch;
    bool from_epoch_known; /* also without a leader */
    bool in_history;       /* the history has the old controller's stop and the new one's start */
    bool gap_known;        /* ... and gap_ms is valid */
    uint64_t gap_ms;       /* from stop to start; each host uses its own wall clock */
    uint64_t downtime_ms;  /* the caller may store the result of blocking_read_downtime() here */
};

/* A member counts as the leader as soon as its start script (the promote hook) has ended. */
[[nodiscard]] int blocking_read_successor(struct blocking *db, uint64_t request,
                                          struct blocking_successor *ret);

/*
 * Reads for how long no controller served during @outage; 0: unknown. It measures as the SQL view `handovers`
 * does, but also works for a restart, and across failed starts.
 */
[[nodiscard]] int blocking_read_downtime(struct blocking *db, const char *lease,
                                         const struct rows_outage *outage, uint64_t *ret_ms);
