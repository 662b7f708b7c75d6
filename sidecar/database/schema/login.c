#include "database/schema/login.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "database/link/answer.h"
#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define SHA1_SIZE 20

static bool native_hash(const char *password, char ret[static LOGIN_HASH_SIZE])
{
    unsigned char once[SHA1_SIZE], twice[SHA1_SIZE];
    bool ok = EVP_Digest(password, strlen(password), once, NULL, EVP_sha1(), NULL) == 1 &&
              EVP_Digest(once, sizeof once, twice, NULL, EVP_sha1(), NULL) == 1;

    ret[0] = '*';
    if (ok)
        format_hex_upper(twice, SHA1_SIZE, ret + 1);
    explicit_bzero(once, sizeof once);
    return ok;
}

bool login_hash(enum server server, const char *password, char ret[static LOGIN_HASH_SIZE])
{
    return server == SERVER_MARIADB ? native_hash(password, ret) : sha2_password_hash(password, ret);
}

/* @priv is the account's JSON from the column mysql.global_priv.Priv. */
static enum login compare_mariadb(const char *priv, const char *password)
{
    char wanted[LOGIN_HASH_SIZE] = "unix_socket";

    if (password && !native_hash(password, wanted))
        return LOGIN_NONE;
    /* Search the whole JSON: an account may have several ways to log in. A hash may be in lowercase. */
    if (strcasestr(priv, wanted))
        return LOGIN_SAME;
    bool known =
        strstr(priv, "mysql_native_password") || strstr(priv, "unix_socket") || !strstr(priv, "\"plugin\"");

    return known ? LOGIN_DIFFERS : LOGIN_OTHER_PLUGIN;
}

/* @stored: the plugin, a space, and its data in hexadecimal. */
static enum login compare_mysql(const char *stored, const char *password)
{
    static const char sha2[] = "caching_sha2_password ";
    char hash[SHA2_PASSWORD_SIZE] = "";
    long size = 0;

    if (starts_with(stored, "auth_socket "))
        return password ? LOGIN_DIFFERS : LOGIN_SAME;
    if (!starts_with(stored, sha2))
        return LOGIN_OTHER_PLUGIN;
    unsigned char *bytes = OPENSSL_hexstr2buf(stored + strlen(sha2), &size);

    if (bytes && size == sizeof hash - 1)
        memcpy(hash, bytes, sizeof hash - 1);
    OPENSSL_free(bytes);
    return password && sha2_password_matches(password, hash) ? LOGIN_SAME : LOGIN_DIFFERS;
}

enum login login_compare(enum server server, const char *stored, const char *password)
{
    return server == SERVER_MARIADB ? compare_mariadb(stored, password) : compare_mysql(stored, password);
}

enum login login_compare_account(struct blocking *db, const char *user, const char *host,
                                 const char *password)
{
    char quoted[2 * ENDPOINT_TEXT_MAX + 3];
    struct strbuf s;

    strbuf_init(&s, quoted, sizeof quoted);
    statement_add_quoted(&s, host, ENDPOINT_TEXT_MAX);
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(db, blocking_dialect(db)->accounts->login, user, quoted);

    return t && t->rows == 1 ? login_compare(blocking_facts(db)->server, table_text(t, 0, 0), password)
                             : LOGIN_NONE;
}

static const char *choose_tcp_host(const struct table *accounts)
{
    const char *restricted = NULL;

    for (size_t i = 0; accounts && i < accounts->rows; i++) {
        const char *host = table_text(accounts, i, 0);

        if (strcmp(host, "%") == 0)
            return host;
        if (!restricted && host[0] && strcmp(host, "localhost") != 0)
            restricted = host;
    }
    return restricted ?: "%";
}

bool login_read_tcp_host(struct blocking *db, const char *user, char ret[static LOGIN_HOST_SIZE])
{
    bool valid = rows_name_ok(user); /* an invalid name is no failed read: schema_apply() refuses it */
    _cleanup_(table_freep) struct table *accounts =
        valid ? blocking_query_or_null(db, blocking_dialect(db)->accounts->sidecar_logins, user) : NULL;

    snprintf(ret, LOGIN_HOST_SIZE, "%s", choose_tcp_host(accounts));
    return accounts || !valid;
}

bool login_read_own_host(struct blocking *db, char ret[static LOGIN_HOST_SIZE])
{
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(db, "SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', -1)");

    snprintf(ret, LOGIN_HOST_SIZE, "%s", table_text(t, 0, 0));
    return ret[0] != '\0';
}

bool login_is_hidden_on_socket(struct blocking *db, const char *user)
{
    return login_compare_account(db, "", "localhost", NULL) != LOGIN_NONE &&
           login_compare_account(db, user, "localhost", NULL) == LOGIN_NONE;
}
