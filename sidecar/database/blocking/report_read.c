#include "database/blocking/report_read.h"

#include <string.h>

#include "database/sql/pulse.h"
#include "database/sql/sync_sql.h"
#include "database/sql/version.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "util/wait.h"

#define SAMPLE_PAUSE_NS (200 * NS_PER_MS)
#define WATCH_PAUSE_NS  (100 * NS_PER_MS)

/*
 * The ages in ms of the last renewal, the newest heartbeat and the last pulse. If the clock was set back, the
 * pulse's age may be negative. Below -1 s it is decoded as "no pulse".
 */
#define AGES_SQL                                                                                             \
    "SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, l.renewed_at, UTC_TIMESTAMP(3)) DIV 1000), "              \
    "(SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, MAX(seen_at), UTC_TIMESTAMP(3)) DIV 1000) "              \
    "FROM galera_lease.member WHERE lease = l.name), "                                                       \
    "ROUND(UNIX_TIMESTAMP(NOW(6)) * 1000 - " PULSE_READ_SQL " / 1000) + %d "                                 \
    "FROM galera_lease.lease l WHERE l.name = '%s'"
#define PULSE_AHEAD_MAX_MS 1000

/*
 * Reads the node's last commit, and how much work waits there. Galera's queues are not enough: with many
 * applier threads, the write sets wait in those threads, and the queue stays empty. So we also count our
 * statements that have hung for 2 s.
 */
#define BACKLOG_SQL                                                                                          \
    "SELECT MAX(IF(variable_name = 'wsrep_last_committed', variable_value, NULL)), "                         \
    "SUM(IF(variable_name LIKE '%%queue', CAST(variable_value AS UNSIGNED), variable_value = 'true')) + "    \
    "(SELECT COUNT(*) FROM information_schema.processlist WHERE command = 'Query' AND time >= 2 "            \
    "AND (info = 'COMMIT' OR info LIKE '%%galera_lease.%%')) "                                               \
    "FROM %s WHERE variable_name IN ('wsrep_last_committed', "                                               \
    "'wsrep_local_recv_queue', 'wsrep_local_send_queue', 'wsrep_flow_control_active')"

/* Ages by the rows' timestamps. Only the pulse's timestamp surely comes from this node's clock. */
static struct freshness_ages read_stamp_ages(struct blocking *db, const char *lease)
{
    _cleanup_(table_freep) struct table *t =
        blocking_query_lease(db, lease, AGES_SQL, lease, PULSE_AHEAD_MAX_MS, lease);
    struct freshness_ages ages = {FRESHNESS_NEVER, FRESHNESS_NEVER, FRESHNESS_NEVER};

    table_u64(t, 0, 0, &ages.renewal_ms);
    table_u64(t, 0, 1, &ages.heartbeat_ms);
    if (table_u64(t, 0, 2, &ages.pulse_ms))
        ages.pulse_ms = sub_u64(ages.pulse_ms, PULSE_AHEAD_MAX_MS);
    return ages;
}

static struct backlog read_backlog(struct blocking *db)
{
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(db, BACKLOG_SQL, blocking_dialect(db)->status_table);
    struct backlog backlog = {};

    if (table_u64(t, 0, 0, &backlog.committed))
        table_u64(t, 0, 1, &backlog.waiting);
    return backlog;
}

static bool sample_backlog(struct blocking *db)
{
    struct backlog first = read_backlog(db);

    if (first.waiting == 0)
        return false;
    wait_pause(SAMPLE_PAUSE_NS);
    return freshness_backlog_persists(first, read_backlog(db));
}

static bool node_blocked(struct blocking *db)
{
    struct blocking_batch *batch = blocking_batch(db) ?: &(struct blocking_batch){};

    if (!batch->has_sampled)
        batch->is_blocked = sample_backlog(db);
    batch->has_sampled = true;
    return batch->is_blocked;
}

