#pragma once
/* Gives the configured endpoints to the database client: at the start, and after a reload. */
#include "config/config.h"
#include "daemon/context.h"
#include "database/client/client.h"

void endpoints_fill_config(const struct context *ctx, const struct config *config, struct client_config *ret);

/* Why the running sidecar cannot change to the endpoints of @loaded; NULL: it can. */
const char *endpoints_why_fixed(const struct context *ctx, const struct config *loaded);

void endpoints_reload(struct context *ctx);
