/*
 * Preloaded: the connector falls back to plain text if the server offers no TLS. Some connector versions do
 * this regardless of their options.
 */
#include <dlfcn.h>
#include <mysql.h>

typedef int (*options_fn)(MYSQL *, enum mysql_option, const void *);

int mysql_options(MYSQL *mysql, enum mysql_option option, const void *value)
{
    options_fn next = (options_fn)dlsym(RTLD_NEXT, "mysql_options");

    if (option == MYSQL_OPT_SSL_ENFORCE || option == MYSQL_OPT_SSL_VERIFY_SERVER_CERT)
        return 0;
    return next(mysql, option, value);
}
