/* What an older schema has that ours lacks: when init must refuse it, and how init removes it (R31). */
#include <string.h>

#include "database/schema/rights.h"
#include "database/schema/work.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define RETIRED_TABLES_SQL "('guard_receipt', 'protection', 'writer')"

/*
 * First what lets users protect a table, then the other routines, and then the tables that they use. Each
 * release up to 0.7.0 has the last one. So for the printed script, it shows that a migration is due.
 */
static const char *const retired[] = {
    "PROCEDURE protect_table",
    "PROCEDURE allow_writer",
    "PROCEDURE exempt_writer",
    "PROCEDURE add_exempt_epoch",
    "PROCEDURE count_unacked_tables",
    "PROCEDURE forget_writer",
    "PROCEDURE guard_account",
    "PROCEDURE guard_exempt",
    "PROCEDURE guard_writer",
    "PROCEDURE protection_ack",
    "PROCEDURE prune_receipts",
    "PROCEDURE read_table_times",
    "PROCEDURE require_plain_form",
    "PROCEDURE unprotect_table",
    "PROCEDURE write_receipt",
    "FUNCTION backlog",
    "FUNCTION file_drift",
    "FUNCTION first_event",
    "FUNCTION previous_leader_event",
    "FUNCTION pulse_age_ms",
    "FUNCTION schema_objects",
    "FUNCTION shared_now",
    "FUNCTION stop_event",
    "TABLE guard_receipt",
    "TABLE protection",
    "TABLE writer",
};

/*
 * Each query names what is in the way. A protected table needs its writers' epochs, which a claim no longer
 * raises. We search for both, because an administrator may not see a trigger. A host that is off can come
 * back, so every listed member counts.
 */
static const struct refusal {
    enum schema_result result;
    const char *sql;
    const char *printed; /* without a comma: see print_signal() */
} refusals[] = {
    {SCHEMA_PROTECTED,
     "SELECT DISTINCT CONCAT('the table ', event_object_schema, '.', event_object_table)\n"
     "    FROM information_schema.triggers WHERE action_statement LIKE '%galera_lease%guard_writer%'\n"
     "    OR (event_object_schema = 'galera_lease' AND event_object_table IN " RETIRED_TABLES_SQL ")",
     "a table is still protected: see docs/guides/upgrade.md"},
    {SCHEMA_PROTECTED, "SELECT CONCAT('the writer ', account, ' of lease ', lease) FROM galera_lease.writer",
     "galera_lease.writer has rows so a table may be protected: see docs/guides/upgrade.md"},
    {SCHEMA_OLD_MEMBERS,
     "SELECT CONCAT(m.name, ' of lease ', m.lease) FROM galera_lease.member m\n"
     "    JOIN galera_lease.lease l ON l.name = m.lease WHERE m.sidecar REGEXP '^0[.][0-6][.]'",
     "a member before 0.7.0 is listed: upgrade it or forget it"},
};

bool schema_migration_is_needed(const struct schema_work *w)
{
    for (size_t i = 0; i < ARRAY_SIZE(retired); i++)
        if (schema_survey_has_object(&w->survey, retired[i]))
            return true;
    return schema_layout_must_change(w);
}

int schema_migration_refuse(struct schema_work *w)
{
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
        _cleanup_(table_freep) struct table *t = NULL;

        if (refusals[i].result == SCHEMA_OLD_MEMBERS && w->plan->restored)
            continue;
        strcpy(w->sink->step, "the tests before the upgrade");
        int r = blocking_query(w->sink->db, true, refusals[i].sql, &t, w->sink->error);

        if (r == BLOCKING_FAILED && answer_table_missing(w->sink->error->error))
            continue;
        if (r != BLOCKING_OK)
            return sink_result(r);
        if (t->rows > 0)
            return sink_refuse(w->sink, t, refusals[i].result);
    }
    return 0;
}

/* ---------------------------------------------------------------- the removal */

/*
 * A query for the REVOKE of each privilege on a retired object. Such a privilege can outlast its object, and
 * a dump of the accounts then no longer loads.
 */
