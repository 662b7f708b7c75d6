#include "database/schema/survey.h"

#include <stdio.h>
#include <string.h>

#include "database/schema/grants.h"
#include "database/schema/schema.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"

/*
 * We list the objects again if some seem to be missing. While an ALTER swaps a table for its copy, the server
 * lists neither that table nor its constraints.
 */
#define LIST_TRIES    3
#define LIST_PAUSE_NS (100 * LEASE_NS_PER_MS)

#define EXCEPT_PULSE_TABLES " AND table_name NOT LIKE 'pulse\\_%'" /* one for each lease */

#define OTHER_OBJECTS_SQL                                                                                    \
    "SELECT "                                                                                                \
    "CONCAT('TABLE ', table_name), '' FROM information_schema.tables WHERE table_schema = 'galera_lease' "   \
    "AND table_type = 'BASE TABLE'" EXCEPT_PULSE_TABLES                                                      \
    " UNION ALL SELECT DISTINCT CONCAT('INDEX ', index_name), '' FROM "                                      \
    "information_schema.statistics WHERE table_schema = 'galera_lease' "                                     \
    "UNION ALL SELECT CONCAT('CONSTRAINT ', constraint_name), '' FROM information_schema.table_constraints " \
    "WHERE table_schema = 'galera_lease'" EXCEPT_PULSE_TABLES

#define COLUMNS_SQL                                                                                          \
    "SELECT CONCAT(table_name, '.', column_name) FROM information_schema.columns WHERE table_schema = "      \
    "'galera_lease'" EXCEPT_PULSE_TABLES

static int read_grants(struct blocking *db, const char *grantee, struct table **ret,
                       struct blocking_error *error)
{
    int r = blocking_query(db, false, FORMAT(96, "SHOW GRANTS FOR %s", grantee), ret, error);

    return r == BLOCKING_FAILED && error->error == ER_NONEXISTING_GRANT ? BLOCKING_OK : r;
}

static int survey_grants(struct blocking *db, struct schema_survey *ret, struct blocking_error *error)
{
    int r = read_grants(db, "galera_lease_owner@localhost", &ret->owner_grants, error);

    for (size_t i = 0; r == BLOCKING_OK && i < SCHEMA_ROLES; i++)
        r = read_grants(db, schema_previous_roles[i], &ret->role_grants[i], error);
    return r;
}

/*
 * Lists the objects. The lease table has either triggers, or a CHECK that refuses claims by UPDATE. If it
 * seems to have neither, we try again: a running ALTER can hide the CHECK, and init would then add it
 * again. The retry uses wsrep_sync_wait, so it waits for the end of that ALTER.
 */
static int survey_objects(struct blocking *db, const char *sql, struct schema_survey *ret,
                          struct blocking_error *error)
{
    for (unsigned tries = 1;; tries++) {
        int r = blocking_query(db, tries > 1, sql, &ret->objects, error);

        if (r != BLOCKING_OK || tries == LIST_TRIES || !schema_survey_lacks_claim_block(ret) ||
            schema_survey_has_object(ret, "TRIGGER lease_moves_epoch"))
            return r;
        ret->objects = table_free(ret->objects);
    }
}

/*
 * Tests that the server can read mysql.proc, by asking for a procedure that does not exist. If that table is
 * old or damaged, our DDL would fail on this node, and succeed on the others.
 */
static int survey_routine_table(struct blocking *db, struct blocking_error *error)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = blocking_query(db, false, "SHOW CREATE PROCEDURE galera_lease.no_such_procedure", &t, error);

    return r == BLOCKING_FAILED && answer_absent(error->error) ? BLOCKING_OK : r;
}

int schema_survey_read(struct blocking *db, struct schema_survey *ret, struct blocking_error *error)
{
    *ret = (struct schema_survey){};
    const struct dialect *dialect = blocking_dialect(db);
    /* Hashes detect manual edits. The server computes them, because it rewrites the text of a view. */
    const char *sql = FORMAT(WORKER_SQL_MAX, "%s UNION ALL %s UNION ALL %s", dialect->schema->digests,
                             dialect->schema->accounts, OTHER_OBJECTS_SQL);
    int r = survey_routine_table(db, error);

    if (r == BLOCKING_OK)
        r = survey_objects(db, sql, ret, error);
    if (r == BLOCKING_OK)
        r = blocking_query(db, false, COLUMNS_SQL, &ret->columns, error);
    if (r == BLOCKING_OK)
        r = blocking_query(db, false, "SELECT object, revision, source, shown FROM galera_lease.schema_code",
                           &ret->code, error);
    if (r == BLOCKING_FAILED && answer_table_missing(error->error))
        r = BLOCKING_OK;
    if (r == BLOCKING_OK)
        r = survey_grants(db, ret, error);
    ret->known = r == BLOCKING_OK;
    return r == BLOCKING_FAILED && answer_permanent(error->error) ? BLOCKING_OK : r;
}

