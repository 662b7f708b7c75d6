/* Sends the statements of a plan to a database, or prints them. */
#include <inttypes.h>
#include <poll.h>

#include "database/schema/internal.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define ATTEMPTS_MAX 20 /* tries of one statement */
#define PAUSE_MS     100

void sink_pause(void)
{
    poll(NULL, 0, PAUSE_MS);
}

void sink_warn(const struct sink *sink, const char *message, ...)
{
    struct problem warning;
    va_list args;

    va_start(args, message);
    problem_vset(&warning, message, args);
    va_end(args);
    if (sink->warn)
        sink->warn(&warning);
}

int sink_refuse(struct sink *sink, const struct table *names, enum schema_result refusal)
{
    sink->step[0] = '\0';
    for (size_t i = 0; i < names->rows; i++)
        strbuf_append_item(sink->step, SCHEMA_STEP_SIZE, table_text(names, i, 0));
    utf8_sanitise(sink->step);
    return (int)refusal;
}

int sink_refuse_found(struct sink *sink, enum schema_result refusal, const char *query)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(sink->db, "%s", query);

    return t && t->rows > 0 ? sink_refuse(sink, t, refusal) : 0;
}

bool sink_finds(const struct sink *sink, const char *query)
{
    _cleanup_(table_freep) struct table *t = sink->db ? blocking_query_or_null(sink->db, "%s", query) : NULL;

    return table_text(t, 0, 0)[0] != '\0';
}

int sink_require_reads(struct sink *sink)
{
    if (!blocking_has_failed(sink->db))
        return 0;
    *sink->error = *blocking_error(sink->db);
    strcpy(sink->step, "a query for what exists already");
    return SCHEMA_FAILED;
}

/*
 * Sets the default database, because a replica's replicate-ignore-db and replicate-do-db filter DDL by it. We
 * do so before each statement, because we may have reconnected after an error. A missing database is no
 * error: the next statement may be our CREATE DATABASE.
 */
static int use_our_database(struct sink *sink)
{
    int r = blocking_exec(sink->db, "USE galera_lease", NULL, sink->error);
    bool absent = r == BLOCKING_FAILED && (sink->error->error == ER_BAD_DB_ERROR || sink_denied(sink));

    return absent ? BLOCKING_OK : r;
}

int sink_run(struct sink *sink, const char *step, const char *sql)
{
    if (sink->file) {
        fprintf(sink->file, "%s;\n", sql);
        return 0;
    }
    if (sink_require_reads(sink) != 0)
        return SCHEMA_FAILED;
    utf8_copy(sink->step, SCHEMA_STEP_SIZE, step);
    for (unsigned attempt = 1;; attempt++) {
        int r = sink->lock ? schema_lock_renew(sink->lock, sink->error) : BLOCKING_OK;

        if (r == BLOCKING_OK && sink->lock && !sink->lock->held)
            return SCHEMA_LOCK_LOST;
        if (r == BLOCKING_OK)
            r = use_our_database(sink);
        if (r == BLOCKING_OK)
            r = blocking_exec(sink->db, sql, NULL, sink->error);
        /*
         * Also repeat DDL that met a cached, false parse error of a trigger: the failure has cleared that
         * cache entry.
         */
        bool repeat = r == BLOCKING_FAILED &&
                      (sink_lost_race(sink) || strstr(sink->error->text, "has an error in its body"));

        if (!repeat || attempt == ATTEMPTS_MAX)
            return sink_result(r);
        sink_pause();
    }
}

int sink_runf(struct sink *sink, const char *step, const char *format, ...)
{
    char sql[WORKER_SQL_MAX];
    va_list args;

    va_start(args, format);
    int r = statement_vformat(sql, sizeof sql, format, args);

    va_end(args);
    return r < 0 ? r : sink_run(sink, step, sql);
}

int sink_run_found(struct sink *sink, const char *step, const char *query)
{
    if (sink->file)
        return sink_runf(sink, step, "SET @galera_lease_sql = COALESCE((%s), 'DO 0');\n" SINK_EXECUTE_SQL,
                         query);
    _cleanup_(table_freep) struct table *t = NULL;

    utf8_copy(sink->step, SCHEMA_STEP_SIZE, step);
    int r = sink_result(blocking_query(sink->db, false, query, &t, sink->error));

    for (size_t i = 0; r == 0 && i < t->rows; i++)
        if (table_text(t, i, 0)[0])
            r = sink_run(sink, step, table_text(t, i, 0));
    return r;
}

int sink_run_part(struct sink *sink, const struct schema_part *part)
{
    int r = 0;

    for (const char *const *sql = part->sql; r == 0 && *sql; sql++)
        r = sink_run(sink, part->step, *sql);
    return r;
}

int sink_run_file(struct sink *sink, enum schema_file file, bool with_rows)
{
    int r = 0;

    SCHEMA_FOREACH_PART (part, sink->server)
        if (r == 0 && part->file == file && (with_rows || part->kind != SCHEMA_PART_ROWS))
            r = sink_run_part(sink, part);
    return r;
}

/*
 * Creates the lease by the procedure add_lease. If that is denied, inserts only the lease row; the first
 * claim then adds the row in the table `epoch`. INSERT IGNORE would hide real errors.
 */
/* The last release's schema lacks the table. The first run of a command marks its lease, too. */
static int mark_kind(struct sink *sink, const char *step, const struct schema_plan *plan)
{
    int r =
        plan->for_commands
            ? sink_runf(sink, step, "INSERT IGNORE INTO galera_lease.command_mark (lease) VALUES ('%s')",
                        plan->lease)
            : sink_runf(sink, step, "DELETE FROM galera_lease.command_mark WHERE lease = '%s'", plan->lease);

    return r == SCHEMA_FAILED && answer_absent(sink->error->error) ? 0 : r;
}

int sink_insert_lease(struct sink *sink, const struct schema_plan *plan)
{
    char step[SCHEMA_STEP_SIZE];

    if (!plan->lease)
        return 0;
    snprintf(step, sizeof step, "lease row %s", plan->lease);
    int r =
        sink_runf(sink, step, "CALL galera_lease.add_lease('%s', %" PRIu32 ")", plan->lease, plan->ttl_ms);

    if (r == 0)
        return mark_kind(sink, step, plan);
    if (r != SCHEMA_FAILED || !answer_procedure_missing(sink->error->error))
        return r;
    return sink_runf(sink, step,
                     "INSERT INTO galera_lease.lease (name, ttl_ms) SELECT '%s', %" PRIu32
                     " FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM galera_lease.lease WHERE name = '%s')",
                     plan->lease, plan->ttl_ms, plan->lease);
}

/* MySQL has no conditional SIGNAL in a script. There we set sql_mode to the text, which its error quotes. */
void sink_print_signal(const struct sink *sink)
{
    if (sink->server == SERVER_MARIADB)
        fputs("DELIMITER $$\n"
              "IF @galera_lease_refusal IS NOT NULL THEN\n"
              "    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = @galera_lease_refusal;\n"
              "END IF$$\n"
              "DELIMITER ;\n\n",
              sink->file);
    else
        fputs("SET SESSION sql_mode = COALESCE(@galera_lease_refusal, @@SESSION.sql_mode);\n\n", sink->file);
}
