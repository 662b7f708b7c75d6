#include "database/blocking/blocking.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "database/blocking/batch_answers.h"
#include "database/link/admission.h"
#include "database/link/resolver.h"
#include "database/sql/batch.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"

#define CONFLICT_TRIES 5

struct blocking {
    struct worker *worker;
    uint64_t end_ns; /* the deadline, as clocks_boot_ns() */
    struct followed {
        char name[LEASE_NAME_MAX + 1];
        struct sightings sightings;
    } *leases;
    size_t lease_count;
    char *lease_names; /* for batch_statement() */
    struct batch_answers answers;
    struct blocking_batch batch;
    bool waits_for_locks, requires_objects;
    struct blocking_error closed; /* why there is no worker */
    struct blocking_error last, kept;
};

static void fill_error(struct blocking_error *error, const struct worker *worker,
                       const struct worker_result *result)
{
    *error = (struct blocking_error){.result = result->error == WORKER_ERROR_MALFORMED ? BLOCKING_MALFORMED
                                                                                       : BLOCKING_FAILED,
                                     .error = result->error,
                                     .stage = result->stage,
                                     .outcome = result->outcome,
                                     .non_primary = result->non_primary};
    memcpy(error->endpoint, worker_config(worker)->endpoint.text, sizeof(error->endpoint));
    memcpy(error->text, result->text, sizeof(error->text));
}

bool blocking_is_conflict(const struct blocking_error *error)
{
    return error->error == ER_LOCK_DEADLOCK || error->error == ER_LOCK_WAIT_TIMEOUT ||
           error->error == ER_CHECKREAD;
}

/* Ends the connection. Later statements are not sent, and fail with @why. */
static void drop_worker(struct blocking *db, const struct blocking_error *why)
{
    db->worker = worker_abandon(db->worker);
    db->closed = *why;
    db->closed.outcome = LEASE_RESULT_REFUSED;
}

static struct blocking_error error_of_errno(int r)
{
    struct blocking_error error = {.result = r, .outcome = LEASE_RESULT_REFUSED};

    snprintf(error.text, sizeof error.text, "%s", strerror(-r));
    return error;
}

/* Runs one operation until @end_ns. After BLOCKING_TIMEOUT its thread may be stuck, so we drop the
 * connection. */
static int run_operation(struct blocking *db, uint64_t end_ns, enum worker_kind kind, bool causal,
                         const char *sql, struct worker_result *ret_result, struct blocking_error *ret_error)
{
    *ret_error = (struct blocking_error){.outcome = LEASE_RESULT_REFUSED};
    if (!db->worker) {
        *ret_error = db->closed;
        return db->closed.result;
    }
    int r = worker_submit(db->worker, 0, kind, causal, sql);
    if (r < 0) {
        *ret_error = error_of_errno(r);
        return r;
    }
    struct pollfd fd = {.fd = worker_fd(db->worker), .events = POLLIN};
    while (worker_take_result(db->worker, ret_result) == 0) {
        uint64_t now_ns = clocks_boot_ns();
        if (now_ns >= end_ns) {
            struct worker_result timeout =
                worker_timeout_result(db->worker, kind == WORKER_WRITE || kind == WORKER_CALL);

            fill_error(ret_error, db->worker, &timeout);
            ret_error->result = BLOCKING_TIMEOUT;
            drop_worker(db, ret_error);
            return BLOCKING_TIMEOUT;
        }
        poll(&fd, 1, (int)((end_ns - now_ns + LEASE_NS_PER_MS - 1) / LEASE_NS_PER_MS));
    }
    if (!ret_result->error)
        return BLOCKING_OK;
    fill_error(ret_error, db->worker, ret_result);
    worker_result_deinit(ret_result);
    return ret_error->result;
}

