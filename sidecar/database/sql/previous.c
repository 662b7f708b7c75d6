#include "database/sql/previous.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "database/sql/drain.h"
#include "database/sql/handover_sql.h"
#include "database/sql/shared_time.h"
#include "database/sql/statement.h"
#include "util/macro.h"

#define CALL          "CALL galera_lease."
#define ARGUMENTS_MAX 32

#define SET(c)            ", " #c " = VALUES(" #c ")"
#define KEEP_IF(test, c)  ", " #c " = IF(" test ", " #c ", VALUES(" #c "))"
#define OF_OWN_RUN(c)     KEEP_IF("incarnation <> $3", c)
#define OF_START(c)       KEEP_IF("$27 = 'never'", c)
#define OF_LATER_EPOCH(c) KEEP_IF("epoch > $9", c)
#define SELFTEST(step)    "selftest_write('" step "', " /* $1 is the argument after the step */
#define SECONDS_SINCE(at) "GREATEST(0, TIMESTAMPDIFF(SECOND, MAX(" at "), UTC_TIMESTAMP()))"
#define INSERT_PULSE(prefix, rows)                                                                           \
    "EXECUTE IMMEDIATE CONCAT('" prefix "INSERT INTO galera_lease.pulse_', MD5($1), ' " rows "'); "

/*
 * $1 stands for the call's first argument, and $* for all of them. A part in [brackets] is left out if its
 * first argument is NULL. The procedures have the reasons for these statements.
 */