void schema_survey_deinit(struct schema_survey *s)
{
    table_free(s->objects);
    table_free(s->columns);
    table_free(s->code);
    table_free(s->owner_grants);
    for (size_t i = 0; i < SCHEMA_ROLES; i++)
        table_free(s->role_grants[i]);
    *s = (struct schema_survey){};
}

/* The row whose first column is @name, or the number of rows. */
static size_t find_row(const struct table *t, const char *name)
{
    size_t i = 0;

    while (t && i < t->rows && !table_equals(t, i, 0, name))
        i++;
    return i;
}

bool schema_names_have(const struct table *names, const char *name)
{
    return names && find_row(names, name) < names->rows;
}

bool schema_survey_has_object(const struct schema_survey *s, const char *object)
{
    return schema_names_have(s->objects, object);
}

bool schema_survey_lacks_claim_block(const struct schema_survey *s)
{
    return schema_survey_has_object(s, "TABLE lease") &&
           !schema_survey_has_object(s, "CONSTRAINT " SCHEMA_CLAIM_BLOCK);
}

bool schema_survey_needs_column(const struct schema_survey *s, const struct schema_part *table,
                                const char *definition, char ret_name[static SCHEMA_NAME_SIZE])
{
    snprintf(ret_name, SCHEMA_NAME_SIZE, "%s.%.*s", table->name + strlen("TABLE "),
             (int)strcspn(definition, " "), definition);
    return !schema_names_have(s->columns, ret_name);
}

static bool has_all_columns(const struct schema_survey *s, const struct schema_part *table)
{
    char name[SCHEMA_NAME_SIZE];

    for (const char *const *column = table->columns; *column; column++)
        if (schema_survey_needs_column(s, table, *column, name))
            return false;
    return true;
}

/*
 * True if the object is not from a later revision, and its row in schema_code (@code) has other hashes: of
 * our statement, or of the definition that the server has now (@shown; NULL: do not compare that).
 */
static bool is_outdated(const struct table *code, const struct schema_part *part, const char *shown)
{
    size_t row = find_row(code, part->name);
    uint64_t revision;

    if (!table_u64(code, row, 1, &revision))
        return true;
    return revision <= SCHEMA_REVISION &&
           ((shown && !table_equals(code, row, 3, shown)) || !table_equals(code, row, 2, part->digest));
}

enum schema_part_state schema_survey_part_state(const struct schema_survey *s, const struct schema_part *part)
{
    bool exists = schema_names_have(s->objects, part->name);
    const char *shown = table_text(s->objects, find_row(s->objects, part->name), 1);

    switch (part->kind) {
    case SCHEMA_PART_TABLE: return exists && has_all_columns(s, part) ? SCHEMA_PRESENT : SCHEMA_MISSING;
    case SCHEMA_PART_CODE:
        if (!exists)
            return SCHEMA_MISSING;
        return is_outdated(s->code, part, shown) ? SCHEMA_DIFFERS : SCHEMA_PRESENT;
    case SCHEMA_PART_INDEX:
    case SCHEMA_PART_ACCOUNT: return exists ? SCHEMA_PRESENT : SCHEMA_MISSING;
    case SCHEMA_PART_GRANT:
        return schema_grants_cover_statement(part->sql[0], s->owner_grants) ? SCHEMA_PRESENT : SCHEMA_MISSING;
    case SCHEMA_PART_SESSION:
    case SCHEMA_PART_DATABASE:
    case SCHEMA_PART_ROWS: break;
    }
    return SCHEMA_PRESENT;
}

uint64_t schema_survey_revision(const struct schema_survey *s)
{
    uint64_t revision = 0;

    table_u64(s->code, find_row(s->code, "SCHEMA"), 1, &revision);
    return revision;
}

void schema_part_set_add(struct schema_part_set *set, const struct schema_part *part)
{
    set->count += !set->has[part - schema_texts[set->server].parts];
    set->has[part - schema_texts[set->server].parts] = true;
}

struct schema_part_set schema_survey_pending_code(enum server server, const struct schema_survey *s,
                                                  enum schema_file from, enum schema_file to)
{
    struct schema_part_set code = {.server = server};