static int try_endpoint(struct blocking *db, const struct blocking_config *config, size_t i, uint64_t end_ns,
                        struct blocking_error *ret_error)
{
    struct worker_config wc = {.endpoint = config->endpoints[i],
                               .local_socket = config->local_socket,
                               .for_command = !config->for_sidecar,
                               .bulk = config->bulk,
                               .require_lease_support = config->require_lease_support,
                               .standalone = config->standalone,
                               .experimental_pxc = config->experimental_pxc,
                               .dirty_reads = config->dirty_reads};
    uint64_t limit_s = config->limit_ns / LEASE_NS_PER_S + 1;
    struct worker_result result = {};

    if (strlen(config->user) > ENDPOINT_USER_MAX ||
        (config->password && strlen(config->password) > ENDPOINT_PASSWORD_MAX))
        return -EINVAL;
    strcpy(wc.user, config->user);
    strcpy(wc.password, config->password ? config->password : "");
    if (config->lease)
        admission_format_tag(wc.tag, config->lease, config->member,
                             config->bulk ? ADMISSION_SYNC : ADMISSION_OTHER);
    snprintf(wc.backoff_dir, sizeof(wc.backoff_dir), "%s", config->run_dir ? config->run_dir : "");
    wc.tls = config->tls;
    wc.connect_timeout_s = wc.io_timeout_s = (uint32_t)min_u64(limit_s, 3600);
    int r = worker_new(&wc, &db->worker);
    explicit_bzero(wc.password, sizeof(wc.password));
    if (r < 0)
        return r;
    r = run_operation(db, end_ns, WORKER_CONNECT, false, NULL, &result, ret_error);
    if (r != BLOCKING_OK)
        db->worker = worker_abandon(db->worker);
    if (r == BLOCKING_TIMEOUT && resolver_is_waiting(wc.endpoint.host, false)) {
        ret_error->error = CR_UNKNOWN_HOST;
        snprintf(ret_error->text, sizeof ret_error->text, RESOLVER_SILENT_TEXT);
    }
    return r;
}

/* For writes, avoid a node that is read-only or has not caught up. */
static bool is_suitable(const struct blocking_config *config, const struct worker_facts *facts)
{
    return !config->prefer_writable || (facts->writable && (facts->synced || !facts->galera));
}

/* Keeps one unsuitable endpoint as a fallback: the first that is writable, or else the first. */
static void keep_fallback(struct blocking *db, struct worker **fallback)
{
    bool better = *fallback && worker_facts(db->worker)->writable && !worker_facts(*fallback)->writable;

    if (*fallback && !better) {
        db->worker = worker_abandon(db->worker);
        return;
    }
    worker_abandon(*fallback);
    *fallback = db->worker;
    db->worker = NULL;
}

static int connect_any(struct blocking *db, const struct blocking_config *config,
                       struct blocking_error *ret_error)
{
    struct worker *fallback = NULL;
    int r = BLOCKING_UNREACHABLE;

    for (size_t i = 0; i < config->endpoint_count; i++) {
        /* Share the time, so that a silent endpoint leaves some for the others and the fallback. */
        size_t shares = config->endpoint_count - i + (fallback ? 1 : 0);
        uint64_t now_ns = clocks_boot_ns();
        uint64_t left_ns = sub_u64(db->end_ns, now_ns);
        r = try_endpoint(db, config, i, now_ns + left_ns / shares, ret_error);
        if (r < 0 || (r == BLOCKING_OK && is_suitable(config, blocking_facts(db)))) {
            worker_abandon(fallback);
            return r;
        }
        if (r == BLOCKING_OK)
            keep_fallback(db, &fallback);
        else if (config->errors)
            config->errors[i] = *ret_error;
    }
    db->worker = fallback;
    return fallback ? BLOCKING_OK : BLOCKING_UNREACHABLE;
}

/* Makes @error the last result, and with @keeps also the kept failure. Returns that result. */
static int record(struct blocking *db, const struct blocking_error *error, bool keeps)
{
    db->last = *error;
    if (keeps)
        blocking_keep_error(db, error);
    return error->result;
}

static void forget_leases(struct blocking *db)
{
    free(steal_ptr(db->leases));
    free(steal_ptr(db->lease_names));
    db->lease_count = 0;
    db->batch = (struct blocking_batch){};
    batch_answers_deinit(&db->answers);
}

