#pragma once
/*
 * The *sign* of a daemon-reload: a file that blocks the jobs which that reload could start too early (R37.8).
 * It must exist before systemd has loaded the units again. The sidecar makes it, and so does the guardian,
 * because the sidecar may hang. Only the sidecar removes it (controller/systemd/reload_watch.h).
 */
#include <inttypes.h>

#include "util/format.h"

/* In RUN_TIMERS_BLOCKS. A thread of an earlier epoch may still run, so the name has the epoch. */
#define RELOAD_SIGN_NAME(epoch) FORMAT(64, "%" PRIu64 "-reload", (uint64_t)(epoch))

/* Returns a descriptor that gets readable when a reload may have begun, or a negative errno. */
int reload_sign_open(void);

/* Reads that descriptor. True: a reload has begun. */
bool reload_sign_is_due(int fd);

void reload_sign_make(const char *run_dir, uint64_t epoch);
void reload_sign_remove(const char *run_dir, uint64_t epoch);
