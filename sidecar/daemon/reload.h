#pragma once
/*
 * SIGHUP reloads the configuration. A separate thread reads the file, because reading may block. A file with
 * any error changes nothing. Otherwise, options marked OPTION_RELOAD take effect at once. Other changed
 * options need a restart; the log and the status list them.
 *
 * A reload does not start, stop or check the controller.
 */
#include <jansson.h>

#include "config/config.h"

struct node;
struct reload;

/* @config belongs to the node. A reload changes it in the loop's thread. Returns 0 or -errno. */
int reload_start(struct node *node, struct config *config);

/* For the status: the time of the last reload (0: never), its error, and the options that need a restart. */
json_t *reload_status(const struct reload *reload);
