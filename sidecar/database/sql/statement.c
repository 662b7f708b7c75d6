#include "database/sql/statement.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "database/sql/file_drift.h"
#include "database/sql/offer.h"
#include "database/sql/pulse.h"
#include "database/sql/rows.h"
#include "database/sql/shared_time.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

void statement_add_quoted(struct strbuf *statement, const char *text, size_t max)
{
    size_t end = text ? utf8_fit_length(text, max) : 0;

    strbuf_add(statement, "'");
    for (size_t i = 0; i < end;) {
        size_t length = utf8_printable_length(text + i);

        if (text[i] == '\'' || text[i] == '\\')
            strbuf_add(statement, "\\");
        if (length > 0)
            strbuf_add(statement, "%.*s", (int)length, text + i);
        else
            strbuf_add(statement, "?");
        i += length > 0 ? length : 1;
    }
    strbuf_add(statement, "'");
}

void statement_add_nonce(struct strbuf *statement, const struct lease_nonce *nonce)
{
    strbuf_add(statement, "x'");
    strbuf_add_hex(statement, nonce->bytes, LEASE_NONCE_SIZE);
    strbuf_add(statement, "'");
}

int statement_end(const struct strbuf *statement)
{
    return statement->overflow ? -E2BIG : (int)statement->length;
}

int statement_vformat(char *buffer, size_t size, const char *format, va_list args)
{
    int n = vsnprintf(buffer, size, format, args);

    return n < 0 || (size_t)n >= size ? -E2BIG : n;
}

int statement_format(char *buffer, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int r = statement_vformat(buffer, size, format, args);

    va_end(args);
    return r;
}

#define MARK_SQL  "IF(mark IS NULL, NULL, COALESCE(pulse_ttl_ms, 0))"
#define BLOCK_SQL "CONCAT(stopped_at IS NOT NULL, retired_at IS NOT NULL, reviving <> 0, retired_by)"

int statement_read_lease(char *buffer, size_t size, const char *lease, bool reads_offer)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(buffer, size,
                            "SELECT l.epoch, l.counter, HEX(l.nonce), l.ttl_ms, l.state, l.holder, l.target, "
                            "l.epoch_table, " MARK_SQL ", " PULSE_READ_SQL ", " BLOCK_SQL
                            ", sync%s FROM galera_lease.lease_and_epoch l WHERE l.name = '%s'",
                            lease, reads_offer ? FORMAT(256, ", " OFFER_READ_SQL, lease) : "", lease);
}

/* The last safety check: a statement that breaks the protocol is never sent. */
static bool transition_ok(enum lease_write kind, const struct lease_version *from, const struct lease_row *to)
{
    bool same_nonce = memcmp(&from->nonce, &to->version.nonce, LEASE_NONCE_SIZE) == 0;
    bool frees = rows_nonce_is_zero(&to->version.nonce);

    if (to->version.counter != from->counter + 1 || to->version.epoch < from->epoch || to->ttl_ms == 0 ||
        !rows_name_ok(to->holder) || (to->target[0] && !rows_name_ok(to->target)))
        return false;
    if (frees != (to->state == LEASE_ROW_FREE))
        return false;
    switch (kind) {
    case LEASE_WRITE_ACQUIRE: return !frees && !same_nonce;
    case LEASE_WRITE_RESUME: return !frees && !same_nonce && !rows_nonce_is_zero(&from->nonce);
    case LEASE_WRITE_RENEW: return !frees && same_nonce && to->version.epoch == from->epoch;
    case LEASE_WRITE_BUMP: return !frees && same_nonce && to->version.epoch > from->epoch;
    case LEASE_WRITE_RELEASE:
        return frees && !rows_nonce_is_zero(&from->nonce) && to->version.epoch == from->epoch;
    }
    return false;
}

