#pragma once
/*
 * `galera-lease web` serves all leases of a host on one port (R44). It has three kinds of process:
 *
 *  - The supervisor is root. It finds the leases, and connects to their sidecars. It reads no request.
 *  - The front has no privileges. It has the port, and asks the relays (daemon/web/relay_protocol.h).
 *  - The reader is root, for a moment. It reads the leases for commands from the database.
 *
 * These are the messages to the front. It answers with struct http_report. All are of one build.
 */
#include "config/config.h"

#define FRONT_PROGRAM  "galera-lease-web"
#define FRONT_TEXT_MAX 98304

/* The front's descriptors: the double buffer with the certificate, the port, and the socket for messages. */
enum { FRONT_BUFFER_FD = 3, FRONT_PORT_FD, FRONT_CONTROL_FD };

struct front_message {
    enum {
        FRONT_START, /* @text is the URL of this server on another host, with "{address}" */
        FRONT_LEASE, /* a lease exists. A descriptor is the new connection to its relay */
        FRONT_GONE,
        FRONT_STATUS,  /* of a lease for commands. An empty @text: it could not be read */
        FRONT_METRICS, /* the same. It follows the status */
    } kind;
    char name[LEASE_NAME_MAX + 1];  /* of its file, and its route */
    char lease[LEASE_NAME_MAX + 1]; /* in the database. For FRONT_START: the name of this host */
    bool is_for_commands;
};

/* @text and @passed_fd follow it; -1: none. Never blocks. 0 or a negative errno. */
int front_send(int fd, const struct front_message *message, const char *text, int passed_fd);

[[noreturn]] void front_main(void);
