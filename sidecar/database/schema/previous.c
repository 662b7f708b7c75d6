/*
 * All that init knows of the schema of 0.7.0, revision 23, and of the roles that releases up to it have
 * created (R31). A site keeps those roles until no account uses them. init never creates one.
 *
 * MariaDB replicates the GRANT or REVOKE of a role before it checks the sender's right. If it then refuses
 * the statement, the other nodes still apply it. So we check that right first (R29.9).
 */
#include <stdio.h>
#include <string.h>

#include "database/schema/grants.h"
#include "database/schema/rights.h"
#include "database/schema/work.h"
#include "database/sql/pulse.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define READER     "galera_lease_reader"
#define OPERATOR   "galera_lease_operator"
#define SIDECAR    "galera_lease_sidecar"
#define CONTROLLER "galera_lease_controller"
#define ROLES_SQL  "('" SIDECAR "', '" OPERATOR "', '" READER "', '" CONTROLLER "')"

/* Each of the first two has the next one. */
const char *const schema_previous_roles[SCHEMA_ROLES] = {SIDECAR, OPERATOR, READER, CONTROLLER};

#define GRANT_SIZE 384

/* ---------------------------------------------------------------- the roles' grants */

#define NAMES(...)   ((const char *const[]){__VA_ARGS__, NULL})
#define ON_PROCEDURE "EXECUTE ON PROCEDURE"

static const struct role_grants {
    const char *role, *privileges;
    const char *const *objects;
    bool is_added; /* since the last release. Without it, a verb that the role could run would fail now */
} role_grants[] = {
    {READER, "SELECT ON",
     NAMES("lease_and_epoch", "lease", "member", "member_detail", "timer", "request", "event",
           "schema_version", "schema_code", "cluster", "controllers", "write_stalls", "outages", "leader",
           "requests", "history", "handovers", "alarms", "stops", "damaged_leases", "files", "file_snapshots",
           "file_start", "file_member", "selftest")},
    {READER, ON_PROCEDURE, NAMES("list_objects", "show_binary_log")},
    {READER, "EXECUTE ON FUNCTION", NAMES("count_replication_filters")},
    {OPERATOR, ON_PROCEDURE,
     NAMES("step_down", "switchover", "restart", "hold", "unhold", "alarm_ack", "release_stopped",
           "request_outcome", "forget_member", "stop", "start", "start_with_hold", "files_off",
           "drill_switchover", "drill_progress", "drill_force_stop", "drill_record_fence")},
    {SIDECAR,
     "UPDATE (epoch, counter, nonce, holder, ttl_ms, state, target, hold_until, hold_reason, acquired_at, "
     "renewed_at, mark, pulse_ttl_ms) ON",
     NAMES("lease")},
    {SIDECAR, "UPDATE (claimed_by, claimed_at, outcome, finished_at) ON", NAMES("request")},
    {SIDECAR, "INSERT, UPDATE ON", NAMES("member", "member_detail")},
    {SIDECAR, "INSERT, DELETE ON", NAMES("event")},
    {SIDECAR, "INSERT, UPDATE, DELETE ON", NAMES("timer")},
    {SIDECAR, "SELECT ON", NAMES("file_head", "file_snapshot", "file_chunk")},
    {SIDECAR, "SELECT, INSERT, UPDATE, DELETE ON", NAMES("selftest_row", "selftest_epoch", "selftest_guard")},
    {SIDECAR, ON_PROCEDURE,
     NAMES("write_lease", "prune_requests", "failback", "retire", "revive", "files_write",
           "files_record_start", "files_report", "files_ask_restore", "selftest_triggers",
           "selftest_record")},
    {CONTROLLER, ON_PROCEDURE, NAMES("guard")},
    {READER, "SELECT ON",
     NAMES("drain", "drains", "run", "runs", "jobs", "command_mark", "command_leases", "shared_clock",
           "node_backlog"),
     .is_added = true},
    {OPERATOR, ON_PROCEDURE, NAMES("pause_timers"), .is_added = true},
};

/* Only PXC has some of the routines. */
static bool is_installed_on(enum server server, const char *object)
{
    SCHEMA_FOREACH_PART (part, server)
        if ((part->kind == SCHEMA_PART_TABLE || part->kind == SCHEMA_PART_CODE) &&
            strcmp(strchr(part->name, ' ') + 1, object) == 0)
            return true;
    return false;
}