// clang-format off
static const struct replacement {
    const char *procedure, *text;
    bool only_mariadb;
} replacements[] = {
    {"renew_lease(",
     "UPDATE galera_lease.lease SET counter = $3 + 1, nonce = IF($7 = 'free', '', nonce), holder = $5, "
     "ttl_ms = $6, state = $7, target = $8[, quick_offer = $14]"
     "[, mark = IF($9, $4, NULL), pulse_ttl_ms = IF($9, NULLIF($10, 0), NULL)], "
     "renewed_at = IF($7 = 'free', renewed_at, UTC_TIMESTAMP(3)), "
     "hold_until = UTC_TIMESTAMP(3) + INTERVAL NULLIF($11, 0) * 1000 MICROSECOND, "
     "hold_reason = IF($11 = 0, '', COALESCE($12, hold_reason)) "
     "WHERE name = $1 AND epoch = $2 AND counter = $3 AND nonce = $4 AND $3 IS NOT NULL "
     "AND (NOT $13 OR (stopped_at IS NULL AND NOT reviving))"},
    {"write_heartbeat(",
     "INSERT INTO galera_lease.member SET lease = $1, name = $2, incarnation = $4, "
     "pulses_at = IF($5, UTC_TIMESTAMP(3), NULL), "
     "clock_offset_ms = $6 - TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000, "
     "ready_at = UTC_TIMESTAMP(3) + INTERVAL $7 * 1000 MICROSECOND, heartbeat = $8, epoch_seen = $9, "
     "priority = $10, port = $11, http_port = $12, reason_code = $13, role = $14, why_not = $15, "
     "address = $16, version = $17, sidecar = $18, digest = $19, seen_at = UTC_TIMESTAMP(3) "
     "ON DUPLICATE KEY UPDATE pulses_at = IF(incarnation <> $3 OR NOT $5, pulses_at, VALUES(pulses_at))"
     KEEP_IF("incarnation <> $3 OR $6 IS NULL", clock_offset_ms)
     OF_OWN_RUN(ready_at) OF_OWN_RUN(heartbeat) OF_OWN_RUN(epoch_seen) OF_OWN_RUN(priority) OF_OWN_RUN(port)
     OF_OWN_RUN(http_port) OF_OWN_RUN(reason_code) OF_OWN_RUN(role) OF_OWN_RUN(why_not) OF_OWN_RUN(address)
     OF_OWN_RUN(version) OF_OWN_RUN(sidecar) OF_OWN_RUN(digest) OF_OWN_RUN(seen_at) OF_OWN_RUN(incarnation)},
    {"write_member_detail(",
     "INSERT INTO galera_lease.member_detail (lease, member, sidecar, digest, failover_ms, controller, "
     "addresses, sync_paths, extra_hooks, edited_files, edited_digest, suspects_since, suspect_files, "
     "suspect_paths, access_warning, old_program, pending_step, pending_for, conditions, nodes, "
     "command_identity, answered_ips, silent_ips, neighbours, ip_conflict, down_since, start_result, "
     "start_epoch, start_at, start_cause, start_log, start_repeated) VALUES ($*) "
     "ON DUPLICATE KEY UPDATE sidecar = VALUES(sidecar)"
     SET(digest) SET(failover_ms) SET(controller) SET(addresses) SET(sync_paths) SET(extra_hooks)
     SET(edited_files) SET(edited_digest) SET(suspects_since) SET(suspect_files) SET(suspect_paths)
     SET(access_warning) SET(old_program) SET(pending_step) SET(pending_for) SET(conditions) SET(nodes)
     SET(command_identity) SET(answered_ips) SET(silent_ips) SET(neighbours) SET(ip_conflict)
     KEEP_IF("$27 = 'never' AND $26 IS NULL", down_since)
     OF_START(start_result) OF_START(start_epoch) OF_START(start_at) OF_START(start_cause)
     OF_START(start_log) OF_START(start_repeated)},
    {"add_event(",
     "INSERT IGNORE INTO galera_lease.event (lease, epoch, member, what, reason, at, alarm, origin, number, "
     "clock_offset_ms, files_age_ms, request_origin, last_push) "
     "VALUES ($1, $2, $3, $4, $5, $6, $7, UNHEX(MD5(CONCAT(HEX($8), $1))), $9, $10, $11, $12, $13)"},
    {"claim_request(",
     "UPDATE galera_lease.request SET claimed_by = $3, claimed_at = UTC_TIMESTAMP(3) "
     "WHERE id = $2 AND lease = $1 AND claimed_by = ''"},
    {"finish_request(",
     "UPDATE galera_lease.request SET outcome = $4, finished_at = UTC_TIMESTAMP(3) "
     "WHERE id = $2 AND lease = $1 AND claimed_by = $3"},
    {"abandon_requests(",
     "UPDATE galera_lease.request SET outcome = $4, finished_at = UTC_TIMESTAMP(3) "
     "WHERE FIND_IN_SET(id, $2) AND lease = $1 AND claimed_by = $3 AND outcome = ''"},
    {"write_timer(",
     "INSERT INTO galera_lease.timer (lease, name, job, outcome, started_at, ended_at, covered_until, "
     "stopped_at, epoch) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) "
     "ON DUPLICATE KEY UPDATE job = IF(epoch > $9, job, VALUES(job))"
     OF_LATER_EPOCH(outcome) OF_LATER_EPOCH(started_at) OF_LATER_EPOCH(ended_at)
     OF_LATER_EPOCH(covered_until) OF_LATER_EPOCH(stopped_at) OF_LATER_EPOCH(epoch)},
    {"delete_timer(", "DELETE FROM galera_lease.timer WHERE lease = $1 AND name = $2"},
    /* Receipts are of protected tables. init may have dropped their procedure since we have read the age. */
    {"prune_history(",
     "BEGIN NOT ATOMIC DELETE FROM galera_lease.event WHERE lease = $1 "
     "AND at < UTC_TIMESTAMP(3) - INTERVAL $2 DAY AND (NOT alarm OR acked_at IS NOT NULL) LIMIT 100; "
     "CALL galera_lease.prune_requests($*); "
     "BEGIN DECLARE CONTINUE HANDLER FOR 1305, 1370 BEGIN END; CALL galera_lease.prune_receipts(); END; END",
     .only_mariadb = true},
    {"raise_epoch(",
     "CALL galera_lease.raise_epoch($1, (SELECT 1000 + GREATEST("
     "MAX(COALESCE(e.epoch, l.epoch)) + 10 * " SECONDS_SINCE("COALESCE(l.renewed_at, l.created_at)") ", "
     "10 * " SECONDS_SINCE("l.created_at") ") "
     "FROM galera_lease.lease l LEFT JOIN galera_lease.epoch e ON e.name = l.name WHERE l.name = $1))"},
    {"write_nothing(",
     "START TRANSACTION; INSERT INTO galera_lease.event (lease, epoch, member, what, at) "
     "VALUES ('', 0, '', 'proof', UTC_TIMESTAMP(3)); "
     "DELETE FROM galera_lease.event WHERE id = LAST_INSERT_ID()"},
    {"pulse(",
     "BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END; "
     "SELECT COUNT(*) INTO @galera_lease_pulsed FROM galera_lease.lease "
     "WHERE name = $1 AND mark <=> COALESCE($2, mark) AND @@GLOBAL.check_constraint_checks; "
     "IF @galera_lease_pulsed THEN START TRANSACTION; IF $2 IS NULL THEN "
     INSERT_PULSE("SET STATEMENT lock_wait_timeout = 0 FOR ", "SELECT NULL FROM DUAL WHERE FALSE") "ELSE "
     INSERT_PULSE("", "VALUES (UNIX_TIMESTAMP(NOW(6)) * 1000000)") INSERT_PULSE("", "VALUES (NULL)")
     "END IF; ROLLBACK; END IF; END"},
    {SELFTEST("insert_row"), "INSERT INTO galera_lease.selftest_row VALUES ($1, $2, 1)"},
    {SELFTEST("raise_row"),
     "UPDATE galera_lease.selftest_row SET value = value + 1 WHERE run = $1 AND id = $2"},
    {SELFTEST("raise_row_from"),
     "UPDATE galera_lease.selftest_row SET value = $3 + 1 WHERE run = $1 AND id = $2 AND value = $3"},
    {SELFTEST("delete_row"), "DELETE FROM galera_lease.selftest_row WHERE run = $1 AND id = $2"},
    {SELFTEST("delete_rows"), "DELETE FROM galera_lease.selftest_row WHERE run = $1"},
    {SELFTEST("insert_ballast"),
     "INSERT INTO galera_lease.selftest_row WITH digit (n) AS (SELECT 0 UNION SELECT 1 UNION SELECT 2 "
     "UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 "
     "UNION SELECT 9) SELECT $1, 1000 + a.n * 100 + b.n * 10 + c.n, 0 FROM digit a, digit b, digit c"},
    {SELFTEST("raise_ballast"),
     "UPDATE galera_lease.selftest_row SET value = value + 1 WHERE run = $1 AND id >= 1000"},
    {SELFTEST("insert_epoch"), "INSERT INTO galera_lease.selftest_epoch VALUES ('$1', 1)"},
    {SELFTEST("raise_epoch"), "UPDATE galera_lease.selftest_epoch SET epoch = epoch + 1 WHERE name = '$1'"},
    {SELFTEST("delete_epoch"), "DELETE FROM galera_lease.selftest_epoch WHERE name = '$1'"},
    {SELFTEST("guard"), "INSERT INTO galera_lease.selftest_guard VALUES (UNHEX(MD5(UUID())), '$1', $3)"},
    {SELFTEST("insert_child"),
     "INSERT INTO galera_lease.selftest_guard SELECT UNHEX(MD5(name)), name, epoch "
     "FROM galera_lease.selftest_epoch WHERE name = '$1'"},
    {SELFTEST("delete_child"), "DELETE FROM galera_lease.selftest_guard WHERE id = UNHEX(MD5('$1'))"},
};
// clang-format on

