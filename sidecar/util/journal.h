#pragma once
/*
 * Under systemd, sends log messages to the journal, with fields. Does nothing elsewhere.
 *
 * We implement the protocol ourselves, because sd_journal_send() blocks while the journal is stuck. That
 * would block the loop, and the lease would expire. If the socket is full, the message goes to stderr,
 * without fields. If that is full, too, it is dropped, and counted in a later message.
 */
#include "util/log.h"

#define JOURNAL_SOCKET "/run/systemd/journal/socket"

/* Makes the journal at @socket_path the log's backend when stderr is connected to one. */
void journal_init(const char *lease, const char *socket_path);