static const char *format_grant(char ret[static GRANT_SIZE], const struct role_grants *g, const char *object)
{
    return format_text(ret, GRANT_SIZE, "GRANT %s galera_lease.%s TO %s", g->privileges, object, g->role);
}

/* The lines of SHOW GRANTS. NULL: there is no such role. */
static const struct table *grants_of(const struct schema_work *w, const char *role)
{
    for (size_t i = 0; i < SCHEMA_ROLES; i++)
        if (strcmp(schema_previous_roles[i], role) == 0)
            return w->survey.role_grants[i];
    return NULL;
}

/* Finds the next grant that an existing role lacks. @skip: how many of those to pass over. */
static bool find_lost_grant(const struct schema_work *w, bool with_added, unsigned skip,
                            char ret[static GRANT_SIZE])
{
    for (const struct role_grants *g = role_grants; g < role_grants + ARRAY_SIZE(role_grants); g++)
        for (const char *const *object = g->objects; grants_of(w, g->role) && *object; object++)
            if ((with_added || !g->is_added) && is_installed_on(w->sink->server, *object) &&
                !schema_grants_cover_statement(format_grant(ret, g, *object), grants_of(w, g->role)) &&
                skip-- == 0)
                return true;
    return false;
}

bool schema_previous_lacks_grants(const struct schema_work *w)
{
    return find_lost_grant(w, !w->keeps_revision, 0, (char[GRANT_SIZE]){""});
}

int schema_previous_repair_grants(struct schema_work *w)
{
    char sql[GRANT_SIZE];
    int r = 0;

    for (unsigned done = 0; r == 0 && find_lost_grant(w, !w->keeps_revision, done, sql); done++) {
        r = sink_run(w->sink, "the grants of the roles", sql);
        if (r == 0)
            schema_work_announce(w, "granted ", sql + strlen("GRANT "));
    }
    return r;
}

#define ROLE_EXISTS(sink, role)                                                                              \
    FORMAT(128, "EXISTS (SELECT 1 FROM mysql.%s WHERE User = '%s')",                                         \
           (sink)->server == SERVER_MARIADB ? "global_priv" : "user", role)

/* A restore drops the grants on routines, and so does the script on MySQL. Those on tables stay. */
void schema_previous_print_grants(const struct sink *sink)
{
    bool has_blocks = sink->server == SERVER_MARIADB;
    char sql[GRANT_SIZE];

    fprintf(sink->file, "-- Only for a site that has the roles of an earlier version.\n%s",
            has_blocks ? "DELIMITER $$\n" : "");
    for (const struct role_grants *g = role_grants; g < role_grants + ARRAY_SIZE(role_grants); g++) {
        if (!(g->is_added || starts_with(g->privileges, "EXECUTE ")) ||
            !is_installed_on(sink->server, g->objects[0]))
            continue;
        fprintf(sink->file, has_blocks ? "IF %s THEN\n" : "SET @galera_lease_role = %s;\n",
                ROLE_EXISTS(sink, g->role));
        for (const char *const *object = g->objects; *object; object++)
            if (is_installed_on(sink->server, *object))
                fprintf(
                    sink->file,
                    has_blocks
                        ? "    %s;\n"
                        : "SET @galera_lease_sql = IF(@galera_lease_role, '%s', 'DO 0');\n" SINK_EXECUTE_SQL
                          ";\n",
                    format_grant(sql, g, *object));
        fputs(has_blocks ? "END IF$$\n" : "", sink->file);
    }
    fputs(has_blocks ? "DELIMITER ;\n\n" : "\n", sink->file);
}

/*
 * The grants that a lease adds. SELECT comes before INSERT, so that followers can read pulses before the
 * leader can send any.
 */
static const struct lease_grant {
    const char *role, *privilege, *column; /* column NULL: on the pulse table */
} lease_grants[] = {{READER, "Select", NULL}, {SIDECAR, "Insert", NULL}, {SIDECAR, "Update", "quick_offer"}};

