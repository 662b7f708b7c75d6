#include "optional/web/http/client.h"

#define CURL_DISABLE_TYPECHECK /* its macros take the names of two functions */
#include <curl/curl.h>
#undef curl_easy_getinfo
#undef curl_easy_setopt
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "util/build_version.h"
#include "util/clocks.h"
#include "util/compat.h"
#include "util/library.h"

#define CANCEL_POLL_MS 50 /* is_cancelled is called this often */

// clang-format off
#define FUNCTIONS(X) \
    X(curl_easy_cleanup) X(curl_easy_getinfo) X(curl_easy_init) X(curl_easy_setopt) \
    X(curl_easy_strerror) X(curl_free) X(curl_global_init) X(curl_multi_add_handle) \
    X(curl_multi_cleanup) X(curl_multi_info_read) X(curl_multi_init) X(curl_multi_perform) \
    X(curl_multi_poll) X(curl_multi_remove_handle) X(curl_slist_append) X(curl_slist_free_all) \
    X(curl_url) X(curl_url_cleanup) X(curl_url_get) X(curl_url_set)
// clang-format on
LIBRARY_DEFINE(libcurl, "libcurl.so.4", FUNCTIONS);

struct transfer {
    CURL *easy;
    CURLM *multi;
    struct curl_slist *headers;
    char error[CURL_ERROR_SIZE];
    bool resolved; /* curl has the address of the host */
    bool done;     /* curl has ended the transfer */
};

/*
 * A DNS lookup cannot be cancelled, and curl waits for it when the transfer is freed. So another thread frees
 * such a transfer. The caller's next request waits for that thread, or lookups would pile up.
 */
static thread_local struct {
    bool running;
    pthread_t id;
} cleanup_thread;

int http_client_init(void)
{
    if (libcurl_load())
        return -ELIBACC;
    return libcurl.curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK ? 0 : -ENOMEM;
}

void http_client_response_deinit(struct http_client_response *response)
{
    free(response->body);
    response->body = NULL;
}

/* Sanitises remote text, because it goes to logs and terminals. */
static void sanitise(char *text)
{
    for (; *text; text++)
        if (*text < ' ' || *text > '~' || *text == '"')
            *text = '?';
}

static size_t on_body(char *data, size_t item_size, size_t count, void *userdata)
{
    struct http_client_response *response = userdata;
    size_t size = item_size * count, room = HTTP_CLIENT_BODY_MAX - response->length;
    size_t take = size < room ? size : room;
    char *bigger = realloc(response->body, response->length + take + 1);

    if (!bigger)
        return 0;
    response->body = bigger;
    memcpy(bigger + response->length, data, take);
    response->length += take;
    bigger[response->length] = '\0';
    return take; /* a short count ends the transfer */
}

static int on_socket(void *userdata, curl_socket_t fd, curlsocktype purpose)
{
    (void)fd;
    (void)purpose;
    ((struct transfer *)userdata)->resolved = true;
    return CURL_SOCKOPT_OK;
}

#define SET(option, value) (r = r == CURLE_OK ? libcurl.curl_easy_setopt(t->easy, option, value) : r)

static CURLcode set_trust(struct transfer *t, const struct http_client_request *q)
{
    CURLcode r = CURLE_OK;

    SET(CURLOPT_SSL_VERIFYPEER, q->pinned_key ? 0L : 1L);
    SET(CURLOPT_SSL_VERIFYHOST, q->pinned_key ? 0L : 2L);
    if (q->pinned_key) {
        SET(CURLOPT_PINNEDPUBLICKEY, q->pinned_key);
        SET(CURLOPT_CAINFO, NULL); /* otherwise each request would load the system's CAs */
    } else if (q->ca_file && q->ca_file[0]) {
        SET(CURLOPT_CAINFO, q->ca_file);
        SET(CURLOPT_CAPATH, NULL); /* otherwise the system's CAs would be trusted too */
    }
    return r;
}

/* Sets the options for the request, its target and TLS verification. */
static CURLcode set_options(struct transfer *t, const struct http_client_request *q,
                            struct http_client_response *response)
{
    CURLcode r = set_trust(t, q);
    char agent[128];

