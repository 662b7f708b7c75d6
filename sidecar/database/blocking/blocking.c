#include "database/blocking/blocking.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "database/link/admission.h"
#include "database/link/resolver.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/macro.h"

#define CONFLICT_TRIES 5

struct blocking {
    struct worker *worker;
    uint64_t end_ns; /* the deadline, as clocks_boot_ns() */
    struct sightings sightings;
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
    db->sightings = (struct sightings){};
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

void blocking_keep_sightings(struct blocking *db, const char *run_dir, uint64_t heartbeat_ns,
                             uint64_t renew_ns)
{
    sightings_set_timing(&db->sightings, heartbeat_ns, renew_ns);
    sightings_load(&db->sightings, run_dir);
}

const struct sightings *blocking_sightings(const struct blocking *db)
{
    return &db->sightings;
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

struct table *blocking_query_or_null(struct blocking *db, const char *format, ...)
{
    struct table *table = NULL;
    char sql[WORKER_SQL_MAX];
    va_list args;

    va_start(args, format);
    const struct blocking_error error =
        read_table(db, false, sql, statement_vformat(sql, sizeof sql, format, args), &table);

    va_end(args);
    if (!is_absent(db, &error))
        blocking_keep_error(db, &error);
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
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[WORKER_SQL_MAX];
    struct blocking_error error =
        read_table(db, causal, sql, statement_read_lease(sql, sizeof sql, lease, false), &table);

    *ret_found = table && table->rows > 0;
    if (!*ret_found)
        return record(db, &error, !is_absent(db, &error) && !answer_closed_by_load(error.error));
    if (rows_lease_decode(table, 0, ret_row))
        sightings_record_lease(&db->sightings, ret_row, clocks_boot_ns() / LEASE_NS_PER_MS);
    else
        error = (struct blocking_error){.result = BLOCKING_MALFORMED,
                                        .error = WORKER_ERROR_MALFORMED,
                                        .outcome = LEASE_RESULT_REFUSED,
                                        .text = ROWS_MALFORMED_TEXT};
    return record(db, &error, false);
}

int blocking_read_crash_loop(struct blocking *db, const char *lease, struct crash_loop_window window,
                             struct crash_loop *ret)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[WORKER_SQL_MAX];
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
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[WORKER_SQL_MAX];
    struct blocking_error error = read_table(
        db, causal, sql, statement_read_members(sql, sizeof sql, lease, TABLE_ROWS_MAX, false), &table);

    member_rows_deinit(members);
    if (!table)
        return record(db, &error, !is_absent(db, &error));
    members->list = calloc(table->rows + 1, sizeof *members->list);
    if (!members->list) {
        error = error_of_errno(-ENOMEM);
        return record(db, &error, true);
    }
    members->count = rows_members_decode(table, members->list, table->rows);
    sightings_record_members(&db->sightings, members->list, members->count,
                             clocks_boot_ns() / LEASE_NS_PER_MS);
    for (size_t i = 0; i < members->count; i++)
        sightings_correct_member(&db->sightings, &members->list[i]);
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
    struct blocking_error error;

    if (blocking_has_failed(db))
        return db->kept.result;
    run_operation(db, min_u64(clocks_boot_ns() + limit_ns, db->end_ns), WORKER_LEASE_WRITE, false, "DO 0",
                  &result, &error);
    error.of_write = true;
    return record(db, &error, true);
}
