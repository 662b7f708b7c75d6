#pragma once
/* init repairs the node that it logs in to. This looks at the other endpoints, with the sidecars' account. */
#include "cli/session.h"

/*
 * @admin is init's connection. CLI_FAILED: a node needs a repair, and this has printed where to run it.
 * If some nodes could not be checked, @ret_note gets a text that names them. The caller frees it.
 */
int other_nodes_verify(struct session *admin, const char *password, char **ret_note);
