/* Certificates that expire soon: those in our files, and those that the database servers present. */
#include <time.h>

#include "cli/check/check.h"
#include "util/format.h"

#define EXPIRY_WARNING_S (INT64_C(14) * 86400)

static const struct {
    const char *name, *effect, *remedy;
} texts_by_use[] = {
    [CERTIFICATE_SERVER] = {"the server's certificate", "no sidecar can connect to that server through TLS",
                            "replace the files that ssl_cert and ssl_key of that server name, then run "
                            "FLUSH LOCAL SSL there"},
    [CERTIFICATE_DATABASE_CA] = {"the CA certificate",
                                 "this member cannot connect to the servers that depend on it",
                                 "add the new CA certificate to this file on every host, give the servers "
                                 "certificates from that CA, then remove the old one from this file"},
    [CERTIFICATE_CLIENT] = {"the client certificate", "the database servers refuse this member",
                            "replace this file and tls_key. The sidecar reads them for each new connection"},
    [CERTIFICATE_HTTP] = {"the HTTP certificate",
                          "browsers and load balancers refuse this member's HTTP port",
                          "replace this file and http_tls_key. The sidecar loads them by itself"},
    [CERTIFICATE_WEB_CA] = {"the CA certificate",
                            "requests to health_url or a webhook that depend on it fail",
                            "add the new CA certificate to this file, give the web server a certificate "
                            "from that CA, then remove the old one from this file"},
};

static void check_expiry(const struct certificate_facts *c, int64_t now, struct findings *f)
{
    char date[FORMAT_TIME_SIZE];

    if (c->expires_s - now > EXPIRY_WARNING_S)
        return;
    format_utc((time_t)c->expires_s, "%F %R UTC", date);
    findings_add(f, FINDING_WARN, "certificate", c->path, texts_by_use[c->use].remedy,
                 "%s%s%s %s on %s: %s%s", texts_by_use[c->use].name, c->subject[0] ? " " : "", c->subject,
                 c->expires_s > now ? "expires" : "expired", date, c->expires_s > now ? "after that, " : "",
                 texts_by_use[c->use].effect);
}

void check_certificates(const struct check_facts *facts, struct findings *f)
{
    FACTS_FOREACH_NODE (n, facts) {
        struct certificate_facts server = {.use = CERTIFICATE_SERVER, .path = n->endpoint};
        struct tm tm = {0};

        /* Only a session with TLS has this value. */
        if (!strptime(facts_node_value(n, "Ssl_server_not_after"), "%b %d %T %Y", &tm))
            continue;
        server.expires_s = timegm(&tm);
        check_expiry(&server, facts->now_s, f);
    }
    for (size_t i = 0; i < facts->certificate_count; i++)
        check_expiry(&facts->certificates[i], facts->now_s, f);
}
