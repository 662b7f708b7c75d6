#pragma once
/*
 * Decides whether a node's rows are current. While writes are stalled, and on a node that is behind, even
 * live members have old heartbeats. The result is used for display and to refuse commands, never for the
 * lease's expiry. The view stalled_leases does the same in SQL.
 *
 * Pure. Thread: any.
 */
#include "database/sql/rows.h"

#define FRESHNESS_NEVER     UINT64_MAX
#define FRESHNESS_TEXT_SIZE 256
#define FRESHNESS_REMEDY                                                                                     \
    "if this is not planned, run SHOW PROCESSLIST on every node: look for a schema change, a large "         \
    "transaction, a backup or a state transfer. A full disk also stalls writes"

/* Evidence that the holder is alive, apart from its heartbeat. */
enum holder_evidence {
    EVIDENCE_NONE,
    EVIDENCE_RENEWAL, /* it has just renewed */
    EVIDENCE_LOCAL,   /* it runs on this host, and reports that it leads */
    EVIDENCE_PULSE,   /* its renewals hang, but it pulses (R15) */
};

struct freshness {
    uint64_t stale_ms; /* for how long writes have not arrived; 0: the rows are current */
    enum holder_evidence evidence;
};

/* How old the last renewal, the newest heartbeat and the last pulse are on one node, or FRESHNESS_NEVER. */
struct freshness_ages {
    uint64_t renewal_ms, heartbeat_ms, pulse_ms;
};

/* One sample of a node's replication state. */
struct backlog {
    uint64_t committed; /* wsrep_last_committed */
    uint64_t waiting;   /* write sets and statements that wait; flow control counts as one */
};

/* Is the node blocked or far behind? A busy node has a short queue too, but it commits. */
bool freshness_backlog_persists(struct backlog first, struct backlog second);

/*
 * Decides from @ages whether the rows are current. @ttl_ms: the configured ttl; 0: unknown. @blocked: the
 * result of freshness_backlog_persists().
 */
struct freshness freshness_classify(const struct lease_row *row, uint64_t ttl_ms, struct freshness_ages ages,
                                    bool blocked);

/* The rows are old, and nothing else shows who leads. */
bool freshness_leader_unknown(const struct freshness *freshness);

/* "writes are stalled; h1 keeps leading"; "" if the rows are current. Returns @buf. */
const char *freshness_describe(const struct freshness *freshness, const struct lease_row *row, char *buf,
                               size_t size);
