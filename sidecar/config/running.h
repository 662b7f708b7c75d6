#pragma once
/*
 * Which options wait for a restart? A starting sidecar stores a digest of each option that a reload cannot
 * change. `check` compares them with the file, so it also finds an edit that was never reloaded.
 */
#include "config/config.h"
#include "config/options.h"

/* Equal values have equal digests. */
uint64_t config_option_digest(const struct config *config, const struct option_row *option);

/* If the file cannot be written, config_running_compare() returns false. */
void config_running_save(const struct config *config);

/*
 * Lists the options that differ: "ttl, endpoints". False: unknown, because the sidecar has another version or
 * another file, or this user may not read the digests.
 */
bool config_running_compare(const struct config *config, char *ret_names, size_t size);
