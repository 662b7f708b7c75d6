#pragma once
/* Follows this host's address, if the option `address` is a network (R10.3). */
#include "config/config.h"

struct sidecar;

struct own_address {
    char *active;                   /* the option in the active configuration */
    char found[CONFIG_TEXT_MAX];    /* under config_lock */
    uint64_t due_ns;                /* belongs to the poller */
    char promoted[CONFIG_TEXT_MAX]; /* what the last promote hook got */
    bool hooks_got_it;              /* ... and the user's own code ran in that hook */
};

/* After the configuration was read. @config: the active one. Hold config_lock if the poller runs. */
void own_address_reset(struct own_address *own, struct config *config);

/* Looks up this host's address. The start check's thread calls it, so it needs no thread of its own. */
void own_address_look(struct sidecar *sidecar);

/* Applies the address that own_address_look() has found. Call it in the loop's thread. */
void own_address_update(struct sidecar *sidecar);

/* The address for a promote hook that starts now. */
const char *own_address_for_promote(struct sidecar *sidecar);
