#pragma once
/*
 * Reads the facts for the report on a lease (sidecar/report). No read waits for the cluster, so all of them
 * answer during a write stall. Their results are valid only if blocking_has_failed() is false
 * afterwards.
 */
#include "database/blocking/blocking.h"
#include "database/facts/freshness.h"
#include "database/facts/selftest_record.h"
#include "database/facts/sync_summary.h"

/* Reads the state of file sync. ret->mode is SYNC_MODE_UNKNOWN if a read is denied, or fails. */
void sync_summary_read(struct blocking *db, const char *lease, struct sync_summary *ret);

/* Finds out whether this node's rows are current. */
struct freshness freshness_read(struct blocking *db, const char *lease, const struct lease_row *row,
                                uint64_t ttl_ms);

/*
 * Waits until each member of the followed leases has sent a heartbeat or missed two, at most for @limit_ns.
 * A batch waits only once. False: it did not wait. That is normal on a host with a sidecar, because the
 * sidecar has already recorded when each heartbeat changed.
 */
bool freshness_watch(struct blocking *db, uint64_t limit_ns);

/*
 * Like freshness_read(), but waits for heartbeats if needed (freshness_watch()), and then reads @row again.
 */
struct freshness freshness_read_watched(struct blocking *db, const char *lease, struct lease_row *row,
                                        uint64_t ttl_ms, uint64_t limit_ns);

/* Reads the stored results of `galera-lease selftest`. Without their table, the verdict is "not run". */
void selftest_record_read(struct blocking *db, struct selftest_record *ret);
