#include "database/schema/work.h"

#include <stdio.h>
#include <string.h>

#include "database/schema/grants.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

/* Lists the privileges that sql/ needs and that the account and its active role lack. Returns the refusal. */
static int list_missing_privileges(enum server server, const struct table *grants, const struct table *facts,
                                   bool drops_triggers, bool confines, char *buf, size_t size)
{
    bool mysql = server != SERVER_MARIADB, pxc = server == SERVER_PXC;
    bool super_defines = table_equals(facts, 0, 0, "1"), exists = table_equals(facts, 0, 2, "1");
    bool needs_super = table_equals(facts, 0, 1, "1") && (drops_triggers || pxc); /* PXC has a function */
    bool has_super = schema_grants_have_privilege("SUPER", NULL, grants);
    static const char ours[] = "galera_lease";
    const struct {
        const char *name, *schema; /* NULL: a privilege on *.* */
        bool needed;
    } privileges[] = {
        {"ALTER", ours, exists},
        {"ALTER ROUTINE", ours, true},
        {"CREATE", ours, true},
        {"CREATE ROUTINE", ours, true},
        {"CREATE USER", NULL, true},
        {"CREATE VIEW", ours, true},
        {"DELETE", ours, true},
        {"DROP", ours, true},
        {"GRANT OPTION", ours, true},
        {"INSERT", ours, true},
        {"SELECT", ours, true},
        {dialect_of(server)->schema->definer_privilege, NULL, !super_defines || !has_super},
        {"SUPER", NULL, needs_super},
        {"TRIGGER", ours, true},
        {"UPDATE", "mysql", confines && !mysql}, /* for SET DEFAULT ROLE NONE */
        {"EXECUTE", ours, true},
        {"INDEX", ours, mysql},
        {"REFERENCES", ours, mysql || !exists || confines},
        {"SELECT", "*", mysql}, /* to read the routines whose definer is galera_lease_owner */
        {"SHOW VIEW", ours, mysql},
        {"UPDATE", ours, true},
        {"GRANT OPTION", "*", pxc},
        {"REPLICATION CLIENT", NULL, pxc},
    };

    buf[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(privileges); i++)
        if (privileges[i].needed &&
            !schema_grants_have_privilege(privileges[i].name, privileges[i].schema, grants))
            strbuf_append_or_cut(buf, size, "%s%s%s", buf[0] ? ", " : "", privileges[i].name,
                                 privileges[i].schema && privileges[i].schema != ours
                                     ? FORMAT(16, " ON %s.*", privileges[i].schema)
                                     : "");
    return needs_super && !has_super ? SCHEMA_NO_SUPER : SCHEMA_NO_PRIVILEGE;
}

int schema_work_survey(struct schema_work *w)
{
    schema_survey_deinit(&w->survey);
    strcpy(w->sink->step, "the survey of the schema");
    int r = schema_survey_read(w->sink->db, &w->survey, w->sink->error);

    if (r != BLOCKING_OK)
        return sink_result(r);
    w->parts_missing = w->parts_differ = w->needs_log_less = false;
    w->skip_schema = !w->survey.known && w->version == SCHEMA_VERSION;
    w->older_revision = schema_survey_revision(&w->survey) < SCHEMA_REVISION;
    SCHEMA_FOREACH_PART (part, w->sink->server) {
        enum schema_part_state need = schema_survey_part_state(&w->survey, part);

        if (part->file == SCHEMA_FILE_LOG) {
            w->needs_log_less |= need != SCHEMA_PRESENT && !w->skip_schema;
        } else {
            w->parts_missing |= need == SCHEMA_MISSING;
            w->parts_differ |= need == SCHEMA_DIFFERS;
        }
    }
    w->migrates = schema_migration_is_needed(w);
    w->is_previous = schema_previous_is_complete(w);
    w->keeps_revision = w->plan->keeps_revision && w->is_previous;
    w->parts_missing |= schema_previous_lacks_grants(w);
    return 0;
}

void schema_work_deinit(struct schema_work *w)
{
    schema_survey_deinit(&w->survey);
    w->silent_leases = table_free(w->silent_leases);
}

bool schema_work_is_needed(const struct schema_work *w)
{
    return !w->skip_schema && !w->keeps_revision &&
           (w->parts_missing || w->parts_differ || w->older_revision || w->migrates ||
            !schema_layout_ready(w));
}

void schema_work_announce(const struct schema_work *w, const char *what, const char *name)
{
    char line[SCHEMA_NAME_SIZE + SCHEMA_STEP_SIZE];

    if (!w->plan->on_change || w->version != SCHEMA_VERSION)
        return;
    snprintf(line, sizeof line, "%s%s", what, name);
    line[strcspn(line, "\n")] = '\0';
    w->plan->on_change(w->plan->context, line);
}