/* What a query reads in place of the parts that revision 23 lacks. */
static const struct {
    const char *part, *text;
} stand_ins[] = {
    {DRAIN_TABLE_SQL, "(SELECT NULL AS lease, NULL AS member, NULL AS drained_at, NULL AS drained_by, "
                      "NULL AS reason) "},
    {HANDOVER_NO_QUORUM_SQL, "NULL"},
    /* Its roles may not read that view. */
    {SHARED_CLOCK_SQL,
     SHARED_TIME_NEWEST_SQL " + INTERVAL (SELECT MIN(seen_s) FROM galera_lease.controllers) SECOND"},
};

struct span {
    const char *text;
    int length;
};

/* Our calls have only literals as arguments. spans[0] gets all of them. Returns their number, or -errno. */
static int split_arguments(const char *text, struct span spans[static ARGUMENTS_MAX + 1])
{
    const char *begin = text;
    bool is_quoted = false;
    int count = 0;

    for (const char *c = text; *c && count < ARGUMENTS_MAX; c++) {
        if (*c == '\\' && c[1]) {
            c++;
        } else if (*c == '\'') {
            is_quoted = !is_quoted;
        } else if (!is_quoted && (*c == ',' || *c == ')')) {
            spans[++count] = (struct span){begin, (int)(c - begin)};
            spans[0] = (struct span){text, (int)(c - text)};
            if (*c == ')')
                return count;
            begin = c + 1 + (c[1] == ' ');
        }
    }
    return -EINVAL;
}

