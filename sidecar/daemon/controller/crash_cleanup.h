#pragma once
/* Cleans up after a sidecar that died: its unfinished promote hook, and the fence of its controller. */
#include <stdint.h>

#include "daemon/context.h"
#include "daemon/history.h"

void crash_cleanup_begin_promote(const struct context *ctx);
void crash_cleanup_end_promote(const struct context *ctx);
bool crash_cleanup_kill_promote(const struct context *ctx); /* true: a promote was unfinished */

/* Adds an unreported fence to @history. */
void crash_cleanup_report_fence(const struct context *ctx, struct history *history);
