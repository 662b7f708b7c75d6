#pragma once
/* The drop-in with which `enable` sandboxes the sidecar's unit. docs/security.md says what it leaves open. */
#include <stddef.h>

#include "config/config.h"
#include "controller/systemd/unit_name.h"

/* %s: the lease */
#define SANDBOX_DROP_IN_PATH "/etc/systemd/system/galera-lease@%s.service.d/sandbox.conf"
#define SANDBOX_TEXT_SIZE    81920

/* False: this configuration gets no sandbox, because it has a hook or a command of its own. */
bool sandbox_format_drop_in(const struct config *config, char *buf, size_t size);

/* The mount units that may hold the synced @path, as a list of words. Returns @ret. */
const char *sandbox_list_mounts(const char *path, char ret[UNIT_MOUNTS_SIZE]);

/* The drop-in that makes the unit wait for the synced paths, also without a sandbox. False: it needs none. */
bool sandbox_format_mounts(const struct config *config, char *buf, size_t size);

/* Does the drop-in @text allow all that @config needs? */
bool sandbox_text_fits(const char *text, const struct config *config);

/* Would enable write or remove the drop-in? */
bool sandbox_would_change(const struct config *config);

/* Does this host have the drop-in, although the configuration no longer fits it? */
bool sandbox_is_outdated(const struct config *config);
