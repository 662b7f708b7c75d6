/*
 * Sets the logins of accounts. Galera replicates the text of such a statement, and each node keeps it in its
 * cache file. So the statement carries the password's hash wherever the server accepts that.
 */
#include <errno.h>
#include <string.h>

#include "db/sql/statement.h"
#include "schema/internal.h"
#include "schema/login.h"
#include "util/cleanup.h"
#include "util/utf8.h"

/*
 * Check this before sending a hash. Only the connected node would refuse it. The others would apply the
 * statement, and then vote that node out of the cluster.
 */
#define HASH_REFUSED_SQL                                                                                     \
    "@@strict_password_validation AND EXISTS (SELECT 1 FROM information_schema.plugins\n"                    \
    "    WHERE plugin_type = 'PASSWORD VALIDATION' AND plugin_status = 'ACTIVE')"

/* Otherwise default_password_lifetime would lock out all members on the same day. */
#define NO_EXPIRY " PASSWORD EXPIRE NEVER"

/* The accounts of one user name that were given the role. Its creator has the role as an administrator. */
#define SIDECAR_ACCOUNTS                                                                                     \
    "FROM mysql.global_priv g JOIN mysql.roles_mapping r USING (User, Host)\n"                               \
    "    WHERE g.User = '%s' AND r.Role = 'galera_lease_sidecar' AND r.Admin_option = 'N'"

/* ALTER USER would remove any other way to log in. */
#define PLUGIN_SQL                                                                                           \
    "IF(JSON_LENGTH(Priv, '$.auth_or') > 1, 'several plugins',\n"                                            \
    "    COALESCE(JSON_VALUE(Priv, '$.plugin'), 'mysql_native_password'))"

#define PRINTED_HASH "CONCAT('*', UPPER(SHA1(UNHEX(SHA1(@galera_lease_password)))))"

/* ---- printed SQL: the server that runs it makes the hash ---- */

int schema_password_print_variables(struct sink *sink, const struct schema_account *account)
{
    char sql[1024];
    struct strbuf s;

    if (!sink->file || !account->password)
        return 0;
    strbuf_init(&s, sql, sizeof sql);
    /* No quotes: an unedited script must fail, and not set a publicly known password. */
    if (sink->hide_passwords)
        strbuf_add(&s, "-- <password>: replace it with the password from password_file, in quotes\n"
                       "SET @galera_lease_password = <password>");
    else {
        strbuf_add(&s, "SET @galera_lease_password = ");
        statement_add_quoted(&s, account->password, ENDPOINT_PASSWORD_MAX);
    }
    int r = statement_end(&s) < 0 ? statement_end(&s) : sink_run(sink, "", sql);

    explicit_bzero(sql, sizeof sql);
    if (r != 0)
        return r;
    return sink_run(sink, "",
                    "-- Only the hash is replicated, unless a password plugin demands the password itself.\n"
                    "SET @galera_lease_hash = " PRINTED_HASH ";\n"
                    "SET @galera_lease_login = CONCAT(' IDENTIFIED BY ', IF(\n    " HASH_REFUSED_SQL ",\n"
                    "    QUOTE(@galera_lease_password), CONCAT('PASSWORD ', QUOTE(@galera_lease_hash))))");
}

static int print_other_accounts(struct sink *sink, const struct schema_account *account)
{
    return sink_runf(
        sink, "",
        "-- the sidecars' accounts for other hosts\n"
        "SET @galera_lease_others = (SELECT GROUP_CONCAT(QUOTE(g.User), '@', QUOTE(g.Host),\n"
        "    CONVERT(@galera_lease_login USING utf8mb3) COLLATE utf8mb3_bin)\n    " SIDECAR_ACCOUNTS "\n"
        "    AND " PLUGIN_SQL " = 'mysql_native_password'\n"
        "    AND INSTR(BINARY Priv, BINARY @galera_lease_hash) = 0);\n"
        "EXECUTE IMMEDIATE COALESCE(CONCAT('ALTER USER ', @galera_lease_others, '" NO_EXPIRY "'), 'DO 0')",
        account->user);
}

/* ---- on a server ---- */

static int add_password(struct sink *sink, struct strbuf *s, const char *password)
{
    _cleanup_(table_freep) struct table *t = NULL;
    char hash[LOGIN_HASH_SIZE];
    int r = blocking_query(sink->db, false, "SELECT " HASH_REFUSED_SQL, &t, sink->error);

    if (r != BLOCKING_OK)
        return sink_result(r);
    if (table_equals(t, 0, 0, "0")) {
        if (!login_hash(password, hash))
            return -ENOSYS;
        strbuf_add(s, " IDENTIFIED BY PASSWORD '%s'" NO_EXPIRY, hash);
        return 0;
    }
    if (!sink->sent_password)
        sink_warn(sink,
                  "the password is sent in clear text, because this server has a password plugin and "
                  "strict_password_validation. Every node keeps it in galera.cache, and in its binary log\n"
                  "      do: to avoid that, set a new password while strict_password_validation is OFF");
    sink->sent_password = true;
    strbuf_add(s, " IDENTIFIED BY ");
    statement_add_quoted(s, password, ENDPOINT_PASSWORD_MAX);
    strbuf_add(s, NO_EXPIRY);
    return 0;
}

