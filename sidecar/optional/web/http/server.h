#pragma once
/*
 * A small HTTP server that runs in the caller's thread. It supports only GET, HEAD and OPTIONS.
 *
 * A fixed number of connection slots limits its memory. It stays reachable when all slots are taken: it
 * accepts sockets itself and passes them to libmicrohttpd. To make room, it closes the connection that has
 * gone longest without a completed request. It always closes such a connection after idle_ns. A request has a
 * few hundred bytes and is answered in one iteration, so a normal client is never the oldest for long.
 *
 * Nothing here logs, or opens a file.
 */
#include <stdint.h>

#include "optional/web/http/handler.h"

#define HTTP_CONNECTIONS_MAX 32
#define HTTP_IDLE_TIMEOUT_NS (10 * LEASE_NS_PER_S)
#define HTTP_START_RETRY_S   5
#define HTTP_BODY_MAX        262144

/*
 * The memory for one connection. It holds the request's line and headers, and the reply's headers. It is
 * large because browsers also send the cookies of other services on this host. A longer request gets status
 * 431 or 414.
 */
#define HTTP_CONNECTION_MEMORY ((size_t)16384)

struct http_counts {
    uint64_t requests, connections, dropped;
};

/* Must not block. @ret_reply: see handler_respond(). False: no reply yet; it is called again soon. */
typedef bool (*http_handler_fn)(void *userdata, const char *path, const struct http_counts *counts,
                                struct handler_reply *ret_reply);

/* The descriptors stay the caller's. */
struct http_config {
    int listen_fd;
    int stop_fd; /* once it is readable or closed, http_server_iterate() returns false */
    uint64_t idle_ns;
    size_t body_max; /* 0: HTTP_BODY_MAX */
    http_handler_fn handler;
    void *userdata;
};

struct http_server;

/* @text: as parse_socket_address() reads it. 0 or negative errno. */
int http_server_listen(const char *text, int *ret_fd);

int http_server_new(const struct http_config *config, struct http_server **ret); /* 0 or -ENOMEM */
struct http_server *http_server_free(struct http_server *server);

/*
 * Begins to serve, with this certificate and key (PEM), or without TLS if @cert is NULL. Another call
 * replaces them, and closes all connections. 0 or negative errno; -EKEYREJECTED: the pair is unusable. After
 * an error, the server keeps its previous pair.
 */
int http_server_start(struct http_server *server, const char *cert, const char *key);

/* Waits at most @timeout_ms for work, and does it. */
bool http_server_iterate(struct http_server *server, int timeout_ms);