/* Corrects the ages by when we saw the rows change: the timestamps may come from other nodes' clocks. */
static struct freshness_ages correct_ages(struct blocking *db, const char *lease, struct freshness_ages ages)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    uint64_t newest_ms = FRESHNESS_NEVER;

    blocking_read_members(db, false, lease, &members);
    for (size_t i = 0; i < members.count; i++)
        if (!rows_member_has_role(&members.list[i], "ended"))
            newest_ms = min_u64(newest_ms, members.list[i].seen_ms);
    if (newest_ms != FRESHNESS_NEVER)
        ages.heartbeat_ms = newest_ms;
    if (ages.renewal_ms != FRESHNESS_NEVER)
        ages.renewal_ms = blocking_lease_age_ms(db, lease, ages.renewal_ms);
    return ages;
}

struct freshness freshness_read(struct blocking *db, const char *lease, const struct lease_row *row,
                                uint64_t ttl_ms)
{
    struct freshness_ages stamps = read_stamp_ages(db, lease), ages = correct_ages(db, lease, stamps);
    /*
     * A node that is far behind still applies old writes, so we see its rows change and take them for fresh.
     * Only the timestamps show their real age. So if the node is blocked, use the greater of the two ages.
     */
    const struct freshness_ages oldest = {max_u64(stamps.renewal_ms, ages.renewal_ms),
                                          max_u64(stamps.heartbeat_ms, ages.heartbeat_ms), ages.pulse_ms};
    struct freshness if_blocked = freshness_classify(row, ttl_ms, oldest, true);

    /* node_blocked() may sleep, so call it only if the result depends on it. */
    if (freshness_leader_unknown(&if_blocked) && node_blocked(db))
        return if_blocked;
    return freshness_classify(row, ttl_ms, ages, false);
}

static bool has_unwatched_member(struct blocking *db, const char *lease)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};

    blocking_read_members(db, false, lease, &members);
    for (size_t i = 0; i < members.count; i++)
        if (members.list[i].pace == ROWS_PACE_UNKNOWN)
            return true;
    return false;
}

/* With @reads_rows it also records whether each lease row has changed. */
static bool any_is_unwatched(struct blocking *db, bool reads_rows)
{
    bool is_unwatched = false, found;
    struct lease_row row;
    const char *lease;

    for (size_t i = 0; (lease = blocking_followed_lease(db, i)); i++) {
        if (reads_rows)
            blocking_read_lease(db, false, lease, &row, &found);
        is_unwatched |= has_unwatched_member(db, lease);
    }
    return is_unwatched;
}

bool freshness_watch(struct blocking *db, uint64_t limit_ns)
{
    struct blocking_batch *batch = blocking_batch(db) ?: &(struct blocking_batch){};
    const struct wait wait = wait_for(limit_ns, WATCH_PAUSE_NS);
    bool waited = false;

    while (!batch->has_watched && !wait_is_over(&wait) && any_is_unwatched(db, waited) && wait_again(&wait)) {
        blocking_forget_answers(db);
        waited = true;
    }
    batch->has_watched = true;
    return waited;
}

struct freshness freshness_read_watched(struct blocking *db, const char *lease, struct lease_row *row,
                                        uint64_t ttl_ms, uint64_t limit_ns)
{
    struct freshness freshness = freshness_read(db, lease, row, ttl_ms);
    bool found;

    /* Stale rows mean that writes do not arrive, so it is useless to wait for heartbeats. */
    if (freshness.stale_ms > 0 || !freshness_watch(db, limit_ns))
        return freshness;
    blocking_read_lease(db, false, lease, row, &found);
    return freshness_read(db, lease, row, ttl_ms);
}

/* ---- files ---- */

static uint64_t number_at(const struct table *table, size_t row, size_t column)
{
    uint64_t value = 0;

    table_u64(table, row, column, &value);
    return value;
}

