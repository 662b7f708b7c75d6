#pragma once
/*
 * Makes a member use a single database account on the node of its own host.
 *
 * That node may be listed twice: by its socket, and by its address. With init --account-host, the two logins
 * belong to different accounts. An account sees only its own threads, so the limit of admission.h would apply
 * twice. In that case the TCP endpoint also uses the socket. It stays with TCP if the socket does not work.
 *
 * Thread: the worker's.
 */
#include "database/link/link.h"

/* Call after link_open(). May replace the connection by one to the same server. */
void local_account_prefer_socket(struct link *link);
