#pragma once
/* Explains why enable has not reached a node, by the settings of a server that it has reached. */
#include "cli/session.h"
#include "util/problem.h"

/* Where a server takes connections. What is unknown is 0 or empty. */
struct listening {
    char bind_address[256];
    uint64_t port, galera_port;
    bool skips_networking;
};

/*
 * Pure. @is_same_host: @endpoint is an address of that server's host. Otherwise its settings are only a hint.
 * False: they do not explain @error.
 */
bool unreached_explain_by(const struct listening *server, const char *endpoint, bool is_same_host,
                          const struct blocking_error *error, struct problem *ret);

/*
 * Why no other host can reach the server of @session, such as "has skip_networking". False: its settings show
 * no such cause, or cannot be read.
 */
bool unreached_is_closed(struct session *session, struct problem *ret);

/* Like unreached_explain_by(), with the settings of the server of @session. */
bool unreached_explain(struct session *session, const char *endpoint, const struct blocking_error *error,
                       struct problem *ret);
