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

#define READ_COLUMNS                                                                                         \
    "SELECT l.epoch, l.counter, HEX(l.nonce), l.ttl_ms, l.state, l.holder, l.target, l.epoch_table, "
#define LEASE_COLUMNS "epoch, counter, nonce, ttl_ms, state, holder, target, epoch_table"
#define MARK_SQL      "IF(mark IS NULL, NULL, COALESCE(pulse_ttl_ms, 0))"
#define BLOCK_SQL     "CONCAT(stopped_at IS NOT NULL, retired_at IS NOT NULL, reviving <> 0, retired_by)"

/*
 * An older schema lacks some columns. In any_revision_sql, SQL then finds their names in the outer derived
 * table "absent", where they are NULL. So that query works with every revision, even if init runs while we
 * are connected. It costs the server 25 % more, so we use current_sql if the columns surely exist.
 */
int statement_read_lease(char *buffer, size_t size, const char *lease, bool has_columns, bool reads_offer)
{
    static const char current_sql[] = READ_COLUMNS MARK_SQL
        ", " PULSE_READ_SQL ", " BLOCK_SQL ", sync%s FROM galera_lease.lease_and_epoch l WHERE l.name = '%s'";
    static const char any_revision_sql[] = READ_COLUMNS
        "(SELECT " MARK_SQL " FROM galera_lease.lease WHERE name = '%s'), " PULSE_READ_SQL
        ", (SELECT " BLOCK_SQL " FROM galera_lease.lease_and_epoch WHERE name = '%s')"
        ", (SELECT sync FROM galera_lease.lease_and_epoch WHERE name = '%s')%s"
        " FROM (SELECT " LEASE_COLUMNS " FROM galera_lease.lease_and_epoch WHERE name = '%s') l, "
        "(SELECT NULL AS mark, NULL AS pulse_ttl_ms, NULL AS stopped_at, NULL AS retired_at, "
        "NULL AS reviving, NULL AS retired_by, NULL AS sync) absent";

    if (!rows_name_ok(lease))
        return -EINVAL;
    const char *offer = reads_offer ? FORMAT(256, ", " OFFER_READ_SQL, lease) : "";

    return has_columns
               ? statement_format(buffer, size, current_sql, lease, offer, lease)
               : statement_format(buffer, size, any_revision_sql, lease, lease, lease, lease, offer, lease);
}

/*
 * Makes a write with a new epoch change nothing unless the lease table is InnoDB, which Galera replicates.
 * After each write we check that it got a GTID, but that would miss a wrong engine: such a write also changes
 * the table `epoch`, and that part may replicate alone. The write locks the table, so the engine cannot
 * change meanwhile.
 */
#define REPLICATION_ENGINE_CONDITION                                                                         \
    " AND (SELECT engine FROM information_schema.tables WHERE table_schema = 'galera_lease' AND table_name " \
    "= 'lease') = 'InnoDB'"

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
    /* R18: @galera_lease_syncs tells the lease table's trigger that this sidecar syncs files. */
    strbuf_add(&s, "UPDATE galera_lease.lease SET epoch = %s%" PRIu64 ", counter = %" PRIu64 ", nonce = ",
               wanted->syncs ? "@galera_lease_syncs := " : "", wanted->version.epoch,
               wanted->version.counter);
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
    if (wanted->version.epoch != expected->epoch) /* each start of the controller has a new epoch */
        strbuf_add(&s, ", acquired_at = UTC_TIMESTAMP(3)");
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
    else if ((flags & STATEMENT_REPLICATED) && wanted->version.epoch != expected->epoch)
        strbuf_add(&s, "%s", REPLICATION_ENGINE_CONDITION);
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
    if (step == REHEARSE_LAYOUT)
        return statement_format(buffer, size, "SELECT claimed_nonce FROM galera_lease.lease WHERE FALSE");
    strcpy(wanted.holder, member);
    if (step == REHEARSE_UPDATE)
        return statement_write_lease(buffer, size, lease, LEASE_WRITE_ACQUIRE, &scratch, &wanted, NULL,
                                     STATEMENT_NO_ROW | (marks ? STATEMENT_UNMARK : 0));
    strcpy(wanted.target, lease);
    strbuf_init(&s, buffer, size);
    return call_write_lease(&s, "~", &scratch, &wanted, NULL, marks);
}

