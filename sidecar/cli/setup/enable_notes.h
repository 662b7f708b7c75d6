#pragma once
/* What enable says about the database at its end. These are findings of `check`, but they fail nothing. */
#include "config/config.h"

/* About failed writes, write stalls, connections and the quick ttl. It logs in as the sidecar does. */
void enable_notes_print(const struct config *config);

/* Only what the configuration shows, while the sidecars' account does not exist yet. */
void enable_notes_print_planned(const struct config *config);
