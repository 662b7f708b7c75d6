#pragma once
/* What enable and disable need from the database: the state of the lease, and which members are alive. */
#include "cli/session.h"

struct membership {
    bool exists; /* the lease row; the other fields are zero without it */
    bool held, stopped, retired;
    char holder[LEASE_NAME_MAX + 1], retired_by[LEASE_NAME_MAX + 1];
    bool has_other_members; /* another member is listed, and has not ended */
    bool self_unelectable;  /* this member runs, and says that it cannot lead */
};

/* CLI_OK, or an exit code after a line on stderr. */
int membership_read(struct session *session, struct membership *ret);

bool membership_other_holds(const struct membership *lease, const struct config *config);
bool membership_retired_here(const struct membership *lease, const struct config *config);

enum liveness { LIVENESS_UNWATCHED, LIVENESS_ALIVE, LIVENESS_NONE_ALIVE, LIVENESS_UNKNOWN };

/*
 * A member is alive if its heartbeat changes while we watch, so no wall clock decides. That takes a second or
 * two, and about a ttl for a silent member. LIVENESS_UNKNOWN: the database does not answer, or writes stall.
 * @silent keeps the rows that an earlier watch has found silent.
 */
enum liveness membership_watch_successors(struct session *session, struct member_rows *silent);

/* The same for a sidecar that has this member's name. */
enum liveness membership_watch_own_name(struct session *session);

/*
 * R4: a free row may hide a holder whose commits were lost. LIVENESS_NONE_ALIVE: it has stayed free and
 * unchanged for a whole ttl. LIVENESS_ALIVE: a member has taken it. @watched keeps the version that has
 * passed.
 */
enum liveness membership_watch_free_row(struct session *session, struct lease_version *watched);

/* These connect as the sidecar does. CLI_OK, or an exit code after a line on stderr. */

/* @ret_retired is false if the lease is stopped, or another member has taken or retired it. */
int membership_retire(struct session *session, bool *ret_retired);

/* @for_all false: only this member may claim the lease, and its claim ends the retirement. */
int membership_revive(struct session *session, bool for_all);
