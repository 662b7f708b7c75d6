#pragma once
/*
 * SIGHUP reloads the configuration. A separate thread reads the file, because reading may block. A file with
 * an error that would prevent a start changes nothing. Otherwise, options marked OPTION_RELOADABLE take
 * effect at once. Other changes need a restart; the log and the status list them.
 *
 * Under systemd, `enable --reload` prepares the host first, and then sends the signal (R28).
 *
 * A reload does not start, stop or check the controller.
 */
#include "config/config.h"
#include "report/view.h"

struct sidecar;
struct reload;

/*
 * Installs the handler for SIGHUP. @config is the active configuration. A reload changes it in the loop's
 * thread. Negative: an errno.
 */
int reload_start(struct sidecar *sidecar, struct config *config);

const struct view_reload *reload_status(const struct reload *reload);
