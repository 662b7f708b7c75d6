#pragma once
/* The worker's side of a pause (R23): it asks its sidecar, and waits for the answer. */
#include "sync/pause.h"

/* Each call of the first needs one of the second, with the same @pause. That completes the result. */
void sync_pause_begin(const char *run_dir, struct sync_pause *pause);
void sync_pause_end(const char *run_dir, struct sync_pause *pause);
