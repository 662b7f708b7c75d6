#pragma once
/*
 * Reads the input of db/report. All reads are plain, so they answer during a write stall.
 * Their results count only if blocking_failed_read() has no error afterwards.
 */
#include "database/blocking/blocking.h"
#include "database/facts/freshness.h"
#include "database/facts/selftest_record.h"
#include "database/facts/sync_summary.h"

/* The mode stays unknown if the schema is too old, or if the database does not answer. */
void sync_summary_read(struct blocking *db, const char *lease, struct sync_summary *ret);

/* Works with every schema revision. A query that fails gives no evidence. */
struct freshness freshness_read(struct blocking *db, const char *lease, const struct lease_row *row,
                                uint64_t ttl_ms);

/*
 * Waits until each member has sent a heartbeat or missed two, at most for @limit_ns. False: it did not wait.
 * That is normal on a host with a sidecar, whose observations of the heartbeats are used (sightings.h).
 */
bool freshness_watch(struct blocking *db, const char *lease, uint64_t limit_ns);

/* freshness_read() with freshness_watch(). Reads @row again after a wait. */
struct freshness freshness_read_watched(struct blocking *db, const char *lease, struct lease_row *row,
                                        uint64_t ttl_ms, uint64_t limit_ns);

/* A missing table counts as empty. */
void selftest_record_read(struct blocking *db, struct selftest_record *ret);