static int call_write_lease(struct strbuf *s, const char *lease, const struct lease_version *expected,
                            const struct lease_row *wanted, const char *hold_reason, bool unmarks)
{
    const char *without_mark = unmarks ? "FALSE" : "NULL";

    strbuf_add(s, "CALL galera_lease.write_lease('%s', %" PRIu64 ", %" PRIu64 ", ", lease, expected->epoch,
               expected->counter);
    statement_add_nonce(s, &expected->nonce);
    strbuf_add(s, ", %" PRIu64 ", ", wanted->version.epoch);
    statement_add_nonce(s, &wanted->version.nonce);
    strbuf_add(s, ", '%s', %" PRIu32 ", '%s', '%s', %s, %" PRIu32 ", %" PRIu32 ", ", wanted->holder,
               wanted->ttl_ms, rows_state_name(wanted->state), wanted->target,
               wanted->marked ? "TRUE" : without_mark, wanted->pulse_ttl_ms, wanted->hold_ms);
    if (hold_reason)
        statement_add_quoted(s, hold_reason, ROWS_TEXT_MAX);
    strbuf_add(s, "%s, %s)", hold_reason ? "" : "NULL", wanted->syncs ? "TRUE" : "FALSE");
    return statement_end(s);
}

int statement_write_lease(char *buffer, size_t size, const char *lease, enum lease_write kind,
                          const struct lease_version *expected, const struct lease_row *wanted,
                          const char *hold_reason, unsigned flags)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !transition_ok(kind, expected, wanted))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    if (flags & STATEMENT_CALL)
        return call_write_lease(&s, lease, expected, wanted, hold_reason, flags & STATEMENT_UNMARK);
    if (kind != LEASE_WRITE_RENEW && kind != LEASE_WRITE_RELEASE && !(flags & STATEMENT_NO_ROW))
        return -EINVAL; /* R31: after a claim by UPDATE, the old epoch could still commit */
    strbuf_add(&s, "UPDATE galera_lease.lease SET epoch = %" PRIu64 ", counter = %" PRIu64 ", nonce = ",
               wanted->version.epoch, wanted->version.counter);
    statement_add_nonce(&s, &wanted->version.nonce);
    strbuf_add(&s, ", holder = '%s', ttl_ms = %" PRIu32 ", state = '%s', target = '%s'", wanted->holder,
               wanted->ttl_ms, rows_state_name(wanted->state), wanted->target);
    if (wanted->marked) {
        strbuf_add(&s, ", pulse_ttl_ms = NULLIF(%" PRIu32 ", 0), mark = ", wanted->pulse_ttl_ms);
        statement_add_nonce(&s, &wanted->version.nonce);
    } else if (flags & STATEMENT_UNMARK) {
        strbuf_add(&s, ", pulse_ttl_ms = NULL, mark = NULL");
    }
    if (wanted->offer.ttl_ms != 0) {
        strbuf_add(&s, ", quick_offer = ");
        offer_add(&s, &wanted->offer);
    }
    /* These columns are only for display. */
    if (kind != LEASE_WRITE_RELEASE)
        strbuf_add(&s, ", renewed_at = UTC_TIMESTAMP(3)");
    if (wanted->hold_ms == 0)
        strbuf_add(&s, ", hold_until = NULL, hold_reason = ''");
    else
        strbuf_add(&s, ", hold_until = UTC_TIMESTAMP(3) + INTERVAL %" PRIu32 "000 MICROSECOND",
                   wanted->hold_ms);
    if (wanted->hold_ms != 0 && hold_reason) {
        strbuf_add(&s, ", hold_reason = ");
        statement_add_quoted(&s, hold_reason, ROWS_TEXT_MAX);
    }
    strbuf_add(&s, " WHERE name = '%s' AND epoch = %" PRIu64 " AND counter = %" PRIu64 " AND nonce = ", lease,
               expected->epoch, expected->counter);
    statement_add_nonce(&s, &expected->nonce);
    if (flags & STATEMENT_UNBLOCKED)
        strbuf_add(&s, " AND stopped_at IS NULL AND NOT reviving");
    if (flags & STATEMENT_NO_ROW)
        strbuf_add(&s, " AND FALSE");
    return statement_end(&s);
}

