/*
 * Creates the proof accounts (link/proof_account.h): one for each host pattern of the sidecars' user. Their
 * passwords are never set again. Those of an earlier password are dropped when the password is changed.
 *
 * The load of a dump of the accounts ends the expiry, because its GRANT repeats the hash. So we restore that.
 */
#include <errno.h>
#include <string.h>

#include "database/link/proof_account.h"
#include "database/schema/internal.h"
#include "database/schema/login.h"
#include "database/sql/dialect_mariadb.h"
#include "database/sql/node_sql.h"
#include "database/sql/statement.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"

/* The proof accounts of one user, for any password. It takes the user, and PROOF_ACCOUNT_DIGITS. */
#define OF_USER "FROM mysql.global_priv WHERE User = CONCAT('" PROOF_ACCOUNT_PREFIX "%s_', RIGHT(User, %d))"

#define IS_UNEXPIRED "NOT JSON_VALUE(Priv, '$.password_last_changed') <=> 0"
#define EXPIRE       " PASSWORD EXPIRE"
#define ALTER_USER   "ALTER USER IF EXISTS"
#define DROP_USER    "DROP USER IF EXISTS"

static bool is_concerned(const struct sink *sink, const struct schema_plan *plan)
{
    return sink->server == SERVER_MARIADB && plan->sidecar.user && plan->sidecar.password &&
           (plan->proof != SCHEMA_PROOF_IF_PRESENT || plan->change_logins);
}

/* ---- printed SQL: the server that runs it derives the account ---- */

void schema_proof_accounts_print_summary(const struct sink *sink, const struct schema_plan *plan)
{
    if (is_concerned(sink, plan) && plan->proof != SCHEMA_PROOF_IF_PRESENT)
        fprintf(sink->file, "--   * %san account " PROOF_ACCOUNT_PREFIX "*, without privileges\n",
                plan->proof == SCHEMA_PROOF_ALWAYS ? "" : "if the server makes its own certificate, ");
}

static int print_variables(struct sink *sink, const char *user)
{
    return sink_runf(
        sink, "",
        "-- The proof account verifies a server's certificate. Its password must stay expired.\n"
        "SET @galera_lease_proof = CONCAT('" PROOF_ACCOUNT_PREFIX "%s_',\n"
        "    LEFT(SHA2(CONCAT('" PROOF_ACCOUNT_NAME_SALT "', @galera_lease_password), 256), %d));\n"
        "SET @galera_lease_proof_password = CONCAT('" PROOF_ACCOUNT_BEGINNING "', TO_BASE64(UNHEX(\n"
        "    SHA2(CONCAT('" PROOF_ACCOUNT_PASSWORD_SALT "', @galera_lease_password), 256))));\n"
        "SET @galera_lease_proof_login = CONCAT(' IDENTIFIED BY ', IF(\n    " MARIADB_HASH_REFUSED_SQL ",\n"
        "    QUOTE(@galera_lease_proof_password),\n"
        "    CONCAT('PASSWORD ''*', UPPER(SHA1(UNHEX(SHA1(@galera_lease_proof_password)))), '''')))",
        user, PROOF_ACCOUNT_DIGITS);
}

static int print_creation(struct sink *sink, const struct schema_plan *plan)
{
    static const char *const conditions[] = {
        [SCHEMA_PROOF_IF_PRESENT] = "FALSE",
        [SCHEMA_PROOF_IF_OWN_CERTIFICATE] = NODE_MAKES_CERTIFICATE_SQL,
        [SCHEMA_PROOF_ALWAYS] = "TRUE",
    };

    return sink_runf(sink, "",
                     "SET @galera_lease_list = (SELECT GROUP_CONCAT(BINARY QUOTE(@galera_lease_proof), '@',\n"
                     "    BINARY QUOTE(Host), BINARY @galera_lease_proof_login) FROM mysql.global_priv\n"
                     "    WHERE User = '%s' AND Host <> '' AND Host NOT IN (\n"
                     "    SELECT Host FROM mysql.global_priv WHERE BINARY User = @galera_lease_proof)\n"
                     "    AND ((%s) OR EXISTS (SELECT 1\n    " OF_USER ")));\n"
                     "EXECUTE IMMEDIATE COALESCE(CONCAT('CREATE USER IF NOT EXISTS ', @galera_lease_list,\n"
                     "    '" EXPIRE "'), 'DO 0')",
                     plan->sidecar.user, conditions[plan->proof], plan->sidecar.user, PROOF_ACCOUNT_DIGITS);
}

/* Prints "@verb ACCOUNTS@rest", for those proof accounts of @user that meet @condition. */
static int print_change(struct sink *sink, const char *user, const char *condition, const char *verb,
                        const char *rest)
{
    return sink_runf(sink, "",
                     "SET @galera_lease_list = (SELECT GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host))\n"
                     "    " OF_USER "\n    AND %s);\n"
                     "EXECUTE IMMEDIATE COALESCE(CONCAT('%s ', @galera_lease_list, '%s'), 'DO 0')",
                     user, PROOF_ACCOUNT_DIGITS, condition, verb, rest);
}

static int print_accounts(struct sink *sink, const struct schema_plan *plan)
{
    const char *user = plan->sidecar.user;
    int r = print_variables(sink, user) ?: print_creation(sink, plan);

    if (r == 0 && plan->change_logins)
        r = print_change(sink, user, "BINARY User <> @galera_lease_proof", DROP_USER, "");
    return r ?: print_change(sink, user, IS_UNEXPIRED, ALTER_USER, EXPIRE);
}

/* ---- on a server ---- */

