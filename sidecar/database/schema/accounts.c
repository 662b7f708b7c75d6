/* Checks and creates the accounts of a schema_plan. */
#include <string.h>

#include "database/schema/grants.h"
#include "database/schema/internal.h"
#include "database/schema/login.h"
#include "util/cleanup.h"

#define PLAN_ACCOUNTS 4

static const char *const roles[PLAN_ACCOUNTS] = {"galera_lease_sidecar", "galera_lease_sidecar",
                                                 "galera_lease_operator", "galera_lease_reader"};

/* REFERENCES allows nothing. It is the mark of a sidecars' account. */
static const char *const privileges[PLAN_ACCOUNTS] = {
    "SELECT, EXECUTE, REFERENCES", "SELECT, EXECUTE, REFERENCES", "SELECT, EXECUTE", "SELECT"};

/* The account that gets roles[@index]. */
static const struct schema_account *plan_account(const struct schema_plan *plan, size_t index)
{
    const struct schema_account *all[PLAN_ACCOUNTS] = {&plan->sidecar, &plan->sidecar_local, &plan->operator_,
                                                       &plan->reader};

    return all[index];
}

/* Account names are always quoted in SQL. A host may have only the characters of addresses and masks. */
static bool account_is_valid(const struct schema_account *account)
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
    if (length == 0 || length > ENDPOINT_PASSWORD_MAX)
        return false;
    for (size_t i = 0; i < length; i++)
        if ((unsigned char)account->password[i] < ' ' || (unsigned char)account->password[i] > '~')
            return false;
    return true;
}

bool schema_plan_ok(const struct schema_plan *plan)
{
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++)
        if (!account_is_valid(plan_account(plan, i)))
            return false;
    return !plan->lease || (rows_name_ok(plan->lease) && plan->ttl_ms >= 1000 && plan->ttl_ms <= 3600000);
}

/* Is the result of this SELECT COUNT(*) above 0? Frees @table. NULL, as from a denied read, gives false. */
static bool count_is_positive(struct table *table)
{
    uint64_t count = 0;

    table_u64(table, 0, 0, &count);
    table_free(table);
    return count > 0;
}

static bool account_matches(const struct sink *sink, const char *format, const struct schema_account *account,
                            const char *role)
{
    return sink->db &&
           count_is_positive(blocking_query_or_null(sink->db, format, account->user, account->host, role));
}

/* True if the account serves another purpose: it has privileges, but init did not give it @role. */
static bool is_foreign(const struct sink *sink, const struct schema_account *account, const char *role)
{
    return account_matches(sink, sink_dialect(sink)->accounts->count_foreign, account, role);
}

/* True if the login is as configured, or uses a plugin that an administrator chose. */
static bool login_needs_no_change(const struct sink *sink, const struct schema_account *account)
{
    enum login login = sink->db
                           ? login_compare_account(sink->db, account->user, account->host, account->password)
                           : LOGIN_NONE;

    return login == LOGIN_SAME || login == LOGIN_OTHER_PLUGIN;
}

static bool account_needs_no_change(const struct sink *sink, const struct schema_account *account,
                                    const char *role)
{
    if (!account->user)
        return true;
    return account_matches(sink, sink_dialect(sink)->accounts->count_default_role, account, role) &&
           (login_needs_no_change(sink, account) || is_foreign(sink, account, role));
}

/* Does the account have @role already? We then skip the GRANT, which not every administrator may run. */
static bool has_role(const struct sink *sink, const struct schema_account *account, const char *role)
{
    return account_matches(sink, sink_dialect(sink)->accounts->count_role, account, role);
}

static int set_up_account(struct sink *sink, const struct schema_account *account, const char *role,
                          bool change_logins)
{
    char step[SCHEMA_STEP_SIZE];
    /* Never change the login of an account that serves another purpose, such as root's. */
    bool change = change_logins && !is_foreign(sink, account, role);
    int r = schema_password_print_variables(sink, account);

    snprintf(step, sizeof step, "account %s", account->user);
    if (r == 0 &&
        (sink->file || login_compare_account(sink->db, account->user, account->host, NULL) == LOGIN_NONE))
        r = schema_password_set(sink, "CREATE USER IF NOT EXISTS", account);
    /*
     * A new account already has its password. A plugin against password reuse would refuse to set it again.
     */
    if (r == 0 && change && !login_needs_no_change(sink, account))
        r = schema_password_set(sink, "ALTER USER", account);
    if (r == 0 && !has_role(sink, account, role))
        r = sink_runf(sink, step, "GRANT %s TO '%s'@'%s'", role, account->user, account->host);
    if (r == 0)
        r = sink_runf(sink, step, sink_dialect(sink)->accounts->set_default_role, role, account->user,
                      account->host);
    return r;
}

