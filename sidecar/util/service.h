#pragma once
/*
 * Notifies the service manager, if it started this process with Type=notify (sd_notify(3)). We avoid
 * libsystemd here, because it blocks while the service manager hangs.
 */

/* Variables as in sd_notify(3), one a line. Never blocks. For the main thread only. */
void service_notify(const char *variables);

/*
 * Sends again what service_notify() could not send. Call it regularly: the manager's queue can be full during
 * a boot, and the boot waits for READY=1.
 */
void service_send_pending(void);
