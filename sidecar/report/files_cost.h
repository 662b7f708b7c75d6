#pragma once
/* What a failover would lose of the synced files, what they cost, and how near their limits are. Pure. */
#include "db/report/files_summary.h"
#include "report/findings.h"

#define FILES_COST_WARN_PERCENT 80

enum files_limit {
    FILES_LIMIT_BYTES,
    FILES_LIMIT_FILES,
    FILES_LIMIT_DIRECTORIES,
    FILES_LIMIT_RATE,
    FILES_LIMIT_TABLES,
    FILES_LIMITS
};

const char *files_limit_name(enum files_limit limit);

/* False: it is not known. */
bool files_limit_percent(const struct files_summary *summary, enum files_limit limit, uint64_t *ret);

/* A failover would now lose the changes of at most this time. @stall_ms: the length of a write stall. */
uint64_t files_cost_loss_ms(const struct files_summary *summary, const struct lease_row *row,
                            uint64_t stall_ms);

/* "a failover now loses no known change; 1.2 MB a day go to the database". Returns @ret. */
const char *files_cost_describe(const struct files_summary *summary, const struct lease_row *row,
                                uint64_t stall_ms, char ret[FILES_SUMMARY_TEXT_SIZE]);

/* The rule: a warning for each limit that is near. */
void files_cost_check_limits(const struct files_summary *summary, struct lease_report *report);