static void report_skip_once(struct schema_work *w, const char *what, const char *name)
{
    if (!w->skip_reported)
        schema_work_announce(w, what, name);
    w->skip_reported = true;
}

int schema_work_check_privileges(struct schema_work *w)
{
    _cleanup_(table_freep) struct table *grants = NULL, *facts = NULL;
    bool is_unusable = schema_age_is_unusable(blocking_facts(w->sink->db)->schema_age);

    if (!w->survey.known && (is_unusable || w->plan->confine)) {
        strcpy(w->sink->step, "SELECT ON mysql.*");
        return SCHEMA_NO_PRIVILEGE;
    }
    if (!w->survey.known && w->skip_schema)
        report_skip_once(w, "not checked: this account may not read ", "the database mysql");
    if (!schema_work_is_needed(w) && !w->plan->confine)
        return 0;
    grants = blocking_query_or_null(w->sink->db, "SHOW GRANTS");
    facts = blocking_query_or_null(w->sink->db, "%s", sink_dialect(w->sink)->schema->privilege_facts);
    if (!grants || !facts)
        return sink_require_reads(w->sink);
    int r = list_missing_privileges(w->sink->server, grants, facts, schema_layout_has_triggers(w),
                                    w->plan->confine, w->sink->step, SCHEMA_STEP_SIZE);
    if (!w->sink->step[0])
        return 0;
    if ((w->parts_missing && !w->is_previous) || is_unusable || w->plan->confine ||
        schema_layout_must_change(w))
        return r;
    w->skip_schema = true; /* the schema works without the update */
    report_skip_once(w, "left as it is: this account lacks ", w->sink->step);
    return 0;
}

/* A grant on that table or column alone counts, too. */
static bool may_write(const struct table *grants, const char *privilege, const char *table,
                      const char *column)
{
    char object[GRANT_OBJECT_SIZE];

    for (size_t i = 0; i < grants->rows; i++) {
        const char *line = table_text(grants, i, 0);
        enum grant_scope scope = schema_grant_scope(line, object);

        if ((scope >= GRANT_ON_SCHEMA || strcmp(object, table) == 0) &&
            schema_grant_includes(line, privilege, column))
            return true;
    }
    return false;
}

int schema_work_check_lease_privileges(struct schema_work *w, bool lease_exists)
{
    static const char *const to_grant[] = {"EXECUTE", "GRANT OPTION", "REFERENCES", "SELECT"};
    bool has_rows = schema_accounts_have_rows(w->sink, w->plan);
    bool has_logins = schema_accounts_have_logins(w->sink, w->plan);
    /* The migration gives an existing account its grant, which needs no REFERENCES. */
    bool has_grants = (w->migrates && has_logins) || schema_accounts_have_grants(w->sink, w->plan);
    bool lacks_role = schema_accounts_lack_role(w->sink, w->plan);
    char *missing = w->sink->step;

    if (lease_exists && has_rows && has_logins && has_grants && !lacks_role)
        return 0;
    _cleanup_(table_freep) struct table *grants = blocking_query_or_null(w->sink->db, "SHOW GRANTS");

    if (!grants)
        return sink_require_reads(w->sink);
    missing[0] = '\0';
    if ((w->plan->lease && !may_write(grants, "INSERT", "lease", "name")) ||
        (!has_rows && !may_write(grants, "INSERT", "lease_access", "account")))
        strbuf_append_item(missing, SCHEMA_STEP_SIZE, "INSERT");
    if (!lease_exists && !may_write(grants, "UPDATE", "lease", "dump_mark"))
        strbuf_append_item(missing, SCHEMA_STEP_SIZE, "UPDATE");
    if (!has_logins && !schema_grants_have_privilege("CREATE USER", NULL, grants) &&
        !schema_grants_have_privilege("INSERT", "mysql", grants))
        strbuf_append_item(missing, SCHEMA_STEP_SIZE, "CREATE USER");
    for (size_t i = 0; !has_grants && i < ARRAY_SIZE(to_grant); i++)
        if (!schema_grants_have_privilege(to_grant[i], "galera_lease", grants))
            strbuf_append_item(missing, SCHEMA_STEP_SIZE, to_grant[i]);
    if (lacks_role && w->sink->server == SERVER_MARIADB &&
        !schema_grants_have_privilege("UPDATE", "mysql", grants))
        strbuf_append_item(missing, SCHEMA_STEP_SIZE, "UPDATE ON mysql.*");
    return missing[0] ? SCHEMA_NO_PRIVILEGE : 0;
}

