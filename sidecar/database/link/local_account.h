#pragma once
/*
 * Makes a member use a single database account on the node of its own host.
 *
 * That node may be listed twice: by its socket, and by its address. With init --account-host, the two logins
 * belong to different accounts. An account sees only its own threads, and we limit our hanging statements by
 * looking for them in the process list. Two accounts would double that limit. So if the accounts differ, the
 * TCP endpoint also uses the socket. It stays with TCP if the socket does not work.
 *
 * Thread: the worker's.
 */
#include "database/link/link.h"

/* Replaces a new TCP connection by one through the socket, in the case above. Call it after link_open(). */
void local_account_prefer_socket(struct link *link);

/*
 * Sets the facts on_this_host and proxied. @server_host: its @@hostname. @user: USER(), which ends with the
 * client's host as the server sees it. A proxy on another host is not found if the server knows its name.
 */
void local_account_locate_server(struct link *link, const char *server_host, const char *user);
