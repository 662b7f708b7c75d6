/*
 * Gives the accounts of a schema_plan their grant, and the sidecars' user name its rows (R39).
 *
 * The routines know only the name of a login, and not the host of its account. So to confine an account is to
 * confine all accounts of that name.
 */
#include <string.h>

#include "database/schema/internal.h"
#include "database/schema/rights.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define STEP "the leases of the sidecars' account"

#define IS_CONFINED_SQL "EXISTS (SELECT 1 FROM galera_lease.sidecar_account WHERE name = '%s')"

/* ---------------------------------------------------------------- which name is confined */

/*
 * A query whose value is:
 * - 'confined' for a name that has the mark, or no rights here yet;
 * - 'unconfined' for an administrator, an operator, and the sidecars' account of an earlier release;
 * - 'shared' if only another account of that name is an administrator or operator.
 */
static const char *format_kind(char ret[static RIGHTS_SQL_SIZE], enum server server,
                               const struct schema_account *account)
{
    return rights_format_query(
        ret, server,
        "SELECT CASE WHEN '%s' IN (" RIGHTS_MARKED_NAMES_SQL ") THEN 'confined'\n"
        "    WHEN MAX(serves OR (operates AND Host = '%s')) THEN 'unconfined'\n"
        "    WHEN MAX(operates) THEN 'shared' ELSE 'confined' END FROM rights WHERE User = '%s'",
        account->user, account->host, account->user);
}

/* An administrator who may not read the database mysql knows only our own rows, and their own name. */
static struct table *read_kind(const struct sink *sink, const struct schema_account *account)
{
    return blocking_query_or_null(sink->db, "%s",
                                  format_kind((char[RIGHTS_SQL_SIZE]){""}, sink->server, account))
               ?: blocking_query_or_null(
                      sink->db,
                      "SELECT IF(SUBSTRING_INDEX(USER(), '@', 1) = '%s' OR EXISTS (SELECT 1 "
                      "FROM galera_lease.lease_access WHERE account = '%s'), 'unconfined', "
                      "'confined')",
                      account->user, account->user);
}

static bool is_kind(const struct sink *sink, const struct schema_account *account, const char *kind)
{
    _cleanup_(table_freep) struct table *t = read_kind(sink, account);

    return table_equals(t, 0, 0, kind);
}

int schema_access_check_name(struct sink *sink, const struct schema_plan *plan)
{
    if (!plan->sidecar.user || !is_kind(sink, &plan->sidecar, "shared"))
        return 0;
    return sink_refuse_found(
        sink, SCHEMA_SHARED_NAME,
        RIGHTS_QUERY(sink->server, "SELECT " RIGHTS_GRANTEE_SQL " FROM rights WHERE User = '%s' AND operates",
                     plan->sidecar.user));
}

void schema_access_print_refusal(const struct sink *sink, const struct schema_plan *plan)
{
    if (!plan->sidecar.user)
        return;
    fprintf(sink->file,
            "-- A new account is confined to its leases, and with it all accounts of that name.\n"
            "SET @galera_lease_account = (%s);\n"
            "SET @galera_lease_refusal = IF(@galera_lease_account = 'shared',\n"
            "    'Nothing was changed: an operator or administrator has the name of the sidecars'' account', "
            "NULL);\n",
            format_kind((char[RIGHTS_SQL_SIZE]){""}, sink->server, &plan->sidecar));
    sink_print_signal(sink);
}

bool schema_access_serves(const struct sink *sink, const struct schema_account *account)
{
    return sink_finds(sink,
                      FORMAT(256,
                             "SELECT 1 FROM galera_lease.lease_access WHERE account = '%s' AND lease <> '*'",
                             account->user)) ||
           sink_finds(sink, RIGHTS_QUERY(sink->server,
                                         "SELECT 1 FROM rights WHERE User = '%s' AND Host = '%s' AND serves",
                                         account->user, account->host));
}

/* ---------------------------------------------------------------- the rows */

/* A dump replaces our rows, and not the grants. So the marks say which names are confined. */
#define UNCONFINED_MARKS_SQL                                                                                 \
    "FROM mysql.db d WHERE " DIALECT_MARK_SQL                                                                \
    "\n    AND User NOT IN (SELECT name FROM galera_lease.sidecar_account)"
#define EVERY_LEASE_OF_MARKS_SQL                                                                             \
    "FROM galera_lease.lease_access WHERE lease = '*'\n    AND account IN (" RIGHTS_MARKED_NAMES_SQL ")"

bool schema_access_follows_marks(const struct sink *sink)
{
    return !sink_finds(sink, "SELECT 1 " UNCONFINED_MARKS_SQL) &&
           !sink_finds(sink, "SELECT 1 " EVERY_LEASE_OF_MARKS_SQL);
}

