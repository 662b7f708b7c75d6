/* Reads the synced files from the database. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>

#include "database/link/dump_load.h"
#include "database/link/remedy.h"
#include "database/sql/statement.h"
#include "database/sql/sync_sql.h"
#include "optional/files/problem.h"
#include "optional/files/store_internal.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/utf8.h"

#define FETCH_IDS   48 /* this many chunks of the largest size fit in one answer */
#define VERIFY_IDS  128
#define MEMBER_ROWS 200
#define SQL_SIZE    WORKER_SQL_MAX

void store_deinit(struct store *s)
{
    chunks_deinit(&s->ids);
}

enum sync_result store_new_token(uint64_t *ret, struct problem *problem)
{
    if (getrandom(ret, sizeof *ret, 0) != (ssize_t)sizeof *ret)
        return sync_fail(problem, "", "The kernel gives no random numbers");
    *ret |= 1; /* never 0, which means that there is no head */
    return SYNC_OK;
}

static enum sync_result explain_load(unsigned error, struct problem *problem)
{
    sync_describe(problem, remedy_for(error), "The files wait: %s", dump_load_describe(error));
    return SYNC_RETRY;
}

static enum sync_result explain_error(struct store *s, const struct blocking_error *e,
                                      struct problem *problem)
{
    bool lacks_part = answer_table_missing(e->error) || answer_procedure_missing(e->error) ||
                      answer_column_missing(e->error) || e->error == ER_TABLEACCESS_DENIED_ERROR;
    bool lost_race = blocking_is_conflict(e) || e->error == ER_NO_REFERENCED_ROW_2;
    const char *remedy = remedy_at(e->stage, e->error);

    if (answer_closed_by_load(e->error))
        return explain_load(e->error, problem);
    s->broken = !lost_race && !lacks_part && e->error != ER_SIGNAL_EXCEPTION;
    if (lacks_part)
        return sync_fail(problem, advise("Run {init}"), "The schema has no tables for files: %s", e->text);
    if (e->error == ER_NET_PACKET_TOO_LARGE)
        remedy = "Set max_allowed_packet to at least 1M on each node";
    if (e->error == ER_RECORD_FILE_FULL || e->error == ER_DISK_FULL)
        remedy = "Free some space on the database nodes";
    if (e->error == ER_NO_REFERENCED_ROW_2)
        sync_describe(problem, "", "The epoch has changed, so this host can store nothing more");
    else
        sync_describe(problem, remedy ? remedy : advise("Run {check}"), "The database at %s failed: %s",
                      e->endpoint, e->text[0] ? e->text : WORKER_TIMEOUT_TEXT);
    return e->error == ER_SIGNAL_EXCEPTION ? SYNC_FAILED : SYNC_RETRY;
}

enum sync_result store_run(struct store *s, bool causal, const char *sql, struct table **ret_table,
                           struct problem *problem)
{
    struct blocking_error error = {};

    blocking_set_timeout(s->db, s->limit_ns);
    int r = ret_table ? blocking_query(s->db, causal, sql, ret_table, &error)
                      : blocking_exec(s->db, sql, NULL, &error);

    return r == BLOCKING_OK ? SYNC_OK : explain_error(s, &error, problem);
}

static uint64_t number_at(const struct table *table, size_t row, size_t column)
{
    uint64_t value = 0;

    table_u64(table, row, column, &value);
    return value;
}

/* ------------------------------------------------------------------ the head */

/* Decrypts a head. @cell has the key's fingerprint, followed by the encrypted head. */
static enum sync_head_state open_head(const struct store *s, const struct table_cell *cell,
                                      struct sync_head *ret)
{
    const size_t overhead = SEAL_FINGERPRINT_SIZE + SEAL_OVERHEAD;
    uint8_t plain[SYNC_HEAD_MAX];

