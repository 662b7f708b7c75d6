/* When the certificates in the configured files expire. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <time.h>

#include "cli/check/collect.h"

static int64_t expiry_s(const X509 *certificate)
{
    struct tm tm;

    return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &tm) == 1 ? timegm(&tm) : INT64_MAX;
}

static const X509 *certificate_at(const STACK_OF(X509_INFO) * all, int i)
{
    return sk_X509_INFO_value(all, i)->x509; /* NULL: a key or a revocation list */
}

/*
 * A bundle may keep a CA that is no longer needed: it has expired and others have not, or it was renewed. If
 * a server still needs it, the connection fails and says so.
 */
static bool is_superseded(const STACK_OF(X509_INFO) * all, const X509 *ca, int64_t now)
{
    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509 *other = certificate_at(all, i);

        if (other && expiry_s(other) > expiry_s(ca) &&
            (expiry_s(ca) <= now || X509_subject_name_cmp(other, ca) == 0))
            return true;
    }
    return false;
}

/* Finds the certificate that expires first. config_load() reports a file that cannot be read. */
static void add_earliest_expiry(struct check_facts *facts, enum certificate_use use, const char *path)
{
    BIO *file = path[0] ? BIO_new_file(path, "rb") : NULL;

    if (path[0] && !file)
        unreadable_note(path, errno);
    STACK_OF(X509_INFO) *all = file ? PEM_X509_INFO_read_bio(file, NULL, NULL, (void *)"") : NULL;
    struct certificate_facts earliest = {.use = use, .path = path, .expires_s = INT64_MAX};
    bool bundle = use == CERTIFICATE_DATABASE_CA || use == CERTIFICATE_WEB_CA;

    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509 *cert = certificate_at(all, i);

        if (!cert || expiry_s(cert) >= earliest.expires_s ||
            (bundle && is_superseded(all, cert, facts->now_s)))
            continue;
        earliest.expires_s = expiry_s(cert);
        X509_NAME_oneline(X509_get_subject_name(cert), earliest.subject, sizeof earliest.subject);
    }
    if (earliest.expires_s != INT64_MAX)
        facts->certificates[facts->certificate_count++] = earliest;
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    BIO_free(file);
    ERR_clear_error();
}

void collect_certificates(struct check_facts *facts)
{
    const struct config *c = facts->config;
    struct endpoint_tls tls;

    facts->now_s = time(NULL);
    config_get_tls(c, &tls);
    if (tls.ca[0]) {
        add_earliest_expiry(facts, CERTIFICATE_DATABASE_CA, c->tls_ca);
        add_earliest_expiry(facts, CERTIFICATE_CLIENT, c->tls_cert);
    }
    add_earliest_expiry(facts, CERTIFICATE_HTTP, c->http_tls_cert);
    add_earliest_expiry(facts, CERTIFICATE_WEB_CA, c->health_ca);
    for (size_t i = 0; i < c->webhooks.count; i++)
        add_earliest_expiry(facts, CERTIFICATE_WEB_CA, c->webhooks.list[i].ca_file);
}
