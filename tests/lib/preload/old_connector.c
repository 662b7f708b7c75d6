/* Preloaded: the connector is older than version 3.3, and cannot restrict authentication plugins. */
#include <dlfcn.h>
#include <mysql.h>

#include "util/compat.h"

typedef int (*options_fn)(MYSQL *, enum mysql_option, const void *);

unsigned long mysql_get_client_version(void)
{
    return 30207;
}

int mysql_options(MYSQL *mysql, enum mysql_option option, const void *value)
{
    options_fn next = (options_fn)dlsym(RTLD_NEXT, "mysql_options");

    return option == MARIADB_OPT_RESTRICTED_AUTH ? 1 : next(mysql, option, value);
}
