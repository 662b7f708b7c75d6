/*
 * Sets the logins of accounts. Galera replicates the text of such a statement, and each node keeps it in its
 * cache file. So the statement carries the password's hash wherever the server accepts that.
 */
#include <errno.h>
#include <string.h>

#include "database/schema/internal.h"
#include "database/schema/login.h"
#include "database/sql/dialect_mariadb.h"
#include "database/sql/statement.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/utf8.h"

/* Otherwise default_password_lifetime would lock out all members on the same day. */
#define NO_EXPIRY " PASSWORD EXPIRE NEVER"

#define PRINTED_HASH "CONCAT('*', UPPER(SHA1(UNHEX(SHA1(@galera_lease_password)))))"

/* ---- printed SQL: the server that runs it makes the hash ---- */

/*
 * The placeholder has no quotes, so an unedited script fails with a syntax error before its first change.
 * With quotes, it would set a publicly known password.
 */
void schema_password_print_placeholder(const struct sink *sink)
{
    fputs("SET SESSION sql_mode = ''; -- a backslash in the password is an escape\n"
          "-- <password>: replace it with the sidecars' password, in quotes\n"
          "SET @galera_lease_password = <password>;\n\n",
          sink->file);
}

static int print_password(struct sink *sink, const char *password)
{
    char sql[1024];
    struct strbuf s;

    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "SET @galera_lease_password = ");
    statement_add_quoted(&s, password, ENDPOINT_PASSWORD_MAX);
    int r = statement_end(&s) < 0 ? statement_end(&s) : sink_run(sink, "", sql);

    explicit_bzero(sql, sizeof sql);
    return r;
}

int schema_password_print_variables(struct sink *sink, const struct schema_account *account)
{
    if (!sink->file || !account->password)
        return 0;
    int r = sink->hide_passwords ? 0 : print_password(sink, account->password);

    if (r != 0 || sink->server != SERVER_MARIADB)
        return r;
    return sink_run(sink, "",
                    "-- Only the hash is replicated, unless a password plugin demands the password itself.\n"
                    "SET @galera_lease_hash = " PRINTED_HASH ";\n"
                    "SET @galera_lease_login = CONCAT(' IDENTIFIED BY ', IF(\n    " MARIADB_HASH_REFUSED_SQL
                    ",\n"
                    "    QUOTE(@galera_lease_password), CONCAT('PASSWORD ', QUOTE(@galera_lease_hash))))");
}

/* For MySQL the statement carries the password itself, because no SQL function computes MySQL's hash. */
static int print_login(struct sink *sink, const char *verb, const struct schema_account *account)
{
    if (sink->server == SERVER_MARIADB)
        return sink_runf(sink, "",
                         "EXECUTE IMMEDIATE CONCAT('%s ''%s''@''%s''', @galera_lease_login, '" NO_EXPIRY "')",
                         verb, account->user, account->host);
    return sink_runf(sink, "",
                     "SET @galera_lease_sql = CONCAT('%s ''%s''@''%s'' IDENTIFIED BY ', "
                     "QUOTE(@galera_lease_password), '" NO_EXPIRY "');\n"
                     "PREPARE galera_lease_login FROM @galera_lease_sql;\n"
                     "EXECUTE galera_lease_login",
                     verb, account->user, account->host);
}

static int print_other_accounts(struct sink *sink, const struct schema_account *account)
{
    if (sink->server != SERVER_MARIADB)
        return sink_runf(sink, "", "-- If %s has accounts for other hosts, set their password, too",
                         account->user);
    return sink_runf(
        sink, "",
        "-- the sidecars' accounts for other hosts\n"
        "SET @galera_lease_others = (SELECT GROUP_CONCAT(QUOTE(g.User), '@', QUOTE(g.Host),\n"
        "    CONVERT(@galera_lease_login USING utf8mb3) COLLATE utf8mb3_bin)\n    " MARIADB_SIDECAR_ACCOUNTS
        "\n"
        "    AND " MARIADB_PLUGIN_SQL " = 'mysql_native_password'\n"
        "    AND INSTR(BINARY Priv, BINARY @galera_lease_hash) = 0);\n"
        "EXECUTE IMMEDIATE COALESCE(CONCAT('ALTER USER ', @galera_lease_others, '" NO_EXPIRY "'), 'DO 0')",
        account->user);
}

/* ---- on a server ---- */