int schema_access_follow_marks(struct sink *sink)
{
    if (sink->db && schema_access_follows_marks(sink))
        return 0;
    return sink_run(
               sink, STEP,
               "INSERT IGNORE INTO galera_lease.sidecar_account (name) SELECT User " UNCONFINED_MARKS_SQL)
               ?: sink_run(sink, STEP, "DELETE " EVERY_LEASE_OF_MARKS_SQL);
}

static bool has_lease(const struct sink *sink, const char *user, const char *lease)
{
    return sink_finds(
        sink, FORMAT(384, "SELECT 1 FROM galera_lease.lease_access WHERE account = '%s' AND lease = '%s'",
                     user, lease));
}

int schema_access_add_lease(struct sink *sink, const char *user, const char *lease)
{
    if (has_lease(sink, user, lease))
        return 0;
    return sink_runf(sink, STEP,
                     "INSERT IGNORE INTO galera_lease.lease_access (account, lease) VALUES ('%s', '%s')",
                     user, lease);
}

static bool is_confined(const struct sink *sink, const char *user)
{
    return sink_finds(sink, FORMAT(256, "SELECT 1 FROM DUAL WHERE " IS_CONFINED_SQL, user));
}

static bool must_confine(const struct sink *sink, const struct schema_account *account)
{
    return !is_confined(sink, account->user) && is_kind(sink, account, "confined");
}

bool schema_access_rows_ready(const struct sink *sink, const struct schema_plan *plan)
{
    return !plan->sidecar.user || (!must_confine(sink, &plan->sidecar) &&
                                   (!plan->lease || has_lease(sink, plan->sidecar.user, plan->lease)));
}

int schema_access_add_rows(struct sink *sink, const struct schema_plan *plan)
{
    const char *user = plan->sidecar.user;
    int r = 0;

    if (user && (sink->file || must_confine(sink, &plan->sidecar)))
        r = sink_runf(sink, STEP, "INSERT IGNORE INTO galera_lease.sidecar_account (name) SELECT '%s'%s",
                      user, sink->file ? " FROM DUAL\n    WHERE @galera_lease_account = 'confined'" : "");
    return r == 0 && user && plan->lease ? schema_access_add_lease(sink, user, plan->lease) : r;
}

/* ---------------------------------------------------------------- the grants */

static const char *const privileges[] = {
    [ACCESS_READER] = "SELECT",
    [ACCESS_OPERATOR] = "SELECT, EXECUTE",
    [ACCESS_SIDECAR] = "SELECT, EXECUTE, REFERENCES",
};

/* The sidecars' account gets the mark only if its name is confined. */
static enum access_level needed_level(const struct sink *sink, const struct schema_account *account,
                                      enum access_level level)
{
    return level == ACCESS_SIDECAR && !is_confined(sink, account->user) ? ACCESS_OPERATOR : level;
}

bool schema_access_is_granted(const struct sink *sink, const struct schema_account *account,
                              enum access_level level)
{
    level = needed_level(sink, account, level);
    return sink_finds(
        sink, RIGHTS_QUERY(sink->server,
                           "SELECT 1 FROM wide WHERE User = '%s' AND Host = '%s' AND may_select "
                           "AND may_execute >= %d AND may_reference >= %d",
                           account->user, account->host, level >= ACCESS_OPERATOR, level == ACCESS_SIDECAR));
}

/* An administrator needs no grant of ours. */
static int print_sidecar_grant(struct sink *sink, const struct schema_account *a)
{
    const char *rest = FORMAT(384, "ON galera_lease.* TO ''%s''@''%s''", a->user, a->host);

    return sink_run_found(sink, "",
                          FORMAT(RIGHTS_SQL_SIZE,
                                 "SELECT CASE WHEN " IS_CONFINED_SQL "\n    THEN 'GRANT %s %s'\n"
                                 "    WHEN NOT EXISTS (SELECT 1 FROM information_schema.user_privileges\n"
                                 "        WHERE grantee = '''%s''@''%s''' AND privilege_type IN ('SELECT', "
                                 "'EXECUTE') HAVING COUNT(*) = 2)\n"
                                 "    THEN 'GRANT %s %s' END",
                                 a->user, privileges[ACCESS_SIDECAR], rest, a->user, a->host,
                                 privileges[ACCESS_OPERATOR], rest));
}

int schema_access_grant(struct sink *sink, const struct schema_account *account, enum access_level level)
{
    if (sink->file && level == ACCESS_SIDECAR)
        return print_sidecar_grant(sink, account);
    if (schema_access_is_granted(sink, account, level))
        return 0;
    return sink_runf(sink, FORMAT(128, "account %s", account->user),
                     "GRANT %s ON galera_lease.* TO '%s'@'%s'",
                     privileges[needed_level(sink, account, level)], account->user, account->host);
}