int statement_rehearse(char *buffer, size_t size, enum statement_rehearsal step, const char *lease,
                       const char *member, bool marks)
{
    /* For the name "~", write_lease creates a scratch lease with this version, and rolls it back. */
    const struct lease_version scratch = {.epoch = 1};
    struct lease_row wanted = {
        .version = {.epoch = 2, .counter = 1, .nonce = {{1}}}, .ttl_ms = 10000, .state = LEASE_ROW_HELD};
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strcpy(wanted.holder, member);
    if (step == REHEARSE_UPDATE)
        return statement_write_lease(buffer, size, lease, LEASE_WRITE_ACQUIRE, &scratch, &wanted, NULL,
                                     STATEMENT_NO_ROW | (marks ? STATEMENT_UNMARK : 0));
    strcpy(wanted.target, lease);
    strbuf_init(&s, buffer, size);
    return call_write_lease(&s, "~", &scratch, &wanted, NULL, marks);
}

/* How soon the member could take over. Negative: it could not. */
#define TAKEOVER_MS "COALESCE(TIMESTAMPDIFF(MICROSECOND, m.seen_at, m.ready_at) DIV 1000, -1)"
#define READS_PULSE "m.pulses_at <=> m.seen_at"

#define STAMP_AGE_MS "TIMESTAMPDIFF(MICROSECOND, m.seen_at, UTC_TIMESTAMP(3)) DIV 1000"
#define SHARED_AGE_MS                                                                                        \
    "COALESCE(TIMESTAMPDIFF(MICROSECOND, m.seen_at, GREATEST(UTC_TIMESTAMP(3), t.latest)) DIV 1000 - "       \
    "m.clock_offset_ms, " STAMP_AGE_MS ")"

/* Rows of former members stay in the table. Of more than @limit rows, the most recently seen are selected. */
int statement_read_members(char *buffer, size_t size, const char *lease, unsigned limit, bool can_read_pulse)
{
    struct strbuf s;

    if (!rows_name_ok(lease))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(
        &s,
        "SELECT m.name, HEX(m.incarnation), m.heartbeat, m.epoch_seen, m.priority, " FILE_DRIFT_DIGESTS_SQL
        ", m.port, m.http_port, "
        "GREATEST(0, " SHARED_AGE_MS "), m.address, m.role, m.why_not, m.version, m.sidecar, m.seen_at, ");
    if (can_read_pulse)
        strbuf_add(&s, READS_PULSE);
    else
        strbuf_add(&s, "IF(" PULSE_READ_SQL " > 0, " READS_PULSE ", NULL)", lease);
    strbuf_add(&s, ", " TAKEOVER_MS ", " SHARED_TIME_MS("UTC_TIMESTAMP(3)") ", " SHARED_TIME_MS("t.latest"));
    strbuf_add(&s,
               ", l.hold_until, l.hold_reason, m.reason_code, m.name = l.holder, " MEMBER_DETAIL_COLUMNS_SQL);
    strbuf_add(
        &s,
        "FROM (SELECT * FROM galera_lease.member WHERE lease = '%s' "
        "ORDER BY role = 'ended', seen_at DESC, name LIMIT %u) m "
        "JOIN (SELECT " SHARED_TIME_NEWEST_SQL " AS latest LIMIT 1) t "
        "LEFT JOIN galera_lease.lease l ON l.name = m.lease "
        "LEFT JOIN galera_lease.member h ON h.lease = m.lease AND h.name = l.holder " MEMBER_DETAIL_JOIN_SQL
        "ORDER BY m.name",
        lease, limit);
    return statement_end(&s);
}

/* The requests for a leader: for this lease, claimed by the given member, and without an outcome. */
#define OPEN_REQUESTS                                                                                        \
    "FROM galera_lease.request r WHERE lease = '%s' AND claimed_by = '%s' AND outcome = '' "                 \
    "AND action NOT IN ('ack', 'release')"

