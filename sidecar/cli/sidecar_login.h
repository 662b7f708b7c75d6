#pragma once
/* Logs in with the sidecars' account, to try an endpoint. That prints nothing, and belongs to no session. */
#include "config/config.h"
#include "database/blocking/blocking.h"

/* Do not copy it: @connection points to @password. */
struct sidecar_login {
    struct blocking_config connection;
    char password[ENDPOINT_PASSWORD_MAX + 1];
};

/*
 * A refusal of this login does not make the sidecar back off. @endpoint NULL: the first one that answers.
 * False: password_file is unusable.
 */
bool sidecar_login_init(struct sidecar_login *login, const struct config *config, const char *endpoint,
                        uint64_t limit_ns);
void sidecar_login_deinit(struct sidecar_login *login);

/* Logs in whatever the schema is. NULL: it has failed. Without a usable password, @ret_error stays as it is.
 */
struct blocking *sidecar_login_try(const struct config *config, const char *endpoint, uint64_t limit_ns,
                                   struct blocking_error *ret_error);
