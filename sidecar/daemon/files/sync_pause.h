#pragma once
/* The worker's side of a pause (R23): it asks its sidecar, and waits for the answer. */
#include "optional/files/pause.h"

/*
 * Follow each sync_pause_begin() with sync_pause_end() on the same @pause. Only then is its result complete.
 */
void sync_pause_begin(const char *run_dir, struct sync_pause *pause);
void sync_pause_end(const char *run_dir, struct sync_pause *pause);
