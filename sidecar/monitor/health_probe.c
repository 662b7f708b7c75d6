#include "monitor/health_probe.h"

#include <stdio.h>
#include <string.h>

#include "util/cleanup.h"

enum health_probe_result health_probe_run(const struct http_client_request *request, const char *text,
                                          char *ret_error, size_t size)
{
    _cleanup_(http_client_response_deinit) struct http_client_response response = {0};
    int r = http_client_send(request, &response);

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
