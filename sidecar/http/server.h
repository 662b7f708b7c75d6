#pragma once
/*
 * A small HTTP server in its own thread. It supports only GET, HEAD and OPTIONS.
 *
 * A fixed number of connection slots limits its memory. It stays reachable when all slots are taken: it
 * accepts sockets itself and passes them to the library. To make room, it closes the connection that has gone
 * longest without a completed request. It always closes such a connection after idle_ns. A request has a few
 * hundred bytes and is answered in one iteration, so a normal client is never the oldest for long.
 *
 * The thread also opens the port and reads the certificates, and retries every HTTP_RETRY_S. It loads renewed
 * certificates within that time, unless they are invalid.
 *
 * The thread has a lower priority than the others: under load the lease comes first.
 *
 * Nothing here logs or waits. Thread: the owner's.
 */
#include <stdbool.h>
#include <stdint.h>

#include "http/handler.h"

#define HTTP_PLACES 32
#define HTTP_MEMORY                                                                                          \
    ((size_t)16384) /* of one connection: line, headers (browsers send cookies of other ports, too) and      \
                      reply's headers; longer ones: 431 or 414 */
#define HTTP_IDLE_NS    (10 * LEASE_NS_PER_S)
#define HTTP_RETRY_S    5
#define HTTP_BODY_MAX   262144
#define HTTP_SECRET_MAX 65536 /* of a PEM file */

struct http_counts {
    uint64_t requests, connections, dropped;
};

/* Runs in the server's thread; must not block. @ret_reply: see answer(). */
typedef void (*http_answer_fn)(void *userdata, const char *path, const struct http_counts *counts,
                               struct handler_reply *ret_reply);

/*
 * Runs in the server's thread. 0: the server has started, or has loaded renewed certificates. A negative
 * errno is reported once. -EKEYREJECTED: the certificate or key is unusable; a running server keeps the old
 * pair.
 */
typedef void (*http_outcome_fn)(void *userdata, int error);

/* Texts are the caller's, and must outlive the server. */
struct http_config {
    const char *listen;     /* as parse_socket_address() reads it */
    const char *cert, *key; /* PEM files; NULL or empty: no TLS */
    uint64_t idle_ns;
    http_answer_fn answer;
    http_outcome_fn outcome;
    void *userdata;
};

struct http_server;

/* 0, or negative errno: there is no thread. */
int http_server_new(const struct http_config *config, struct http_server **ret);

/* Does it serve? */
bool http_server_serves(const struct http_server *server);

/* Ends the thread, at once. Returns NULL. */
struct http_server *http_server_free(struct http_server *server);
