#include "cli/sidecar_login.h"

#include <string.h>

#include "util/cleanup.h"

bool sidecar_login_init(struct sidecar_login *l, const struct config *c, const char *endpoint,
                        uint64_t limit_ns)
{
    config_get_connection(c, endpoint, &l->connection);
    l->connection.password = c->password_file[0] ? l->password : NULL;
    l->connection.limit_ns = limit_ns;
    l->connection.run_dir = NULL;
    return !c->password_file[0] || endpoint_password_read(c->password_file, l->password) == ENDPOINT_OK;
}

void sidecar_login_deinit(struct sidecar_login *l)
{
    explicit_bzero(l->password, sizeof l->password);
}

struct blocking *sidecar_login_try(const struct config *c, const char *endpoint, uint64_t limit_ns,
                                   struct blocking_error *ret_error)
{
    _cleanup_(sidecar_login_deinit) struct sidecar_login l = {};
    struct blocking *db = NULL;

    if (!sidecar_login_init(&l, c, endpoint, limit_ns))
        return NULL;
    l.connection.require_lease_support = false;
    l.connection.lease = NULL;
    blocking_open(&l.connection, &db, ret_error);
    return db;
}
