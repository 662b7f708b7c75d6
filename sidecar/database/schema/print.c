/* Prints a schema_plan as SQL for a command-line client. */
#include <errno.h>
#include <string.h>

#include "database/schema/internal.h"
#include "database/schema/replicas.h"
#include "database/schema/survey.h"
#include "util/format.h"
#include "util/macro.h"

/* ------------------------------------------------------------------ the summary */

/* The comment at the top of the printed SQL: what an administrator must know before running it. */

static unsigned count_parts(enum server server, const char *kind)
{
    unsigned count = 0;

    SCHEMA_FOREACH_PART (part, server)
        count += part->kind != SCHEMA_PART_GRANT && starts_with(part->name, kind);
    return count;
}

static void print_account(FILE *file, const struct schema_account *account)
{
    if (account->user)
        fprintf(file, "--   * the sidecars' account '%s'@'%s', which may read it and act on its leases\n",
                account->user, account->host);
}

static void print_objects(const struct sink *sink, const struct schema_plan *plan)
{
    static const char *const extra_privileges[SERVER_KINDS] = {
        [SERVER_MARIADB] = "BINLOG ADMIN, in the optional last part",
        [SERVER_MYSQL] = "no privilege",
        [SERVER_PXC] = "REPLICATION CLIENT, and SELECT on the replication filters and the status"};
    enum server server = sink->server;

    fprintf(sink->file,
            "--   * the database galera_lease: %u tables, %u views and %u routines\n"
            "--   * the locked account galera_lease_owner@localhost, which is the definer.\n"
            "--     Outside that database it gets %s\n",
            count_parts(server, "TABLE ") + !schema_pulse_ready(sink, plan), count_parts(server, "VIEW "),
            count_parts(server, "PROCEDURE ") + count_parts(server, "FUNCTION "), extra_privileges[server]);
    print_account(sink->file, &plan->sidecar);
    print_account(sink->file, &plan->sidecar_local);
    schema_proof_accounts_print_summary(sink, plan);
    if (plan->lease)
        fprintf(sink->file, "--   * the row of the lease %s\n", plan->lease);
}

static void print_summary(const struct sink *sink, const struct schema_plan *plan)
{
    FILE *file = sink->file;

    fputs("-- galera-lease runs a controller on one host at a time. Sidecars compete for a row, the lease.\n"
          "-- Its page docs/dba.md covers privileges, load, backups, replicas and removal.\n--\n"
          "-- This script creates or upgrades:\n",
          file);
    print_objects(sink, plan);
    fprintf(file, "-- It touches none of your tables. An existing account %s.\n",
            plan->change_logins ? "of the sidecars gets the new login" : "keeps its password");
    fputs("-- It sends DDL for every object. If leases exist already, stop their sidecars meanwhile.\n",
          file);
    fputs("-- It binds all leases to this cluster. On a restored copy, first stop the old cluster.\n--\n",
          file);
    fputs("-- First run this on each asynchronous replica that has a replication filter, or it may stop:\n",
          file);
    replicas_print_step(file, sink->server, "--     ");
    fprintf(file, "--\n-- Then %srun the script on one node, as an administrator: %s <FILE\n\n",
            plan->sidecar.password && sink->hide_passwords ? "fill in the password below, and " : "",
            sink->server == SERVER_MARIADB ? "mariadb" : "mysql");
}

/* ------------------------------------------------------------------ the statements */

static void print_replica_stop(const struct sink *sink, const struct schema_plan *plan)
{
    fprintf(sink->file,
            "-- The script stops at a sign of a replica. Set this to TRUE once the replicas are ready.\n"
            "SET @galera_lease_replicas_ready = %s;\n"
            "SET @galera_lease_refusal = IF(NOT @galera_lease_replicas_ready AND (\n    ",
            plan->replicas_ready ? "TRUE" : "FALSE");
    replicas_print_test(sink->file, sink->server);
    fputs("),\n    'Nothing was changed: take the step for replicas at the top of this script. Then set "
          "@galera_lease_replicas_ready there', NULL);\n",
          sink->file);
    sink_print_signal(sink);
}

/*
 * The script never drops a routine that must always exist (permanent_body), so an old body may remain. In
 * that case these statements clear the routine's hash in schema_code, which makes the next init replace it.
 */
static void print_permanent_checks(FILE *file, const struct schema_part_set *code)
{
    const struct schema_part *parts = schema_texts[code->server].parts;

    for (size_t i = 0; parts[i].sql; i++) {
        if (!code->has[i] || !parts[i].permanent_body)
            continue;
        fprintf(file, "UPDATE galera_lease.schema_code SET source = '' WHERE object = '%s' AND 0 = (%s);\n",
                parts[i].name,
                FORMAT(1024, dialect_of(code->server)->schema->has_body, strchr(parts[i].name, ' ') + 1,
                       parts[i].permanent_body));
    }
}

/*
 * Records the revision and hashes of views and routines, for the next init and `galera-lease check`.
 */
static int print_revision_record(FILE *file, enum server server, enum schema_file from, enum schema_file to)
{
    struct schema_part_set code = schema_survey_pending_code(server, NULL, from, to);
    char sql[WORKER_SQL_MAX];
    int r = schema_survey_record_sql(sql, sizeof sql, &code, true);

    if (r > 0)
        fprintf(file, "-- which texts these are\n%s;\n\n", sql);
    print_permanent_checks(file, &code);
    return r < 0 ? r : 0;
}

