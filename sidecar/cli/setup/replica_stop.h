#pragma once
/* Stops init and enable before they write a routine, if an asynchronous replica may need its step (R29). */
#include "cli/session.h"

/* Only reads. CLI_OK: go on. Else an exit code, after its lines on stderr. */
int replica_stop_at_sign(struct session *admin);
