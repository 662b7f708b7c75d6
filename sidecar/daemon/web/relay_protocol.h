#pragma once
/*
 * How `galera-lease web` asks a sidecar. It connects to a socket in run_dir, and the sidecar gives that
 * connection to a *relay*: an HTTP process that gets its requests from there, and not from a port.
 *
 * The two may be of different versions, so the messages are texts. Each is one datagram. A request is sent
 * only after the last one's reply.
 *
 *     request   LEASE \n PAGE \n PATH
 *     reply     STATUS \n TYPE \n LOCATION \n POLICY \n BODY
 *
 * A relay answers only for its own LEASE. PAGE is the URL of another member's page, with "{address}". The
 * STATUS 0 means: not yet, ask again.
 */
#include "optional/web/http/server.h"

#define RELAY_REQUEST_MAX 2048
#define RELAY_REPLY_MAX   (HTTP_BODY_MAX + 4096)

/* These return a socket that does not block, or a negative errno. Only its owner and root can connect. */
int relay_listen(const char *run_dir);
int relay_connect(const char *run_dir);

struct relay_request {
    const char *lease, *page, *path;
};

/* These return 0, or a negative errno. -EAGAIN: there is no message yet. */
int relay_send_request(int fd, const struct relay_request *request);
int relay_receive_request(int fd, char buffer[RELAY_REQUEST_MAX], struct relay_request *ret);
int relay_send_reply(int fd, const struct handler_reply *reply);

/* The texts of @ret, also its body, lie in @buffer. */
int relay_receive_reply(int fd, char buffer[RELAY_REPLY_MAX], struct handler_reply *ret);
