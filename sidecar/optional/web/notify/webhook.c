#include "optional/web/notify/webhook.h"

#include <errno.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "optional/web/http/client.h"
#include "util/format.h"
#include "util/strbuf.h"

#define BODY_VERSION 1

char *webhook_format_body(const struct webhook *w, const struct notice *n)
{
    char at[FORMAT_TIME_SIZE + 1];

    format_utc_ms(n->at_ms, 'T', at);
    strbuf_append_or_cut(at, sizeof at, "Z");
    json_t *body = json_pack("{s:i, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:b, s:I, s:s}", "version",
                             BODY_VERSION, "lease", w->lease, "member", w->member, "event", n->what, "from",
                             n->from, "role", n->role, "reason", n->reason, "epoch", (json_int_t)n->epoch,
                             "alarm", n->alarm, "number", (json_int_t)n->number, "at", at);

    json_object_set_new(body, "text", json_string(n->text));
    if (n->change.is_given)
        json_object_update_new(
            body, json_pack("{s:s?, s:s, s:o}", "from_member", n->change.from[0] ? n->change.from : NULL,
                            "to_member", w->member, "downtime_ms",
                            n->change.has_downtime ? json_integer((json_int_t)n->change.downtime_ms)
                                                   : json_null()));
    char *text = body ? json_dumps(body, JSON_COMPACT | JSON_ENSURE_ASCII) : NULL;

    json_decref(body);
    return text;
}

int webhook_sign(const char *secret, const char *body, char ret_signature[WEBHOOK_SIGNATURE_MAX + 1])
{
    unsigned char mac[EVP_MAX_MD_SIZE];
    unsigned length = 0;

    if (!HMAC(EVP_sha256(), secret, (int)strlen(secret), (const unsigned char *)body, strlen(body), mac,
              &length))
        return -EIO;
    strcpy(ret_signature, "sha256=");
    format_hex(mac, length, ret_signature + strlen(ret_signature));
    return 0;
}

static enum delivery_result classify_status(int status, char *ret_error)
{
    if (status >= 200 && status < 300)
        return DELIVERY_DONE;
    snprintf(ret_error, WEBHOOK_ERROR_MAX + 1, "it answered %d%s", status,
             status >= 300 && status < 400 ? ", and redirects are not followed" : "");
    return status >= 500 || status == 429 || status == 408 ? DELIVERY_RETRY : DELIVERY_REFUSED;
}

static enum delivery_result post_json(const struct webhook *w, const char *const *headers, const char *body,
                                      char *ret_error)
{
    struct http_client_request request = {.url = w->url,
                                          .post_body = body,
                                          .headers = headers,
                                          .ca_file = w->ca_file,
                                          .timeout_ns = w->timeout_ns,
                                          .is_cancelled = w->is_cancelled,
                                          .userdata = w->userdata};
    enum delivery_result result = DELIVERY_RETRY;
    struct http_client_response response;
    int r = http_client_send(&request, &response);

    if (r == HTTP_CLIENT_OK)
        result = classify_status(response.status, ret_error);
    else if (r == HTTP_CLIENT_CANCELLED)
        snprintf(ret_error, WEBHOOK_ERROR_MAX + 1, "the sidecar ended meanwhile");
    else
        snprintf(ret_error, WEBHOOK_ERROR_MAX + 1, "%s", r < 0 ? strerror(-r) : response.error);
    http_client_response_deinit(&response);
    return result;
}

enum delivery_result webhook_deliver(const struct webhook *w, const char *secret, const struct notice *notice,
                                     char *ret_error)
{
    char signature[sizeof "X-Galera-Lease-Signature: " + WEBHOOK_SIGNATURE_MAX] =
        "X-Galera-Lease-Signature: ";
    /* The empty "Expect:" stops libcurl from waiting a second before it sends a long body. */
    const char *headers[] = {"Content-Type: application/json", "Expect:", NULL, NULL};
    char *body = webhook_format_body(w, notice);
    enum delivery_result result;

    ret_error[0] = '\0';
    if (body && secret && webhook_sign(secret, body, signature + strlen(signature)) == 0)
        headers[2] = signature;
    if (!body || (secret && !headers[2])) {
        snprintf(ret_error, WEBHOOK_ERROR_MAX + 1, "the notice cannot be %s",
                 body ? "signed" : "written as JSON");
        result = DELIVERY_REFUSED;
    } else {
        result = post_json(w, headers, body, ret_error);
    }
    free(body);
    return result;
}
