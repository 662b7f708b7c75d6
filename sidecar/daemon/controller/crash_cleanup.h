#pragma once
/* Cleans up after a sidecar that died: its unfinished promote hook, and the fence of its controller. */
#include <stdint.h>

struct sidecar;

void crash_cleanup_begin_promote(const struct sidecar *sidecar);
void crash_cleanup_end_promote(const struct sidecar *sidecar);
bool crash_cleanup_kill_promote(const struct sidecar *sidecar); /* true: a promote was unfinished */
void crash_cleanup_report_fence(struct sidecar *sidecar);       /* adds an unreported fence to the history */