struct blocking *blocking_new(void)
{
    struct blocking *db = calloc(1, sizeof *db);

    if (db)
        blocking_disconnect(db);
    return db;
}

int blocking_connect(struct blocking *db, const struct blocking_config *config)
{
    struct blocking_error error = {.outcome = LEASE_RESULT_REFUSED};

    blocking_disconnect(db);
    forget_leases(db);
    db->waits_for_locks = db->requires_objects = false;
    blocking_set_timeout(db, config->limit_ns);
    int r = connect_any(db, config, &error);

    if (r == BLOCKING_OK)
        return record(db, &(struct blocking_error){0}, false);
    if (r < 0)
        error = error_of_errno(r);
    error.result = r;
    drop_worker(db, &error);
    return record(db, &error, true);
}

void blocking_disconnect(struct blocking *db)
{
    drop_worker(db, &(struct blocking_error){.result = BLOCKING_UNREACHABLE, .text = "not connected"});
}

bool blocking_is_connected(const struct blocking *db)
{
    return db->worker != NULL;
}

int blocking_open(const struct blocking_config *config, struct blocking **ret_db,
                  struct blocking_error *ret_error)
{
    struct blocking *db = blocking_new();
    int r = db ? blocking_connect(db, config) : -ENOMEM;

    *ret_error = db ? blocking_take_error(db) : error_of_errno(r);
    if (r == BLOCKING_OK)
        *ret_db = db;
    else
        blocking_close(db);
    return r;
}

struct blocking *blocking_close(struct blocking *db)
{
    if (db) {
        worker_abandon(db->worker);
        forget_leases(db);
        free(db);
    }
    return NULL;
}

void blocking_set_timeout(struct blocking *db, uint64_t limit_ns)
{
    db->end_ns = clocks_boot_ns() + limit_ns;
}

uint64_t blocking_time_left_ns(const struct blocking *db)
{
    return clocks_until_ns(db->end_ns);
}

/* NULL: the connection does not follow @lease. */
static struct sightings *find_sightings(const struct blocking *db, const char *lease)
{
    for (size_t i = 0; i < db->lease_count; i++)
        if (strcmp(db->leases[i].name, lease) == 0)
            return &db->leases[i].sightings;
    return NULL;
}

void blocking_follow(struct blocking *db, const char *lease, const char *run_dir, uint64_t heartbeat_ns,
                     uint64_t renew_ns)
{
    if (!find_sightings(db, lease)) {
        snprintf(HEAP_ADD(db->leases, db->lease_count)->name, sizeof db->leases->name, "%s", lease);
        heap_append_item(&db->lease_names, FORMAT(LEASE_NAME_MAX + 3, "'%s'", lease));
    }
    struct sightings *sightings = find_sightings(db, lease);

    sightings_set_timing(sightings, heartbeat_ns, renew_ns);
    sightings_load(sightings, run_dir);
}

const char *blocking_followed_lease(const struct blocking *db, size_t index)
{
    return index < db->lease_count ? db->leases[index].name : NULL;
}

uint64_t blocking_lease_age_ms(const struct blocking *db, const char *lease, uint64_t stamp_age_ms)
{
    const struct sightings *sightings = find_sightings(db, lease);

    return sightings ? sightings_lease_age_ms(sightings, stamp_age_ms) : stamp_age_ms;
}

struct blocking_batch *blocking_batch(struct blocking *db)
{
    return db->lease_count > 1 ? &db->batch : NULL;
}

void blocking_forget_answers(struct blocking *db)
{
    batch_answers_deinit(&db->answers);
}

const struct worker_facts *blocking_facts(const struct blocking *db)
{
    static const struct worker_facts none;
    return db->worker ? worker_facts(db->worker) : &none;
}

const struct dialect *blocking_dialect(const struct blocking *db)
{
    return dialect_of(blocking_facts(db)->server);
}