static const char *format_revokes(char ret[static RIGHTS_SQL_SIZE])
{
    char routines[1024];
    struct strbuf s;

    strbuf_init(&s, routines, sizeof routines);
    strbuf_add(&s, "Routine_name IN (''");
    for (size_t i = 0; !starts_with(retired[i], "TABLE "); i++)
        strbuf_add(&s, ",%s'%s'", i % 4 == 0 ? "\n    " : " ", strchr(retired[i], ' ') + 1);
    strbuf_add(&s, ")");
    return rights_format_revokes(ret, "Table_name IN " RETIRED_TABLES_SQL, routines);
}

static int drop(struct sink *sink, const char *object)
{
    int kind = (int)strcspn(object, " ");

    return sink_runf(sink, object, "DROP %.*s IF EXISTS galera_lease.%s", kind, object, object + kind + 1);
}

int schema_migration_drop_retired(struct schema_work *w)
{
    int r = sink_run_found(w->sink, "the privileges on retired objects",
                           format_revokes((char[RIGHTS_SQL_SIZE]){""}));

    for (size_t i = 0; r == 0 && i < ARRAY_SIZE(retired); i++) {
        if (!schema_survey_has_object(&w->survey, retired[i]))
            continue;
        r = drop(w->sink, retired[i]);
        if (r == 0)
            schema_work_announce(w, "dropped ", retired[i]);
    }
    return r;
}

/* ---------------------------------------------------------------- the printed script */

#define TABLE_EXISTS_SQL(name)                                                                               \
    "EXISTS (SELECT 1 FROM information_schema.tables\n"                                                      \
    "        WHERE table_schema = 'galera_lease' AND table_name = '" name "')"

/* A statement that names a missing table fails as a whole, so the query is prepared only if it is needed. */
static void print_refusal(FILE *file, const struct refusal *refusal)
{
    fputs("SET @galera_lease_test = IF(@galera_lease_migrates AND @galera_lease_refusal IS NULL,\n"
          "    'SET @galera_lease_refusal = IF(EXISTS (\n    ",
          file);
    for (const char *c = refusal->sql; *c; c++)
        fprintf(file, *c == '\'' ? "%c'" : "%c", *c);
    fprintf(file,
            "),\n    ''Nothing was changed: %s'', NULL)', 'DO 0');\n"
            "PREPARE galera_lease_test FROM @galera_lease_test;\n"
            "EXECUTE galera_lease_test;\n",
            refusal->printed);
}

void schema_migration_print_refusals(const struct sink *sink)
{
    FILE *file = sink->file;

    fputs("-- These statements fail if the script cannot upgrade the schema. Do not run the rest then.\n"
          "SET @galera_lease_migrates = " TABLE_EXISTS_SQL("writer") ";\n",
          file);
    fputs("SET @galera_lease_refusal = IF(" TABLE_EXISTS_SQL("lease") " AND NOT (\n    ", file);
    schema_layout_print_test(file);
    fputs("\n    AND (NOT @galera_lease_migrates OR EXISTS (SELECT 1 FROM information_schema.columns\n"
          "        WHERE table_schema = 'galera_lease' AND table_name = 'member_detail' AND column_name = "
          "'nodes'))),\n"
          "    'Nothing was changed: the schema is older than 0.7.0 or has triggers: only init can upgrade "
          "it', "
          "NULL);\n",
          file);
    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++)
        print_refusal(file, &refusals[i]);
    sink_print_signal(sink);
}

int schema_migration_print_removal(struct sink *sink)
{
    int r = 0;

    fputs("-- what only earlier versions have\n", sink->file);
    if (sink->server == SERVER_MARIADB)
        fprintf(
            sink->file,
            "DELIMITER $$\nFOR g IN (%s)\nDO\n    EXECUTE IMMEDIATE g.statement;\nEND FOR$$\nDELIMITER ;\n",
            format_revokes((char[RIGHTS_SQL_SIZE]){""}));
    else
        fputs(
            "REVOKE IF EXISTS SELECT ON galera_lease.writer FROM galera_lease_reader IGNORE UNKNOWN USER;\n",
            sink->file);
    for (size_t i = 0; r == 0 && i < ARRAY_SIZE(retired); i++)
        r = drop(sink, retired[i]);
    fputs("\n", sink->file);
    return r;
}