    SCHEMA_FOREACH_PART (part, server)
        if (part->kind == SCHEMA_PART_CODE && part->file >= from && part->file <= to &&
            (!s || schema_survey_part_state(s, part) != SCHEMA_PRESENT))
            schema_part_set_add(&code, part);
    return code;
}

int schema_survey_reserve_sql(char *sql, size_t size, const struct schema_part_set *code)
{
    const struct schema_part *parts = schema_texts[code->server].parts;
    unsigned added = 0;
    struct strbuf s;

    strbuf_init(&s, sql, size);
    strbuf_add(&s, "REPLACE INTO galera_lease.schema_code (object, revision) VALUES ");
    for (size_t i = 0; parts[i].sql; i++)
        if (code->has[i])
            strbuf_add(&s, "%s('%s', %d)", added++ > 0 ? ", " : "", parts[i].name, SCHEMA_REVISION);
    return added > 0 ? statement_end(&s) : 0;
}

int schema_survey_record_sql(char *sql, size_t size, const struct schema_part_set *code, bool shown)
{
    const struct schema_part *parts = schema_texts[code->server].parts;
    struct strbuf s;

    strbuf_init(&s, sql, size);
    strbuf_add(&s,
               "REPLACE INTO galera_lease.schema_code (object, revision, source, shown) SELECT w.object, "
               "w.revision, w.source, COALESCE(s.shown, '') FROM (SELECT 'SCHEMA' AS object, "
               "GREATEST(%d, COALESCE(MAX(revision), 0)) AS revision, '' AS source FROM "
               "galera_lease.schema_code WHERE object = 'SCHEMA'",
               SCHEMA_REVISION);
    for (size_t i = 0; parts[i].sql; i++)
        if (code->has[i])
            strbuf_add(&s, "\n UNION ALL SELECT '%s', %d, '%s'", parts[i].name, SCHEMA_REVISION,
                       parts[i].digest);
    strbuf_add(&s, ") w\n LEFT JOIN (%s) s ON s.object = w.object",
               shown ? dialect_of(code->server)->schema->digests : "SELECT '' AS object, '' AS shown");
    return statement_end(&s);
}

static void read_checksums(enum server server, const struct table *objects, uint32_t *ret)
{
    uint64_t checksum;

    SCHEMA_FOREACH_PART (part, server)
        if (table_u64(objects, find_row(objects, part->name), 1, &checksum))
            ret[part - schema_texts[server].parts] = (uint32_t)checksum;
}

static void read_report(struct blocking *db, struct schema_inventory *ret)
{
    _cleanup_(table_freep) struct table *objects =
        blocking_query_or_null(db, "CALL galera_lease.list_objects()");
    _cleanup_(table_freep) struct table *code =
        blocking_query_or_null(db, "SELECT object, revision, source FROM galera_lease.schema_code");
    uint64_t revision = schema_survey_revision(&(struct schema_survey){.code = code});
    /* The previous schema has most of our parts, in its own texts. */
    bool is_previous = blocking_facts(db)->schema_age == SCHEMA_AGE_PREVIOUS;

    *ret = (struct schema_inventory){.known = objects && code,
                                     .lacks_list = !objects && revision >= SCHEMA_REVISION_OLDEST};
    if (!ret->known)
        return;
    read_checksums(blocking_facts(db)->server, objects, ret->checksums);
    ret->revision = revision;
    SCHEMA_FOREACH_PART (part, blocking_facts(db)->server) {
        if (part->file == SCHEMA_FILE_LOG || (is_previous && !schema_previous_has_part(part, code)) ||
            (part->kind != SCHEMA_PART_TABLE && part->kind != SCHEMA_PART_CODE))
            continue;
        if (!schema_names_have(objects, part->name)) {
            ret->missing_count++;
            ret->missing_tables += part->kind == SCHEMA_PART_TABLE;
            strbuf_append_item(ret->missing, sizeof ret->missing, part->name);
        } else if (!is_previous && part->kind == SCHEMA_PART_CODE && is_outdated(code, part, NULL)) {
            ret->outdated_count++;
            strbuf_append_item(ret->outdated, sizeof ret->outdated, part->name);
        }
    }
}

/* Reads without wsrep_sync_wait, because `galera-lease check` must also work while writes are stalled. */
void schema_inventory_read(struct blocking *db, struct schema_inventory *ret)
{
    read_report(db, ret);
    for (unsigned tries = 1; tries < LIST_TRIES && ret->missing_count > 0; tries++) {
        clocks_sleep(LIST_PAUSE_NS);
        read_report(db, ret);
    }
}
