#include "db/schema_work.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "util/cleanup.h"
#include "util/macro.h"
#include "util/utf8.h"

/*
 * The facts that decide which privileges init needs. SUPER included SET USER before version 11. Triggers and
 * functions need SUPER, even in Galera without a binary log (measured). Existing tables may lack a column.
 */
#define SERVER_FACTS                                                                                         \
    "SELECT VERSION() < '11', (@@GLOBAL.log_bin OR @@wsrep_on) AND NOT "                                     \
    "@@GLOBAL.log_bin_trust_function_creators, EXISTS (SELECT 1 FROM information_schema.tables WHERE "       \
    "table_schema = 'galera_lease' AND table_name = 'lease')"

/* Lists the privileges that sql/ needs and that neither the account nor its active role has. */
static void list_missing_privileges(const struct table *grants, const struct table *facts, char *buf,
                                    size_t size)
{
    bool old = strcmp(table_text(facts, 0, 0), "1") == 0, logs = strcmp(table_text(facts, 0, 1), "1") == 0,
         there = strcmp(table_text(facts, 0, 2), "1") == 0;
    static const char ours[] = "galera_lease";
    const struct {
        const char *name, *schema; /* NULL: a right on *.* */
        bool needed;
    } rights[] = {
        {"ALTER", ours, there},       {"ALTER ROUTINE", ours, true},
        {"CREATE", ours, true},       {"CREATE ROUTINE", ours, true},
        {"CREATE USER", NULL, true},  {"CREATE VIEW", ours, true},
        {"DELETE", ours, true},       {"DROP", ours, true},
        {"GRANT OPTION", ours, true}, {"INSERT", ours, true},
        {"SELECT", ours, true},       {"SET USER", NULL, !old || !schema_grants_allow("SUPER", NULL, grants)},
        {"SUPER", NULL, logs},        {"TRIGGER", ours, true},
        {"UPDATE", "mysql", !there}, /* for the default role of the account */
    };
    size_t used = 0;

    buf[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(rights) && used < size; i++)
        if (rights[i].needed && !schema_grants_allow(rights[i].name, rights[i].schema, grants))
            used += (size_t)snprintf(buf + used, size - used, "%s%s%s", used > 0 ? ", " : "", rights[i].name,
                                     rights[i].schema && rights[i].schema != ours ? " ON mysql.*" : "");
}

static bool is_needed(struct schema_work *w, const struct schema_part *part, const char *sql)
{
    if (part->kind == SCHEMA_PART_ROWS) /* the cluster row is written elsewhere */
        return w->version != SCHEMA_VERSION && strcmp(part->name, "ROWS schema_version") == 0;
    return schema_survey_need(&w->survey, part, sql) != SCHEMA_PRESENT;
}

static int count_one(void *context, const char *step, const char *sql)
{
    struct schema_work *w = context;
    struct schema_part part;
    (void)step;

    if (!schema_part_read(sql, &part))
        return -EINVAL;
    enum schema_need need = schema_survey_need(&w->survey, &part, sql);

    if (need == SCHEMA_MISSING && part.kind == SCHEMA_PART_GRANT && !strstr(sql, " ON "))
        snprintf(w->role, sizeof w->role, "%.*s", (int)strcspn(part.name, " "), part.name);
    w->missing += need == SCHEMA_MISSING;
    w->differing += need == SCHEMA_DIFFERS;
    return 0;
}

int schema_work_survey(struct schema_work *w)
{
    int r = BLOCKING_OK;

    do { /* another init may have locked what we read */
        if (r != BLOCKING_OK)
            schema_nap();
        schema_survey_deinit(&w->survey);
        r = schema_survey(w->sink->db, &w->survey, w->sink->error);
    } while (r == BLOCKING_FAILED && blocking_conflict(w->sink->error));
    if (r != BLOCKING_OK)
        return r < 0 ? r : SCHEMA_FAILED;
    w->missing = w->differing = 0;
    w->role[0] = '\0';
    w->skip_schema = !w->survey.known && w->version == SCHEMA_VERSION;
    w->behind = schema_survey_revision(&w->survey) < SCHEMA_REVISION;
    r = schema_file_each(SCHEMA_FILE_LOG, count_one, w);
    w->needs_log_file = !w->skip_schema && w->missing + w->differing > 0;
    w->missing = w->differing = 0;
    for (unsigned i = 0; r == 0 && i < SCHEMA_FILE_LOG; i++)
        r = schema_file_each(i, count_one, w);
    return r;
}

static void report_change(const struct schema_work *w, const char *what, const char *name)
{
    char line[2 * SCHEMA_PART_MAX];

    if (!w->plan->on_change || w->version != SCHEMA_VERSION)
        return;
    snprintf(line, sizeof line, "%s%s", what, name);
    line[strcspn(line, "\n")] = '\0';
    utf8_sanitise(line); /* it may name a user's table */
    w->plan->on_change(w->plan->context, line);
}

static void report_once(struct schema_work *w, const char *what, const char *name)
{
    if (!w->skip_reported)
        report_change(w, what, name);
    w->skip_reported = true;
}