const char *blocking_endpoint(const struct blocking *db)
{
    return db->worker ? worker_config(db->worker)->endpoint.text : "";
}

static int run_for_table(struct blocking *db, enum worker_kind kind, bool causal, const char *sql,
                         struct table **ret_table, struct blocking_error *ret_error)
{
    struct worker_result result = {};
    int r = run_operation(db, db->end_ns, kind, causal, sql, &result, ret_error);

    if (r == BLOCKING_OK)
        *ret_table = result.table;
    return r;
}

int blocking_query(struct blocking *db, bool causal, const char *sql, struct table **ret_table,
                   struct blocking_error *ret_error)
{
    int r;

    do /* retry: a Galera applier thread that needs a lock can abort any statement, even a read */
        r = run_for_table(db, WORKER_READ, causal, sql, ret_table, ret_error);
    while (r == BLOCKING_FAILED &&
           (db->waits_for_locks ? blocking_is_conflict(ret_error) : ret_error->error == ER_LOCK_DEADLOCK));
    return r;
}

void blocking_wait_for_locks(struct blocking *db)
{
    db->waits_for_locks = true;
}

int blocking_exec(struct blocking *db, const char *sql, uint64_t *ret_changed,
                  struct blocking_error *ret_error)
{
    struct worker_result result = {};
    int r = run_operation(db, db->end_ns, WORKER_WRITE, false, sql, &result, ret_error);

    if (r == BLOCKING_OK && ret_changed)
        *ret_changed = result.changed_rows;
    return r;
}

/* ---------------------------------------------------------------- the kept failure */

bool blocking_has_failed(const struct blocking *db)
{
    return db->kept.result != BLOCKING_OK;
}

const struct blocking_error *blocking_error(const struct blocking *db)
{
    return blocking_has_failed(db) ? &db->kept : &db->last;
}

struct blocking_error blocking_take_error(struct blocking *db)
{
    const struct blocking_error error = *blocking_error(db);

    db->kept = db->last = (struct blocking_error){};
    return error;
}

void blocking_keep_error(struct blocking *db, const struct blocking_error *error)
{
    if (!blocking_has_failed(db))
        db->kept = *error;
}

void blocking_require_objects(struct blocking *db, bool required)
{
    db->requires_objects = required;
}

/* ---------------------------------------------------------------- reads */

/* @length: the result of building @sql. */
static struct blocking_error read_table(struct blocking *db, bool causal, const char *sql, int length,
                                        struct table **ret)
{
    struct blocking_error error;

    if (length < 0)
        return error_of_errno(length);
    blocking_query(db, causal, sql, ret, &error);
    return error;
}

/* NULL: the batch has no answer to this query. */
static const struct batch_answer *read_for_batch(struct blocking *db, const char *lease, const char *sql)
{
    char all[WORKER_SQL_MAX];
    struct table *table = NULL;

    if (!blocking_batch(db) || !find_sightings(db, lease) ||
        batch_statement(all, sizeof all, sql, lease, db->lease_names) < 0)
        return NULL;
    const struct batch_answer *answer = batch_answers_find(&db->answers, all);

    if (answer)
        return answer;
    blocking_query(db, false, all, &table, &(struct blocking_error){});
    return batch_answers_add(&db->answers, all, table);
}

struct lease_read {
    struct table *table;
    uint64_t read_ms;
    struct blocking_error error;
};

static struct lease_read read_for_lease(struct blocking *db, bool causal, const char *lease, const char *sql,
                                        int length)
{
    const struct batch_answer *answer = causal || length < 0 ? NULL : read_for_batch(db, lease, sql);
    struct lease_read read = {answer ? batch_answer_rows(answer, lease) : NULL};

    if (read.table) {
        read.read_ms = answer->read_ms;
        return read;
    }
    read.error = read_table(db, causal, sql, length, &read.table);
    read.read_ms = clocks_boot_ns() / LEASE_NS_PER_MS;
    return read;
}