int schema_password_set(struct sink *sink, const char *verb, const struct schema_account *account)
{
    char sql[1536], step[SCHEMA_STEP_SIZE];
    struct strbuf s;
    int r = 0;

    if (sink->file && account->password)
        return sink_runf(sink, "",
                         "EXECUTE IMMEDIATE CONCAT('%s ''%s''@''%s''', @galera_lease_login, '" NO_EXPIRY "')",
                         verb, account->user, account->host);
    snprintf(step, sizeof step, "account %s", account->user);
    if (sink->step)
        strcpy(sink->step, step);
    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "%s '%s'@", verb, account->user);
    statement_add_quoted(&s, account->host, 255);
    if (account->password)
        r = add_password(sink, &s, account->password);
    else
        strbuf_add(&s, " IDENTIFIED VIA unix_socket");
    if (r == 0)
        r = statement_end(&s) < 0 ? statement_end(&s) : sink_run(sink, step, sql);
    explicit_bzero(sql, sizeof sql);
    return r;
}

/* ---- the sidecars' other accounts ---- */

/* Host, plugin and Priv of each account. NULL if we may not read the grant tables. */
static struct table *read_accounts(const struct sink *sink, const struct schema_account *sidecar)
{
    return blocking_query_or_null(sink->db, "SELECT g.Host, " PLUGIN_SQL ", Priv " SIDECAR_ACCOUNTS,
                                  sidecar->user);
}

enum password_state { PASSWORD_CURRENT, PASSWORD_OUTDATED, PASSWORD_UNMANAGED };

/* An account with only unix_socket has no password. Another lease may rely on it. */
static enum password_state classify_password(const struct table *accounts, size_t row, const char *password)
{
    const char *plugin = table_text(accounts, row, 1);

    if (login_compare_priv(table_text(accounts, row, 2), password) == LOGIN_SAME ||
        strcmp(plugin, "unix_socket") == 0)
        return PASSWORD_CURRENT;
    return strcmp(plugin, "mysql_native_password") == 0 ? PASSWORD_OUTDATED : PASSWORD_UNMANAGED;
}

static bool must_change_others(const struct schema_plan *plan)
{
    return plan->change_logins && plan->sidecar.user && plan->sidecar.password;
}

bool schema_password_others_ready(const struct sink *sink, const struct schema_plan *plan)
{
    _cleanup_(table_freep) struct table *t =
        must_change_others(plan) ? read_accounts(sink, &plan->sidecar) : NULL;

    for (size_t i = 0; t && i < t->rows; i++)
        if (classify_password(t, i, plan->sidecar.password) == PASSWORD_OUTDATED)
            return false;
    return true;
}

int schema_password_others_change(struct sink *sink, const struct schema_plan *plan)
{
    if (!must_change_others(plan))
        return 0;
    if (sink->file)
        return print_other_accounts(sink, &plan->sidecar);
    _cleanup_(table_freep) struct table *t = read_accounts(sink, &plan->sidecar);
    struct schema_account other = plan->sidecar;
    int r = 0;

    for (size_t i = 0; r == 0 && t && i < t->rows; i++) {
        other.host = table_text(t, i, 0);
        if (classify_password(t, i, other.password) == PASSWORD_OUTDATED)
            r = schema_password_set(sink, "ALTER USER", &other);
    }
    return r;
}

void schema_password_others_report(const struct sink *sink, const struct schema_plan *plan)
{
    const char *user = plan->sidecar.user;

    if (!user || !plan->sidecar.password)
        return;
    _cleanup_(table_freep) struct table *t = read_accounts(sink, &plan->sidecar);
    char host[256], plugin[64], text[1280];

    if (!t && plan->change_logins)
        sink_warn(sink,
                  "this administrator may not read the database mysql. If the sidecars have accounts for "
                  "other hosts, these keep the old password\n"
                  "      do: repeat this with a --user who may read it");
    for (size_t i = 0; t && i < t->rows; i++) {
        enum password_state verdict = classify_password(t, i, plan->sidecar.password);

        if (verdict == PASSWORD_CURRENT || (verdict == PASSWORD_UNMANAGED && !plan->change_logins))
            continue;
        utf8_copy(host, sizeof host, table_text(t, i, 0));
        utf8_copy(plugin, sizeof plugin, table_text(t, i, 1));
        if (verdict == PASSWORD_OUTDATED)
            snprintf(text, sizeof text,
                     "account '%s'@'%s' does not take the password in password_file. A sidecar that the "
                     "server matches to this account cannot log in\n"
                     "      do: galera-lease init --change-password, if all hosts have this password_file",
                     user, host);
        else
            snprintf(text, sizeof text,
                     "account '%s'@'%s' logs in with %s, so init has not changed its password. A sidecar "
                     "that uses this account may be unable to log in\n"
                     "      do: set it with ALTER USER; SHOW CREATE USER '%s'@'%s' names the plugins",
                     user, host, plugin, user, host);
        sink_warn(sink, text);
    }
}
