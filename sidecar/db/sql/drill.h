#pragma once
/* The statements of `galera-lease drill`. They need SCHEMA_REVISION_FOR_DRILL. Pure. Thread: any. */
#include <inttypes.h>

#include "db/sql/rows.h"

/* Formats. The lease, the member and the drill's id; the lease, that id, the last epoch, and seconds. */
#define DRILL_SWITCHOVER_SQL "CALL galera_lease.drill_switchover('%s', '%s', %" PRIu64 ")"
#define DRILL_PROGRESS_SQL   "CALL galera_lease.drill_progress('%s', %" PRIu64 ", %" PRIu64 ", %u)"

/* What has happened since a drill began. */
struct drill_facts {
    bool hold;
    bool busy;                            /* a request that is not this drill's is open */
    bool other_drill;                     /* one is running */
    uint64_t moves;                       /* by an operator, a stop or another drill */
    uint64_t restarts;                    /* by an operator; also failbacks */
    uint64_t requests;                    /* of this drill */
    uint64_t request_epoch;               /* of the last of those; 0: none */
    char outcome[ROWS_TEXT_MAX + 1];      /* of the same; empty: it is open */
    char sync_problem[ROWS_TEXT_MAX + 1]; /* of the holder; empty: none */
};

/* The columns of drill_failures_statement(): the unplanned stops. A crash comes first: it says more. */
enum { DRILL_FAILURE_MEMBER, DRILL_FAILURE_REASON };

/* As the functions of statement.h. @epoch: the one in which the drill began. */
int drill_facts_statement(char *buffer, size_t size, const char *lease, uint64_t id, uint64_t epoch);
int drill_failures_statement(char *buffer, size_t size, const char *lease, uint64_t epoch);

bool drill_facts_decode(const struct table *table, struct drill_facts *ret);