static bool read_members(struct blocking *db, const char *lease, struct sync_summary *s)
{
    enum { NAME, UNSTORED_MS, PROBLEM, REMEDY };
    _cleanup_(table_freep) struct table *t = blocking_query_lease(
        db, lease,
        "SELECT member, GREATEST(0, TIMESTAMPDIFF(MICROSECOND, unstored_at, UTC_TIMESTAMP(3)) DIV 1000), "
        "problem, remedy FROM galera_lease.file_member WHERE lease = '%s' ORDER BY member LIMIT %d",
        lease, LEASE_MEMBERS_MAX);

    for (size_t i = 0; t && i < t->rows; i++) {
        struct sync_member m = {};

        m.unstored = table_u64(t, i, UNSTORED_MS, &m.unstored_ms);
        utf8_copy(m.name, sizeof m.name, table_text(t, i, NAME));
        utf8_copy(m.problem, sizeof m.problem, table_text(t, i, PROBLEM));
        utf8_copy(m.remedy, sizeof m.remedy, table_text(t, i, REMEDY));
        sync_summary_set_member(s, &m);
    }
    return t != NULL;
}

void sync_summary_read(struct blocking *db, const char *lease, struct sync_summary *ret)
{
    enum { SYNC, SNAPSHOT, PROVEN, AGE_S, FILES, BYTES, TORN, RESTORE_ASKED, OWNER, TABLE_BYTES };
    _cleanup_(table_freep) struct table *t =
        blocking_query_lease(db, lease,
                             "SELECT sync, snapshot, proven, age_s, files, bytes, torn, restore_asked, "
                             "owner, table_bytes FROM galera_lease.files WHERE lease = '%s'",
                             lease);

    memset(ret, 0, sizeof *ret);
    if (!t || !read_members(db, lease, ret))
        return;
    ret->mode = t->rows == 0                      ? SYNC_MODE_UNSEEDED
                : table_equals(t, 0, SYNC, "off") ? SYNC_MODE_OFF
                                                  : SYNC_MODE_ON;
    ret->snapshot = number_at(t, 0, SNAPSHOT);
    ret->proven = number_at(t, 0, PROVEN);
    ret->age_ms = number_at(t, 0, AGE_S) * 1000;
    ret->files = number_at(t, 0, FILES);
    ret->bytes = number_at(t, 0, BYTES);
    ret->torn = table_equals(t, 0, TORN, "1");
    ret->restore_asked = table_equals(t, 0, RESTORE_ASKED, "1");
    utf8_copy(ret->owner, sizeof ret->owner, table_text(t, 0, OWNER));
    ret->usage.table_bytes = number_at(t, 0, TABLE_BYTES);
    _cleanup_(table_freep) struct table *usage = blocking_query_lease(db, lease, SYNC_USAGE_SQL, lease);

    sync_usage_decode(usage, &ret->usage);
}

/* ---- selftest ---- */

void selftest_record_read(struct blocking *db, struct selftest_record *ret)
{
    enum { RESULT, CLUSTER, VERSION, REVISION, TESTED_AT, DETAIL };
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(
        db,
        "SELECT result, cluster, version, revision, LEFT(tested_at, 16), detail FROM galera_lease.selftest");
    const struct worker_facts *facts = blocking_facts(db);

    *ret = (struct selftest_record){};
    for (size_t i = 0; t && i < t->rows; i++) {
        struct selftest_row row = {.verdict = SELFTEST_PASSED, .revision = number_at(t, i, REVISION)};

        if (!table_equals(t, i, CLUSTER, facts->cluster) ||
            !version_same_series(table_text(t, i, VERSION), facts->version))
            continue;
        while (row.verdict < SELFTEST_INCONCLUSIVE &&
               !table_equals(t, i, RESULT, selftest_verdict_name(row.verdict)))
            row.verdict++;
        utf8_copy(row.version, sizeof row.version, table_text(t, i, VERSION));
        utf8_copy(row.tested_at, sizeof row.tested_at, table_text(t, i, TESTED_AT));
        utf8_copy(row.detail, sizeof row.detail, table_text(t, i, DETAIL));
        *(row.verdict == SELFTEST_INCONCLUSIVE ? &ret->inconclusive : &ret->decided) = row;
    }
}