static int add_password(struct sink *sink, struct strbuf *s, const char *password, const char *expiry)
{
    _cleanup_(table_freep) struct table *t = NULL;
    char hash[LOGIN_HASH_SIZE];
    int r = blocking_query(sink->db, false, sink_dialect(sink)->accounts->hash_refused, &t, sink->error);

    if (r != BLOCKING_OK)
        return sink_result(r);
    if (table_equals(t, 0, 0, "0")) {
        if (!login_hash(sink->server, password, hash))
            return -ENOSYS;
        strbuf_add(s, sink_dialect(sink)->accounts->identified_by_hash, hash);
        strbuf_add(s, "%s", expiry);
        return 0;
    }
    if (!sink->sent_password)
        sink_warn(sink,
                  "the password is sent in clear text, because this server has a password plugin and "
                  "strict_password_validation. Every node keeps it in galera.cache, and in its binary log\n"
                  "to avoid that, set a new password while strict_password_validation is OFF");
    sink->sent_password = true;
    strbuf_add(s, " IDENTIFIED BY ");
    statement_add_quoted(s, password, ENDPOINT_PASSWORD_MAX);
    strbuf_add(s, "%s", expiry);
    return 0;
}

static int set_login(struct sink *sink, const char *verb, const struct schema_account *account,
                     const char *expiry)
{
    char sql[1536], step[SCHEMA_STEP_SIZE];
    struct strbuf s;
    int r = 0;

    if (sink->file && account->password)
        return print_login(sink, verb, account);
    snprintf(step, sizeof step, "account %s", account->user);
    if (sink->step)
        strcpy(sink->step, step);
    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "%s '%s'@", verb, account->user);
    statement_add_quoted(&s, account->host, 255);
    if (account->password)
        r = add_password(sink, &s, account->password, expiry);
    else
        strbuf_add(&s, "%s", sink_dialect(sink)->accounts->identified_by_socket);
    if (r == 0)
        r = statement_end(&s) < 0 ? statement_end(&s) : sink_run(sink, step, sql);
    explicit_bzero(sql, sizeof sql);
    return r;
}

int schema_password_set(struct sink *sink, const char *verb, const struct schema_account *account)
{
    return set_login(sink, verb, account, NO_EXPIRY);
}

int schema_password_create_expired(struct sink *sink, const struct schema_account *account)
{
    return set_login(sink, "CREATE USER IF NOT EXISTS", account, " PASSWORD EXPIRE");
}

/* ---- the sidecars' accounts for other host patterns ---- */

/* Host, plugin and credentials of each account. NULL if we lack the privilege to read the grant tables. */
static struct table *read_accounts(const struct sink *sink, const struct schema_account *sidecar)
{
    return blocking_query_or_null(sink->db, sink_dialect(sink)->accounts->sidecar_logins, sidecar->user);
}

enum password_state { PASSWORD_CURRENT, PASSWORD_OUTDATED, PASSWORD_UNMANAGED };

/*
 * An account that logs in by unix_socket counts as current, so it is not changed: another lease may use it.
 */
static enum password_state classify_password(const struct sink *sink, const struct table *accounts,
                                             size_t row, const char *password)
{
    const char *plugin = table_text(accounts, row, 1);

    if (login_compare(sink->server, table_text(accounts, row, 2), password) == LOGIN_SAME ||
        strcmp(plugin, sink_dialect(sink)->accounts->socket_plugin) == 0)
        return PASSWORD_CURRENT;
    return strcmp(plugin, sink_dialect(sink)->accounts->password_plugin) == 0 ? PASSWORD_OUTDATED
                                                                              : PASSWORD_UNMANAGED;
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
        if (classify_password(sink, t, i, plan->sidecar.password) == PASSWORD_OUTDATED)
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
        if (classify_password(sink, t, i, other.password) == PASSWORD_OUTDATED)
            r = schema_password_set(sink, "ALTER USER", &other);
    }
    return r;
}

void schema_password_others_warn(const struct sink *sink, const struct schema_plan *plan)
{
    const char *user = plan->sidecar.user;

    if (!user || !plan->sidecar.password)
        return;
    _cleanup_(table_freep) struct table *t = read_accounts(sink, &plan->sidecar);
    char host[256], plugin[64];

    if (!t && plan->change_logins && !blocking_has_failed(sink->db))
        sink_warn(sink,
                  "this administrator may not read the database mysql. If the sidecars have accounts for "
                  "other hosts, these keep the old password\n"
                  "repeat this with a --user who may read it");
    for (size_t i = 0; t && i < t->rows; i++) {
        enum password_state verdict = classify_password(sink, t, i, plan->sidecar.password);

        if (verdict == PASSWORD_CURRENT || (verdict == PASSWORD_UNMANAGED && !plan->change_logins))
            continue;
        utf8_copy(host, sizeof host, table_text(t, i, 0));
        utf8_copy(plugin, sizeof plugin, table_text(t, i, 1));
        if (verdict == PASSWORD_OUTDATED)
            sink_warn(sink,
                      advise("account '%s'@'%s' does not take the password in password_file. A sidecar that "
                             "the server matches to this account cannot log in\n"
                             "{init --change-password}, if all hosts have this password_file"),
                      user, host);
        else
            sink_warn(sink,
                      "account '%s'@'%s' logs in with %s, so init has not changed its password. A sidecar "
                      "that uses this account may be unable to log in\n"
                      "set it with ALTER USER; SHOW CREATE USER '%s'@'%s' names the plugins",
                      user, host, plugin, user, host);
    }
}
