#include "cli/setup/enable_proof.h"

#include <string.h>

#include "config/running.h"
#include "util/cleanup.h"

#define LOGIN_LIMIT_NS (3 * LEASE_NS_PER_S)

/*
 * True if a node accepts the login, and none refuses it. A node that is down gets the account when it joins.
 */
static bool login_works(const struct config *c, const char *password)
{
    bool works = false;

    for (size_t i = 0; i < c->endpoint_count; i++) {
        _cleanup_(blocking_closep) struct blocking *db = NULL;
        struct blocking_error error;
        struct blocking_config k;

        config_get_connection(c, c->endpoints[i], &k);
        if (!endpoint_is_remote(&k.endpoints[0]))
            continue;
        strcpy(k.tls.proof_for, c->user);
        k.password = password;
        k.limit_ns = LOGIN_LIMIT_NS;
        k.run_dir = NULL; /* a failure must not make the sidecar back off */
        if (blocking_open(&k, &db, &error) == BLOCKING_OK)
            works = true;
        else if (answer_login_refused(error.error))
            return false;
    }
    return works;
}

void enable_proof_add_option(struct enable_config *edit, bool sidecar_runs)
{
    const struct config *c = edit->config;
    char password[ENDPOINT_PASSWORD_MAX + 1];
    struct config_changes changes;

    /* A sidecar of an older build would refuse the file at its next reload. */
    if (!config_lacks_proof_account(c) || (sidecar_runs && !config_running_compare(c, &changes)))
        return;
    if (endpoint_password_read(c->password_file, password) == ENDPOINT_OK && login_works(c, password))
        enable_config_try_set(edit, "tls_proof_for", c->user);
    explicit_bzero(password, sizeof password);
}