    if (!cell)
        return SYNC_HEAD_NONE;
    if (cell->size <= overhead || cell->size - overhead > sizeof plain)
        return SYNC_HEAD_DAMAGED;
    if (seal_open(s->key, SEAL_HEAD, NULL, (const uint8_t *)cell->data + SEAL_FINGERPRINT_SIZE,
                  cell->size - SEAL_FINGERPRINT_SIZE, plain) &&
        sync_head_decode(plain, cell->size - overhead, ret))
        return SYNC_HEAD_VALID;
    *ret = (struct sync_head){};
    return memcmp(cell->data, s->key->fingerprint, SEAL_FINGERPRINT_SIZE) == 0 ? SYNC_HEAD_DAMAGED
                                                                               : SYNC_HEAD_WRONG_KEY;
}

static void open_restore(const struct store *s, const struct table_cell *cell, struct sync_restore *ret)
{
    uint8_t plain[SYNC_RESTORE_MAX];

    if (!cell || cell->size > sizeof plain + SEAL_OVERHEAD ||
        !seal_open(s->key, SEAL_RESTORE, NULL, (const uint8_t *)cell->data, cell->size, plain) ||
        !sync_restore_decode(plain, cell->size - SEAL_OVERHEAD, ret))
        *ret = (struct sync_restore){};
}

/* A hash of a member's report on its files (its row in file_member); 0: the report is empty. */
static uint64_t report_digest(const struct statement_sync_report *r)
{
    if (r->preference == 0 && !r->unstored && !r->problem[0])
        return 0;
    return hash_text(FORMAT(SYNC_TEXT_SIZE + 64, "%u %" PRIu64 " %" PRIu64 " %d %s", r->preference, r->epoch,
                            r->number, r->unstored, r->problem));
}

enum {
    MEMBER_NAME,
    MEMBER_PREFERENCE,
    MEMBER_EPOCH,
    MEMBER_NUMBER,
    MEMBER_PROBLEM,
    MEMBER_REMEDY,
    MEMBER_UNSTORED_MS,
    MEMBER_SPAN_MS,
    MEMBER_OBSOLETE
};

static void decode_unstored(const struct table *t, size_t row, struct sync_member *ret)
{
    ret->unstored = true;
    ret->unstored_ms = number_at(t, row, MEMBER_UNSTORED_MS);
    utf8_copy(ret->name, sizeof ret->name, table_text(t, row, MEMBER_NAME));
    utf8_copy(ret->problem, sizeof ret->problem, table_text(t, row, MEMBER_PROBLEM));
    utf8_copy(ret->remedy, sizeof ret->remedy, table_text(t, row, MEMBER_REMEDY));
}

static enum sync_result read_members(struct store *s, const char *holder, const char *owner,
                                     struct problem *problem)
{
    _cleanup_(table_freep) struct table *t = NULL;
    size_t count = 0;
    enum sync_result r =
        store_run(s, false, FORMAT(SQL_SIZE, SYNC_REPORTS_SQL, s->lease, MEMBER_ROWS), &t, problem);

    for (size_t i = 0; r == SYNC_OK && i < t->rows; i++) {
        const struct statement_sync_report row = {.preference = (unsigned)number_at(t, i, MEMBER_PREFERENCE),
                                                  .epoch = number_at(t, i, MEMBER_EPOCH),
                                                  .number = number_at(t, i, MEMBER_NUMBER),
                                                  .unstored = table_cell(t, i, MEMBER_UNSTORED_MS) != NULL,
                                                  .problem = table_text(t, i, MEMBER_PROBLEM)};

        if (table_equals(t, i, MEMBER_NAME, s->member))
            s->members.own_digest = report_digest(&row);
        if (row.unstored && table_equals(t, i, MEMBER_NAME, owner) &&
            !table_equals(t, i, MEMBER_OBSOLETE, "1")) {
            decode_unstored(t, i, &s->members.loss.owner);
            s->members.loss.span_ms = number_at(t, i, MEMBER_SPAN_MS);
        }
        if (row.unstored && (table_equals(t, i, MEMBER_NAME, holder) ||
                             (table_equals(t, i, MEMBER_NAME, owner) && !s->members.unstored.unstored)))
            decode_unstored(t, i, &s->members.unstored);
        if (count < LEASE_PREFERRED_MAX && number_at(t, i, MEMBER_PREFERENCE) != 0 &&
            rows_name_ok(table_text(t, i, MEMBER_NAME)))
            strcpy(s->members.preferred[count++], table_text(t, i, MEMBER_NAME));
    }
    /* Round to seconds, so that two reads in a row give the same result. */
    s->members.unstored.unstored_ms -= s->members.unstored.unstored_ms % 1000;
    return r;
}

