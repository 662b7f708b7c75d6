/* Checks the files that a configuration names, as they are on this host. */
#include <errno.h>
#include <glob.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "config/reader.h"
#include "controller/hook/hook.h"
#include "util/compat.h"
#include "util/format.h"
#include "util/macro.h"

/* ------------------------------------------------------------------ certificates and keys */

/*
 * Checks that certificates and keys are PEM. The libraries read only PEM, and their errors name neither the
 * file nor the cause.
 */

#define BOM            "\xef\xbb\xbf"
#define BEGIN_PREFIX   "-----BEGIN "
#define SCAN_MAX_BYTES (4L << 20) /* bytes; a bundle of all public authorities has 0.2 MB */

/* NOLINTNEXTLINE(readability-non-const-parameter): OpenSSL defines the signature */
static int refuse_pass_phrase(char *buf, int size, int rwflag, void *userdata)
{
    (void)buf, (void)size, (void)rwflag;
    *(bool *)userdata = true;
    return -1;
}

/* These read the first certificate, or the key. @ret_encrypted: the key needs a pass phrase. */
static X509 *read_cert(BIO *file)
{
    BIO_reset(file);
    return PEM_read_bio_X509(file, NULL, NULL, NULL);
}

static EVP_PKEY *read_key(BIO *file, bool *ret_encrypted)
{
    BIO_reset(file);
    return PEM_read_bio_PrivateKey(file, NULL, refuse_pass_phrase, ret_encrypted);
}

/* Does not take ownership of @file. */
static bool is_der_cert(BIO *file)
{
    BIO_reset(file);
    X509 *cert = d2i_X509_bio(file, NULL);

    X509_free(cert);
    return cert != NULL;
}

static bool is_der_key(BIO *file)
{
    BIO_reset(file);
    EVP_PKEY *key = d2i_PrivateKey_bio(file, NULL);

    EVP_PKEY_free(key);
    return key != NULL;
}

static bool is_pkcs12(BIO *file)
{
    BIO_reset(file);
    PKCS12 *store = d2i_PKCS12_bio(file, NULL);

    PKCS12_free(store);
    return store != NULL;
}

static bool is_utf16(BIO *file)
{
    unsigned char begin[2] = {0};

    BIO_reset(file);
    return BIO_read(file, begin, 2) == 2 &&
           (memcmp(begin, "\xff\xfe", 2) == 0 || memcmp(begin, "\xfe\xff", 2) == 0);
}

/* Is the block at offset @at complete? Checks only the length of a certificate: parsing a bundle is slow. */
static bool block_is_complete(BIO *file, long at)
{
    char *name = NULL, *header = NULL;
    unsigned char *data = NULL;
    long length = 0, der_length, saved_offset = BIO_tell(file);
    int tag, class;
    bool complete = BIO_seek(file, at) >= 0 && PEM_read_bio(file, &name, &header, &data, &length) == 1;
    const unsigned char *der = data;

    if (complete && strcmp(name, PEM_STRING_X509) == 0)
        complete = ASN1_get_object(&der, &der_length, &tag, &class, length) == V_ASN1_CONSTRUCTED;
    OPENSSL_free(name);
    OPENSSL_free(header);
    OPENSSL_clear_free(data, (size_t)length);
    return BIO_seek(file, saved_offset) >= 0 && complete;
}

/* OpenSSL skips a byte-order mark only where it begins to read: at the top, and right behind a block. */
static bool begins_block(const char *line, bool may_have_bom)
{
    const char *begin = line + (may_have_bom && starts_with(line, BOM) ? strlen(BOM) : 0);
    const char *end = starts_with(begin, BEGIN_PREFIX) ? strstr(begin + strlen(BEGIN_PREFIX), "-----") : NULL;

    return end && end[strspn(end, "- \t\r\n")] == '\0';
}

/*
 * Finds a damaged PEM block, and its line. The libraries would silently skip it, or refuse the whole file.
 * NULL: no damage.
 */
static const char *find_damage(BIO *file, unsigned *ret_line)
{
    char line[1024];
    const char *problem = NULL;
    bool may_have_bom = true;

    BIO_reset(file);
    *ret_line = 1;
    for (long at = 0; at < SCAN_MAX_BYTES && BIO_gets(file, line, sizeof line) > 0; at = BIO_tell(file)) {
        if (line[0] != '#' && strstr(line, BEGIN_PREFIX))
            problem = !COMPAT_PEM_SKIPS_BOM && strstr(line, BOM)
                          ? "this OpenSSL cannot read a byte-order mark: save the file without one"
                      : !begins_block(line, may_have_bom)
                          ? "-----BEGIN ...----- must stand alone on its line, with nothing before it"
                      : !block_is_complete(file, at)
                          ? "the block is incomplete, or its -----END ...----- is not alone on its line"
                          : NULL;
        if (problem)
            break;
        may_have_bom = starts_with(line, "-----END ");
        *ret_line += strchr(line, '\n') != NULL;
    }
    explicit_bzero(line, sizeof line);
    return problem;
}

