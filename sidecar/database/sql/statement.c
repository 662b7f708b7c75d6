#include "database/sql/statement.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "database/sql/drain.h"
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

int statement_end_with_commit(struct strbuf *statement)
{
    strbuf_add(statement, ")" STATEMENT_COMMIT);
    return statement_end(statement);
}

void statement_add_text(struct strbuf *call, const char *text, size_t max)
{
    strbuf_add(call, text ? ", " : ", NULL");
    if (text)
        statement_add_quoted(call, text, max);
}

void statement_add_time(struct strbuf *call, uint64_t ms)
{
    char text[FORMAT_TIME_SIZE];

    statement_add_text(call, ms == 0 ? NULL : format_utc_ms(ms, ' ', text), sizeof text);
}

static void add_number(struct strbuf *call, bool is_known, uint64_t number)
{
    strbuf_add(call, ", %s", is_known ? FORMAT(24, "%" PRIu64, number) : "NULL");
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

/* The arguments that write_lease and renew_lease begin with. */
static void begin_lease_call(struct strbuf *s, const char *procedure, const char *lease,
                             const struct lease_version *expected, unsigned flags)
{
    strbuf_add(s, "CALL galera_lease.%s('%s', %" PRIu64, procedure, lease, expected->epoch);
    add_number(s, !(flags & STATEMENT_NO_ROW), expected->counter);
    strbuf_add(s, ", ");
    statement_add_nonce(s, &expected->nonce);
}

/* Their arguments from the holder to the reason of a hold. */
static void add_wanted_row(struct strbuf *s, const struct lease_row *wanted, const char *hold_reason,
                           unsigned flags)
{
    const char *without_mark = flags & STATEMENT_UNMARK ? "FALSE" : "NULL";

    strbuf_add(s, ", '%s', %" PRIu32 ", '%s', '%s', %s, %" PRIu32 ", %" PRIu32, wanted->holder,
               wanted->ttl_ms, rows_state_name(wanted->state), wanted->target,
               wanted->marked ? "TRUE" : without_mark, wanted->pulse_ttl_ms, wanted->hold_ms);
    statement_add_text(s, hold_reason, ROWS_TEXT_MAX);
}

static int call_write_lease(struct strbuf *s, const char *lease, const struct lease_version *expected,
                            const struct lease_row *wanted, const char *hold_reason, unsigned flags)
{
    begin_lease_call(s, "write_lease", lease, expected, 0);
    strbuf_add(s, ", %" PRIu64 ", ", wanted->version.epoch);
    statement_add_nonce(s, &wanted->version.nonce);
    add_wanted_row(s, wanted, hold_reason, flags);
    strbuf_add(s, ", %s)", wanted->syncs ? "TRUE" : "FALSE");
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
        return call_write_lease(&s, lease, expected, wanted, hold_reason, flags);
    if (kind != LEASE_WRITE_RENEW && kind != LEASE_WRITE_RELEASE && !(flags & STATEMENT_NO_ROW))
        return -EINVAL; /* R31: only write_lease fences the old epoch */
    begin_lease_call(&s, "renew_lease", lease, expected, flags);
    add_wanted_row(&s, wanted, hold_reason, flags);
    strbuf_add(&s, ", %s, ", flags & STATEMENT_UNBLOCKED ? "TRUE" : "FALSE");
    if (wanted->offer.ttl_ms != 0)
        offer_add(&s, &wanted->offer);
    else
        strbuf_add(&s, "NULL");
    return statement_end_with_commit(&s);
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
    return call_write_lease(&s, "~", &scratch, &wanted, NULL, marks ? STATEMENT_UNMARK : 0);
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
               ", l.hold_until, l.hold_reason, m.reason_code, m.name = l.holder, " MEMBER_DETAIL_COLUMNS_SQL
               ", " DRAIN_COLUMNS_SQL " ");
    strbuf_add(&s,
               "FROM (SELECT * FROM galera_lease.member m WHERE m.lease = '%s' "
               "ORDER BY role = 'ended', seen_at DESC, name LIMIT %u) m "
               "JOIN (SELECT " SHARED_TIME_NEWEST_SQL " AS latest LIMIT 1) t "
               "LEFT JOIN galera_lease.lease l ON l.name = m.lease "
               "LEFT JOIN galera_lease.member h ON h.lease = m.lease AND h.name = "
               "l.holder " MEMBER_DETAIL_JOIN_SQL DRAIN_JOIN_SQL "ORDER BY m.name",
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
    return statement_format(buffer, size,
                            "CALL galera_lease.claim_request('%s', %" PRIu64 ", '%s')" STATEMENT_COMMIT,
                            lease, request, member);
}

int statement_finish_request(char *buffer, size_t size, const char *lease, uint64_t request,
                             const char *member, const char *outcome)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.finish_request('%s', %" PRIu64 ", '%s', ", lease, request, member);
    statement_add_quoted(&s, outcome, ROWS_TEXT_MAX);
    return statement_end_with_commit(&s);
}

int statement_abandon_requests(char *buffer, size_t size, const char *lease, const uint64_t *requests,
                               size_t count, const char *member, const char *outcome)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member) || count == 0)
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.abandon_requests('%s', '", lease);
    for (size_t i = 0; i < count; i++)
        strbuf_add(&s, "%s%" PRIu64, i ? "," : "", requests[i]);
    strbuf_add(&s, "', '%s', ", member);
    statement_add_quoted(&s, outcome, ROWS_TEXT_MAX);
    return statement_end_with_commit(&s);
}

