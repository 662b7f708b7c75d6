#include "database/sql/drill.h"

#include <errno.h>
#include <stdlib.h>

#include "database/sql/statement.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

/* The condition on asked_at only lets the server use an index. */
#define REQUESTS "FROM galera_lease.request r WHERE lease = l.name AND asked_at > UTC_DATE() - INTERVAL 2 DAY"

#define OWN_REQUESTS   REQUESTS " AND drill_id = d.id"
#define OTHER_REQUESTS REQUESTS " AND drill_id <> d.id"
#define OTHER_STOPS                                                                                          \
    OTHER_REQUESTS " AND action IN ('step_down', 'switchover') AND claimed_at IS NOT NULL "                  \
                   "AND outcome NOT LIKE 'refused%%' AND " ACTION_EPOCH_SQL " >= d.first_epoch"
#define CHOOSES_NO_LEADER "((" ACTION_IS_RESTART_SQL ") OR " ACTION_ORIGIN_SQL " = 'failback')"

enum { HOLD, BUSY, OTHER_DRILL, MOVES, RESTARTS, REQUEST_COUNT, REQUEST_EPOCH, OUTCOME, SYNC_PROBLEM };

int drill_facts_statement(char *buffer, size_t size, const char *lease, uint64_t id, uint64_t epoch)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "SELECT l.hold_until IS NOT NULL, "
        "EXISTS (SELECT 1 " OTHER_REQUESTS " AND outcome = '' AND action NOT IN ('ack', 'release') "
        "AND " ACTION_EPOCH_SQL " = l.epoch), "
        "EXISTS (SELECT 1 " OTHER_REQUESTS " AND drill_until > UTC_TIMESTAMP(3)), "
        "(SELECT COUNT(*) " OTHER_STOPS " AND NOT " CHOOSES_NO_LEADER "), "
        "(SELECT COUNT(*) " OTHER_STOPS " AND " CHOOSES_NO_LEADER "), "
        "(SELECT COUNT(*) " OWN_REQUESTS "), "
        "(SELECT COALESCE(MAX(" ACTION_EPOCH_SQL "), 0) " OWN_REQUESTS "), "
        "(SELECT outcome " OWN_REQUESTS " ORDER BY " ACTION_EPOCH_SQL " DESC, r.id DESC LIMIT 1), "
        "(SELECT problem FROM galera_lease.file_member WHERE lease = l.name AND member = l.holder AND l.sync "
        "= 1) "
        "FROM galera_lease.lease l, (SELECT %" PRIu64 " AS id, %" PRIu64 " AS first_epoch) d "
        "WHERE l.name = '%s'",
        id, epoch, lease);
}

bool drill_facts_decode(const struct table *table, struct drill_facts *ret)
{
    ret->hold = !table_equals(table, 0, HOLD, "0");
    ret->busy = !table_equals(table, 0, BUSY, "0");
    ret->other_drill = !table_equals(table, 0, OTHER_DRILL, "0");
    ret->outcome = request_outcome_decode(table_text(table, 0, OUTCOME));
    utf8_copy(ret->sync_problem, sizeof ret->sync_problem, table_text(table, 0, SYNC_PROBLEM));
    return table_u64(table, 0, MOVES, &ret->moves) && table_u64(table, 0, RESTARTS, &ret->restarts) &&
           table_u64(table, 0, REQUEST_COUNT, &ret->requests) &&
           table_u64(table, 0, REQUEST_EPOCH, &ret->request_epoch);
}

int drill_failures_statement(char *buffer, size_t size, const char *lease, uint64_t epoch)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "SELECT member, reason FROM galera_lease.event WHERE lease = '%s' "
        "AND what IN ('crashed', 'demoting') AND epoch > %" PRIu64 " AND (what = 'crashed' "
        "OR what = 'demoting' AND reason IN ('files', 'unverified', 'address', 'guardian', 'deadline')) "
        "ORDER BY what <> 'crashed', epoch LIMIT 500",
        lease, epoch);
}

static const char *const verdict_codes[VERDICTS] = {
    "", "passed", "fence-slow", "fence-broken", "check-slow", "check-failed", "running", "leftover", "late"};

const char *drill_verdict_code(enum drill_verdict verdict)
{
    return verdict_codes[verdict];
}

void drill_answer_encode(const struct drill_answer *a, char ret[ROWS_TEXT_MAX + 1])
{
    utf8_copy(ret, ROWS_TEXT_MAX + 1,
              FORMAT(512, DRILL_ANSWER_PREFIX "%s snapshot=%" PRIu64 " hooks=%" PRIx32 ": %s",
                     verdict_codes[a->verdict], a->snapshot, a->hooks, a->text));
}

struct drill_answer drill_answer_decode(const char *outcome)
{
    for (enum drill_verdict verdict = VERDICT_PASSED; verdict < VERDICTS; verdict++) {
        const char *prefix = FORMAT(64, DRILL_ANSWER_PREFIX "%s snapshot=", verdict_codes[verdict]);
        struct drill_answer a = {.verdict = verdict};
        char *rest;

        if (!starts_with(outcome, prefix))
            continue;
        a.snapshot = strtoull(outcome + strlen(prefix), &rest, 10);
        if (starts_with(rest, " hooks="))
            a.hooks = (uint32_t)strtoul(rest + strlen(" hooks="), &rest, 16);
        if (a.hooks == 0 || !starts_with(rest, ": "))
            break;
        utf8_copy(a.text, sizeof a.text, rest + 2);
        return a;
    }
    return (struct drill_answer){};
}