static bool has_cert(BIO *file)
{
    X509 *cert = read_cert(file);

    X509_free(cert);
    return cert != NULL;
}

static bool has_key(BIO *file, bool *ret_encrypted)
{
    EVP_PKEY *key = read_key(file, ret_encrypted);

    EVP_PKEY_free(key);
    return key != NULL;
}

/*
 * Says why @file holds no usable certificate or @key, as a format with "%s" for the path. NULL: it is fine.
 */
static const char *content_problem(BIO *file, bool key)
{
    bool encrypted = false;

    if (is_utf16(file))
        return "is UTF-16: save it as UTF-8";
    if (key ? has_key(file, &encrypted) : has_cert(file))
        return NULL;
    if (encrypted)
        return "is encrypted, and the sidecar cannot ask for its pass phrase: openssl pkey -in %s -out NEW "
               "writes it without one";
    if (is_pkcs12(file))
        return key ? "is PKCS #12, not PEM: openssl pkcs12 -in %s -nocerts -nodes -out NEW converts it"
                   : "is PKCS #12, not PEM: openssl pkcs12 -in %s -nokeys -out NEW converts it";
    if (is_der_cert(file))
        return key ? "contains a certificate, and no key"
                   : "is DER, not PEM: openssl x509 -inform DER -in %s -out NEW converts it";
    if (is_der_key(file))
        return key ? "is DER, not PEM: openssl pkey -inform DER -in %s -out NEW converts it"
                   : "contains a key, and no certificate";
    if (key ? has_cert(file) : has_key(file, &encrypted) || encrypted)
        return key ? "contains a certificate, and no key" : "contains a key, and no certificate";
    return key ? "contains no private key as PEM (-----BEGIN PRIVATE KEY-----)"
               : "contains no certificate as PEM (-----BEGIN CERTIFICATE-----)";
}

/*
 * Does @path contain a certificate or, with @key, a private key without a pass phrase? Returns 0, or 1 with a
 * reason that says what the file contains and how to fix it.
 */
static int pem_check(const char *path, bool key, char *reason, size_t size)
{
    BIO *file = BIO_new_file(path, "rb");
    const char *problem = file ? content_problem(file, key) : NULL;
    unsigned line = 0;
    const char *damage = file ? find_damage(file, &line) : NULL;

    if (!file)
        snprintf(reason, size, "cannot be read: %s", strerror(errno));
    else if (damage)
        snprintf(reason, size, "is damaged at line %u: %s", line, damage);
    else if (problem)
        snprintf(reason, size, problem, SHELL_PATH(path));
    BIO_free(file);
    ERR_clear_error();
    return !file || damage || problem;
}

/* Does @key belong to @cert? Also true if a file cannot be read: pem_check() reports that. */
static bool pem_key_matches(const char *cert_path, const char *key_path)
{
    BIO *cert_file = BIO_new_file(cert_path, "rb"), *key_file = BIO_new_file(key_path, "rb");
    bool encrypted;
    X509 *cert = cert_file ? read_cert(cert_file) : NULL;
    EVP_PKEY *key = key_file ? read_key(key_file, &encrypted) : NULL;
    bool matches = !cert || !key || X509_check_private_key(cert, key) == 1;

    X509_free(cert);
    EVP_PKEY_free(key);
    BIO_free(cert_file);
    BIO_free(key_file);
    ERR_clear_error();
    return matches;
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

/* Checks the format here, because the libraries' errors name neither the file nor the cause. */
static void check_pem(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    const char *path = config_field(r->base, o);
    char reason[400];

    if ((o->flags & OPTION_LATE_FILE) && access(path, F_OK) < 0 && errno == ENOENT)
        config_warn(r, given, o->name, "there is no %s on this host: the controller is unhealthy without it",
                    path);
    else if (access(path, R_OK) < 0)
        config_error(r, given, o->name, "%s cannot be read: %s", path, strerror(errno));
    else if (pem_check(path, strstr(o->name, "key") != NULL, reason, sizeof reason) != 0)
        config_error_nonfatal(r, given, o->name, "%s %s", path, reason);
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
    glob_t found = {0};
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
    if (r->verify_hook && cert[0] && key[0] && !pem_key_matches(cert, key))
        config_error_nonfatal(r, config_find_setting(r, name), name, "%s is not the key of %s", key, cert);
}
