#pragma once
/* The options of file sync, in the form that sidecar/optional/files takes. */

#include "config/config.h"
#include "optional/files/disk/disk.h"

/* Points into itself, and into its configuration. */
struct config_sync {
    struct disk_settings disk; /* without key and progress */
    const char *paths[CONFIG_LIST_MAX], *excludes[CONFIG_LIST_MAX], *ignore_lines[CONFIG_LIST_MAX];
    const char *reserved[8];
    char directory[2 * CONFIG_PATH_MAX], key_file[2 * CONFIG_PATH_MAX];
};

void config_get_sync(const struct config *config, struct config_sync *ret);

/* Equal for equal values of the options that a reload gives to the worker. */
uint64_t config_sync_digest(const struct config *config);