int schema_work_check_privileges(struct schema_work *w)
{
    _cleanup_(table_freep) struct table *grants = NULL, *facts = NULL;
    struct blocking_error error;

    if (!w->survey.known && w->skip_schema)
        report_once(w, "not checked: this account may not read ", "the database mysql");
    if (w->role[0] && !w->skip_schema && !schema_accounts_may_grant(w->sink, w->role)) {
        snprintf(w->sink->step, SCHEMA_STEP_SIZE, "%s", w->role);
        return SCHEMA_ROLES;
    }
    if (w->skip_schema || (!w->missing && !w->differing && !w->behind) ||
        blocking_query(w->sink->db, false, "SHOW GRANTS", &grants, &error) != BLOCKING_OK ||
        blocking_query(w->sink->db, false, SERVER_FACTS, &facts, &error) != BLOCKING_OK)
        return 0;
    list_missing_privileges(grants, facts, w->sink->step, SCHEMA_STEP_SIZE);
    if (!w->sink->step[0])
        return 0;
    if (w->missing > 0)
        return SCHEMA_PRIVILEGES;
    w->skip_schema = true; /* the schema works without the update */
    report_once(w, "left as it is: this account lacks ", w->sink->step);
    return 0;
}

/* Adds only the missing columns; rows are kept. */
static int add_columns(struct schema_work *w, const struct schema_part *part, const char *step,
                       const char *sql)
{
    const char *table = part->name + strlen("TABLE "), *at = sql, *text;
    char name[SCHEMA_PART_MAX], what[2 * SCHEMA_PART_MAX], alter[1024];
    size_t length;
    int r = 0;

    while (r == 0 && schema_part_column(&at, name, sizeof name, &text, &length)) {
        if (schema_survey_has_column(&w->survey, table, name))
            continue;
        if (snprintf(alter, sizeof alter, "ALTER TABLE galera_lease.%s ADD COLUMN IF NOT EXISTS %.*s", table,
                     (int)length, text) >= (int)sizeof alter)
            return -E2BIG;
        r = sink_statement(w->sink, step, alter);
        snprintf(what, sizeof what, "%s.%s", table, name);
        if (r == 0)
            report_change(w, "added COLUMN ", what);
    }
    return r;
}

static int run_one(void *context, const char *step, const char *sql)
{
    struct schema_work *w = context;
    struct schema_part part;

    if (!schema_part_read(sql, &part))
        return -EINVAL;
    bool there = schema_survey_has(&w->survey, part.name);

    if (part.kind == SCHEMA_PART_SESSION)
        return sink_statement(w->sink, step, sql);
    if (!is_needed(w, &part, sql))
        return 0;
    if (part.kind == SCHEMA_PART_TABLE && there)
        return add_columns(w, &part, step, sql);
    int r = sink_statement(w->sink, step, sql);

    if (r != 0 || part.kind == SCHEMA_PART_ROWS)
        return r;
    if (part.kind == SCHEMA_PART_CODE) {
        schema_note_add(&w->note, &part, sql);
        w->noted = true;
    }
    report_change(w, part.kind == SCHEMA_PART_GRANT ? "granted " : there ? "replaced " : "added ", part.name);
    return 0;
}

/*
 * Records the new revision, without a digest, before code is replaced. This matters if init is interrupted.
 * An older init would otherwise treat the new code as edited and restore its own. An init of this revision
 * sees the missing digest and replaces the code again.
 */
static int claim(struct schema_work *w, unsigned file)
{
    char sql[WORKER_SQL_MAX];
    int r = schema_note_claim(&w->survey, file, sql, sizeof sql);

    return r > 0 ? sink_statement(w->sink, "the revision of what is replaced next", sql) : r;
}

int schema_work_run(struct schema_work *w, unsigned from, unsigned to)
{
    int r = 0;

    if (!w->noted) {
        strbuf_init(&w->note, w->note_text, sizeof w->note_text);
        schema_note_begin(&w->note);
    }
    for (unsigned i = from; r == 0 && i <= to; i++) {
        if (i > SCHEMA_FILE_TABLES)
            r = claim(w, i);
        if (r == 0)
            r = schema_file_each(i, run_one, w);
    }
    return r;
}

static void add_name(struct strbuf *s, const char *name)
{
    strbuf_add(s, "`");
    for (; *name; name++)
        strbuf_add(s, *name == '`' ? "%c`" : "%c", *name);
    strbuf_add(s, "`");
}

int schema_work_grant_triggers(struct schema_work *w)
{
    const struct table *t = w->survey.unguarded;
    char sql[1024];
    struct strbuf s;
    int r = 0;

    for (size_t i = 0; r == 0 && t && i < t->rows; i++) {
        strbuf_init(&s, sql, sizeof sql);
        strbuf_add(&s, "GRANT TRIGGER ON ");
        add_name(&s, table_text(t, i, 0));
        strbuf_add(&s, ".");
        add_name(&s, table_text(t, i, 1));
        strbuf_add(&s, " TO galera_lease_owner@localhost");
        r = statement_end(&s) < 0 ? statement_end(&s) : sink_statement(w->sink, sql, sql);
        if (r == 0)
            report_change(w, "granted ", sql + strlen("GRANT "));
    }
    return r;
}

int schema_work_record(struct schema_work *w)
{
    if (!w->noted && !w->behind)
        return 0;
    size_t length = w->note.length;
    int r = SCHEMA_FAILED;

    w->noted = w->behind = false;
    for (int shown = 1; shown >= 0 && r == SCHEMA_FAILED; shown--) {
        w->note.length = length;
        schema_note_end(&w->note, shown);
        if (statement_end(&w->note) < 0)
            return statement_end(&w->note);
        r = sink_statement(w->sink, "the revision of the schema", w->note_text);
        if (r == SCHEMA_FAILED && !schema_denied(w->sink->error))
            break;
    }
    return r;
}