    snprintf(agent, sizeof agent, "galera-lease/%s", build_version);
    SET(CURLOPT_ERRORBUFFER, t->error);
    SET(CURLOPT_URL, q->url);
    SET(COMPAT_CURL_PROTOCOLS, COMPAT_CURL_HTTP_HTTPS);
    SET(CURLOPT_FOLLOWLOCATION, 0L);
    SET(CURLOPT_PROXY, "");
    SET(CURLOPT_NETRC, (long)CURL_NETRC_IGNORED);
    SET(CURLOPT_NOSIGNAL, 1L);
    /*
     * Curl divides this time among the host's addresses. It must not run out before q->timeout_ns, because
     * curl would then wait for a lookup that hangs.
     */
    SET(CURLOPT_CONNECTTIMEOUT_MS, (long)(q->timeout_ns / NS_PER_MS * 3 / 2));
    SET(CURLOPT_SOCKOPTFUNCTION, on_socket);
    SET(CURLOPT_SOCKOPTDATA, t);
    SET(CURLOPT_USERAGENT, agent);
    SET(CURLOPT_HTTPHEADER, t->headers);
    SET(CURLOPT_WRITEFUNCTION, on_body);
    SET(CURLOPT_WRITEDATA, response);
    if (q->post_body) {
        SET(CURLOPT_POSTFIELDSIZE, (long)strlen(q->post_body));
        SET(CURLOPT_POSTFIELDS, q->post_body);
    }
    return r;
}

#undef SET

/* One round of work or of waiting, at most @wait_ms. False: curl has failed. */
static bool transfer_iterate(struct transfer *t, int wait_ms)
{
    int running = 1;

    cleanup_thread.running = cleanup_thread.running && pthread_tryjoin_np(cleanup_thread.id, NULL) != 0;
    if (cleanup_thread.running) {
        poll(NULL, 0, wait_ms);
        return true;
    }
    if (libcurl.curl_multi_perform(t->multi, &running) != CURLM_OK)
        return false;
    t->done = running == 0;
    return t->done || libcurl.curl_multi_poll(t->multi, NULL, 0, wait_ms, NULL) == CURLM_OK;
}

/* Runs until the transfer ends, the time is over, or the caller cancels it. */
static int run_until_done(struct transfer *t, const struct http_client_request *q, CURLcode *ret_code)
{
    uint64_t end_ns = clocks_boot_ns() + q->timeout_ns;
    int left;

    while (!t->done) {
        uint64_t now_ns = clocks_boot_ns(), left_ms = (end_ns - now_ns) / NS_PER_MS + 1;

        if (q->is_cancelled && q->is_cancelled(q->userdata))
            return HTTP_CLIENT_CANCELLED;
        if (now_ns >= end_ns) {
            snprintf(t->error, sizeof t->error, "%s timed out after %llu milliseconds",
                     t->resolved ? "Operation" : "Resolving",
                     (unsigned long long)(q->timeout_ns / NS_PER_MS));
            return HTTP_CLIENT_FAILED;
        }
        if (!transfer_iterate(t, left_ms < CANCEL_POLL_MS ? (int)left_ms : CANCEL_POLL_MS))
            return -EIO;
    }
    const CURLMsg *message = libcurl.curl_multi_info_read(t->multi, &left);

    if (!message || message->msg != CURLMSG_DONE)
        return -EIO;
    *ret_code = message->data.result;
    return HTTP_CLIENT_OK;
}

static int transfer_run(struct transfer *t, const struct http_client_request *q,
                        struct http_client_response *ret)
{
    CURLcode code = set_options(t, q, ret);
    long status = 0;

    if (code != CURLE_OK)
        return -EINVAL;
    if (libcurl.curl_multi_add_handle(t->multi, t->easy) != CURLM_OK)
        return -ENOMEM;
    int r = run_until_done(t, q, &code);

