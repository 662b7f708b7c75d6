#pragma once
/* Reads the status that the local sidecar wrote to run_dir at its last change or renewal. */
#include <jansson.h>
#include <stdbool.h>

#include "config/config.h"

/*
 * Returns the status if its pid is alive, else NULL. The caller must json_decref() it. @ret_age_s: by the
 * wall clock. @ret_fresh: the file is recent (the sidecar writes it at every renewal).
 */
json_t *status_file_read(const struct config *config, long long *ret_age_s, bool *ret_fresh);

/* A string of the status; "" if it is missing. Not sanitised. */
const char *status_file_text(const json_t *status, const char *key);

/* Is @directory full? Then even a healthy sidecar cannot write there. */
bool status_file_disk_full(const char *directory);

/* Also the last status of a sidecar that has ended. NULL: there is none, or it cannot be read. */
json_t *status_file_read_any(const struct config *config);

/* Then it is unknown whether a sidecar runs here. */
bool status_file_is_unreadable(const struct config *config);