enum sync_result store_read(struct store *s, bool causal, struct problem *problem)
{
    enum {
        EPOCH,
        HOLDER,
        SYNC,
        TOKEN,
        SEALED,
        RESTORE,
        TABLE_BYTES,
        FILES,
        BYTES,
        SNAPSHOTS,
        REPORTS,
        OWNER,
        STATE
    };
    _cleanup_(table_freep) struct table *t = NULL;
    enum sync_result r =
        store_run(s, causal, FORMAT(SQL_SIZE, SYNC_HEAD_SQL, s->lease, s->lease, s->lease), &t, problem);

    if (r != SYNC_OK)
        return r;
    if (t->rows == 0)
        return sync_fail(problem, advise("Run {init}"), "The database has no lease %s", s->lease);
    if (table_equals(t, 0, STATE, ROWS_STATE_RESTORED))
        return explain_load(WORKER_ERROR_RESTORED, problem);
    s->stored = (struct sync_stored){.epoch = number_at(t, 0, EPOCH),
                                     .other_holder = table_text(t, 0, HOLDER)[0] &&
                                                     !table_equals(t, 0, HOLDER, s->member),
                                     .closed = table_equals(t, 0, SYNC, "2")};
    s->stored.state = open_head(s, table_cell(t, 0, SEALED), &s->stored.head);
    open_restore(s, table_cell(t, 0, RESTORE), &s->stored.restore);
    s->lease_is_free = table_equals(t, 0, STATE, "free");
    s->token = number_at(t, 0, TOKEN);
    s->table_bytes = s->usage.table_bytes = number_at(t, 0, TABLE_BYTES);
    s->files = number_at(t, 0, FILES);
    s->bytes = number_at(t, 0, BYTES);
    s->snapshot_count = number_at(t, 0, SNAPSHOTS);
    s->members = (struct store_members){};
    return number_at(t, 0, REPORTS) != 0
               ? read_members(s, table_text(t, 0, HOLDER), table_text(t, 0, OWNER), problem)
               : SYNC_OK;
}

enum sync_result store_read_usage(struct store *s, struct problem *problem)
{
    _cleanup_(table_freep) struct table *t = NULL;
    enum sync_result r = store_run(s, false, FORMAT(SQL_SIZE, SYNC_USAGE_SQL, s->lease), &t, problem);

    if (r == SYNC_RETRY)
        return r;
    sync_usage_decode(t, &s->usage);
    return SYNC_OK;
}

enum sync_result store_list_snapshots(struct store *s, struct sync_snapshot ret[SYNC_SNAPSHOTS_MAX],
                                      size_t *ret_count, struct problem *problem)
{
    _cleanup_(table_freep) struct table *t = NULL;
    enum sync_result r =
        store_run(s, false, FORMAT(SQL_SIZE, SYNC_SNAPSHOTS_SQL, s->lease, SYNC_SNAPSHOTS_MAX), &t, problem);

    *ret_count = r == SYNC_OK ? min_u64(t->rows, SYNC_SNAPSHOTS_MAX) : 0;
    for (size_t i = 0; i < *ret_count; i++) {
        ret[i] = (struct sync_snapshot){.number = number_at(t, i, 0)};
        ret[i].valid = open_head(s, table_cell(t, i, 1), &ret[i].head) == SYNC_HEAD_VALID &&
                       sync_lineage_end(&ret[i].head.lineage).number == ret[i].number;
    }
    return r;
}

