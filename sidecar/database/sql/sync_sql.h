#pragma once
/* The statements of file sync (R18), as formats. The caller completes those that end with _PREFIX. */
#include <inttypes.h>

#include "database/sql/member_detail.h"

/* ---- storing and reading snapshots ---- */

#define SYNC_HEAD_SQL                                                                                        \
    "SELECT l.epoch_table, l.holder, l.sync, h.token, h.sealed, h.restore, h.chunk_bytes, s.files, "         \
    "s.bytes, (SELECT COUNT(*) FROM galera_lease.file_snapshot WHERE lease = '%s'), EXISTS (SELECT 1 FROM "  \
    "galera_lease.file_member WHERE lease = '%s'), h.owner, l.state FROM galera_lease.lease_and_epoch l "    \
    "LEFT JOIN galera_lease.file_head h ON h.lease = l.name LEFT JOIN galera_lease.file_snapshot s ON "      \
    "s.lease = l.name AND s.number = h.snapshot WHERE l.name = '%s'"

/*
 * Reads each member's report of the file changes that it has not stored. The last column is true if the
 * report is obsolete: the newest snapshot was stored after those changes, and is not the one that the report
 * names in `number`.
 */
#define SYNC_REPORTS_SQL                                                                                     \
    "SELECT f.member, f.preference, f.epoch, f.number, f.problem, f.remedy, GREATEST(0, "                    \
    "TIMESTAMPDIFF(MICROSECOND, f.unstored_at, UTC_TIMESTAMP(3)) DIV 1000), GREATEST(0, "                    \
    "TIMESTAMPDIFF(MICROSECOND, f.unstored_at, m.seen_at) DIV 1000), s.number <> f.number AND s.stored_at "  \
    "> f.unstored_at FROM galera_lease.file_member f JOIN galera_lease.member m ON m.lease = f.lease AND "   \
    "m.name = f.member LEFT JOIN galera_lease.file_head h ON h.lease = f.lease LEFT JOIN "                   \
    "galera_lease.file_snapshot s ON s.lease = h.lease AND s.number = h.snapshot WHERE f.lease = '%s' "      \
    "ORDER BY f.preference DESC, f.epoch DESC, f.number DESC, f.member LIMIT %d"

#define SYNC_USAGE_SQL                                                                                       \
    "SELECT bytes_per_day, rate_percent, directories FROM galera_lease.files WHERE lease = '%s'"
#define SYNC_BUSIEST_SQL "SELECT busiest FROM galera_lease.file_head WHERE lease = '%s'"

/* Sets statistics that the next call of files_write stores. */
#define SYNC_DESCRIBE_SQL                                                                                    \
    "SET @galera_lease_directories = %zu, @galera_lease_busiest = NULLIF(UNHEX('%s'), '')"

/*
 * Reads the epochs and snapshots of the controller's last two good starts. The last column is true if all
 * members run a version that records its starts. We recognise such a version by the member's row in
 * member_detail.
 */
#define SYNC_STARTS_SQL                                                                                      \
    "SELECT s.epoch, s.snapshot, s.previous_epoch, s.previous_snapshot, NOT EXISTS (SELECT 1 FROM "          \
    "galera_lease.member m " MEMBER_DETAIL_JOIN_SQL "WHERE m.lease = l.name AND d.lease IS NULL) FROM "      \
    "galera_lease.lease_and_epoch l LEFT JOIN galera_lease.file_start s ON s.lease = l.name WHERE l.name = " \
    "'%s'"

#define SYNC_RECORD_START_SQL                                                                                \
    "CALL galera_lease.files_record_start('%s', %" PRIu64 ", %" PRIu64 ", %" PRIu64 ", %" PRIu64             \
    ", %" PRIu64 ")"

#define SYNC_SNAPSHOTS_SQL                                                                                   \
    "SELECT number, sealed FROM galera_lease.file_snapshot WHERE lease = '%s' ORDER BY number DESC LIMIT %d"

/* Lists one page of chunk ids. The second %s is "=" for the first page, which turns `>` into `>=`. */
#define SYNC_CHUNK_IDS_SQL                                                                                   \
    "SELECT id, size FROM galera_lease.file_chunk WHERE lease = '%s' AND id >%s x'%s' ORDER BY id LIMIT %d"

#define SYNC_CHUNKS_PREFIX                                                                                   \
    "SELECT id, LEFT(sealed, %zu) FROM galera_lease.file_chunk WHERE lease = '%s' AND id IN ("

#define SYNC_ASK_RESTORE_SQL                                                                                 \
    "CALL galera_lease.files_ask_restore('%s', %" PRIu64 ", %" PRIu64 ", x'%s', %" PRIu64 ")"

#define SYNC_WRITE_PREFIX "CALL galera_lease.files_write('%s', %" PRIu64 ", %" PRIu64 ", %" PRIu64 ", %d, "

/* Reads a member's newest events of one kind. The last column: it is an acknowledged alarm. */
#define SYNC_OWN_EVENTS_SQL                                                                                  \
    "SELECT reason, alarm AND acked_at IS NOT NULL FROM galera_lease.event WHERE lease = '%s' AND member = " \
    "'%s' AND what = '%s' ORDER BY id DESC LIMIT 1000"

/* ---- for the verbs ---- */

#define SYNC_EVER_SYNCED_SQL "SELECT 1 FROM galera_lease.files WHERE lease = '%s'"

#define SYNC_OWNER_SQL                                                                                       \
    "SELECT owner, unstored_s, problem FROM galera_lease.files WHERE lease = '%s' AND sync = 'on'"

#define SYNC_STORER_SQL "SELECT member FROM galera_lease.file_snapshots WHERE lease = '%s' AND head"

#define SYNC_LAST_EVENT_SQL "SELECT MAX(id) FROM galera_lease.event WHERE lease = '%s'"

#define SYNC_RESTORE_EVENT_SQL                                                                               \
    "SELECT what = '%s' AS ok, member, reason FROM galera_lease.event WHERE lease = '%s' AND id > %" PRIu64  \
    " AND epoch > %" PRIu64 " AND what IN ('%s', '%s') ORDER BY ok DESC, id DESC LIMIT 1"

#define SYNC_AGE_SQL(column) "GREATEST(0, TIMESTAMPDIFF(SECOND, " column ", UTC_TIMESTAMP(3)))"
#define STORED_AGE_SQL       SYNC_AGE_SQL("stored_at")
#define UNSTORED_AGE_SQL     SYNC_AGE_SQL("unstored_at")

#define SYNC_SHOW_HEAD_SQL                                                                                   \
    "SELECT sync, snapshot, owner, restore_asked, table_bytes FROM galera_lease.files WHERE lease = '%s'"

#define SYNC_SHOW_SNAPSHOTS_SQL                                                                              \
    "SELECT snapshot, epoch, member, stored_at, " STORED_AGE_SQL                                             \
    ", files, bytes, torn, head, proven FROM galera_lease.file_snapshots WHERE lease = '%s' ORDER BY "       \
    "snapshot DESC"

#define SYNC_SHOW_STARTED_SQL "SELECT snapshot FROM galera_lease.file_start WHERE lease = '%s'"

#define SYNC_SHOW_MEMBERS_SQL                                                                                \
    "SELECT member, " UNSTORED_AGE_SQL                                                                       \
    ", problem, remedy FROM galera_lease.file_member WHERE lease = '%s' AND (problem <> '' OR unstored_at "  \
    "IS NOT NULL) AND member IN (SELECT name FROM galera_lease.member WHERE lease = '%s') ORDER BY member"