/* The argument for the "$" at @text. NULL: the call has too few. Sets @ret_end behind the placeholder. */
static const struct span *find_argument(const char *text, const struct span *spans, int count,
                                        const char **ret_end)
{
    char *end;
    long number = strtol(text + 1, &end, 10);

    *ret_end = end + (number == 0);
    return number <= count ? &spans[number] : NULL;
}

static bool expand(struct strbuf *s, const char *text, const struct span *spans, int count)
{
    for (const char *end;; text = end) {
        size_t plain = strcspn(text, "$[]");

        strbuf_add(s, "%.*s", (int)plain, text);
        text += plain;
        end = text + 1;
        if (!*text)
            return true;
        if (*text == ']')
            continue;
        const struct span *argument = find_argument(strchr(text, '$'), spans, count, &end);

        if (!argument)
            return false;
        if (*text == '$')
            strbuf_add(s, "%.*s", argument->length, argument->text);
        else
            end = starts_with(argument->text, "NULL") ? strchr(text, ']') : text + 1;
    }
}

static int previous_query(char *buffer, size_t size, const char *sql)
{
    for (size_t i = 0; i < ARRAY_SIZE(stand_ins); i++) {
        const char *part = strstr(sql, stand_ins[i].part);

        if (part)
            return statement_format(buffer, size, "%.*s%s%s", (int)(part - sql), sql, stand_ins[i].text,
                                    part + strlen(stand_ins[i].part));
    }
    return 0;
}

int previous_statement(char *buffer, size_t size, enum server server, const char *sql)
{
    const char *call = strstr(sql, CALL);

    if (!call && starts_with(sql, "SELECT "))
        return previous_query(buffer, size, sql);
    for (size_t i = 0; call && i < ARRAY_SIZE(replacements); i++) {
        const struct replacement *r = &replacements[i];
        struct span spans[ARGUMENTS_MAX + 1];
        struct strbuf s;

        if (!starts_with(call + strlen(CALL), r->procedure) || (r->only_mariadb && server != SERVER_MARIADB))
            continue;
        int count = split_arguments(call + strlen(CALL) + strlen(r->procedure), spans);

        strbuf_init(&s, buffer, size);
        strbuf_add(&s, "%.*s", (int)(call - sql), sql);
        if (count < 0 || !expand(&s, r->text, spans, count))
            return -EINVAL;
        const char *rest = spans[0].text + spans[0].length + 1;

        strbuf_add(&s, "%s", strcmp(rest, STATEMENT_COMMIT) == 0 ? "" : rest); /* it commits by itself */
        return statement_end(&s);
    }
    return 0;
}
