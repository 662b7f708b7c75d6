#pragma once
/* init repairs the node that it logs in to. This looks at the other endpoints, with the sidecars' account. */
#include "cli/cli.h"

/*
 * @admin is init's connection. CLI_FAILED: a node needs a repair, and this has printed where to run it.
 * @ret_note names the nodes that could not be checked, or is empty.
 */
int other_nodes_verify(const struct config *config, const char *password, struct blocking *admin,
                       char *ret_note, size_t size);
