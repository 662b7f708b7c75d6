/* The queries behind db/freshness.h. */
#include <poll.h>

#include "db/blocking.h"
#include "db/freshness.h"
#include "db/pulse.h"
#include "db/statement.h"
#include "util/cleanup.h"

#define SAMPLE_PAUSE_MS 200

/* A pulse from the future, after the clock was set back, has a negative age. That decodes as no pulse. */
#define AGES_SQL                                                                                             \
    "SELECT (SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, renewed_at, UTC_TIMESTAMP(3)) DIV 1000) "         \
    "FROM galera_lease.leader WHERE lease = '%s'), "                                                         \
    "(SELECT GREATEST(0, TIMESTAMPDIFF(MICROSECOND, MAX(seen_at), UTC_TIMESTAMP(3)) DIV 1000) "              \
    "FROM galera_lease.member WHERE lease = '%s'), "                                                         \
    "(SELECT IF(age BETWEEN -1000 AND 0, 0, age) FROM "                                                      \
    "(SELECT ROUND(UNIX_TIMESTAMP(NOW(6)) * 1000 - " PULSE_READ " / 1000) AS age) p)"

/* Many applier threads keep the queue empty while they wait. The sidecars' hanging statements still show. */
#define BACKLOG_SQL                                                                                          \
    "SELECT MAX(IF(variable_name = 'wsrep_last_committed', variable_value, NULL)), "                         \
    "SUM(IF(variable_name LIKE '%queue', CAST(variable_value AS UNSIGNED), variable_value = 'true')) + "     \
    "(SELECT COUNT(*) FROM information_schema.processlist WHERE command = 'Query' AND time >= 2 "            \
    "AND (info = 'COMMIT' OR info LIKE '%galera_lease.%')) "                                                 \
    "FROM information_schema.global_status WHERE variable_name IN ('wsrep_last_committed', "                 \
    "'wsrep_local_recv_queue', 'wsrep_local_send_queue', 'wsrep_flow_control_active')"

static struct freshness_ages read_ages(struct blocking *db, const char *lease)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct freshness_ages ages = {FRESHNESS_NEVER, FRESHNESS_NEVER, FRESHNESS_NEVER};
    struct blocking_error error;
    struct strbuf s;
    char sql[1024];

    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, AGES_SQL, lease, lease, lease);
    if (statement_end(&s) < 0 || blocking_query(db, false, sql, &t, &error) != BLOCKING_OK)
        return ages;
    table_u64(t, 0, 0, &ages.renewal_ms);
    table_u64(t, 0, 1, &ages.heartbeat_ms);
    table_u64(t, 0, 2, &ages.pulse_ms);
    return ages;
}

static struct backlog read_backlog(struct blocking *db)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct backlog backlog = {0};
    struct blocking_error error;

    if (blocking_query(db, false, BACKLOG_SQL, &t, &error) == BLOCKING_OK &&
        table_u64(t, 0, 0, &backlog.committed))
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

struct freshness freshness_read(struct blocking *db, const char *lease, const struct lease_row *row,
                                uint64_t ttl_ms)
{
    struct freshness_ages ages = read_ages(db, lease);
    struct freshness if_blocked = freshness_classify(row, ttl_ms, ages, true);

    /* The samples take time, so they are taken only if the result depends on them. */
    if (!freshness_leader_unknown(&if_blocked))
        return if_blocked;
    return freshness_classify(row, ttl_ms, ages, node_blocked(db));
}
