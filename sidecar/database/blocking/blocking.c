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

#define CALL_TRIES 5

struct blocking {
    struct worker *worker;
    uint64_t end_ns; /* the deadline, as clocks_boot_ns() */
    struct sightings sightings;
    bool waits_for_locks, requires_objects;
    int failed_read; /* the result of the first read that failed */
    struct blocking_error failed_read_error;
    struct blocking_error timeout; /* why there is no worker any more */
};

static void fill_error(struct blocking_error *error, const struct worker *worker,
                       const struct worker_result *result)
{
    *error = (struct blocking_error){.error = result->error,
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

static uint64_t deadline_after_ns(const struct blocking *db, uint64_t limit_ns)
{
    return min_u64(clocks_boot_ns() + limit_ns, db->end_ns);
}

/*
 * Runs one operation until @end_ns. After BLOCKING_TIMEOUT its thread may be stuck, so we drop the
 * connection, and all later operations time out at once, with the same error.
 */
static int run_operation(struct blocking *db, uint64_t end_ns, enum worker_kind kind, bool causal,
                         const char *sql, struct worker_result *ret_result, struct blocking_error *ret_error)
{
    *ret_error = (struct blocking_error){.outcome = LEASE_RESULT_REFUSED};
    if (!db->worker) {
        *ret_error = db->timeout;
        return BLOCKING_TIMEOUT;
    }
    int r = worker_submit(db->worker, 0, kind, causal, sql);
    if (r < 0)
        return r;
    struct pollfd fd = {.fd = worker_fd(db->worker), .events = POLLIN};
    while (worker_take_result(db->worker, ret_result) == 0) {
        uint64_t now_ns = clocks_boot_ns();
        if (now_ns >= end_ns) {
            struct worker_result timeout =
                worker_timeout_result(db->worker, kind == WORKER_WRITE || kind == WORKER_CALL);

            fill_error(ret_error, db->worker, &timeout);
            db->timeout = *ret_error;
            db->timeout.outcome = LEASE_RESULT_REFUSED; /* later statements are not sent */
            db->worker = worker_abandon(db->worker);
            return BLOCKING_TIMEOUT;
        }
        poll(&fd, 1, (int)((end_ns - now_ns + LEASE_NS_PER_MS - 1) / LEASE_NS_PER_MS));
    }
    if (!ret_result->error)
        return BLOCKING_OK;
    fill_error(ret_error, db->worker, ret_result);
    r = ret_result->error == WORKER_ERROR_MALFORMED ? BLOCKING_MALFORMED : BLOCKING_FAILED;
    worker_result_deinit(ret_result);
    return r;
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

int blocking_open(const struct blocking_config *config, struct blocking **ret_db,
                  struct blocking_error *ret_error)
{
    *ret_error = (struct blocking_error){.outcome = LEASE_RESULT_REFUSED};
    struct blocking *db = calloc(1, sizeof(*db));
    if (!db)
        return -ENOMEM;
    db->end_ns = clocks_boot_ns() + config->limit_ns;
    int r = connect_any(db, config, ret_error);
    if (r == BLOCKING_OK)
        *ret_db = db;
    else
        blocking_close(db);
    return r;
}

struct blocking *blocking_close(struct blocking *db)
{
    if (db) {
        db->worker = worker_abandon(db->worker);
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

static int run_for_table(struct blocking *db, uint64_t end_ns, enum worker_kind kind, bool causal,
                         const char *sql, struct table **ret_table, struct blocking_error *ret_error)
{
    struct worker_result result = {};
    int r = run_operation(db, end_ns, kind, causal, sql, &result, ret_error);

    if (r == BLOCKING_OK)
        *ret_table = result.table;
    return r;
}

int blocking_query(struct blocking *db, bool causal, const char *sql, struct table **ret_table,
                   struct blocking_error *ret_error)
{
    int r;

    do /* retry: a Galera applier thread that needs a lock can abort any statement, even a read */
        r = run_for_table(db, db->end_ns, WORKER_READ, causal, sql, ret_table, ret_error);
    while (r == BLOCKING_FAILED &&
           (db->waits_for_locks ? blocking_is_conflict(ret_error) : ret_error->error == ER_LOCK_DEADLOCK));
    return r;
}

void blocking_wait_for_locks(struct blocking *db)
{
    db->waits_for_locks = true;
}

/* Keeps the first failed read for blocking_failed_read(). Returns @r. */
static int remember_failure(struct blocking *db, int r, const struct blocking_error *error)
{
    if (r == BLOCKING_OK || db->failed_read != BLOCKING_OK ||
        (answer_absent(error->error) && !db->requires_objects))
        return r;
    db->failed_read = r;
    db->failed_read_error = *error;
    if (r < 0)
        snprintf(db->failed_read_error.text, sizeof error->text, "%s", strerror(-r));
    return r;
}

void blocking_require_objects(struct blocking *db, bool required)
{
    db->requires_objects = required;
}

int blocking_failed_read(const struct blocking *db, struct blocking_error *ret_error)
{
    if (db->failed_read != BLOCKING_OK)
        *ret_error = db->failed_read_error;
    return db->failed_read;
}

int blocking_take_failed_read(struct blocking *db, struct blocking_error *ret_error)
{
    int r = blocking_failed_read(db, ret_error);

    db->failed_read = BLOCKING_OK;
    return r;
}

int blocking_query_once(struct blocking *db, uint64_t limit_ns, const char *sql, struct table **ret_table,
                        struct blocking_error *ret_error)
{
    return run_for_table(db, deadline_after_ns(db, limit_ns), WORKER_READ, false, sql, ret_table, ret_error);
}

struct table *blocking_query_or_null(struct blocking *db, const char *format, ...)
{
    struct blocking_error error = {.outcome = LEASE_RESULT_REFUSED};
    struct table *table = NULL;
    char sql[WORKER_SQL_MAX];
    va_list args;

    va_start(args, format);
    int r = statement_vformat(sql, sizeof sql, format, args);
    va_end(args);
    remember_failure(db, r < 0 ? r : blocking_query(db, false, sql, &table, &error), &error);
    return table;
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

int blocking_check_replication(struct blocking *db, uint64_t limit_ns, struct blocking_error *ret_error)
{
    struct worker_result result = {};

    return run_operation(db, deadline_after_ns(db, limit_ns), WORKER_LEASE_WRITE, false, "DO 0", &result,
                         ret_error);
}

int blocking_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret_row,
                        bool *ret_found, struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *table = NULL;
    char sql[2048];

    int r = statement_read_lease(sql, sizeof(sql), lease, false);
    if (r < 0)
        return r;
    r = blocking_query(db, causal, sql, &table, ret_error);
    if (r != BLOCKING_OK)
        return answer_closed_by_load(ret_error->error) ? r : remember_failure(db, r, ret_error);
    *ret_found = table->rows > 0;
    if (!*ret_found)
        return BLOCKING_OK;
    if (rows_lease_decode(table, 0, ret_row)) {
        sightings_record_lease(&db->sightings, ret_row, clocks_boot_ns() / LEASE_NS_PER_MS);
        return BLOCKING_OK;
    }
    *ret_error = (struct blocking_error){
        .error = WORKER_ERROR_MALFORMED, .outcome = LEASE_RESULT_REFUSED, .text = ROWS_MALFORMED_TEXT};
    return BLOCKING_MALFORMED;
}

int blocking_read_crash_loop(struct blocking *db, const char *lease, struct crash_loop_window window,
                             struct crash_loop *ret, struct blocking_error *ret_error)
{
    struct table *table = NULL;
    char sql[WORKER_SQL_MAX];
    int r = crash_loop_statement(sql, sizeof(sql), lease, window);

    if (r < 0)
        return r;
    r = blocking_query(db, false, sql, &table, ret_error);
    if (r == BLOCKING_OK)
        crash_loop_decode(table, window, ret);
    table_free(table);
    return remember_failure(db, r, ret_error);
}

int blocking_read_members(struct blocking *db, bool causal, const char *lease,
                          struct rows_member **ret_members, size_t *ret_count,
                          struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *table = NULL;
    struct rows_member *members;
    char sql[WORKER_SQL_MAX];
    int r = statement_read_members(sql, sizeof(sql), lease, TABLE_ROWS_MAX, false);

    if (r >= 0)
        r = blocking_query(db, causal, sql, &table, ret_error);
    if (r != BLOCKING_OK)
        return remember_failure(db, r, ret_error);
    members = calloc(table->rows + 1, sizeof(*members));
    if (!members)
        return -ENOMEM;
    size_t count = rows_members_decode(table, members, table->rows);

    sightings_record_members(&db->sightings, members, count, clocks_boot_ns() / LEASE_NS_PER_MS);
    for (size_t i = 0; i < count; i++)
        sightings_correct_member(&db->sightings, &members[i]);
    *ret_members = members;
    *ret_count = count;
    return BLOCKING_OK;
}

/*
 * Calls a procedure, and retries after a conflict. A write that got a deadlock error may still be applied if
 * its node lost the cluster meanwhile (database/link/answer.c). So the outcome is UNKNOWN if a retry finds
 * the node without a quorum. It is also UNKNOWN after a lock timeout: a procedure retries by itself, so its
 * wait for earlier commits may have timed out after a deadlock error that we never saw.
 */
static int call(struct blocking *db, const char *sql, bool until_done, uint64_t *ret_number,
                struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *table = NULL;
    unsigned tries = 0;
    int r;

    do { /* retry here, too: not each procedure retries by itself, and none for ever */
        r = run_for_table(db, db->end_ns, WORKER_CALL, false, sql, &table, ret_error);
        tries++;
    } while (r == BLOCKING_FAILED &&
             (until_done ? blocking_is_conflict(ret_error)
                         : ret_error->error == ER_LOCK_DEADLOCK && tries < CALL_TRIES));
    if (r == BLOCKING_FAILED &&
        (ret_error->error == ER_LOCK_WAIT_TIMEOUT || (tries > 1 && ret_error->non_primary)))
        ret_error->outcome = LEASE_RESULT_UNKNOWN;
    if (r != BLOCKING_OK)
        return r;
    return table_u64(table, 0, 0, ret_number) ? BLOCKING_OK : BLOCKING_MALFORMED;
}

int blocking_call(struct blocking *db, const char *sql, uint64_t *ret_number,
                  struct blocking_error *ret_error)
{
    return call(db, sql, false, ret_number, ret_error);
}

int blocking_call_until_done(struct blocking *db, const char *sql, uint64_t *ret_number,
                             struct blocking_error *ret_error)
{
    return call(db, sql, true, ret_number, ret_error);
}