static bool is_absent(const struct blocking *db, const struct blocking_error *error)
{
    return answer_absent(error->error) && !db->requires_objects;
}

int blocking_vread(struct blocking *db, bool causal, struct table **ret, const char *format, va_list args)
{
    char sql[WORKER_SQL_MAX];
    const struct blocking_error error =
        read_table(db, causal, sql, statement_vformat(sql, sizeof sql, format, args), ret);

    return record(db, &error, true);
}

int blocking_read(struct blocking *db, bool causal, struct table **ret, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int r = blocking_vread(db, causal, ret, format, args);

    va_end(args);
    return r;
}

[[gnu::format(printf, 3, 0)]] static struct table *query_or_null(struct blocking *db, const char *lease,
                                                                 const char *format, va_list args)
{
    char sql[WORKER_SQL_MAX];
    const struct lease_read read =
        read_for_lease(db, false, lease, sql, statement_vformat(sql, sizeof sql, format, args));

    if (!is_absent(db, &read.error))
        blocking_keep_error(db, &read.error);
    return read.table;
}

struct table *blocking_query_or_null(struct blocking *db, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    struct table *table = query_or_null(db, "", format, args);

    va_end(args);
    return table;
}

struct table *blocking_query_lease(struct blocking *db, const char *lease, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    struct table *table = query_or_null(db, lease, format, args);

    va_end(args);
    return table;
}

int blocking_refuse_answer(struct blocking *db)
{
    return record(db, &(struct blocking_error){.result = BLOCKING_MALFORMED, .outcome = LEASE_RESULT_REFUSED},
                  true);
}

int blocking_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret_row,
                        bool *ret_found)
{
    char sql[WORKER_SQL_MAX];
    const struct lease_read read =
        read_for_lease(db, causal, lease, sql, statement_read_lease(sql, sizeof sql, lease, false));
    _cleanup_(table_freep) struct table *table = read.table;
    struct sightings *sightings = find_sightings(db, lease);
    struct blocking_error error = read.error;

    *ret_found = table && table->rows > 0;
    if (!*ret_found)
        return record(db, &error, !is_absent(db, &error) && !answer_closed_by_load(error.error));
    if (!rows_lease_decode(table, 0, ret_row))
        error = (struct blocking_error){.result = BLOCKING_MALFORMED,
                                        .error = WORKER_ERROR_MALFORMED,
                                        .outcome = LEASE_RESULT_REFUSED,
                                        .text = ROWS_MALFORMED_TEXT};
    else if (sightings)
        sightings_record_lease(sightings, ret_row, read.read_ms);
    return record(db, &error, false);
}

int blocking_read_crash_loop(struct blocking *db, const char *lease, struct crash_loop_window window,
                             struct crash_loop *ret)
{
    _cleanup_(table_freep) struct table *table = NULL;
    _cleanup_(table_freep) struct table *crashed =
        blocking_batch(db) ? blocking_query_lease(db, lease, CRASH_LOOP_ANY_SQL, lease) : NULL;
    char sql[WORKER_SQL_MAX];

    if (crashed && crashed->rows == 0) {
        *ret = (struct crash_loop){};
        return BLOCKING_OK;
    }
    const struct blocking_error error =
        read_table(db, false, sql, crash_loop_statement(sql, sizeof sql, lease, window), &table);

    if (table)
        crash_loop_decode(table, window, ret);
    return record(db, &error, !is_absent(db, &error));
}

void member_rows_deinit(struct member_rows *members)
{
    free(members->list);
    *members = (struct member_rows){};
}

