#include "db/schema_survey.h"

#include <stdio.h>
#include <string.h>

#include "db/schema.h"
#include "util/cleanup.h"

/*
 * Digests of the stored definitions, to detect manual edits. The server rewrites the text of a view, so we
 * cannot compute its digest in advance.
 */
#define SHOWN                                                                                                \
    "SELECT CONCAT('VIEW ', table_name) AS object, MD5(CONCAT_WS(' ', definer, security_type, "              \
    "view_definition)) AS shown FROM information_schema.views WHERE table_schema = 'galera_lease' UNION "    \
    "ALL SELECT CONCAT('TRIGGER ', trigger_name), MD5(CONCAT_WS(' ', definer, sql_mode, action_timing, "     \
    "event_manipulation, event_object_table, action_statement)) FROM information_schema.triggers WHERE "     \
    "trigger_schema = 'galera_lease' UNION ALL SELECT CONCAT(type, ' ', name), MD5(CONCAT_WS(' ', definer, " \
    "sql_mode, security_type, sql_data_access, is_deterministic, param_list, returns, comment, body)) FROM " \
    "mysql.proc WHERE db = 'galera_lease'"

#define NO_PULSE " AND table_name NOT LIKE 'pulse\\_%'" /* one for each lease */

#define ACCOUNTS                                                                                             \
    " UNION ALL SELECT CONCAT(IF(Host = '', 'ROLE ', 'USER '), User, IF(Host = '', '', CONCAT('@', "         \
    "Host))), '' FROM mysql.global_priv WHERE User LIKE 'galera\\_lease\\_%' UNION ALL SELECT "              \
    "CONCAT('TABLE ', table_name), '' FROM information_schema.tables WHERE table_schema = 'galera_lease' "   \
    "AND table_type = 'BASE TABLE'" NO_PULSE                                                                 \
    " UNION ALL SELECT DISTINCT CONCAT('INDEX ', index_name), '' FROM "                                      \
    "information_schema.statistics WHERE table_schema = 'galera_lease'"

#define COLUMNS                                                                                              \
    "SELECT CONCAT(table_name, '.', column_name) FROM information_schema.columns WHERE table_schema = "      \
    "'galera_lease'" NO_PULSE

/* If the owner account was dropped, it lost its privileges, and all writes to protected tables fail. */
#define WRITERS "SELECT 1 FROM galera_lease.writer LIMIT 1" /* no writer: no protected table */
#define UNGUARDED                                                                                            \
    "SELECT t.s, t.t FROM (SELECT DISTINCT event_object_schema AS s, event_object_table AS t FROM "          \
    "information_schema.triggers WHERE trigger_name LIKE 'galera\\_lease\\_%' AND definer = "                \
    "'galera_lease_owner@localhost' AND event_object_schema <> 'galera_lease') t WHERE NOT EXISTS (SELECT "  \
    "1 FROM mysql.tables_priv p WHERE p.User = 'galera_lease_owner' AND p.Host = 'localhost' AND p.Db = "    \
    "t.s AND p.Table_name = t.t AND FIND_IN_SET('Trigger', p.Table_priv)) LIMIT 1000"

static const char *const accounts[SCHEMA_ACCOUNTS] = {"galera_lease_owner@localhost", "galera_lease_reader",
                                                      "galera_lease_operator", "galera_lease_sidecar",
                                                      "galera_lease_controller"};

static int survey_grants(struct blocking *db, struct schema_survey *ret, struct blocking_error *error)
{
    char sql[96];

    for (size_t i = 0; i < SCHEMA_ACCOUNTS; i++) {
        snprintf(sql, sizeof sql, "SHOW GRANTS FOR %s", accounts[i]);
        int r = blocking_query(db, false, sql, &ret->grants[i], error);
        if (r != BLOCKING_OK && (r != BLOCKING_FAILED || error->error != ER_NONEXISTING_GRANT))
            return r;
    }
    return BLOCKING_OK;
}

static int survey_unguarded(struct blocking *db, struct schema_survey *ret, struct blocking_error *error)
{
    _cleanup_(table_freep) struct table *writers = NULL;
    int r = blocking_query(db, false, WRITERS, &writers, error);

    if (r == BLOCKING_FAILED && (error->error == ER_NO_SUCH_TABLE || error->error == ER_BAD_DB_ERROR))
        return BLOCKING_OK;
    return r == BLOCKING_OK && writers->rows > 0
               ? blocking_query(db, false, UNGUARDED, &ret->unguarded, error)
               : r;
}

