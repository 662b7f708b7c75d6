/* Preloaded: the connector cannot restrict authentication plugins, as before version 3.3. */
#include <dlfcn.h>
#include <mysql.h>

#include "util/compat.h"

typedef int (*options_fn)(MYSQL *, enum mysql_option, const void *);

int mysql_options(MYSQL *mysql, enum mysql_option option, const void *value)
{
    options_fn next = (options_fn)dlsym(RTLD_NEXT, "mysql_options");

    return option == MARIADB_OPT_RESTRICTED_AUTH ? 1 : next(mysql, option, value);
}