/* A query for the GRANT, if its role and object exist and it is missing. */
static const char *format_lease_grant(char ret[static 1024], const struct sink *sink,
                                      const struct lease_grant *g, const char *lease)
{
    const char *table = g->column ? "'lease'" : FORMAT(128, PULSE_TABLE_SQL, lease);
    const char *column = g->column ?: "id";

    return format_text(
        ret, 1024,
        "SELECT CONCAT('GRANT %s%s ON galera_lease.', table_name, ' TO %s')\n"
        "    FROM information_schema.columns WHERE table_schema = 'galera_lease'\n"
        "    AND table_name = %s AND column_name = '%s'\n    AND %s\n"
        "    AND NOT EXISTS (SELECT 1 FROM mysql.%s WHERE Db = 'galera_lease' AND User = '%s'\n"
        "        AND Table_name = %s AND %s FIND_IN_SET('%s', %s))",
        g->privilege, g->column ? FORMAT(64, " (%s)", column) : "", g->role, table, column,
        ROLE_EXISTS(sink, g->role), g->column ? "columns_priv" : "tables_priv", g->role, table,
        g->column ? FORMAT(64, "Column_name = '%s' AND", column) : "", g->privilege,
        g->column ? "Column_priv" : "Table_priv");
}

bool schema_previous_lease_is_granted(const struct sink *sink, const struct schema_plan *plan)
{
    for (size_t i = 0; plan->lease && sink_dialect(sink)->has_pulses && i < ARRAY_SIZE(lease_grants); i++)
        if (sink_finds(sink, format_lease_grant((char[1024]){""}, sink, &lease_grants[i], plan->lease)))
            return false;
    return true;
}

int schema_previous_grant_lease(struct sink *sink, const struct schema_plan *plan)
{
    int r = 0;

    for (size_t i = 0;
         r == 0 && plan->lease && sink_dialect(sink)->has_pulses && i < ARRAY_SIZE(lease_grants); i++)
        r = sink_run_found(sink, "the roles' grants for this lease",
                           format_lease_grant((char[1024]){""}, sink, &lease_grants[i], plan->lease));
    /* If we are denied, a member of 0.7.0 has no pulses, and warns of that. */
    return r == SCHEMA_FAILED && sink_denied(sink) ? 0 : r;
}

/* ---------------------------------------------------------------- revision 23 */

/* What later revisions have added, besides views and routines. */
static const char *const added[] = {
    "TABLE lease_access", "TABLE sidecar_account",
    "lease.dump_mark",    "TABLE run",
    "TABLE run_key",      "TABLE command_mark",
    "TABLE drain",        "timer.next_at",
    "timer.next_epoch",   "timer.noted_at",
    "timer.paused_until", "ALTER ROUTINE ON galera_lease.* TO galera_lease_owner@localhost"};

static bool is_added(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(added); i++)
        if (strcmp(added[i], name) == 0)
            return true;
    return false;
}

bool schema_previous_has_part(const struct schema_part *part, const struct table *code)
{
    return part->kind == SCHEMA_PART_CODE ? schema_names_have(code, part->name) : !is_added(part->name);
}

static bool lacks_part(const struct schema_survey *s, const struct schema_part *part)
{
    char name[SCHEMA_NAME_SIZE];

    if (part->kind != SCHEMA_PART_TABLE)
        return schema_survey_part_state(s, part) == SCHEMA_MISSING;
    for (const char *const *column = part->columns; *column; column++)
        if (schema_survey_needs_column(s, part, *column, name) && !is_added(name))
            return true;
    return false;
}

bool schema_previous_is_complete(const struct schema_work *w)
{
    /* An interrupted migration, or an old dump without routines, has entries that need their rows. */
    if (blocking_facts(w->sink->db)->schema_age != SCHEMA_AGE_PREVIOUS || !schema_layout_ready(w) ||
        schema_survey_has_object(&w->survey, "PROCEDURE require_access"))
        return false;
    SCHEMA_FOREACH_PART (part, w->sink->server)
        if (part->file != SCHEMA_FILE_LOG && schema_previous_has_part(part, w->survey.code) &&
            lacks_part(&w->survey, part))
            return false;
    return grants_of(w, SIDECAR) && !find_lost_grant(w, false, 0, (char[GRANT_SIZE]){""});
}

/* ---------------------------------------------------------------- the migration */

static int print_column(struct sink *sink, const char *table, const char *definition)
{
    const char *alter = FORMAT(512, sink_dialect(sink)->schema->add_column, table, definition);
    char sql[1536];
    struct strbuf s;

    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "SELECT\n    ");
    statement_add_quoted(&s, alter, strlen(alter));
    strbuf_add(&s,
               "\n    FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM information_schema.columns\n"
               "    WHERE table_schema = 'galera_lease' AND table_name = '%s' AND column_name = '%.*s')",
               table, (int)strcspn(definition, " "), definition);
    return statement_end(&s) < 0 ? statement_end(&s) : sink_run_found(sink, "", sql);
}