int schema_survey(struct blocking *db, struct schema_survey *ret, struct blocking_error *error)
{
    *ret = (struct schema_survey){0};
    int r = blocking_query(db, false, SHOWN ACCOUNTS, &ret->objects, error);

    if (r == BLOCKING_OK)
        r = blocking_query(db, false, COLUMNS, &ret->columns, error);
    if (r == BLOCKING_OK)
        r = blocking_query(db, false, "SELECT object, revision, source, shown FROM galera_lease.schema_code",
                           &ret->code, error);
    if (r == BLOCKING_FAILED && (error->error == ER_NO_SUCH_TABLE || error->error == ER_BAD_DB_ERROR))
        r = BLOCKING_OK;
    if (r == BLOCKING_OK)
        r = survey_grants(db, ret, error);
    if (r == BLOCKING_OK)
        r = survey_unguarded(db, ret, error);
    ret->known = r == BLOCKING_OK;
    return r == BLOCKING_FAILED && answer_permanent(error->error) ? BLOCKING_OK : r;
}

void schema_survey_deinit(struct schema_survey *s)
{
    table_free(s->objects);
    table_free(s->columns);
    table_free(s->code);
    table_free(s->unguarded);
    for (size_t i = 0; i < SCHEMA_ACCOUNTS; i++)
        table_free(s->grants[i]);
    *s = (struct schema_survey){0};
}

/* The row whose first column is @name, or the number of rows. */
static size_t find(const struct table *t, const char *name)
{
    size_t i = 0;

    while (t && i < t->rows && strcmp(table_text(t, i, 0), name) != 0)
        i++;
    return i;
}

static bool has(const struct table *t, const char *name)
{
    return t && find(t, name) < t->rows;
}

bool schema_survey_has(const struct schema_survey *s, const char *object)
{
    return has(s->objects, object);
}

bool schema_survey_has_column(const struct schema_survey *s, const char *table, const char *column)
{
    char name[SCHEMA_PART_MAX];

    snprintf(name, sizeof name, "%s.%s", table, column);
    return has(s->columns, name);
}

static enum schema_need need_columns(const struct schema_survey *s, const struct schema_part *part,
                                     const char *sql)
{
    const char *at = sql, *text;
    char column[SCHEMA_PART_MAX];
    size_t length;

    while (schema_part_column(&at, column, sizeof column, &text, &length))
        if (!schema_survey_has_column(s, part->name + strlen("TABLE "), column))
            return SCHEMA_MISSING;
    return schema_survey_has(s, part->name) ? SCHEMA_PRESENT : SCHEMA_MISSING;
}

/* True if the object differs from our text, according to schema_code, and is not from a later revision. */
static bool outdated(const struct table *code, const char *object, const char *sql, const char *shown)
{
    size_t row = find(code, object);
    char source[SCHEMA_DIGEST_MAX];
    uint64_t revision;

    if (!code || row == code->rows || !table_u64(code, row, 1, &revision))
        return true;
    return revision <= SCHEMA_REVISION &&
           ((shown && strcmp(table_text(code, row, 3), shown) != 0) ||
            (schema_part_digest(sql, source) && strcmp(table_text(code, row, 2), source) != 0));
}

static enum schema_need need_code(const struct schema_survey *s, const struct schema_part *part,
                                  const char *sql)
{
    if (!schema_survey_has(s, part->name))
        return SCHEMA_MISSING;
    return outdated(s->code, part->name, sql, table_text(s->objects, find(s->objects, part->name), 1))
               ? SCHEMA_DIFFERS
               : SCHEMA_PRESENT;
}

enum schema_need schema_survey_need(const struct schema_survey *s, const struct schema_part *part,
                                    const char *sql)
{
    switch (part->kind) {
    case SCHEMA_PART_TABLE: return need_columns(s, part, sql);
    case SCHEMA_PART_CODE: return need_code(s, part, sql);
    case SCHEMA_PART_INDEX:
    case SCHEMA_PART_ACCOUNT: return schema_survey_has(s, part->name) ? SCHEMA_PRESENT : SCHEMA_MISSING;
    case SCHEMA_PART_GRANT:
        for (size_t i = 0; i < SCHEMA_ACCOUNTS; i++)
            if (schema_grants_include(sql, s->grants[i]))
                return SCHEMA_PRESENT;
        return SCHEMA_MISSING;
    case SCHEMA_PART_COLUMNS:
    case SCHEMA_PART_SESSION:
    case SCHEMA_PART_DATABASE:
    case SCHEMA_PART_ROWS: break;
    }
    return SCHEMA_PRESENT;
}

