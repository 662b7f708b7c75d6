/* Checks and creates the accounts of a schema_plan. */
#include <string.h>

#include "db/login.h"
#include "db/schema_plan.h"
#include "db/statement.h"
#include "util/cleanup.h"

/* Account names are always quoted in SQL. A host may have only the characters of addresses and masks. */
bool schema_account_ok(const struct schema_account *account)
{
    if (!account->user)
        return true;
    if (!rows_name_ok(account->user) || !account->host || !*account->host || strlen(account->host) > 255)
        return false;
    for (const char *c = account->host; *c; c++)
        if (*c <= ' ' || *c > '~' || strchr("'\"`\\;", *c))
            return false;
    if (!account->password)
        return true;
    size_t length = strlen(account->password);
    if (length == 0 || length > ACCESS_PASSWORD_MAX)
        return false;
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)account->password[i] < ' ' || (unsigned char)account->password[i] > '~')
            return false;
    return true;
}

/*
 * True if the account is used for something else: it has privileges, but init did not give it the role. (The
 * creator of a role also has it, as its administrator; that does not count.) False if we may not read the
 * grant tables.
 */
static bool is_foreign(const struct sink *sink, const struct schema_account *account, const char *role)
{
    struct blocking_error error;
    _cleanup_(table_freep) struct table *t = NULL;
    char sql[1024];
    struct strbuf s;
    uint64_t count;

    if (sink->file)
        return false;
    strbuf_init(&s, sql, sizeof(sql));
    strbuf_add(
        &s,
        "SELECT COUNT(*) FROM mysql.global_priv g WHERE g.User = '%s' AND g.Host = '%s' AND NOT EXISTS "
        "(SELECT 1 FROM mysql.roles_mapping r WHERE r.User = g.User AND r.Host = g.Host AND r.Role = '%s' "
        "AND r.Admin_option = 'N') AND (COALESCE(JSON_VALUE(g.Priv, '$.access'), 0) <> 0 OR EXISTS (SELECT 1 "
        "FROM mysql.db d WHERE d.User = g.User AND d.Host = g.Host) OR EXISTS (SELECT 1 FROM "
        "mysql.tables_priv p WHERE p.User = g.User AND p.Host = g.Host) OR EXISTS (SELECT 1 FROM "
        "mysql.roles_mapping o WHERE o.User = g.User AND o.Host = g.Host))",
        account->user, account->host, role);
    return statement_end(&s) > 0 && blocking_query(sink->db, false, sql, &t, &error) == BLOCKING_OK &&
           table_u64(t, 0, 0, &count) && count > 0;
}

/* True if the login is as configured, or uses a plugin that an administrator chose. */
static bool login_stays(const struct sink *sink, const struct schema_account *account)
{
    if (sink->file)
        return false;
    enum login login = login_compare(sink->db, account->user, account->host, account->password);

    return login == LOGIN_SAME || login == LOGIN_OTHER_PLUGIN;
}

/* True if the account needs no change. False if we may not read the grant tables. */
static bool account_ready(const struct sink *sink, const struct schema_account *account, const char *role)
{
    struct blocking_error error;
    _cleanup_(table_freep) struct table *t = NULL;
    char sql[512];
    struct strbuf s;
    uint64_t count;

    if (!account->user)
        return true;
    strbuf_init(&s, sql, sizeof(sql));
    strbuf_add(&s,
               "SELECT COUNT(*) FROM mysql.global_priv g JOIN mysql.roles_mapping r ON r.User = g.User AND "
               "r.Host = g.Host AND r.Role = '%s' WHERE g.User = '%s' AND g.Host = '%s' AND "
               "JSON_VALUE(g.Priv, '$.default_role') = r.Role",
               role, account->user, account->host);
    return statement_end(&s) > 0 && blocking_query(sink->db, false, sql, &t, &error) == BLOCKING_OK &&
           table_u64(t, 0, 0, &count) && count > 0 &&
           (login_stays(sink, account) || is_foreign(sink, account, role));
}

/* Avoids granting the role again, which not every administrator may do. */
static bool has_role(const struct sink *sink, const struct schema_account *account, const char *role)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error;
    struct strbuf s;
    char sql[512];
    uint64_t count;

    if (sink->file)
        return false;
    strbuf_init(&s, sql, sizeof(sql));
    strbuf_add(&s,
               "SELECT COUNT(*) FROM mysql.roles_mapping WHERE User = '%s' AND Host = '%s' AND Role = '%s'",
               account->user, account->host, role);
    return statement_end(&s) > 0 && blocking_query(sink->db, false, sql, &t, &error) == BLOCKING_OK &&
           table_u64(t, 0, 0, &count) && count > 0;
}