    if (r == HTTP_CLIENT_OK) {
        libcurl.curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
        /* A response still counts if its body is longer than our limit. */
        if (code == CURLE_OK || (code == CURLE_WRITE_ERROR && ret->length == HTTP_CLIENT_BODY_MAX))
            ret->status = (int)status;
        else
            r = HTTP_CLIENT_FAILED;
    }
    if (r != HTTP_CLIENT_OK) {
        snprintf(ret->error, sizeof ret->error, "%s",
                 t->error[0] ? t->error : libcurl.curl_easy_strerror(code));
        sanitise(ret->error);
    }
    return r;
}

static void *transfer_free(void *userdata)
{
    struct transfer *t = userdata;

    if (t->multi && t->easy)
        libcurl.curl_multi_remove_handle(t->multi, t->easy);
    libcurl.curl_easy_cleanup(t->easy);
    libcurl.curl_multi_cleanup(t->multi);
    libcurl.curl_slist_free_all(t->headers);
    free(t);
    return NULL;
}

static void transfer_free_without_blocking(struct transfer *t)
{
    /*
     * Free in a thread if a DNS lookup may still hang. If the previous cleanup thread still runs, this
     * transfer has never begun, so freeing it here cannot block.
     */
    if (!t->done && !t->resolved && !cleanup_thread.running &&
        pthread_create(&cleanup_thread.id, NULL, transfer_free, t) == 0)
        cleanup_thread.running = true;
    else
        transfer_free(t);
}

static struct curl_slist *build_header_list(const struct http_client_request *q)
{
    struct curl_slist *list = NULL, *longer;

    for (size_t i = 0; q->headers && q->headers[i]; i++) {
        longer = libcurl.curl_slist_append(list, q->headers[i]);
        if (!longer) {
            libcurl.curl_slist_free_all(list);
            return NULL;
        }
        list = longer;
    }
    return list;
}

int http_client_send(const struct http_client_request *q, struct http_client_response *ret)
{
    *ret = (struct http_client_response){};
    if (libcurl_load())
        return -ELIBACC;
    struct transfer *t = calloc(1, sizeof *t);
    int r = -ENOMEM;

    if (!t)
        return r;
    *t = (struct transfer){.easy = libcurl.curl_easy_init(),
                           .multi = libcurl.curl_multi_init(),
                           .headers = build_header_list(q)};
    if (t->easy && t->multi && (t->headers || !q->headers || !q->headers[0]))
        r = transfer_run(t, q, ret);
    transfer_free_without_blocking(t);
    return r;
}

/* ---------------------------------------------------------------- addresses */

static bool has_part(CURLU *u, CURLUPart part)
{
    char *text = NULL;
    bool has = libcurl.curl_url_get(u, part, &text, 0) == CURLUE_OK && text && text[0];

    libcurl.curl_free(text);
    return has;
}

static bool is_http_or_https(CURLU *u)
{
    char *scheme = NULL;
    bool ok = libcurl.curl_url_get(u, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK &&
              (strcasecmp(scheme, "http") == 0 || strcasecmp(scheme, "https") == 0);

    libcurl.curl_free(scheme);
    return ok;
}

int http_client_url_check(const char *url, char *ret_reason, size_t size)
{
    if (libcurl_load()) {
        snprintf(ret_reason, size, "needs libcurl: %s", libcurl_load());
        return 1;
    }
    CURLU *u = libcurl.curl_url();
    const char *reason = NULL;

    if (!u)
        reason = "cannot be checked: out of memory";
    else if (libcurl.curl_url_set(u, CURLUPART_URL, url, CURLU_NON_SUPPORT_SCHEME) != CURLUE_OK ||
             !has_part(u, CURLUPART_HOST))
        reason = "is not an address: write http://host/path or https://host/path";
    else if (!is_http_or_https(u))
        reason = "is neither http nor https";
    else if (has_part(u, CURLUPART_USER) || has_part(u, CURLUPART_PASSWORD))
        reason = "contains a user name or password, which would be shown with the URL";
    libcurl.curl_url_cleanup(u);
    if (!reason)
        return 0;
    snprintf(ret_reason, size, "%s", reason);
    return 1;
}
