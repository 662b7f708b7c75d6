#pragma once
/* The supervisor (front.h). */
#include "cli/session.h"

/* Can this host listen at --listen now? CLI_OK with the socket, or an exit code after a message. */
int supervisor_open_port(const struct cli_options *options, int *ret_fd);

/* Serves until SIGTERM. Returns the exit code. */
int supervisor_run(struct session *session);
