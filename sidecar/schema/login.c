#include "schema/login.h"

#include <openssl/evp.h>
#include <string.h>

#include "db/sql/statement.h"
#include "util/cleanup.h"
#include "util/format.h"

#define SHA1_SIZE 20

bool login_hash(const char *password, char ret[static LOGIN_HASH_SIZE])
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

enum login login_compare_priv(const char *priv, const char *password)
{
    char wanted[LOGIN_HASH_SIZE] = "unix_socket";

    if (password && !login_hash(password, wanted))
        return LOGIN_NONE;
    /* Search all of it: an account may have several ways to log in. A hash may be in lowercase. */
    if (strcasestr(priv, wanted))
        return LOGIN_SAME;
    bool known =
        strstr(priv, "mysql_native_password") || strstr(priv, "unix_socket") || !strstr(priv, "\"plugin\"");

    return known ? LOGIN_DIFFERS : LOGIN_OTHER_PLUGIN;
}

enum login login_compare_account(struct blocking *db, const char *user, const char *host,
                                 const char *password)
{
    char quoted[2 * ENDPOINT_TEXT_MAX + 3];
    struct strbuf s;

    strbuf_init(&s, quoted, sizeof quoted);
    statement_add_quoted(&s, host, ENDPOINT_TEXT_MAX);
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(
        db, "SELECT Priv FROM mysql.global_priv WHERE User = '%s' AND Host = %s", user, quoted);

    return t && t->rows == 1 ? login_compare_priv(table_text(t, 0, 0), password) : LOGIN_NONE;
}