int statement_write_heartbeat(char *buffer, size_t size, const char *lease, const char *member,
                              const struct lease_nonce *incarnation, const struct statement_heartbeat *h)
{
    static const struct lease_nonce no_incarnation;
    const struct {
        const char *text;
        size_t max;
    } texts[] = {{h->reason_code, ROWS_WORD_MAX}, {h->role, ROWS_WORD_MAX},    {h->why_not, ROWS_TEXT_MAX},
                 {h->address, ROWS_ADDRESS_MAX},  {h->version, ROWS_WORD_MAX}, {h->sidecar, ROWS_WORD_MAX},
                 {h->digest, ROWS_DIGEST_MAX}};
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.write_heartbeat('%s', '%s', ", lease, member);
    if (h->take_over)
        strbuf_add(&s, "NULL");
    else
        statement_add_nonce(&s, incarnation);
    strbuf_add(&s, ", ");
    statement_add_nonce(&s, h->ended ? &no_incarnation : incarnation);
    strbuf_add(&s, ", %s", h->reads_pulse ? "TRUE" : "FALSE");
    add_number(&s, h->shared_ms != 0, h->shared_ms);
    add_number(&s, h->takeover_ns != LEASE_NEVER, h->takeover_ns / LEASE_NS_PER_MS);
    strbuf_add(&s, ", %" PRIu64 ", %" PRIu64 ", %" PRIu32 ", %u, %u", h->heartbeat, h->epoch_seen,
               h->priority, h->port, h->http_port);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
        statement_add_text(&s, texts[i].text ?: "", texts[i].max);
    return statement_end_with_commit(&s);
}

int statement_insert_event(char *buffer, size_t size, const char *lease, const char *member,
                           const struct lease_nonce *incarnation, const struct statement_event *event)
{
    struct strbuf s;

    if (!rows_name_ok(lease) || !rows_name_ok(member) || !event->what)
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.add_event('%s', %" PRIu64 ", '%s'", lease, event->epoch, member);
    statement_add_text(&s, event->what, ROWS_WORD_MAX);
    statement_add_text(&s, event->reason ?: "", ROWS_TEXT_MAX);
    statement_add_time(&s, max_u64(event->at_ms, 1));
    strbuf_add(&s, ", %d, ", event->alarm);
    statement_add_nonce(&s, incarnation);
    strbuf_add(&s, ", %" PRIu64 ", %" PRId64, event->number, event->clock_offset_ms);
    add_number(&s, event->files_age_ms != 0, event->files_age_ms);
    statement_add_text(&s, event->request_origin ?: "", ROWS_WORD_MAX);
    statement_add_text(&s, event->last_push ?: "", ROWS_WORD_MAX);
    return statement_end_with_commit(&s);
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

int statement_prune_events(char *buffer, size_t size, const char *lease, uint32_t days)
{
    if (!rows_name_ok(lease))
        return -EINVAL;
    return statement_format(buffer, size, "CALL galera_lease.prune_history('%s', %" PRIu32 ")", lease, days);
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