int schema_previous_print_columns(struct sink *sink)
{
    const struct schema_survey empty = {};
    char name[SCHEMA_NAME_SIZE];
    int r = 0;

    SCHEMA_FOREACH_PART (part, sink->server)
        for (const char *const *column = part->columns; r == 0 && column && *column; column++)
            if (schema_survey_needs_column(&empty, part, *column, name) && is_added(name))
                r = print_column(sink, part->name + strlen("TABLE "), *column);
    return r;
}

int schema_previous_keep_leases(struct sink *sink)
{
    return sink_runf(sink, "the leases of the existing accounts",
                     "INSERT IGNORE INTO galera_lease.lease_access (account, lease)\n  %s",
                     RIGHTS_QUERY(sink->server,
                                  "SELECT User, '*' FROM rights WHERE %swrites AND (serves OR executes)\n"
                                  "    AND User NOT IN ('', 'galera_lease_owner')\n"
                                  "    AND User NOT IN (" RIGHTS_MARKED_NAMES_SQL ")",
                                  sink->file ? "@galera_lease_migrates AND " : ""));
}

/* It asks for the row, and not for `serves`: MySQL drops a routine's grants when the script replaces it. */
int schema_previous_grant_database(struct sink *sink)
{
    return sink_run_found(
        sink, "the grants of the existing accounts",
        RIGHTS_QUERY(sink->server,
                     "SELECT CONCAT('GRANT SELECT, EXECUTE ON galera_lease.* TO ',\n"
                     "    GROUP_CONCAT(" RIGHTS_GRANTEE_SQL ")) FROM rights\n"
                     "    WHERE writes AND NOT executes\n"
                     "    AND User IN (SELECT account FROM galera_lease.lease_access WHERE lease = '*')"));
}

/* ---------------------------------------------------------------- the role of an account */

/* In MariaDB, that right belongs to the account that has created the role. */
static bool may_grant(const struct sink *sink, const char *role)
{
    _cleanup_(table_freep) struct table *own =
        sink->server == SERVER_MARIADB ? NULL : blocking_query_or_null(sink->db, "SHOW GRANTS");

    return schema_grants_have_privilege("ROLE_ADMIN", NULL, own) ||
           schema_grants_have_privilege("SUPER", NULL, own) ||
           sink_finds(sink, FORMAT(256,
                                   "SELECT 1 FROM information_schema.applicable_roles WHERE "
                                   "is_grantable = 'YES' AND role_name = '%s'",
                                   role));
}

static int require_right_to_grant(struct sink *sink, const char *role)
{
    if (may_grant(sink, role))
        return 0;
    snprintf(sink->step, SCHEMA_STEP_SIZE, "%s", role);
    return sink_require_reads(sink) ?: SCHEMA_ROLE_DENIED;
}

/* @condition: on the row of `edges`. */
static bool name_has_role(const struct sink *sink, const char *user, const char *condition)
{
    return sink_finds(sink,
                      FORMAT(2048, "SELECT 1 FROM (%s) e WHERE Role = '" SIDECAR "' AND User = '%s' AND %s",
                             sink_dialect(sink)->accounts->edges, user, condition));
}

bool schema_previous_name_uses_role(const struct sink *sink, const char *user)
{
    return name_has_role(sink, user, "User NOT IN (" RIGHTS_MARKED_NAMES_SQL ")");
}

bool schema_previous_role_is_default(const struct sink *sink, const struct schema_account *account)
{
    return name_has_role(sink, account->user, FORMAT(384, "Host = '%s' AND is_default", account->host));
}

static bool has_role(const struct sink *sink, const struct schema_account *account)
{
    return name_has_role(sink, account->user, FORMAT(384, "Host = '%s'", account->host));
}

int schema_previous_check_role(struct sink *sink, const struct schema_account *account)
{
    return has_role(sink, account) ? 0 : require_right_to_grant(sink, SIDECAR);
}

