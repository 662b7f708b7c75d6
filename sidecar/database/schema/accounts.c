/* Checks and creates the accounts of a schema_plan. */
#include <string.h>

#include "database/schema/internal.h"
#include "database/schema/login.h"
#include "util/cleanup.h"

#define PLAN_ACCOUNTS 4

static const enum access_level levels[PLAN_ACCOUNTS] = {ACCESS_SIDECAR, ACCESS_SIDECAR, ACCESS_OPERATOR,
                                                        ACCESS_READER};

/* The account that gets levels[@index]. */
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
    if (plan->confine && !(plan->lease && plan->sidecar.user && schema_confine_list_ok(plan->confine)))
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

/* True if the account serves another purpose: it has privileges, but not as init gives them for @level. */
static bool is_foreign(const struct sink *sink, const struct schema_account *account, enum access_level level)
{
    return sink->db &&
           count_is_positive(blocking_query_or_null(sink->db, sink_dialect(sink)->accounts->count_foreign,
                                                    account->user, account->host)) &&
           (level == ACCESS_SIDECAR || !schema_access_is_granted(sink, account, level));
}

/* True if the login is as configured, or uses a plugin that an administrator chose. */
static bool login_needs_no_change(const struct sink *sink, const struct schema_account *account)
{
    enum login login = sink->db
                           ? login_compare_account(sink->db, account->user, account->host, account->password)
                           : LOGIN_NONE;

    return login == LOGIN_SAME || login == LOGIN_OTHER_PLUGIN;
}

static bool has_login(const struct sink *sink, const struct schema_account *account, enum access_level level)
{
    return !account->user || login_needs_no_change(sink, account) || is_foreign(sink, account, level);
}

static bool has_grant(const struct sink *sink, const struct schema_account *account, enum access_level level)
{
    return !account->user || (sink->on_previous && level == ACCESS_SIDECAR) ||
           schema_access_is_granted(sink, account, level);
}

/* Until a name is confined, its new accounts are like its old ones: a member of 0.7.0 may log in to each. */
static bool lacks_role(const struct sink *sink, const struct schema_plan *plan, size_t index)
{
    const struct schema_account *a = plan_account(plan, index);

    return a->user && levels[index] == ACCESS_SIDECAR && !plan->confine &&
           (sink->on_previous || schema_previous_name_uses_role(sink, a->user)) &&
           !schema_previous_role_is_default(sink, a);
}

static int set_login(struct sink *sink, const struct schema_account *account, enum access_level level,
                     bool change_logins)
{
    /* Never change the login of an account that serves another purpose, such as root's. */
    bool change = change_logins && !is_foreign(sink, account, level);
    int r = schema_password_print_variables(sink, account);

    if (r == 0 &&
        (sink->file || login_compare_account(sink->db, account->user, account->host, NULL) == LOGIN_NONE))
        r = schema_password_set(sink, "CREATE USER IF NOT EXISTS", account);
    /*
     * A new account already has its password. A plugin against password reuse would refuse to set it again.
     */
    if (r == 0 && change && !login_needs_no_change(sink, account))
        r = schema_password_set(sink, "ALTER USER", account);
    return r;
}

static int set_up_account(struct sink *sink, const struct schema_plan *plan, size_t index)
{
    const struct schema_account *a = plan_account(plan, index);
    int r = has_login(sink, a, levels[index]) ? 0 : set_login(sink, a, levels[index], plan->change_logins);

    if (r == 0 && lacks_role(sink, plan, index))
        r = schema_previous_give_role(sink, a);
    return r == 0 && !has_grant(sink, a, levels[index]) ? schema_access_grant(sink, a, levels[index]) : r;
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
        if (is_foreign(sink, a, levels[i])) {
            if (a->password && !(login_needs_no_change(sink, a) && schema_access_serves(sink, a)))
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

bool schema_accounts_lack_role(const struct sink *sink, const struct schema_plan *plan)
{
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++)
        if (lacks_role(sink, plan, i))
            return true;
    return false;
}

int schema_accounts_check_roles(struct sink *sink, const struct schema_plan *plan)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < PLAN_ACCOUNTS; i++)
        if (lacks_role(sink, plan, i))
            r = schema_previous_check_role(sink, plan_account(plan, i));
    return r;
}

bool schema_accounts_have_rows(const struct sink *sink, const struct schema_plan *plan)
{
    return sink->on_previous || (schema_access_follows_marks(sink) && schema_access_rows_ready(sink, plan));
}

bool schema_accounts_have_logins(const struct sink *sink, const struct schema_plan *plan)
{
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++)
        if (!has_login(sink, plan_account(plan, i), levels[i]))
            return false;
    return schema_password_others_ready(sink, plan) && schema_proof_accounts_ready(sink, plan);
}

bool schema_accounts_have_grants(const struct sink *sink, const struct schema_plan *plan)
{
    for (size_t i = 0; i < PLAN_ACCOUNTS; i++)
        if (!has_grant(sink, plan_account(plan, i), levels[i]))
            return false;
    return true;
}

bool schema_accounts_ready(const struct sink *sink, const struct schema_plan *plan)
{
    return schema_accounts_have_rows(sink, plan) && schema_accounts_have_logins(sink, plan) &&
           schema_accounts_have_grants(sink, plan) && !schema_accounts_lack_role(sink, plan);
}

/* The rows come first: with its grant and no rows, the sidecars' account would be an operator. */
int schema_accounts_set_up(struct sink *sink, const struct schema_plan *plan)
{
    int r = sink->on_previous ? 0 : schema_access_follow_marks(sink) ?: schema_access_add_rows(sink, plan);

    for (size_t i = 0; r == 0 && i < PLAN_ACCOUNTS; i++)
        r = set_up_account(sink, plan, i);
    if (r == 0)
        r = schema_password_others_change(sink, plan);
    return r == 0 ? schema_proof_accounts_set_up(sink, plan) : r;
}