static void count_deleted(void *snapshot, enum manifest_change change, const struct manifest_entry *entry)
{
    ((struct sync_snapshot *)snapshot)->deleted +=
        change == MANIFEST_REMOVED && entry->kind != MANIFEST_DIRECTORY;
}

/* Compares the names, because a controller may have made as many new files as were deleted. */
enum sync_result store_count_deletions(struct store *s, struct sync_snapshot *list, size_t count,
                                       struct problem *problem)
{
    _cleanup_(manifest_deinit) struct manifest newer = {};
    const struct chunk_source source = store_source(s);
    size_t next = count;

    for (size_t i = 0; i < count; i++) {
        struct manifest manifest = {};
        enum sync_result r = list[i].valid
                                 ? manifest_load(&list[i].head.root, &source, &newer, &manifest, problem)
                                 : SYNC_DAMAGED;

        if (r == SYNC_DAMAGED)
            continue;
        if (r != SYNC_OK)
            return r;
        list[i].files = manifest.files;
        list[i].bytes = manifest.bytes;
        if (next < count) {
            list[i].next = next;
            manifest_compare(&manifest, &newer, count_deleted, &list[i]);
        }
        manifest_deinit(&newer);
        newer = manifest;
        next = i;
    }
    return SYNC_OK;
}

/* ------------------------------------------------------------------ chunks */

static bool read_id(const struct table *t, size_t row, struct sync_id *ret)
{
    const struct table_cell *cell = table_cell(t, row, 0);

    if (cell && cell->size == sizeof *ret)
        memcpy(ret, cell->data, sizeof *ret);
    return cell && cell->size == sizeof *ret;
}

static void add_id(struct strbuf *sql, const struct sync_id *id)
{
    strbuf_add(sql, "x'");
    strbuf_add_hex(sql, id->bytes, sizeof id->bytes);
    strbuf_add(sql, "'");
}

enum sync_result store_list_chunks(struct store *s, struct problem *problem)
{
    struct sync_id last = {};
    size_t rows = TABLE_ROWS_MAX;

    if (s->ids_token == s->token && s->token != 0)
        return SYNC_OK;
    chunks_deinit(&s->ids);
    s->ids_token = 0;
    for (bool first = true; rows == TABLE_ROWS_MAX; first = false) {
        _cleanup_(table_freep) struct table *t = NULL;
        char after[2 * sizeof last + 1];

        format_hex(last.bytes, sizeof last.bytes, after);
        const char *text =
            FORMAT(SQL_SIZE, SYNC_CHUNK_IDS_SQL, s->lease, first ? "=" : "", after, TABLE_ROWS_MAX);
        enum sync_result r = store_run(s, false, text, &t, problem);

        if (r != SYNC_OK)
            return r;
        for (rows = 0; rows < t->rows && read_id(t, rows, &last); rows++)
            if (!chunks_add(&s->ids, &last, NULL, sub_u64(number_at(t, rows, 1), SEAL_OVERHEAD)))
                return sync_no_memory(problem);
    }
    /* The chunks may have changed since we read the token. That is safe: our next write then fails. */
    s->ids_token = s->token;
    return SYNC_OK;
}

static enum sync_result fetch_batch(struct store *s, const char *sql, struct chunks *into, uint64_t *bytes,
                                    struct problem *problem)
{
    static uint8_t plain[SYNC_CHUNK_MAX];
    _cleanup_(table_freep) struct table *t = NULL;
    enum sync_result r = store_run(s, false, sql, &t, problem);

    for (size_t i = 0; r == SYNC_OK && i < t->rows; i++) {
        const struct table_cell *cell = table_cell(t, i, 1);
        struct sync_id id;

        if (!cell || cell->size > sizeof plain + SEAL_OVERHEAD || !read_id(t, i, &id) ||
            !seal_open(s->key, SEAL_CHUNK, &id, (const uint8_t *)cell->data, cell->size, plain))
            continue;
        *bytes += cell->size;
        if (!chunks_add(into, &id, plain, cell->size - SEAL_OVERHEAD))
            r = sync_no_memory(problem);
    }
    return r;
}

