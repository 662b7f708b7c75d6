/*
 * Preloaded: a connector that takes TLS where it is offered and goes on in clear where it is not, as some
 * versions do however they are asked.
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
