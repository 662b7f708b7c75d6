#pragma once
/* Stops init and enable before they write a routine, if an asynchronous replica may need its step (R29). */
#include "cli/cli.h"

/* Only reads. CLI_OK: go on. Else an exit code, after its lines on stderr. */
int replica_stop_at_sign(const struct cli_options *options, const struct config *config,
                         struct blocking *admin);
