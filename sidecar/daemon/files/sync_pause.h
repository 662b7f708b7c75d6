#pragma once
/*
 * Lets the sync worker freeze (pause) the controller while it reads the files (R23). The worker asks its
 * sidecar to do that, and waits for the answer.
 */
#include "optional/files/pause.h"

/*
 * Follow each sync_pause_begin() with sync_pause_end() on the same @pause. Only then is pause->result final.
 */
void sync_pause_begin(const char *run_dir, struct sync_pause *pause);
void sync_pause_end(const char *run_dir, struct sync_pause *pause);
