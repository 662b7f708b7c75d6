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

/* ---- the forced stop (R33) ---- */

/* These need SCHEMA_REVISION_FOR_FENCES. The lease, the member, and the drill's id or the hooks' digest. */
#define DRILL_FORCE_STOP_SQL   "CALL galera_lease.drill_force_stop('%s', '%s', %" PRIu64 ")"
#define DRILL_RECORD_FENCE_SQL "CALL galera_lease.drill_record_fence('%s', '%s', %" PRIu32 ")"
#define DRILL_UNPROVEN_FENCES_SQL                                                                            \
    "SELECT m.name FROM galera_lease.member m LEFT JOIN galera_lease.member_detail d "                       \
    "ON d.lease = m.lease AND d.member = m.name WHERE m.lease = '%s' AND m.reason_code <> 'never-leads' "    \
    "AND IF(m.name = '%s', NOT (d.proven_fence <=> %" PRIu32                                                 \
    "), COALESCE(d.proven_fence, 0) = 0) ORDER BY m.name"

#define DRILL_ANSWER_PREFIX "done: forced-stop="

/* The answers of the last day, the newest first; empty: it is under way. Works on each schema. */
#define DRILL_ANSWERS_SQL                                                                                    \
    "SELECT outcome FROM galera_lease.request WHERE lease = '%s' "                                           \
    "AND asked_at > UTC_TIMESTAMP() - INTERVAL 1 DAY AND " ACTION_IS_RESTART_SQL " AND target <> '' "        \
    "AND (outcome = '' OR outcome LIKE '" DRILL_ANSWER_PREFIX "%%') ORDER BY epoch DESC LIMIT 8"

enum drill_verdict {
    VERDICT_NONE, /* the outcome does not tell of a forced stop */
    VERDICT_PASSED,
    VERDICT_FENCE_SLOW,
    VERDICT_FENCE_BROKEN,
    VERDICT_CHECK_SLOW,
    VERDICT_CHECK_FAILED,
    VERDICT_RUNNING,
    VERDICT_LEFTOVER,
    VERDICT_LATE,
    VERDICTS
};

/* What a member says of its forced stop, as the outcome of that request. */
struct drill_answer {
    enum drill_verdict verdict;
    uint64_t snapshot;            /* whole, and stored just before; 0: no files are synced */
    uint32_t hooks;               /* config_fence_digest() */
    char text[ROWS_TEXT_MAX + 1]; /* times and exit codes, for operators */
};

const char *drill_verdict_code(enum drill_verdict verdict);
void drill_answer_encode(const struct drill_answer *answer, char ret[ROWS_TEXT_MAX + 1]);
struct drill_answer drill_answer_decode(const char *outcome);