/*
 * Prints one file of sql/. First it prints a statement that records the new revision for the file's views and
 * routines, so that an older init does not replace them if the script is interrupted.
 */
static int print_file(FILE *file, enum server server, enum schema_file index)
{
    struct schema_part_set code = schema_survey_pending_code(server, NULL, index, index);
    char claim[WORKER_SQL_MAX];
    int r = schema_survey_reserve_sql(claim, sizeof claim, &code);

    if (r < 0)
        return r;
    if (r > 0)
        fprintf(file, "%s;\n", claim);
    fprintf(file, "%s\n", schema_texts[server].files[index]);
    return 0;
}

/* It has the order of update_schema() in apply.c. */
static int print_schema(struct sink *sink)
{
    int r = 0;

    for (enum schema_file i = 0; r == 0 && i < SCHEMA_FILE_LOG; i++) {
        r = print_file(sink->file, sink->server, i);
        if (r != 0 || i != SCHEMA_FILE_OWNER)
            continue;
        fputs("-- For an upgrade: new columns. Each account that can act as a sidecar keeps every lease.\n",
              sink->file);
        r = schema_previous_print_columns(sink) ?: schema_previous_keep_leases(sink);
        if (r == 0)
            r = schema_access_follow_marks(sink);
    }
    if (r == 0)
        r = schema_migration_print_removal(sink);
    schema_previous_print_grants(sink);
    fputs("SET SESSION group_concat_max_len = 1048576;\n", sink->file);
    return r == 0 ? schema_previous_grant_database(sink) : r;
}

static int print_lease_and_accounts(struct sink *sink, const struct schema_plan *plan)
{
    fputs("-- the lease and the accounts\n", sink->file);
    int r = sink_insert_lease(sink, plan);

    if (r == 0)
        r = schema_pulse_create(sink, plan) ?: schema_offers_create(sink, plan);
    if (r == 0)
        r = schema_previous_grant_lease(sink, plan)
                ?: plan->scope == SCHEMA_SCOPE_LEASE
                   ? schema_access_add_lease(sink, plan->sidecar.user, plan->lease)
                   : schema_accounts_set_up(sink, plan);
    fputs("\n", sink->file);
    return r;
}

static void print_account_preamble(const struct sink *sink, const struct schema_plan *plan)
{
    schema_access_print_refusal(sink, plan);
    if (sink->hide_passwords && plan->sidecar.password)
        schema_password_print_placeholder(sink);
}

/* It sends no DDL for what the other leases use. So it needs no stop for replicas: they skip a table. */
static int print_new_lease(struct sink *sink, const struct schema_plan *plan)
{
    int r = 0;

    fprintf(sink->file,
            "-- This script adds the lease %s to the database galera_lease (docs/dba.md).\n"
            "-- It lets the account %s act on that lease. The other leases can keep running.\n",
            plan->lease, plan->sidecar.user);
    if (plan->scope == SCHEMA_SCOPE_LEASE_AND_ACCOUNT) {
        fputs("-- If missing, it creates:\n", sink->file);
        print_account(sink->file, &plan->sidecar);
        print_account(sink->file, &plan->sidecar_local);
        schema_proof_accounts_print_summary(sink, plan);
    }
    fputs("-- Run it on one node, as an administrator.\n\nUSE galera_lease;\n", sink->file);
    SCHEMA_FOREACH_PART (part, sink->server)
        if (r == 0 && part->file == SCHEMA_FILE_LOCK && part->kind == SCHEMA_PART_SESSION)
            r = sink_run_part(sink, part);
    fprintf(sink->file,
            "SET @galera_lease_refusal = IF(EXISTS (SELECT 1 FROM galera_lease.schema_code\n"
            "        WHERE object = 'SCHEMA' AND revision = %d),\n"
            "    NULL, 'Nothing was changed: this script is for another revision of the schema: print it "
            "again');\n",
            SCHEMA_REVISION);
    sink_print_signal(sink);
    if (plan->scope == SCHEMA_SCOPE_LEASE_AND_ACCOUNT)
        print_account_preamble(sink, plan);
    if (r == 0)
        r = print_lease_and_accounts(sink, plan);
    return ferror(sink->file) ? -EIO : r;
}

/* Statements that need special privileges come last, because the client stops at the first error. */
int schema_print(const struct schema_plan *plan, enum server server, bool hide_passwords, FILE *file)
{
    struct blocking_error error = {};
    struct sink sink = {.server = server, .error = &error, .file = file, .hide_passwords = hide_passwords};

    if (!schema_plan_ok(plan))
        return SCHEMA_BAD_PLAN;
    if (plan->scope != SCHEMA_SCOPE_ALL)
        return print_new_lease(&sink, plan);
    print_summary(&sink, plan);
    print_replica_stop(&sink, plan);
    schema_migration_print_refusals(&sink);
    print_account_preamble(&sink, plan);
    int r = print_schema(&sink);

    if (r == 0)
        r = print_lease_and_accounts(&sink, plan);
    if (r == 0)
        r = print_revision_record(file, server, SCHEMA_FILE_LOCK, SCHEMA_FILE_CLUSTER);
    if (r == 0)
        r = print_file(file, server, SCHEMA_FILE_LOG);
    if (r == 0)
        r = print_revision_record(file, server, SCHEMA_FILE_LOG, SCHEMA_FILE_LOG);
    return ferror(file) ? -EIO : r;
}