/* MySQL does not load its plugin for socket logins by default. */
static bool lacks_socket_plugin(const struct sink *sink)
{
    return sink->server != SERVER_MARIADB &&
           !count_is_positive(blocking_query_or_null(sink->db,
                                                     "SELECT COUNT(*) FROM information_schema.plugins WHERE "
                                                     "plugin_name = '%s' AND plugin_status = 'ACTIVE'",
                                                     sink_dialect(sink)->accounts->socket_plugin));
}

/*
 * Refuses the plan if an account has other credentials, unless the plan says to change them. Sidecars of
 * other leases may use that account, and would be locked out.
 */
int schema_accounts_check_logins(struct sink *sink, const struct schema_plan *plan)
{
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++) {
        const struct schema_account *a = plan_account(plan, i);

        if (!a->user)
            continue;
        snprintf(sink->step, SCHEMA_STEP_SIZE, "'%.40s'@'%.60s'", a->user, a->host);
        if (is_foreign(sink, a, roles[i])) {
            if (a->password)
                return SCHEMA_FOREIGN_ACCOUNT;
        } else if (!plan->change_logins &&
                   login_compare_account(sink->db, a->user, a->host, a->password) == LOGIN_DIFFERS) {
            return SCHEMA_LOGIN_DIFFERS;
        }
        if (!a->password && lacks_socket_plugin(sink))
            return SCHEMA_NO_SOCKET_LOGIN;
    }
    return 0;
}

static bool has_access(const struct sink *sink, const struct schema_plan *plan)
{
    return !plan->sidecar.user || !plan->lease ||
           (sink->db &&
            count_is_positive(blocking_query_or_null(
                sink->db,
                "SELECT COUNT(*) FROM galera_lease.lease_access WHERE account = '%s' AND lease = '%s'",
                plan->sidecar.user, plan->lease)));
}

static int grant_access(struct sink *sink, const struct schema_plan *plan)
{
    const char *user = plan->sidecar.user;
    bool confines = user && !is_foreign(sink, &plan->sidecar, roles[0]);
    int r = 0;

    if (sink->db && blocking_facts(sink->db)->schema_age == SCHEMA_AGE_PREVIOUS && plan->keeps_revision)
        return 0;
    if (confines)
        r = sink_runf(sink, "the account's leases",
                      "INSERT IGNORE INTO galera_lease.sidecar_account (name) VALUES ('%s')", user);
    for (size_t i = confines ? 0 : 2; r == 0 && i < PLAN_ACCOUNTS; i++)
        if (plan_account(plan, i)->user)
            r = sink_runf(sink, "the accounts' privileges", "GRANT %s ON galera_lease.* TO '%s'@'%s'",
                          privileges[i], plan_account(plan, i)->user, plan_account(plan, i)->host);
    if (r != 0 || has_access(sink, plan))
        return r;
    return sink_runf(sink, "the account's leases",
                     "INSERT IGNORE INTO galera_lease.lease_access (account, lease) VALUES ('%s', '%s')",
                     user, plan->lease);
}

bool schema_accounts_ready(const struct sink *sink, const struct schema_plan *plan)
{
    bool is_kept = plan->keeps_revision && blocking_facts(sink->db)->schema_age == SCHEMA_AGE_PREVIOUS;

    if (!is_kept && !has_access(sink, plan))
        return false;
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++)
        if (!account_needs_no_change(sink, plan_account(plan, i), roles[i]))
            return false;
    return schema_password_others_ready(sink, plan) && schema_proof_accounts_ready(sink, plan);
}

/*
 * Checks that our account may grant @role. In MariaDB, that right belongs to the account that created the
 * role, in the first init. A role that does not exist passes, because we will create it.
 */
int schema_accounts_check_grantable(struct sink *sink, const char *role)
{
    _cleanup_(table_freep) struct table *own =
        sink->server == SERVER_MARIADB ? NULL : blocking_query_or_null(sink->db, "SHOW GRANTS");

    if (schema_grants_have_privilege("ROLE_ADMIN", NULL, own) ||
        schema_grants_have_privilege("SUPER", NULL, own) ||
        !count_is_positive(
            blocking_query_or_null(sink->db, sink_dialect(sink)->accounts->count_ungrantable, role, role)))
        return 0;
    return schema_roles_refuse(sink, role);
}

int schema_accounts_check_plan_roles(struct sink *sink, const struct schema_plan *plan)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < PLAN_ACCOUNTS; i++)
        if (!account_needs_no_change(sink, plan_account(plan, i), roles[i]) &&
            !has_role(sink, plan_account(plan, i), roles[i]))
            r = schema_accounts_check_grantable(sink, roles[i]);
    return r;
}

int schema_accounts_set_up(struct sink *sink, const struct schema_plan *plan)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < PLAN_ACCOUNTS; i++)
        if (!account_needs_no_change(sink, plan_account(plan, i), roles[i]))
            r = set_up_account(sink, plan_account(plan, i), roles[i], plan->change_logins);
    if (r == 0)
        r = grant_access(sink, plan);
    if (r == 0)
        r = schema_password_others_change(sink, plan);
    return r == 0 ? schema_proof_accounts_set_up(sink, plan) : r;
}