int statement_has_requests(char *buffer, size_t size, const char *lease)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(buffer, size, "EXISTS (SELECT 1 " OPEN_REQUESTS ")", lease, "");
}

int statement_read_requests(char *buffer, size_t size, const char *lease, const char *member, unsigned limit)
{
    if (!rows_name_ok(lease) || (member[0] && !rows_name_ok(member)))
        return -EINVAL;
    return statement_format(buffer, size,
                            "SELECT id, " ACTION_NAME_SQL ", target, " ACTION_EPOCH_SQL ", who, why, "
                            "GREATEST(0, TIMESTAMPDIFF(MICROSECOND, asked_at, UTC_TIMESTAMP(3)) DIV 1000), "
                            "hold_ms, " ACTION_ORIGIN_SQL " " OPEN_REQUESTS " ORDER BY id LIMIT %u",
                            lease, member, limit);
}

int statement_claim_request(char *buffer, size_t size, const char *lease, uint64_t request,
                            const char *member)
{
    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "UPDATE galera_lease.request SET claimed_by = '%s', claimed_at = UTC_TIMESTAMP(3) "
        "WHERE id = %" PRIu64 " AND lease = '%s' AND claimed_by = ''",
        member, request, lease);
}

int statement_finish_request(char *buffer, size_t size, const char *lease, uint64_t request,
                             const char *member, const char *outcome)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "UPDATE galera_lease.request SET outcome = ");
    statement_add_quoted(&s, outcome, ROWS_TEXT_MAX);
    strbuf_add(
        &s, ", finished_at = UTC_TIMESTAMP(3) WHERE id = %" PRIu64 " AND lease = '%s' AND claimed_by = '%s'",
        request, lease, member);
    return statement_end(&s);
}

/* Selects by id, so that a delayed statement cannot change requests that were claimed meanwhile. */
int statement_abandon_requests(char *buffer, size_t size, const char *lease, const uint64_t *requests,
                               size_t count, const char *member, const char *outcome)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member) || count == 0)
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "UPDATE galera_lease.request SET outcome = ");
    statement_add_quoted(&s, outcome, ROWS_TEXT_MAX);
    strbuf_add(&s, ", finished_at = UTC_TIMESTAMP(3) WHERE id IN (");
    for (size_t i = 0; i < count; i++)
        strbuf_add(&s, "%s%" PRIu64, i ? ", " : "", requests[i]);
    strbuf_add(&s, ") AND lease = '%s' AND claimed_by = '%s' AND outcome = ''", lease, member);
    return statement_end(&s);
}

#define HEARTBEAT_COLUMNS_MAX 17

/* The columns to write, in the order of add_heartbeat_values(). */
static size_t list_heartbeat_columns(const struct statement_heartbeat *h,
                                     const char *ret[HEARTBEAT_COLUMNS_MAX])
{
    /* incarnation is last: assignments run left to right, and the others test its old value. */
    static const char *const columns[] = {
        "ready_at", "heartbeat", "epoch_seen", "priority", "port",   "http_port", "reason_code", "role",
        "why_not",  "address",   "version",    "sidecar",  "digest", "seen_at",   "incarnation"};
    size_t count = 0;

    if (h->reads_pulse)
        ret[count++] = "pulses_at";
    if (h->shared_ms != 0)
        ret[count++] = "clock_offset_ms";
    memcpy(ret + count, columns, sizeof columns);
    return count + ARRAY_SIZE(columns);
}