enum { COLUMN_USER, COLUMN_HOST, COLUMN_LOGIN, COLUMN_UNEXPIRED };

/* The tables are NULL if we lack the privilege to read the grant tables. */
struct proof_survey {
    struct proof_account account; /* for the plan's password */
    struct table *existing;       /* the proof accounts for any password */
    struct table *hosts;          /* of the sidecars' user */
};

static void survey_deinit(struct proof_survey *s)
{
    proof_account_wipe(&s->account);
    table_free(s->existing);
    table_free(s->hosts);
}

static bool survey_read(const struct sink *sink, const struct schema_account *sidecar, struct proof_survey *s)
{
    s->existing = blocking_query_or_null(sink->db, "SELECT User, Host, Priv, " IS_UNEXPIRED " " OF_USER,
                                         sidecar->user, PROOF_ACCOUNT_DIGITS);
    s->hosts = blocking_query_or_null(sink->db, sink_dialect(sink)->accounts->hosts, sidecar->user);
    return proof_account_derive(sidecar->user, sidecar->password, &s->account);
}

static bool is_current(const struct proof_survey *s, size_t row)
{
    return table_equals(s->existing, row, COLUMN_USER, s->account.user);
}

static bool is_missing(const struct proof_survey *s, const struct schema_plan *plan, const char *host)
{
    size_t count = s->existing ? s->existing->rows : 0;

    for (size_t i = 0; i < count; i++)
        if (is_current(s, i) && strcasecmp(table_text(s->existing, i, COLUMN_HOST), host) == 0)
            return false;
    return host[0] && (count > 0 || plan->proof == SCHEMA_PROOF_ALWAYS);
}

static bool is_outdated(const struct proof_survey *s, const struct schema_plan *plan, size_t row)
{
    return plan->change_logins && !is_current(s, row);
}

static bool is_unexpired(const struct proof_survey *s, size_t row)
{
    return table_equals(s->existing, row, COLUMN_UNEXPIRED, "1");
}

bool schema_proof_accounts_ready(const struct sink *sink, const struct schema_plan *plan)
{
    _cleanup_(survey_deinit) struct proof_survey s = {};

    if (!is_concerned(sink, plan))
        return true;
    if (!survey_read(sink, &plan->sidecar, &s))
        return false;
    for (size_t i = 0; s.existing && i < s.existing->rows; i++)
        if (is_outdated(&s, plan, i) || is_unexpired(&s, i))
            return false;
    for (size_t i = 0; s.hosts && i < s.hosts->rows; i++)
        if (is_missing(&s, plan, table_text(s.hosts, i, 0)))
            return false;
    return !is_missing(&s, plan, plan->sidecar.host);
}

static int create_if_missing(struct sink *sink, const struct proof_survey *s, const struct schema_plan *plan,
                             const char *host)
{
    const struct schema_account account = {
        .user = s->account.user, .host = host, .password = s->account.password};

    return is_missing(s, plan, host) ? schema_password_create_expired(sink, &account) : 0;
}

static int change(struct sink *sink, const struct table *existing, size_t row, const char *verb,
                  const char *rest)
{
    char sql[1024];
    struct strbuf s;

    strbuf_init(&s, sql, sizeof sql);
    strbuf_add(&s, "%s ", verb);
    statement_add_quoted(&s, table_text(existing, row, COLUMN_USER), PROOF_ACCOUNT_USER_SIZE);
    strbuf_add(&s, "@");
    statement_add_quoted(&s, table_text(existing, row, COLUMN_HOST), ENDPOINT_TEXT_MAX);
    strbuf_add(&s, "%s", rest);
    return statement_end(&s) < 0 ? statement_end(&s) : sink_run(sink, "the proof account", sql);
}

int schema_proof_accounts_set_up(struct sink *sink, const struct schema_plan *plan)
{
    _cleanup_(survey_deinit) struct proof_survey s = {};

    if (!is_concerned(sink, plan))
        return 0;
    if (sink->file)
        return print_accounts(sink, plan);
    if (!survey_read(sink, &plan->sidecar, &s))
        return -ENOMEM;
    int r = s.hosts ? 0 : create_if_missing(sink, &s, plan, plan->sidecar.host);

    for (size_t i = 0; r == 0 && s.hosts && i < s.hosts->rows; i++)
        r = create_if_missing(sink, &s, plan, table_text(s.hosts, i, 0));
    for (size_t i = 0; r == 0 && s.existing && i < s.existing->rows; i++)
        if (is_outdated(&s, plan, i))
            r = change(sink, s.existing, i, DROP_USER, "");
        else if (is_unexpired(&s, i))
            r = change(sink, s.existing, i, ALTER_USER, EXPIRE);
    return r;
}

void schema_proof_accounts_warn(const struct sink *sink, const struct schema_plan *plan)
{
    _cleanup_(survey_deinit) struct proof_survey s = {};

    if (!is_concerned(sink, plan) || !survey_read(sink, &plan->sidecar, &s))
        return;
    for (size_t i = 0; s.existing && i < s.existing->rows; i++) {
        const char *login = table_text(s.existing, i, COLUMN_LOGIN);

        if (!is_current(&s, i) || login_compare(sink->server, login, s.account.password) != LOGIN_DIFFERS)
            continue;
        sink_warn(sink,
                  advise("somebody has set the password of the proof account %s, so sidecars "
                         "cannot verify the nodes of other hosts\n"
                         "write a new password into password_file on every host, and "
                         "run {init --change-password}. Do not repair or drop that account"),
                  s.account.user);
        return;
    }
}
