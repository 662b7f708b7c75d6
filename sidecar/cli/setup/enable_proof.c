#include "cli/setup/enable_proof.h"

#include <string.h>

#include "cli/sidecar_login.h"
#include "config/running.h"
#include "util/cleanup.h"

#define LOGIN_LIMIT_NS (3 * LEASE_NS_PER_S)

/*
 * True if a node accepts the login, and none refuses it. A node that is down gets the account when it joins.
 */
static bool login_works(const struct config *c)
{
    bool works = false;

    for (size_t i = 0; i < c->endpoint_count; i++) {
        _cleanup_(blocking_closep) struct blocking *db = NULL;
        struct blocking_error error;
        _cleanup_(sidecar_login_deinit) struct sidecar_login login = {};

        if (!sidecar_login_init(&login, c, c->endpoints[i], LOGIN_LIMIT_NS))
            return false;
        if (!endpoint_is_remote(&login.connection.endpoints[0]))
            continue;
        strcpy(login.connection.tls.proof_for, c->user);
        if (blocking_open(&login.connection, &db, &error) == BLOCKING_OK)
            works = true;
        else if (answer_login_refused(error.error))
            return false;
    }
    return works;
}

void enable_proof_add_option(struct enable_config *edit, bool sidecar_runs)
{
    const struct config *c = edit->config;
    struct config_changes changes;

    /* A sidecar of an older build would refuse the file at its next reload. */
    if (!config_lacks_proof_account(c) || (sidecar_runs && !config_running_compare(c, &changes)))
        return;
    if (c->password_file[0] && login_works(c))
        enable_config_try_set(edit, "tls_proof_for", c->user);
}
