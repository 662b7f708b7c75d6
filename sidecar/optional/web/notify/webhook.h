#pragma once
/*
 * Sends a notice to a webhook: a POST of JSON, signed if there is a secret.
 *
 *     {"version": 1,           of this format: changes only if receivers must change
 *      "lease": "cmon", "member": "node1",
 *      "event": "role",        or what else happened: "acquired", "rogue", "regression" ...
 *      "from": "promoting",    the old role in a role change; else the current role
 *      "role": "leader", "reason": "free",
 *      "epoch": 42,            the highest known to the member
 *      "alarm": false,         true: an operator must look at it
 *      "number": 7,            counts per webhook and run of the sidecar; a gap means a lost notice
 *      "at": "2026-01-31T23:59:59.123Z"}   the member's wall clock, for people
 *
 * The header X-Galera-Lease-Signature is "sha256=" and the HMAC-SHA256 of the body's bytes as 64 hexadecimal
 * digits. The receiver should compute it too, and compare in constant time. It can detect duplicates by
 * `at` and `number`: a notice is sent again if the response was lost.
 *
 * 2xx means delivered. 408, 429, 5xx and no response are retried. Any other response is final.
 *
 * Thread: the delivery queue's.
 */
#include <stddef.h>
#include <stdint.h>

#include "optional/web/notify/delivery_queue.h"

#define WEBHOOK_SIGNATURE_MAX 71 /* "sha256=" and 64 digits */
#define WEBHOOK_ERROR_MAX     200

struct webhook {
    const char *url, *ca_file; /* see optional/web/http/client.h */
    const char *lease, *member;
    uint64_t timeout_ns;
    bool (*is_cancelled)(void *userdata);
    void *userdata;
};

/* The caller frees the result. NULL: no memory, or a text is not UTF-8. */
char *webhook_format_body(const struct webhook *webhook, const struct notice *notice);

/* 0 or negative errno. */
int webhook_sign(const char *secret, const char *body, char ret_signature[WEBHOOK_SIGNATURE_MAX + 1]);

/* @secret NULL: not signed. @ret_error (WEBHOOK_ERROR_MAX + 1 bytes): the error; "" when delivered. */
enum delivery_result webhook_deliver(const struct webhook *webhook, const char *secret,
                                     const struct notice *notice, char *ret_error);
