#pragma once
/*
 * Requests the controller's health URL once. Healthy means a status of 200 to 299 and, if configured, a given
 * text in the first 64 KB of the body. Anything else is unhealthy, including a timeout.
 *
 * Thread: any that may block.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct health_probe {
    const char *url, *ca_file; /* see http/client.h */
    const char *text;          /* "" or NULL: any body will do */
    uint64_t timeout_ns;
    bool (*is_cancelled)(void *userdata);
    void *userdata;
};

enum health_probe_result { HEALTH_PROBE_PASSED, HEALTH_PROBE_FAILED, HEALTH_PROBE_CANCELLED };

/* @ret_error: the error message; "" when healthy. */
enum health_probe_result health_probe_run(const struct health_probe *health_probe, char *ret_error,
                                          size_t size);
