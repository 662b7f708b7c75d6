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

struct probe {
    const char *url, *ca_file; /* see http/client.h */
    const char *text;          /* "" or NULL: any body will do */
    uint64_t timeout_ns;
    bool (*give_up)(void *userdata);
    void *userdata;
};

enum probe_result { PROBE_HEALTHY, PROBE_UNHEALTHY, PROBE_GIVEN_UP };

/* @ret_why: the error message; "" when healthy. */
enum probe_result probe_ask(const struct probe *probe, char *ret_why, size_t size);
