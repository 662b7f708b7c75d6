#pragma once
/*
 * The statements of `galera-lease drill`. Pure. Thread: any.
 *
 * In a *forced stop*, a drill has the controller killed, to test the fence hook.
 */
#include <inttypes.h>

#include "database/sql/request_outcome.h"
#include "database/sql/rows.h"

/* SWITCHOVER takes lease, member, drill id. PROGRESS takes lease, drill id, last epoch, seconds. */
#define DRILL_SWITCHOVER_SQL "CALL galera_lease.drill_switchover('%s', '%s', %" PRIu64 ")"
#define DRILL_PROGRESS_SQL   "CALL galera_lease.drill_progress('%s', %" PRIu64 ", %" PRIu64 ", %u)"

/* What has happened since a drill began. */
struct drill_facts {
    bool hold;
    bool busy;                            /* a request that is not this drill's is open */
    bool other_drill;                     /* another drill is running */
    uint64_t moves;                       /* handovers by an operator, `galera-lease stop` or another drill */
    uint64_t restarts;                    /* restarts that are not this drill's, and failbacks */
    uint64_t requests;                    /* requests that this drill has filed */
    uint64_t request_epoch;               /* the epoch of this drill's last request; 0: none */
    struct request_outcome outcome;       /* of that request */
    char sync_problem[ROWS_TEXT_MAX + 1]; /* the holder's problem with file sync; empty: none */
};

/*
 * The columns of drill_failures_statement(): it lists the controller's unplanned stops. Crashes are sorted
 * first, because their reason is more informative.
 */
enum { DRILL_FAILURE_MEMBER, DRILL_FAILURE_REASON };

/* Both return the length, or -E2BIG / -EINVAL. @epoch: the epoch in which the drill began. */
int drill_facts_statement(char *buffer, size_t size, const char *lease, uint64_t id, uint64_t epoch);
int drill_failures_statement(char *buffer, size_t size, const char *lease, uint64_t epoch);

bool drill_facts_decode(const struct table *table, struct drill_facts *ret);

/* ---- the forced stop (R33) ---- */

/* Arguments: lease, member, and the drill id (FORCE_STOP) or the hash drill_answer.hooks (the other two). */
#define DRILL_FORCE_STOP_SQL   "CALL galera_lease.drill_force_stop('%s', '%s', %" PRIu64 ")"
#define DRILL_RECORD_FENCE_SQL "CALL galera_lease.drill_record_fence('%s', '%s', %" PRIu32 ")"
#define DRILL_UNPROVEN_FENCES_SQL                                                                            \
    "SELECT m.name FROM galera_lease.member m LEFT JOIN galera_lease.member_detail d "                       \
    "ON d.lease = m.lease AND d.member = m.name WHERE m.lease = '%s' AND m.reason_code <> 'never-leads' "    \
    "AND IF(m.name = '%s', NOT (d.proven_fence <=> %" PRIu32                                                 \
    "), COALESCE(d.proven_fence, 0) = 0) ORDER BY m.name"

#define DRILL_ANSWER_PREFIX "done: forced-stop="

/* The outcomes of the last day's forced stops, newest first; empty: under way. */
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
    uint64_t snapshot;            /* the whole file snapshot stored just before the stop; 0: no file sync */
    uint32_t hooks;               /* a hash of the member's check hook, fence hook and kill_budget */
    char text[ROWS_TEXT_MAX + 1]; /* times and exit codes, for operators */
};

const char *drill_verdict_code(enum drill_verdict verdict);
void drill_answer_encode(const struct drill_answer *answer, char ret[ROWS_TEXT_MAX + 1]);
struct drill_answer drill_answer_decode(const char *outcome);
