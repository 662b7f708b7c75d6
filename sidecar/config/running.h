#pragma once
/*
 * Which options does the running sidecar use? It stores a digest of each, at its start and after each reload.
 * `check` and `enable` compare them with the file, so they also find an edit that was never reloaded.
 */
#include <limits.h>

#include "config/config.h"
#include "config/options.h"

#define CONFIG_NAMES_SIZE 1024

/* Equal values have equal digests. */
uint64_t config_option_digest(const struct config *config, const struct option_row *option);

/* The path of the file, without links. Reads the disk. Returns @ret. */
const char *config_real_path(const struct config *config, char ret[PATH_MAX]);

/*
 * @active: the values in use. @loaded: the file, as last read from @real_path; NULL: it was refused. If
 * the digests cannot be written, config_running_compare() returns false.
 */
void config_running_save(const struct config *active, const struct config *loaded, const char *real_path);

/* The options that differ, as in "ttl, margin". */
struct config_changes {
    char need_reload[CONFIG_NAMES_SIZE], need_restart[CONFIG_NAMES_SIZE];
    char need_setup[CONFIG_NAMES_SIZE]; /* changed or refused, with OPTION_SETUP; as in util/wordlist.h */
    bool address_needs_reload;
    bool reloaded; /* the sidecar has accepted this very file, so another reload would not help */
};

/*
 * False: unknown, because the sidecar has another version or another file, or this user may not read the
 * digests.
 */
bool config_running_compare(const struct config *config, struct config_changes *ret);