/* Adds only the missing columns; rows are kept. */
static int add_columns(struct schema_work *w, const struct schema_part *table)
{
    char name[SCHEMA_NAME_SIZE];

    for (const char *const *column = table->columns; *column; column++) {
        if (!schema_survey_needs_column(&w->survey, table, *column, name))
            continue;
        int r = sink_runf(w->sink, table->step, sink_dialect(w->sink)->schema->add_column,
                          table->name + strlen("TABLE "), *column);

        if (r != 0)
            return r;
        schema_work_announce(w, "added COLUMN ", name);
    }
    return 0;
}

/*
 * Replaces a view or routine. On MySQL a routine must be dropped first, and loses all its grants,
 * including those that an administrator has added. So we read the grants before, and restore them after.
 */
static int replace_code(struct sink *sink, const struct schema_part *part)
{
    const struct dialect_schema *d = sink_dialect(sink)->schema;
    _cleanup_(table_freep) struct table *grants = NULL, *same = NULL;
    const char *type = FORMAT(16, "%.*s", (int)strcspn(part->name, " "), part->name);
    const char *name = part->name + strlen(type) + 1;
    int r = BLOCKING_OK;

    utf8_copy(sink->step, SCHEMA_STEP_SIZE, part->step);
    if (part->permanent_body)
        r = blocking_query(sink->db, false, FORMAT(1024, d->has_body, name, part->permanent_body), &same,
                           sink->error);
    if (r == BLOCKING_OK && d->routine_grants)
        r = blocking_query(sink->db, false, FORMAT(1024, d->routine_grants, name, type), &grants,
                           sink->error);
    if (r != BLOCKING_OK || table_equals(same, 0, 0, "1"))
        return sink_result(r);
    r = sink_run_part(sink, part);
    for (size_t i = 0; r == 0 && grants && i < grants->rows; i++)
        r = sink_run(sink, part->step, table_text(grants, i, 0));
    return r;
}

static int run_part(struct schema_work *w, const struct schema_part *part)
{
    bool exists = schema_survey_has_object(&w->survey, part->name);
    /*
     * Write the schema's version here if it is missing. apply.c inserts the rows for the lock and the
     * cluster.
     */
    bool sets_version = w->version != SCHEMA_VERSION && strcmp(part->name, "ROWS schema_version") == 0;

    if (part->kind == SCHEMA_PART_SESSION || sets_version)
        return sink_run_part(w->sink, part);
    if (schema_survey_part_state(&w->survey, part) == SCHEMA_PRESENT)
        return 0;
    if (part->kind == SCHEMA_PART_INDEX && w->survey.known &&
        !schema_survey_has_object(&w->survey, part->table))
        return 0; /* the table is new, and CREATE TABLE has made this index */
    if (part->kind == SCHEMA_PART_TABLE && exists)
        return add_columns(w, part);
    int r =
        part->kind == SCHEMA_PART_CODE && exists ? replace_code(w->sink, part) : sink_run_part(w->sink, part);

    if (r != 0)
        return r;
    if (part->kind == SCHEMA_PART_CODE)
        schema_part_set_add(&w->unrecorded_code, part);
    const char *verb = exists ? "replaced " : "added ";

    schema_work_announce(w, part->kind == SCHEMA_PART_GRANT ? "granted " : verb, part->name);
    return 0;
}

/*
 * Records the new revision, without a hash, before views or routines are replaced. This matters if
 * init is interrupted. An older init would otherwise treat the new ones as edited, and restore its own. An
 * init of this revision sees that the hash is missing, and replaces them again.
 */
static int reserve_revision(struct schema_work *w, enum schema_file file)
{
    struct schema_part_set code = schema_survey_pending_code(w->sink->server, &w->survey, file, file);
    char sql[WORKER_SQL_MAX];
    int r = schema_survey_reserve_sql(sql, sizeof sql, &code);

    return r > 0 ? sink_run(w->sink, "the revision of what is replaced next", sql) : r;
}

int schema_work_run(struct schema_work *w, enum schema_file from, enum schema_file to)
{
    int r = 0;

    for (enum schema_file file = from; r == 0 && file <= to; file++) {
        r = reserve_revision(w, file);
        SCHEMA_FOREACH_PART (part, w->sink->server)
            if (r == 0 && part->file == file)
                r = run_part(w, part);
    }
    return r;
}

static int write_revision_record(struct schema_work *w, bool shown)
{
    char sql[WORKER_SQL_MAX];
    int r = schema_survey_record_sql(sql, sizeof sql, &w->unrecorded_code, shown);

    return r < 0 ? r : sink_run(w->sink, "the revision of the schema", sql);
}

int schema_work_record_revision(struct schema_work *w)
{
    if (w->unrecorded_code.count == 0 && !w->older_revision)
        return 0;
    int r = write_revision_record(w, true);

    if (r == SCHEMA_FAILED && sink_denied(w->sink))
        r = write_revision_record(w, false);
    w->unrecorded_code = (struct schema_part_set){.server = w->sink->server};
    w->older_revision = false;
    return r;
}
