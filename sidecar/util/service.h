#pragma once
/*
 * Notifies the service manager, if it started this process with Type=notify (sd_notify(3)). We avoid
 * libsystemd here, because it blocks while the service manager hangs.
 */

/* Variables as in sd_notify(3), one a line. Never blocks; what cannot be sent is dropped. */
void service_tell(const char *variables);
