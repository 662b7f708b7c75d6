#include "database/link/option_files.h"

#include <mysql.h>
#include <string.h>

#include "database/link/worker.h"

static void copy_if_it_fits(char *buf, size_t size, const char *value)
{
    if (value && strlen(value) < size)
        strcpy(buf, value);
}

/* The connector reads the files only when it connects. So let it try a socket that cannot exist. */
void option_files_read(struct option_files *ret)
{
    MYSQL *mysql = worker_init_library() ? mysql_init(NULL) : NULL;

    *ret = (struct option_files){};
    if (!mysql)
        return;
    mysql_options(mysql, MYSQL_READ_DEFAULT_GROUP, "mysql"); /* in addition to the groups of all clients */
    mysql_real_connect(mysql, "localhost", NULL, "", NULL, 0, "/dev/null/none", CLIENT_REMEMBER_OPTIONS);
    copy_if_it_fits(ret->socket, sizeof ret->socket, mysql->options.unix_socket);
    copy_if_it_fits(ret->user, sizeof ret->user, mysql->options.user);
    copy_if_it_fits(ret->password, sizeof ret->password, mysql->options.password);
    mysql_close(mysql);
}