int schema_previous_give_role(struct sink *sink, const struct schema_account *account)
{
    const char *step = FORMAT(128, "account %s", account->user);
    int r = 0;

    if (!has_role(sink, account))
        r = require_right_to_grant(sink, SIDECAR)
                ?: sink_runf(sink, step, "GRANT " SIDECAR " TO '%s'@'%s'", account->user, account->host);
    return r
               ?: sink_runf(sink, step, "SET DEFAULT ROLE " SIDECAR " %s '%s'@'%s'",
                            sink->server == SERVER_MARIADB ? "FOR" : "TO", account->user, account->host);
}

/* ---------------------------------------------------------------- the removal of the roles */

static bool others_use_role(const struct sink *sink, const char *role, const char *user)
{
    return sink_finds(sink, FORMAT(2048, "SELECT 1 FROM (%s) e WHERE Role = '%s' AND User <> '%s'",
                                   sink_dialect(sink)->accounts->edges, role, user)) ||
           (sink->server != SERVER_MARIADB &&
            sink_finds(sink, FORMAT(256, "SELECT 1 WHERE INSTR(@@mandatory_roles, '%s')", role)));
}

/* A query for the REVOKEs that take @role from the accounts of @user. */
static const char *format_role_revokes(char ret[static 2048], const struct sink *sink, const char *role,
                                       const char *user)
{
    return format_text(ret, 2048,
                       "SELECT CONCAT('REVOKE %s FROM ', " RIGHTS_GRANTEE_SQL
                       ") FROM (%s) e WHERE Role = '%s' AND User = '%s'",
                       role, sink_dialect(sink)->accounts->edges, role, user);
}

int schema_previous_check_removal(struct sink *sink, const char *user)
{
    int r =
        sink_refuse_found(sink, SCHEMA_WRITES_BY_ROLE,
                          RIGHTS_QUERY(sink->server,
                                       "SELECT DISTINCT via FROM held WHERE User = '%s' AND writes AND NOT "
                                       "writes_all AND via NOT IN ('', '" SIDECAR "')",
                                       user));

    for (size_t i = 0; r == 0 && i < SCHEMA_ROLES; i++) {
        const char *role = schema_previous_roles[i];

        if (others_use_role(sink, role, user) &&
            sink_finds(sink, format_role_revokes((char[2048]){""}, sink, role, user)))
            r = require_right_to_grant(sink, role);
    }
    return r;
}

static int revoke_role(struct schema_work *w, const char *role)
{
    const char *user = w->plan->sidecar.user;
    const char *revokes = format_role_revokes((char[2048]){""}, w->sink, role, user);

    if (!sink_finds(w->sink, revokes))
        return 0;
    int r = require_right_to_grant(w->sink, role) ?: sink_run_found(w->sink, "the account's roles", revokes);

    if (r == 0)
        schema_work_announce(w, "revoked ROLE ", role);
    if (r == 0 && w->sink->server == SERVER_MARIADB && strcmp(role, SIDECAR) == 0)
        sink_warn(w->sink,
                  "other accounts still have the role " SIDECAR ". So the open sessions of %s keep "
                  "it, and can write to every lease\n"
                  "confine those accounts, too. Or restart the sidecars of %s, and end its "
                  "other sessions on each node",
                  user, user);
    return r;
}

/* Any administrator may drop a role. That also takes it from open sessions, which a REVOKE does not. */
static int drop_role(struct schema_work *w, const char *role)
{
    int r = sink_runf(w->sink, "the unused roles", "DROP ROLE IF EXISTS %s", role);

    if (r == 0)
        schema_work_announce(w, "dropped ROLE ", role);
    return r;
}

int schema_previous_remove_roles(struct schema_work *w)
{
    const char *user = w->plan->sidecar.user;
    int r = 0;

    /* MariaDB would keep the name of a default role that is gone, and a dump of the accounts would fail. */
    if (w->sink->server == SERVER_MARIADB)
        r = sink_run_found(
            w->sink, "the account's default role",
            FORMAT(512,
                   "SELECT CONCAT('SET DEFAULT ROLE NONE FOR ', " RIGHTS_GRANTEE_SQL ") FROM "
                   "mysql.global_priv WHERE User = '%s' AND JSON_VALUE(Priv, '$.default_role') IN " ROLES_SQL,
                   user));
    for (size_t i = 0; r == 0 && i < SCHEMA_ROLES; i++) {
        const char *role = schema_previous_roles[i];

        if (grants_of(w, role))
            r = others_use_role(w->sink, role, user) ? revoke_role(w, role) : drop_role(w, role);
    }
    return r;
}