#define READS_PULSE_ANY_REVISION                                                                             \
    "(SELECT (SELECT IF(pulses_at <=> 0, NULL, pulses_at <=> p.seen_at) FROM galera_lease.member p "         \
    "WHERE p.lease = m.lease AND p.name = m.name) FROM (SELECT 0 AS pulses_at) absent)"

/* How soon the member could take over. Negative: it has published no time. NULL: the schema is too old. */
#define TAKEOVER_MS(row) "COALESCE(TIMESTAMPDIFF(MICROSECOND, " row "seen_at, " row "ready_at) DIV 1000, -1)"
/*
 * NULL if the schema lacks clock_offset_ms. The query below then supplies 0.5 for that column, a value that
 * no real row has.
 */
#define TAKEOVER_MS_OR_NULL "IF(clock_offset_ms <=> 0.5, NULL, " TAKEOVER_MS("") ")"
#define TAKEOVER_MS_ANY_REVISION                                                                             \
    "(SELECT (SELECT " TAKEOVER_MS_OR_NULL " FROM galera_lease.member p WHERE p.lease = m.lease AND "        \
    "p.name = m.name) FROM (SELECT 0 AS ready_at, 0.5 AS clock_offset_ms) absent)"

/* R31: true if the member m claims by UPDATE, which a lease table without triggers refuses. */
#define BLOCKED_SQL                                                                                          \
    ROWS_CLAIMS_BY_UPDATE_SQL " AND (SELECT (SELECT claimed_nonce IS NOT NULL FROM galera_lease.lease "      \
                              "WHERE name = m.lease) FROM (SELECT NULL AS claimed_nonce) absent)"

#define STAMP_AGE_MS "TIMESTAMPDIFF(MICROSECOND, m.seen_at, UTC_TIMESTAMP(3)) DIV 1000"
#define SHARED_AGE_MS                                                                                        \
    "COALESCE(TIMESTAMPDIFF(MICROSECOND, m.seen_at, GREATEST(UTC_TIMESTAMP(3), t.latest)) DIV 1000 - "       \
    "m.clock_offset_ms, " STAMP_AGE_MS ")"

#define EVENT_CODES_EXIST_SQL                                                                                \
    "EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = 'galera_lease' AND "              \
    "table_name = 'event' AND column_name = 'last_push')"