static void add_heartbeat_values(struct strbuf *s, const struct lease_nonce *incarnation,
                                 const struct statement_heartbeat *h)
{
    static const struct lease_nonce no_incarnation;
    const struct {
        const char *text;
        size_t max;
    } texts[] = {{h->reason_code, ROWS_WORD_MAX}, {h->role, ROWS_WORD_MAX},    {h->why_not, ROWS_TEXT_MAX},
                 {h->address, ROWS_ADDRESS_MAX},  {h->version, ROWS_WORD_MAX}, {h->sidecar, ROWS_WORD_MAX},
                 {h->digest, ROWS_DIGEST_MAX}};

    if (h->reads_pulse)
        strbuf_add(s, "UTC_TIMESTAMP(3), ");
    if (h->shared_ms != 0)
        strbuf_add(s, "%" PRIu64 " - " SHARED_TIME_MS("UTC_TIMESTAMP(3)") ", ", h->shared_ms);
    if (h->takeover_ns == LEASE_NEVER)
        strbuf_add(s, "NULL, ");
    else
        strbuf_add(s, "UTC_TIMESTAMP(3) + INTERVAL %" PRIu64 "000 MICROSECOND, ",
                   h->takeover_ns / LEASE_NS_PER_MS);
    strbuf_add(s, "%" PRIu64 ", %" PRIu64 ", %" PRIu32 ", %u, %u, ", h->heartbeat, h->epoch_seen, h->priority,
               h->port, h->http_port);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        statement_add_quoted(s, texts[i].text, texts[i].max);
        strbuf_add(s, ", ");
    }
    strbuf_add(s, "UTC_TIMESTAMP(3), ");
    statement_add_nonce(s, h->ended ? &no_incarnation : incarnation);
}

int statement_write_heartbeat(char *buffer, size_t size, const char *lease, const char *member,
                              const struct lease_nonce *incarnation, const struct statement_heartbeat *h)
{
    const char *columns[HEARTBEAT_COLUMNS_MAX];
    size_t count = list_heartbeat_columns(h, columns);
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "INSERT INTO galera_lease.member (lease, name");
    for (size_t i = 0; i < count; i++)
        strbuf_add(&s, ", %s", columns[i]);
    strbuf_add(&s, ") VALUES ('%s', '%s', ", lease, member);
    add_heartbeat_values(&s, incarnation, h);
    strbuf_add(&s, ") ON DUPLICATE KEY UPDATE ");
    for (size_t i = 0; i < count; i++) {
        const char *c = columns[i];
        if (h->take_over) {
            strbuf_add(&s, "%s%s = VALUES(%s)", i > 0 ? ", " : "", c, c);
        } else {
            /*
             * Keep the old value if another run of a sidecar wrote the row. The statement then changes no
             * row, which tells the caller about that run.
             */
            strbuf_add(&s, "%s%s = IF(incarnation = ", i > 0 ? ", " : "", c);
            statement_add_nonce(&s, incarnation);
            strbuf_add(&s, ", VALUES(%s), %s)", c, c);
        }
    }
    return statement_end(&s);
}

/* A UTC literal, independent of the connection's time zone. */
static void add_time(struct strbuf *s, uint64_t at_ms)
{
    char text[FORMAT_TIME_SIZE];

    strbuf_add(s, "'%s'", format_utc_ms(at_ms, ' ', text));
}

/* IGNORE: the event may already be stored, if the answer to an earlier try was lost. */
int statement_insert_event(char *buffer, size_t size, const char *lease, const char *member,
                           const struct lease_nonce *incarnation, const struct statement_event *event)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member) || !event->what)
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(
        &s,
        "INSERT IGNORE INTO galera_lease.event (lease, epoch, member, what, reason, at, alarm, origin, "
        "number%s%s%s%s) VALUES ('%s', %" PRIu64 ", '%s', ",
        event->clock_offset_ms != 0 ? ", clock_offset_ms" : "",
        event->files_age_ms != 0 ? ", files_age_ms" : "", event->request_origin ? ", request_origin" : "",
        event->last_push ? ", last_push" : "", lease, event->epoch, member);
    statement_add_quoted(&s, event->what, ROWS_WORD_MAX);
    strbuf_add(&s, ", ");
    statement_add_quoted(&s, event->reason, ROWS_TEXT_MAX);
    strbuf_add(&s, ", ");
    add_time(&s, event->at_ms);
    strbuf_add(&s, ", %d, ", event->alarm);
    statement_add_nonce(&s, incarnation);
    strbuf_add(&s, ", %" PRIu64, event->number);
    if (event->clock_offset_ms != 0)
        strbuf_add(&s, ", %" PRId64, event->clock_offset_ms);
    if (event->files_age_ms != 0)
        strbuf_add(&s, ", %" PRIu64, event->files_age_ms);
    if (event->request_origin)
        strbuf_add(&s, ", '%s'", event->request_origin);
    if (event->last_push)
        strbuf_add(&s, ", '%s'", event->last_push);
    strbuf_add(&s, ")");
    return statement_end(&s);
}

