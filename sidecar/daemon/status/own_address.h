#pragma once
/* If the option `address` names a network, regularly looks up this host's address in it (R10.3). */
#include "config/config.h"
#include "daemon/context.h"

struct own_address {
    struct context *ctx;

    char *active;                   /* points to `address` in the active configuration */
    char found[CONFIG_TEXT_MAX];    /* the result of the last lookup; protected by config_lock */
    uint64_t due_ns;                /* when the next lookup is due; only own_address_find() uses it */
    char promoted[CONFIG_TEXT_MAX]; /* the address that the last promote hook got */
    bool hooks_got_it;              /* that promote ran a user's hook, which may have used the address */
};

/*
 * Starts over with the address in @config, the active configuration. Call after that was read or reloaded.
 * Hold config_lock if another thread may be in own_address_find().
 */
void own_address_reset(struct own_address *own, struct config *config);

/* Looks up this host's address. A background thread of fitness.c calls it regularly. */
void own_address_find(struct own_address *own_address);

/* Applies the address that own_address_find() has found. Call it in the loop's thread. */
void own_address_update(struct own_address *own_address);

/* The address for a promote hook that starts now. */
const char *own_address_for_promote(struct own_address *own_address);
