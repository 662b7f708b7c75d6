#pragma once
/* Warns about configurations and servers that work, but are risky. */
#include <stdint.h>

#include "config/config.h"
#include "daemon/context.h"
#include "database/client/client.h"

struct warnings {
    struct context *ctx;

    char versions[CLIENT_ENDPOINTS_MAX][64]; /* of the servers, as last checked */
    bool old_schema_logged;
};

void warnings_check_config(const struct config *config);
/* Warns if a connected server has an old or unknown version, or an old schema. */
void warnings_check_servers(struct warnings *warnings, const struct client_status *status);
