#include "monitor/health_probe.h"

#include <stdio.h>
#include <string.h>

#include "http/client.h"

static bool body_contains(const struct http_client_response *response, const char *text)
{
    return !text || text[0] == '\0' ||
           (response->body && memmem(response->body, response->length, text, strlen(text)) != NULL);
}

static enum health_probe_result check_response(const struct health_probe *p,
                                               const struct http_client_response *response, char *ret_error,
                                               size_t size)
{
    if (response->status < 200 || response->status > 299)
        snprintf(ret_error, size, "it answered %d", response->status);
    else if (!body_contains(response, p->text))
        snprintf(ret_error, size, "it answered %d, without the expected text", response->status);
    else
        return HEALTH_PROBE_PASSED;
    return HEALTH_PROBE_FAILED;
}

enum health_probe_result health_probe_run(const struct health_probe *p, char *ret_error, size_t size)
{
    const struct http_client_request request = {.url = p->url,
                                                .ca_file = p->ca_file,
                                                .timeout_ns = p->timeout_ns,
                                                .is_cancelled = p->is_cancelled,
                                                .userdata = p->userdata};
    enum health_probe_result result = HEALTH_PROBE_FAILED;
    struct http_client_response response;
    int r = http_client_send(&request, &response);

    ret_error[0] = '\0';
    if (r == HTTP_CLIENT_OK)
        result = check_response(p, &response, ret_error, size);
    else if (r == HTTP_CLIENT_CANCELLED)
        result = HEALTH_PROBE_CANCELLED;
    else
        snprintf(ret_error, size, "%s", r < 0 ? strerror(-r) : response.error);
    http_client_response_deinit(&response);
    return result;
}
