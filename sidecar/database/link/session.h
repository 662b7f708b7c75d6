#pragma once
/*
 * The first statements on a new connection. They set the session's variables, read facts about the server,
 * and refuse a server that cannot hold the lease, if the caller requires that. Thread: the worker's.
 */
#include "database/link/link.h"

/* Interprets @@read_only: a number or, since MariaDB 12.0.1, the name of a level. */
bool session_parse_writable(const char *read_only);

/* Fills link->facts. Returns false if the connection is unusable; @result says why. */
bool session_start(struct link *link, struct worker_result *result);

/*
 * Sets whether reads first wait for all earlier commits, on servers where that is a session variable. Call it
 * before each operation. False: the setting could not be changed, so the link was closed.
 */
bool session_set_causal(struct link *link, bool causal, struct worker_result *result);

/* On MySQL, our procedures cut their error texts to 128 characters. Fetches the full text into @result. */
void session_complete_error(struct link *link, struct worker_result *result);
