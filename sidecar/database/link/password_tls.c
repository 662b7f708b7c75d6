#include "database/link/password_tls.h"

#include <dlfcn.h>
#include <openssl/ssl.h>

#include "database/link/link.h"
#include "util/compat.h"
#include "util/utf8.h"

#define CONNECTOR_MIN 30404 /* PASSWORD_TLS_CONNECTOR */
#define CONNECTOR_MAX 99999 /* old ones give the version of a server, such as 100523 */

bool password_tls_is_supported(void)
{
    unsigned long version = mysql_get_client_version();

    return version >= CONNECTOR_MIN && version <= CONNECTOR_MAX;
}

bool password_tls_may_log_in(const char *password, struct worker_result *result)
{
    if (!password_tls_is_supported())
        return link_set_refused(result, WORKER_ERROR_OLD_CONNECTOR,
                                "this host's Connector/C, %s, is too old for tls_by_password",
                                mysql_get_client_info());
    return password[0] || link_set_refused(result, ER_ACCESS_DENIED_ERROR,
                                           "tls_by_password cannot verify the server without a password");
}

static thread_local bool skips_system_cas;

void password_tls_skip_system_cas(bool on)
{
    skips_system_cas = on;
}

int SSL_CTX_set_default_verify_paths(SSL_CTX *ctx)
{
    if (skips_system_cas)
        return 1;
    int (*real)(SSL_CTX *) = (int (*)(SSL_CTX *))dlsym(RTLD_NEXT, __func__);

    return real ? real(ctx) : 0;
}

/*
 * Accepts only a self-signed certificate: for that, the connector has checked the proof. Connector/C 3.4.10
 * also reports a fault for a certificate of an unknown CA, but it then skips the proof.
 */
bool password_tls_confirm(struct link *link, struct worker_result *result)
{
    unsigned faults = 0;

    if (mariadb_get_infov(link->mysql, MARIADB_TLS_VERIFY_STATUS, &faults) == 0 &&
        (faults & MARIADB_TLS_VERIFY_TRUST))
        return true;
    return link_set_refused(result, WORKER_ERROR_NO_PROOF,
                            "the server has not proved its certificate by the password: it is from a CA, and "
                            "tls_by_password trusts none");
}

const char *password_tls_fingerprint(struct link *link)
{
    MARIADB_X509_INFO *certificate = NULL;

    mariadb_get_infov(link->mysql, MARIADB_TLS_PEER_CERT_INFO, &certificate, 256U);
    return certificate ? certificate->fingerprint : "";
}

void password_tls_explain(struct worker_result *result)
{
    char cause[sizeof result->text];

    if (result->error != CR_SSL_CONNECTION_ERROR)
        return;
    utf8_copy(cause, sizeof cause, result->text);
    if (strstr(cause, "not yet valid"))
        link_set_refused(result, WORKER_ERROR_CLOCK_BEHIND,
                         "this host's clock is behind the date of the server's certificate");
    else
        link_set_refused(result, WORKER_ERROR_NO_PROOF,
                         "the server has not proved its certificate by the password: %s", cause);
}