static enum sync_result fetch_chunks(void *userdata, const struct sync_id *ids, size_t count,
                                     struct chunks *into, struct problem *problem)
{
    struct store *s = userdata;
    enum sync_result r = SYNC_OK;
    uint64_t bytes = 0;

    for (size_t i = 0; r == SYNC_OK && i < count;) {
        char text[SQL_SIZE];
        struct strbuf sql;
        size_t wanted = 0;

        strbuf_init(&sql, text, sizeof text);
        strbuf_add(&sql, SYNC_CHUNKS_PREFIX, SYNC_CHUNK_MAX + SEAL_OVERHEAD, s->lease);
        for (; i < count && wanted < FETCH_IDS; i++) {
            const struct chunk *have = chunks_find(into, &ids[i]);

            if (have && have->data)
                continue;
            strbuf_add(&sql, "%s", wanted++ > 0 ? "," : "");
            add_id(&sql, &ids[i]);
        }
        strbuf_add(&sql, ")");
        if (wanted > 0)
            r = fetch_batch(s, text, into, &bytes, problem);
        if (s->progress && count > VERIFY_IDS) /* the total is an estimate */
            s->progress(s->userdata, bytes, bytes * count / i);
    }
    return r;
}

struct chunk_source store_source(struct store *s)
{
    return (struct chunk_source){.fetch = fetch_chunks, .userdata = s};
}

enum sync_result store_verify(struct store *s, const struct manifest *manifest, struct chunks *damaged,
                              struct problem *problem)
{
    _cleanup_(chunks_deinit) struct chunks all = {};
    enum sync_result r = manifest_list_chunks(manifest, &all) ? SYNC_OK : sync_no_memory(problem);
    uint64_t done = 0;

    chunks_sort(&all);
    for (const struct chunk *c = chunks_next(&all, NULL); r == SYNC_OK && c;) {
        _cleanup_(chunks_deinit) struct chunks found = {};
        struct sync_id ids[VERIFY_IDS];
        size_t count = 0;

        for (; c && count < VERIFY_IDS; c = chunks_next(&all, c)) {
            ids[count++] = c->id;
            done += c->size;
        }
        r = fetch_chunks(s, ids, count, &found, problem);
        for (size_t i = 0; r == SYNC_OK && i < count; i++)
            if (!chunks_find(&found, &ids[i]) && !chunks_add(damaged, &ids[i], NULL, 0))
                r = sync_no_memory(problem);
        if (s->progress)
            s->progress(s->userdata, done, all.bytes);
    }
    return r;
}

/* ------------------------------------------------------------------ writes that check no epoch */

enum sync_result store_ask_restore(struct store *s, const struct sync_snapshot *snapshot,
                                   const struct sync_selection *only, struct problem *problem)
{
    const struct sync_restore request = {s->stored.epoch, snapshot->number, snapshot->head.root, *only};
    uint8_t plain[SYNC_RESTORE_MAX], sealed[SYNC_RESTORE_MAX + SEAL_OVERHEAD];
    char hex[2 * sizeof sealed + 1];
    size_t size = sync_restore_encode(&request, plain);
    uint64_t token;

    if (store_new_token(&token, problem) != SYNC_OK)
        return SYNC_FAILED;
    if (!seal_close(s->key, SEAL_RESTORE, NULL, plain, size, sealed))
        return sync_no_memory(problem);
    format_hex(sealed, size + SEAL_OVERHEAD, hex);
    return store_run(s, false,
                     FORMAT(SQL_SIZE, SYNC_ASK_RESTORE_SQL, s->lease, s->token, token, hex, snapshot->number),
                     NULL, problem);
}

/*
 * An owner's report includes the number of the newest snapshot. So each new snapshot changes the report, and
 * the report is sent again with the current age of the unstored changes.
 */
struct statement_sync_report store_make_sync_report(const struct sync_status *status,
                                                    struct sync_position record, uint64_t now_ns)
{
    bool lasting = status->state != SYNC_STATE_UNKNOWN && status->problem.remedy[0];
    bool ahead = status->preference == SYNC_PREFER_AHEAD;

