#pragma once
/* The options of file sync, in the form that sidecar/optional/files takes. */

#include "config/config.h"
#include "optional/files/disk/disk.h"

/* Has pointers into itself and into its struct config. So do not copy it, and keep that configuration. */
struct config_sync {
    struct disk_settings disk; /* config_get_sync() does not set its key and progress */
    const char *paths[CONFIG_LIST_MAX], *excludes[CONFIG_LIST_MAX], *ignore_lines[CONFIG_LIST_MAX];
    const char *reserved[8];
    char directory[2 * CONFIG_PATH_MAX], key_file[2 * CONFIG_PATH_MAX];
};

void config_get_sync(const struct config *config, struct config_sync *ret);

/*
 * Is the pid file in a synced path? config_get_sync() then excludes it, because on another host its pid would
 * name another process. That takes one of the places in sync_exclude.
 */
bool config_syncs_pid_file(const struct config *config);

/* Does a synced path overlap one of @names, the words of a unit's RuntimeDirectory=? */
bool config_syncs_runtime_directory(const struct config *config, const char *names);

/* A digest of the options that a reload passes on to the sync worker. It shows whether they have changed. */
uint64_t config_sync_digest(const struct config *config);
