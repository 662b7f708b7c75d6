#pragma once
/* What a failover would lose of the synced files, what they cost, and how near their limits are. Pure. */
#include "database/facts/sync_summary.h"
#include "report/findings.h"

#define SYNC_COST_WARN_PERCENT 80

enum sync_limit {
    SYNC_LIMIT_BYTES,
    SYNC_LIMIT_FILES,
    SYNC_LIMIT_DIRECTORIES,
    SYNC_LIMIT_RATE,
    SYNC_LIMIT_TABLES,
    SYNC_LIMITS
};

const char *sync_limit_name(enum sync_limit limit);

/* Stores in @ret how much of @limit is used, in percent. Returns false if that is not known. */
bool sync_limit_percent(const struct sync_summary *summary, enum sync_limit limit, uint64_t *ret);

/* A failover would now lose the changes of at most this time. @stall_ms: the length of a write stall. */
uint64_t sync_cost_loss_ms(const struct sync_summary *summary, const struct lease_row *row,
                           uint64_t stall_ms);

/* "a failover now loses no known change; 1.2 MB a day go to the database". Returns @ret. */
const char *sync_cost_describe(const struct sync_summary *summary, const struct lease_row *row,
                               uint64_t stall_ms, char ret[SYNC_SUMMARY_TEXT_SIZE]);

/* Adds a warning to @report for each limit that is used to SYNC_COST_WARN_PERCENT or more. */
void sync_cost_add_findings(const struct sync_summary *summary, struct lease_report *report);
