#pragma once
/* Refuses a new lease that would leave the applications less than half of a node's connections (R29). */
#include "cli/session.h"

/* Only reads. A lease that has had a member always passes. CLI_OK, or an exit code after a line on stderr. */
int enable_room_verify(struct session *admin);
