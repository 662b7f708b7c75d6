/* Checks the files that a configuration names, as they are on this host. */
#include <errno.h>
#include <glob.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "config/reader.h"
#include "controller/hook/hook.h"
#include "util/cleanup.h"
#include "util/fsio.h"

/* ------------------------------------------------------------------ certificates and keys */

#define PEM_SIZE_MAX (4u << 20) /* bytes; a bundle of all public authorities has 0.2 MB */

struct pem {
    STACK_OF(X509_INFO) * blocks;
    X509 *cert;    /* the first certificate; NULL if the file has no certificate, or a damaged block */
    EVP_PKEY *key; /* NULL if the file has no private key, or only an encrypted one */
};

static void pem_deinit(struct pem *pem)
{
    sk_X509_INFO_pop_free(pem->blocks, X509_INFO_free);
    EVP_PKEY_free(pem->key);
}

/* Reads the private key in @path, or else its certificates. */
static struct pem pem_read(const char *path, bool is_key)
{
    char *text = OPENSSL_malloc(PEM_SIZE_MAX);
    struct pem pem = {};
    size_t length = 0;
    bool is_read = text && !fsio_lacks_writer(path) && fsio_read(path, text, PEM_SIZE_MAX, &length) == 0;
    BIO *bio = is_read ? BIO_new_mem_buf(text, (int)length) : NULL;

    if (bio && is_key)
        pem.key = PEM_read_bio_PrivateKey(bio, NULL, NULL, (void *)"");
    else if (bio)
        pem.blocks = PEM_X509_INFO_read_bio(bio, NULL, NULL, (void *)"");
    for (int i = 0; !pem.cert && i < sk_X509_INFO_num(pem.blocks); i++)
        pem.cert = sk_X509_INFO_value(pem.blocks, i)->x509;
    BIO_free(bio);
    ERR_clear_error();
    OPENSSL_clear_free(text, length);
    return pem;
}

/* ------------------------------------------------------------------ the options' files */

static void check_secret(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    char secret[ENDPOINT_PASSWORD_MAX + 1];
    const char *path = config_field(r->base, o);
    const char *warning;
    int result = endpoint_password_read_and_check(path, secret, &warning);

    explicit_bzero(secret, sizeof secret);
    if (result != ENDPOINT_OK)
        config_error(r, given, o->name, "%s %s", path, endpoint_result_text(result));
    else if (warning)
        config_warn(r, given, o->name, "%s %s", path, warning);
}

static void check_pem_format(struct config_reader *r, const struct option_row *o,
                             const config_setting_t *given)
{
    const char *path = config_field(r->base, o);
    bool is_key = strstr(o->name, "key") != NULL;
    _cleanup_(pem_deinit) struct pem pem = pem_read(path, is_key);

    if (!pem.cert && !pem.key)
        config_error_nonfatal(r, given, o->name, "%s is not PEM, or %s", path,
                              is_key ? "has no private key without a pass phrase"
                                     : "has a damaged certificate or none");
}

/* The libraries' errors name neither the file nor the cause. */
static void check_pem(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    const char *path = config_field(r->base, o);

    if ((o->flags & OPTION_LATE_FILE) && access(path, F_OK) < 0 && errno == ENOENT)
        config_warn(r, given, o->name, "there is no %s on this host: the controller is unhealthy without it",
                    path);
    else if (access(path, R_OK) < 0)
        config_error(r, given, o->name, "%s cannot be read: %s", path, strerror(errno));
    else if (!r->is_for_command) /* that would take a tenth of its time */
        check_pem_format(r, o, given);
}

static void check_hook(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    char reason[400];
    int result = r->verify_hook(config_field(r->base, o), reason, sizeof reason);

    if (result == HOOK_VERDICT_HAS_BACKUP)
        config_error_nonfatal(r, given, o->name, "%s", reason);
    else if (result == HOOK_VERDICT_SUSPICIOUS)
        config_warn(r, given, o->name, "%s", reason);
    else if (result == HOOK_VERDICT_NO_PROGRAM && strcmp(o->name, "notify") == 0) /* nothing waits for it */
        config_error_nonfatal(r, given, o->name, "hook refused: %s", reason);
    else if (result != 0)
        config_error(r, given, o->name, "hook refused: %s", reason);
}

void config_check_option_file(struct config_reader *r, const struct option_row *o,
                              const config_setting_t *given)
{
    const unsigned files = OPTION_HOOK | OPTION_PEM | OPTION_SECRET;
    const char *path = config_field(r->base, o);

    /* Also without verify_hook: the libraries of a verb would hang. */
    if ((o->flags & OPTION_PEM) && fsio_lacks_writer(path)) {
        config_error(r, given, o->name, "%s is a FIFO without a writer", path);
        return;
    }
    /* A path that was already refused is empty. */
    if (!(o->flags & files) || !r->verify_hook || path[0] == '\0')
        return;
    if (o->flags & OPTION_HOOK)
        check_hook(r, o, given);
    if (o->flags & OPTION_PEM)
        check_pem(r, o, given);
    if (o->flags & OPTION_SECRET)
        check_secret(r, o, given);
}

/* A missing file is only a warning: it may be created later, or exist only on other hosts. */
static void check_compared_file(struct config_reader *r, const config_setting_t *given, const char *path)
{
    glob_t found = {};
    bool exists =
        access(path, F_OK) == 0 || (drift_is_glob(path) && glob(path, GLOB_NOSORT, NULL, &found) == 0);

    globfree(&found);
    if (exists)
        return;
    if (path[strlen(path) - 1] == ' ')
        config_error_nonfatal(r, given, "files", "\"%s\" ends with a space: there is no such file", path);
    else
        config_warn(r, given, "files", "%s \"%s\" on this host",
                    drift_is_glob(path) ? "nothing matches" : "there is no", path);
}

void config_check_drift_paths(struct config_reader *r)
{
    for (size_t i = 0; r->verify_hook && i < r->config->drift_paths.count; i++)
        check_compared_file(r, config_find_setting(r, "files"), r->config->drift_paths.text[i]);
}

/*
 * Finds several endpoints in one string, like "unix:/a.sock, db2:3306". The parser takes that for one socket,
 * because a path may contain almost any character.
 */
void config_check_sockets(struct config_reader *r)
{
    const struct config *c = r->config;
    struct endpoint endpoint;

    for (size_t i = 0; i < c->endpoint_count && r->verify_hook; i++)
        if (endpoint_parse(c->endpoints[i], &endpoint) == ENDPOINT_OK && strpbrk(endpoint.socket, ",; ") &&
            access(endpoint.socket, F_OK) < 0)
            config_error_nonfatal(
                r, config_find_setting(r, "endpoints"), "endpoints",
                "\"%s\" seems to be more than one: put each in its own quotes, with commas between them",
                c->endpoints[i]);
}

/* A valid certificate and a valid key may not match, for example if only one was renewed. */
void config_check_key_pair(struct config_reader *r, const char *name, const char *cert, const char *key)
{
    if (!r->verify_hook || !cert[0] || !key[0])
        return;
    _cleanup_(pem_deinit) struct pem first = pem_read(cert, false), second = pem_read(key, true);

    if (first.cert && second.key && X509_check_private_key(first.cert, second.key) != 1)
        config_error_nonfatal(r, config_find_setting(r, name), name, "%s is not the key of %s", key, cert);
    ERR_clear_error();
}