    return (struct statement_sync_report){.preference = status->preference,
                                          .epoch = ahead ? record.epoch : 0,
                                          .number = ahead           ? record.number
                                                    : status->owner ? status->snapshot
                                                                    : 0,
                                          .unstored = status->unstored_since_ns != 0 &&
                                                      (lasting || status->preference != SYNC_PREFER_NONE),
                                          .unstored_ms = sync_unstored_ns(status, now_ns) / LEASE_NS_PER_MS,
                                          .problem = lasting ? status->problem.text : "",
                                          .remedy = lasting ? status->problem.remedy : ""};
}

bool store_has_sync_report(const struct store *s, const struct statement_sync_report *report)
{
    return report_digest(report) == s->members.own_digest;
}

enum sync_result store_send_sync_report(struct store *s, const struct statement_sync_report *report,
                                        struct problem *problem)
{
    char sql[SQL_SIZE];

    if (statement_report_sync(sql, sizeof sql, s->lease, s->member, report) < 0)
        return sync_fail(problem, "", "The report on the files does not fit into a statement");
    s->members.own_digest = report_digest(report); /* if the write fails, the next read corrects this */
    return store_run(s, false, sql, NULL, problem);
}

/* ------------------------------------------------------------------ the last good start */

/*
 * The table file_start has the controller's last good (successful) start, and its snapshot (R24).
 */

#define REREAD_EVERY_CALLS 15 /* while a member has no row in member_detail, or the table cannot be read */

/*
 * Must the table file_start be read again? Not while the lease is held, and our copy lists the latest start
 * of the controller as good. That entry is revoked only if the controller crashes early. Its host then starts
 * it again, which gives the head a new epoch, or releases the lease. Either makes us read again.
 */
static bool may_have_changed(struct store *s)
{
    if (s->stored.state != SYNC_HEAD_VALID || s->stored.closed ||
        (s->starts.last.epoch == sync_lineage_end(&s->stored.head.lineage).epoch && !s->lease_is_free))
        return false;
    return ++s->starts_age >= REREAD_EVERY_CALLS || s->starts.by_all || s->starts_epoch != s->stored.epoch;
}

enum sync_result store_read_starts(struct store *s, bool causal, struct problem *problem)
{
    enum { EPOCH, SNAPSHOT, PREVIOUS_EPOCH, PREVIOUS_SNAPSHOT, BY_ALL };
    _cleanup_(table_freep) struct table *t = NULL;

    if (causal || may_have_changed(s)) {
        enum sync_result r =
            store_run(s, false, FORMAT(WORKER_SQL_MAX, SYNC_STARTS_SQL, s->lease), &t, problem);

        if (r == SYNC_RETRY)
            return r;
        s->starts = (struct sync_starts){.recorded = r == SYNC_OK};
        s->starts_age = 0;
        s->starts_epoch = s->stored.epoch;
    }
    if (t) {
        table_u64(t, 0, EPOCH, &s->starts.last.epoch);
        table_u64(t, 0, SNAPSHOT, &s->starts.last.number);
        table_u64(t, 0, PREVIOUS_EPOCH, &s->starts.previous.epoch);
        table_u64(t, 0, PREVIOUS_SNAPSHOT, &s->starts.previous.number);
        s->starts.by_all = table_equals(t, 0, BY_ALL, "1");
    }
    s->stored.starts = s->starts;
    return SYNC_OK;
}

enum sync_result store_record_starts(struct store *s, uint64_t epoch, const struct sync_starts *starts,
                                     struct problem *problem)
{
    const char *sql = FORMAT(WORKER_SQL_MAX, SYNC_RECORD_START_SQL, s->lease, epoch, starts->last.epoch,
                             starts->last.number, starts->previous.epoch, starts->previous.number);
    enum sync_result r = store_run(s, false, sql, NULL, problem);

    if (r == SYNC_OK)
        s->stored.starts = s->starts = *starts;
    return r;
}