static int account(struct sink *sink, const struct schema_account *account, const char *role,
                   bool change_logins)
{
    char sql[512], step[SCHEMA_STEP_SIZE];
    struct strbuf s;

    if (!account->user)
        return 0;
    /* Never change the login of a foreign account, such as that of root or another OS user. */
    bool change = change_logins && !is_foreign(sink, account, role);
    int r = schema_password_print_begin(sink, account);

    snprintf(step, sizeof(step), "account %s", account->user);
    if (r == 0 && (sink->file || login_compare(sink->db, account->user, account->host, NULL) == LOGIN_NONE))
        r = schema_password_set(sink, "CREATE USER IF NOT EXISTS", account);
    /* A new account already has its password. A reuse-check plugin would refuse it again. */
    if (r == 0 && change && !login_stays(sink, account))
        r = schema_password_set(sink, "ALTER USER", account);
    if (r == 0 && !has_role(sink, account, role)) {
        strbuf_init(&s, sql, sizeof(sql));
        strbuf_add(&s, "GRANT %s TO '%s'@'%s'", role, account->user, account->host);
        r = sink_statement(sink, step, sql);
    }
    if (r == 0) {
        strbuf_init(&s, sql, sizeof(sql));
        strbuf_add(&s, "SET DEFAULT ROLE %s FOR '%s'@'%s'", role, account->user, account->host);
        r = sink_statement(sink, step, sql);
    }
    return r;
}

struct role_account {
    const struct schema_account *account;
    const char *role;
};

#define PLAN_ACCOUNTS 4

static void plan_accounts(const struct schema_plan *plan, struct role_account ret[static PLAN_ACCOUNTS])
{
    ret[0] = (struct role_account){&plan->sidecar, "galera_lease_sidecar"};
    ret[1] = (struct role_account){&plan->sidecar_local, "galera_lease_sidecar"};
    ret[2] = (struct role_account){&plan->operator_, "galera_lease_operator"};
    ret[3] = (struct role_account){&plan->reader, "galera_lease_reader"};
}

/* Never change a login as a side effect: sidecars of other leases may use the account. */
int schema_accounts_check_logins(struct sink *sink, const struct schema_plan *plan)
{
    struct role_account all[PLAN_ACCOUNTS];

    plan_accounts(plan, all);
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++) {
        const struct schema_account *a = all[i].account;

        if (!a->user)
            continue;
        snprintf(sink->step, SCHEMA_STEP_SIZE, "'%.40s'@'%.60s'", a->user, a->host);
        if (is_foreign(sink, a, all[i].role)) {
            if (a->password)
                return SCHEMA_FOREIGN;
        } else if (!plan->change_logins &&
                   login_compare(sink->db, a->user, a->host, a->password) == LOGIN_OTHER) {
            return SCHEMA_LOGIN;
        }
    }
    return 0;
}

bool schema_accounts_ready(const struct sink *sink, const struct schema_plan *plan)
{
    struct role_account all[PLAN_ACCOUNTS];
    bool ready = true;

    plan_accounts(plan, all);
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++)
        ready = ready && account_ready(sink, all[i].account, all[i].role);
    return ready && schema_password_others_ready(sink, plan);
}

/* A role belongs to the account that first ran init. If it is missing, we create it and may grant it. */
bool schema_accounts_may_grant(const struct sink *sink, const char *role)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error;
    struct strbuf s;
    char sql[320];
    uint64_t not_ours;

    strbuf_init(&s, sql, sizeof(sql));
    strbuf_add(&s,
               "SELECT COUNT(*) FROM mysql.global_priv WHERE User = '%s' AND Host = '' AND NOT EXISTS "
               "(SELECT 1 FROM information_schema.applicable_roles WHERE role_name = '%s' AND "
               "is_grantable = 'YES')",
               role, role);
    return statement_end(&s) < 0 || blocking_query(sink->db, false, sql, &t, &error) != BLOCKING_OK ||
           !table_u64(t, 0, 0, &not_ours) || not_ours == 0;
}

int schema_accounts_check_roles(struct sink *sink, const struct schema_plan *plan)
{
    struct role_account all[PLAN_ACCOUNTS];

    plan_accounts(plan, all);
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++) {
        if (account_ready(sink, all[i].account, all[i].role) || has_role(sink, all[i].account, all[i].role) ||
            schema_accounts_may_grant(sink, all[i].role))
            continue;
        snprintf(sink->step, SCHEMA_STEP_SIZE, "%s", all[i].role);
        return SCHEMA_ROLES;
    }
    return 0;
}

int schema_accounts_run(struct sink *sink, const struct schema_plan *plan)
{
    struct role_account all[PLAN_ACCOUNTS];
    int r = 0;

    plan_accounts(plan, all);
    for (size_t i = 0; i < PLAN_ACCOUNTS && r == 0; i++)
        if (sink->file || !account_ready(sink, all[i].account, all[i].role))
            r = account(sink, all[i].account, all[i].role, plan->change_logins);
    return r == 0 ? schema_password_others_change(sink, plan) : r;
}
