#pragma once
/*
 * One HTTP request at a time, through libcurl. It blocks, so never call it from the loop: even loading a CA
 * bundle takes many milliseconds.
 *
 * Only http and https; TLS is always verified, by a CA or by a pinned key. It follows no redirect and ignores
 * proxies in the environment, so it contacts only the configured URL. The timeout covers everything,
 * including name resolution.
 *
 * Use one thread for each host: while a lookup hangs, that thread's later requests wait for it.
 */
#include <stddef.h>
#include <stdint.h>

#define HTTP_CLIENT_ERROR_MAX 200
#define HTTP_CLIENT_BODY_MAX  65536 /* of a response; the rest is not read */

enum http_client_result {
    HTTP_CLIENT_OK = 0,
    HTTP_CLIENT_FAILED,    /* no answer: not reached, out of time, not trusted ... */
    HTTP_CLIENT_CANCELLED, /* is_cancelled returned true */
};

struct http_client_request {
    const char *url;
    const char *post_body;                /* a JSON body; NULL: this is a GET */
    const char *const *headers;           /* "Name: value" each, then NULL; NULL: none */
    const char *ca_file;                  /* the only trusted CA; NULL or "": the system's CAs */
    const char *pinned_key;               /* "sha256//BASE64": trust only this key, with any name; or NULL */
    uint64_t timeout_ns;                  /* for the whole request */
    bool (*is_cancelled)(void *userdata); /* called about twenty times a second; NULL: never */
    void *userdata;
};

struct http_client_response {
    int status;                            /* 0: no response */
    char error[HTTP_CLIENT_ERROR_MAX + 1]; /* why there is no response; printable ASCII */
    char *body;                            /* http_client_response_deinit() frees it; NULL: none */
    size_t length;                         /* of body, without the final NUL; body may contain other NULs */
};

/* Once, before there are threads. 0 or negative errno. */
int http_client_init(void);

/* Returns enum http_client_result or -errno. Always call http_client_response_deinit() on @ret. */
int http_client_send(const struct http_client_request *request, struct http_client_response *ret);
void http_client_response_deinit(struct http_client_response *answer);

/* Returns 0 for an http or https URL with a host and no user or password. Otherwise 1, with a reason. */
int http_client_url_check(const char *url, char *ret_reason, size_t size);
