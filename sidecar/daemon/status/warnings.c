/* Logs once each setting that is allowed but risky. */
#include "daemon/status/warnings.h"

#include <stdio.h>
#include <string.h>

#include "database/sql/version.h"
#include "util/advice.h"
#include "util/log.h"

void warnings_check_config(const struct config *c)
{
    if (config_unencrypted_endpoint(c))
        log_warning("tls", "tls = false: traffic to other hosts can be read and changed",
                    "Set tls_ca or tls_by_password instead", "lease=%s endpoint=%s", c->name,
                    config_unencrypted_endpoint(c));
    if (c->address_network[0] && !c->address[0])
        log_warning("address", "This host has no address in the network, so the list shows none",
                    "Fix the option address, unless the host is about to get one", "lease=%s network=%s",
                    c->name, c->address_network);
    if (c->experimental_pxc)
        log_warning("server", "Percona XtraDB Cluster is " DIALECT_PXC_LABEL,
                    advise("Run {hold --for 1h} --reason TEXT before each long schema change"), "lease=%s",
                    c->name);
    if (c->standalone)
        log_warning(
            "standalone",
            "standalone = true: one server decides, without a quorum. While it is down, no member leads",
            NULL, "lease=%s endpoint=%s", c->name, c->endpoints[0]);
}

static void warn_about_version(struct warnings *w, const char *endpoint, const char *version)
{
    const char *wanted = "";
    enum version_result r = version_check(version, &wanted);
    char text[96];

    snprintf(text, sizeof text, "The server is older than %s, and has known bugs that affect leases", wanted);
    if (r == VERSION_TOO_OLD)
        log_warning("server", text, "Upgrade the server", "lease=%s endpoint=%s version=%s",
                    w->ctx->config->name, endpoint, LOG_QUOTE(version));
    else if (r == VERSION_FOREIGN)
        log_warning(
            "server", "The server is not a known MariaDB version. galera-lease is tested with MariaDB only",
            NULL, "lease=%s endpoint=%s version=%s", w->ctx->config->name, endpoint, LOG_QUOTE(version));
}

static void warn_about_schema(struct warnings *w)
{
    if (client_schema_age(w->ctx->client) != SCHEMA_AGE_PREVIOUS || w->old_schema_logged)
        return;
    w->old_schema_logged = true;
    log_warning("schema", "The database schema is that of the previous release. The lease works with it",
                advise("Once all hosts have this version, run {init} on one of them"), "lease=%s wanted=%u",
                w->ctx->config->name, (unsigned)SCHEMA_REVISION);
}

void warnings_check_servers(struct warnings *w, const struct client_status *s)
{
    warn_about_schema(w);
    for (unsigned role = 0; role < CLIENT_CONNECTIONS; role++) {
        size_t endpoint = s->connections[role].endpoint;
        const char *version = s->connections[role].version;

        if (!s->connections[role].connected || strcmp(w->versions[endpoint], version) == 0)
            continue;
        snprintf(w->versions[endpoint], sizeof w->versions[endpoint], "%s", version);
        warn_about_version(w, s->endpoints[endpoint].text, version);
    }
}
