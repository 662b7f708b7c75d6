#pragma once
/*
 * Tracks killed children that hang in the kernel, for example on an unreachable network file system. The loop
 * and the guardian must not wait for them, but must reap them later. Each child keeps its pid and memory, and
 * counts against the process limits. In the end no hook could start.
 *
 * Thread: any. No function blocks.
 */
#include <sys/types.h>

#define REAP_MAX 12 /* more are not tracked; callers stop starting children well before that */

/* A killed child of this process that had not ended yet. */
void reap_later(pid_t pid);

/* Reaps the children that have ended. Returns how many are left. */
unsigned reap_and_count_left(void);
