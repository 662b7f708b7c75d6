#include "db/freshness.h"

#include <poll.h>
#include <stdio.h>

#include "db/blocking.h"
#include "db/pulse.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"

#define SAMPLE_PAUSE_MS 200
#define WATCH_PAUSE_MS  100
#define LONG_QUEUE_MIN  100 /* flow control keeps the queue of a synced node shorter */

bool freshness_backlog_persists(struct backlog first, struct backlog second)
{
    return first.waiting > 0 && second.waiting > 0 &&
           (first.committed == second.committed || second.waiting >= LONG_QUEUE_MIN);
}

struct freshness freshness_classify(const struct lease_row *row, uint64_t ttl_ms, struct freshness_ages ages,
                                    bool blocked)
{
    uint64_t silence_ms = rows_silence_ms(ttl_ms, row);
    uint64_t newest_ms = min_u64(ages.renewal_ms, ages.heartbeat_ms);
    bool held = row->state == LEASE_ROW_HELD && ages.renewal_ms != FRESHNESS_NEVER;

    if (held && ages.renewal_ms <= silence_ms / 2)
        return (struct freshness){.evidence = EVIDENCE_RENEWAL};
    if (held && ages.pulse_ms <= silence_ms && ages.pulse_ms < ages.renewal_ms)
        return (struct freshness){.stale_ms = ages.renewal_ms, .evidence = EVIDENCE_PULSE};
    /* Half the time: when the first member seems silent, the newest heartbeat is one interval younger. */
    if (blocked && newest_ms > silence_ms / 2 && newest_ms != FRESHNESS_NEVER)
        return (struct freshness){.stale_ms = newest_ms};
    return (struct freshness){0};
}

bool freshness_leader_unknown(const struct freshness *f)
{
    return f->stale_ms > 0 && f->evidence == EVIDENCE_NONE;
}

const char *freshness_describe(const struct freshness *f, const struct lease_row *row, char *buf, size_t size)
{
    static const char stale[] = "writes are stalled, or the database node is behind";

    if (f->stale_ms == 0)
        buf[0] = '\0';
    else if (f->evidence == EVIDENCE_PULSE)
        snprintf(buf, size, "writes are stalled; %s keeps leading", row->holder);
    else if (f->evidence != EVIDENCE_NONE)
        snprintf(buf, size, "%s; %s leads until its lease runs out", stale, row->holder);
    else if (row->state != LEASE_ROW_FREE)
        snprintf(buf, size, "%s; it is unknown whether %s still leads", stale, row->holder);
    else
        snprintf(buf, size, "%s; it is unknown who leads", stale);
    return buf;
}

/* A pulse from the future, after the clock was set back, has a negative age. That decodes as no pulse. */
#define AGES_SQL                                                                                             \
    "SELECT (SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, renewed_at, UTC_TIMESTAMP(3)) DIV 1000) "         \
    "FROM galera_lease.leader WHERE lease = '%s'), "                                                         \
    "(SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, MAX(seen_at), UTC_TIMESTAMP(3)) DIV 1000) "              \
    "FROM galera_lease.member WHERE lease = '%s'), "                                                         \
    "(SELECT IF(age BETWEEN -1000 AND 0, 0, age) FROM "                                                      \
    "(SELECT ROUND(UNIX_TIMESTAMP(NOW(6)) * 1000 - " PULSE_READ_SQL " / 1000) AS age) p)"

/* Many applier threads keep the queue empty while they wait. The sidecars' hanging statements still show. */
#define BACKLOG_SQL                                                                                          \
    "SELECT MAX(IF(variable_name = 'wsrep_last_committed', variable_value, NULL)), "                         \
    "SUM(IF(variable_name LIKE '%queue', CAST(variable_value AS UNSIGNED), variable_value = 'true')) + "     \
    "(SELECT COUNT(*) FROM information_schema.processlist WHERE command = 'Query' AND time >= 2 "            \
    "AND (info = 'COMMIT' OR info LIKE '%galera_lease.%')) "                                                 \
    "FROM information_schema.global_status WHERE variable_name IN ('wsrep_last_committed', "                 \
    "'wsrep_local_recv_queue', 'wsrep_local_send_queue', 'wsrep_flow_control_active')"

