#pragma once
/*
 * Drives the kernel's watchdog for the guardian (R5). The watchdog is armed before anything may start, and
 * fed while the page's deadline allows. It is stopped when the page says that the controller has stopped.
 *
 * This needs its own thread, because the guardian waits for hooks while it fences. The thread exists only if
 * a watchdog is configured.
 */
#include "controller/guardian/page.h"

struct watchdog;

/*
 * NULL: no watchdog is configured, or the thread cannot start. @notify_fd tells the sidecar that the page has
 * changed.
 */
struct watchdog *watchdog_start(struct page *page, int notify_fd);

/* The page has changed. Never blocks. */
void watchdog_wake(struct watchdog *watchdog);

/* Waits until the device is stopped. Confirm the controller's stop first. */
void watchdog_stop_and_free(struct watchdog *watchdog);
