#include "optional/web/monitor/health_probe.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

#include "util/cleanup.h"
#include "util/fsio.h"

#define PIN_PREFIX "sha256//"
#define PIN_SIZE   (sizeof PIN_PREFIX + 44) /* a SHA-256 digest in base64 */

/* Makes curl's pin from the first certificate in @path. Returns NULL, or the reason why it cannot. */
static const char *read_pin(const char *path, char ret_pin[PIN_SIZE])
{
    _cleanup_(fclosep) FILE *file = fsio_fopen(path);
    unsigned char *der = NULL, digest[SHA256_DIGEST_LENGTH];

    if (!file)
        return fsio_strerror(errno);
    X509 *certificate = PEM_read_X509(file, NULL, NULL, (void *)"");
    int length = certificate ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der) : 0;
    bool found = length > 0 && SHA256(der, (size_t)length, digest);

    OPENSSL_free(der);
    X509_free(certificate);
    ERR_clear_error();
    if (!found)
        return "it contains no certificate as PEM";
    EVP_EncodeBlock((unsigned char *)stpcpy(ret_pin, PIN_PREFIX), digest, sizeof digest);
    return NULL;
}

enum health_probe_result health_probe_run(struct http_client_request request, const char *pin_file,
                                          const char *text, char *ret_error, size_t size)
{
    _cleanup_(http_client_response_deinit) struct http_client_response response = {};
    char pin[PIN_SIZE];
    const char *problem = pin_file[0] ? read_pin(pin_file, pin) : NULL;

    if (problem) {
        snprintf(ret_error, size, "cannot read health_pin: %s", problem);
        return HEALTH_PROBE_FAILED;
    }
    request.pinned_key = pin_file[0] ? pin : NULL;
    int r = http_client_send(&request, &response);

    ret_error[0] = '\0';
    if (r == HTTP_CLIENT_CANCELLED)
        return HEALTH_PROBE_CANCELLED;
    if (r != HTTP_CLIENT_OK)
        snprintf(ret_error, size, "%s", r < 0 ? strerror(-r) : response.error);
    else if (response.status < 200 || response.status > 299)
        snprintf(ret_error, size, "it answered %d", response.status);
    else if (text[0] && !(response.body && memmem(response.body, response.length, text, strlen(text))))
        snprintf(ret_error, size, "it answered %d, without the expected text", response.status);
    else
        return HEALTH_PROBE_PASSED;
    return HEALTH_PROBE_FAILED;
}
