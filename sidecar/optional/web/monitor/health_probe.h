#pragma once
/*
 * Requests the controller's health URL once. Healthy means a status of 200 to 299 and, if configured, a given
 * text in the first 64 KB of the body. Anything else is unhealthy, including a timeout.
 *
 * Thread: any that may block.
 */
#include "optional/web/http/client.h"

enum health_probe_result { HEALTH_PROBE_PASSED, HEALTH_PROBE_FAILED, HEALTH_PROBE_CANCELLED };

/*
 * @pin_file: a certificate whose public key the server must have, or "". Each probe reads it again.
 * @text: "" if any body will do. @ret_error: "" unless the probe has failed.
 */
enum health_probe_result health_probe_run(struct http_client_request request, const char *pin_file,
                                          const char *text, char *ret_error, size_t size);
