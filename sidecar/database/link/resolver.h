#pragma once
/*
 * Looks up the name of an endpoint, and keeps its last addresses (R36.8). A login uses them if the lookup
 * fails, or takes longer than 0.25 s. They are stored in run_dir, so file sync, commands and the next run of
 * the sidecar have them, too.
 *
 * The connector takes one host, which it both resolves and expects in the certificate. So we must pass it the
 * name. To make it use our addresses, resolver.c overrides getaddrinfo() during the connect. All other calls
 * reach the C library.
 *
 * Thread: the worker's; any for the last two functions.
 */
#include "database/link/worker.h"

/*
 * resolver_begin_connect() looks up the endpoint's name. Until resolver_end_connect(), mysql_real_connect()
 * in this thread gets those addresses. False: the name has no address, not even an old one, and @result says
 * why. A socket or an address needs no lookup.
 */
bool resolver_begin_connect(const struct worker_config *config, struct worker_result *result);
void resolver_end_connect(void);

/* Why the last lookup of @host has failed, if its old addresses are used instead. Else NULL. */
const char *resolver_failure(const char *host);

#define RESOLVER_SILENT_TEXT "the name service gives no answer in time"

/* True if a lookup of @host still runs, and @has_addresses matches whether old addresses of it are known. */
bool resolver_is_waiting(const char *host, bool has_addresses);