static uint64_t revision_of(const struct table *code)
{
    uint64_t revision = 0;

    if (has(code, "SCHEMA"))
        table_u64(code, find(code, "SCHEMA"), 1, &revision);
    return revision;
}

uint64_t schema_survey_revision(const struct schema_survey *s)
{
    return revision_of(s->code);
}

struct claiming {
    const struct schema_survey *survey;
    struct strbuf statement;
    unsigned count;
};

static int claim_one(void *context, const char *step, const char *sql)
{
    struct claiming *g = context;
    struct schema_part part;
    (void)step;

    if (!schema_part_read(sql, &part) || part.kind != SCHEMA_PART_CODE ||
        (g->survey && schema_survey_need(g->survey, &part, sql) == SCHEMA_PRESENT))
        return 0;
    strbuf_add(&g->statement, "%s('%s', %u)", g->count++ > 0 ? ", " : "", part.name,
               (unsigned)SCHEMA_REVISION);
    return 0;
}

int schema_note_claim(const struct schema_survey *survey, unsigned file, char *sql, size_t size)
{
    struct claiming g = {.survey = survey};

    strbuf_init(&g.statement, sql, size);
    strbuf_add(&g.statement, "REPLACE INTO galera_lease.schema_code (object, revision) VALUES ");
    schema_file_each(file, claim_one, &g);
    return g.count > 0 ? statement_end(&g.statement) : 0;
}

void schema_note_begin(struct strbuf *s)
{
    strbuf_add(s,
               "REPLACE INTO galera_lease.schema_code (object, revision, source, shown) SELECT w.object, "
               "w.revision, w.source, COALESCE(s.shown, '') FROM (SELECT 'SCHEMA' AS object, "
               "GREATEST(%u, COALESCE(MAX(revision), 0)) AS revision, '' AS source FROM "
               "galera_lease.schema_code WHERE object = 'SCHEMA'",
               (unsigned)SCHEMA_REVISION);
}

void schema_note_add(struct strbuf *s, const struct schema_part *part, const char *sql)
{
    char source[SCHEMA_DIGEST_MAX] = "";

    schema_part_digest(sql, source); /* if it fails, the next init replaces the object again */
    strbuf_add(s, "\n UNION ALL SELECT '%s', %u, '%s'", part->name, (unsigned)SCHEMA_REVISION, source);
}

void schema_note_end(struct strbuf *s, bool shown)
{
    strbuf_add(s, ") w\n LEFT JOIN (%s) s ON s.object = w.object",
               shown ? SHOWN : "SELECT '' AS object, '' AS shown");
}

struct reporting {
    struct schema_report *report;
    const char *objects; /* ",TABLE lease,VIEW leader,...," */
    const struct table *code;
};

static void list(unsigned *count, char *text, size_t size, const char *name)
{
    ++*count;
    size_t used = strlen(text);

    snprintf(text + used, size - used, "%s%s", used > 0 ? ", " : "", name);
}

static int report_one(void *context, const char *step, const char *sql)
{
    struct reporting *g = context;
    struct schema_part part;
    char wanted[SCHEMA_PART_MAX + 2];
    (void)step;

    if (!schema_part_read(sql, &part) || (part.kind != SCHEMA_PART_TABLE && part.kind != SCHEMA_PART_CODE))
        return 0;
    snprintf(wanted, sizeof wanted, ",%s,", part.name);
    bool there = strstr(g->objects, wanted);

    if (!there && !g->report->behind)
        list(&g->report->missing_count, g->report->missing, sizeof g->report->missing, part.name);
    else if (!there || (part.kind == SCHEMA_PART_CODE && outdated(g->code, part.name, sql, NULL)))
        list(&g->report->outdated_count, g->report->outdated, sizeof g->report->outdated, part.name);
    return 0;
}

void schema_report(struct blocking *db, struct schema_report *ret)
{
    _cleanup_(table_freep) struct table *objects = NULL, *code = NULL;
    struct blocking_error error;

    *ret = (struct schema_report){0};
    if (blocking_query(db, false, "SELECT CONCAT(',', galera_lease.schema_objects(), ',')", &objects,
                       &error) != BLOCKING_OK ||
        blocking_query(db, false, "SELECT object, revision, source FROM galera_lease.schema_code", &code,
                       &error) != BLOCKING_OK)
        return;
    ret->known = true;
    ret->behind = revision_of(code) < SCHEMA_REVISION;
    struct reporting g = {.report = ret, .objects = table_text(objects, 0, 0), .code = code};

    for (unsigned i = 0; i < SCHEMA_FILE_LOG; i++) /* the last file is optional */
        schema_file_each(i, report_one, &g);
}