int blocking_read_members(struct blocking *db, bool causal, const char *lease, struct member_rows *members)
{
    char sql[WORKER_SQL_MAX];
    const struct lease_read read = read_for_lease(
        db, causal, lease, sql, statement_read_members(sql, sizeof sql, lease, TABLE_ROWS_MAX, false));
    _cleanup_(table_freep) struct table *table = read.table;
    struct sightings *sightings = find_sightings(db, lease);
    struct blocking_error error = read.error;

    member_rows_deinit(members);
    if (!table)
        return record(db, &error, !is_absent(db, &error));
    members->list = calloc(table->rows + 1, sizeof *members->list);
    if (!members->list) {
        error = error_of_errno(-ENOMEM);
        return record(db, &error, true);
    }
    members->count = rows_members_decode(table, members->list, table->rows);
    if (sightings)
        sightings_record_members(sightings, members->list, members->count, read.read_ms);
    for (size_t i = 0; sightings && i < members->count; i++)
        sightings_correct_member(sightings, &members->list[i]);
    return record(db, &error, false);
}

/* ---------------------------------------------------------------- writes */

/*
 * Calls a procedure, and retries after a conflict. A write that got a deadlock error may still be applied if
 * its node lost the cluster meanwhile (database/link/answer.c). So the outcome is UNKNOWN if a retry finds
 * the node without a quorum. It is also UNKNOWN after a lock timeout: a procedure retries by itself, so its
 * wait for earlier commits may have timed out after a deadlock error that we never saw.
 */
static struct blocking_error call(struct blocking *db, const char *sql, bool until_done, uint64_t *ret_number)
{
    _cleanup_(table_freep) struct table *table = NULL;
    struct blocking_error error;
    unsigned tries = 0;
    int r;

    do { /* retry here, too: not each procedure retries by itself, and none for ever */
        r = run_for_table(db, WORKER_CALL, false, sql, &table, &error);
        tries++;
    } while (r == BLOCKING_FAILED &&
             (until_done ? blocking_is_conflict(&error)
                         : error.error == ER_LOCK_DEADLOCK && tries < CONFLICT_TRIES));
    if (r == BLOCKING_FAILED && (error.error == ER_LOCK_WAIT_TIMEOUT || (tries > 1 && error.non_primary)))
        error.outcome = LEASE_RESULT_UNKNOWN;
    if (r == BLOCKING_OK && !table_u64(table, 0, 0, ret_number))
        error.result = BLOCKING_MALFORMED;
    return error;
}

static struct blocking_error exec_with_retries(struct blocking *db, const char *sql)
{
    struct blocking_error error;

    for (unsigned tries = 1;; tries++)
        if (blocking_exec(db, sql, NULL, &error) != BLOCKING_FAILED || !blocking_is_conflict(&error) ||
            tries == CONFLICT_TRIES)
            return error;
}

/* Calls a procedure if there is a @ret_number. */
[[gnu::format(printf, 4, 0)]] static int send_write(struct blocking *db, bool until_done,
                                                    uint64_t *ret_number, const char *format, va_list args)
{
    char sql[WORKER_SQL_MAX];

    if (blocking_has_failed(db))
        return db->kept.result;
    int length = statement_vformat(sql, sizeof sql, format, args);
    struct blocking_error error = length < 0   ? error_of_errno(length)
                                  : ret_number ? call(db, sql, until_done, ret_number)
                                               : exec_with_retries(db, sql);

    error.of_write = true;
    return record(db, &error, true);
}

int blocking_call(struct blocking *db, uint64_t *ret_number, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int r = send_write(db, false, ret_number, format, args);

    va_end(args);
    return r;
}

int blocking_call_until_done(struct blocking *db, uint64_t *ret_number, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int r = send_write(db, true, ret_number, format, args);

    va_end(args);
    return r;
}

int blocking_write(struct blocking *db, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int r = send_write(db, false, NULL, format, args);

    va_end(args);
    return r;
}

int blocking_check_replication(struct blocking *db, uint64_t limit_ns)
{
    struct worker_result result = {};

    if (blocking_has_failed(db))
        return db->kept.result;
    if (!db->batch.has_tested)
        run_operation(db, min_u64(clocks_boot_ns() + limit_ns, db->end_ns), WORKER_LEASE_WRITE, false, "DO 0",
                      &result, &db->batch.test);
    db->batch.has_tested = blocking_batch(db) != NULL;
    db->batch.test.of_write = true;
    return record(db, &db->batch.test, true);
}
