#pragma once
/* For `disable`: is this member the only live one? */
#include "cli/cli.h"

/*
 * False also if the database does not answer, or writes are stalled: then any host may run the controller
 * next. Silent members are watched for some seconds first. *@gone counts those that stayed silent, so that a
 * second call does not wait for them again. It starts at 0.
 */
bool last_member(const struct cli_options *options, const struct config *config, size_t *gone);