int statement_report_sync(char *buffer, size_t size, const char *lease, const char *member,
                          const struct statement_sync_report *report)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.files_report('%s', '%s', %u, %" PRIu64 ", %" PRIu64 ", ", lease, member,
               report->preference, report->epoch, report->number);
    if (report->unstored)
        strbuf_add(&s, "%" PRIu64 ", ", report->unstored_ms);
    else
        strbuf_add(&s, "NULL, ");
    statement_add_quoted(&s, report->problem, ROWS_TEXT_MAX);
    strbuf_add(&s, ", ");
    statement_add_quoted(&s, report->remedy, ROWS_TEXT_MAX);
    strbuf_add(&s, ")");
    return statement_end(&s);
}

int statement_prune_events(char *buffer, size_t size, enum server server, enum schema_age age,
                           const char *lease, uint32_t days)
{
    const struct dialect *dialect = dialect_of(server);

    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(buffer, size, dialect->prune, lease, (unsigned)days, lease, (unsigned)days,
                            age == SCHEMA_AGE_PREVIOUS ? dialect->prune_receipts : "");
}

/* Each part uses an index and a limit, so a long history does not slow the query. */
int statement_read_history(char *buffer, size_t size, const char *lease)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(
        buffer, size,
        "SELECT 'lease' AS kind, acquired_at AS at, holder AS member, epoch, state AS what, "
        "hold_reason AS reason, COALESCE(hold_until, '') AS who, 0 AS alarm, 0 AS number, '' AS origin "
        "FROM galera_lease.lease WHERE name = '%s' UNION ALL "
        "(SELECT 'alarm', at, member, epoch, what, reason, '', 1, 0, '' FROM galera_lease.event "
        "WHERE lease = '%s' AND alarm = 1 AND acked_at IS NULL ORDER BY at DESC LIMIT %d) UNION ALL "
        "(SELECT * FROM ((SELECT 'event', at, member, epoch, what, reason, '' AS who, alarm, "
        "COALESCE(number, 0), request_origin AS origin "
        "FROM galera_lease.event e WHERE lease = '%s' ORDER BY at DESC LIMIT %d) "
        "UNION ALL (SELECT 'event', asked_at, target, " ACTION_EPOCH_SQL ", "
        "CONCAT('asked: ', " ACTION_NAME_SQL ", "
        "IF(hold_ms > 0, CONCAT(' ', hold_ms DIV 1000, ' s'), '')), why, who, 0, 0, '' "
        "FROM galera_lease.request "
        "WHERE lease = '%s' ORDER BY id DESC LIMIT %d) "
        "UNION ALL (SELECT 'event', finished_at, claimed_by, " ACTION_EPOCH_SQL ", "
        "CONCAT('answered: ', " ACTION_NAME_SQL "), outcome, who, 0, 0, '' "
        "FROM galera_lease.request WHERE lease = '%s' AND finished_at IS NOT NULL "
        "ORDER BY id DESC LIMIT %d)) AS newest ORDER BY at DESC LIMIT %d)",
        lease, lease, STATEMENT_ALARMS_MAX, lease, STATEMENT_HISTORY_MAX, lease, STATEMENT_HISTORY_MAX, lease,
        STATEMENT_HISTORY_MAX, STATEMENT_HISTORY_MAX);
}