/* Only the pulse is stamped by the node that answers. */
static struct freshness_ages read_stamp_ages(struct blocking *db, const char *lease)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, AGES_SQL, lease, lease, lease);
    struct freshness_ages ages = {FRESHNESS_NEVER, FRESHNESS_NEVER, FRESHNESS_NEVER};

    table_u64(t, 0, 0, &ages.renewal_ms);
    table_u64(t, 0, 1, &ages.heartbeat_ms);
    table_u64(t, 0, 2, &ages.pulse_ms);
    return ages;
}

static struct backlog read_backlog(struct blocking *db)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, "%s", BACKLOG_SQL);
    struct backlog backlog = {0};

    if (table_u64(t, 0, 0, &backlog.committed))
        table_u64(t, 0, 1, &backlog.waiting);
    return backlog;
}

static bool node_blocked(struct blocking *db)
{
    struct backlog first = read_backlog(db);

    if (first.waiting == 0)
        return false;
    poll(NULL, 0, SAMPLE_PAUSE_MS);
    return freshness_backlog_persists(first, read_backlog(db));
}

/* Replaces the ages of stamps that other nodes may have written. */
static struct freshness_ages correct_ages(struct blocking *db, const char *lease, struct freshness_ages ages)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    struct blocking_error error;
    uint64_t newest_ms = FRESHNESS_NEVER;
    size_t count = 0;

    blocking_read_members(db, false, lease, &members, &count, &error);
    for (size_t i = 0; i < count; i++)
        if (!rows_member_has_role(&members[i], "ended"))
            newest_ms = min_u64(newest_ms, members[i].seen_ms);
    if (newest_ms != FRESHNESS_NEVER)
        ages.heartbeat_ms = newest_ms;
    if (ages.renewal_ms != FRESHNESS_NEVER)
        ages.renewal_ms = sightings_lease_age_ms(blocking_sightings(db), ages.renewal_ms);
    return ages;
}

struct freshness freshness_read(struct blocking *db, const char *lease, const struct lease_row *row,
                                uint64_t ttl_ms)
{
    struct freshness_ages stamps = read_stamp_ages(db, lease), ages = correct_ages(db, lease, stamps);
    /* A node that is far behind shows changes, too. There the stamps say how old the rows are. */
    const struct freshness_ages oldest = {max_u64(stamps.renewal_ms, ages.renewal_ms),
                                          max_u64(stamps.heartbeat_ms, ages.heartbeat_ms), ages.pulse_ms};
    struct freshness if_blocked = freshness_classify(row, ttl_ms, oldest, true);

    /* The samples take time, so they are taken only if the result depends on them. */
    if (freshness_leader_unknown(&if_blocked) && node_blocked(db))
        return if_blocked;
    return freshness_classify(row, ttl_ms, ages, false);
}

static bool has_unwatched_member(struct blocking *db, const char *lease)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    struct blocking_error error;
    size_t count = 0;

    blocking_read_members(db, false, lease, &members, &count, &error);
    for (size_t i = 0; i < count; i++)
        if (members[i].pace == ROWS_PACE_UNKNOWN)
            return true;
    return false;
}

bool freshness_watch(struct blocking *db, const char *lease, uint64_t limit_ns)
{
    uint64_t end_ns = clocks_boot_ns() + limit_ns;
    bool waited = false;

    while (clocks_boot_ns() < end_ns && has_unwatched_member(db, lease)) {
        struct blocking_error error;
        struct lease_row row;
        bool found;

        poll(NULL, 0, WATCH_PAUSE_MS);
        blocking_read_lease(db, false, lease, &row, &found, &error); /* for its sighting */
        waited = true;
    }
    return waited;
}

struct freshness freshness_read_watched(struct blocking *db, const char *lease, struct lease_row *row,
                                        uint64_t ttl_ms, uint64_t limit_ns)
{
    struct freshness freshness = freshness_read(db, lease, row, ttl_ms);
    struct blocking_error error;
    bool found;

    if (freshness.stale_ms > 0 || !freshness_watch(db, lease, limit_ns)) /* a stall has no heartbeats */
        return freshness;
    blocking_read_lease(db, false, lease, row, &found, &error);
    return freshness_read(db, lease, row, ttl_ms);
}