/* Rows of former members stay in the table. Of more than @limit rows, the most recently seen are selected. */
int statement_read_members(char *buffer, size_t size, const char *lease, unsigned limit, unsigned schema)
{
    bool has_pulse = schema & STATEMENT_HAS_PULSE, has_ready = schema & STATEMENT_HAS_READY;
    bool has_details = schema & STATEMENT_HAS_DETAILS;
    struct strbuf s;

    if (!rows_name_ok(lease))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(
        &s,
        "SELECT m.name, HEX(m.incarnation), m.heartbeat, m.epoch_seen, m.priority, " FILE_DRIFT_DIGESTS_SQL
        ", m.port, m.http_port, "
        "GREATEST(0, %s), m.address, m.role, m.why_not, m.version, m.sidecar, m.seen_at, ",
        has_ready ? SHARED_AGE_MS : STAMP_AGE_MS);
    if (has_pulse)
        strbuf_add(&s, "m.pulses_at <=> m.seen_at ");
    else
        strbuf_add(&s, "IF(" PULSE_READ_SQL " > 0, " READS_PULSE_ANY_REVISION ", NULL) ", lease);
    strbuf_add(&s, ", %s, " SHARED_TIME_MS("UTC_TIMESTAMP(3)") ", " SHARED_TIME_MS("t.latest") " ",
               has_ready ? TAKEOVER_MS("m.") : TAKEOVER_MS_ANY_REVISION);
    strbuf_add(&s, ", l.hold_until, l.hold_reason, %s%s ",
               schema & STATEMENT_FIND_EVENT_CODES ? "2 * " EVENT_CODES_EXIST_SQL " + " : "",
               has_details ? "1, m.reason_code, m.name = l.holder, " BLOCKED_SQL
                             ", " MEMBER_DETAIL_COLUMNS_SQL
                           : MEMBER_DETAIL_EXISTS_SQL);
    if (has_details)
        strbuf_add(&s, ", %s, %s ",
                   schema & STATEMENT_HAS_CONDITIONS ? "d.conditions"
                                                     : MEMBER_DETAIL_OPTIONAL_SQL("conditions"),
                   schema & STATEMENT_HAS_NODES ? "d.nodes" : MEMBER_DETAIL_OPTIONAL_SQL("nodes"));
    if (has_details && (schema & STATEMENT_READ_IDENTITY))
        strbuf_add(&s, ", " MEMBER_DETAIL_OPTIONAL_SQL("command_identity") " ");
    strbuf_add(&s,
               "FROM (SELECT * FROM galera_lease.member WHERE lease = '%s' "
               "ORDER BY role = 'ended', seen_at DESC, name LIMIT %u) m "
               "JOIN (SELECT " SHARED_TIME_NEWEST_SQL " AS latest LIMIT 1) t "
               "LEFT JOIN galera_lease.lease l ON l.name = m.lease "
               "LEFT JOIN galera_lease.member h ON h.lease = m.lease AND h.name = l.holder "
               "%sORDER BY m.name",
               lease, limit, has_details ? MEMBER_DETAIL_JOIN_SQL : "");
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

/* The columns that the schema has, in the order of add_heartbeat_values(). */
static size_t list_heartbeat_columns(const struct statement_heartbeat *h,
                                     const char *ret[HEARTBEAT_COLUMNS_MAX])
{
    /* incarnation is last: assignments run left to right, and the others test its old value. */
    static const char *const columns[] = {"heartbeat", "epoch_seen", "priority",   "port",    "http_port",
                                          "role",      "why_not",    "address",    "version", "sidecar",
                                          "digest",    "seen_at",    "incarnation"};
    size_t count = 0;

    if (h->reason_code)
        ret[count++] = "reason_code";
    if (h->reads_pulse)
        ret[count++] = "pulses_at";
    if (h->shared_ms != 0)
        ret[count++] = "clock_offset_ms";
    if (h->has_ready_column)
        ret[count++] = "ready_at";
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
    } texts[] = {{h->role, ROWS_WORD_MAX},    {h->why_not, ROWS_TEXT_MAX}, {h->address, ROWS_ADDRESS_MAX},
                 {h->version, ROWS_WORD_MAX}, {h->sidecar, ROWS_WORD_MAX}, {h->digest, ROWS_DIGEST_MAX}};

    if (h->reason_code)
        strbuf_add(s, "'%s', ", h->reason_code);
    if (h->reads_pulse)
        strbuf_add(s, "UTC_TIMESTAMP(3), ");
    if (h->shared_ms != 0)
        strbuf_add(s, "%" PRIu64 " - " SHARED_TIME_MS("UTC_TIMESTAMP(3)") ", ", h->shared_ms);
    if (h->has_ready_column && h->takeover_ns == LEASE_NEVER)
        strbuf_add(s, "NULL, ");
    else if (h->has_ready_column)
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

int statement_prune_events(char *buffer, size_t size, enum server server, const char *lease, uint32_t days)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(buffer, size, dialect_of(server)->prune, lease, (unsigned)days, lease,
                            (unsigned)days);
}

#define ORIGIN_ANY_REVISION                                                                                  \
    "(SELECT (SELECT request_origin FROM galera_lease.event p WHERE p.id = e.id) "                           \
    "FROM (SELECT '' AS request_origin) absent)"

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
        "COALESCE(number, 0), " ORIGIN_ANY_REVISION " AS origin "
        "FROM galera_lease.event e WHERE lease = '%s' ORDER BY at DESC LIMIT %d) "
        "UNION ALL (SELECT 'event', asked_at, target, " ACTION_EPOCH_SQL ", "
        "CONCAT('asked: ', " ACTION_NAME_SQL ", "
        "IF(hold_ms > 0, CONCAT(' ', hold_ms DIV 1000, ' s'), '')), why, who, 0, 0, '' "
        "FROM galera_lease.request "
        "WHERE lease = '%s' ORDER BY id DESC LIMIT %d) "
        "UNION ALL (SELECT 'event', finished_at, claimed_by, " ACTION_EPOCH_SQL ", "
        "CONCAT('answered: ', " ACTION_NAME_SQL "), " ACTION_OUTCOME_SQL ", "
        "who, 0, 0, '' "
        "FROM galera_lease.request WHERE lease = '%s' AND finished_at IS NOT NULL "
        "ORDER BY id DESC LIMIT %d)) AS newest ORDER BY at DESC LIMIT %d)",
        lease, lease, STATEMENT_ALARMS_MAX, lease, STATEMENT_HISTORY_MAX, lease, STATEMENT_HISTORY_MAX, lease,
        STATEMENT_HISTORY_MAX, STATEMENT_HISTORY_MAX);
}
